/*
 * Lets Node's own `fetch` run in virtual time. It finds the simulated network through `net.connect`, like any client.
 * Three things would differ from one run to the next: its pool of connections, its parser, and its garbage.
 */
import { Duplex } from "node:stream";
import { runInThisContext } from "node:vm";
import { replace } from "../../../sandbox/replace.ts";

/** The class `Agent` of undici, the library inside `fetch`. Node does not export it. */
type Agent = new (options: object) => NonNullable<RequestInit["dispatcher"]>;

const nodeFetch = fetch;
/** With 250 timings in its buffer, Node sets a real immediate for each response, and the world must wait for a turn. */
const clearTimings = (): void => Reflect.apply(clearResourceTimings, realPerformance, []);
const realPerformance = performance;
const { clearResourceTimings } = performance;
/** Jest gives each test file a copy of the globals. */
const realGlobal: object = runInThisContext("globalThis");
/** Where `setGlobalDispatcher` of undici keeps the pool. */
const poolKey = Symbol.for("undici.globalDispatcher.1");

/** Loads undici, which keeps some of the timers that it finds. Call it before they are replaced. */
export function agentOfNode(): Agent {
  new Response("");
  return Reflect.get(realGlobal, poolKey).constructor;
}

/** Gives `fetch` an empty pool. @returns a function that restores the earlier one */
export function useNodeFetch(Pool: Agent): () => void {
  const earlier: unknown = Reflect.get(realGlobal, poolKey);
  // These limits share a timer that outlives the run. Each call of a store file has an earlier limit.
  Reflect.set(realGlobal, poolKey, new Pool({ headersTimeout: 0, bodyTimeout: 0, connect: { timeout: 0 } }));
  // If the collector took a response with an unread body, Node would close its connection at an arbitrary moment.
  const responses: Response[] = [];
  const keeping: typeof fetch = async (...given) => {
    clearTimings();
    const response = await nodeFetch(...given);
    responses.push(response);
    return response;
  };
  const restoreFetch = replace(globalThis, { fetch: keeping });
  return () => {
    restoreFetch();
    Reflect.set(realGlobal, poolKey, earlier);
  };
}

let parser: Promise<unknown> | undefined;

/** undici compiles its parser in real time, and writes the first request of a thread only after that. */
export function untilParserIsCompiled(Pool: Agent): Promise<unknown> {
  parser ??= new Promise((resolve) => {
    const socket = new Duplex({ read: () => undefined, write: resolve });
    const connect = (_options: unknown, done: (error: null, connected: Duplex) => void): void =>
      queueMicrotask(() => done(null, socket));
    const dispatcher = new Pool({ headersTimeout: 0, bodyTimeout: 0, connect });
    // No answer comes, so the call ends only if Node lacks WebAssembly or has changed.
    const call = nodeFetch("http://parser.invalid", { dispatcher });
    call.catch((error: unknown) => resolve(Promise.reject(error)));
  });
  return parser;
}
