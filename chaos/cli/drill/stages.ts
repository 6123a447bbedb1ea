/*
 * The stages of a campaign on real processes: given plans, or a search.
 */

import { availableParallelism } from "node:os";
import type { Search, Stage } from "../../../reports/campaign/world.ts";
import { showDrillFaults } from "../../../reports/explain/live-faults.ts";
import { printOverProgress } from "../../../reports/host/command.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { ClusterState } from "../../../scenarios/verdict/run-result.ts";
import { OptionError, RecurringError } from "../../cluster/cluster-error.ts";
import { type DrillOptions, drillOne, noteIfCutOff } from "../../drill/record/drill-plans.ts";
import { drilledWorld } from "./drilled-world.ts";
import type { SearchLoad } from "./summary.ts";

interface PlannedOptions {
  /** The number of plans that start together. The next ones start when all of them have ended. */
  readonly jobs: number;
  /** Whether each fault gets a line when it happens. The lines do not name their run. */
  readonly showsFaults?: boolean;
  /** Receives the state of an operator's cluster after each run. */
  readonly states?: ClusterState[];
}

/**
 * Runs the plans and keeps the directory of each. The stage ends with a ClusterError if members cannot be started or reached.
 */
export const plannedDrills = (
  plans: readonly Plan[],
  options: DrillOptions,
  { jobs, showsFaults = false, states = [] }: PlannedOptions,
): Stage<Plan> => ({
  world: drilledWorld(options),
  extent: plans.length,
  async run(sink) {
    for (let first = 0; first < plans.length && !sink.isOver(); first += jobs) {
      const started = plans
        .slice(first, first + jobs)
        .map((plan) => drillOne(plan, options, showsFaults ? showDrillFaults(plan, printOverProgress) : undefined));
      const ended = Promise.allSettled(started);
      const failures: unknown[] = [];
      for (const drill of started) {
        try {
          const finished = await drill;
          if (finished.run.cluster !== undefined) states.push(finished.run.cluster);
          await sink.add({ ...finished, isWanted: true });
          if (finished.failure !== undefined) failures.push(finished.failure);
        } catch (error) {
          failures.push(error);
        }
      }
      await ended;
      if (failures.length > 0) throw failures[0];
      if (states.at(-1)?.problem !== undefined) return;
    }
  },
});

interface DrillSearch {
  readonly extent: Search;
  readonly nextPlan: () => Plan;
  readonly load: SearchLoad;
  /** The number of clusters at a time. */
  readonly jobs: number;
  /** Returns the command that generates the plan again, for a run that is not kept. */
  repeatOf(plan: Plan): string;
}

/** One failed start can be bad luck, such as a port that another program took. */
const failedStartsMax = 3;

/**
 * Runs generated plans until the time is over. The stage ends with a ClusterError if the first cluster does not start,
 * or several in a row, or after a failure that would recur.
 *
 * A hanging member shows only as a missed time limit, which proves nothing on a busy machine. The search itself keeps
 * the machine busy. It therefore repeats an undecided plan once, with no other cluster beside it.
 */
export const searchedDrills = (search: DrillSearch, options: DrillOptions): Stage<Plan> => ({
  world: drilledWorld(options),
  extent: search.extent,
  async run(sink) {
    const failing = new AbortController();
    const signal = AbortSignal.any([options.signal, failing.signal]);
    const hasTime = (): boolean => !signal.aborted && !sink.isOver();
    const doubtful: Plan[] = [];
    let failedStarts = failedStartsMax - 1;

    /** @param onFinalReads undefined for a repeat */
    const runOne = async (plan: Plan, onFinalReads?: () => void): Promise<void> => {
      const finished = await drillOne(plan, { ...options, signal }, (event) => {
        if (event.type === "phase" && event.phase === "final") onFinalReads?.();
      });
      const { run, failure } = finished;
      if (run.verdict !== "violated" && noteIfCutOff(finished, options)) return;
      if (signal.aborted && run.verdict !== "violated") return void (await finished.discard(run));
      failedStarts = failure === undefined ? 0 : failedStarts + 1;
      const wouldRecur = failure instanceof RecurringError || failure instanceof OptionError;
      if (failure !== undefined && (wouldRecur || failedStarts >= failedStartsMax)) {
        await finished.keep(run);
        throw failure;
      }
      search.load.add(run.history);
      const isRepeat = onFinalReads === undefined;
      await sink.add({ ...finished, run: { ...run, repeat: search.repeatOf(plan) }, isRepeat });
      if (run.tooBusy !== undefined && !isRepeat) doubtful.push(plan);
    };

    // A cluster needs about a core. Network namespaces have room for only one.
    const overlaps = options.machine.network === "proxy" && 2 * search.jobs <= availableParallelism();
    /** If the runs overlap, the next cluster starts while the previous run is read, exercised and checked. */
    const work = async (): Promise<void> => {
      let previous = Promise.resolve();
      while (hasTime() && doubtful.length === 0) {
        let current = previous;
        const finalReads = new Promise<void>((resolve) => {
          const runNext = async (): Promise<void> => runOne(search.nextPlan(), resolve);
          current = runNext().catch((error: unknown) => failing.abort(error));
        });
        await (overlaps ? Promise.race([finalReads, current]) : current);
        await previous;
        previous = current;
      }
      await previous;
    };
    while (hasTime()) {
      await Promise.all(Array.from({ length: search.jobs }, work));
      // These repeats also take place after the time is over, because the verdict of the search depends on them.
      for (const plan of doubtful.splice(0)) if (!signal.aborted) await runOne(plan);
    }
    failing.signal.throwIfAborted();
  },
});
