/*
 * The search of a folder with services. Each fault at a point needs a whole run, and rounds of many faults lie between them.
 */

import { hasExceededBudget } from "../../../scenarios/run/budget/excess.ts";
import { isExcepted } from "../../../scenarios/targets/folder/except.ts";
import { asUnproven, hasFailedCheck } from "../../../scenarios/targets/folder/run/command-check.ts";
import { isLong } from "../../../scenarios/targets/folder/run/outages.ts";
import { defaultTurns } from "../../../scenarios/targets/folder/search/places.ts";
import { withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import { withinLoad } from "../../../scenarios/targets/folder/search/rounds.ts";
import {
  type Attempt,
  planOf,
  type Reference,
  ServiceAgenda,
} from "../../../scenarios/targets/folder/search/service-agenda.ts";
import { reactionsOf } from "../../../scenarios/targets/folder/search/step-kinds.ts";
import { thoroughSeedsFrom } from "../../../scenarios/targets/store/search/store-scenario.ts";
import { keyOfUntested, untestedChecks } from "../../../scenarios/verdict/untested.ts";
import type { FinishedTask } from "../pool.ts";
import type { RunTask } from "../worker.ts";
import { effortOf } from "./extent.ts";
import { FailingServices } from "./failing-services.ts";
import { type FolderRuns, type Origin, type Runs, undecided } from "./folder-runs.ts";
import { LateSteps } from "./late-steps.ts";
import { UnfailingSuite } from "./unfailing-suite.ts";
import { tryLastFault } from "./whole-runs.ts";

/** The extent of a default search. */
export const serviceEffort = 195_000;
/** It grows by the effort of so many runs without faults, because a costly system has no fewer kinds of steps. */
const furtherExtent = { runs: 150, effortMax: 1_500_000 };
/** Frameworks and test runners compute much between their calls, so this effort takes about as long as `effortMax`. */
const suiteEffortMax = 370_000;
/** The search learns between two portions. They grow, so that many threads have work. */
const portions = { first: 4, defaultMax: 16, max: 128 };
/**
 * Most findings come within so many attempts, which are the opening of a search. Rounds, second faults and longer runs
 * without faults follow it. A search with a budget has no opening, because it can end at any run and must count all points.
 */
const openingAttempts = 32;
const attemptsPerRound = 16;
/** A forecast visits all untried attempts. */
const attemptsPerForecast = 4;
/** A default search repeats at most so many runs to reach the late steps that their faults have caused. */
const repetitions = { first: 2, perAttempt: 1 / 12 };
const roundsMin = 4;

const costlyOutages = {
  kind: "fault",
  name: "further long outages",
  reason:
    "one has exceeded a budget, as when a client polls without a pause; raise the setting events or outputMb to try them",
  isLasting: true,
} as const;

/** An attempt that holds, and the kinds of steps that its faults have caused. */
interface Passed {
  readonly attempt: Attempt;
  readonly kinds: Reference["kinds"];
}

/** Whether a service changes a file, or asks another one for a change, while a check waits. */
const hasLateChange = ({ kinds }: Reference): boolean =>
  kinds.some(({ late, isRoutine }) =>
    late.some(({ call, exchange }) => (call === "send" ? exchange?.role === "change" : !isRoutine)),
  );

/** Chooses the runs of one command. */
export class ServiceSearch {
  readonly #runs: FolderRuns;
  readonly #late: LateSteps;
  readonly #failing: FailingServices;
  /** The kinds of steps that have followed a fault in this seed. */
  readonly #reactions = new Set<string>();
  readonly #load = { durationMs: 0, writers: new Set<string>() };
  /** The baselines whose late steps have no points yet. */
  #unreached: Reference[] = [];
  #rounds = 0;
  /** The attempts whose reactions have no second faults yet. */
  readonly #passed: Passed[] = [];
  #isOpening: boolean;
  #hasFailedCheck = false;
  #hasViolation = false;
  #repetitionsLeft = repetitions.first;

  constructor(runs: FolderRuns) {
    this.#runs = runs;
    this.#isOpening = !runs.options.hasBudget;
    this.#late = new LateSteps(runs);
    this.#failing = new FailingServices(runs);
  }

  async *runs(): Runs {
    const unfailing = new UnfailingSuite(this.#runs);
    for await (const finished of this.#search()) {
      this.#failing.note(finished);
      yield this.#withProof(finished);
      const calm = this.#isOpening ? undefined : await this.#failing.proof();
      if (calm !== undefined) yield calm;
      const proof = this.#failing.baseline && (await unfailing.proofAfter(finished, this.#failing.baseline));
      if (proof !== undefined) return yield proof;
    }
  }

  /** Only a search that holds must know whether its checks can fail. With a budget, each run may be its last. */
  async #withProof(finished: FinishedTask): Promise<FinishedTask> {
    const [{ options, baseline }, { result }] = [this.#runs, finished];
    this.#hasViolation ||= result.verdict === "violated";
    this.#hasFailedCheck ||= hasFailedCheck(result.checks);
    if (options.hasBudget && !this.#hasFailedCheck && result.verdict === "holds") await this.#runs.proveChecks();
    if (!baseline.learned.hasUnprovenChecks) return finished;
    const checks = asUnproven(result.checks);
    const untested = [...(result.untested ?? []), ...untestedChecks(checks)];
    return {
      ...finished,
      result: { ...result, checks, untested: [...new Map(untested.map((it) => [keyOfUntested(it), it])).values()] },
    };
  }

  async *#search(): Runs {
    const { seeds, shard, hasBudget } = this.#runs.options;
    for (let seed = seeds.from; seed <= seeds.to; seed++) {
      const agenda = new ServiceAgenda(this.#runs.folder, shard);
      this.#reactions.clear();
      this.#unreached = [];
      let hasPoints = false;
      for (const origin of yield* this.#runs.baselines(seed))
        if (yield* this.#addBaseline(agenda, origin)) hasPoints = true;
      if (!hasPoints) return;
      yield* this.#follow(agenda, seed === seeds.from ? [...this.#firstSeeds] : []);
    }
    if (hasBudget) yield* this.#runs.all(this.#roundsTasks(Infinity));
  }

  /** Returns false if no fault can hit it. */
  async *#addBaseline(agenda: ServiceAgenda, origin: Origin): Runs<boolean> {
    const { plan, finished } = origin;
    this.#failing.baseline ??= plan;
    let reference: Reference = { plan, kinds: this.#late.kindsIn(finished), effort: effortOf(finished) };
    const whyNoFault = () => this.#runs.whyNoFaultAt(reference.kinds.flatMap(({ points }) => points));
    if (this.#runs.options.hasBudget || whyNoFault() !== undefined) reference = await this.#withLatePoints(reference);
    else if (reference.kinds.some(({ late }) => late.length > 0)) this.#unreached.push(reference);
    const obstacle = whyNoFault();
    if (obstacle !== undefined) {
      yield undecided(finished, obstacle);
      return false;
    }
    if (origin.points.length === 0) yield* tryLastFault(this.#runs, origin);
    const further = Math.min(
      furtherExtent.runs * reference.effort,
      this.#runs.folder.isSuite ? suiteEffortMax : furtherExtent.effortMax,
    );
    this.#runs.extent.allowAtLeast(serviceEffort + further);
    this.#addPoints(agenda, reference);
    return true;
  }

  async #withLatePoints(reference: Reference): Promise<Reference> {
    const { plan, kinds } = reference;
    return { ...reference, kinds: (await this.#late.reach(plan, kinds)) ?? kinds };
  }

  #addPoints(agenda: ServiceAgenda, reference: Reference): void {
    const { kinds } = reference;
    const work = kinds.filter(({ isRoutine }) => !isRoutine).flatMap(({ points }) => points);
    const load = this.#load;
    for (const { atMs } of work) load.durationMs = Math.max(load.durationMs, atMs - (work[0]?.atMs ?? 0));
    for (const { node, call } of kinds.flatMap(({ points }) => points))
      if (call !== "send" && call !== "end") load.writers.add(node);
    this.#expect(agenda.add({ reference, earlier: [] }, kinds));
  }

  /** @param firstSeeds their rounds precede the points, apart from the first lost replies and kills of a suite */
  async *#follow(agenda: ServiceAgenda, firstSeeds: number[]): Runs {
    const { extent } = this.#runs;
    const isDefault = Number.isFinite(extent.left);
    for (let made = 0; ;) {
      const count = Math.min(isDefault ? portions.defaultMax : portions.max, Math.max(portions.first, made));
      const hasFirstLosses = agenda.firstLosses > 0;
      if (firstSeeds.length > 0 && !hasFirstLosses)
        yield* this.#runs.all(firstSeeds.splice(0).map((it) => this.#roundsOf(it)));
      // The opening ends early if the attempts or the effort run out, because the result must count all points.
      this.#isOpening &&= (made < openingAttempts || hasFirstLosses) && agenda.basicAttempts > count && extent.left > 0;
      if (!this.#isOpening || (made > 0 && this.#unreached.some(hasLateChange)))
        for (const reference of this.#unreached.splice(0))
          this.#addPoints(agenda, await this.#withLatePoints(reference));
      await this.#learnFromPassed(agenda);
      const attempts = agenda.take({ count, effort: extent.left, turns: this.#turns });
      if (attempts.length === 0) break;
      if (!this.#isOpening && !hasFirstLosses)
        yield* this.#runs.all(this.#roundsTasks(Math.floor(count / attemptsPerRound)));
      if (!(yield* this.#try(agenda, attempts))) return;
      made += attempts.length;
    }
    if (!this.#hasFailedCheck) await this.#runs.proveChecks();
    yield* this.#runs.all(this.#roundsTasks(Math.max(1, extent.left > 0 ? roundsMin - this.#rounds : 0)));
  }

  /** Returns false after Ctrl-C. */
  async *#try(agenda: ServiceAgenda, attempts: readonly Attempt[]): Runs<boolean> {
    const runs = this.#runs.all(attempts.map((attempt) => this.#runs.taskOf(planOf(attempt))));
    for (const [at, attempt] of attempts.entries()) {
      if (at % attemptsPerForecast === 0) this.#runs.extent.forecast(agenda.forecast(attempts.slice(at), this.#turns));
      const { done, value: finished } = await runs.next();
      if (done) return false;
      agenda.noteEffort(attempt, effortOf(finished));
      if (this.#isTooCostly(attempt, finished)) {
        if (!this.#runs.untested.includes(costlyOutages)) this.#runs.untested.push(costlyOutages);
        agenda.dropLongOutages();
        continue;
      }
      this.#runs.extent.noteTried(attempt.fault);
      yield finished;
      if (this.#runs.folder.isSuite && this.#hasViolation && this.#runs.extent.left === 0) break;
      if (finished.result.verdict !== "holds") continue;
      const kinds = reactionsOf(this.#late.kindsIn(finished), attempt.reference.kinds, attempt.point.atMs);
      this.#passed.push({ attempt, kinds });
      await this.#learnFromPassed(agenda);
    }
    await runs.return();
    return true;
  }

  async #learnFromPassed(agenda: ServiceAgenda): Promise<void> {
    if (!this.#isOpening) for (const each of this.#passed.splice(0)) await this.#addReactions(agenda, each);
  }

  /** The user of a suite has not written the clients, which may poll a missing service many times in each second. */
  #isTooCostly({ earlier, fault }: Attempt, { result }: FinishedTask): boolean {
    const isCutOff = result.verdict === "unknown" && hasExceededBudget(result);
    return this.#runs.folder.isSuite === true && isCutOff && [...earlier, fault].some(isLong);
  }

  /** The new kinds of steps after a fault get a second one. */
  async #addReactions(agenda: ServiceAgenda, { attempt, kinds: caused }: Passed): Promise<void> {
    const { reference, earlier, point, fault } = attempt;
    // A fault at the last point would move if the points went on. So would the kill that follows a failed sync.
    if (earlier.length > 0 || point.call === "end" || fault.by === "failedSync") return;
    const newOf = (kinds: Reference["kinds"]) =>
      kinds.filter(
        ({ name, points, late }) =>
          !this.#reactions.has(name) && !isExcepted(this.#runs.folder, "recovery", (points[0] ?? late[0])?.node),
      );
    this.#repetitionsLeft += repetitions.perAttempt;
    const mayRepeat = this.#repetitionsLeft >= 1 || !Number.isFinite(this.#runs.extent.left);
    const all = newOf(caused);
    const seen = all.filter(({ late }) => mayRepeat || late.length === 0);
    if (seen.length < all.length) this.#late.noteUnreached();
    const later = await this.#late.reach(planOf(attempt), seen);
    if (later !== undefined) this.#repetitionsLeft -= 1;
    const kinds =
      later === undefined
        ? seen
        : newOf(reactionsOf(later, reference.kinds, point.atMs)).filter(({ points }) => points.length > 0);
    for (const { name } of [...seen, ...kinds]) this.#reactions.add(name);
    this.#expect(agenda.add({ reference, earlier: [fault] }, kinds));
  }

  /** Each attempt counts as a point, because a sample rarely has all lengths of a fault at one point. */
  #expect(attempts: readonly Attempt[]): void {
    for (const attempt of attempts) this.#runs.extent.expect([attempt.fault]);
  }

  get #turns(): number {
    return Number.isFinite(this.#runs.extent.left) ? defaultTurns : Infinity;
  }

  /** Their rounds have each kind of fault. They come early, because the points could use up a budget. */
  get #firstSeeds(): readonly number[] {
    const { seeds, shard, hasBudget } = this.#runs.options;
    const all = hasBudget ? thoroughSeedsFrom(seeds.from) : [];
    return all.filter((seed) => (seed - seeds.from) % shard.count === shard.index - 1);
  }

  *#roundsTasks(count: number): Generator<RunTask> {
    const { seeds, shard } = this.#runs.options;
    for (let made = 0; made < count; made++) {
      const seed = seeds.from + shard.index - 1 + shard.count * this.#rounds++;
      if (!this.#firstSeeds.includes(seed)) yield this.#roundsOf(seed);
    }
  }

  #roundsOf(seed: number): RunTask {
    const { subject, baseline } = this.#runs;
    const plan = withCommands(subject.planOf(subject.searched, seed), baseline.learned);
    return this.#runs.taskOf(this.#firstSeeds.includes(seed) ? plan : withinLoad(plan, this.#load));
  }
}
