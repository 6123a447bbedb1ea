/*
 * What the runs of a campaign covered: their scopes, and the coverage points of core. The figures of shards add up.
 */
import { counted } from "../../../core/text.ts";
import { sumOfStates, type TriedPoints } from "../../../scenarios/verdict/account.ts";
import { amountText, countText, durationText } from "../../host/html.ts";
import { details, type Line, row } from "../screen.ts";

export interface Coverage {
  /** Only the search of a folder has them. */
  readonly tried?: readonly TriedPoints[];
  /** The hash of each file of the tested program that a native run has read. Shards must agree on them. */
  readonly files?: { readonly [name: string]: string };
  readonly scopes: readonly { readonly name: string; readonly runs: number; readonly wallMs: number }[];
  /** Runs that reached a documented limit of core, for each limit. Unless `blocked`, they may have lost data. */
  readonly limits: readonly { readonly name: string; readonly runs: number; readonly blocked?: true }[];
  /** Every point, with the number of runs that reached it. Empty if points were not recorded. */
  readonly points: readonly { readonly name: string; readonly meaning: string; readonly runs: number }[];
  /** For each scenario, the points that it exists for and that none of its runs reached. */
  readonly scenarios: readonly { readonly name: string; readonly runs: number; readonly missed: readonly string[] }[];
}

/** The points of a Go server are the assertions that its runs have met. The others are listed as not tested. */
export const assertionMeaning = "an assertion of the server";

/** So many runs miss a point that one seed in five reaches less than once in a billion campaigns. */
const decidingRuns = 100;
const namesShownMax = 30;

/** Adds the figures of shards. A scenario misses a point only if it misses it in all of them. */
export function mergeCoverage(all: readonly Coverage[]): Coverage {
  const tried = addRuns(
    all.flatMap((it) => it.tried ?? []),
    (a, b) => ({ total: a.total + b.total, ...(b.states && { states: sumOfStates([a.states, b.states]) }) }),
  );
  return {
    ...(all.some((it) => it.tried !== undefined) && { tried }),
    scopes: addRuns(
      all.flatMap(({ scopes }) => scopes),
      (a, b) => ({ wallMs: a.wallMs + b.wallMs }),
    ),
    limits: addRuns(all.flatMap(({ limits }) => limits)),
    points: addRuns(all.flatMap(({ points }) => points)),
    scenarios: addRuns(
      all.flatMap(({ scenarios }) => scenarios),
      (a, b) => ({ missed: a.missed.filter((point) => b.missed.includes(point)) }),
    ),
  };
}

/** Joins the rows of equal names. @param combine gives their other fields */
function addRuns<Row extends { readonly name: string; readonly runs: number }>(
  rows: readonly Row[],
  combine: (a: Row, b: Row) => Partial<NoInfer<Row>> = () => ({}),
): readonly Row[] {
  const sums = new Map<string, Row>();
  for (const row of rows) {
    const sum = sums.get(row.name);
    sums.set(row.name, sum === undefined ? row : { ...sum, ...combine(sum, row), runs: sum.runs + row.runs });
  }
  return [...sums.values()];
}

/** One sentence for each scenario that had enough runs to reach its points, and did not. */
export function missedPoints({ scenarios }: Coverage): readonly string[] {
  return scenarios
    .filter(({ runs, missed }) => runs >= decidingRuns && missed.length > 0)
    .map(
      ({ name, runs, missed }) =>
        `${name} exists to reach ${missed.join(", ")}, but none of ${counted(runs, "run")} did: correct its faults or its list "reaches"`,
    );
}

/** The runs and the time of each scope. */
export const mixText = ({ scopes }: Coverage): string =>
  scopes.map(({ name, runs, wallMs }) => `${name} ${amountText(runs, "run")} in ${durationText(wallMs)}`).join(", ");

export function limitsText({ limits }: Coverage): string {
  const sum = (rows: Coverage["limits"]): number => rows.reduce((total, { runs }) => total + runs, 0);
  const [all, blocked] = [sum(limits), sum(limits.filter((limit) => limit.blocked))];
  return `${amountText(all, "run")} reached a documented limit of recovery: their faults destroyed more of the members' state than Raft can repair, so ${countText(all - blocked)} were allowed to lose a write or a vote, and ${countText(blocked)} to stay blocked`;
}

export function linesOfCoverage(coverage: Coverage): readonly Line[] {
  const { scopes, points } = coverage;
  const areAssertions = points.every(({ meaning }) => meaning === assertionMeaning);
  const never = points.filter(({ runs }) => runs === 0).map(({ name }) => name);
  const names = never.length > namesShownMax ? "faultline sim --points lists all" : `never: ${never.join(", ")}`;
  const reached = `${points.length - never.length} of ${points.length} reached${never.length > 0 ? `; ${names}` : ""}`;
  return [
    ...row("checked", points.length > 0 && areAssertions && `${amountText(points.length, "assertion")} of the program`),
    ...details([
      ...row("tried", scopes.length > 1 && `scopes: ${mixText(coverage)}`),
      ...row("tried", points.length > 0 && !areAssertions && `coverage points: ${reached}`),
      ...row("note", coverage.limits.length > 0 && `${limitsText(coverage)}; see core/raft/recovery/README.md#limits`),
    ]),
  ];
}

/** The coverage points, ordered by the number of runs that reached them. */
export const rarestFirst = ({ points }: Coverage): Coverage["points"] => points.toSorted((a, b) => a.runs - b.runs);
