/*
 * The client that decides whether a cluster makes progress, if the clients of the plan have not shown that soon after the
 * healing. Their failure proves nothing: they may give up sooner than a slow server answers, or have no calls left.
 */

import type { Plan, PlannedCall, PlannedClient, PlannedOperation } from "../plan/plan.ts";
import { provesProgress } from "../workloads/index.ts";
import { callMsOf, type FinalReads } from "./session/final.ts";
import type { Recorder } from "./session/recorder.ts";

const writeEveryMs = 250;

export interface WriterWorld {
  readonly plan: Plan;
  /** Absent: as for etcd. Its `callMs` also limits each write. */
  readonly finalReads?: FinalReads | undefined;
  readonly recorder: Recorder;
  /** Returns a write that proves progress if it succeeds. Absent: a put of etcd. */
  readonly progressWrite?: ((callId: number) => PlannedOperation) | undefined;
}

const timeoutMsOf = ({ finalReads = {} }: WriterWorld): number => callMsOf(finalReads);

/** Returns a function that gets the time without progress, and returns the client once, when it must begin. */
export function patientWriterOf(world: WriterWorld): (withoutProgressMs: number) => PlannedClient | undefined {
  let afterMs = patientWriterAfterMs(world);
  return (withoutProgressMs) => {
    if (withoutProgressMs < afterMs) return undefined;
    afterMs = Number.POSITIVE_INFINITY;
    return patientWriter(world);
  };
}

/** The time after the healing at which it begins. Infinite if the plan has such a client itself. */
function patientWriterAfterMs(world: WriterWorld): number {
  const { safetyMs, progressBoundMs } = world.plan.phases;
  // A sound etcd may refuse a put that needs a lease or an earlier key, and a transaction may write nothing.
  const mustSucceed = (operation: PlannedOperation): boolean =>
    world.progressWrite === undefined
      ? operation.op === "put" && operation.lease === undefined && !operation.ignoreValue && !operation.ignoreLease
      : provesProgress(operation);
  const isLateWrite = ({ atMs, operation }: PlannedCall): boolean =>
    atMs >= safetyMs + 0.75 * progressBoundMs && mustSucceed(operation);
  const isPatient = ({ failover, timeoutMs, calls }: PlannedClient): boolean =>
    failover && timeoutMs >= timeoutMsOf(world) && calls.some(isLateWrite);
  return world.plan.clients.some(isPatient) ? Number.POSITIVE_INFINITY : Math.min(5_000, progressBoundMs / 4);
}

const putOfEtcd = (callId: number): PlannedOperation => ({ op: "put", key: "faultline/progress", value: `p${callId}` });

/** It writes at one node after the other, until the time limit for progress. */
function patientWriter(world: WriterWorld): PlannedClient {
  const { plan, recorder, progressWrite = putOfEtcd } = world;
  const { safetyMs, progressBoundMs } = plan.phases;
  const firstMs = Math.floor(patientWriterAfterMs(world));
  const calls = Array.from({ length: Math.ceil((progressBoundMs - firstMs) / writeEveryMs) }, (_, turn) => {
    const id = recorder.freshCall();
    return { id, atMs: safetyMs + firstMs + turn * writeEveryMs, operation: progressWrite(id) };
  });
  const asRoot = plan.clients.some(({ user }) => user !== undefined) && { user: "root" };
  return { client: recorder.freshClient(), home: 0, timeoutMs: timeoutMsOf(world), failover: true, ...asRoot, calls };
}
