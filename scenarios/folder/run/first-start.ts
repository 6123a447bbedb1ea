/*
 * Starts the services of a run in their order, and tells one that is broken from one that waits for another.
 *
 * Both kinds end again and again with the same message. A start is costly and a simulated wait is cheap, so the pause
 * doubles after each equal end. Six starts then cover half a minute.
 */

import { assert } from "../../../core/index.ts";
import { isSuccess } from "../../drive/exit.ts";
import { sleep, type Work } from "../../drive/work.ts";
import type { Dependency, Service, TestFolder } from "../folder.ts";
import { complaintsIn } from "./complaints.ts";
import { restartMs } from "./point-faults.ts";
import type { FolderWorld } from "./port.ts";
import { pauseMsMax, restartsMax, type ServiceEnd, type StartProblem } from "./service-ends.ts";

const equalEndsMax = 6;

interface Progress {
  readonly service: Service;
  state: "waiting" | "running" | "down" | "done";
  /** Of its last start. A task that is done has the time of its end. */
  sinceMs: number;
  hasReported: boolean;
  readonly ends: (ServiceEnd & { readonly identity: string; readonly atMs: number; readonly ranMs: number })[];
}

/** It manages the services until the drivers begin. */
export class FirstStart {
  readonly #folder: TestFolder;
  readonly #world: Pick<FolderWorld, "nowMs" | "later" | "runService">;
  readonly #restart: (name: string) => void;
  readonly #all: readonly Progress[];

  constructor(
    folder: TestFolder,
    world: Pick<FolderWorld, "nowMs" | "later" | "runService">,
    restart: (name: string) => void,
  ) {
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

  /** @param isReporter its only job was to report the set-up */
  noteEnd(end: ServiceEnd, isReporter: boolean): void {
    const { nowMs, later } = this.#world;
    const progress = this.#progressOf(end.name);
    if (progress.service.isTask ? isSuccess(end.status) : isReporter) {
      progress.state = "done";
      progress.sinceMs = nowMs();
      later(0, () => this.#goOn());
      return;
    }
    const identity = complaintsIn(end.log)[0]?.identity ?? "";
    const count = progress.ends.push({ ...end, identity, atMs: nowMs(), ranMs: nowMs() - progress.sinceMs });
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
    const isCovered = ({ service }: Progress): boolean => isReported() && !service.isTask && !service.after;
    const mayReport = (): boolean => !isReported() && nowMs() < setupMs;
    const problems = yield* this.#until((it) => !mayReport() && (isCovered(it) || this.#isUp(it)), mayReport);
    if (problems.length === 0) yield* sleep(later, restartMs);
    return problems;
  }

  /** After a report, a service may have waited for `first_`. Waits until each one that has ever ended stays up. */
  awaitRest(): Work<readonly StartProblem[]> {
    this.#goOn();
    const hasStayedUp = ({ ends }: Progress): boolean => ends.every(({ ranMs }) => ranMs > this.#folder.startMs);
    return this.#until((it) => hasStayedUp(it) || this.#isUp(it));
  }

  *#until(isReady: (progress: Progress) => boolean, mayReport = () => false): Work<readonly StartProblem[]> {
    while (!this.#all.every(isReady)) {
      const problems = this.#problems(mayReport() && this.#all.some(({ state }) => state === "running"));
      if (problems.length > 0) return problems;
      yield* sleep(this.#world.later, restartMs);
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
      until === "done" ? this.stateOf(name) === "done" : this.#isUp(this.#progressOf(name));
    for (const it of this.#all) if (it.state === "waiting" && it.service.after?.every(isMet)) this.#start(it);
  }

  #start(progress: Progress): void {
    const isFirst = progress.state === "waiting";
    progress.state = "running";
    progress.sinceMs = this.#world.nowMs();
    if (isFirst) this.#world.runService(progress.service.name);
    else this.#restart(progress.service.name);
  }

  #isUp({ service, state, sinceMs, hasReported, ends }: Progress): boolean {
    if (state !== "running" || service.isTask) return state === "done";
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
