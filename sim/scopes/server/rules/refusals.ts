/*
 * Decides when a member may give a refusal that depends on its situation and not on the replicated state. Each such
 * refusal names a cause: time, load, a missing leader or a lagging learner. The simulator's own record must show that
 * cause. Otherwise a member that loses a call, and reports a timeout, would pass every rule.
 */
import type { RefusalName } from "../../../../core/index.ts";
import type { FollowedLog } from "../followed-log.ts";
import type { Sent } from "../requests.ts";
import type { Exchange } from "./exchange.ts";

/** A write, including a login; a read; or a stream with that many requests. */
export type Refused =
  { readonly type: "write" | "read"; readonly sent: Sent } | { readonly type: "stream"; readonly requests: number };

/** A member may delay a call for this long without a cause, for example to batch its work. */
const patienceMs = 1_400;

export function mayRefuse(refusal: RefusalName, refused: Refused, exchange: Exchange, log: FollowedLog): boolean {
  const { sentMs, host } = exchange;
  const situation = exchange.situation();
  const sent = refused.type === "stream" ? undefined : refused.sent;
  const changes = sent?.op === "changeMembers" ? sent.changes : [];
  const promoted = changes.filter(({ change }) => change === "promote").map(({ id }) => id);
  const wasDisturbed = situation.calmSinceMs >= sentMs;
  switch (refusal) {
    case "timedOut":
    case "deadlineExceeded":
      return mayTimeOut(refused, exchange);
    case "timedOutLeaderFailed":
      return refused.type === "write" && wasDisturbed && mayTimeOut(refused, exchange);
    case "timedOutLeaderTransfer":
      return sent?.op === "moveLeader" && wasDisturbed;
    case "tooManyRequests":
      return isOverloaded(refused, exchange);
    case "noLeader": {
      // Only a leader can answer for a lease, or check a promotion.
      const needsLeader = sent === undefined || sent.op === "leaseTimeToLive" || changes.length > 0;
      return wasDisturbed && (needsLeader || exchange.requiresLeader);
    }
    case "proposalDropped":
      // The leader lets only a few membership changes wait.
      return refused.type === "write" && (wasDisturbed || changes.length > 0 || sent?.op === "moveMember");
    case "notLeader":
      return sent?.op === "moveLeader" && exchange.roles.wasFollower;
    case "badLeaderTransferee":
      return sent?.op === "moveLeader" && (wasDisturbed || !wasAlways("voter", sent.id, exchange, log));
    case "memberNotFound":
      return promoted.some((id) => wasDisturbed || !wasAlways("listed", id, exchange, log));
    case "learnerNotReady": {
      const isIdle = situation.load === 0 && sentMs - situation.calmSinceMs > patienceMs;
      return promoted.some((id) => !isIdle || id > log.initialMembers);
    }
    case "unhealthy":
    case "notEnoughStarted":
      // ../../cluster/rules/operator-requests.ts checks these against the connections of the member.
      return changes.length > 0 && host.config.strictReconfig;
    default:
      // The model of the replicated state decides all other refusals.
      return false;
  }
}

function mayTimeOut({ type }: Refused, { situation, sentMs, host }: Exchange): boolean {
  const { nowMs, calmSinceMs } = situation();
  const { requestTimeoutMs, readRetryMs } = host.config;
  // The clock of a member has whole milliseconds.
  if (nowMs - sentMs < requestTimeoutMs - 1) return false;
  if (calmSinceMs < sentMs) return nowMs - sentMs < patienceMs;
  // A write that may be lost is never repeated. A read is.
  return type === "write" || nowMs - calmSinceMs < readRetryMs + patienceMs;
}

function isOverloaded(refused: Refused, { situation, host: { config } }: Exchange): boolean {
  // A member may shed any single write. The final check demands that a repetition gets through.
  if (refused.type === "write") return true;
  const { load, streams } = situation();
  if (load >= config.proposalsMax) return true;
  return refused.type === "stream" && (refused.requests > config.streamRequestsMax || streams >= config.streamsMax);
}

/** Whether the member had that role in each state that a member may have used for the call. */
function wasAlways(role: "listed" | "voter", id: number, exchange: Exchange, log: FollowedLog): boolean {
  return exchange.indexes(true).every((index) => {
    const { members, leaving } = log.stateAt(index).cluster;
    const listed = members.find((member) => member.id === id);
    return listed !== undefined && !leaving.includes(id) && (role === "listed" || !listed.isLearner);
  });
}
