/*
 * The search of a folder. A run without faults lists the points, and each point then gets each of its faults.
 *
 * Without services, one run of the drivers computes what the crashes at many points would leave, and only the checks run
 * on each different state. If they fail there, the whole plan runs, and only that run is reported.
 */

import { assert } from "../../core/index.ts";
import { hasExceededBudget } from "../../scenarios/budget/excess.ts";
import { unknownResult } from "../../scenarios/check/verdict.ts";
import type { TriedPoints } from "../../scenarios/findings/account.ts";
import { causeOf } from "../../scenarios/findings/causes.ts";
import { testedTooLittle } from "../../scenarios/findings/judgement.ts";
import { faultsCheck } from "../../scenarios/findings/run-verdict.ts";
import { type TestFolder, testMachine } from "../../scenarios/folder/folder.ts";
import { isCrash } from "../../scenarios/folder/run/point-faults.ts";
import type { Point } from "../../scenarios/folder/run/port.ts";
import { faultsAt } from "../../scenarios/folder/search/faults-at.ts";
import { baselinesOf, commandsIn, withCommands } from "../../scenarios/folder/search/plans.ts";
import { courseOf, differentFirst, type Inquiry } from "../../scenarios/folder/search/points.ts";
import { destructions, type PlannedCommands, type PointFault } from "../../scenarios/plan/folder-plan.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { thoroughSeedsFrom } from "../../scenarios/store/search/store-scenario.ts";
import { keptFolder } from "../guest/servers/folder/subject.ts";
import type { GuestSubject } from "../guest/servers/subject.ts";
import { subjectOf } from "../guest/subject-of.ts";
import type { GuestTarget } from "../guest/world/target.ts";
import { scenarioScope } from "../scopes.ts";
import type { FinishedTask, Pool } from "./pool.ts";
import type { RunTask } from "./worker.ts";

/** What the search needs of its campaign. */
export interface PointSearchOptions {
  readonly guest: GuestTarget;
  readonly pool: Pick<Pool, "run">;
  /** Each seed gives the programs other random numbers and schedules, and so has its own points. */
  readonly seeds: { readonly from: number; readonly to: number };
  /** `index` counts from 1. */
  readonly shard: { readonly index: number; readonly count: number };
  /** True: rounds, or all similar recoveries, follow the other points until the caller ends the search. */
  readonly hasBudget: boolean;
  readonly takesShortCuts: boolean;
  /** Receives each run without faults. With short cuts, no other run may start the drivers. */
  onBaseline?(finished: FinishedTask): void;
}

/** One fault. It has no task if an earlier run has checked the state that it leaves. */
interface Case {
  readonly fault: PointFault;
  readonly followsNote: boolean;
  readonly task: RunTask | undefined;
}

/** A plan that has passed, and the points at which a further fault can hit it. */
interface Origin {
  readonly plan: Plan;
  readonly points: readonly Point[];
}

/** The points are tried in portions. The first is small, so that a short search has each kind of fault. */
const portions = { first: 8, growth: 4, max: 256 };
const roundsPerPortion = 4;
/** Beyond `startMs`, the services have this time to report their set-up. */
const setupWaitMs = 120_000;
/** Without a budget, the similar recoveries get faults at about this many points. */
const similarPointsMax = 100;
const lastPoint = Number.MAX_SAFE_INTEGER;

type Runs<Result = void> = AsyncGenerator<FinishedTask, Result>;

/** Chooses and makes the runs of one command. */
export class PointSearch {
  readonly #options: PointSearchOptions;
  readonly #folder: TestFolder;
  readonly #subject: GuestSubject;
  readonly #tried = new Map<string, { name: string; runs: number; total: number }>();
  /** The hashes of the checked states, each with the mildest fault that has left it. */
  readonly #states = new Map<string, PointFault["by"]>();
  readonly #courses = new Set<string>();
  /** The portions that each recovery has left. They take turns, and most of them follow the points of the drivers. */
  readonly #recoveries: Origin[][] = [];
  /** The portions of the recoveries whose course another one has too. */
  readonly #similar: Origin[][] = [];
  #canRepeatChecks: boolean | undefined;
  #rounds = 0;
  /** What all plans get from the runs without faults. */
  #learned: Pick<PlannedCommands, "setupMs" | "largeBudgets"> = {};
  /** The drivers keep files in /data, so those that a check has in /tmp are only its own scratch files. */
  #usesData = false;

  constructor(options: PointSearchOptions) {
    assert(options.guest.folder !== undefined, "only a folder has points");
    this.#options = options;
    this.#folder = keptFolder(options.guest.folder);
    this.#subject = subjectOf(options.guest);
  }

  /** The points so far, for each kind of fault. */
  get tried(): readonly TriedPoints[] {
    return [...this.#tried.values()];
  }

  /** Yields the runs that count. The caller leaves the loop when its budget is spent. */
  async *runs(): Runs {
    const { seeds, hasBudget } = this.#options;
    const first = this.#isAlone ? undefined : await this.#listenForSetup();
    // The baseline would only use up the budget again.
    if (first !== undefined && hasExceededBudget(first.result)) return yield first;
    for (let seed = seeds.from; seed <= seeds.to; seed++) {
      const origins: Origin[] = [];
      for (const plan of baselinesOf(this.#folder, seed))
        origins.push(...(yield* this.#trial(this.#subject.complete(withCommands(plan, this.#learned)))));
      if (origins.length === 0) return;
      if (seed === seeds.from) yield* this.#options.pool.run(this.#firstSeeds.map((it) => this.#roundsOf(it)));
      // The drivers take turns, so that a long one does not use up the budget.
      const turns = origins.flatMap((origin) => portionsOf(origin).map((portion, turn) => ({ portion, turn })));
      for (const { portion } of turns.sort((a, b) => a.turn - b.turn)) {
        yield* this.#try(portion);
        yield* this.#isAlone ? this.#tryRecovery() : this.#runRounds(roundsPerPortion);
      }
      yield* this.#finishRecoveries();
    }
    if (hasBudget && !this.#isAlone) yield* this.#runRounds(Number.POSITIVE_INFINITY);
  }

  /** Their rounds have each kind of fault. They precede the points, which could use up a budget. */
  get #firstSeeds(): readonly number[] {
    const { seeds, shard, hasBudget } = this.#options;
    const all = hasBudget && !this.#isAlone ? thoroughSeedsFrom(seeds.from) : [];
    return all.filter((seed) => (seed - seeds.from) % shard.count === shard.index - 1);
  }

  get #isAlone(): boolean {
    return this.#folder.services.length === 0;
  }

  /** Only a run shows whether a service reports its set-up. If none does, no other run pays for the long wait. */
  async #listenForSetup(): Promise<FinishedTask | undefined> {
    const [plan] = baselinesOf(this.#folder, this.#options.seeds.from);
    assert(plan !== undefined, "each folder has a baseline");
    const wait = { setupMs: this.#folder.startMs + setupWaitMs };
    const finished = await this.#run(this.#subject.complete(withCommands(plan, wait)), {});
    if (finished?.feedback?.survey?.reportsSetup) this.#learned = wait;
    return finished;
  }

  /** Runs the plan without faults. Returns the points of this shard, unless faults could show nothing. */
  async *#trial(bare: Plan): Runs<Origin[]> {
    const baseline = await this.#run(bare, {});
    if (baseline === undefined) return [];
    this.#options.onBaseline?.(baseline);
    const all = pointsOf(baseline, "drivers");
    const obstacle = this.#obstacleOf(baseline, all);
    if (obstacle !== undefined) {
      yield undecided(baseline, obstacle);
      return [];
    }
    const largeBudgets = [
      ...new Set([this.#learned, baseline.result.baseline].flatMap((it) => it?.largeBudgets ?? [])),
    ];
    if (largeBudgets.length > 0) this.#learned = { ...this.#learned, largeBudgets };
    const plan = withCommands(bare, this.#learned);
    this.#usesData ||= all.some(isInData);
    if (this.#isAlone) yield* this.#tryDestructions(plan);
    const { index, count } = this.#options.shard;
    const points = differentFirst(all).filter((_, position) => position % count === index - 1);
    this.#expect(points);
    if (points.length === 0) yield* this.#repeatOne(plan, all);
    return [{ plan, points }];
  }

  /** A shard without a point of its own needs evidence too. The fault counts for the shard that has its point. */
  #repeatOne(plan: Plan, points: readonly Point[]): Runs {
    const pointFaults = points.flatMap((point) => faultsAt(point, this.#folder)).slice(-1);
    return this.#options.pool.run([[this.#taskOf(withCommands(plan, { pointFaults }))]]);
  }

  #obstacleOf({ result }: FinishedTask, points: readonly Point[]): string | undefined {
    if (!testedTooLittle(result)) return "no fault was tried, because the test does not pass without faults";
    if (points.every(({ call }) => call === "end")) {
      return this.#isAlone
        ? "the drivers change no file, so no fault can hit them; let your program keep its files in /data"
        : "no service sends anything or changes a file while the drivers run; let them call a service by its name";
    }
    return points.some((point) => faultsAt(point, this.#folder).length > 0)
      ? undefined
      : "except names each possible fault; remove one";
  }

  /** Yields an unknown run if the checks notice no kind of destruction. */
  async *#tryDestructions(plan: Plan): Runs {
    let finished: FinishedTask | undefined;
    for (const destruction of destructions) {
      finished = await this.#run(withCommands(plan, { destruction }));
      if (finished && (finished.result.verdict === "violated" || hasExceededBudget(finished.result))) return;
    }
    if (finished !== undefined) yield finished;
  }

  async *#try(origin: Origin): Runs {
    const cases = await this.#casesOf(origin);
    const runs = this.#options.pool.run(cases.flatMap(({ task }) => (task === undefined ? [] : [[task]])));
    for (const [position, { fault, followsNote, task }] of cases.entries()) {
      const next = task && (await runs.next());
      if (next?.done) return;
      const finished = next && (await this.#confirmed(next.value));
      if (next && finished === undefined) return;
      const following = cases[position + 1]?.fault;
      if (following?.by !== fault.by || following.point !== fault.point || following.node !== fault.node)
        this.#rowOf(fault).runs += 1;
      if (finished === undefined) continue;
      this.#noteRecovery({ fault, followsNote }, finished);
      yield finished;
    }
  }

  /** Kills come first, so that a state which needs no power loss is reported without one. */
  async #casesOf({ plan, points }: Origin): Promise<Case[]> {
    const all = points.flatMap((point) => faultsAt(point, this.#folder));
    const crashes = all.filter(isCrash).sort((a, b) => Number(b.by === "kill") - Number(a.by === "kill"));
    const isForeseen = this.#isAlone && this.#options.takesShortCuts;
    const states = isForeseen ? (await this.#run(plan, { foresees: crashes }))?.feedback?.survey?.states : undefined;
    const hasRecovery = commandsIn(plan).pointFaults.length === 0 && !this.#folder.except.includes("recovery");
    const durable = new Map(
      crashes.flatMap(({ point, loss }, at) => (loss === "all" ? [[point, states?.[at]?.hash]] : [])),
    );
    return [...crashes, ...all.filter((fault) => !isCrash(fault))].map((fault, position) => {
      const pointFaults = [...commandsIn(plan).pointFaults, fault];
      const shortCut = states?.[position];
      const followsNote = hasRecovery && points.some((it) => it.point === fault.point && it.followsNote);
      if (shortCut !== undefined) {
        // Equal states can need their own recoveries: directly after a note, or if a kill has left other data unsynced.
        const unsynced = hasRecovery && fault.by === "kill" && durable.get(fault.point);
        const key = [shortCut.hash, followsNote, unsynced].filter(Boolean).join();
        const known = this.#states.get(key);
        const by = pointFaults.every((it) => it.by === "kill") ? "kill" : "powerLoss";
        if (known === "kill" || known === by) return { fault, followsNote, task: undefined };
        for (const each of [key, shortCut.hash]) if (this.#states.get(each) !== "kill") this.#states.set(each, by);
      }
      return {
        fault,
        followsNote,
        task: this.#taskOf(withCommands(plan, { pointFaults }), shortCut ? { shortCut } : {}),
      };
    });
  }

  /** Replaces a failure after a short cut by the run of its whole plan. */
  async #confirmed(finished: FinishedTask): Promise<FinishedTask | undefined> {
    const { task, result } = finished;
    if (task.plan === undefined || task.inquiry?.shortCut === undefined || result.verdict === "holds") return finished;
    const whole = await this.#run(task.plan);
    if (whole?.result.verdict !== "holds") return whole;
    const remedy = "they may depend on process ids or times; --verify runs each plan as a whole";
    return undecided(
      whole,
      `the checks pass after this fault, but did not on a copy of its files (${causeOf(result)}); ${remedy}`,
    );
  }

  /**
   * The first recovery of each course has priority. After a kill it has unsynced data, so that is another course. Each note
   * begins the courses again: before it, the checks accept a recovery that loses the newest write.
   */
  #noteRecovery({ fault, followsNote }: Omit<Case, "task">, finished: FinishedTask): void {
    const { plan } = finished.task;
    const isWanted =
      this.#isAlone && isCrash(fault) && fault.during === "drivers" && !this.#folder.except.includes("recovery");
    const isState = (it: Point): boolean => it.call === "end" || it.isInMemory || isInData(it) || !this.#usesData;
    const points = pointsOf(finished, "recovery").filter(isState);
    // A check that only reads can still note what it has seen, which a power loss must then keep.
    const hasEffect = points.length > 1 || pointsOf(finished, "recovery").some((it) => it.followsNote);
    if (!isWanted || plan === undefined || finished.result.verdict !== "holds" || !hasEffect) return;
    const { first, starts } = commandsIn(plan);
    const course = JSON.stringify([first, starts, fault.by, followsNote && fault.point, courseOf(points)]);
    const queue = this.#courses.has(course) ? this.#similar : this.#recoveries;
    this.#courses.add(course);
    queue.push(portionsOf({ plan, points: differentFirst(points) }));
    this.#expect(points);
  }

  async *#finishRecoveries(): Runs {
    while (this.#recoveries.length > 0) yield* this.#tryRecovery();
    let count = 0;
    for (const recovery of this.#similar.splice(0)) {
      if (this.#options.hasBudget || count < similarPointsMax) this.#recoveries.push(recovery);
      count += recovery.flatMap(({ points }) => points).length;
    }
    while (this.#recoveries.length > 0) yield* this.#tryRecovery();
  }

  /** A fault in the recovery interrupts the checks. That is fair only to checks that can run twice. */
  async *#tryRecovery(): Runs {
    const [portion, ...rest] = this.#recoveries.shift() ?? [];
    if (portion === undefined) return;
    if (rest.length > 0) this.#recoveries.push(rest);
    if (this.#canRepeatChecks === undefined) {
      const kill = { by: "kill", node: testMachine, during: "recovery", point: lastPoint } as const;
      const twice = await this.#run(withCommands(portion.plan, { pointFaults: [kill] }));
      this.#canRepeatChecks = twice?.result.verdict === "holds";
      if (!this.#canRepeatChecks && twice !== undefined) yield twice;
    }
    if (this.#canRepeatChecks) yield* this.#try(portion);
  }

  #runRounds(count: number): Runs {
    return this.#options.pool.run(this.#roundsTasks(count));
  }

  *#roundsTasks(count: number): Generator<readonly RunTask[]> {
    const { seeds, shard } = this.#options;
    for (let made = 0; made < count; made++) {
      const seed = seeds.from + shard.index - 1 + shard.count * this.#rounds++;
      if (!this.#firstSeeds.includes(seed)) yield this.#roundsOf(seed);
    }
  }

  #roundsOf(seed: number): readonly RunTask[] {
    return [this.#taskOf(withCommands(this.#subject.planOf(this.#subject.searched, seed), this.#learned))];
  }

  #expect(points: readonly Point[]): void {
    for (const point of points)
      for (const row of new Set(faultsAt(point, this.#folder).map((fault) => this.#rowOf(fault)))) row.total += 1;
  }

  #rowOf({ by, during }: PointFault) {
    const name = during === "drivers" ? by : `${by} in the recovery`;
    const row = this.#tried.get(name) ?? { name, runs: 0, total: 0 };
    this.#tried.set(name, row);
    return row;
  }

  #taskOf(plan: Plan, inquiry?: Inquiry): RunTask {
    return {
      scope: scenarioScope,
      scenario: plan.scenario,
      seed: plan.seed,
      variations: [],
      guest: this.#options.guest,
      plan,
      inquiry,
    };
  }

  /** Returns undefined after Ctrl-C. */
  async #run(plan: Plan, inquiry?: Inquiry): Promise<FinishedTask | undefined> {
    for await (const finished of this.#options.pool.run([[{ ...this.#taskOf(plan, inquiry), keep: true }]]))
      return finished;
    return undefined;
  }
}

const pointsOf = ({ feedback }: FinishedTask, phase: Point["during"]): Point[] =>
  feedback?.survey?.points.filter(({ during }) => during === phase) ?? [];

const isInData = ({ subject }: Point): boolean => /(?:^| )\/data(?:\/|$)/.test(subject);

function portionsOf({ plan, points }: Origin): Origin[] {
  const all: Origin[] = [];
  const rest = [...points];
  for (let size = portions.first; rest.length > 0; size = Math.min(portions.max, portions.growth * size))
    all.push({ plan, points: rest.splice(0, size) });
  return all;
}

/** Adds an unknown check, which neither another run nor an accepted cause can excuse. */
function undecided(finished: FinishedTask, reason: string): FinishedTask {
  const { result } = finished;
  const checks = [
    ...result.checks.filter(({ lacksEvidence }) => !lacksEvidence),
    unknownResult(faultsCheck, 0, reason),
  ];
  return {
    ...finished,
    result: { ...result, checks, verdict: result.verdict === "violated" ? "violated" : "unknown" },
  };
}
