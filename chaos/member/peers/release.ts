/*
 * Decides which releases may be members of one cluster: at most one minor version apart, so that a cluster can be
 * upgraded member by member.
 */
import { releaseOf } from "../../../core/index.ts";

/** @returns the reason for a refusal; undefined if the releases are compatible */
export function releaseProblem(own: string, theirs: string): string | undefined {
  const [mine, other] = [releaseOf(own), releaseOf(theirs)];
  if (mine === undefined || other === undefined) return `incompatible version: "${theirs}" is not a release`;
  if (mine.major === other.major && Math.abs(mine.minor - other.minor) <= 1) return undefined;
  return `incompatible version: this member runs ${own}, not ${theirs}; the members of a cluster may differ by one minor version, so upgrade one minor version at a time`;
}
