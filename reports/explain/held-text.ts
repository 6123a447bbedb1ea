/*
 * The checks that held, and their evidence. A check that has judged nothing is not among them.
 */
import type { CheckResult } from "../../scenarios/check/verdict.ts";
import { programCheck } from "../../scenarios/targets/client/program-failure.ts";
import { commandsCheck } from "../../scenarios/targets/folder/run/command-check.ts";
import type { Counts } from "../../scenarios/verdict/tally.ts";
import { amountText } from "../host/html.ts";
import { shortened } from "./explanation.ts";
import { details, firstNames, type Line, row, rows } from "./screen.ts";

/** These checks are the reason for most tests, so they come first, each with its promise. */
const promises = new Map([
  [commandsCheck, "each check of the test passed, unless a fault interrupted it"],
  [programCheck, "the program did not fail"],
  ["linearizable", "one legal order of the calls explains all answers"],
]);

const rankOf = (name: string): number => (promises.has(name) ? [...promises.keys()].indexOf(name) : promises.size);

/** The most important check first. */
export const heldChecksOf = (checks: readonly CheckResult[]): CheckResult[] =>
  checks
    .filter(({ verdict, judged }) => verdict === "holds" && judged > 0)
    .sort((a, b) => rankOf(a.name) - rankOf(b.name));

/** Sorts checks with their numbers of runs: the most important first, and then the most frequent. */
export const rankedChecks = (runsByCheck: Counts): [name: string, runs: number][] =>
  Object.entries(runsByCheck).sort(([a, x], [b, y]) => rankOf(a) - rankOf(b) || y - x);

const namesShownMax = 5;

const linesOfNames = (names: readonly string[], evidence: readonly string[]): Line[] => [
  ...row("checked", firstNames(names, namesShownMax)),
  ...details(rows("", evidence)),
];

/**
 * The names of the checks. The evidence of each is a detail.
 *
 * @param operations all that the run has
 */
export function linesOfHeldInRun(checks: readonly CheckResult[], operations = 0): Line[] {
  const held = heldChecksOf(checks);
  const evidenceOf = ({ name, detail, method, judged }: CheckResult): string =>
    method === "witness" && judged < operations
      ? `${name}: ${shortened(detail)}; the other calls were refused, got no answer, or need not be linearizable`
      : `${name}: ${shortened(detail)}`;
  return linesOfNames(
    held.map(({ name }) => name),
    held.map(evidenceOf),
  );
}

/** The details say in how many runs each check held with evidence. */
export function linesOfHeld(runsByCheck: Counts): Line[] {
  const ranked = rankedChecks(runsByCheck);
  const groups = [...Map.groupBy(ranked, ([name, runs]) => promises.get(name) ?? runs).values()];
  return linesOfNames(
    ranked.map(([name]) => name),
    groups.map((group) => {
      const [[name, runs]] = group;
      const promise = promises.has(name) ? `: ${promises.get(name)}` : "";
      return `${group.map(([check]) => check).join(", ")} in ${amountText(runs, "run")}${promise}`;
    }),
  );
}
