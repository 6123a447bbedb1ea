/*
 * What a polled role proves. A store is asked for its leader only from time to time, and so is etcd in a drill without
 * logs. The role may have changed long before the answer.
 *
 * etcd reports its leader at once, but its term only after it has applied an entry of that term. So a new leader can appear
 * with an old term, which would look like two leaders in one term.
 */
import { isLeaderless } from "../../../scenarios/history/beliefs.ts";
import type { HistoryEvent, HistoryMeta, RoleEvent } from "../../../scenarios/history/history.ts";
import { unreported } from "../../../scenarios/history/operations.ts";

/** A poll usually shows a new role within this time. */
export const pollLagMsMax = 1_000;

/** Only in the simulator, and only of etcd's members, are all roles known from the start of a process. */
export const startsAsFollower = (meta: HistoryMeta | undefined): boolean =>
  meta?.world !== "real" && meta?.startRevision !== unreported;

/** Faultline itself stops and pauses a member, and sees that it does not answer, so those states are never polled. */
export const isPolled = ({ role, isLogged }: RoleEvent, meta: HistoryMeta | undefined): boolean =>
  !startsAsFollower(meta) && !isLogged && role !== "down" && role !== "paused" && role !== "unreachable";

/**
 * Each event keeps its position. A doubtful role gets term 0, which means unknown. A drill records the sole node of a store
 * as the leader, so that role is removed.
 */
export function withCredibleTerms(history: readonly HistoryEvent[]): readonly HistoryEvent[] {
  if (history.find((event) => event.type === "meta")?.world !== "real") return history;
  if (isLeaderless(history))
    return history.map((it) => (it.type === "role" && it.role === "leader" ? { ...it, role: "follower" } : it));
  const roles = history.filter((event) => event.type === "role");
  const doubtful = new Set([...Map.groupBy(roles, ({ member }) => member)].flatMap(([, own]) => laggingRoles(own)));
  const leaders = roles.filter((event) => event.role === "leader" && !doubtful.has(event));
  for (const [, claims] of Map.groupBy(leaders, ({ term }) => term)) {
    // A member that lags leads a later term, so it is seen after the true leader.
    const { member } = claims.find(({ isLogged }) => isLogged) ?? claims[0];
    for (const claim of claims) if (claim.member !== member) doubtful.add(claim);
  }
  return history.map((event) =>
    event.type === "role" && !event.isLogged && doubtful.has(event) ? { ...event, term: 0 } : event,
  );
}

/** The roles of one member that its own other roles contradict. */
function laggingRoles(roles: readonly RoleEvent[]): RoleEvent[] {
  const answers = roles.filter(({ role }) => role === "leader" || role === "follower" || role === "down");
  let highest = 0;
  let lastLed = 0;
  let hasSteppedDown = false;
  return answers.filter(({ role, term }, position) => {
    const hasFallen = term < highest;
    highest = Math.max(highest, term);
    if (role !== "leader") {
      hasSteppedDown = true;
      return hasFallen;
    }
    const next = answers[position + 1];
    const leadsLaterTerm = next?.role === "leader" && next.term > term;
    // No member wins the same term twice.
    if (hasFallen || leadsLaterTerm || (hasSteppedDown && term === lastLed)) return true;
    [lastLed, hasSteppedDown] = [term, false];
    return false;
  });
}
