/*
 * The members and the Go programs of one run. Each side has its own schedule, and the earlier event runs first.
 */
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { MembersFailed, RunStopped } from "../../../../scenarios/targets/client/run-errors.ts";
import type { RunResult } from "../../../../scenarios/verdict/run-result.ts";
import { Guests } from "../../../go/client/guests.ts";
import { hashOf } from "../../../go/compile/cache.ts";
import type { Release } from "../../../scopes/cluster/clients/simulated-transport.ts";
import { EtcdMembers } from "./etcd-members.ts";
import type { VirtualMembers } from "./members.ts";
import { OwnMembers } from "./own-members.ts";

export class Stage {
  readonly cluster: VirtualMembers;
  readonly #seed: number;
  #guests: Guests | undefined;

  /** Returns when all members serve. They are Faultline's, unless the plan names builds of etcd. */
  constructor(plan: Plan, release: Release) {
    this.cluster = plan.target.kind === "etcd" ? new EtcdMembers(plan) : new OwnMembers(plan, release);
    this.#seed = plan.seed;
  }

  /** A run without Go programs pays nothing for them. */
  get guests(): Guests {
    if (this.#guests === undefined) {
      this.#guests = new Guests({ seed: this.#seed, members: this.cluster.members });
      this.#guests.timeline.moveTo(this.cluster.nowUs);
    }
    return this.#guests;
  }

  /** Undefined while the run can go on. */
  get stop(): RunStopped | undefined {
    const [ofMembers, ofGuests] = [this.cluster.problem, this.#guests?.problem];
    if (ofMembers !== undefined) return new MembersFailed(`the simulated cluster failed: ${ofMembers}`);
    return ofGuests === undefined ? undefined : new RunStopped(ofGuests);
  }

  /** Counts from the time at which all members served. */
  get nextUs(): number {
    return Math.min(this.cluster.nextUs, this.#guests?.timeline.nextUs ?? Number.POSITIVE_INFINITY);
  }

  /** Moves to the next event. If it runs code of the program, returns it instead of running it. */
  step(): (() => void) | undefined {
    const guests = this.#guests;
    if (guests === undefined) return this.cluster.step();
    const { nextUs } = this;
    this.moveTo(nextUs);
    return this.cluster.nextUs === nextUs ? this.cluster.step() : guests.step;
  }

  /** No event may be due before that time. */
  moveTo(timeUs: number): void {
    this.cluster.moveTo(timeUs);
    this.#guests?.timeline.moveTo(timeUs);
  }

  /** Ends the Go programs, heals the cluster, and checks the history. `judgeTrial` gives the final verdict. */
  finish(): RunResult {
    const guests = this.#guests;
    guests?.close();
    const run = this.cluster.finish();
    if (guests === undefined) return run;
    const untested = [...(run.untested ?? []), ...guests.untested, ...guests.assertions.untested];
    const { digest, events } = guests.timeline;
    const checks = [...run.checks, ...guests.assertions.checks];
    return { ...run, checks, digest: hashOf(`${run.digest} ${digest}`), events: (run.events ?? 0) + events, untested };
  }
}
