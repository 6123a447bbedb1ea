/*
 * Builds what one program sees of Node: its globals, its modules, and the parts of shared objects that reach the world.
 */

import dns from "node:dns";
import fs from "node:fs";
import { Server as HttpServer, ServerResponse } from "node:http";
import { Server, Socket } from "node:net";
import { machine } from "node:os";
import process from "node:process";
import { importName, type NodeScript } from "../../../scenarios/targets/store/node-script.ts";
import { lookUp } from "../../machine/lookup.ts";
import { windowed } from "../../machine/windowed-random.ts";
import { activeChannels } from "../internals/channels.ts";
import { fetchInternals, isPoolKey } from "../internals/fetch.ts";
import { fileAccesses, nativeChecks, nativeWatches } from "../internals/files.ts";
import { httpInternals } from "../internals/http.ts";
import { http2Internals } from "../internals/http2.ts";
import { lineReaders } from "../internals/readline.ts";
import { tcpInternals } from "../internals/sockets.ts";
import { guarded } from "../sandbox/read-only.ts";
import { timeoutSignal } from "../sandbox/virtual-time.ts";
import { clocksOf, ScriptDate, ScriptFile, temporalNow } from "./clocks.ts";
import { cryptoMethodsOf } from "./crypto/methods.ts";
import { channelMethodsOf, debuglogOf } from "./diagnostics.ts";
import { FileBinding } from "./files/binding.ts";
import { FileCalls } from "./files/file-calls.ts";
import { ProjectFiles, type UsedFiles } from "./files/project-files.ts";
import { writeWithoutJob } from "./files/write-file.ts";
import { sharedUnknowns } from "./known-members.ts";
import { Loader } from "./loader/loader.ts";
import { locale } from "./locale.ts";
import { locksOf } from "./locks.ts";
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
import { histogramMethodsOf, histograms, performanceOf } from "./performance.ts";
import { ProcessObject } from "./process-object.ts";
import { ScriptProgram } from "./program.ts";
import { picked, refusing, standInsOf } from "./refusals.ts";
import { objectUrlsOf, resourceIdsOf } from "./thread-state.ts";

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
const [realNavigator, realTemporal] = [navigator, Temporal];

/** Probes the private parts of Node that each process needs. Nothing may be replaced yet. @throws NodeReleaseError */
export function probeForProcesses(): void {
  for (const probe of [fetchInternals, fileAccesses, nativeChecks, nativeWatches, tcpInternals, httpInternals]) probe();
  for (const probe of [http2Internals, activeChannels, lineReaders, sharedUnknowns]) probe();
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
  const hooks = performanceOf(owner, timers, clocks.sinceStartMs);
  const [urls, locks] = [objectUrlsOf(owner), locksOf(owner)];
  const exported = { ...channelsOf(owner), ...webSocketOf(owner, timers), ...hooks.globals, File: ScriptFile };
  const debuglog = debuglogOf(variables);
  const modules = new Modules(
    owner,
    {
      timers,
      globals: exported,
      ofModules: {
        buffer: picked(urls, "resolveObjectURL"),
        module: {
          createRequire: (place: string | URL) => loader.requireAt(place),
          findPackageJSON: (...given: [string | URL]) => loader.findManifest(...given),
        },
        perf_hooks: hooks.functions,
        util: { debuglog, debug: debuglog, getCallSites: program.callSites },
        worker_threads: { locks },
      },
    },
    properties.outside,
  );
  const words = [script.path, ...args];
  const life = new ProcessObject(owner, {
    words,
    variables,
    clocks,
    files,
    getBuiltinModule: modules.builtIn,
    mainModule: () => loader.main,
  });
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
    ...exported,
    structuredClone: cloneWithPorts,
    Date: ScriptDate,
    Temporal: realTemporal,
    navigator: navigatorOf(owner, locks),
    ...picked(life, "process console"),
    ...steadyGlobalsOf(owner),
    [importName]: loader.importInText,
    // esbuild repairs names with these helpers. As globals, they let the text of a function run on its own.
    __name: named,
    __name2: named,
    fetch(...given: Parameters<typeof fetch>): Promise<Response> {
      const address = String(Object(given[0]).url ?? given[0]);
      if (/^https:/i.test(address)) owner.refuse("uses TLS");
      if (/^blob:/i.test(address)) owner.refuse("fetches a blob: URL");
      for (const key of pools.keys) usePool(key);
      return sharedFetch(...given);
    },
  });
  define(Math, { random: guarded(() => (random.nextUint32() * 2 ** 21 + (random.nextUint32() >>> 11)) / 2 ** 53) });
  define(Error, { prepareStackTrace: program.stackOf });
  define(ScriptDate, { now: clocks.wallMs });
  define(realTemporal.Now, temporalNow);
  const setUnrefTimer = (work: () => void, ms: number) => timers.functions.setTimeout(work, ms).unref();
  define(AbortSignal, { timeout: (ms: number) => timeoutSignal(ms, setUnrefTimer) });
  define(histograms, histogramMethodsOf(clocks.hrtime.bigint));
  define(URL, urls.ofUrl);
  define(...resourceIdsOf());
  define(wasm, compilersAtOnce);
  // Node's own code asks the real object, for example in `path.resolve`, `console.time` and `util.styleText`.
  define(process, picked(life.process, "cwd argv execArgv env hrtime"));
  for (const stream of [process.stdout, process.stderr]) define(stream, { isTTY: undefined });
  define(process, life.eventsOfNode);
  define(activeChannels().prototype, channelMethodsOf(owner));
  for (const [host, methods] of cryptoMethodsOf(owner)) define(host, methods);
  for (const access of fileAccesses()) define(access.host, binding.replacementsOf(access));
  define(nativeWatches(), binding.watchMethods);
  define(fs, { writeFile: writeWithoutJob });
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

const named = (target: object, value: string): object =>
  Object.defineProperty(target, "name", { value, configurable: true });

/** Replaces the globals whose behaviour depends on the garbage collector. */
function steadyGlobalsOf(owner: ScriptProcess): object {
  return {
    WeakRef: StrongRef,
    FinalizationRegistry: SilentRegistry,
    queueMicrotask(work: () => void): void {
      requireCallback(work);
      realMicrotask(() => owner.guard(work));
    },
  };
}

/** It agrees with the simulated node:os. */
const navigatorOf = (owner: ScriptProcess, locks: object): object =>
  refusing(owner, "navigator", realNavigator, {
    [Symbol.toStringTag]: "Navigator",
    userAgent: realNavigator.userAgent,
    language: locale,
    languages: [locale],
    hardwareConcurrency: 1,
    platform: `Linux ${machine()}`,
    locks,
  });

class StrongRef extends WeakRef<WeakKey> {
  readonly #target: WeakKey;

  constructor(target: WeakKey) {
    super(target);
    this.#target = target;
  }

  override deref(): WeakKey {
    return this.#target;
  }
}

class SilentRegistry extends FinalizationRegistry<unknown> {
  constructor(onCollected: () => void) {
    super(typeof onCollected === "function" ? () => undefined : onCollected);
  }
}

const wasm: Record<"Module" | "Instance", new (...given: unknown[]) => object> = Reflect.get(globalThis, "WebAssembly");

/** V8 would compile on another thread, in real time. */
const compilersAtOnce = {
  compile: async (bytes: unknown): Promise<object> => new wasm.Module(bytes),
  async instantiate(source: unknown, imports: unknown): Promise<object> {
    // For wrong imports, the constructor throws the error.
    if (source instanceof wasm.Module || (imports !== undefined && Object(imports) !== imports))
      return new wasm.Instance(source, imports);
    const module = new wasm.Module(source);
    return { module, instance: new wasm.Instance(module, imports) };
  },
};
