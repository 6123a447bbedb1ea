/*
 * The flaws of server/main.go, each with a budget that is small enough for a cheap test.
 */
import { join } from "node:path";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { scenario } from "../../../../scenarios/search/authoring/define-scenario.ts";

/** The flaw, the budget, its limit, and the signature. */
export const runaways = [
  ["storm", "events", 5_000, "too-many-events: messages"],
  ["logs", "outputMb", 1, "too-much-output: cannot reach the archive attempt"],
  ["log-file", "outputMb", 1, "too-much-output: cannot reach the archive attempt"],
  ["one-line", "outputMb", 2, "too-much-output: a line without an end"],
  ["spills", "diskMb", 20, "too-much-disk: spill"],
  ["small-files", "diskMb", 3, "too-much-disk: many files"],
  ["eats", "residentMb", 50, "too-much-memory: runaway"],
] as const;

/** The text of `--target`. */
export const targetOf = (flaw: string, budget: string, limit: number): string =>
  `${join(import.meta.dirname, "server/store.mjs")}:flaw=${flaw},budget=${budget},limit=${limit}`;

/** An excess ends it early. */
export const restart = (durationMs: number) =>
  scenario({ name: "restart", faults: [at(300).kill("n1"), at(400).restart("n1")], durationMs });
