/*
 * Sums over the passed runs that a large campaign does not list one by one. The summaries of a million runs would take
 * more than a gigabyte, in memory and in each result file.
 */

import { failsAsExpected, passes } from "../../../scenarios/check/expected-violation.ts";
import { testedNamesOf } from "../../../scenarios/check/verdict.ts";
import type { CountedRuns } from "../../../scenarios/verdict/command-verdict.ts";
import type { RunSummary } from "../../../scenarios/verdict/run-result.ts";
import { type TalliedRun, tallyOfRun } from "../../../scenarios/verdict/run-tally.ts";
import { type Counts, countsOf, emptyTally, sumCounts, sumTallies } from "../../../scenarios/verdict/tally.ts";
import { sumUntested } from "../../../scenarios/verdict/untested.ts";
import { heldChecksOf } from "../held-text.ts";

/** Passed runs that all shards of a campaign list together. Failed runs are always listed. */
export const listedRunsMax = 10_000;

/** Passed runs of one scenario. */
export interface RunTotals extends CountedRuns {
  readonly operations: number;
  readonly wallMs: number;
  /** For each check: the runs in which it held with evidence. Absent in the shards of earlier releases. */
  readonly held?: Counts;
}

/** Counts each check that held in this run once. */
export const heldCountsOf = ({ checks }: Pick<RunSummary, "checks">): Counts =>
  countsOf(heldChecksOf(checks).map(({ name }) => name));

export const runsIn = (totals: readonly RunTotals[]): number => totals.reduce((sum, { runs }) => sum + runs, 0);

/** Decides for each run of a campaign whether it is listed or only counted. */
export class RunCounter {
  readonly #totals = new Map<string, RunTotals>();
  readonly #expectations = new Map<string, number>();
  #left: number;

  constructor(listedMax: number) {
    this.#left = listedMax;
  }

  get totals(): readonly RunTotals[] {
    return [...this.#totals.values()];
  }

  /** Returns false if the caller has to list the run. */
  absorbs(run: RunSummary): boolean {
    if (!passes(run) || run.known !== undefined) return false;
    if (this.#decidesExpectation(run) || this.#left-- > 0) return false;
    this.count(run);
    return true;
  }

  /** Counts a passed run without listing it. */
  count(
    run: Pick<RunSummary, "scenario" | "operations" | "wallMs" | "verdict" | "checks" | "untested"> & TalliedRun,
  ): void {
    const { scenario } = run;
    const {
      runs = 0,
      expected = 0,
      operations = 0,
      wallMs = 0,
      testedChecks = [],
      held = {},
      untested = [],
      tally = emptyTally,
    } = this.#totals.get(scenario) ?? {};
    const newlyTested = testedNamesOf(run.checks).filter((name) => !testedChecks.includes(name));
    const added = tallyOfRun(run);
    this.#totals.set(scenario, {
      ...{ scenario, runs: runs + 1, operations: operations + run.operations, wallMs: wallMs + run.wallMs },
      ...((expected > 0 || failsAsExpected(run)) && { expected: expected + Number(failsAsExpected(run)) }),
      tally: added?.runs ? sumTallies([tally, added]) : tally,
      held: sumCounts([held, heldCountsOf(run)]),
      testedChecks: [...testedChecks, ...newlyTested],
      untested: run.untested?.length ? sumUntested([...untested, ...run.untested]) : untested,
    });
  }

  /** `missingViolations` needs one run that shows an expected violation, or `withinSeeds` runs that do not. */
  #decidesExpectation({ scenario, checks }: RunSummary): boolean {
    const meant = checks.find((check) => check.meant !== undefined)?.meant;
    if (meant === undefined) return false;
    const key = `${meant.wasSeen} ${scenario}`;
    const count = (this.#expectations.get(key) ?? 0) + 1;
    this.#expectations.set(key, count);
    return count <= (meant.wasSeen ? 1 : meant.withinSeeds);
  }
}
