/*
 * What the members believe about themselves at one moment, as one line.
 */
import type { FaultEvent, HistoryEvent, RoleEvent } from "./history.ts";
import { unreported } from "./operations.ts";

/** Members that believe the same are named together: `n1: leader in term 2 · n2 n3: follower in term 3`. */
export function beliefsText(beliefs: Iterable<readonly [member: string, belief: string]>): string {
  const groups = new Map<string, readonly string[]>();
  for (const [member, belief] of beliefs) groups.set(belief, [...(groups.get(belief) ?? []), member]);
  return [...groups].map(([belief, members]) => `${members.join(" ")}: ${belief}`).join(" · ");
}

export function roleText({ role, term }: Pick<RoleEvent, "role" | "term">): string {
  // Such a node may still answer its clients.
  if (role === "unreachable") return "role unknown";
  const name = role === "preCandidate" ? "pre-candidate" : role;
  return term === 0 || role === "down" || role === "paused" ? name : `${name} in term ${term}`;
}

/** Whether that member runs again after the event, if it was paused. A server without roles records none then. */
export const endsPause = ({ fault, members, result }: FaultEvent, member: string): boolean =>
  result === "done" && (fault === "healAll" || (fault === "resume" && members.includes(member)));

/**
 * Whether this is a drill of a store without a leader. A drill records a role for each node that answers: "leader" for a
 * sole one, and otherwise "follower". Those roles say only that the node runs.
 */
export function isLeaderless(history: readonly (HistoryEvent | { readonly type: "call" | "return" })[]): boolean {
  const meta = history.find((event) => event.type === "meta");
  if (meta?.world !== "real" || meta.startRevision !== unreported) return false;
  return meta.members?.length === 1 || !history.some((event) => event.type === "role" && event.role === "leader");
}
