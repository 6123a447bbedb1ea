/*
 * Records the connections that this process opens. Node 20 has no diagnostics channel for `Socket.connect`.
 */
import { Socket } from "node:net";
import { isRecord } from "../../../../../scenarios/shape.ts";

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
      const dial = { ...addressOf(args), isConnected: false };
      dials.push(dial);
      socket.once("connect", () => Object.assign(dial, { isConnected: true }));
      return Reflect.apply(connect, socket, args);
    },
  });
}

/** The arguments are options, a path, or a port and a host. `net.connect` passes them as one list. */
function addressOf(args: readonly unknown[]): Pick<Dial, "address" | "port"> {
  const [first, second] = args.flat();
  const { path, port, host } = isRecord(first)
    ? first
    : { path: Number.isNaN(Number(first)) && first, port: first, host: second };
  if (typeof path === "string") return { address: path, port: undefined };
  return { address: `${typeof host === "string" ? host : "localhost"}:${port}`, port: Number(port) };
}
