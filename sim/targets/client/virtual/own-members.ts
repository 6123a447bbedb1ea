/*
 * Faultline's own members for a program in virtual time.
 */
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { type ProgramCluster, progressClient } from "../../../../scenarios/targets/client/program-cluster.ts";
import type { RunResult } from "../../../../scenarios/verdict/run-result.ts";
import { type Release, SimulatedTransport } from "../../../scopes/cluster/clients/simulated-transport.ts";
import { resultOf } from "../../../scopes/cluster/runner.ts";
import { World } from "../../../scopes/cluster/world.ts";
import type { VirtualMembers } from "./members.ts";

/** Links of the program's clients are numbered from here; planned clients have small numbers. */
const firstLink = 1_000_000;

export class OwnMembers implements VirtualMembers {
  readonly members: readonly string[];
  readonly recorder: World["recorder"];
  readonly startMs: number;
  readonly #plan: Plan;
  readonly #world: World;
  readonly #release: Release;
  readonly #startedMs = performance.now();
  #links = firstLink;
  /** Passes the result of the world's last event to its client. */
  #deliver: (() => void) | undefined;

  /** Returns when all members serve. */
  constructor(plan: Plan, release: Release) {
    const world = new World({ ...plan, faults: [] });
    while (!world.isOver && !world.hosts.every(({ hasPublished }) => hasPublished)) world.stepEvent();
    world.startOperator();
    this.#plan = plan;
    this.#world = world;
    this.#release = release;
    this.members = world.hosts.map(({ name }) => name);
    this.recorder = world.recorder;
    this.startMs = this.nowMs();
  }

  readonly nowMs = (): number => Math.floor(this.#world.timeUs / 1_000);
  readonly servesClients = (member: number): boolean => this.#world.hosts[member]?.servesClients === true;
  readonly isPaused = (member: number): boolean => this.#world.hosts[member]?.paused === true;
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

  get nowUs(): number {
    return this.#world.timeUs - this.startMs * 1_000;
  }

  get nextUs(): number {
    return (this.#world.schedule.nextTimeUs ?? Number.POSITIVE_INFINITY) - this.startMs * 1_000;
  }

  get problem(): string | undefined {
    return this.#world.isOver ? `${this.#world.broken?.text}` : undefined;
  }

  step(): (() => void) | undefined {
    this.#deliver = undefined;
    this.#world.stepEvent();
    return this.#deliver;
  }

  moveTo(timeUs: number): void {
    this.#world.timeUs = Math.max(this.#world.timeUs, this.startMs * 1_000 + Math.floor(timeUs));
  }

  interrupted(): undefined {
    return undefined;
  }

  finish(): RunResult {
    const world = this.#world;
    if (!world.isOver) {
      world.endFaults();
      world.startClient(progressClient(this, this.#plan));
      world.run();
    }
    // As in a drill, time 0 of the history is the moment at which all members serve.
    const { history } = world.recorder;
    for (const [position, event] of history.entries()) {
      if (event.type !== "meta") history[position] = { ...event, atMs: Math.max(0, event.atMs - this.startMs) };
    }
    return { ...resultOf(world, { startedMs: this.#startedMs }), simulatedMs: this.nowMs() - this.startMs };
  }
}
