/*
 * A client for calls to the own member. Services that combine several calls use it. All its calls end when the caller
 * of the service disconnects.
 */
import type { Answer, Header, Request, WatchReply } from "../../../core/index.ts";
import { watchIdOf } from "../../../core/index.ts";
import { streamCalls, unaryCalls } from "../../../core/wire/calls.ts";
import { type CallOptions, type CallStatus, statusOf } from "../calls/call-bridge.ts";
import { type CallTarget, unknownStatus } from "../calls/call-router.ts";

/** A failed call. The status is returned to the caller. */
export class CallFailure extends Error {
  override readonly name = "CallFailure";
  readonly status: CallStatus;
  constructor(status: CallStatus) {
    super(status.text);
    this.status = status;
  }
}

/** The caller is disconnected, so no status is returned. */
export class ClientGone extends Error {
  override readonly name = "ClientGone";
}

type AnswerOf<Type extends Request["type"]> = Extract<Answer, { readonly type: Type }>;

export class OwnClient {
  readonly #target: CallTarget;
  /** Options of the caller. All calls use its credential. */
  readonly #options: CallOptions;
  readonly #signal: AbortSignal;

  constructor(target: CallTarget, options: CallOptions, signal: AbortSignal) {
    this.#target = target;
    this.#options = options;
    this.#signal = signal;
  }

  /** Whether the caller is disconnected. */
  get isGone(): boolean {
    return this.#signal.aborted;
  }

  /** A client for clean-up calls, which must be made even if the caller is disconnected. */
  get forCleanUp(): OwnClient {
    return new OwnClient(this.#target, this.#options, new AbortController().signal);
  }

  /** @throws CallFailure, ClientGone */
  call<Type extends Request["type"]>(
    request: Extract<Request, { readonly type: Type }>,
  ): Promise<{ readonly header: Header; readonly answer: AnswerOf<Type> }> {
    const wire = unaryCalls[request.type];
    return this.#ending((resolve, reject) =>
      this.#target.unary(wire.path, wire.encodeRequest(request), this.#options, {
        answer(bytes) {
          const { header, answer } = wire.decodeAnswer(bytes);
          resolve({ header, answer: answer as AnswerOf<Type> });
        },
        fail: (status) => reject(new CallFailure(asInner(status))),
      }),
    );
  }

  /**
   * Watches a range until `visit` returns true.
   *
   * @param visit called with each response that has events. A returned promise delays further responses, within the
   * limits of a watch stream
   * @returns "enough", or "compacted" if the requested history is gone
   * @throws CallFailure, ClientGone
   */
  watch(
    range: {
      readonly key: Uint8Array;
      readonly rangeEnd: Uint8Array | undefined;
      readonly startRevision: number;
      readonly prevKv?: boolean;
    },
    visit: (reply: WatchReply) => boolean | Promise<boolean>,
    { wantsOneEvent = false } = {},
  ): Promise<"enough" | "compacted"> {
    const wire = streamCalls.watch;
    const options = { ...this.#options, wantsOneEvent };
    return this.#ending((resolve, reject) => {
      let close: () => void = () => {};
      const stream = this.#target.open(wire.path, options, {
        send(bytes, taken) {
          const reply = wire.decodeReply(bytes);
          if (reply.type !== "watch") return;
          if (reply.canceled && reply.compactRevision === 0) {
            close();
            reject(new CallFailure(unknownStatus(reply.cancelReason)));
            return;
          }
          const finish = (enough: boolean): void => {
            taken();
            if (!enough && reply.compactRevision === 0) return;
            close();
            resolve(enough ? "enough" : "compacted");
          };
          const enough = reply.events.length > 0 && visit(reply);
          if (typeof enough === "boolean") finish(enough);
          else {
            enough.then(finish, (error: Error) => {
              close();
              reject(error);
            });
          }
        },
        end: (status) => reject(new CallFailure(asInner(status ?? unknownStatus("lost watcher waiting for delete")))),
      });
      if (stream === undefined) return close;
      close = once(() => stream.gone());
      const request = { progressNotify: false, noPut: false, noDelete: false, prevKv: false, fragment: false };
      stream.message(wire.encodeRequest({ type: "watchCreate", ...request, ...range, watchId: watchIdOf(0n) }));
      return close;
    });
  }

  /**
   * Creates a promise that is rejected when the caller disconnects. `begin` returns a function that cancels the call.
   */
  #ending<Result>(
    begin: (resolve: (result: Result) => void, reject: (error: Error) => void) => () => void,
  ): Promise<Result> {
    const signal = this.#signal;
    return new Promise((resolve, reject) => {
      if (signal.aborted) {
        reject(new ClientGone());
        return;
      }
      let giveUp: () => void = () => {};
      const gone = (): void => {
        giveUp();
        reject(new ClientGone());
      };
      signal.addEventListener("abort", gone, { once: true });
      const settled = (): void => signal.removeEventListener("abort", gone);
      giveUp = begin(
        (result) => {
          settled();
          resolve(result);
        },
        (error) => {
          settled();
          reject(error);
        },
      );
    });
  }
}

/** Errors of the caller's own call, which etcd reports before the service runs. */
const outerTexts: readonly string[] = [
  statusOf("noLeader"),
  statusOf("notSupportedForLearner"),
  statusOf("stopped"),
].map(({ text }) => text);

/** etcd loses the code of an inner call: only its text reaches the caller. */
const asInner = (status: CallStatus): CallStatus =>
  outerTexts.includes(status.text) ? status : unknownStatus(status.text);

function once(body: () => void): () => void {
  let done = false;
  return () => {
    if (done) return;
    done = true;
    body();
  };
}
