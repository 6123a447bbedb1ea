/*
 * Groups failed runs by their cause, so that each cause is told once.
 */
import {
  causeOf,
  groupOfCause,
  harmsOf,
  toldCausesOf,
  withViolationFirst,
} from "../../../scenarios/findings/causes.ts";
import type { RunCause, RunSummary } from "../../../scenarios/run.ts";
import { countText } from "../../html.ts";
import { type ExplainableRun, type ExplainedSummary, explanationOf, firstViolationOf } from "../explanation.ts";
import { groupBy } from "../groups.ts";
import { headlineOf, linesOfHarms, linesOfRun } from "../verdict.ts";

/** A run of a campaign. */
export interface ListedRun {
  readonly summary: ExplainedSummary;
  /** Undefined if the run was not kept. */
  readonly directory: string | undefined;
}

/** The runs of a campaign that have the same cause, or new causes of the same mechanism. */
export interface Cause {
  /** The cause of the example. */
  readonly key: string;
  /** Why its runs do not fail the command. */
  readonly excuse?: string | undefined;
  /** The causes that follow from it, and the others of its mechanism with a run of each. Each has an excuse of its own. */
  readonly harms: readonly string[];
  /** The smallest of the runs that have an explanation. */
  readonly example: ListedRun;
  /** All runs of the cause, with the example. */
  readonly runs: readonly ListedRun[];
}

type Found = Pick<Cause, "key" | "excuse"> & {
  readonly group: string;
  readonly run: ListedRun;
  readonly causes: RunSummary["causes"];
};

const seedsShownMax = 12;

/** Equal for the runs of one cause and one scope. */
export const groupOf = (run: Pick<RunSummary, "checks" | "scope">): string => `${run.scope ?? ""} ${causeOf(run)}`;

/**
 * Violations first, excused causes last, and then the causes with the most runs.
 *
 * @param groupOfTold equal for the causes that are told together
 */
export function causesOf(
  runs: readonly ListedRun[],
  excuses?: ReadonlyMap<RunSummary, string>,
  groupOfTold = groupOfCause,
): Cause[] {
  const found = runs.flatMap((run): Found | Found[] => {
    const { summary } = run;
    if (summary.verdict === "holds") return [];
    const { causes } = summary;
    const key = groupOf(summary);
    if (causes === undefined) return { run, key, group: key, excuse: excuses?.get(summary), causes };
    return toldCausesOf(causes).map((cause) => {
      const excuse = cause.known && `known cause: ${cause.cause}`;
      return { run: showing(run, cause), key: cause.cause, group: groupOfTold(cause), excuse, causes };
    });
  });
  const causes = groupBy(found, ({ group, excuse }) => `${group} ${excuse}`).map(([, group]) => toldTogether(group));
  const rank = ({ example, excuse }: Cause): number =>
    (excuse ? 2 : 0) + (example.summary.verdict === "violated" ? 0 : 1);
  return causes.sort((a, b) => rank(a) - rank(b) || b.runs.length - a.runs.length);
}

function toldTogether(group: readonly Found[]): Cause {
  const best = bestOf(group);
  const { key, excuse, run: example } = best;
  const byCause = new Map(groupBy(group, (found) => found.key));
  const ofRuns = group.map(({ causes = [] }) => causes);
  const following = [...byCause.keys()].flatMap((cause) => harmsOf(cause, ofRuns)).filter((it) => !byCause.has(it));
  const others = [...byCause].flatMap(([cause, all]) =>
    cause === key ? [] : `${cause} (${seedsText([bestOf(all).run])})`,
  );
  // A run with several of these causes counts once.
  const runs = new Map([...group, best].map(({ causes, run }) => [causes ?? run, run]));
  return { key, excuse, harms: [...new Set(following), ...others], example, runs: [...runs.values()] };
}

const bestOf = (group: readonly Found[]): Found =>
  group.reduce((best, found) => (isBetterExample(found.run, best.run) ? found : best));

/** The run with only this one of its causes. Its explanation, shrinking and drill may be those of another. */
function showing({ summary, directory }: ListedRun, cause: RunCause): ListedRun {
  const { explanation, shrinking, drill, ...rest } = summary;
  const checks = withViolationFirst(summary.checks, cause.check, cause.position);
  const isExplained = firstViolationOf({ checks }) === firstViolationOf(summary);
  return { summary: { ...(isExplained ? summary : rest), checks, causes: [cause] }, directory };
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

/** The example in full, and the seeds of the other runs. An excused cause has one line. */
export function linesOfCause({ example, runs, excuse, harms }: Cause): string[] {
  if (excuse !== undefined) return [`excused  ${excuse}: ${seedsText(runs)}`];
  const others = runs.filter((run) => run !== example);
  const count = others.length === 1 ? "1 more run fails" : `${countText(others.length)} more runs fail`;
  return [
    ...linesOfRun(example.summary, example.directory),
    ...linesOfHarms(harms),
    ...(others.length === 0 ? [] : [`  seeds    ${count} in this way: ${seedsText(others)}`]),
  ];
}

/** Returns the lines of all causes. A run with several causes prints its lines `tested` and `untested` once. */
export function linesOfCauses(causes: readonly Cause[]): string[] {
  const told = new Set<string>();
  return causes.flatMap((cause) =>
    linesOfCause(cause).filter((line) => {
      const key = `${headlineOf(cause.example.summary)}${line}`;
      const isRepeated = /^ {2}(?:un)?tested /.test(line) && told.has(key);
      told.add(key);
      return !isRepeated;
    }),
  );
}

/** For commands that print each run when it ends. Only the first run of a cause gets its steps. */
export class ToldCauses {
  readonly #first = new Map<string, string>();

  linesOf(run: ExplainableRun, directory: string): string[] {
    const group = (run.causes && toldCausesOf(run.causes))?.map(({ cause }) => cause).join("\n") ?? groupOf(run);
    const name = explanationOf(run)?.name;
    if (name === undefined) return linesOfRun(run, directory);
    const first = this.#first.get(group);
    if (first !== undefined)
      return [headlineOf(run), `  ${name}, as in ${first}`, `  report   ${directory}/report.html`];
    this.#first.set(group, `${run.scenario} seed ${run.seed}`);
    return linesOfRun(run, directory);
  }
}
