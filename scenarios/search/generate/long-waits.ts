/*
 * Lets the faults of any run outlast its timers. A fault class takes its length from the election timeout. Leases, tokens
 * and periodic jobs have longer times, so a run inserts waits of such lengths: mostly while something is broken, and
 * otherwise after a repair, which gives the leftovers of an interrupted operation time to become stale.
 */
import type { Random } from "../../../core/index.ts";
import { faultTable, type PlannedFault } from "../../plan/faults/faults.ts";
import type { Pace } from "../../plan/profile.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { someOf, withProbability } from "../../random-values.ts";
import type { Topic } from "./topic.ts";

/** Most servers have constants of these lengths, for requests, idle connections and cleaning up. */
const commonTimersMs = [2_000, 5_000, 30_000];
const waitsMax = 4;

/** The durations among the topic's settings and in its calls. */
export function timersOf({ config = {}, load }: Topic): number[] {
  const ofSettings = Object.entries(config).flatMap(([name, value]) => {
    if (name.endsWith("Seconds")) return 1_000 * Number(value);
    return name.endsWith("Ms") ? Number(value) : [];
  });
  const ofCalls = (load?.groups ?? []).flatMap(({ sources }) => sources.flatMap(({ timersMs = [] }) => timersMs));
  // Ordinary faults already outlast shorter timers.
  return [...ofSettings, ...ofCalls].filter((ms) => ms >= 500);
}

/** Returns the lengths of the waits of one run: just below a timer, just above it, or above two of its periods. */
export function longWaits(random: Random, timersMs: readonly number[], { waitsMsMax }: Pace): number[] {
  const lengthsMs = [...timersMs, ...timersMs, ...commonTimersMs].flatMap((ms) =>
    [0.8, 1.25, 1.5, 2.25].map((factor) => Math.round(factor * ms)),
  );
  const waitsMs: number[] = [];
  while (waitsMs.length < waitsMax) {
    const leftMs = waitsMsMax - totalOf(waitsMs);
    const [ms] = someOf(
      random,
      lengthsMs.filter((each) => each <= leftMs),
      1,
    );
    if (ms === undefined) break;
    waitsMs.push(ms);
    // The same number of calls must cover a longer run, so most runs use only a part of the limit.
    if (totalOf(waitsMs) > waitsMsMax / 3) break;
  }
  return waitsMs;
}

export const totalOf = (waitsMs: readonly number[]): number => waitsMs.reduce((sum, ms) => sum + ms, 0);

type Faults = (context: GenerationContext) => readonly PlannedFault[];

/** Plans the faults for a phase without the waits, and then inserts each wait after one of them. */
export const withWaits =
  (waitsMs: readonly number[], faultsOf: Faults): Faults =>
  (context) => {
    const safetyMs = context.safetyMs - totalOf(waitsMs);
    const planned = faultsOf({ ...context, safetyMs }).filter(({ atMs }) => atMs < safetyMs);
    const random = context.random.fork("waits");
    const waits = waitsMs.map((ms) => {
      const afterRepair = withProbability(random, 25);
      const fitting = planned.filter(({ fault }) => (faultTable[fault.fault].isRepair === true) === afterRepair);
      return { ms, after: someOf(random, fitting, 1)[0] };
    });
    const msOf = (isMeant: (after: PlannedFault) => boolean): number =>
      totalOf(waits.flatMap(({ ms, after }) => (after !== undefined && isMeant(after) ? ms : [])));
    return planned.map((each) => {
      const { atMs, fault } = each;
      return {
        atMs: atMs + msOf((after) => after.atMs < atMs),
        // An interrupt makes its own repair.
        fault: fault.fault === "interrupt" ? { ...fault, forMs: fault.forMs + msOf((after) => after === each) } : fault,
      };
    });
  };
