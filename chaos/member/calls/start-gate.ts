/*
 * Holds the calls of clients until the member has published itself to its cluster. Only Status passes at once, so that a
 * member that cannot get that far can say why.
 */
import { unaryCalls } from "../../../core/wire/calls.ts";
import { type CallOptions, type OpenStream, type StreamAnswers, statusOf, type UnaryAnswer } from "./call-bridge.ts";
import type { CallTarget } from "./call-router.ts";

/** Further calls fail with "no leader". */
const heldBytesMax = 16 * 1024 * 1024;
/** What a held call or message takes besides its bytes. */
const overheadBytes = 1_024;

interface HeldCall {
  sizeBytes: number;
  readonly begin: () => void;
}

export class StartGate implements CallTarget {
  readonly #target: CallTarget;
  /** In order of arrival. */
  readonly #held = new Set<HeldCall>();
  #heldBytes = 0;
  #isOpen = false;

  constructor(target: CallTarget) {
    this.#target = target;
  }

  /** Passes on the held calls, and all later ones. */
  release(): void {
    this.#isOpen = true;
    for (const call of this.#held) {
      this.#forget(call);
      call.begin();
    }
  }

  unary(path: string, bytes: Uint8Array, options: CallOptions, to: UnaryAnswer): () => void {
    if (this.#isOpen || path === unaryCalls.status.path) return this.#target.unary(path, bytes, options, to);
    // The transport may reuse its buffer.
    const copy = new Uint8Array(bytes);
    let cancel = (): void => this.#forget(call);
    const begin = (): void => {
      cancel = this.#target.unary(path, copy, options, to);
    };
    const call = { sizeBytes: 0, begin };
    if (!this.#hold(call, copy.length)) to.fail(statusOf("noLeader"));
    return () => cancel();
  }

  open(path: string, options: CallOptions, to: StreamAnswers): OpenStream | undefined {
    if (this.#isOpen) return this.#target.open(path, options, to);
    const early: ((stream: OpenStream) => void)[] = [];
    let stream: OpenStream | undefined;
    const begin = (): void => {
      stream = this.#target.open(path, options, to);
      for (const pass of early.splice(0)) if (stream !== undefined) pass(stream);
    };
    const call = { sizeBytes: 0, begin };
    const hold = (sizeBytes: number): boolean => {
      const fits = this.#hold(call, sizeBytes);
      if (!fits) to.end(statusOf("noLeader"));
      return fits;
    };
    if (!hold(0)) return undefined;
    return {
      message: (bytes) => {
        stream?.message(bytes);
        if (!this.#held.has(call) || !hold(bytes.length)) return;
        const copy = new Uint8Array(bytes);
        early.push((opened) => opened.message(copy));
      },
      halfClosed: () => (stream === undefined ? early.push((opened) => opened.halfClosed()) : stream.halfClosed()),
      gone: () => (stream === undefined ? this.#forget(call) : stream.gone()),
    };
  }

  /** @returns false if the limit is reached; the call is then forgotten */
  #hold(call: HeldCall, sizeBytes: number): boolean {
    call.sizeBytes += overheadBytes + sizeBytes;
    this.#heldBytes += overheadBytes + sizeBytes;
    this.#held.add(call);
    if (this.#heldBytes > heldBytesMax) this.#forget(call);
    return this.#held.has(call);
  }

  #forget(call: HeldCall): void {
    if (this.#held.delete(call)) this.#heldBytes -= call.sizeBytes;
  }
}
