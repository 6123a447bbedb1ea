/*
 * Says which nodes a check of states has seen. Each node is a part of that check, so a search lists a node as not tested
 * only if it has shown a state in no run.
 */

import type { Untested } from "../../verdict/untested.ts";

interface Nodes {
  readonly names: readonly string[];
  /** Those that have shown no state. */
  readonly silent: readonly string[];
  /** What that means for the check, and the remedy. */
  readonly effect: string;
}

/** Returns the fields of a `Conclusion`. */
export function coverageOf(check: string, { names, silent, effect }: Nodes): { parts: string[]; gaps: Untested[] } {
  const partOf = (node: string): string => `${check} at ${node}`;
  return {
    parts: names.filter((node) => !silent.includes(node)).map(partOf),
    gaps: silent.map((node) => ({
      kind: "check",
      name: partOf(node),
      reason: `${node} has never shown a state, so ${effect}`,
      isLasting: true,
    })),
  };
}
