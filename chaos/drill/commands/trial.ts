/*
 * Makes the run without faults that a target demands before all others. Only a trial that finds something keeps its report.
 */
import { join } from "node:path";
import { UsageError } from "../../../reports/exit-code.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../scenarios/run.ts";
import type { Trial, TrialFinding } from "../../../scenarios/server/store/trial.ts";
import { ClusterError, RecurringError } from "../../cluster/cluster-error.ts";
import { lastLogLines } from "../../cluster/process/crash-reason.ts";
import { type Ability, capabilitiesFrom, type NetworkKind } from "../machine/abilities.ts";
import { type DrillOptions, drillOne } from "../record/drill-plans.ts";
import type { Target } from "../targets/target.ts";

interface TrialOptions extends Pick<DrillOptions, "target" | "out" | "signal"> {
  readonly network: NetworkKind;
  /** The members get the disks that disk faults need. Absent: ordinary directories. */
  readonly onServedDisks?: true;
}

/**
 * @returns a warning, after which the drill goes on
 * @throws UsageError if the target's own code is to blame; ClusterError if its members do not start, or without a verdict
 */
export async function runTrial(trial: Trial, options: TrialOptions): Promise<string | undefined> {
  const where = options.onServedDisks ? "on the drill's file system" : "without faults";
  process.stderr.write(`trying ${options.target.name} ${where}\n`);
  const [short, long] = trial.plans;
  let { found, report } = await tryPlan(short, trial, options);
  if (found !== undefined && ("undecided" in found || "needsTime" in found)) {
    process.stderr.write(`trying again for ${long.phases.safetyMs / 1_000} s, because that run showed too little\n`);
    ({ found, report } = await tryPlan(long, trial, options));
  }
  if (found === undefined) return undefined;
  if ("problem" in found) throw new UsageError(`${found.problem}\n${report}`);
  if ("undecided" in found) throw new ClusterError(`${found.undecided}\n${report}`);
  if (!options.onServedDisks) process.stderr.write(`faultline: ${found.warning}\n${report}\n`);
  return found.warning;
}

/** Repeats a trial that has passed, on the disks that disk faults need. @throws as `runTrial` */
export async function runTrialOnServedDisks(trial: Trial, options: TrialOptions): Promise<void> {
  await runTrial(trial, { ...options, onServedDisks: true }).catch((error: unknown) => {
    if (options.signal.aborted || !(error instanceof UsageError || error instanceof ClusterError)) throw error;
    throw new UsageError(
      `${error.message}\n${options.target.name} works in an ordinary directory, but not on the drill's file system; drills without power losses and disk faults do not need it`,
    );
  });
}

/** The last line of a probe whose trial has passed. */
export const trialResultOf = (target: string, warning: string | undefined): string =>
  warning ?? `${target} works: its nodes start, its calls have their effects, and its checks hold without faults`;

async function tryPlan(plan: Plan, trial: Trial, { network, onServedDisks, target: given, ...options }: TrialOptions) {
  const needs = new Set<Ability>(onServedDisks && ["fileCalls"]);
  const capabilities = capabilitiesFrom((it) =>
    needs.has(it) ? { how: "FUSE" } : { whyNot: "a trial makes no faults" },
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
          if (!isOpen || end.expected) return;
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
  let found: TrialFinding | undefined;
  const keeps = (run: RunResult): boolean => {
    if (ending.signal.aborted) found = { problem: String(ending.signal.reason) };
    else if (run.history.length === 0) return true;
    else found = trial.judge(run);
    return found !== undefined;
  };
  const signal = AbortSignal.any([options.signal, ending.signal]);
  const drill = { ...options, target, signal, machine: { network, capabilities } };
  const { directory, failure } = await drillOne(plan, drill, { keeps });
  if (failure !== undefined) throw failure instanceof RecurringError ? new UsageError(failure.message) : failure;
  if (options.signal.aborted) throw new ClusterError("interrupted before the first drill");
  return { found, report: `report   ${join(directory, "report.html")}` };
}
