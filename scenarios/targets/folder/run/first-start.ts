/*
 * Starts the services of a run in their order, and tells one that is broken from one that waits for another.
 *
 * Both kinds end again and again with the same message. A start is costly and a simulated wait is cheap, so the pause
 * doubles after each equal end. Six starts then cover half a minute.
 */

import { assert } from "../../../../core/index.ts";
import { isSuccess } from "../../../run/exit.ts";
import { sleep, type Work } from "../../../run/work.ts";
import { commandsOf, type Dependency, looksIdle, type Service, type TestFolder } from "../folder.ts";
import { complaintsIn } from "./complaints.ts";
import { HealthWatch } from "./health.ts";
import { restartMs } from "./outages.ts";
import type { FolderWorld } from "./port.ts";
import { pauseMsMax, restartsMax, type ServiceEnd, type StartProblem, type Unhealthy } from "./service-ends.ts";

const equalEndsMax = 6;
/** An unhealthy container for which no other one waits gets this time, because Docker sets it no limit. */
const unhealthyMsMax = 60_000;

type StartWorld = Pick<FolderWorld, "nowMs" | "later" | "runService" | "startHealthCheck">;

interface Progress {
  readonly service: Service;
  state: "waiting" | "running" | "down" | "done";
  /** Of its last start. A task that is done has the time of its end. */
  sinceMs: number;
  hasReported: boolean;
  /** Of its last start, if it has a health check. */
  health?: HealthWatch | undefined;
  readonly ends: (ServiceEnd & { readonly identity: string; readonly atMs: number; readonly ranMs: number })[];
}

/** It manages the services until the drivers begin. */
export class FirstStart {
  /** The services whose inherited health check it has dropped. */
  readonly unchecked = new Set<string>();
  readonly #folder: TestFolder;
  readonly #world: StartWorld;
  readonly #restart: (name: string) => void;
  readonly #all: readonly Progress[];
  /** The time at which the last container has stopped waiting for others. */
  #lastBeginMs = 0;

  constructor(folder: TestFolder, world: StartWorld, restart: (name: string) => void) {
    this.#folder = folder;
    this.#world = world;
    this.#restart = restart;
    this.#all = folder.services.map((service) => ({
      service,
      state: service.after === undefined ? "running" : "waiting",
      sinceMs: 0,
      hasReported: false,
      ends: [],
    }));
  }

  stateOf(name: string): Progress["state"] {
    return this.#progressOf(name).state;
  }

  /** That service has written `antithesis_setup`. */
  noteReport(name: string): void {
    const progress = this.#progressOf(name);
    if (!progress.hasReported) this.#world.later(0, () => this.#goOn());
    progress.hasReported = true;
  }

  /** @param isDone it is no task, but has done its only job */
  noteEnd(end: ServiceEnd, isDone: boolean): void {
    const { nowMs, later } = this.#world;
    const progress = this.#progressOf(end.name);
    progress.health?.end();
    if (progress.service.isTask ? isSuccess(end.status) : isDone) {
      progress.state = "done";
      progress.sinceMs = nowMs();
      later(0, () => this.#goOn());
      return;
    }
    const identity = complaintsIn(end.log)[0]?.identity ?? "";
    const count = progress.ends.push({
      ...end,
      firstLog: progress.ends[0]?.log,
      identity,
      atMs: nowMs(),
      ranMs: nowMs() - progress.sinceMs,
    });
    progress.state = "down";
    // Such a line polls the other services, and the commands should begin soon after they are ready.
    const isProbe = progress.service.line.includes("antithesis_setup");
    later(isProbe ? restartMs : Math.min(pauseMsMax, restartMs * 2 ** (equalEndsOf(progress) - 1)), () => {
      if (progress.state === "down" && progress.ends.length === count) this.#start(progress);
    });
  }

  /** Waits until `first_` may run. @param setupMs the longest wait for a report */
  *awaitStart(setupMs: number): Work<readonly StartProblem[]> {
    const { nowMs, later } = this.#world;
    const isReported = (): boolean => this.#all.some(({ hasReported }) => hasReported);
    // A report may come from a service that knows nothing of the tasks, or of the services that wait for it.
    // An unhealthy container may be waiting for `first_`.
    const hasFirst = commandsOf(this.#folder, "first").length > 0;
    const isCovered = ({ service, health }: Progress): boolean =>
      health ? hasFirst && health.problem !== undefined : isReported() && !service.isTask && !service.after;
    for (const progress of this.#all) if (progress.state === "running") this.#watchHealth(progress);
    const mayReport = (): boolean => !isReported() && nowMs() < this.#lastBeginMs + setupMs;
    const problems = yield* this.#until((it) => !mayReport() && (isCovered(it) || this.#isUp(it)), mayReport);
    if (problems.length === 0) yield* sleep(later, restartMs);
    return problems;
  }

  /** After a report, a service may have waited for `first_`. Waits until each one that has ever ended stays up. */
  awaitRest(): Work<readonly StartProblem[]> {
    this.#goOn();
    const hasStayedUp = ({ ends }: Progress): boolean => ends.every(({ ranMs }) => ranMs > this.#folder.startMs);
    return this.#until((it) => (it.health === undefined && hasStayedUp(it)) || this.#isUp(it));
  }

  *#until(isReady: (progress: Progress) => boolean, mayReport = () => false): Work<readonly StartProblem[]> {
    const fromMs = this.#world.nowMs();
    while (!this.#all.every(isReady)) {
      const unhealthy = this.#unhealthy(fromMs);
      // A service that is down is the likely cause.
      const ends = this.#all.flatMap((it) => (it.state === "down" && it.ends.length > 1 ? it.ends.slice(-1) : []));
      if (unhealthy.length > 0) return [...ends, ...unhealthy];
      const problems = this.#problems(mayReport() && this.#all.some(({ state }) => state === "running"));
      if (problems.length > 0) return problems;
      yield* sleep(this.#world.later, restartMs);
      this.#dropUnfitChecks(fromMs);
      this.#startWaiting();
    }
    return [];
  }

  /** A service that is down may have waited for what has just happened. */
  #goOn(): void {
    for (const progress of this.#all) if (progress.state === "down") this.#start(progress);
    this.#startWaiting();
  }

  #startWaiting(): void {
    const isMet = ({ name, until }: Dependency): boolean =>
      until === "started" ? this.stateOf(name) !== "waiting" : this.#isUp(this.#progressOf(name));
    for (const it of this.#all) if (it.state === "waiting" && it.service.after?.every(isMet)) this.#start(it);
  }

  #start(progress: Progress): void {
    const isFirst = progress.state === "waiting";
    progress.state = "running";
    progress.sinceMs = this.#world.nowMs();
    if (isFirst) this.#world.runService(progress.service.name);
    else this.#restart(progress.service.name);
    if (isFirst && progress.service.container) this.#lastBeginMs = progress.sinceMs;
    this.#watchHealth(progress);
  }

  #watchHealth(progress: Progress): void {
    const { name, container, isTask } = progress.service;
    if (container?.healthCheck && !isTask && !this.unchecked.has(name))
      progress.health = new HealthWatch(name, container.healthCheck, this.#world, { isNew: true });
  }

  /** A worker or a client often has the image of a server. Docker ignores its health, unless a service waits for it. */
  #dropUnfitChecks(fromMs: number): void {
    const late = this.#unhealthy(fromMs).map(({ unhealthy }) => unhealthy);
    for (const progress of this.#all) {
      const [{ name, container }, { health }] = [progress.service, progress];
      if (!health || !container?.healthCheck?.isInherited || this.#isHealthAwaited(name)) continue;
      if (health.isHealthy || !(late.includes(name) || looksIdle(container))) continue;
      health.end();
      progress.health = undefined;
      this.unchecked.add(name);
    }
  }

  #isHealthAwaited(name: string): boolean {
    return this.#all.some(
      ({ state, service }) =>
        state === "waiting" && service.after?.some((it) => it.name === name && it.until === "healthy"),
    );
  }

  /** Docker gives up at once if another container waits for an unhealthy one. @param fromMs the start of this wait */
  #unhealthy(fromMs: number): Unhealthy[] {
    const nowMs = this.#world.nowMs();
    const tasks = this.#all.filter(({ service }) => service.isTask);
    const taskMs = tasks.map(({ state, sinceMs }) => (state === "running" ? nowMs : state === "done" ? sinceMs : 0));
    const patientUntilMs = Math.max(fromMs, this.#lastBeginMs, ...taskMs) + unhealthyMsMax;
    return this.#all.flatMap(({ service, state, sinceMs, health }) => {
      const isLate = nowMs >= (this.#isHealthAwaited(service.name) ? sinceMs : patientUntilMs) + this.#folder.startMs;
      return (state === "running" && isLate && health?.problem) || [];
    });
  }

  #isUp({ service, state, sinceMs, hasReported, ends, health }: Progress): boolean {
    if (state !== "running" || service.isTask) return state === "done";
    // A container that has failed before must also stay up.
    if (health !== undefined && (!health.isHealthy || ends.length === 0)) return health.isHealthy;
    return (hasReported && ends.length === 0) || this.#world.nowMs() >= sinceMs + this.#folder.startMs;
  }

  /** Empty while a further start may succeed. If c waits for b, and b for a, then c gets a start after b has come up. */
  #problems(mayReport: boolean): readonly StartProblem[] {
    const { startMs, commandMs } = this.#folder;
    const tasks = this.#all.filter(({ service, state }) => service.isTask && state === "running");
    const hanging = tasks.filter(({ sinceMs }) => this.#world.nowMs() > sinceMs + commandMs);
    const failing = this.#all.filter((it) => it.state === "down" && hasHadItsTime(it, startMs));
    const triedMs = Math.min(...failing.map(({ sinceMs }) => sinceMs));
    const isSettled = (it: Progress): boolean =>
      failing.includes(it) || it.state === "waiting" || (this.#isUp(it) && it.sinceMs + startMs <= triedMs);
    const doneMs = Math.max(...this.#all.map(({ state, sinceMs }) => (state === "done" ? sinceMs : 0)));
    // Several broken services may never be down at the same time.
    const isEndless =
      tasks.length === 0 && failing.some(({ ends }) => ends.filter(({ atMs }) => atMs >= doneMs).length > restartsMax);
    if (hanging.length === 0 && (mayReport || !(isEndless || this.#all.every(isSettled)))) return [];
    return [
      ...failing.flatMap(({ ends }) => ends.slice(-1)),
      ...hanging.map(({ service }) => ({ task: service.name })),
    ];
  }

  #progressOf(name: string): Progress {
    const progress = this.#all.find(({ service }) => service.name === name);
    assert(progress !== undefined, "the folder has each service of its run", name);
    return progress;
  }
}

/** The number of its last ends that have the same message. */
const equalEndsOf = ({ ends }: Progress): number =>
  ends.length - 1 - ends.findLastIndex(({ identity }) => identity !== ends.at(-1)?.identity);

/** A service gets at least the time that `restartsMax` starts with short pauses would take. */
function hasHadItsTime(progress: Progress, startMs: number): boolean {
  const { ends } = progress;
  const [first, last] = [ends[0], ends.at(-1)];
  if (first === undefined || last === undefined || last.atMs < startMs) return false;
  const isLate = last.atMs - first.atMs >= restartsMax * (restartMs + last.ranMs);
  return ends.length > restartsMax || (isLate && equalEndsOf(progress) >= equalEndsMax);
}
