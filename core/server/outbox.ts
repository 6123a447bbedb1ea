/*
 * Collects the outputs of one step from all modules of a member, and adds the header that every answer carries.
 */
import type { RefusalName } from "../errors.ts";
import {
  type ClusterId,
  type MemberId,
  type RequestId,
  type Revision,
  revisionOf,
  type StreamId,
  type Term,
} from "../ids.ts";
import type { MemberEvent, Output } from "../output.ts";
import type { PeerMessage } from "../peer/message.ts";
import type { Answer, Header, StreamReply, TxnResponse } from "../request.ts";
import type { StepBudget } from "../step-budget.ts";
import type { WatchReplyBody } from "../watch/replies.ts";

type LogLine = Extract<MemberEvent, { type: "log" }>;
type LogLevel = LogLine["level"];
type LogFields = LogLine["fields"];

/** Keeps outputs in the order in which the world must carry them out. */
export class Outbox {
  readonly #clusterId: ClusterId;
  readonly #memberId: MemberId;
  readonly #term: () => Term;
  readonly #budget: Pick<StepBudget, "noteAnswer">;
  /** Undefined instead of empty: many steps have one output, and a push to an empty list reserves room for 17. */
  #outputs: Output[] | undefined;

  constructor(options: {
    readonly clusterId: ClusterId;
    readonly memberId: MemberId;
    readonly term: () => Term;
    readonly budget: Pick<StepBudget, "noteAnswer">;
  }) {
    this.#budget = options.budget;
    this.#clusterId = options.clusterId;
    this.#memberId = options.memberId;
    this.#term = options.term;
  }

  /** Returns everything collected since the last call. */
  take(): readonly Output[] {
    const outputs = this.#outputs ?? nothing;
    this.#outputs = undefined;
    return outputs;
  }

  push(output: Output): void {
    if (this.#outputs === undefined) this.#outputs = [output];
    else this.#outputs.push(output);
  }

  header(revision: Revision): Header {
    return { clusterId: this.#clusterId, memberId: this.#memberId, revision, raftTerm: this.#term() };
  }

  /** Accepts a request. Use revision 0 for answers without a revision. */
  answer(requestId: RequestId, revision: Revision, answer: Answer): void {
    if (answer.type === "range" || answer.type === "txn") this.#budget.noteAnswer(bytesOf(answer));
    this.push({ type: "reply", requestId, reply: { ok: true, header: this.header(revision), answer } });
  }

  refuse(requestId: RequestId, refusal: RefusalName): void {
    this.push({ type: "reply", requestId, reply: { ok: false, refusal } });
  }

  streamReply(streamId: StreamId, reply: StreamReply): void {
    this.push({ type: "streamReply", streamId, reply });
  }

  /** Copies field by field: object spread would cost more than everything else about a reply. */
  watchReply(streamId: StreamId, body: WatchReplyBody): void {
    this.streamReply(streamId, {
      type: "watch",
      header: this.header(revisionOf(body.headerRevision)),
      watchId: body.watchId,
      created: body.created,
      canceled: body.canceled,
      compactRevision: body.compactRevision,
      cancelReason: body.cancelReason,
      fragment: body.fragment,
      events: body.events,
    });
  }

  endStream(streamId: StreamId, refusal: RefusalName | undefined): void {
    this.push({ type: "streamEnded", streamId, refusal });
  }

  send(message: PeerMessage): void {
    this.push({ type: "sendMessage", message });
  }

  event(event: MemberEvent): void {
    this.push({ type: "event", event });
  }

  log(level: LogLevel, text: string, fields: LogFields = {}): void {
    this.event({ type: "log", level, text, fields });
  }
}

export const noRevision: Revision = revisionOf(0);
const nothing: readonly Output[] = [];

/** Size of the keys and values in an answer. */
function bytesOf(answer: TxnResponse["answer"]): number {
  let bytes = 0;
  if (answer.type === "range") for (const { key, value } of answer.keyValues) bytes += key.length + value.length;
  else if (answer.type === "txn") for (const inner of answer.responses) bytes += bytesOf(inner.answer);
  return bytes;
}
