/*
 * Follows the requests that one command and its descendants make over TCP. Nothing in a run depends on this record, so it
 * changes no digest.
 */

import type { Mask } from "../../../secrets/mask.ts";
import { type Answer, labelOf, type Protocol, plain, protocolOf, type Received } from "./protocols.ts";

/** A request whose outcome is known. */
export interface Request {
  readonly outcome: Answer | "failed" | "unanswered";
  readonly peer: string;
  /** Its first bytes, which a retry repeats. */
  readonly key: string;
  /** A fault in this period can have caused the outcome. That of a failure begins with its connection. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** A request from its first byte to the last news of it. */
export interface LoggedRequest extends Pick<Request, "peer" | "fromMs"> {
  readonly label: string;
  /** Counts the connections of the command. */
  readonly connection: number;
  key: Request["key"];
  /** A fault has held back some of its bytes. */
  isHeld?: true;
  /** If it stands for several attempts: the start of the last one. See ../suite/retries.ts. */
  readonly retryMs?: number;
  /** The peer has closed the connection, and the protocol does not show whether it had said everything. */
  isHungUp?: true;
  /** Absent: the client has not waited for an answer. */
  outcome?: Request["outcome"];
  status?: number | undefined;
  /** The beginning of its answer, without the headers of HTTP. */
  body: string;
  toMs: number;
}

/** Learns what the calls on one connection return. Each character of a text is one byte. */
export interface ConnectionObserver {
  sent(text: string): void;
  /** A fault keeps sent bytes from arriving. */
  readonly held: () => void;
  received(text: string): void;
  /** @param isBroken a call has failed, or the peer's machine has gone down. Otherwise the peer has chosen to close */
  ended(isBroken: boolean): void;
  closed(hasUnreadBytes: boolean): void;
}

/** A client that closes its connection sooner has not waited for an answer. */
const waitMsMin = 50;
const keptBytes = { head: 16_384, tail: 256, body: 1_000 };
const failuresMax = 100;
const nothing: Received = { head: "", tail: "", length: 0 };

/** Whether a service may have done the work and said so. */
export const hasAnswer = ({ outcome }: Pick<LoggedRequest, "outcome">): boolean =>
  outcome === "answered" || outcome === "hidden";

/** One for each start of a command. */
export class Requests {
  last: Request | undefined;
  /** The requests without success that no retry has made up for. */
  failures: readonly Request[] = [];
  /** The time of the last answer. */
  answeredMs = -Infinity;
  /** The time of the last failure that a retry has made up for. */
  retriedMs: number | undefined;
  /** Its last two answers were for equal requests. */
  isPolling = false;
  /** In the order of their first bytes. */
  readonly log: LoggedRequest[] = [];
  /** Gets the position in the log of each request that has just got its first outcome. */
  onOutcome: ((position: number) => void) | undefined;
  #lastAnswered: Request | undefined;
  #connections = 0;
  readonly #mask: Mask;

  /** @param mask applies before a label is cut, because it would miss a part of a secret */
  constructor(mask: Mask = (text) => text) {
    this.#mask = mask;
  }

  /** The command dials that address. */
  follow(peer: string, nowMs: () => number): ConnectionObserver {
    const [dialledMs, connection] = [nowMs(), ++this.#connections];
    let protocol: Protocol | undefined;
    let [request, received, sentMs, activeMs] = ["", nothing, dialledMs, dialledMs];
    let state: ReturnType<Protocol["answerIn"]>;
    let [hasWorked, isOver] = [false, false];
    let logged: LoggedRequest | undefined;
    const begin = (): LoggedRequest => {
      logged = {
        peer,
        connection,
        label: labelOf(this.#mask(request)),
        key: request,
        body: "",
        fromMs: activeMs,
        toMs: activeMs,
      };
      this.log.push(logged);
      return logged;
    };
    const note = (outcome: Request["outcome"], fromMs: number): void => {
      // A careless client gives its retry a new id.
      const key = request.replace(/[\da-f-]{16,}/gi, "");
      this.#note({ outcome, peer, key, fromMs, toMs: nowMs() });
      const entry = logged ?? begin();
      if (entry.outcome === undefined) this.onOutcome?.(this.log.lastIndexOf(entry));
      const body = received.head.replace(/^HTTP\/1.*?(?:\n\r?\n|$)/s, "").slice(0, keptBytes.body);
      Object.assign(entry, { outcome, key, body, status: state?.status, toMs: nowMs() });
    };
    return {
      sent(text) {
        protocol ??= protocolOf(text);
        const part = (protocol ?? plain).requestIn(text);
        // A peer may answer a goodbye, or reset the connection.
        isOver ||= part === undefined && state !== undefined && state.isWhole === undefined;
        if (part === undefined) return;
        // A client can give a request up and keep its connection, as in gRPC.
        const isGivenUp = state === undefined && request !== "" && nowMs() - activeMs >= waitMsMin;
        if (isGivenUp) note("unanswered", activeMs);
        const isNext = state !== undefined || isGivenUp;
        if (isNext) [request, received, sentMs, state] = ["", nothing, nowMs(), undefined];
        [request, activeMs, isOver] = [(request + part).slice(0, keptBytes.head), nowMs(), false];
        if (isNext || logged === undefined) begin();
      },
      held() {
        // A goodbye is no part of the last request.
        if (logged !== undefined && state === undefined) logged.isHeld = true;
      },
      received(text) {
        if (isOver || state?.isWhole) return;
        const { head, tail, length } = received;
        received = {
          head: head + text.slice(0, keptBytes.head - head.length),
          tail: (tail + text).slice(-keptBytes.tail),
          length: length + text.length,
        };
        state = (protocol ?? plain).answerIn(received, request);
        if (state === undefined) return;
        [hasWorked, activeMs] = [true, nowMs()];
        note(state.answer, sentMs);
      },
      ended(isBroken) {
        // In an unknown protocol, a later send without an answer can be a goodbye.
        const isOwed = state === undefined ? protocol !== undefined || !hasWorked : state.isWhole === false;
        if (!isOver && !state?.isWhole && (isBroken || isOwed)) note("failed", dialledMs);
        else if (!isOver && logged && (state?.status ?? 0) < 200)
          Object.assign(logged, { isHungUp: true, toMs: nowMs() });
        isOver = true;
      },
      closed(hasUnreadBytes) {
        const isOwed = state === undefined || (state.isWhole === false && !hasUnreadBytes);
        if (!isOver && isOwed && nowMs() - activeMs >= waitMsMin) note("unanswered", activeMs);
      },
    };
  }

  #note(request: Request): void {
    // A long poll in the background is not the last request, although it ends last.
    if (request.outcome !== "unanswered" || request.fromMs >= this.answeredMs) this.last = request;
    if (!hasAnswer(request)) {
      this.failures = [...this.failures.slice(-failuresMax), request];
      return;
    }
    const retried = this.failures.filter(
      ({ peer, key, toMs }) => peer === request.peer && request.key.includes(key) && toMs <= request.fromMs,
    );
    this.retriedMs = retried.at(-1)?.toMs ?? this.retriedMs;
    this.failures = this.failures.filter((it) => !retried.includes(it));
    if (request.fromMs !== this.#lastAnswered?.fromMs) this.isPolling = request.key === this.#lastAnswered?.key;
    [this.#lastAnswered, this.answeredMs] = [request, request.toMs];
  }
}
