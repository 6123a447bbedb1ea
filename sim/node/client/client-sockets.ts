/*
 * Leads the TCP connections of a store's client to the simulated network. `net`, `http`, `http2` and `fetch` all end in
 * `Socket.prototype.connect`, so no connection reaches a real network.
 */
import { isIPv4, Socket as NodeSocket } from "node:net";
import type { Network } from "../../machine/net/network.ts";
import { clientSocketInternals } from "../internals/sockets.ts";
import { replace } from "../sandbox/replace.ts";
import { ClientConnection, type ConnectionObserver, refusalOf } from "./client-connection.ts";

export interface ClientMachine extends Pick<ConnectionObserver, "onActivity" | "onUncaught"> {
  readonly network: Network;
  readonly ip: number;
  /** The addresses of the nodes, by their names and by their hosts. */
  readonly hosts: ReadonlyMap<string, number>;
  /** Receives what the client tries, but cannot do in virtual time. */
  readonly onUnsupported: (what: string) => void;
}

export class ClientSockets {
  readonly restore: () => void;
  readonly #machine: ClientMachine;
  readonly #open = new Set<NodeSocket>();
  readonly #idleTimers = new Map<NodeSocket, NodeJS.Timeout>();

  constructor(machine: ClientMachine) {
    const sockets = this;
    this.#machine = machine;
    this.restore = replace(NodeSocket.prototype, {
      connect(this: NodeSocket, ...given: readonly unknown[]) {
        // `net.connect` passes its arguments as one list.
        return sockets.#connect(this, given.flat());
      },
      // Node's own timer would run in real time. The default agent of `http` sets one before it connects.
      setTimeout(this: NodeSocket, timeout: number, onTimeout?: () => void) {
        if (onTimeout !== undefined) this[timeout === 0 ? "off" : "once"]("timeout", onTimeout);
        sockets.#restartIdleTimer(Object.assign(this, { timeout }));
        return this;
      },
    });
  }

  /** Node's pools of connections outlive the run, and forget a socket only when it closes. */
  closeAll(): void {
    for (const own of this.#open) own.destroy();
  }

  #connect(own: NodeSocket, given: readonly unknown[]): NodeSocket {
    const { network, ip, hosts, onUnsupported } = this.#machine;
    const [first, second] = given;
    const options = typeof first === "object" ? Object(first) : { port: first, host: second };
    const { host, port, path }: { host?: unknown; port?: unknown; path?: unknown } = options;
    // Node throws a TypeError too.
    if (port === undefined && typeof path !== "string") {
      const message = "the port of a connection is undefined; check that store.ports has its name";
      throw Object.assign(new TypeError(message), { code: "ERR_MISSING_ARGS" });
    }
    const name = typeof host === "string" ? host : "localhost";
    const target = hosts.get(name);
    const onConnect = given.at(-1);
    if (typeof onConnect === "function") own.once("connect", () => onConnect.call(own));
    if (own.destroyed) clientSocketInternals().reopen(own);
    if ("encrypted" in own) onUnsupported("uses TLS, whose random numbers no seed reaches");
    else if (typeof path === "string") onUnsupported("uses a Unix socket, but runs on another machine than the nodes");
    else if (target !== undefined) {
      new ClientConnection(own, network.connect(ip, { ip: target, port: Number(port) }), this.#observerOf(own));
      this.#open.add(own);
      this.#restartIdleTimer(own);
      return own;
    }
    const error = isIPv4(name) || name === "localhost" ? refusalOf(name, Number(port)) : unknownHost(name);
    process.nextTick(() => own.destroy(error));
    return Object.assign(own, { connecting: true });
  }

  #observerOf(own: NodeSocket): ConnectionObserver {
    const onTraffic = (): void => this.#restartIdleTimer(own);
    const onClosed = (): void => {
      this.#open.delete(own);
      this.#restartIdleTimer(own);
    };
    return { ...this.#machine, onTraffic, onClosed };
  }

  #restartIdleTimer(own: NodeSocket): void {
    clearTimeout(this.#idleTimers.get(own));
    this.#idleTimers.delete(own);
    if (!own.timeout || !this.#open.has(own)) return;
    const onIdle = () => own.emit("timeout");
    this.#idleTimers.set(own, setTimeout(onIdle, own.timeout));
  }
}

const unknownHost = (hostname: string): Error =>
  Object.assign(new Error(`getaddrinfo ENOTFOUND ${hostname}`), {
    code: "ENOTFOUND",
    syscall: "getaddrinfo",
    hostname,
  });
