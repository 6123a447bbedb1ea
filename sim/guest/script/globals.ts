/*
 * Builds what one program sees of Node: its globals, its modules, and the parts of shared objects that reach the world.
 */

import dns from "node:dns";
import fs from "node:fs";
import { Server as HttpServer, ServerResponse } from "node:http";
import { Server, Socket } from "node:net";
import { machine } from "node:os";
import process from "node:process";
import { importName, type NodeScript } from "../../../scenarios/store/node-script.ts";
import { activeChannels } from "../../node-internals/channels.ts";
import { fetchInternals, isPoolKey } from "../../node-internals/fetch.ts";
import { fileAccesses, nativeWatches } from "../../node-internals/files.ts";
import { httpInternals } from "../../node-internals/http.ts";
import { http2Internals } from "../../node-internals/http2.ts";
import { tcpInternals } from "../../node-internals/sockets.ts";
import { guarded } from "../../sandbox/read-only.ts";
import { lookUp } from "../machine/lookup.ts";
import { windowed } from "../machine/windowed-random.ts";
import { clocksOf, ScriptDate, ScriptFile, temporalGlobals } from "./clocks.ts";
import { cryptoMethodsOf } from "./crypto/methods.ts";
import { channelMethodsOf, monitorsOf } from "./diagnostics.ts";
import { FileBinding } from "./files/binding.ts";
import { FileCalls } from "./files/file-calls.ts";
import { ProjectFiles, type UsedFiles } from "./files/project-files.ts";
import { writeFunctions } from "./files/write-file.ts";
import { sharedUnknowns } from "./known-members.ts";
import { Loader } from "./loader/loader.ts";
import type { Lifecycle, ScriptProcess } from "./loop/process.ts";
import { requireCallback, Timers } from "./loop/timers.ts";
import { channelsOf, cloneWithPorts } from "./messages.ts";
import { Modules } from "./modules.ts";
import { fetchPoolOf, newGlobalAgent } from "./net/http.ts";
import { http2MethodsOf } from "./net/http2.ts";
import { lookupOf } from "./net/names.ts";
import { serverMethodsOf, socketMethodsOf } from "./net/tcp.ts";
import { webSocketOf } from "./net/web-socket.ts";
import { globalObjectOf, type OwnProperties, type View } from "./own-properties.ts";
import { ProcessObject } from "./process-object.ts";
import { ScriptProgram } from "./program.ts";
import { picked, refusalOf, refusing, standInsOf } from "./refusals.ts";

/** A script, and how a command starts it. */
export interface Invocation {
  readonly script: NodeScript;
  readonly args: readonly string[];
  readonly variables: ReadonlyMap<string, string>;
}

interface Surroundings {
  readonly properties: OwnProperties;
  readonly view: View;
  /** Gets the real files that the process reads or loads. */
  readonly read: UsedFiles;
  /** The top level of a file is about to run. */
  beforeRun(): void;
}

const realMicrotask = queueMicrotask;
/** Node 20 has none. */
const realNavigator: object | undefined = Reflect.get(globalThis, "navigator");

/** Probes the private parts of Node that each process needs. Nothing may be replaced yet. @throws NodeReleaseError */
export function probeForProcesses(): void {
  for (const probe of [fetchInternals, fileAccesses, nativeWatches, tcpInternals, httpInternals]) probe();
  for (const probe of [http2Internals, activeChannels, sharedUnknowns]) probe();
}

/** Fills the view of a new process. No process may be running. */
export function boot(owner: ScriptProcess, { script, args, variables }: Invocation, around: Surroundings): Lifecycle {
  const { properties, view } = around;
  const define = (host: object, values: object): void => properties.define(view, host, values);
  const program = ScriptProgram.of(script);
  const timers = new Timers(owner);
  const clocks = clocksOf(owner);
  const project = new ProjectFiles(script.project, properties.outside, around.read);
  const files = new FileCalls(owner, project);
  const binding = new FileBinding(owner, files);
  const [channels, monitors] = [channelsOf(owner), monitorsOf(owner, timers)];
  const requireAt = (place: string | URL): unknown => loader.requireAt(place);
  const modules = new Modules(owner, { timers, channels, monitors, requireAt }, properties.outside);
  const words = [script.path, ...args];
  const life = new ProcessObject(owner, { words, variables, clocks, files, getBuiltinModule: modules.builtIn });
  const random = windowed(owner.launch.random.fork("Math.random"), owner.machine);
  const claim = (key: string | symbol): void => properties.claim(view, globalThis, key);
  const pools = fetchInternals();
  const usePool = (key: string | symbol): void => {
    if (!isPoolKey(key) || view.changes.some((it) => it.key === key)) return;
    claim(key);
    // The client's undici may have added a newer key, for which the node's undici makes its own pool.
    const pool = pools.keys.includes(key) ? pools.formAt(key, fetchPoolOf(pools.Pool, owner, timers)) : undefined;
    if (key in globalThis) Reflect.set(globalThis, key, pool);
  };
  const { disk } = owner.machine;
  const loader: Loader = new Loader(owner, {
    program,
    project,
    global: globalObjectOf(claim, usePool),
    builtIn: modules.builtIn,
    isOnDisk: (path) => Object(lookUp(disk, disk.tree.root, path, true)).node?.type === "file",
    outside: properties.outside,
    beforeRun: around.beforeRun,
  });
  // That of the sandbox, which keeps each response from the garbage collector.
  const sharedFetch = fetch;

  for (const { host, prefix, names } of sharedUnknowns()) define(host, standInsOf(owner, prefix, host, names));
  define(globalThis, {
    ...timers.functions,
    ...channels,
    structuredClone: cloneWithPorts,
    ...webSocketOf(owner, timers),
    ...picked(monitors, "PerformanceObserver"),
    Date: ScriptDate,
    File: ScriptFile,
    ...temporalGlobals,
    performance: clocks.performance,
    ...picked(life, "process console"),
    ...steadyGlobalsOf(owner),
    [importName]: loader.importInText,
    fetch(...given: Parameters<typeof fetch>): Promise<Response> {
      if (/^https:/i.test(Object(given[0]).url ?? given[0])) owner.refuse("uses TLS");
      for (const key of pools.keys) usePool(key);
      return sharedFetch(...given);
    },
  });
  define(Math, { random: guarded(() => (random.nextUint32() * 2 ** 21 + (random.nextUint32() >>> 11)) / 2 ** 53) });
  define(Error, { prepareStackTrace: program.stackOf });
  define(ScriptDate, { now: clocks.wallMs });
  define(AbortSignal, { timeout: (ms: number) => timeoutSignalOf(timers, ms) });
  define(Atomics, { wait: refusalOf(owner, "Atomics.wait"), waitAsync: refusalOf(owner, "Atomics.waitAsync") });
  define(wasm, compilersAtOnce);
  // `path.resolve` and `util.parseArgs` ask the real object.
  define(process, picked(life.process, "cwd argv execArgv"));
  define(process, life.eventsOfNode);
  define(activeChannels().prototype, channelMethodsOf(owner));
  for (const [host, methods] of cryptoMethodsOf(owner)) define(host, methods);
  for (const access of fileAccesses()) define(access.host, binding.replacementsOf(access));
  define(nativeWatches(), binding.watchMethods);
  define(fs, writeFunctions());
  define(dns, { lookup: lookupOf(owner) });
  define(Socket.prototype, socketMethodsOf(owner, timers));
  define(Server.prototype, serverMethodsOf(owner));
  define(ServerResponse.prototype, httpInternals().responseMethods);
  define(HttpServer.prototype, httpInternals().serverMethods);
  for (const [host, methods] of http2MethodsOf(owner, timers)) define(host, methods);
  define(httpInternals().agentHolder, { globalAgent: newGlobalAgent() });

  life.load(loader.start, script.isModule);
  return life;
}

/** Replaces the globals whose behaviour depends on the garbage collector or on the computer. */
function steadyGlobalsOf(owner: ScriptProcess): object {
  return {
    ...(realNavigator && { navigator: navigatorOf(owner, realNavigator) }),
    WeakRef: StrongRef,
    FinalizationRegistry: SilentRegistry,
    queueMicrotask(work: () => void): void {
      requireCallback(work);
      realMicrotask(() => owner.guard(work));
    },
  };
}

/** It agrees with the simulated node:os. */
const navigatorOf = (owner: ScriptProcess, real: object): object =>
  refusing(owner, "navigator", Object.getPrototypeOf(real), {
    ...picked(real, "userAgent language languages"),
    hardwareConcurrency: 1,
    platform: `Linux ${machine()}`,
  });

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
