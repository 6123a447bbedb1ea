/*
 * The state in which a drill has left an operator's cluster, and what the operator must still do.
 */
import type { ClusterState } from "../../scenarios/verdict/run-result.ts";
import { row } from "./screen.ts";

/** @param states one for each run. The nodes are those of the last, but earlier runs may have left something too */
export const linesOfCluster = (...states: readonly ClusterState[]): string[] => [
  ...states.flatMap(({ notes }) => notes).flatMap((note) => row("note", note)),
  ...row("impact", states.at(-1)?.problem),
  ...(states.at(-1)?.nodes ?? []).flatMap(({ name, endpoint, state }) =>
    row("impact", `now ${name} (${endpoint}) ${state}`),
  ),
  ...states.flatMap(({ commands }) => commands).flatMap((command) => row("must run", command)),
];
