/*
 * Starts the services of a run again when they end, as a service manager does, and says when commands may use them.
 */

import type { Fault } from "../../../plan/faults/faults.ts";
import { commandsIn, type Plan } from "../../../plan/plan.ts";
import { isSuccess } from "../../../run/exit.ts";
import type { MakeFault } from "../../../run/server.ts";
import { sleep, type Work } from "../../../run/work.ts";
import type { Untested } from "../../../verdict/untested.ts";
import { type TestFolder, victimsOf } from "../folder.ts";
import { untestedOfSharing } from "../shared-trees.ts";
import { FirstStart } from "./first-start.ts";
import { halfOpenRemedyOf, patienceMsFor } from "./half-open.ts";
import { HealthWatch } from "./health.ts";
import { restartMs } from "./outages.ts";
import type { FolderWorld } from "./port.ts";
import { RestartPolicy, restartRemedyOf } from "./restart-policy.ts";
import {
  firstEndText,
  isFinal,
  pauseMsMax,
  restartsMax,
  type ServiceEnd,
  type StartProblem,
  untestedOfFinal,
  untestedOfHealth,
} from "./service-ends.ts";

/** One for each run. Each wait returns the services that keep ending. */
export class Services {
  /** By service: its last failure between the set-up and the first fault. */
  readonly calmFailures = new Map<string, ServiceEnd>();
  readonly #folder: TestFolder;
  readonly #world: FolderWorld;
  readonly #makeFault: MakeFault;
  #ends: ServiceEnd[] = [];
  /** The first line `antithesis_setup`. */
  #report: { readonly name: string; readonly atMs: number; readonly isLate: boolean } | undefined;
  /** The service that has ended with that line. It has only waited for the others, so it may stay down. */
  #finished: string | undefined;
  #haveStarted = false;
  #isSetUp = false;
  /** Undefined for a folder without services. */
  readonly #firstStart: FirstStart | undefined;
  /** By service: its failures in a row that came soon after their starts, and the time of its next start. */
  readonly #loops = new Map<string, { readonly failures: number; readonly dueMs: number }>();
  readonly #lastEnds = new Map<string, ServiceEnd>();
  /** The containers that have done their work, although they are no tasks. */
  readonly #final = new Set<string>();
  /** Those that do so without faults. */
  readonly #jobs: Set<string>;
  /** The containers that have exited after a fault, or have failed, and that stay down. */
  readonly #down = new Set<string>();
  readonly #policy: RestartPolicy;
  /** Those of the recovery. */
  #watches: readonly HealthWatch[] = [];

  constructor(folder: TestFolder, plan: Plan, world: FolderWorld, makeFault: MakeFault) {
    this.#folder = folder;
    this.#world = world;
    this.#makeFault = makeFault;
    this.#jobs = new Set(commandsIn(plan).jobs);
    this.#policy = new RestartPolicy(folder);
    this.#firstStart =
      folder.services.length > 0 ? new FirstStart(folder, world, (name) => this.#restart(name)) : undefined;
  }

  /** The time of a report for which the commands have not waited. */
  get lateReportMs(): number | undefined {
    return this.#report?.isLate ? this.#report.atMs : undefined;
  }

  /** The time that they get for a restart, and for the timeout of a call whose connection is half open. */
  get startMs(): number {
    const timeoutsMs = this.#world.halfOpen?.().map((it) => (it.isClient ? patienceMsFor(it, this.#folder) : 0)) ?? [];
    return (this.#report?.atMs ?? 0) + this.#folder.startMs + Math.max(0, ...timeoutsMs);
  }

  /** A state of the services that can explain a failure now, with its remedy. */
  get likelyCause(): string | undefined {
    const [down] = this.#down;
    if (down === undefined) return halfOpenRemedyOf(this.#world.halfOpen?.() ?? []);
    const remedy = this.isJob(down)
      ? "give it `restart: on-failure`, or let a service wait for its successful end"
      : restartRemedyOf(down);
    return `${down} has exited, and Docker leaves it down; ${remedy}`;
  }

  /** What its containers leave out. */
  get untested(): Untested[] {
    const ended = victimsOf(this.#folder).filter((name) => this.#final.has(name) && name !== this.#finished);
    return [
      ...ended.map(untestedOfFinal),
      ...Array.from(this.#firstStart?.unchecked ?? [], untestedOfHealth),
      ...this.#policy.untested.values(),
      ...untestedOfSharing(this.#folder),
    ];
  }

  /** Whether a health check runs after the faults. */
  get isProbing(): boolean {
    return this.#watches.some(({ isProbing }) => isProbing);
  }

  /** Whether that container runs only once, and so gets no faults. */
  isJob(name: string): boolean {
    return this.#jobs.has(name);
  }

  /** Whether that service stays down. */
  hasFinished(name: string): boolean {
    if (this.#final.has(name) || this.#down.has(name)) return true;
    return this.#firstStart?.stateOf(name) === "done";
  }

  /** False while that service waits for another, and after it has done its work. */
  mayRun(name: string): boolean {
    const state = this.#firstStart?.stateOf(name);
    return state !== "waiting" && state !== "done" && !this.#final.has(name) && !this.#down.has(name);
  }

  noteReport(name: string): void {
    this.#report ??= { name, atMs: this.#world.nowMs(), isLate: this.#haveStarted };
    if (!this.#isSetUp) this.#firstStart?.noteReport(name);
    this.#world.onSetupReport();
  }

  noteFault(fault: Fault): void {
    this.#policy.noteFault(fault);
  }

  /** @param onLost runs if a service stays down that should keep running */
  noteEnd(end: ServiceEnd, hasFaults = false, onLost?: () => void): void {
    const { name } = end;
    if (!this.#haveStarted && name === this.#report?.name && this.#folder.services.length > 1) this.#finished = name;
    const manager = this.#isSetUp ? undefined : this.#firstStart;
    const isDone = this.#hasDoneItsWork(end, hasFaults);
    manager?.noteEnd(end, isDone || (name === this.#finished && isSuccess(end.status)));
    if (isDone) this.#final.add(name);
    if (isDone && !this.#jobs.has(name)) (hasFaults ? this.#down : this.#jobs).add(name);
    if (isDone)
      this.#world.onFirstEnd?.(
        `the service ${name} has ended with exit code 0, so it stays down and gets no more faults`,
      );
    if (this.hasFinished(name)) return;
    if (manager !== undefined) this.#policy.noteEarlyExit(end);
    else if (this.#policy.leavesDown(end)) {
      if (!this.isJob(name)) onLost?.();
      this.#down.add(name);
      return;
    }
    if (!this.#lastEnds.has(name)) this.#world.onFirstEnd?.(firstEndText(end));
    this.#lastEnds.set(name, end);
    if (manager !== undefined) return;
    if (this.#isSetUp && !hasFaults && !isSuccess(end.status)) this.calmFailures.set(name, end);
    this.#ends.push(end);
    this.#world.later(this.#pauseMsAfter(end), () => {
      // If a repair has started it meanwhile, its next end has its own pause.
      if (this.#lastEnds.get(name) === end) this.#restart(name);
    });
  }

  #hasDoneItsWork(end: ServiceEnd, hasFaults: boolean): boolean {
    const { container, isTask } = this.#folder.services.find(({ name }) => name === end.name) ?? {};
    if (isTask || container === undefined) return false;
    if (this.isJob(end.name)) return isSuccess(end.status);
    // A job often copies the keys of a server.
    const hasUnusedPorts = !hasFaults && !end.hasListened;
    return isFinal(end, hasUnusedPorts ? { ...container, hasPorts: false } : container, hasFaults);
  }

  /** A driver may wait ten minutes for a broken service, and a start in each second would be costly. */
  #pauseMsAfter({ name, status, hasListened }: ServiceEnd): number {
    const [nowMs, last] = [this.#world.nowMs(), this.#loops.get(name)];
    const goesOn =
      last !== undefined && (hasListened || !isSuccess(status)) && nowMs < last.dueMs + this.#folder.startMs;
    const failures = goesOn ? last.failures + 1 : 1;
    const pauseMs = failures > restartsMax ? pauseMsMax : restartMs;
    this.#loops.set(name, { failures, dueMs: nowMs + pauseMs });
    return pauseMs;
  }

  /** Waits for a report. If none comes within `setupMs`, it waits until the services stay up. */
  *awaitStart(setupMs = 0): Work<readonly StartProblem[]> {
    const problems = this.#firstStart ? yield* this.#firstStart.awaitStart(setupMs) : [];
    this.#haveStarted = true;
    return problems;
  }

  /** Follows `first_`, and waits until the drivers may begin. */
  *awaitRest(): Work<readonly StartProblem[]> {
    const problems = this.#firstStart ? yield* this.#firstStart.awaitRest() : [];
    this.#isSetUp = true;
    return problems;
  }

  #restart(target: string): void {
    this.#world.launch(this.#makeFault({ fault: "restart", target }));
  }

  /** A service need not report again after a fault, so it gets the time that its first start has taken. */
  *awaitRecovery(): Work<readonly StartProblem[]> {
    if (this.#report !== undefined) yield* sleep(this.#world.later, this.#report.atMs);
    yield* this.#awaitTimeouts();
    const healthy = new Set<string>();
    // A service may end until another one is healthy, so each newly healthy one gives it further starts.
    for (let known = -1; known < healthy.size;) {
      known = healthy.size;
      // A service in a long pause would seem to stay up.
      for (const [name, { dueMs }] of this.#loops) if (dueMs > this.#world.nowMs() + restartMs) this.#restart(name);
      this.#loops.clear();
      this.#ends = [];
      yield* this.#stayUp();
      const unhealthy = yield* this.#awaitHealth();
      if (unhealthy.length > 0 || this.#looping.length === 0) return [...this.#looping, ...unhealthy];
      for (const { name, isHealthy } of this.#watches) if (isHealthy) healthy.add(name);
    }
    return this.#looping;
  }

  *#awaitTimeouts(): Work {
    const world = this.#world;
    const isDue = () =>
      world.halfOpen?.().some((it) => it.isOpen && world.nowMs() < it.sinceMs + patienceMsFor(it, this.#folder));
    while (isDue()) yield* sleep(world.later, restartMs);
  }

  /** A recovery may take longer than a first start, so an unhealthy container gets as much time as a check. */
  *#awaitHealth(): Work<readonly StartProblem[]> {
    const world = this.#world;
    const untilMs = world.nowMs() + this.#folder.commandMs;
    this.#watches = this.#folder.services.flatMap(({ name, container }) =>
      container?.healthCheck && this.mayRun(name) && !this.#firstStart?.unchecked.has(name)
        ? new HealthWatch(name, container.healthCheck, world, { isNew: false })
        : [],
    );
    const open = () =>
      this.#watches.filter((it) => !it.isHealthy && this.#looping.every(({ name }) => name !== it.name));
    while (open().some(({ problem }) => !problem || world.nowMs() < untilMs)) yield* sleep(world.later, restartMs);
    for (const watch of this.#watches) watch.end();
    return open().flatMap(({ problem }) => problem ?? []);
  }

  /** Waits until no service has ended for `startMs`. */
  *#stayUp(): Work<readonly ServiceEnd[]> {
    const { services, startMs } = this.#folder;
    for (let seen = -1; services.length > 0 && seen < this.#ends.length && this.#looping.length === 0;) {
      seen = this.#ends.length;
      yield* sleep(this.#world.later, startMs + restartMs);
    }
    return this.#looping;
  }

  get #looping(): readonly ServiceEnd[] {
    return this.#folder.services.flatMap(
      ({ name }) => this.#ends.filter((end) => end.name === name)[restartsMax] ?? [],
    );
  }
}
