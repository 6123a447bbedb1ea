/*
 * Builds what one program sees of Node: its globals, its modules, and the parts of shared objects that reach the world.
 */

import { Channel } from "node:diagnostics_channel";
import dns from "node:dns";
import { ServerResponse } from "node:http";
import { Server, Socket } from "node:net";
import { dirname } from "node:path";
import process from "node:process";
import { importName, type NodeScript } from "../../../scenarios/store/node-script.ts";
import { windowed } from "../machine/windowed-random.ts";
import { clocksOf, ScriptDate, ScriptFile } from "./clocks.ts";
import { cryptoMethodsOf } from "./crypto.ts";
import { FileBinding } from "./files/binding.ts";
import { FileCalls } from "./files/file-calls.ts";
import { ProjectFiles } from "./files/project-files.ts";
import type { Lifecycle, ScriptProcess } from "./loop/process.ts";
import { requireCallback, Timers } from "./loop/timers.ts";
import { Modules } from "./modules.ts";
import { type FetchPool, fetchPoolOf, newGlobalAgent, responseMethods } from "./net/http.ts";
import { lookupOf } from "./net/names.ts";
import { serverMethodsOf, socketMethodsOf } from "./net/tcp.ts";
import { globalObjectOf, type OwnProperties, type View } from "./own-properties.ts";
import { ProcessObject } from "./process-object.ts";
import { ScriptProgram } from "./program.ts";
import { picked, refusalOf } from "./refusals.ts";

/** A script, and how a command starts it. */
export interface Invocation {
  readonly script: NodeScript;
  readonly args: readonly string[];
  readonly variables: ReadonlyMap<string, string>;
}

interface Surroundings {
  readonly properties: OwnProperties;
  readonly view: View;
  readonly Pool: FetchPool;
}

const realMicrotask = queueMicrotask;
/** Whether undici keeps the pool of `fetch` in this global. The package from npm looks there too. */
const isPoolKey = (key: string | symbol): boolean => String(key).includes("undici.globalDispatcher");

/** Fills the view of a new process. No process may be running. */
export function boot(owner: ScriptProcess, { script, args, variables }: Invocation, around: Surroundings): Lifecycle {
  const { properties, view, Pool } = around;
  const define = (host: object, values: object): void => properties.define(view, host, values);
  const program = ScriptProgram.of(script);
  const timers = new Timers(owner);
  const clocks = clocksOf(owner);
  const files = new FileCalls(owner, new ProjectFiles(script.project, properties.outside));
  const binding = new FileBinding(owner, files);
  const modules = new Modules(owner, timers, properties.outside);
  const words = [script.path, ...args];
  const life = new ProcessObject(owner, { words, variables, clocks, files, getBuiltinModule: modules.builtIn });
  const random = windowed(owner.launch.random.fork("Math.random"), owner.machine);
  const claim = (key: string | symbol): void => properties.claim(view, globalThis, key);
  const usePool = (key: string | symbol): void => {
    if (!isPoolKey(key) || view.changes.some((it) => it.key === key)) return;
    claim(key);
    if (key in globalThis) Reflect.set(globalThis, key, fetchPoolOf(Pool, owner, timers));
  };
  const poolKeys = Object.getOwnPropertySymbols(globalThis).filter(isPoolKey);
  // That of the sandbox, which keeps each response from the garbage collector.
  const sharedFetch = fetch;

  define(globalThis, {
    ...timers.functions,
    Date: ScriptDate,
    File: ScriptFile,
    performance: clocks.performance,
    ...picked(life, "process console"),
    ...steadyGlobalsOf(owner),
    fetch(...given: Parameters<typeof fetch>): Promise<Response> {
      if (/^https:/i.test(Object(given[0]).url ?? given[0])) owner.refuse("uses TLS");
      for (const key of poolKeys) usePool(key);
      return sharedFetch(...given);
    },
  });
  define(Math, { random: () => (random.nextUint32() * 2 ** 21 + (random.nextUint32() >>> 11)) / 2 ** 53 });
  define(Error, { prepareStackTrace: program.stackOf });
  define(ScriptDate, { now: clocks.wallMs });
  define(AbortSignal, { timeout: (ms: number) => timeoutSignalOf(timers, ms) });
  define(Atomics, { wait: refusalOf(owner, "Atomics.wait"), waitAsync: refusalOf(owner, "Atomics.waitAsync") });
  define(wasm, compilersAtOnce);
  // `path.resolve` and `util.parseArgs` ask the real object.
  define(process, picked(life.process, "cwd argv execArgv"));
  // Node gives most of its own warnings once in a thread, so they would make two runs differ.
  define(process, { emitWarning: () => undefined });
  // A subscriber would hear all processes, and outlive its own.
  define(Channel.prototype, {
    subscribe: refusalOf(owner, "Channel.subscribe"),
    bindStore: refusalOf(owner, "Channel.bindStore"),
  });
  for (const [host, methods] of cryptoMethodsOf(owner)) define(host, methods);
  define(binding.native, binding.functions);
  define(dns, { lookup: lookupOf(owner) });
  define(Socket.prototype, socketMethodsOf(owner, timers));
  define(Server.prototype, serverMethodsOf(owner));
  define(ServerResponse.prototype, responseMethods);
  define(Object(process.getBuiltinModule("_http_agent")), { globalAgent: newGlobalAgent() });

  const main = script.isModule ? undefined : { id: ".", filename: script.path, path: dirname(script.path) };
  life.load(
    () => program.evaluate(Object.assign(modules.requireAt(script.path), { main }), globalObjectOf(claim, usePool)),
    script.isModule,
  );
  return life;
}

/** Replaces the globals whose behaviour depends on the garbage collector or on other threads. */
function steadyGlobalsOf(owner: ScriptProcess): object {
  const refused = ["BroadcastChannel", "MessageChannel", "WebSocket", "EventSource", "PerformanceObserver"];
  return {
    ...Object.fromEntries(refused.filter((name) => name in globalThis).map((name) => [name, refusalOf(owner, name)])),
    [importName]: (specifier: unknown) => owner.refuse(`loads "${specifier}" with eval or Function`),
    WeakRef: StrongRef,
    FinalizationRegistry: SilentRegistry,
    queueMicrotask(work: () => void): void {
      requireCallback(work);
      realMicrotask(() => owner.guard(work));
    },
  };
}

class StrongRef {
  readonly #target: object;

  constructor(target: object) {
    this.#target = target;
  }

  deref(): object {
    return this.#target;
  }
}

class SilentRegistry extends FinalizationRegistry<unknown> {
  constructor() {
    super(() => undefined);
  }
}

const wasm: Record<"Module" | "Instance", new (...given: unknown[]) => object> = Reflect.get(globalThis, "WebAssembly");

/** V8 would compile on another thread, in real time. */
const compilersAtOnce = {
  compile: async (bytes: unknown): Promise<object> => new wasm.Module(bytes),
  async instantiate(source: unknown, imports: unknown): Promise<object> {
    if (source instanceof wasm.Module) return new wasm.Instance(source, imports);
    const module = new wasm.Module(source);
    return { module, instance: new wasm.Instance(module, imports) };
  },
};

function timeoutSignalOf(timers: Timers, ms: number): AbortSignal {
  const controller = new AbortController();
  const abort = () => controller.abort(new DOMException("The operation was aborted due to timeout", "TimeoutError"));
  timers.functions.setTimeout(abort, ms).unref();
  return controller.signal;
}
