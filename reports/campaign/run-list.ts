/*
 * The runs of a campaign. It groups the failed ones by cause, and decides which of them get a directory. A new cause is
 * stored and printed at once, so that a command that is killed does not lose it.
 */

import { assert } from "../../core/index.ts";
import { passes, verdictForCommand } from "../../scenarios/check/expected-violation.ts";
import { severityOf } from "../../scenarios/check/triggers.ts";
import { resultOf } from "../../scenarios/check/verdict.ts";
import { ranCommands, simulatesOwnCore } from "../../scenarios/history/tested.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import { commandsCheck } from "../../scenarios/targets/folder/run/command-check.ts";
import { isTrial } from "../../scenarios/targets/store/trial/trial.ts";
import { knownCausesOf, testedTooLittle } from "../../scenarios/verdict/command-verdict.ts";
import { keyOfExcused } from "../../scenarios/verdict/excused-failures.ts";
import type { RunCause, RunResult } from "../../scenarios/verdict/run-result.ts";
import { doubtsCheck } from "../../scenarios/verdict/run-verdict.ts";
import {
  findingsOf,
  focusedOn,
  groupOfCause,
  symptomOfCause,
  symptomsOf,
  toldCausesOf,
} from "../../scenarios/verdict/signature/signatures.ts";
import { doubtsIn } from "../../scenarios/verdict/untested.ts";
import { causesOf, groupOf, type ListedRun } from "../explain/campaign/causes.ts";
import { RunCounter, type RunTotals } from "../explain/campaign/totals.ts";
import { shown } from "../explain/screen.ts";
import type { KnownCauses } from "../files/known-causes.ts";
import { explainedSummaryOf } from "../files/run-directory.ts";
import type { Progress } from "../host/command.ts";
import { linesOfFound } from "./ending.ts";
import type { FinishedRun, Stage, World } from "./world.ts";

/** A directory can take 100 MB, and one bug can fail thousands of runs. */
const directoriesPerCauseMax = 3;

type Run = RunResult<AnyPlan | undefined>;

/** The run of a cause that is to be shrunk, and its position in the list. */
interface Example {
  readonly world: World;
  readonly run: RunResult<AnyPlan>;
  readonly position: number;
}

/** A run with its causes and its directory. */
interface AddedRun extends ListedRun {
  readonly run: Run;
  /** Its files could not be written. The run is listed, because a full disk must not hide what it has found. */
  readonly error?: { readonly thrown: unknown };
}

/** Receives each run of a campaign once. */
export class RunList {
  /** The runs that are not only counted. */
  readonly runs: ListedRun[] = [];
  /** For each cause: the value of `performance.now()` at the end of its first run. */
  readonly foundAtMs = new Map<string, number>();
  readonly #progress: Progress;
  readonly #isVerbose: boolean;
  readonly #excused: KnownCauses | undefined;
  readonly #counter: RunCounter;
  /** The causes that this campaign has offered to `#excused`. */
  readonly #stored = new Set<string>();
  /** For each group of causes: the runs that have it as their first cause. */
  readonly #counts = new Map<string, number>();
  /** The same, with the causes of the trial as one group, and with undecided runs. */
  readonly #kept = new Map<string, number>();
  /** The causes, doubts and excused failures that a run of a folder shows in its directory. */
  readonly #replayable = new Set<string>();
  readonly #examples = new Map<string, Example & { readonly size: number }>();
  readonly #printed = new Set<string>();
  /** The trial of a store, if it has violated a check. */
  #trial: Pick<Run, "checks" | "causes"> = { checks: [] };

  /** @param listedMax further passed runs are only counted */
  constructor(progress: Progress, excused: KnownCauses | undefined, listedMax: number, isVerbose = false) {
    this.#isVerbose = isVerbose;
    this.#progress = progress;
    this.#excused = excused;
    this.#counter = new RunCounter(listedMax);
  }

  get unlisted(): readonly RunTotals[] {
    return this.#counter.totals;
  }

  /**
   * One run for each new cause. A run is shrunk for only one of its causes. If that one is not the example of an entry,
   * and the run also shows an entry without any example, it is shrunk for that entry.
   */
  get examples(): readonly Example[] {
    const entries = causesOf(this.runs).filter(({ excuse }) => excuse === undefined);
    const examples = [...this.#examples.values()];
    const leadingKeys = new Set(entries.map(({ example }) => keyOf(example.summary)));
    const lacking = new Set([...leadingKeys].filter((key) => !this.#examples.has(key)));
    return examples.map((example) => {
      const { run, world } = example;
      const wanted = run.causes?.find((it) => it.known === undefined && lacking.has(groupOfCause(it)));
      // The directory of a real run is not written again.
      if (wanted === undefined || leadingKeys.has(keyOf(run)) || !world.repeatsExactly) return example;
      lacking.delete(groupOfCause(wanted));
      const focused = focusedOn(
        run,
        (cause) => Number(cause !== wanted.cause),
        (it) => this.#excused?.nameOf(it),
      );
      assert(focused !== undefined, "a run keeps its causes");
      return {
        ...example,
        run: { ...focused, causes: focused.causes.map((it) => this.#joinedWithTrial(it, focused)) },
      };
    });
  }

  /** The run at this position of {@link runs}. */
  at(position: number): ListedRun {
    const listed = this.runs[position];
    assert(listed !== undefined, "the position is that of a listed run");
    return listed;
  }

  /** @returns undefined for a passed run of a simulated search */
  async add(finished: FinishedRun, { world, extent }: Stage): Promise<AddedRun | undefined> {
    if (finished.isRepeat) this.#markRepeated(finished.run);
    const fresh = [
      ...doubtsIn(finished.run).map(({ name }) => name),
      ...(finished.run.excusedFailures ?? []).map(keyOfExcused),
    ].filter((name) => !this.#replayable.has(name));
    for (const name of fresh) this.#replayable.add(name);
    if (passes(finished.run) && fresh.length === 0 && world.repeatsExactly && typeof extent !== "number") {
      this.#counter.count(finished.run);
      return undefined;
    }
    const run = this.#withCauses(this.#asAccepted(finished.run));
    const { plan } = run;
    const isKept =
      (this.#decideDirectory(run, world, finished.isWanted === true) || fresh.length > 0) && plan !== undefined;
    let listed: ListedRun;
    try {
      listed = isKept
        ? await finished.keep({ ...run, plan })
        : { summary: await finished.discard(run), directory: undefined };
    } catch (thrown) {
      listed = { summary: explainedSummaryOf(run), directory: undefined };
      this.runs.push(listed);
      return { ...listed, run, error: { thrown } };
    }
    if (!this.#counter.absorbs(listed.summary)) this.runs.push(listed);
    if (!isFailure(run) || plan === undefined) return { ...listed, run };
    try {
      this.#storeCauses({ ...run, plan });
      if (isKept && run.verdict === "violated" && world.explainAtOnce && this.#standsForEntry(run, listed)) {
        listed = await world.explainAtOnce({ run: { ...run, plan }, listed }, this.#progress);
        this.runs[this.runs.length - 1] = listed;
      }
    } catch (thrown) {
      return { ...listed, run, error: { thrown } };
    }
    // An undecided drill is usually one on a busy machine.
    if (run.verdict === "violated" || world.repeatsExactly) this.#printFound(listed);
    if (isKept || world.repeatsExactly)
      this.#offerExample({ world, run: { ...run, plan }, position: this.runs.length - 1 }, extent);
    return { ...listed, run };
  }

  /** Whether the run is the first of an entry, or has a milder fault than its example so far. */
  #standsForEntry(run: Run, { directory }: ListedRun): boolean {
    return (
      this.#kept.get(keptKeyOf(run)) === 1 && causesOf(this.runs).some(({ example }) => example.directory === directory)
    );
  }

  /** Adds the new causes of the run to the directory of `--excuse` or `--accepted`, or gives them a smaller plan. */
  #storeCauses(run: RunResult<AnyPlan>): void {
    const excused = this.#excused;
    if (excused === undefined) return;
    for (const finding of findingsOf(run)) {
      if (excused.nameOf(finding) !== undefined) continue;
      this.#stored.add(finding.cause);
      excused.offer(finding, run.plan);
    }
  }

  /** Replaces the plans of stored causes. A shrunk plan adds no cause, because that would excuse a failure which no run has had. */
  storeShrunk(shrunk: RunResult<AnyPlan>): void {
    if (this.#stored.size === 0) return;
    for (const finding of findingsOf(shrunk))
      if (this.#stored.has(finding.cause)) this.#excused?.offer(finding, shrunk.plan);
  }

  #markRepeated({ scenario, seed }: Run): void {
    const position = this.runs.findLastIndex(({ summary }) => summary.scenario === scenario && summary.seed === seed);
    const first = this.runs[position];
    if (first !== undefined) this.runs[position] = { ...first, summary: { ...first.summary, wasRepeated: true } };
  }

  /** A user who has accepted a violation need not hear that it is only suspected. */
  #asAccepted(run: Run): Run {
    const doubts = doubtsIn(run);
    const suspected = doubts.flatMap((it) => it.suspected ?? []);
    if (suspected.length === 0 || suspected.length < doubts.length || run.verdict === "violated") return run;
    const checks = run.checks
      .filter(({ name }) => name !== doubtsCheck)
      .map((it) => (it.name === commandsCheck ? resultOf(it.name, suspected, 1, "") : it));
    const violated: Run = {
      ...run,
      checks,
      verdict: "violated",
      untested: run.untested?.filter((it) => !it.suspected) ?? [],
    };
    return findingsOf(violated).every((it) => this.#excused?.nameOf(it) !== undefined) ? violated : run;
  }

  /** Puts the rarest cause of the run first, because a bug that shows in most runs must not hide a rare one. */
  #withCauses(run: Run): Run {
    const excused = this.#excused;
    // Faultline's own core has one bug at a time, so its first violation is its cause.
    if (
      verdictForCommand(run) !== "violated" ||
      run.plan === undefined ||
      (excused === undefined && simulatesOwnCore(run))
    )
      return run;
    const rankOf = (_cause: string, group: string | undefined): number =>
      group === undefined ? Number.MAX_SAFE_INTEGER : (this.#counts.get(group) ?? 0);
    const focused = focusedOn(run, rankOf, (finding) => excused?.nameOf(finding));
    if (focused === undefined) return run;
    if (isTrial(run)) this.#trial = focused;
    for (const { cause } of focused.causes)
      if (!this.foundAtMs.has(cause)) this.foundAtMs.set(cause, performance.now());
    const [first] = focused.causes;
    if (first !== undefined) countUp(this.#counts, groupOfCause(first));
    return { ...focused, causes: focused.causes.map((cause) => this.#joinedWithTrial(cause, focused)) };
  }

  /** If a rule breaks without any fault, the faults before its later violations are no evidence for other bugs. */
  #joinedWithTrial(cause: RunCause, run: Pick<Run, "checks">): RunCause {
    const symptom = this.#symptomOfTrial(cause, run);
    return symptom === undefined ? cause : { ...cause, mechanism: `${symptom} without any fault` };
  }

  #symptomOfTrial(cause: RunCause, run: Pick<Run, "checks">): string | undefined {
    return symptomsOf(this.#trial).find((it) => it === symptomOfCause(cause, run));
  }

  #decideDirectory(run: Run, { repeatsExactly }: World, isWanted: boolean): boolean {
    if (repeatsExactly && knownCausesOf(run) !== undefined) return false;
    if (passes(run) || (repeatsExactly && testedTooLittle(run))) return isWanted;
    // No seed repeats a run at a point of a folder, so each signature needs a directory.
    const causes = run.varied && ranCommands(run) ? toldCausesOf(run.causes ?? []) : [];
    const fresh = causes.filter(({ cause, known }) => known === undefined && !this.#replayable.has(cause));
    for (const { cause } of fresh) this.#replayable.add(cause);
    return countUp(this.#kept, keptKeyOf(run)) <= directoriesPerCauseMax || isWanted || fresh.length > 0;
  }

  #printFound(listed: ListedRun): void {
    const { summary } = listed;
    const all = summary.causes && toldCausesOf(summary.causes).filter(({ known }) => known === undefined);
    const fresh = all?.filter((cause) => !this.#printed.has(groupOfCause(cause)));
    if (fresh === undefined ? this.#printed.has(keyOf(summary)) : fresh.length === 0) return;
    for (const key of fresh?.map(groupOfCause) ?? [keyOf(summary)]) this.#printed.add(key);
    this.#progress.print(shown(linesOfFound(listed, fresh), this.#isVerbose));
  }

  /** Keeps the smallest run with the mildest fault of each cause. Real runs take long, so only a search shrinks them. */
  #offerExample(example: Example, extent: Stage["extent"]): void {
    const { world, run } = example;
    const cause = run.causes?.[0];
    const ofTrial = this.#trial.causes?.filter(({ known }) => known === undefined) ?? [];
    const followsTrial = ofTrial.length > 0 && cause !== undefined && this.#symptomOfTrial(cause, run) !== undefined;
    if (!world.repeatsExactly && (typeof extent === "number" || followsTrial)) return;
    // Shrinking keeps the cause, and with it a fault that the trial has not needed.
    if (followsTrial && !ofTrial.some((it) => it.cause === cause.cause)) return;
    const size = isTrial(run) ? Infinity : (complexityOf(run) ?? world.sizeOf(run.plan));
    const earlier = this.#examples.get(keyOf(run));
    const harsher = severityOf(cause) - severityOf(earlier?.run.causes?.[0]);
    if (earlier !== undefined && (harsher === 0 ? earlier.size <= size : harsher > 0)) return;
    // The directory of a real run has its history, which can be large.
    this.#examples.set(keyOf(run), { ...example, size, run: world.repeatsExactly ? run : { ...run, history: [] } });
  }
}

/**
 * Ranks the failed runs of a cluster of the core. Shrinking removes calls far more easily than members and faults, so twice
 * the calls count as one of those. A broken invariant ends a run, so only its faults and calls until then count.
 */
export function complexityOf(run: RunResult<AnyPlan>): number | undefined {
  const { plan, tally, operations } = run;
  if (!simulatesOwnCore(run) || !("members" in plan) || tally === undefined) return undefined;
  const faults = Object.values(tally.faults).reduce((sum, count) => sum + count, 0);
  return plan.members.length + faults + Math.log2(operations + 1);
}

/** Whether the run fails the command by itself. Other runs can stand in for one that has only tested too little. */
export const isFailure = (run: Pick<Run, "verdict" | "checks" | "causes">): boolean =>
  !passes(run) && !testedTooLittle(run) && knownCausesOf(run) === undefined;

function keyOf(run: Pick<Run, "checks" | "scope" | "causes">): string {
  const [first] = run.causes ?? [];
  return first === undefined ? groupOf(run) : groupOfCause(first);
}

const keptKeyOf = (run: Run): string => `${keyOf(run)} ${severityOf(run.causes?.[0])}`;

function countUp(counts: Map<string, number>, key: string): number {
  const count = (counts.get(key) ?? 0) + 1;
  counts.set(key, count);
  return count;
}
