/*
 * Writes in progress. Each waits here from its proposal until the entry with its id is applied, or until it times out.
 * An id consists of member, incarnation and sequence number and is never used twice. So an answer reaches only the
 * request whose own entry was applied, even if another entry was committed at the same index. Then this entry can never
 * be committed, and the request is proposed again.
 */

import {
  type Command,
  type CommandRequest,
  encodeCommand,
  isConfiguration,
  type ProposalId,
} from "../apply/command.ts";
import type { Applied } from "../apply/state-machine.ts";
import { anonymous, type Identity, memberItself } from "../auth/identity.ts";
import { ByteSlab } from "../bytes/byte-slab.ts";
import type { MemberConfig } from "../config.ts";
import { reached } from "../coverage/reached.ts";
import type { RefusalName } from "../errors.ts";
import type { MemberId, RequestId } from "../ids.ts";
import { InflightMap } from "../inflight-map.ts";
import type { Raft } from "../raft/raft.ts";
import type { PeerLinks } from "./peer-links.ts";

/** A proposal that waits for its result. */
type Waiting = {
  readonly requestId: RequestId | undefined;
  readonly startedMs: number;
  /** Sent in place of an accepted result: this write only recorded why the requested one is refused (NOSPACE alarm). */
  readonly refuseWith: RefusalName | undefined;
  readonly compactTo: number | undefined;
  readonly kind: "command" | "configuration";
  /** Raft has not received the command: no leader was known or reachable, or the leader held proposals. */
  isUnsent: boolean;
  /** The command, while it may have to be proposed again. */
  command: Uint8Array | undefined;
  /** The position of the entry, if this member appended it as the leader; otherwise 0. */
  index: number;
  term: number;
};

export interface Settled {
  readonly requestId: RequestId;
  readonly result: NonNullable<Applied["result"]>;
  /** The answer waits until this member has removed the history before that revision. */
  readonly compactTo: number | undefined;
}

export interface ProposeOptions {
  /** undefined: no client waits, because the member proposes this itself. */
  readonly requestId: RequestId | undefined;
  readonly nowMs: number;
  /**
   * Checked for permission when the entry is applied. Default: the member itself without a requestId, otherwise an
   * anonymous client.
   */
  readonly identity?: Identity;
  readonly refuseWith?: RefusalName;
  /** For a physical compaction: the revision that its answer waits for. */
  readonly compactTo?: number | undefined;
}

/** The leader's check that the learners of a promotion have caught up. */
interface PromotionCheck {
  refusalOfPromotion(command: Uint8Array): RefusalName | undefined;
}

/** Holds at most `proposalsMax` proposals, each for at most `requestTimeoutMs`. */
export class Proposals {
  readonly #raft: Raft;
  readonly #links: PeerLinks;
  readonly #config: MemberConfig;
  readonly #origin: MemberId;
  readonly #incarnation: number;
  readonly #promotions: PromotionCheck;
  /** Commands are small and frequent, so they share allocations. */
  readonly #slab = new ByteSlab();
  #sequence = 0;
  /** By sequence number, in rising order: the oldest comes first. */
  readonly #waiting = new InflightMap<number, Waiting>();
  #unsentCount = 0;
  /** Term of the last applied entry. */
  #appliedTerm = 0;
  #leaderSinceMs = Number.NEGATIVE_INFINITY;
  /** Client writes that were dropped or timed out. */
  failed = 0;

  constructor(options: {
    readonly raft: Raft;
    readonly links: PeerLinks;
    readonly config: MemberConfig;
    readonly origin: MemberId;
    readonly incarnation: number;
    readonly promotions: PromotionCheck;
  }) {
    this.#raft = options.raft;
    this.#links = options.links;
    this.#config = options.config;
    this.#origin = options.origin;
    this.#incarnation = options.incarnation;
    this.#promotions = options.promotions;
  }

  /** A leader became known. Requests that started shortly before may have been lost with the previous leader. */
  noteLeader(nowMs: number): void {
    this.#leaderSinceMs = nowMs;
    if (this.#unsentCount > 0) this.#sendUnsent();
  }

  /**
   * Sends the proposals that waited, if it is possible now: a connection was opened or lost, or other members answered this
   * leader. They are sent before any later one.
   */
  retry(): void {
    if (this.#unsentCount > 0) this.#sendUnsent();
  }

  /**
   * True when the connection to the leader is lost. Proposals then wait here; etcd sends them anyway, and the client
   * waits until its timeout.
   */
  get isLeaderLost(): boolean {
    const { leaderId, id } = this.#raft;
    return leaderId !== undefined && leaderId !== id && this.#links.isLost(leaderId);
  }

  get count(): number {
    return this.#waiting.size;
  }

  /** Passes the request to Raft. A refusal means that the request is not in the log and never will be. */
  propose(request: CommandRequest, options: ProposeOptions): RefusalName | undefined {
    reached("proposal/too-many-waiting", this.#waiting.size >= this.#config.proposalsMax);
    if (this.#waiting.size >= this.#config.proposalsMax) return "tooManyRequests";
    const sequence = this.#sequence + 1;
    const id = { origin: this.#origin, incarnation: this.#incarnation, sequence };
    const identity = options.identity ?? (options.requestId === undefined ? memberItself : anonymous);
    const command: Command = { id, identity, request };
    const bytes = encodeCommand(command, this.#slab);
    if (bytes.length > this.#config.requestBytesMax) return "requestTooLarge";
    const kind = isConfiguration(request) ? "configuration" : "command";
    const submission = this.#submit(bytes, kind);
    if (submission === "dropped") {
      this.failed += 1;
      return "proposalDropped";
    }
    this.#sequence = sequence;
    // The member's own proposals are not kept when they cannot be sent: their callers repeat them.
    if (options.requestId === undefined) return undefined;
    const waiting: Waiting = {
      requestId: options.requestId,
      startedMs: options.nowMs,
      refuseWith: options.refuseWith,
      compactTo: options.compactTo,
      kind,
      isUnsent: true,
      command: bytes,
      index: 0,
      term: 0,
    };
    this.#waiting.set(sequence, waiting);
    if (submission === "later") this.#unsentCount += 1;
    else this.#noteSent(waiting, submission);
    return undefined;
  }

  /**
   * An entry was applied. If it begins a new term, it replaces all entries of earlier terms from its index on. No later
   * leader can have these, so their requests had no effect. They are unsent again: call {@link retry}.
   */
  noteApplied({ index, term }: { readonly index: number; readonly term: number }): void {
    if (term === this.#appliedTerm) return;
    this.#appliedTerm = term;
    for (const waiting of this.#waiting.values()) {
      if (waiting.isUnsent || waiting.index < index || waiting.term >= term) continue;
      reached("proposal/repeated-after-overwrite");
      waiting.isUnsent = true;
      this.#unsentCount += 1;
    }
  }

  /** Whether a client of this incarnation waits for the entry with that id. */
  hasCaller(id: ProposalId): boolean {
    return this.#isOwn(id) && this.#waiting.get(id.sequence) !== undefined;
  }

  #isOwn(id: ProposalId): boolean {
    return id.origin === this.#origin && id.incarnation === this.#incarnation;
  }

  /** The entry with that id was applied. Returns undefined when no client of this incarnation waits for it. */
  settle(id: ProposalId, result: NonNullable<Applied["result"]>): Settled | undefined {
    reached(
      "proposal/applied-after-restart",
      id.incarnation !== this.#incarnation && this.#waiting.size > 0 && id.origin === this.#origin,
    );
    if (!this.#isOwn(id)) return undefined;
    const waiting = this.#waiting.get(id.sequence);
    if (waiting?.requestId === undefined) return undefined;
    this.#waiting.delete(id.sequence);
    if (waiting.isUnsent) this.#unsentCount -= 1;
    if (waiting.refuseWith !== undefined && result.ok) {
      return { requestId: waiting.requestId, result: { ok: false, refusal: waiting.refuseWith }, compactTo: undefined };
    }
    return { requestId: waiting.requestId, result, compactTo: result.ok ? waiting.compactTo : undefined };
  }

  /** The leader refuses to append the proposal with that sequence number. */
  refused(sequence: number, refusal: RefusalName): Settled | undefined {
    const id = { origin: this.#origin, incarnation: this.#incarnation, sequence };
    return this.settle(id, { ok: false, refusal });
  }

  /** The client no longer waits. The write itself continues. */
  clientGone(requestId: RequestId): void {
    for (const [sequence, waiting] of this.#waiting) {
      if (waiting.requestId !== requestId) continue;
      reached("proposal/client-gave-up");
      this.#waiting.delete(sequence);
      if (waiting.isUnsent) this.#unsentCount -= 1;
      return;
    }
  }

  /** Sends proposals that had no leader, and returns those that timed out or are refused by now. */
  tick(nowMs: number): readonly Settled[] {
    if (this.#unsentCount > 0) this.#sendUnsent();
    let ended: Settled[] | undefined;
    for (const [sequence, waiting] of this.#waiting) {
      const isChange = waiting.kind === "configuration";
      if (!isChange && nowMs - waiting.startedMs < this.#config.requestTimeoutMs) break;
      // A membership change has no timeout: it waits as long as its client does.
      const refusal = isChange ? this.#refusalAfterWaiting(waiting) : this.#timeoutRefusal(waiting);
      if (refusal === undefined) continue;
      this.#waiting.delete(sequence);
      if (waiting.isUnsent) this.#unsentCount -= 1;
      if (waiting.requestId === undefined) continue;
      ended ??= [];
      this.failed += 1;
      reached("proposal/lost-with-leader", refusal === "timedOutLeaderFailed");
      ended.push({ requestId: waiting.requestId, result: { ok: false, refusal }, compactTo: undefined });
    }
    return ended ?? nothing;
  }

  #sendUnsent(): void {
    if (this.#raft.leaderId === undefined) return;
    for (const waiting of this.#waiting.values()) {
      if (!waiting.isUnsent || waiting.command === undefined) continue;
      // The next tick answers this request, unless the learner is ready by then.
      if (this.#refusalAfterWaiting(waiting) !== undefined) continue;
      // A leader at its limit does not drop this proposal: it arrived while there was no leader, so it keeps waiting.
      const submission = this.#submit(waiting.command, waiting.kind);
      if (submission === "later" || submission === "dropped") return;
      reached("proposal/sent-after-waiting");
      this.#unsentCount -= 1;
      this.#noteSent(waiting, submission);
    }
  }

  /**
   * Checks an unsent promotion again when this member could append it. The first check may be several terms old. Another
   * leader checks the promotion when it receives it.
   */
  #refusalAfterWaiting({ kind, isUnsent, command }: Waiting): RefusalName | undefined {
    if (kind !== "configuration" || !isUnsent || command === undefined) return undefined;
    const mayAppend = this.#raft.role === "leader" && !this.#raft.holdsProposals;
    return mayAppend ? this.#promotions.refusalOfPromotion(command) : undefined;
  }

  /** Keeps the command only if it is in this member's log: a forwarded one may be in another, so it is never repeated. */
  #noteSent(waiting: Waiting, submission: "appended" | "forwarded"): void {
    const isAppended = submission === "appended";
    waiting.isUnsent = false;
    waiting.index = isAppended ? this.#raft.lastIndex : 0;
    waiting.term = isAppended ? this.#raft.term : 0;
    if (!isAppended) waiting.command = undefined;
  }

  #submit(bytes: Uint8Array, kind: Waiting["kind"]): "appended" | "forwarded" | "later" | "dropped" {
    const raft = this.#raft;
    // The next leader will receive the proposal: either this one may have been replaced, or it is unreachable and will be
    // replaced or reconnect.
    if (raft.holdsProposals || this.isLeaderLost) return "later";
    const submission = kind === "command" ? raft.propose([bytes]) : raft.proposeConfiguration(bytes);
    if (submission === "noLeader") return "later";
    // A membership change that waits at this leader has no position yet.
    return submission === "waiting" ? "forwarded" : submission;
  }

  #timeoutRefusal(waiting: Waiting): RefusalName {
    if (waiting.isUnsent) return "deadlineExceeded";
    const grace = 2 * this.#config.electionTicks * this.#config.tickMs;
    const lostWithLeader = waiting.startedMs > this.#leaderSinceMs - grace && waiting.startedMs <= this.#leaderSinceMs;
    return lostWithLeader ? "timedOutLeaderFailed" : "timedOut";
  }
}

const nothing: readonly Settled[] = [];
