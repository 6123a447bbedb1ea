/*
 * The process that runs a store file. The user's code may hang, throw outside a call, print or leave sockets open, so
 * it never runs in the drill's own process. `../store-process.ts` is the other end.
 */
import { inspect } from "node:util";
import { commandShape, factsOf } from "../../../../../scenarios/server/store/facts.ts";
import type { Store, StoreCommand, StoreNode, StoreNodes } from "../../../../../scenarios/server/store/store.ts";
import { describeValue, requireShape } from "../../../../../scenarios/shape.ts";
import { Connections, NotConnected } from "./connections.ts";
import { dials, recordDials } from "./dials.ts";
import { loadStore, type StoreCode } from "./load.ts";

export interface HostError {
  /** The function of the file that has failed. */
  readonly in: string;
  readonly message: string;
  readonly stack: string;
  readonly isNotDone: boolean;
  /** A mistake in the code, which a repetition does not repair. */
  readonly isMistake: boolean;
}
export type HostRequest =
  | { readonly id: number; readonly method: keyof HostApi; readonly args: readonly unknown[] }
  | { readonly abandon: number }
  | "ping";
/** `stray`: an error outside any call. `pong` answers `ping`, as soon as the process is free. */
export type HostMessage =
  | { readonly id: number; readonly result: HostResult }
  | { readonly stray: HostError }
  | "ready"
  | "pong";
export type HostResult<Value = unknown> = { readonly value: Value } | { readonly error: HostError };

let loaded: Store | undefined;
let cluster: { readonly nodes: StoreNodes; readonly connections: readonly Connections[] } | undefined;
const running = new Map<number, AbortController>();

function at(position: number) {
  const [node, connections] = [cluster?.nodes[position], cluster?.connections[position]];
  if (loaded === undefined || cluster === undefined || node === undefined || connections === undefined)
    throw new Error(`the store has no node at position ${position}`);
  return { store: loaded, node, nodes: cluster.nodes, connections };
}

type Context = { readonly store: Store; readonly node: StoreNode; readonly nodes: StoreNodes };

/** A function of the API that needs a client of the node at that position. */
const withClient =
  <Args extends readonly unknown[], Result>(call: (context: Context, client: unknown, ...args: Args) => Result) =>
  (abandoned: AbortSignal, position: number, ...args: Args) =>
    at(position).connections.use(abandoned, (client) => call(at(position), client, ...args));

function trueOrFalse(result: unknown): boolean {
  if (typeof result === "boolean") return result;
  throw new TypeError(`it returned ${describeValue(result)}; return true or false`);
}

const api = {
  async load(_abandoned: AbortSignal, file: StoreCode) {
    loaded = await loadStore(file);
    return factsOf(loaded);
  },
  place(_abandoned: AbortSignal, nodes: StoreNodes): void {
    const store = loaded;
    cluster = {
      nodes,
      connections: store ? nodes.map((node) => new Connections(store, node, nodes, closeFailed)) : [],
    };
  },
  recordDials: (_abandoned: AbortSignal) => recordDials(),
  dials: (_abandoned: AbortSignal) => dials,
  async prepare(_abandoned: AbortSignal, position: number) {
    const { store, node, nodes } = at(position);
    await store.prepare?.(node, nodes);
  },
  async start(_abandoned: AbortSignal, position: number): Promise<string[][]> {
    const { store, node, nodes } = at(position);
    const result = await store.start?.(node, nodes);
    const commands = (Array.isArray(result?.[0]) ? result : [result]) as readonly StoreCommand[];
    for (const command of commands) requireShape(commandShape, command, "its command");
    if (commands.some(({ length }) => length === 0)) throw new TypeError("its command is empty; name a program");
    return commands.map((command) => command.map(String));
  },
  connect: withClient(() => undefined),
  setUp: withClient(async ({ store, nodes }, client) => void (await store.setUp?.(client, nodes))),
  isReady: withClient(async ({ store, node, nodes }, client) =>
    trueOrFalse(await store.isReady?.(client, node, nodes)),
  ),
  isLeader: withClient(async ({ store, node }, client) => trueOrFalse(await store.isLeader?.(client, node))),
  read: withClient(async ({ store }, client, key: string) => {
    const value: unknown = (await store.read?.(client, key)) ?? undefined;
    if (value === undefined || typeof value === "string") return value;
    throw new TypeError(`it returned ${describeValue(value)}; return a string, or undefined for a missing key`);
  }),
  write: withClient(async ({ store }, client, key: string, value: string) => {
    // Some clients report a refusal in this way. As an acknowledgement, it would become a lost write.
    if ((await store.write?.(client, key, value)) === false) throw new Error("it returned false");
  }),
  compareAndSet: withClient(async ({ store }, client, key: string, expected: string | undefined, value: string) =>
    trueOrFalse(await store.compareAndSet?.(client, key, expected, value)),
  ),
  remove: withClient(async ({ store }, client, key: string) => void (await store.remove?.(client, key))),
};
export type HostApi = typeof api;

function errorOf(method: string, thrown: unknown): HostError {
  const isUnsent = thrown instanceof NotConnected;
  const cause = isUnsent ? (thrown.cause ?? thrown) : thrown;
  // Some clients throw objects that are no errors.
  const error = cause instanceof Error ? cause : Object.assign(new Error(String(cause)), cause);
  const reason = error.cause instanceof Error ? `: ${error.cause.message}` : "";
  const described = {
    in: isUnsent ? "connect" : method,
    message: `${error.message || String(cause)}${reason}`,
    stack: error.stack ?? "",
    // `fetch` reports each failure as a TypeError with a cause.
    isMistake: (error instanceof TypeError || error instanceof ReferenceError) && error.cause === undefined,
  };
  if (isUnsent || method === "isNotDone") return { ...described, isNotDone: isUnsent };
  try {
    return { ...described, isNotDone: loaded?.isNotDone?.(error) === true };
  } catch (own) {
    return { ...errorOf("isNotDone", own), isMistake: true };
  }
}

async function handle(request: HostRequest): Promise<void> {
  if (request === "ping") return send("pong");
  if ("abandon" in request) return running.get(request.abandon)?.abort();
  const { id, method, args } = request;
  const abandoned = new AbortController();
  running.set(id, abandoned);
  const call = api[method] as (abandoned: AbortSignal, ...args: readonly unknown[]) => unknown;
  const result: HostResult = await (async () => ({ value: await call(abandoned.signal, ...args) }))().catch(
    (thrown: unknown) => ({ error: errorOf(method, thrown) }),
  );
  running.delete(id);
  send({ id, result });
}

/** A broken connection may fail to close. */
function closeFailed(thrown: unknown): void {
  process.stderr.write(`close: ${inspect(thrown)}\n`);
  const error = errorOf("close", thrown);
  if (error.isMistake) send({ stray: error });
}

function handleUncaught(thrown: unknown): void {
  process.stderr.write(`unhandled: ${inspect(thrown)}\n`);
  const error = errorOf("unhandled error", thrown);
  // A value that is no object has no stack that could show its origin.
  send({ stray: { ...error, isMistake: error.isMistake || typeof thrown !== "object" } });
}

const send = (message: HostMessage): void => void process.send?.(message);

process.on("message", handle);
process.on("disconnect", () => process.exit());
process.on("uncaughtException", handleUncaught);
process.on("unhandledRejection", handleUncaught);
send("ready");
