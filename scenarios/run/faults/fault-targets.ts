/*
 * Finds the member that a fault names, at the moment of the fault. A world supplies what it knows about its members.
 */
import { type FaultTarget, isRole } from "../../plan/faults/fault-fields.ts";
import type { Work } from "../work.ts";
import { type FaultResult, skipped } from "./fault-effect.ts";

export interface Candidates {
  readonly names: readonly string[];
  readonly leader: () => string | undefined;
  /** Whether the member can be the "follower" of a fault. */
  readonly isRunning: (name: string) => boolean;
  /** A random position below `count`. The world chooses the stream, so that shrinking keeps the choice. */
  readonly choose: (count: number) => number;
}

/** "follower" is a running member other than the leader. */
export function memberOfTarget(target: FaultTarget, candidates: Candidates): string | undefined {
  const { names, isRunning, choose } = candidates;
  if (!isRole(target)) return names.includes(target) ? target : undefined;
  const leader = candidates.leader();
  if (target === "leader") return leader;
  const followers = names.filter((name) => name !== leader && isRunning(name));
  return followers[choose(Math.max(1, followers.length))];
}

/** A deposed leader may not know it yet, so the one with the highest term counts. */
export function leaderAmong<Member extends { readonly name: string }>(
  members: readonly Member[],
  beliefOf: (member: Member) => { readonly role: string; readonly term: number } | undefined,
): string | undefined {
  const termOf = (member: Member): number => beliefOf(member)?.term ?? 0;
  return members.filter((member) => beliefOf(member)?.role === "leader").sort((a, b) => termOf(b) - termOf(a))[0]?.name;
}

export const withoutLeader = skipped("no member knows a leader now");

/** The result of a fault whose target no member is. */
export function withoutMember(target: FaultTarget): FaultResult {
  if (target === "leader") return withoutLeader;
  return skipped(target === "follower" ? "no follower is running now" : `no member is called ${target}`);
}

/** Only a role makes the world ask its members. */
export interface Roster {
  readonly names: readonly string[];
  candidates(): Work<Candidates>;
}

/** The member that has the role or the name now. */
export function* memberNow(target: FaultTarget, roster: Roster): Work<string | undefined> {
  if (!isRole(target)) return roster.names.find((name) => name === target);
  return memberOfTarget(target, yield* roster.candidates());
}

/** Calls `make` with the member that has the role or the name now, or skips the fault. */
export function* withMember<Result>(
  target: FaultTarget,
  roster: Roster,
  make: (name: string) => Work<Result>,
): Work<Result | FaultResult> {
  const name = yield* memberNow(target, roster);
  return name === undefined ? withoutMember(target) : yield* make(name);
}

/** As `withMember`, for a target that may be "all". */
export const withMembers = <Result>(
  target: FaultTarget,
  roster: Roster,
  make: (names: readonly string[]) => Work<Result>,
): Work<Result | FaultResult> =>
  target === "all" ? make(roster.names) : withMember(target, roster, (name) => make([name]));

/** The end of a detail: the role that the fault named. */
export const roleNote = (target: FaultTarget): string => (isRole(target) ? ` to the ${target}` : "");

/** The same for a detail that names no signal. */
export const roleRemark = (target: FaultTarget): string => (isRole(target) ? `; it was chosen as the ${target}` : "");
