/*
 * Records the connections that this process opens. Node's diagnostics channel does not give their addresses.
 */

import { Socket } from "node:net";
import { dialedBy } from "../../../../reports/host/socket-trace.ts";

export interface Dial {
  /** `host:port`, or the path of a Unix socket. */
  readonly address: string;
  readonly port: number | undefined;
  isConnected: boolean;
}

export const dials: Dial[] = [];

export function recordDials(): void {
  Socket.prototype.connect = new Proxy(Socket.prototype.connect, {
    apply(connect, socket: Socket, args: unknown[]) {
      const { path, host, port } = dialedBy(args);
      const dial = { address: path ?? `${host}:${port}`, port, isConnected: false };
      dials.push(dial);
      socket.once("connect", () => Object.assign(dial, { isConnected: true }));
      return Reflect.apply(connect, socket, args);
    },
  });
}
