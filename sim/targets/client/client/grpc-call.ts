/*
 * One call of @grpc/grpc-js over a transport, with its reads, deadline and final status. grpc-js asks a channel for
 * such an object and drives it through the methods in the first section.
 */

import { rpcCodeNumbers } from "../../../../core/index.ts";
import { messageOf } from "../../../../core/text.ts";
import type { OpenCall, Status, Transport } from "../../../../scenarios/targets/client/calls/transport.ts";

/** The part of grpc-js's Metadata that is used here. */
interface GrpcMetadata {
  get(key: string): readonly (string | Buffer)[];
}
interface GrpcListener {
  onReceiveMetadata(metadata: GrpcMetadata): void;
  onReceiveMessage(message: Buffer): void;
  onReceiveStatus(status: { readonly code: number; readonly details: string; readonly metadata: GrpcMetadata }): void;
}

interface GrpcCallOptions {
  readonly transport: Transport;
  readonly member: number;
  readonly path: string;
  readonly address: string;
  /** Infinity: none. */
  readonly deadlineMs: number;
}

export class GrpcCall {
  readonly #options: GrpcCallOptions;
  #started: { readonly listener: GrpcListener; readonly emptyMetadata: () => GrpcMetadata } | undefined;
  /** Undefined before the start and after the status. */
  #call: OpenCall | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** Messages that the program has not read. */
  readonly #inbox: { readonly bytes: Uint8Array; readonly taken: () => void }[] = [];
  #isReading = false;
  #status: Status | undefined;
  #hasSentMetadata = false;
  #hasEnded = false;

  constructor(options: GrpcCallOptions) {
    this.#options = options;
  }

  // ---- called by grpc-js ---------------------------------------------------------------------------------------

  start(metadata: GrpcMetadata, listener: GrpcListener): void {
    // The metadata must have the class of the program's own copy of grpc-js.
    this.#started = { listener, emptyMetadata: () => Reflect.construct(metadata.constructor, []) };
    if (this.#status !== undefined) {
      process.nextTick(this.#deliver);
      return;
    }
    const { transport, member, path, deadlineMs } = this.#options;
    const token = (metadata.get("token")[0] ?? metadata.get("authorization")[0])?.toString().replace(/^Bearer /, "");
    const requireLeader = metadata.get("hasleader")[0] === "true";
    const message = (bytes: Uint8Array, taken: () => void): void => {
      this.#inbox.push({ bytes, taken });
      process.nextTick(this.#deliver);
    };
    this.#call = transport({ member, path, requireLeader, token }, { message, end: (status) => this.#end(status) });
    if (!Number.isFinite(deadlineMs)) return;
    const leftMs = Math.max(0, deadlineMs - Date.now());
    const text = `Deadline exceeded after ${(leftMs / 1_000).toFixed(3)}s`;
    const onDeadline = (): void => this.cancelWithStatus(rpcCodeNumbers.DEADLINE_EXCEEDED, text);
    // A longer timer would fire at once.
    if (leftMs < 2 ** 31) this.#timer = setTimeout(onDeadline, leftMs);
  }

  sendMessageWithContext(context: { readonly callback?: () => void }, message: Buffer): void {
    try {
      this.#call?.send(message);
    } catch (error) {
      const reason = messageOf(error);
      this.cancelWithStatus(rpcCodeNumbers.INTERNAL, `grpc: error unmarshalling request: ${reason}`);
    }
    if (context.callback !== undefined) process.nextTick(context.callback);
  }

  startRead(): void {
    this.#isReading = true;
    if (this.#inbox.length > 0) process.nextTick(this.#deliver);
  }

  halfClose(): void {
    this.#call?.halfClose();
  }

  cancelWithStatus(code: number, text: string): void {
    this.#call?.cancel(text);
    this.#inbox.length = 0;
    this.#end({ code, text });
  }

  getPeer(): string {
    return this.#options.address;
  }

  /** The channel is not secure, and grpc-js sends call credentials only on secure channels. */
  setCredentials(): void {}

  getAuthContext(): null {
    return null;
  }

  // ---- results -------------------------------------------------------------------------------------------------

  #end(status: Status): void {
    this.#call = undefined;
    this.#status = status;
    process.nextTick(this.#deliver);
  }

  /**
   * The status follows the last message that the program reads. As in grpc-js, the listener runs in a tick of its own,
   * so the program never runs inside a transport.
   */
  readonly #deliver = (): void => {
    if (this.#started === undefined || this.#hasEnded) return;
    const { listener, emptyMetadata } = this.#started;
    const message = this.#isReading ? this.#inbox.shift() : undefined;
    if (message !== undefined) {
      this.#isReading = false;
      message.taken();
      if (!this.#hasSentMetadata) listener.onReceiveMetadata(emptyMetadata());
      this.#hasSentMetadata = true;
      listener.onReceiveMessage(Buffer.from(message.bytes));
    }
    if (this.#status === undefined || this.#inbox.length > 0) return;
    this.#hasEnded = true;
    clearTimeout(this.#timer);
    listener.onReceiveStatus({ code: this.#status.code, details: this.#status.text, metadata: emptyMetadata() });
  };
}
