/*
 * Watches the sockets of a store's client, to follow one call to its nodes or to cut one off. Both worlds run
 * that client on Node's sockets, so they share this file.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { Socket } from "node:net";
import { isRecord } from "../../scenarios/shape.ts";
import type { StoreNode } from "../../scenarios/targets/store/store.ts";
import type { ClientDrop, TracedCall } from "../../scenarios/targets/store/store-functions.ts";

/** Where a socket leads. */
export interface Endpoint {
  readonly host: string | undefined;
  readonly port: number | undefined;
}

/** The contacts of one function of the file. */
class Route {
  /** The other nodes that it has contacted before its own node had sent anything. */
  readonly detours = new Set<string>();
  /** The sockets that lead to its own node, with the bytes that they had read before. */
  readonly #own = new Map<Socket, number>();

  get isEmpty(): boolean {
    return this.detours.size + this.#own.size === 0;
  }

  noteOwn(socket: Socket): void {
    if (!this.#own.has(socket)) this.#own.set(socket, socket.bytesRead);
  }

  noteOther(name: string): void {
    if ([...this.#own].every(([{ bytesRead }, before]) => bytesRead === before)) this.detours.add(name);
  }
}

/**
 * Makes the write with a new client, and returns the names of the other nodes that it contacts before its own node has
 * answered. There are none if its own node gets the key, because a client may also ping all nodes. Only one such call
 * may be in progress.
 */
export async function detoursOf({
  store,
  node: own,
  nodes,
  invoke,
  key,
  limitMs,
}: TracedCall): Promise<readonly string[]> {
  const [ofConnect, ofCall] = [new Route(), new Route()];
  const routes = new AsyncLocalStorage<Route>();
  let hasArrived = false;
  const stopWatching = watchSockets((socket, endpoint, sent) => {
    const node = nodes.find((each) => listensAt(each, endpoint));
    if (node === own) routes.getStore()?.noteOwn(socket);
    else if (node !== undefined) routes.getStore()?.noteOther(node.name);
    hasArrived ||= node === own && sent?.includes(key) === true;
  });
  const client = routes.run(ofConnect, async () => store.connect(own, nodes));
  const call = routes.run(ofCall, async () => invoke(await client));
  // The caller has seen this call fail already, so only its route matters here.
  await Promise.race([Promise.allSettled([call]), new Promise((resolve) => setTimeout(resolve, limitMs))]);
  stopWatching();
  routes.disable();
  void Promise.allSettled([client.then((connected) => store.close?.(connected))]);
  // A call that has sent nothing still waits for the connection.
  return hasArrived ? [] : [...(ofCall.isEmpty ? ofConnect : ofCall).detours];
}

const listensAt = ({ name, host, ports }: StoreNode, endpoint: Endpoint): boolean =>
  [name, host, "localhost"].some((each) => each === endpoint.host) &&
  Object.values(ports).some((port) => port === endpoint.port);

/** Reports each new connection, and each write, because a pool reuses its sockets. Returns the function that ends this. */
function watchSockets(onContact: (socket: Socket, endpoint: Endpoint, sent?: Buffer) => void): () => void {
  const { connect, write } = Socket.prototype;
  // A socket knows its peer only once it is connected.
  const dialed = new Map<Socket, Endpoint>();
  Socket.prototype.connect = new Proxy(connect, {
    apply(original, socket: Socket, args: unknown[]) {
      const endpoint = dialedBy(args);
      dialed.set(socket, endpoint);
      onContact(socket, endpoint);
      return Reflect.apply(original, socket, args);
    },
  });
  Socket.prototype.write = new Proxy(write, {
    apply(original, socket: Socket, args: [string | Uint8Array]) {
      onContact(
        socket,
        dialed.get(socket) ?? { host: socket.remoteAddress, port: socket.remotePort },
        Buffer.from(args[0]),
      );
      return Reflect.apply(original, socket, args);
    },
  });
  return () => void Object.assign(Socket.prototype, { connect, write });
}

/** Reads the arguments of `Socket.connect`: options, a path, or a port and a host. `net.connect` passes them as one list. */
export function dialedBy(args: readonly unknown[]): Endpoint & { readonly path?: string } {
  const [first, second] = args.flat();
  const { path, port, host } = isRecord(first)
    ? first
    : { path: Number.isNaN(Number(first)) && first, port: first, host: second };
  if (typeof path === "string") return { path, host: undefined, port: undefined };
  return { host: typeof host === "string" ? host : "localhost", port: Number(port) };
}

type Callback = (error?: Error | null) => void;

/**
 * Makes the fault `dropClient`, one at a time. The node gets a request and then the end of the connection, as if the
 * client's process had ended. The client gets an error.
 */
export class ClientDropper {
  #end: ((node?: string) => void) | undefined;

  /** Returns the name of the node that has lost a client, or undefined if too little was sent in that time. */
  readonly drop = ({ nodes, count, forMs }: ClientDrop): Promise<string | undefined> =>
    new Promise((resolve) => {
      this.close();
      let sends = 0;
      const stopWatching = watchSends((socket) => {
        const node = nodes.find((each) => listensAt(each, { host: socket.remoteAddress, port: socket.remotePort }));
        if (this.#end !== end || node === undefined || socket.writableEnded) return;
        // The parts of one request may be written together.
        if (socket.writableLength > 0 || ++sends < count) return;
        end(node.name);
        socket.destroy(
          Object.assign(new Error("the fault dropClient has closed the connection"), { code: "ECONNRESET" }),
        );
      });
      const timer = setTimeout(() => end(), forMs);
      const end = (node?: string): void => {
        this.#end = undefined;
        clearTimeout(timer);
        stopWatching();
        resolve(node);
      };
      this.#end = end;
    });

  /** Ends the wait, so that no later run meets it. */
  close(): void {
    this.#end?.();
  }
}

/** Reports each write when its bytes have left. Returns the function that ends this. */
function watchSends(onSent: (socket: Socket) => void): () => void {
  const { write } = Socket.prototype;
  Socket.prototype.write = new Proxy(write, {
    apply(original, socket: Socket, [chunk, ...rest]: [unknown, ...(string | Callback | undefined)[]]) {
      const afterWrite: Callback = (error) => {
        rest.find((it) => typeof it === "function")?.(error);
        if (!error && !socket.destroyed) onSent(socket);
      };
      return Reflect.apply(original, socket, [chunk, rest.find((it) => typeof it === "string"), afterWrite]);
    },
  });
  return () => void Object.assign(Socket.prototype, { write });
}
