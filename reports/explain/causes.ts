/*
 * Groups failed runs by their cause, so that each cause is told once. The grouping is a guess from the first broken
 * rule: one bug can break several rules, and two bugs can break the same one.
 */
import { causeOf } from "../../scenarios/check/verdict.ts";
import type { RunSummary } from "../../scenarios/run.ts";
import { countText } from "../html.ts";
import { type ExplainableRun, type ExplainedSummary, explanationOf, firstViolationOf } from "./explanation.ts";
import { groupBy } from "./groups.ts";
import { headlineOf, linesOfRun } from "./verdict.ts";

/** A run of a campaign. */
export interface ListedRun {
  readonly summary: ExplainedSummary;
  /** Undefined if the run was not kept. */
  readonly directory: string | undefined;
}

/** The failed runs of a campaign that broke the same rule. */
export interface Cause {
  /** The smallest of the runs that have an explanation. */
  readonly example: ListedRun;
  /** All runs of the cause, with the example. */
  readonly runs: readonly ListedRun[];
}

/** These rules say only that a member ended, so its message tells their causes apart. */
const generalRules = ["assertion", "exception", "member-stopped", "member-refused-to-start"];
/** One stale read breaks either rule: that depends on whether a watch or a reply showed the newer revision first. */
const sameCauses = new Map([["linearizable: seen-too-early", "linearizable: real-time"]]);
const seedsShownMax = 12;

/** Equal for the runs of one cause. Undecided runs are grouped by their undecided checks. Undefined: the run holds. */
export function groupOf({ checks, scope }: Pick<RunSummary, "checks" | "scope">): string | undefined {
  const violation = firstViolationOf({ checks });
  const message = violation !== undefined && generalRules.includes(violation.rule) ? violation.text : "";
  const undecided = checks.filter(({ verdict }) => verdict === "unknown").map(({ name }) => name);
  const cause = causeOf({ checks }) ?? (undecided.length === 0 ? undefined : `unknown: ${undecided.join(", ")}`);
  return (
    cause &&
    `${scope ?? ""} ${sameCauses.get(cause) ?? cause} ${message.replace(/[\n(].*/s, "").replace(/\b\w*\d\w*\b/g, "#")}`
  );
}

/** Violations first, then the causes with the most runs. */
export function causesOf(runs: readonly ListedRun[]): Cause[] {
  const failed = runs.filter(({ summary }) => summary.verdict !== "holds");
  const causes = groupBy(failed, ({ summary }) => groupOf(summary)).map(([, group]) => ({
    example: group.reduce((best, run) => (isBetterExample(run, best) ? run : best)),
    runs: group,
  }));
  const rank = ({ example }: Cause): number => (example.summary.verdict === "violated" ? 0 : 1);
  return causes.sort((a, b) => rank(a) - rank(b) || b.runs.length - a.runs.length);
}

function isBetterExample(run: ListedRun, other: ListedRun): boolean {
  const rank = ({ summary, directory }: ListedRun): number =>
    summary.shrinking !== undefined ? 0 : summary.explanation !== undefined || directory !== undefined ? 1 : 2;
  const size = ({ summary }: ListedRun): number => summary.shrinking?.parts ?? summary.operations;
  return (rank(run) - rank(other) || size(run) - size(other)) < 0;
}

/** `leader-killed 3, 17; steady 5; and 20 more`. */
export function seedsText(runs: readonly ListedRun[]): string {
  const seeds = groupBy(runs.slice(0, seedsShownMax), ({ summary }) => summary.scenario).map(
    ([scenario, group]) => `${scenario} ${group.map(({ summary }) => summary.seed).join(", ")}`,
  );
  const more = runs.length > seedsShownMax ? [`and ${countText(runs.length - seedsShownMax)} more`] : [];
  return [...seeds, ...more].join("; ");
}

/** The example in full, and the seeds of the other runs. */
export function linesOfCause({ example, runs }: Cause): string[] {
  const others = runs.filter((run) => run !== example);
  const count = others.length === 1 ? "1 more run fails" : `${countText(others.length)} more runs fail`;
  return [
    ...linesOfRun(example.summary, example.directory),
    ...(others.length === 0 ? [] : [`  seeds    ${count} in this way: ${seedsText(others)}`]),
  ];
}

/** For commands that print each run when it ends. Only the first run of a cause gets its steps. */
export class ToldCauses {
  readonly #first = new Map<string, string>();

  linesOf(run: ExplainableRun, directory: string): string[] {
    const group = groupOf(run);
    const name = explanationOf(run)?.name;
    if (group === undefined || name === undefined) return linesOfRun(run, directory);
    const first = this.#first.get(group);
    if (first !== undefined)
      return [headlineOf(run), `  ${name}, as in ${first}`, `  report   ${directory}/report.html`];
    this.#first.set(group, `${run.scenario} seed ${run.seed}`);
    return linesOfRun(run, directory);
  }
}
