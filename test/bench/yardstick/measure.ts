/*
 * Searches a correct server, which logs each occasion for a bug. Only such a run can differ with that bug, so only such a
 * run is repeated with it. The repetitions do not count as time of the search.
 */
import { cpuS } from "../cost/cpu-time.ts";
import type { Checkout, Outcome } from "./checkout.ts";
import { failureText } from "./report.ts";
import type { TuningSet } from "./sets.ts";
import { BugClock, type Measurement, type Row } from "./statistics.ts";

/** V8's compilers would count against the first search. */
const warmUpS = 5;

/** Makes one search of `searchS` CPU seconds from each seed. */
export async function measure(
  checkout: Checkout,
  { name: set, bugs, targetWith }: TuningSet,
  { searchS, firstSeeds }: { readonly searchS: number; readonly firstSeeds: readonly number[] },
): Promise<Measurement> {
  const beganS = cpuS();
  const simulator = await checkout(targetWith("none"));
  const clocks = new Map(bugs.map((bug) => [bug, new BugClock(searchS)]));

  async function rowOf({ plan, verdict, causes, occasions }: Outcome, costS: number): Promise<Row> {
    const hits: Record<string, readonly string[]> = {};
    const exposed: string[] = [];
    for (const [bug, clock] of verdict === "violated" ? [] : clocks) {
      if (occasions.includes(bug) && clock.admitsRepetition(costS)) {
        const repeated = await simulator.repeat(plan, targetWith(bug));
        if (repeated.verdict === "violated" && repeated.occasions.includes(bug)) {
          hits[bug] = repeated.causes;
          clock.noteHit();
        }
      }
      if (clock.isRunning) exposed.push(bug);
    }
    return { seed: plan.seed, features: plan.features ?? [], costS, verdict, causes, occasions, hits, exposed };
  }

  const warmUp = simulator.search(1);
  for (const untilS = cpuS() + warmUpS; cpuS() < untilS;) await warmUp();

  const rows: Row[] = [];
  for (const firstSeed of firstSeeds) {
    const next = simulator.search(firstSeed);
    for (let usedS = 0; usedS < searchS;) {
      const beforeS = cpuS();
      const outcome = await next();
      const row = await rowOf(outcome, cpuS() - beforeS);
      if (row.verdict === "violated") console.error(failureText(set, row));
      rows.push(row);
      usedS += row.costS;
    }
    console.error(`${set}: searched from seed ${firstSeed}; ${Math.round(cpuS() - beganS)} CPU s so far`);
  }
  return { set, bugs, searchS, rows };
}
