/*
 * The load of a run whose length is unknown, because each repair lasts until its node serves. A plan has only so many
 * calls, so each node also gets a client that calls until the end.
 */
import type { PlannedCall, PlannedClient, PlannedOperation } from "../plan/plan.ts";
import type { WriterWorld } from "./patient-writer.ts";

/** A client, and the source of each call after its first one. */
export interface SteadyClient {
  readonly client: PlannedClient;
  readonly nextCall: (nowMs: number) => PlannedCall;
}

const callEveryMs = 200;
const timeoutMsMin = 2_000;
/** Of the clients of etcd, every so many calls is a linearizable read. */
const readEvery = 4;

/** Returns one client for each of so many nodes. They take turns, and none moves to another node. */
export function steadyClients(world: WriterWorld, nodes: number, slowness = 1): SteadyClient[] {
  const { recorder, progressWrite, finalReads } = world;
  const timeoutMs = Math.max(timeoutMsMin, finalReads?.callMs ?? 0);
  const operationOf = (id: number, home: number, turn: number): PlannedOperation => {
    const [write, key] = [progressWrite?.(id), "faultline/steady"];
    // With a new key for each write, the final reads would take as long as the run.
    if (write !== undefined) return write.op === "put" ? { ...write, key: `steady${home}` } : write;
    return turn % readEvery === 0 ? { op: "range", key } : { op: "put", key, value: `s${id}` };
  };
  return Array.from({ length: nodes }, (_, home) => {
    let turn = home;
    const callAt = (atMs: number): PlannedCall => {
      const id = recorder.freshCall();
      return { id, atMs, operation: operationOf(id, home, ++turn) };
    };
    const calls = [callAt((home * slowness * callEveryMs) / nodes)];
    return {
      client: { client: recorder.freshClient(), home, timeoutMs, failover: false, calls },
      nextCall: (nowMs) => callAt(nowMs + slowness * callEveryMs),
    };
  });
}
