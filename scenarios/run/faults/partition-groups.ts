/*
 * Finds the groups of a partition that names roles, at the moment of the fault. Each "follower" is another running member
 * that the partition does not name. The remaining members form one further group, because a scenario cannot know their names.
 */
import { isRole } from "../../plan/faults/fault-fields.ts";
import { type FaultResult, skipped } from "./fault-effect.ts";
import { type Candidates, withoutLeader } from "./fault-targets.ts";

export type Groups = readonly (readonly string[])[];

export const hasRoles = (groups: Groups): boolean => groups.flat().some(isRole);

export const inOneGroup = "all members are in one group";

/** Returns the groups with names in place of their roles, or the result of a skipped fault. */
export function resolveGroups(groups: Groups, candidates: Candidates): { readonly sides: Groups } | FaultResult {
  const { names, isRunning, choose } = candidates;
  const [leader, entries] = [candidates.leader(), groups.flat()];
  const ofLeader = groups.find((group) => group.includes("leader"));
  if (ofLeader !== undefined) {
    if (leader === undefined) return withoutLeader;
    if (entries.includes(leader) && !ofLeader.includes(leader))
      return skipped(`${leader} is the leader, but another group names it; use only roles or only names`, [leader]);
  }
  const followers = names.filter((name) => name !== leader && !entries.includes(name) && isRunning(name));
  if (followers.length < entries.filter((entry) => entry === "follower").length)
    return skipped("too few followers are running now");
  const namesOf = (entry: string): string | string[] =>
    entry === "follower" ? followers.splice(choose(followers.length), 1) : entry === "leader" ? (leader ?? []) : entry;
  const named = groups.map((group) => [...new Set(group.flatMap(namesOf))]);
  const rest = names.filter((name) => !named.flat().includes(name));
  const sides = [...named, rest].filter(({ length }) => length > 0);
  return sides.length > 1 ? { sides } : skipped(inOneGroup, names);
}
