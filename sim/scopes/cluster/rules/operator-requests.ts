/*
 * A model of the requests that a member must refuse because they put the cluster's quorum at risk, and of those that it
 * must not refuse for that reason. The store scope models the refusals that depend only on the replicated state.
 *
 * The model keeps its own record of connections, and shares no code with core/server/requests/cluster.ts.
 * Source: etcd operations guide, runtime reconfiguration (strict reconfiguration check); etcd's design of learners.
 */
import {
  decodeCommand,
  type Input,
  type MemberId,
  type MemberRecord,
  type Output,
  Raft,
  type Request,
} from "../../../../core/index.ts";
import type { WatchedProcess } from "./watched-process.ts";

type ClientRequest = Extract<Input, { type: "clientRequest" }>;

/** etcd relies on a member once it has been connected for longer than this. */
export const reliableAfterMs = 5_000;
/** etcd promotes a learner that holds this share of the leader's log. */
const readyShare = 0.9;
/** Faultline also promotes a connected learner that lacks at most this many entries. */
const lackingEntriesMax = 10;

const refusalsAsUnsafe = ["unhealthy", "notEnoughStarted", "badLeaderTransferee"] as const;
/** The member may give that refusal or not. */
const undecided = "undecided";
/** For each refusal that applies: its reason, or {@link undecided}. A refusal for another reason misleads the operator. */
type Risks = { readonly [Refusal in (typeof refusalsAsUnsafe)[number]]?: string | undefined };

/** What a change does to the voters. */
interface VoterChange {
  /** The members that vote afterwards. */
  readonly staying: readonly MemberRecord[];
  /** The number of new voters. They cannot start before the change. */
  readonly added: number;
}

export class OperatorRequests {
  readonly #watched: WatchedProcess;
  readonly #lost: ReadonlySet<MemberId>;
  readonly #connectedSinceMs = new Map<MemberId, number>();
  /** The member list before the step. */
  #members: readonly MemberRecord[];

  /** @param lost the members whose connection is lost; the caller keeps it up to date */
  constructor(watched: WatchedProcess, lost: ReadonlySet<MemberId>) {
    this.#watched = watched;
    this.#lost = lost;
    this.#members = watched.member.members;
  }

  noteLink({ memberId, connected, nowMs }: Extract<Input, { type: "peerLink" }>): void {
    if (!connected) this.#connectedSinceMs.delete(memberId);
    else if (!this.#connectedSinceMs.has(memberId)) this.#connectedSinceMs.set(memberId, nowMs);
  }

  /** @param input the only work of the step; undefined if it had other work too */
  afterStep(input: Input | undefined, outputs: readonly Output[]): void {
    if (input?.type === "clientRequest") {
      this.#checkRequest(input, outputs);
      this.#checkPromotions(input.request, outputs);
    } else if (input?.type === "peerMessage" && input.message.type === "proposeConfiguration") {
      const { request } = decodeCommand(input.message.command);
      if (request.type === "memberPromote" || request.type === "memberReconfigure")
        this.#checkPromotions(request, outputs);
    }
    this.#members = this.#watched.member.members;
  }

  #checkRequest({ request, requestId, nowMs }: ClientRequest, outputs: readonly Output[]): void {
    const risks = this.#risksOf(request, nowMs);
    if (risks === undefined) return;
    const { fail } = this.#watched;
    const reply = outputs.flatMap((each) =>
      each.type === "reply" && each.requestId === requestId ? each.reply : [],
    )[0];
    const refusal = reply?.ok === false ? reply.refusal : undefined;
    const risk = Object.values(risks).find((each) => each !== undefined && each !== undecided);
    if (risk !== undefined && refusal === undefined)
      fail("unsafe-request-accepted", `it accepted a ${request.type} request although ${risk}`);
    const named = refusalsAsUnsafe.find((each) => each === refusal);
    if (named !== undefined && risks[named] === undefined)
      fail("safe-request-refused", `it refused a ${request.type} request with ${named}, which does not apply`);
  }

  /** Returns undefined for a request that this model does not decide. */
  #risksOf(request: Request, nowMs: number): Risks | undefined {
    const { member, config } = this.#watched;
    if (request.type === "moveLeader") {
      const isVoter = member.raft.configuration.voters.includes(request.targetId);
      return isVoter ? {} : { badLeaderTransferee: "its target is no voter" };
    }
    if (!config.strictReconfig) return undefined;
    switch (request.type) {
      case "memberAdd": {
        const staying = this.#voters();
        // A sole voter could never grow otherwise.
        if (staying.length === 1) return request.isLearner || staying.every(hasStarted) ? {} : undefined;
        // etcd requires the connections for a learner that it would require for a voter.
        const change = { staying, added: 1 };
        const notEnoughStarted = request.isLearner ? undefined : unstarted(change);
        return { notEnoughStarted, unhealthy: this.#unreliable(change, nowMs) };
      }
      case "memberRemove":
        return this.#risksOfRemoval(request.memberId, nowMs);
      case "memberReconfigure": {
        const { add, remove, promote, demote } = request;
        const staying = this.#members.filter(
          ({ memberId, isLearner }) =>
            (!isLearner || promote.includes(memberId)) && !remove.includes(memberId) && !demote.includes(memberId),
        );
        const change = { staying, added: add.filter(({ isLearner }) => !isLearner).length };
        // In a joint configuration, the present voters decide too.
        const present = { staying: this.#voters(), added: 0 };
        const unhealthy = this.#unreliable(change, nowMs) ?? this.#unreliable(present, nowMs);
        return { notEnoughStarted: unstarted(change), unhealthy };
      }
      default:
        // All other requests leave the voters as they are, except a promotion, which only the leader can check.
        return undefined;
    }
  }

  #risksOfRemoval(removedId: MemberId, nowMs: number): Risks {
    if (this.#members.some(({ memberId, isLearner }) => isLearner && memberId === removedId)) return {};
    const change = { staying: this.#voters().filter(({ memberId }) => memberId !== removedId), added: 0 };
    const notEnoughStarted = unstarted(change);
    // The removal of a voter that is down takes no working voter away.
    if (this.#connectedMs(removedId, nowMs) === undefined) return { notEnoughStarted };
    // etcd subtracts the removed voter from the reliable ones even if it is not among them.
    const isCounted = this.#isReliable(removedId, nowMs) && change.staying.length < this.#voters().length;
    return { notEnoughStarted, unhealthy: this.#unreliable(change, nowMs) ?? (isCounted ? undefined : undecided) };
  }

  #unreliable(change: VoterChange, nowMs: number): string | undefined {
    const what = `have been connected for ${reliableAfterMs} ms`;
    return withoutMajority(change, ({ memberId }) => this.#isReliable(memberId, nowMs), what);
  }

  #isReliable(memberId: MemberId, nowMs: number): boolean {
    return (this.#connectedMs(memberId, nowMs) ?? 0) > reliableAfterMs;
  }

  /** Undefined without a connection. */
  #connectedMs(memberId: MemberId, nowMs: number): number | undefined {
    if (memberId === this.#watched.member.identity.memberId) return Number.POSITIVE_INFINITY;
    const sinceMs = this.#connectedSinceMs.get(memberId);
    return sinceMs === undefined ? undefined : nowMs - sinceMs;
  }

  #voters(): MemberRecord[] {
    return this.#members.filter(({ isLearner }) => !isLearner);
  }

  /** A learner that is far behind would delay every commit that needs its acknowledgement as a voter. */
  #checkPromotions(request: Request, outputs: readonly Output[]): void {
    if (request.type !== "memberPromote" && request.type !== "memberReconfigure") return;
    const { member, fail } = this.#watched;
    const { raft } = member;
    if (!(raft instanceof Raft) || raft.entryAt(raft.lastIndex)?.kind !== "configuration") return;
    if (!outputs.some((output) => output.type === "writeLog" && output.sync)) return;
    for (const learnerId of request.type === "memberPromote" ? [request.memberId] : request.promote) {
      const matchIndex = raft.progressOf(learnerId)?.matchIndex;
      if (matchIndex === undefined || matchIndex >= readyShare * raft.stableIndex) continue;
      const isLost = this.#lost.has(learnerId);
      if (!isLost && raft.stableIndex - matchIndex <= lackingEntriesMax) continue;
      const learner = `${isLost ? "disconnected " : ""}learner that holds ${matchIndex} of ${raft.stableIndex} entries`;
      fail("promotion-too-early", `it promotes a ${learner}`);
    }
  }
}

/** A member publishes its name when it first starts. */
const hasStarted = ({ name }: MemberRecord): boolean => name !== "";

const unstarted = (change: VoterChange): string | undefined => withoutMajority(change, hasStarted, "have started");

/** Describes the voters that count, unless they are a majority after the change. */
function withoutMajority(
  { staying, added }: VoterChange,
  counts: (voter: MemberRecord) => boolean,
  what: string,
): string | undefined {
  const [counted, all] = [staying.filter(counts).length, staying.length + added];
  return 2 * counted > all ? undefined : `only ${counted} of ${all} voters ${what}`;
}
