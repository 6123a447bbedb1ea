/*
 * The parts of node:http and `fetch` that would share connections between processes, or read the real clock.
 */

import { Agent, ServerResponse } from "node:http";
import { connect, type Socket } from "node:net";
import type { ScriptProcess } from "../loop/process.ts";
import type { Timers } from "../loop/timers.ts";

/** The class `Agent` of undici, the library inside `fetch`. */
export type FetchPool = new (options: object) => NonNullable<RequestInit["dispatcher"]>;

const storeHeader: (...given: unknown[]) => void = Reflect.get(ServerResponse.prototype, "_storeHeader");
/** The defaults of undici. */
const connectMs = 10_000;
const keepAliveMs = 60_000;

/** The methods of `ServerResponse.prototype` for each process. Node would take the header Date from the real clock. */
export const responseMethods = {
  _storeHeader(this: ServerResponse & { _header: string }, ...given: unknown[]): void {
    const { sendDate } = this;
    this.sendDate = false;
    storeHeader.apply(this, given);
    this.sendDate = sendDate;
    if (sendDate && !/\r\ndate:/i.test(this._header))
      this._header = this._header.replace(/\r\n(?=Connection:|\r\n)/, `\r\nDate: ${new Date().toUTCString()}\r\n`);
  },
};

/** An empty `http.globalAgent`, with Node's defaults. */
export const newGlobalAgent = (): Agent => new Agent({ keepAlive: true, scheduling: "lifo", timeout: 5_000 });

/** An empty pool for `fetch`. The time limits of undici share one timer in the whole thread, so it must not use them. */
export function fetchPoolOf(Pool: FetchPool, owner: ScriptProcess, timers: Timers): InstanceType<FetchPool> {
  const dial = ({ protocol, hostname, port }: URL, done: (error: Error | null, socket?: Socket) => void): void => {
    if (protocol !== "http:") owner.refuse("uses TLS");
    const socket = connect({ host: hostname, port: Number(port || 80) }).setKeepAlive(true, keepAliveMs);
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
