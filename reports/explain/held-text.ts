/*
 * The checks that held, and their evidence. A check that has judged nothing is not among them.
 */
import type { CheckResult } from "../../scenarios/check/verdict.ts";
import { programCheck } from "../../scenarios/targets/client/program-failure.ts";
import { commandsCheck } from "../../scenarios/targets/folder/run/command-check.ts";
import type { Counts } from "../../scenarios/verdict/tally.ts";
import { amountText, countText } from "../host/html.ts";
import { shortened } from "./explanation.ts";
import { details, type Line, row } from "./screen.ts";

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

/**
 * The evidence of the first check, and the names of the others.
 *
 * @param operations all that the run has
 */
export function linesOfHeldInRun(checks: readonly CheckResult[], operations = 0): Line[] {
  const [first, ...others] = heldChecksOf(checks);
  const evidenceOf = ({ name, detail }: CheckResult): string => `${name}: ${shortened(detail)}`;
  const whole = first ? evidenceOf(first) : "";
  // A result has one count of calls, so that of the ordered ones is a detail.
  const plain = whole.replace(/(?<=^linearizable: )\d+ operations? fits?/, "the calls fit");
  const isPart = first?.method === "witness" && first.judged < operations;
  const rest = isPart ? "; the other calls were refused, got no answer, or need not be linearizable" : "";
  return [
    ...row("held", plain),
    ...row("", others.length > 0 && `also ${others.map(({ name }) => name).join(", ")}`),
    ...details(row("", plain !== whole && whole + rest)),
    ...details(others.flatMap((check) => row("", evidenceOf(check)))),
  ];
}

/** Says in how many runs each check held with evidence. */
export function linesOfHeld(runsByCheck: Counts): Line[] {
  const ranked = rankedChecks(runsByCheck);
  const [name = "", runs = 0] = ranked[0] ?? [];
  const promise = promises.get(name);
  const others = [...Map.groupBy(ranked.slice(promise === undefined ? 0 : 1), ([, count]) => String(count))]
    .map(([, group], at) => {
      const [[, count]] = group;
      return `${group.map(([check]) => check).join(", ")} in ${at === 0 ? amountText(count, "run") : countText(count)}`;
    })
    .join("; ");
  if (promise === undefined) return row("held", others);
  return [...row("held", `${name} in ${amountText(runs, "run")}: ${promise}`), ...row("", others && `also ${others}`)];
}
