/*
 * The pool of connections of Node's `fetch`. undici, the library inside it, keeps the pool in a global with a numbered
 * symbol. The globals with lower numbers hold wrappers for older releases of the package from npm.
 */

import { Duplex } from "node:stream";
import { runInThisContext } from "node:vm";
import { NodeReleaseError, probed, requireMembers } from "./probe.ts";

export type Dispatcher = NonNullable<RequestInit["dispatcher"]>;

/** The class `Agent` of undici. Node does not export it. */
export type FetchPool = new (options: object) => Dispatcher;

const part = "the function fetch";
const nodeFetch = fetch;
/** Jest gives each test file a copy of the globals. */
const realGlobal: object = runInThisContext("globalThis");

/** Whether undici keeps a pool in this global. The package from npm looks there too. */
export const isPoolKey = (key: string | symbol): key is symbol =>
  typeof key === "symbol" && String(key).includes("undici.globalDispatcher");

/** Loads undici, which keeps some of the timers that it finds. Call it first before they are replaced. @throws NodeReleaseError */
export const fetchInternals = probed(part, () => {
  new Response("");
  const numberOf = (key: symbol): number => Number(key.description?.split(".").at(-1));
  const keys = Object.getOwnPropertySymbols(realGlobal).filter(isPoolKey);
  keys.sort((a, b) => numberOf(b) - numberOf(a));
  const classes = keys.map((key): FetchPool => Reflect.get(realGlobal, key).constructor);
  const [Pool] = classes;
  const [ownKey] = keys;
  if (Pool === undefined || ownKey === undefined) throw new Error("no global has its pool of connections");
  requireMembers(new Pool({}), { dispatch: "function" });
  /** Returns the pool in the form that this global needs. */
  const formAt = (key: symbol, pool: Dispatcher): Dispatcher => {
    const Wrapper = classes[keys.indexOf(key)] ?? Pool;
    return /Wrapper$/.test(Wrapper.name) ? new Wrapper(pool) : pool;
  };
  return {
    Pool,
    keys,
    formAt,
    /** Whether `fetch` would use this pool now. */
    uses: (pool: Dispatcher): boolean => Reflect.get(realGlobal, ownKey) === pool,
    /** Returns a function that restores the earlier pool. */
    use(pool: Dispatcher): () => void {
      const earlier = keys.map((key): unknown => Reflect.get(realGlobal, key));
      for (const key of keys) Reflect.set(realGlobal, key, formAt(key, pool));
      return () => {
        for (const [at, key] of keys.entries()) Reflect.set(realGlobal, key, earlier[at]);
      };
    },
  };
});

let parser: Promise<unknown> | undefined;

/**
 * undici compiles its parser in real time, and writes the first request of a thread only after that. That request also
 * shows that `fetch` takes its pool from the globals.
 *
 * @throws NodeReleaseError
 */
export function untilParserIsCompiled(): Promise<unknown> {
  parser ??= new Promise((resolve, reject) => {
    const { Pool, use } = fetchInternals();
    const socket = new Duplex({ read: () => undefined, write: resolve });
    const connect = (_options: unknown, done: (error: null, connected: Duplex) => void): void =>
      queueMicrotask(() => done(null, socket));
    const restore = use(new Pool({ headersTimeout: 0, bodyTimeout: 0, connect }));
    // No answer comes, so the call ends only if Node lacks WebAssembly or has changed.
    nodeFetch("http://parser.invalid").catch((error: Error) =>
      reject(new NodeReleaseError(part, `${error.cause ?? error}`)),
    );
    restore();
  });
  return parser;
}

/**
 * Makes the pool add the header sec-fetch-mode to each request of Node's `fetch` that lacks it. Node sends that header
 * only to loopback addresses, but the client's cheap calls always do, and both kinds must send the same bytes.
 */
export function withFetchMode(pool: Dispatcher): Dispatcher {
  const dispatch = pool.dispatch.bind(pool);
  pool.dispatch = (request, handler) => {
    const given: Record<string, string> = Object(request.headers);
    if (given["user-agent"] !== "node" || "sec-fetch-mode" in given) return dispatch(request, handler);
    const entries = Object.entries(given);
    entries.splice(Object.keys(given).indexOf("user-agent"), 0, ["sec-fetch-mode", "cors"]);
    return dispatch({ ...request, headers: Object.fromEntries(entries) }, handler);
  };
  return pool;
}
