/*
 * Follows one call of a store's client to the nodes that it contacts, while other calls go on beside it. Both worlds run
 * that client on Node's sockets, so they share this file.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { Socket } from "node:net";
import { isRecord } from "../scenarios/shape.ts";
import type { StoreNode } from "../scenarios/store/store.ts";
import type { TracedCall } from "../scenarios/store/store-functions.ts";

/** Where a socket leads. */
export interface Endpoint {
  readonly host: string | undefined;
  readonly port: number | undefined;
}

/**
 * Makes the call with a new client, and returns the names of the other nodes that it contacts before its own node has
 * sent anything. Only one such call may be in progress.
 */
export async function detoursOf({ store, node: own, nodes, invoke, limitMs }: TracedCall): Promise<readonly string[]> {
  const detours = new Set<string>();
  /** The sockets that lead to its own node, with the bytes that they had read before. */
  const ownSockets = new Map<Socket, number>();
  const isOfCall = new AsyncLocalStorage<true>();
  const stopWatching = watchSockets((socket, endpoint) => {
    const node = isOfCall.getStore() && nodes.find((each) => listensAt(each, endpoint));
    if (node === own) ownSockets.set(socket, ownSockets.get(socket) ?? socket.bytesRead);
    else if (node && [...ownSockets].every(([{ bytesRead }, before]) => bytesRead === before)) detours.add(node.name);
  });
  const client = isOfCall.run(true, async () => store.connect(own, nodes));
  const call = isOfCall.run(true, async () => invoke(await client));
  // The caller has seen this call fail already, so only its route matters here.
  await Promise.race([Promise.allSettled([call]), new Promise((resolve) => setTimeout(resolve, limitMs))]);
  stopWatching();
  isOfCall.disable();
  void Promise.allSettled([client.then((connected) => store.close?.(connected))]);
  return [...detours];
}

const listensAt = ({ name, host, ports }: StoreNode, endpoint: Endpoint): boolean =>
  [name, host, "localhost"].some((each) => each === endpoint.host) &&
  Object.values(ports).some((port) => port === endpoint.port);

/** Reports each new connection, and each write, because a pool reuses its sockets. Returns the function that ends this. */
function watchSockets(onContact: (socket: Socket, endpoint: Endpoint) => void): () => void {
  const { connect, write } = Socket.prototype;
  Socket.prototype.connect = new Proxy(connect, {
    apply(original, socket: Socket, args: unknown[]) {
      onContact(socket, dialedBy(args));
      return Reflect.apply(original, socket, args);
    },
  });
  Socket.prototype.write = new Proxy(write, {
    apply(original, socket: Socket, args: unknown[]) {
      onContact(socket, { host: socket.remoteAddress, port: socket.remotePort });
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
