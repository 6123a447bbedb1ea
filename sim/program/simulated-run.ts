/*
 * Runs a program against a simulated cluster. The program's clock and the cluster's schedule advance together: time
 * moves only while the program waits for a timer or a reply.
 */

import { type ProgramCluster, progressClient } from "../../scenarios/program/program-cluster.ts";
import type { TrialResult } from "../../scenarios/program/trial.ts";
import { type Release, SimulatedTransport } from "../cluster/clients/simulated-transport.ts";
import { resultOf, worldOf } from "../cluster/runner.ts";
import type { World } from "../cluster/world.ts";
import { processView } from "./process/incarnation.ts";
import { ownTimers } from "./process/owned-timers.ts";
import { ProgramRun, type Trial } from "./run-program.ts";
import { detectEscapes } from "./sandbox/escapes.ts";
import { ThreadPool } from "./sandbox/thread-pool.ts";
import { Turns } from "./sandbox/turns.ts";
import { VirtualTime } from "./sandbox/virtual-time.ts";

/** Links of the program's clients are numbered from here; planned clients have small numbers. */
const firstLink = 1_000_000;

/** Starts the cluster, runs the program, heals the cluster, and checks the history. */
export async function runSimulated<Result>(trial: Trial<Result>, release: Release): Promise<TrialResult<Result>> {
  const startedMs = performance.now();
  const world = worldOf({ ...trial.plan, faults: [] });
  while (!world.isOver && !world.hosts.every(({ hasPublished }) => hasPublished)) world.stepEvent();
  world.startOperator();
  const cluster = new SimulatedCluster(world, release);
  const run = await cluster.drive(trial);
  if (!world.isOver) {
    world.endFaults();
    world.startClient(progressClient(cluster, trial.plan));
    world.run();
  }
  // As in a drill, time 0 of the history is the moment at which all members serve.
  const { history } = world.recorder;
  for (const [position, event] of history.entries()) {
    if (event.type !== "meta") history[position] = { ...event, atMs: Math.max(0, event.atMs - cluster.startMs) };
  }
  const simulatedMs = cluster.nowMs() - cluster.startMs;
  return run.resultWith({ ...resultOf(world, { startedMs }), simulatedMs });
}

class SimulatedCluster implements ProgramCluster {
  readonly members: readonly string[];
  readonly recorder: World["recorder"];
  readonly startMs: number;
  readonly #world: World;
  readonly #release: Release;
  #links = firstLink;
  /** Passes the result of the world's last event to its client. */
  #deliver: (() => void) | undefined;

  constructor(world: World, release: Release) {
    this.#world = world;
    this.#release = release;
    this.members = world.hosts.map(({ name }) => name);
    this.recorder = world.recorder;
    this.startMs = this.nowMs();
  }

  readonly nowMs = (): number => Math.floor(this.#world.timeUs / 1_000);
  readonly servesClients = (member: number): boolean => this.#world.hosts[member]?.servesClients === true;
  readonly makeFault: ProgramCluster["makeFault"] = (fault, salt) => this.#world.makeFault(fault, salt);
  readonly connect: ProgramCluster["connect"] = (caller) =>
    new SimulatedTransport({
      world: this.#world,
      link: this.#links++,
      release: this.#release,
      user: caller === "operator" ? "root" : undefined,
      onResult: (deliver) => {
        this.#deliver = deliver;
      },
    }).open;

  /** Runs the program to its end in virtual time. */
  async drive<Result>(trial: Trial<Result>): Promise<ProgramRun<Result>> {
    const run: ProgramRun<Result> = new ProgramRun(trial, this, () => [ownTimers(time.timers)]);
    const [turns, pool] = [new Turns(), new ThreadPool()];
    await turns.next();
    const time = new VirtualTime(trial.plan.seed, processView, run.fail);
    const stopDetecting = detectEscapes(run.fail, turns.isInTurn, (type, resource) => pool.adopt(type, resource));
    try {
      run.start();
      for (;;) {
        await turns.next();
        if (pool.isBusy) {
          await pool.untilIdle();
          continue;
        }
        run.checkInvariants();
        if (run.isOver) return run;
        this.#advance(time, run.fail);
      }
    } finally {
      stopDetecting();
      run.close();
      time.restore();
    }
  }

  /** Runs the cluster until a result reaches a client or the program's next timer is due; then runs that timer. */
  #advance(time: VirtualTime, fail: (error: unknown) => void): void {
    const world = this.#world;
    const timerUs = (this.startMs + time.nextTimerMs) * 1_000;
    while (this.#deliver === undefined && !world.isOver && (world.schedule.nextTimeUs ?? timerUs) < timerUs) {
      world.stepEvent();
    }
    const deliver = this.#deliver;
    this.#deliver = undefined;
    if (world.isOver) fail(new Error(`the simulated cluster failed: ${world.broken?.text}`));
    else if (deliver === undefined) {
      world.timeUs = Math.max(world.timeUs, timerUs);
      time.runNextTimer();
    } else {
      time.moveTo(this.nowMs() - this.startMs);
      deliver();
    }
  }
}
