/*
 * The cluster that a program under test runs against, as both worlds provide it.
 */
import type { Fault } from "../../plan/faults/faults.ts";
import type { Plan, PlannedClient } from "../../plan/plan.ts";
import type { Recorder } from "../../run/session/recorder.ts";
import type { Transport } from "./calls/transport.ts";

/** The members that a program under test runs against, simulated or real. */
export interface ProgramCluster {
  readonly members: readonly string[];
  readonly recorder: Recorder;
  /** The time of the history. */
  nowMs(): number;
  /** False for a learner and for a removed member. */
  servesClients(member: number): boolean;
  /** Connects one more client. The operator is the user root where the world can authenticate it. */
  connect(caller: "program" | "operator"): Transport;
  /**
   * Makes the fault and records it. Faults take effect in the order of these calls.
   *
   * @param salt determines the random details of the fault, so that they do not depend on earlier faults
   */
  makeFault(fault: Fault, salt: number): void;
}

/** The `scenario` of a program's plan. Such a plan cannot run without the program. */
export const programScenario = "simulate()";

/** Writes from now on until a write succeeds, because the healed cluster must accept writes again. */
export function progressClient({ recorder, nowMs }: ProgramCluster, plan: Plan): PlannedClient {
  const everyMs = 200;
  const startMs = Math.floor(nowMs());
  const operation = { op: "put", key: "faultline/progress", value: "" } as const;
  const calls = Array.from({ length: Math.ceil(plan.phases.progressBoundMs / everyMs) }, (_none, count) => ({
    id: recorder.freshCall(),
    atMs: startMs + count * everyMs,
    operation,
  }));
  return { client: recorder.freshClient(), home: 0, timeoutMs: 2_000, failover: true, user: "root", calls };
}
