/*
 * The trial of a store on real processes.
 */
import { reportLineOf, runTrial, type TriedRun, type WarnedTrial } from "../../../reports/campaign/trial.ts";
import { linesOfDoubts } from "../../../reports/explain/doubt-text.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { hasCrashed, type Trial } from "../../../scenarios/targets/store/trial/trial.ts";
import { ClusterError, RecurringError } from "../../cluster/cluster-error.ts";
import { lastLogLines } from "../../cluster/process/crash-reason.ts";
import { type Ability, capabilitiesFrom, type NetworkKind } from "../../drill/machine/abilities.ts";
import { type DrillOptions, drillOne, noteIfCutOff } from "../../drill/record/drill-plans.ts";
import type { Target } from "../../drill/target.ts";

interface TrialOptions extends Pick<DrillOptions, "target" | "out" | "signal"> {
  readonly network: NetworkKind;
  /** The members get the disks that disk faults need. Absent: ordinary directories. */
  readonly onServedDisks?: true;
}

/** @throws UsageError if the store file is to blame; ClusterError if its members do not start, or without a verdict */
export function drillTrial(trial: Trial, options: TrialOptions): Promise<WarnedTrial | undefined> {
  const title = `${options.target.name} ${options.onServedDisks ? "on the drill's file system" : "without faults"}`;
  return runTrial(trial, { title, run: (plan) => tryPlan(plan, trial, options), Undecided: ClusterError });
}

/** Repeats a trial that has passed, on the disks that disk faults need. @throws as `drillTrial` */
export async function drillTrialOnServedDisks(trial: Trial, options: TrialOptions): Promise<WarnedTrial | undefined> {
  return drillTrial(trial, { ...options, onServedDisks: true }).catch((error: unknown) => {
    if (options.signal.aborted || !(error instanceof UsageError || error instanceof ClusterError)) throw error;
    throw new UsageError(
      `${error.message}\n${options.target.name} works in an ordinary directory, but not on the drill's file system; drills without power losses and disk faults do not need it`,
    );
  });
}

/** The last lines of a probe whose trial has passed. */
export const linesOfTrial = async (target: string, warned: WarnedTrial | undefined): Promise<string[]> =>
  warned === undefined
    ? [`${target} works: its nodes start, its calls have their effects, and its checks hold without faults`]
    : [...linesOfDoubts(warned.run), await reportLineOf(warned), warned.warning];

async function tryPlan(
  plan: Plan,
  trial: Trial,
  { network, onServedDisks, target: given, ...options }: TrialOptions,
): Promise<TriedRun> {
  const needs = new Set<Ability>(onServedDisks && ["fileCalls"]);
  const capabilities = capabilitiesFrom((it) =>
    needs.has(it) ? { how: "FUSE" } : { whyNot: "a baseline run makes no faults" },
  );
  // The load must not go on: another server may have taken the place of a member that has ended.
  const ending = new AbortController();
  const target: Target = {
    ...given,
    async open(cluster) {
      let isOpen = false;
      const opened = await given.open({
        ...cluster,
        machine: { network, capabilities, needs },
        onEnd(end) {
          cluster.onEnd?.(end);
          if (!isOpen || end.expected || cluster.mayEnd?.()) return;
          const log = lastLogLines(cluster.logFileOf(end.name));
          ending.abort(
            `${given.name}: ${end.name} ended by itself without any fault (${end.how}); correct start${log}`,
          );
        },
      });
      isOpen = true;
      return opened;
    },
  };
  const signal = AbortSignal.any([options.signal, ending.signal]);
  const drilled = await drillOne(plan, { ...options, target, signal, machine: { network, capabilities } });
  const { run, failure } = drilled;
  if (failure !== undefined || options.signal.aborted) {
    if (!noteIfCutOff(drilled, { ...options, target, machine: { network, capabilities } })) await drilled.keep(run);
    if (failure instanceof RecurringError) throw new UsageError(failure.message);
    throw failure ?? new ClusterError("interrupted before the first drill");
  }
  const hasEnded = ending.signal.aborted && !hasCrashed(run);
  return { ...drilled, found: hasEnded ? { problem: String(ending.signal.reason) } : trial.judge(run) };
}
