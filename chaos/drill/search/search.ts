/*
 * The search on real processes: runs generated plans until its time is over, and groups their findings by cause. It
 * keeps the directories of the first runs of each cause.
 *
 * A hanging member shows only as a missed time limit, which proves nothing on a busy machine. The search itself keeps
 * the machine busy. It therefore repeats an undecided plan once, with no other cluster beside it.
 */
import { availableParallelism } from "node:os";
import type { ExplainedSummary } from "../../../reports/explain/explanation.ts";
import { type Finding, findingsOf, toldCausesOf } from "../../../scenarios/findings/causes.ts";
import { faultTallyOf } from "../../../scenarios/findings/fault-tally.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { RunCause, RunResult } from "../../../scenarios/run.ts";
import { OptionError, RecurringError } from "../../cluster/cluster-error.ts";
import { type DrillOptions, drillOne } from "../record/drill-plans.ts";
import type { Search } from "./choose-search.ts";

export interface SearchedRun {
  readonly summary: ExplainedSummary;
  /** undefined: it was not kept. */
  readonly directory: string | undefined;
  /** With the directories that excuse them. */
  readonly findings: readonly (Finding & Pick<RunCause, "known">)[];
  /** Faults that were made, without repairs, and those that were skipped. */
  readonly faults: { readonly made: number; readonly skipped: number };
  /** The search ran its plan again. */
  wasRepeated?: true;
  /** Time under load and faults. The rest of the run is spent on starting, settling and checking. */
  readonly loadMs: number;
}

/** All runs with one cause. */
export interface CauseGroup {
  readonly first: Finding;
  /** Time from the start of the search to the end of the first run. */
  readonly foundAfterMs: number;
  readonly plan: Plan;
  readonly runs: [SearchedRun, ...SearchedRun[]];
}

export interface SearchEvents {
  readonly onRun: (run: SearchedRun, plan: Plan) => void;
  readonly onCause: (group: CauseGroup) => void;
}

/** A run takes up to 100 MB, and a frequent bug fails hundreds of them. */
const keptPerCause = 3;
/** One failed start can be bad luck, such as a port that another program took. */
const failedStartsMax = 3;

/**
 * Resolves when the time is over and the last run has ended, or when the signal aborts.
 *
 * @throws ClusterError when the first cluster does not start, or several in a row, or after a failure that would recur
 */
export async function search(
  { planOf, learn, searchMs, keepsGoing, jobs }: Search,
  options: DrillOptions,
  events: SearchEvents,
): Promise<void> {
  const beganMs = performance.now();
  const groups = new Map<string, CauseGroup>();
  const failing = new AbortController();
  const signal = AbortSignal.any([options.signal, failing.signal]);
  let next = 0;
  let isOver = false;
  let undecided = 0;
  let failedStarts = failedStartsMax - 1;

  const doubtful: { readonly plan: Plan; readonly first: SearchedRun }[] = [];
  const hasTime = (): boolean => !isOver && !signal.aborted && performance.now() - beganMs < searchMs;

  /** @returns undefined if the run was interrupted */
  const runOne = async (plan: Plan, onFinalReads: () => void): Promise<SearchedRun | undefined> => {
    let findings: SearchedRun["findings"] = [];
    let isKept = false;
    const keeps = (checked: RunResult): boolean => {
      findings = findingsOf(checked).map((finding) => ({ ...finding, known: options.excused?.nameOf(finding) }));
      const isUndecided = checked.verdict === "unknown" && !signal.aborted;
      isKept = isUndecided
        ? undecided++ < keptPerCause
        : toldCausesOf(findings).some(({ cause }) => (groups.get(cause)?.runs.length ?? 0) < keptPerCause);
      return isKept;
    };
    const { run, summary, directory, failure } = await drillOne(plan, { ...options, signal }, { keeps, onFinalReads });
    if (signal.aborted && findings.length === 0) return undefined;
    failedStarts = failure === undefined ? 0 : failedStarts + 1;
    const wouldRecur = failure instanceof RecurringError || failure instanceof OptionError;
    if (failure !== undefined && (wouldRecur || failedStarts >= failedStartsMax)) throw failure;
    learn(run);
    const searched = searchedRunOf(run, { summary, directory: isKept ? directory : undefined, findings });
    events.onRun(searched, plan);
    for (const first of toldCausesOf(findings)) {
      const group = groups.get(first.cause);
      if (group !== undefined) group.runs.push(searched);
      else {
        const found: CauseGroup = { first, foundAfterMs: performance.now() - beganMs, plan, runs: [searched] };
        groups.set(first.cause, found);
        isOver ||= !keepsGoing && options.excused?.nameOf(first) === undefined;
        events.onCause(found);
      }
    }
    return searched;
  };

  const runNext = async (onFinalReads: () => void): Promise<void> => {
    const plan = planOf(next++);
    const first = await runOne(plan, onFinalReads);
    if (first?.summary.tooBusy !== undefined) doubtful.push({ plan, first });
  };

  // A cluster needs about a core. Network namespaces have room for only one.
  const overlaps = options.machine.network === "proxy" && 2 * jobs <= availableParallelism();
  /** If the runs overlap, the next cluster starts while the previous run is read, exercised and checked. */
  const work = async (): Promise<void> => {
    let previous = Promise.resolve();
    while (hasTime() && doubtful.length === 0) {
      let current = previous;
      const finalReads = new Promise<void>((resolve) => {
        current = runNext(resolve).catch((error: unknown) => failing.abort(error));
      });
      await (overlaps ? Promise.race([finalReads, current]) : current);
      await previous;
      previous = current;
    }
    await previous;
  };
  while (hasTime()) {
    await Promise.all(Array.from({ length: jobs }, work));
    // These repeats also take place after the time is over, because the verdict of the search depends on them.
    for (const { plan, first } of doubtful.splice(0)) {
      if (!signal.aborted && (await runOne(plan, () => undefined)) !== undefined) first.wasRepeated = true;
    }
  }
  failing.signal.throwIfAborted();
}

function searchedRunOf(run: RunResult, known: Pick<SearchedRun, "summary" | "directory" | "findings">): SearchedRun {
  const faults = faultTallyOf(run.history);
  const healing = run.history.findLast((event) => event.type === "phase" && event.phase === "liveness");
  const loadMs = healing?.type === "phase" ? healing.atMs : 0;
  return { ...known, faults, loadMs };
}
