/*
 * The search of a folder without services.
 *
 * A branch is a plan that has passed, with the faults that can follow it. The runs without faults give the first branches,
 * and each crash with a recovery gives another one. The branches wait in lanes, which share the effort. So a search that
 * ends early has tried something of each kind.
 *
 * One run of a branch computes what the crashes of a whole portion would leave. A disk error needs a run of its own.
 */

import type { PointFault } from "../../../scenarios/plan/folder-plan.ts";
import { commandsIn, type Plan } from "../../../scenarios/plan/plan.ts";
import { assertionsCheck } from "../../../scenarios/run/assertions.ts";
import { commandsOf } from "../../../scenarios/targets/folder/folder.ts";
import { isCrash } from "../../../scenarios/targets/folder/point-fault-table.ts";
import { type Point, pathsOf } from "../../../scenarios/targets/folder/run/port.ts";
import { Agenda } from "../../../scenarios/targets/folder/search/agenda.ts";
import {
  type Attempt,
  attemptsIn,
  nextSliceOf,
  plainFaultsAt,
} from "../../../scenarios/targets/folder/search/attempts.ts";
import { withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import {
  courseOf,
  differentFirst,
  type Foreseen,
  type Survey,
} from "../../../scenarios/targets/folder/search/points.ts";
import type { TriedStates } from "../../../scenarios/verdict/account.ts";
import { sumUntested } from "../../../scenarios/verdict/untested.ts";
import { type Case, CaseRunner, type Outcome } from "./case-runner.ts";
import { CopyPoints } from "./copy-points.ts";
import { effortOf, effortOfWork } from "./extent.ts";
import { type FolderRuns, type Origin, pointsOf, type Runs } from "./folder-runs.ts";
import { RepeatedChecks } from "./repeated-checks.ts";
import { withSeparateTmp } from "./separate-tmp.ts";
import { tryLastFault, tryOnlookers } from "./whole-runs.ts";

/** The extent of a default search. */
export const crashEffort = 36_000;
/** A costly test gets a longer one, which pays for this many runs of its checks, or for this many whole runs. */
const longerExtent = { checks: 150, wholeRuns: 15, effortMax: 180_000 };
/** The states of a portion are in memory together. */
const portionRuns = { crashesMin: 12, errorsMin: 2, small: 32, max: 512 };
/** After a disk error, a power loss follows each of so many notes. A later sync would hide what the handling lacks. */
const notesAfterError = 2;
/** Each lane begins as if it had spent this, so those with small shares begin later. */
const firstEffort = 500;
/** The first portion of a longer run has only early points. */
const [longRunEffort, earlyPoints] = [1_000, 200];
/** The recoveries wait at most until the crashes of the drivers have taken this effort. */
const effortBeforeRecoveries = 4_000;
const attemptsPerOpening = 3_000;

/** The estimated effort of a whole run, and of the checks alone. */
interface Efforts {
  readonly whole: number;
  readonly checks: number;
}

/** Where further faults can hit a plan. */
interface Source {
  readonly plan: Plan;
  readonly points: readonly Point[];
  /** That of the run which has shown the points. */
  readonly survey: Pick<Survey, "points" | "footprint"> | undefined;
  readonly efforts: Efforts;
}

interface Branch extends Source {
  /** Those of the first `opened` points. A large test never reaches most points, so they get theirs late. */
  attempts: Attempt[];
  opened: number;
}

class Lane {
  /** They take turns. */
  readonly branches: Branch[] = [];
  readonly agenda = new Agenda();
  readonly share: number;
  readonly takes: (fault: PointFault) => boolean;
  /** Follows the name of each fault in the result. */
  readonly remark: string | undefined;
  spent = 0;

  constructor(share: number, takes: Lane["takes"], remark?: string) {
    this.share = share;
    this.takes = takes;
    this.remark = remark;
  }
}

const isError = (fault: PointFault): boolean => !isCrash(fault);

/** Chooses the runs of one command. */
export class CrashSearch {
  readonly #runs: FolderRuns;

  constructor(runs: FolderRuns) {
    this.#runs = runs;
  }

  async *runs(): Runs {
    const { seeds } = this.#runs.options;
    for (let seed = seeds.from; seed <= seeds.to; seed++) {
      const origins = yield* this.#runs.baselines(seed);
      if (origins.length === 0) return;
      for (const origin of origins) {
        const hasAssertions = origin.finished.result.checks.some(({ name }) => name === assertionsCheck);
        if (origin.points.length === 0 || hasAssertions) yield* tryLastFault(this.#runs, origin);
        yield* tryOnlookers(this.#runs, origin);
      }
      // With short cuts, the drivers may never run again, so only these runs show their refused calls and their daemons.
      const gaps = origins
        .flatMap(({ finished }) => finished.result.untested ?? [])
        .filter(({ kind }) => kind === "call" || kind === "point");
      for await (const { result, ...rest } of new SeedSearch(this.#runs).runs(origins))
        yield { ...rest, result: { ...result, untested: sumUntested([...(result.untested ?? []), ...gaps]) } };
      if (this.#runs.isAborted) return;
    }
  }
}

class SeedSearch {
  readonly #runs: FolderRuns;
  readonly #cases: CaseRunner;
  readonly #lanes = {
    drivers: [new Lane(16, isCrash), new Lane(7, (fault) => this.#isUsefulError(fault))],
    /** They replace those of the drivers. Most tools promise nothing about a power loss. */
    ofCopy: [
      new Lane(64, ({ by }) => by === "kill"),
      new Lane(16, ({ by }) => by === "powerLoss"),
      new Lane(40, (fault) => this.#isUsefulError(fault)),
    ],
    /** The caches, logs and installed packages that a command on a copy changes. */
    ofCaches: [new Lane(1, isCrash), new Lane(1, (fault) => this.#isUsefulError(fault))],
    recoveries: [new Lane(7, isCrash), new Lane(3, isError)],
    reads: [new Lane(2, isError)],
    afterErrors: [new Lane(2, ({ by }) => by === "powerLoss", "after a disk error")],
    /** The recoveries whose course an earlier one has too. */
    similar: [new Lane(1, isCrash), new Lane(0.25, isError)],
  };
  readonly #recovered = new Set<string>();
  readonly #courses = new Set<string>();
  /** The power losses whose first list of states is counted. Their first two slices share it, and come in any order. */
  readonly #listed = new WeakSet<PointFault>();
  /** The faults of the present portion that are tried again with another arrangement of the checks. */
  readonly #reordered: Case[] = [];
  readonly #repeats: RepeatedChecks;
  readonly #copy: CopyPoints | undefined;
  /** The drivers keep files in /data, so those that a check has in /tmp are only its own scratch files. */
  #usesData = false;

  constructor(runs: FolderRuns) {
    this.#runs = runs;
    this.#cases = new CaseRunner(runs);
    this.#repeats = new RepeatedChecks(runs);
    this.#copy = runs.folder.copy && new CopyPoints(runs.folder.copy);
  }

  async *runs(origins: readonly Origin[]): Runs {
    const { extent } = this.#runs;
    for (const origin of origins) await this.#repeats.learn(origin);
    for (const { plan, points, finished } of [...origins, ...(yield* withSeparateTmp(this.#runs, origins))]) {
      const survey = finished.feedback?.survey;
      const checks = effortOfWork((survey?.work ?? 0) - (survey?.workOfDrivers ?? 0));
      extent.effortOfState = checks;
      extent.allowAtLeast(
        Math.min(
          longerExtent.effortMax,
          Math.max(longerExtent.checks * checks, longerExtent.wholeRuns * effortOf(finished)),
        ),
      );
      this.#usesData ||= pointsOf(finished, "drivers").some(isInData);
      const source = { plan, points, survey, efforts: { whole: effortOf(finished), checks } };
      this.#addDrivers(source);
      for (const reads of [
        survey?.reads?.filter((it) => it.during === "drivers" && this.#copy?.mayFailRead(it) !== false) ?? [],
        this.#readsOfChecks(survey),
      ])
        this.#add(this.#lanes.reads, { ...source, points: this.#runs.ofShard(differentFirst(reads)) });
    }
    for (let lane = this.#nextLane(); lane !== undefined; lane = this.#nextLane()) {
      const before = extent.efforts.spent;
      yield* this.#tryPortion(lane);
      if (this.#runs.isAborted) return;
      lane.spent += extent.efforts.spent - before;
    }
  }

  /** However costly the runs are, each driver gets a portion of crashes and one of disk errors. */
  #nextLane(): Lane | undefined {
    if (this.#runs.extent.left === 0)
      return [...this.#lanes.drivers, ...this.#lanes.ofCopy].find(({ branches }) =>
        branches.some(({ opened }) => opened === 0),
      );
    const lanes = Object.values(this.#lanes).flat();
    const dueOf = ({ spent, share }: Lane): number => (spent + firstEffort) / share;
    const waiting = this.#lacksKills() ? [...this.#lanes.recoveries, ...this.#lanes.similar] : [];
    return lanes.filter((it) => it.branches.length > 0 && !waiting.includes(it)).sort((a, b) => dueOf(a) - dueOf(b))[0];
  }

  /** One crash is far more likely than two, so a search that is cut off should have tried those of the drivers. */
  #lacksKills(): boolean {
    const hasKill = ({ attempts, opened }: Branch) => opened === 0 || attempts.some(({ fault }) => fault.by === "kill");
    const [crashes] = this.#lanes.drivers;
    return crashes !== undefined && crashes.spent < effortBeforeRecoveries && crashes.branches.some(hasKill);
  }

  #isUsefulError(fault: PointFault): boolean {
    return isError(fault) && !(fault.keepsCache && this.#repeats.obstacle);
  }

  #addDrivers(source: Source): void {
    const copy = this.#copy;
    if (copy === undefined) return void this.#add(this.#lanes.drivers, source);
    copy.learn(source.survey?.points ?? []);
    this.#add(this.#lanes.ofCopy, { ...source, points: source.points.filter((it) => !copy.isOfCache(it)) });
    this.#add(this.#lanes.ofCaches, { ...source, points: source.points.filter((it) => copy.isOfCache(it)) });
  }

  #add(lanes: readonly Lane[], source: Source): void {
    const { extent, folder } = this.#runs;
    const all = source.points.map((point) => plainFaultsAt(point, folder));
    for (const { takes, remark, branches } of lanes) {
      for (const faults of all) extent.announce(faults.filter(takes), this.#estimateIn(source), remark);
      if (all.some((faults) => faults.some(takes))) branches.push({ ...source, attempts: [], opened: 0 });
    }
  }

  /** Checks that change only their scratch files are never interrupted, so they need not cope with their own leftovers. */
  #readsOfChecks(survey: Survey | undefined): Point[] {
    // On a copy, only the command is under test.
    if (this.#runs.folder.copy !== undefined) return [];
    const changes = survey?.points.filter(({ during, call }) => during === "recovery" && call !== "end") ?? [];
    if (this.#runs.folder.except.includes("recovery") || (changes.length > 0 && !changes.some(isInData))) return [];
    return survey?.reads?.filter((it) => it.during === "recovery" && isInData(it)) ?? [];
  }

  #estimateIn({ efforts }: Source): (fault: PointFault) => number {
    return (fault) => (isCrash(fault) && this.#runs.options.takesShortCuts ? efforts.checks : efforts.whole);
  }

  /** Gives the next points their attempts. */
  #open(branch: Branch, { takes, remark }: Lane): void {
    const { points, survey, attempts } = branch;
    if (branch.opened === points.length) return;
    const all = survey?.points.filter(({ during }) => during === points[0]?.during) ?? [];
    const attemptsAt = attemptsIn(all, survey?.footprint);
    const enough = attempts.length + attemptsPerOpening;
    for (const point of points.slice(branch.opened)) {
      const faults = plainFaultsAt(point, this.#runs.folder).filter(takes);
      this.#runs.extent.follow(faults, this.#estimateIn(branch), remark);
      branch.opened += 1;
      if (attempts.push(...faults.flatMap((fault) => attemptsAt(point, fault))) >= enough) return;
    }
  }

  async *#tryPortion(lane: Lane): Runs {
    const branch = lane.branches.shift();
    if (branch === undefined) return;
    if (branch.points[0]?.during === "recovery" && !(yield* this.#repeats.mayInterrupt(branch.plan))) return;
    const isQuick = branch.opened === 0 && branch.efforts.whole > longRunEffort;
    this.#open(branch, lane);
    if (!this.#runs.options.isExhaustive) branch.attempts = branch.attempts.filter((it) => !this.#copy?.isSettled(it));
    const [first] = branch.attempts;
    if (first === undefined) {
      if (branch.opened < branch.points.length) lane.branches.push(branch);
      return;
    }
    // The run that computes states ends after the last of them, so early points give the first results soonest.
    const early =
      isQuick && isCrash(first.fault) ? branch.attempts.filter(({ fault }) => fault.point <= earlyPoints) : [];
    const taken =
      early.length > 0
        ? lane.agenda.take(early, portionRuns.small)
        : lane.agenda.take(branch.attempts, this.#runsOfPortion(branch, first.fault, lane));
    const gone = new Set(taken);
    branch.attempts = branch.attempts.filter((attempt) => !gone.has(attempt));
    yield* this.#cases.run(
      isCrash(first.fault) ? await this.#crashesOf(branch, taken, lane) : taken.map((it) => this.#errorOf(branch, it)),
    );
    if (this.#reordered.length > 0 && !this.#runs.isAborted) yield* this.#cases.run(this.#reordered.splice(0));
    if (branch.attempts.length > 0 || branch.opened < branch.points.length) lane.branches.push(branch);
  }

  /** The portions grow with the search, and the checks of one cost more than the run that computes their states. */
  #runsOfPortion(branch: Branch, fault: PointFault, { spent }: Lane): number {
    const { left } = this.#runs.extent;
    const each = this.#estimateIn(branch)(fault);
    const worthwhile = isCrash(fault) ? (3 * branch.efforts.whole) / each : 0;
    // A sample should have many different recoveries.
    const isSampled = fault.during === "recovery" && !this.#runs.options.isExhaustive;
    const grown = Math.min(spent / 2 / each, isSampled ? portionRuns.small : Infinity);
    const runs = Math.min(Math.max(worthwhile, grown), left / 2 / each, portionRuns.max);
    return Math.max(runs, isCrash(fault) ? portionRuns.crashesMin : portionRuns.errorsMin);
  }

  #errorOf(branch: Branch, attempt: Attempt): Case {
    const { fault } = attempt;
    const plan = withFault(branch.plan, fault);
    const onOutcome = ({ holds, haveAllPassed, survey, effort, violations }: Outcome): void => {
      this.#copy?.noteOutcome(attempt, violations);
      this.#runs.extent.noteTried(fault);
      this.#tryCopies({ plan }, { holds, survey });
      if (!holds || fault.during !== "drivers" || fault.by === "failedRead") return;
      const isLater = (it: Point): boolean => it.during === "drivers" && it.point > fault.point && !it.isInMemory;
      // The command on a copy writes no notes, so its exit code is its only promise.
      const hasPromised = haveAllPassed && this.#runs.folder.copy !== undefined;
      const followsPromise = (it: Point) => it.followsNote || (hasPromised && it.call === "end");
      const points = survey?.points.filter((it) => isLater(it) && followsPromise(it)).slice(0, notesAfterError) ?? [];
      const efforts = { ...branch.efforts, whole: effort };
      this.#add(this.#lanes.afterErrors, { plan, points, survey: undefined, efforts });
    };
    return { plan, onOutcome };
  }

  /** The states of one point lie far apart, so that the run on one can spare the others theirs. */
  async #crashesOf(branch: Branch, attempts: readonly Attempt[], lane: Lane): Promise<Case[]> {
    const { extent, options } = this.#runs;
    const answers = await this.#runs.foresee(
      branch.plan,
      attempts.map(({ fault, slice }) => ({ fault, slice })),
    );
    if (answers === undefined) return [];
    const cases = attempts.flatMap((attempt, position) => {
      const { fault, slice, depth, listed } = attempt;
      const foreseen = answers[position] ?? unforeseen(attempt);
      if (slice !== undefined && (depth > 1 || !this.#listed.has(fault)))
        extent.addStates(fault, growthOf(foreseen, listed), lane.remark);
      this.#listed.add(fault);
      branch.attempts.push(...nextSliceOf(attempt, foreseen));
      return foreseen.crashes.map(({ fault: exact, state }, at) => {
        const plan = withFault(branch.plan, exact);
        const shortCut = options.takesShortCuts ? state : undefined;
        const turn = slice === undefined ? -1 : slice.from + at;
        const onOutcome = (outcome: Outcome, hasRun: boolean): void => {
          this.#copy?.noteOutcome(attempt, outcome.violations);
          if (turn <= 0) extent.noteTried(fault);
          if (turn >= 0)
            extent.addStates(fault, { tried: 1, runs: Number(hasRun), failed: Number(!outcome.holds) }, lane.remark);
          const files = state && [state.hash, foreseen.durableHash ?? state.hash].join();
          const recoveryOf = (plan: Plan) => (it: Outcome) =>
            this.#noteRecovery({ plan, efforts: branch.efforts, files }, attempt, it);
          recoveryOf(plan)(outcome);
          this.#tryCopies({ plan, state: shortCut }, outcome);
          for (const other of this.#otherOrdersOf(plan, outcome))
            this.#reordered.push({ plan: other, state: shortCut, onOutcome: recoveryOf(other) });
        };
        return { plan, state: shortCut, onOutcome, turn };
      });
    });
    // The second slice of these points would be empty.
    const complete = new Set(
      attempts.filter((_, at) => answers[at]?.count === 1 && answers[at].extent === "all").map(({ fault }) => fault),
    );
    branch.attempts = branch.attempts.filter(({ fault, depth }) => depth === 0 || !complete.has(fault));
    return cases.sort((a, b) => a.turn - b.turn);
  }

  /** If the checks have changed their shared files, one of them may have hidden a loss from the next. */
  #tryCopies(
    { plan, state }: Pick<Case, "plan" | "state">,
    { holds, survey }: Pick<Outcome, "holds" | "survey">,
  ): void {
    const { sharesFiles, pointFaults } = commandsIn(plan);
    const hasChanged = survey?.points.some((it) => it.during === "recovery" && (isInData(it) || it.followsNote));
    if (!holds || !hasChanged || !sharesFiles || !this.#runs.baseline.mayCopy) return;
    if (pointFaults.some(({ during }) => during === "recovery")) return;
    const onCopies = withCommands(plan, { sharesFiles: false, passesShared: true });
    this.#reordered.push({ plan: onCopies, state, onOutcome: () => undefined });
  }

  /** Restored files are synced. So each check must once be the first, to meet the unsynced data that a kill has left. */
  #otherOrdersOf(plan: Plan, outcome: Outcome): Plan[] {
    const isRestored = outcome.survey?.points.some(({ call }) => call === "restore");
    if (!isRestored || commandsIn(plan).pointFaults[0]?.by !== "kill" || !this.#mayHitRecovery(plan, outcome))
      return [];
    return commandsOf(this.#runs.folder, "eventually", "anytime")
      .slice(1)
      .map((firstCheck) => withCommands(plan, { firstCheck }));
  }

  #mayHitRecovery(plan: Plan, { holds }: Outcome): boolean {
    const isLeftOut = this.#repeats.obstacle === "consumesData" || this.#runs.folder.except.includes("recovery");
    return holds && commandsIn(plan).pointFaults.length === 1 && !isLeftOut;
  }

  /**
   * States that the checks cannot tell apart still have their own recoveries: a second crash can reveal the difference.
   *
   * The first recovery of each course has priority. After a kill it has unsynced data, so that is another course. Each note
   * begins the courses again: before it, the checks accept a recovery that loses the newest write.
   */
  #noteRecovery(
    { plan, efforts, files }: Pick<Source, "plan" | "efforts"> & { readonly files: string | undefined },
    { fault, point: { followsNote } }: Attempt,
    outcome: Outcome,
  ): void {
    if (!this.#mayHitRecovery(plan, outcome)) return;
    const { survey } = outcome;
    const commands = { ...commandsIn(plan), pointFaults: [] };
    const reads = this.#readsOfChecks(survey);
    const courseOfReads = JSON.stringify([commands, followsNote, reads.length, courseOf(reads)]);
    if (!this.#courses.has(courseOfReads))
      this.#add(this.#lanes.reads, { plan, points: differentFirst(reads), survey, efforts });
    this.#courses.add(courseOfReads);
    const all = survey?.points.filter(({ during }) => during === "recovery") ?? [];
    const points = all.filter((it) => it.call === "end" || it.isInMemory || isInData(it) || !this.#usesData);
    // A check that only reads can still note what it has seen, which a power loss must then keep.
    if (points.length <= 1 && !all.some((it) => it.followsNote)) return;
    // A failure after two kills has its own signature, so the recovery after a power loss cannot stand for it.
    const keyOf = (by: string): string => JSON.stringify([commands, files, by, followsNote]);
    if (files !== undefined && [fault.by, "kill"].some((by) => this.#recovered.has(keyOf(by)))) return;
    this.#recovered.add(keyOf(fault.by));
    const course = JSON.stringify([commands, fault.by, followsNote && fault.point, courseOf(points)]);
    const lanes = this.#courses.has(course) ? this.#lanes.similar : this.#lanes.recoveries;
    this.#courses.add(course);
    this.#add(lanes, { plan, points: differentFirst(points), survey, efforts });
  }
}

const withFault = (plan: Plan, fault: PointFault): Plan =>
  withCommands(plan, { pointFaults: [...commandsIn(plan).pointFaults, fault] });

/** What a list of states adds to the counts. @param before the shorter list of the same point */
function growthOf({ count, extent }: Foreseen, before: Attempt["listed"]): Partial<TriedStates> {
  const pointsWith = (wanted: typeof extent): number => Number(extent === wanted) - Number(before?.extent === wanted);
  return {
    total: count - (before?.count ?? 0),
    singlesPoints: pointsWith("singles"),
    sampledPoints: pointsWith("sample"),
  };
}

/** The run has ended before that point. A run of the whole plan shows why. */
function unforeseen({ fault, slice }: Attempt): Foreseen {
  const crashes = slice === undefined ? [{ fault }] : [{ fault: { ...fault, loss: "all" as const } }].slice(slice.from);
  return { crashes, count: 1, extent: "sample" };
}

const isInData = (point: Point): boolean => pathsOf(point).some((path) => `${path}/`.startsWith("/data/"));
