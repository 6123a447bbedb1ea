/*
 * What one member believes about its role and its log, for the explanation of a failure.
 */
import type { RaftView } from "../../core/index.ts";
import { roleText } from "../../scenarios/history/beliefs.ts";

/** For example `leader in term 2, log to 7, committed 5`. */
export function raftBeliefOf({ role, term, lastIndex, commitIndex }: RaftView): string {
  return `${roleText({ role, term })}, log to ${lastIndex}, committed ${commitIndex}`;
}
