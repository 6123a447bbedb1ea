/*
 * Leads the TCP connections of a store's client to the simulated network. `net`, `http` and `http2` all end in
 * `Socket.prototype.connect`, so no connection reaches a real network.
 */
import { isIPv4, Socket as NodeSocket } from "node:net";
import type { ByteSocket } from "../../../../scenarios/drive/connection.ts";
import { replace } from "../../../sandbox/replace.ts";
import { byteSocketOf } from "../../machine/byte-socket.ts";
import { errno } from "../../machine/errno.ts";
import { ipText, type Network } from "../../machine/network.ts";
import type { Socket } from "../../machine/socket.ts";

export interface ClientMachine {
  readonly network: Network;
  readonly ip: number;
  /** The addresses of the nodes, by their names and by their hosts. */
  readonly hosts: ReadonlyMap<string, number>;
  /** Runs before the client's code gets an event, and when it sends. */
  readonly onActivity: () => void;
  /** Receives what the client tries, but cannot do in virtual time. */
  readonly onUnsupported: (what: string) => void;
}

type Callback = (error?: Error | null) => void;

export class ClientSockets {
  readonly restore: () => void;
  readonly #machine: ClientMachine;
  readonly #open = new Set<NodeSocket>();

  constructor(machine: ClientMachine) {
    const begin = (own: NodeSocket, given: readonly unknown[]): NodeSocket => this.#connect(own, given);
    this.#machine = machine;
    this.restore = replace(NodeSocket.prototype, {
      connect(this: NodeSocket, ...given: readonly unknown[]) {
        // `net.connect` passes its arguments as one list.
        return begin(this, given.flat());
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
    const options = typeof first === "object" ? { ...first } : { port: first, host: second };
    const { host, port = 0, path }: { host?: unknown; port?: unknown; path?: unknown } = options;
    const name = typeof host === "string" ? host : "localhost";
    const target = hosts.get(name);
    const onConnect = given.at(-1);
    if (typeof onConnect === "function") own.once("connect", () => onConnect.call(own));
    if ("encrypted" in own) onUnsupported("uses TLS, whose random numbers no seed reaches");
    else if (typeof path === "string") onUnsupported("uses a Unix socket, but runs on another machine than the nodes");
    else if (target !== undefined) return this.#attach(own, network.connect(ip, { ip: target, port: Number(port) }));
    const error = isIPv4(name) || name === "localhost" ? "ECONNREFUSED" : "ENOTFOUND";
    process.nextTick(() => own.destroy(errorOf("connect", error, `${name}:${port}`)));
    return Object.assign(own, { connecting: true });
  }

  #attach(own: NodeSocket, socket: Socket): NodeSocket {
    const { onActivity } = this.#machine;
    const [remote, local] = [socket.peerAddress, socket.address];
    // The client would otherwise wait for its time limit after each power loss, as only the first call does on Linux.
    socket.isProbing = true;
    const idle = idleTimerOf(own);
    const bytes = byteSocketOf(socket, {
      data: (piece) => {
        idle.restart();
        own.push(Buffer.from(piece));
      },
      closed: (code) => (code === undefined ? own.push(null) : own.destroy(errorOf("read", code))),
    });
    const { onReady } = socket;
    socket.onReady = (mode) => {
      onActivity();
      if (socket.status === errno.ECONNREFUSED) {
        own.destroy(errorOf("connect", "ECONNREFUSED", `${ipText(remote.ip)}:${remote.port}`));
        return;
      }
      if (own.connecting && socket.status === 0) {
        Object.assign(own, { connecting: false }).emit("connect");
        own.emit("ready");
      }
      onReady(mode);
    };
    this.#open.add(own);
    replace(own, {
      ...{ remoteAddress: ipText(remote.ip), remotePort: remote.port, remoteFamily: "IPv4" },
      ...{ localAddress: ipText(local.ip), localPort: local.port, connecting: true },
      ...{ ref: () => own, unref: () => own, setTimeout: idle.set },
      ...this.#streamMethods(own, socket, bytes, idle),
    });
    return own;
  }

  #streamMethods(own: NodeSocket, socket: Socket, bytes: ByteSocket, idle: ReturnType<typeof idleTimerOf>) {
    return {
      _read: () => undefined,
      _writev: null,
      _write: (chunk: string | Uint8Array, encoding: BufferEncoding, done: Callback): void => {
        const piece = typeof chunk === "string" ? Buffer.from(chunk, encoding) : Buffer.from(chunk);
        this.#machine.onActivity();
        idle.restart();
        if (piece.length > 0) bytes.write(piece);
        done();
      },
      _final: (done: Callback): void => {
        if (own.connecting) own.once("connect", () => socket.end());
        else socket.end();
        done();
      },
      _destroy: (error: Error | null, done: Callback): void => {
        this.#open.delete(own);
        idle.set(0);
        bytes.close();
        NodeSocket.prototype._destroy.call(own, error, done);
      },
    };
  }
}

/** Node's own timer for `socket.setTimeout` would run in real time. */
function idleTimerOf(own: NodeSocket) {
  let timer: NodeJS.Timeout | undefined;
  const restart = (): void => {
    clearTimeout(timer);
    if (own.timeout) timer = setTimeout(() => own.emit("timeout"), own.timeout);
  };
  const set = (timeout: number, onTimeout?: () => void): NodeSocket => {
    if (onTimeout !== undefined) own[timeout === 0 ? "off" : "once"]("timeout", onTimeout);
    Object.assign(own, { timeout });
    restart();
    return own;
  };
  // The option `timeout` has set the real timer already.
  const { timeout = 0 } = own;
  own.setTimeout(0);
  set(timeout);
  return { restart, set };
}

const errorOf = (syscall: string, code: string, address?: string): Error =>
  Object.assign(new Error([syscall, code, address ?? []].flat().join(" ")), { code, syscall });
