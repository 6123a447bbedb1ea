/*
 * Stock etcd members for a program in virtual time.
 */

import { assert } from "../../../../core/index.ts";
import { callsByPath } from "../../../../core/wire/calls.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { GrpcClient } from "../../../../scenarios/run/clients/grpc-client.ts";
import { launch } from "../../../../scenarios/run/work.ts";
import { okStatus, statusOfFailure, type Transport } from "../../../../scenarios/targets/client/calls/transport.ts";
import { type ProgramCluster, progressClient } from "../../../../scenarios/targets/client/program-cluster.ts";
import type { RunResult } from "../../../../scenarios/verdict/run-result.ts";
import { nsPerUs } from "../../../machine/timeline.ts";
import { advance } from "../../../machine/watchdog.ts";
import { resultOfWorld } from "../../../world/result.ts";
import { GuestWorld } from "../../../world/world.ts";
import { type EtcdServer, etcd } from "../../etcd/server.ts";
import type { VirtualMembers } from "./members.ts";

export class EtcdMembers implements VirtualMembers {
  readonly members: readonly string[];
  readonly recorder: GuestWorld["run"]["recorder"];
  readonly startMs = 0;
  readonly #world: GuestWorld<EtcdServer>;
  readonly #startUs: number;
  readonly #startedMs = performance.now();
  /** What the last event has for the clients. */
  readonly #deliveries: (() => void)[] = [];

  /** Returns when all members serve. @param plan names their builds */
  constructor(plan: Plan) {
    const world = new GuestWorld({ ...plan, faults: [] }, etcd);
    let isServing = false;
    world.start(() => {
      isServing = true;
    });
    const obstacle = advance({ step: () => !isServing && world.step(), interrupted: () => world.interrupted() });
    world.obstacle ??= obstacle;
    world.run.recorder.record({ type: "phase", atMs: 0, phase: "safety" });
    this.#world = world;
    this.#startUs = world.timeline.nowNs / nsPerUs;
    this.members = world.server.nodes.map(({ name }) => name);
    this.recorder = world.run.recorder;
  }

  readonly nowMs = (): number => this.#world.nowMs();
  readonly isPaused = (member: number): boolean => this.#world.server.nodes[member]?.process?.isPaused === true;
  readonly makeFault: ProgramCluster["makeFault"] = (fault) => launch(this.#world.run.makeFault(fault));

  readonly servesClients = (position: number): boolean => {
    const member = this.#world.server.nodes[position];
    return member?.membership === "now" && !member.isLearner;
  };

  readonly connect = (): Transport => {
    const clients = this.#world.server.nodes.map((member) => new GrpcClient(this.#world.server.connectionTo(member)));
    return ({ member, path, requireLeader, token }, listener) => {
      const client = clients[member];
      assert(client !== undefined, "a call goes to a member of the cluster", member);
      let isOpen = true;
      const deliver = (work: () => void): void => void this.#deliveries.push(() => isOpen && work());
      const isUnary = callsByPath.get(path)?.kind !== "stream";
      const call = client.openBytes(
        { path, isUnary },
        { requireLeader, ...(token === undefined ? undefined : { token }) },
        {
          message: (bytes) => deliver(() => listener.message(bytes, () => {})),
          ended: (failure) => deliver(() => listener.end(failure === undefined ? okStatus : statusOfFailure(failure))),
        },
      );
      const cancel = (): void => {
        isOpen = false;
        call.cancel();
      };
      return { send: call.send, halfClose: () => isOpen && call.halfClose(), cancel };
    };
  };

  get nowUs(): number {
    return this.#world.timeline.nowMs * 1_000 - this.#startUs;
  }

  get nextUs(): number {
    return this.#world.timeline.nextUs - this.#startUs;
  }

  get problem(): string | undefined {
    return this.#world.obstacle;
  }

  step(): (() => void) | undefined {
    this.#world.step();
    if (this.#deliveries.length === 0) return undefined;
    return () => {
      for (const deliver of this.#deliveries.splice(0)) deliver();
    };
  }

  moveTo(timeUs: number): void {
    this.#world.timeline.moveTo(this.#startUs + timeUs);
  }

  interrupted(): string | undefined {
    return this.#world.interrupted();
  }

  finish(): RunResult {
    const world = this.#world;
    const { plan } = world;
    try {
      if (world.obstacle === undefined) {
        // These members have no users, and would refuse the token of root.
        const { user: _root, ...writer } = progressClient(this, plan);
        world.carryOut({ ...plan, clients: [writer], phases: { ...plan.phases, safetyMs: 0 } });
        const obstacle = advance(world);
        world.obstacle ??= obstacle;
      }
      return { ...resultOfWorld(world), wallMs: Math.round(performance.now() - this.#startedMs) };
    } finally {
      world.close();
    }
  }
}
