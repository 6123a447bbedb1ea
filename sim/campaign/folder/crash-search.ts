/*
 * The search of a folder. A run without faults lists the points, and each point then gets each of its faults.
 *
 * Without services, one run of the drivers computes what the crashes at many points would leave, and only the checks run
 * on each different state. If they fail there, the whole plan runs, and only that run is reported.
 */

import { hasExceededBudget } from "../../../scenarios/budget/excess.ts";
import { causeOf } from "../../../scenarios/findings/causes.ts";
import { testMachine } from "../../../scenarios/folder/folder.ts";
import { isCrash } from "../../../scenarios/folder/run/point-faults.ts";
import type { Point } from "../../../scenarios/folder/run/port.ts";
import { faultsAt } from "../../../scenarios/folder/search/faults-at.ts";
import { commandsIn, withCommands } from "../../../scenarios/folder/search/plans.ts";
import { courseOf, differentFirst } from "../../../scenarios/folder/search/points.ts";
import { destructions, type PointFault } from "../../../scenarios/plan/folder-plan.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { FinishedTask } from "../pool.ts";
import type { RunTask } from "../worker.ts";
import { effortOf } from "./extent.ts";
import { type FolderRuns, type Origin, pointsOf, type Runs, undecided } from "./folder-runs.ts";

/** One fault. It has no task if an earlier run has checked the state that it leaves. */
interface Case {
  readonly fault: PointFault;
  readonly followsNote: boolean;
  readonly task: RunTask | undefined;
}

type Portion = Omit<Origin, "finished">;
/** The extent of a default search. */
export const crashEffort = 40_000;
/** The points are tried in portions. The first is small, so that a short search has each kind of fault. */
const portions = { first: 8, growth: 4, max: 256 };
/** Without a budget, the similar recoveries get faults at about this many points. */
const similarPointsMax = 100;
const lastPoint = Number.MAX_SAFE_INTEGER;

/** Chooses the runs of one command. */
export class CrashSearch {
  readonly #runs: FolderRuns;
  readonly #faults = new WeakMap<Point, PointFault[]>();
  #usesData = false;
  /** The hashes of the checked states, each with the mildest fault that has left it. */
  readonly #states = new Map<string, PointFault["by"]>();
  readonly #courses = new Set<string>();
  /** The portions that each recovery has left. They take turns, and most of them follow the points of the drivers. */
  readonly #recoveries: Portion[][] = [];
  /** The portions of the recoveries whose course another one has too. */
  readonly #similar: Portion[][] = [];
  #canRepeatChecks: boolean | undefined;

  constructor(runs: FolderRuns) {
    this.#runs = runs;
  }

  async *runs(): Runs {
    const { seeds } = this.#runs.options;
    for (let seed = seeds.from; seed <= seeds.to; seed++) {
      const origins = yield* this.#runs.baselines(seed);
      if (origins.length === 0) return;
      for (const { plan, points, finished } of origins) {
        this.#usesData ||= pointsOf(finished, "drivers").some(isInData);
        this.#expect(points, finished);
        yield* this.#tryDestructions(plan);
      }
      const turns = origins.flatMap((origin) => portionsOf(origin).map((portion, turn) => ({ portion, turn })));
      for (const { portion } of turns.sort((a, b) => a.turn - b.turn)) {
        yield* this.#try(portion);
        yield* this.#tryRecovery();
      }
      yield* this.#finishRecoveries();
    }
  }

  #expect(points: readonly Point[], finished: FinishedTask): void {
    for (const point of points) {
      const faults = faultsAt(point, this.#runs.folder);
      this.#faults.set(point, faults);
      this.#runs.extent.expect(faults, () => effortOf(finished));
    }
  }

  /** Yields an unknown run if the checks notice no kind of destruction. */
  async *#tryDestructions(plan: Plan): Runs {
    let finished: FinishedTask | undefined;
    for (const destruction of destructions) {
      finished = await this.#runs.one(withCommands(plan, { destruction }));
      if (finished && (finished.result.verdict === "violated" || hasExceededBudget(finished.result))) return;
    }
    if (finished !== undefined) yield finished;
  }

  async *#try(origin: Portion): Runs {
    const cases = await this.#casesOf(origin);
    const runs = this.#runs.all(cases.flatMap(({ task }) => task ?? []));
    for (const { fault, followsNote, task } of cases) {
      const next = task && (await runs.next());
      if (next?.done) return;
      const finished = next && (await this.#confirmed(next.value));
      if (next && finished === undefined) return;
      this.#runs.extent.noteTried(fault);
      if (finished === undefined) continue;
      this.#noteRecovery({ fault, followsNote }, finished);
      yield finished;
    }
  }

  /** Kills come first, so that a state which needs no power loss is reported without one. */
  async #casesOf({ plan, points }: Portion): Promise<Case[]> {
    const all = points.flatMap((point) => this.#faults.get(point) ?? []);
    const crashes = all.filter(isCrash).sort((a, b) => Number(b.by === "kill") - Number(a.by === "kill"));
    const isForeseen = this.#runs.options.takesShortCuts;
    const states = isForeseen
      ? (await this.#runs.one(plan, { foresees: crashes }))?.feedback?.survey?.states
      : undefined;
    const hasRecovery = commandsIn(plan).pointFaults.length === 0 && !this.#runs.folder.except.includes("recovery");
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
        task: this.#runs.taskOf(withCommands(plan, { pointFaults }), shortCut ? { shortCut } : {}),
      };
    });
  }

  /** Replaces a failure after a short cut by the run of its whole plan. */
  async #confirmed(finished: FinishedTask): Promise<FinishedTask | undefined> {
    const { task, result } = finished;
    if (task.plan === undefined || task.inquiry?.shortCut === undefined || result.verdict === "holds") return finished;
    const whole = await this.#runs.one(task.plan);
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
    const isWanted = isCrash(fault) && fault.during === "drivers" && !this.#runs.folder.except.includes("recovery");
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
    this.#expect(points, finished);
  }

  async *#finishRecoveries(): Runs {
    while (this.#recoveries.length > 0) yield* this.#tryRecovery();
    let count = 0;
    for (const recovery of this.#similar.splice(0)) {
      if (this.#runs.extent.left === Infinity || count < similarPointsMax) this.#recoveries.push(recovery);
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
      const twice = await this.#runs.one(withCommands(portion.plan, { pointFaults: [kill] }));
      this.#canRepeatChecks = twice?.result.verdict === "holds";
      if (!this.#canRepeatChecks && twice !== undefined) yield twice;
    }
    if (this.#canRepeatChecks) yield* this.#try(portion);
  }
}

const isInData = ({ subject }: Point): boolean => /(?:^| )\/data(?:\/|$)/.test(subject);

function portionsOf({ plan, points }: Portion): Portion[] {
  const all: Portion[] = [];
  const rest = [...points];
  for (let size = portions.first; rest.length > 0; size = Math.min(portions.max, portions.growth * size))
    all.push({ plan, points: rest.splice(0, size) });
  return all;
}
