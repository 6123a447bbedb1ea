/*
 * The parts of node:http and `fetch` that would share connections between processes.
 */

import { Agent } from "node:http";
import { connect, type Socket } from "node:net";
import type { FetchPool } from "../../internals/fetch.ts";
import type { ScriptProcess } from "../loop/process.ts";
import type { Timers } from "../loop/timers.ts";

/** The defaults of undici. */
const connectMs = 10_000;
const keepAliveMs = 60_000;

/** An empty `http.globalAgent`, with Node's defaults. */
export const newGlobalAgent = (): Agent => new Agent({ keepAlive: true, scheduling: "lifo", timeout: 5_000 });

/** An empty pool for `fetch`. The time limits of undici share one timer in the whole thread, so it must not use them. */
export function fetchPoolOf(
  Pool: FetchPool,
  owner: ScriptProcess,
  timers: Timers,
  onSocket?: (socket: Socket) => void,
): InstanceType<FetchPool> {
  const dial = ({ protocol, hostname, port }: URL, done: (error: Error | null, socket?: Socket) => void): void => {
    if (protocol !== "http:") owner.refuse("uses TLS");
    const socket = connect({ host: hostname, port: Number(port || 80) }).setKeepAlive(true, keepAliveMs);
    onSocket?.(socket);
    const timer = timers.functions.setTimeout(() => socket.destroy(connectTimeout()), connectMs);
    const end = (error?: Error): void => {
      timer.close();
      done(error ?? null, socket.off("error", end));
    };
    socket.once("connect", end).once("error", end);
  };
  return new Pool({ headersTimeout: 0, bodyTimeout: 0, connect: dial });
}

const connectTimeout = (): Error =>
  Object.assign(new Error("Connect Timeout Error"), { name: "ConnectTimeoutError", code: "UND_ERR_CONNECT_TIMEOUT" });
