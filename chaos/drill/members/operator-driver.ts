/*
 * Drives an operator session in real time.
 */
import { setTimeout as pause } from "node:timers/promises";
import {
  driveOperator as driveWithCallbacks,
  type OperatorWorld,
} from "../../../scenarios/server/etcd/operator-driver.ts";
import type { AlarmDisarmer } from "../../../scenarios/session/alarm-disarmer.ts";
import type { OperatorSession } from "../../../scenarios/session/operator.ts";
import type { EtcdClient } from "../../client/client.ts";
import { withCallbacks } from "../../client/with-callbacks.ts";

/** Resolves when `isOver` returns true after a turn, or when the signal aborts. */
export function driveOperator(
  session: OperatorSession | AlarmDisarmer,
  options: Pick<OperatorWorld, "handle" | "isOver"> & {
    readonly clients: readonly EtcdClient[];
    readonly signal: AbortSignal;
  },
): Promise<void> {
  const { clients, signal, handle, isOver } = options;
  return new Promise((resolve, reject) => {
    const world: OperatorWorld = {
      clients: clients.map((client) => withCallbacks(client, reject)),
      nowMs: () => performance.now(),
      later: (delayMs, work) => void pause(delayMs).then(work).catch(reject),
      handle,
      isOver: () => signal.aborted || isOver(),
    };
    if (signal.aborted) resolve();
    else driveWithCallbacks(session, world, resolve);
  });
}
