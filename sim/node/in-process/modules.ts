/*
 * The built-in modules that one process can import. A function that this file does not offer ends the run.
 */

import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import dns from "node:dns";
import { Agent } from "node:http";
import { constants, enableCompileCache, flushCompileCache, isBuiltin } from "node:module";
import { getPriority } from "node:os";
import process from "node:process";
import { promisify } from "node:util";
import { ipText } from "../../machine/net/addresses.ts";
import { check } from "../sandbox/dry-run.ts";
import { childProcessesOf } from "./child-processes.ts";
import { heapParts } from "./diagnostics.ts";
import { copyFunctions, cp } from "./files/copies.ts";
import { directoryFunctions, opendir } from "./files/directories.ts";
import { userId } from "./files/functions.ts";
import { blobFunctions, readFile } from "./files/read-file.ts";
import { fileWatchersOf } from "./files/watch-file.ts";
import { unknownMembersOf } from "./known-members.ts";
import type { ScriptProcess } from "./loop/process.ts";
import type { Timers } from "./loop/timers.ts";
import { receiveMessageOnPort } from "./messages.ts";
import { connectOf } from "./net/http2.ts";
import { dnsOf, dnsPromisesOf } from "./net/resolver.ts";
import { dgramOf } from "./net/udp.ts";
import { picked, refusalOf, refusing, standInsOf } from "./refusals.ts";

/** Of the modules that known-members.ts does not list, only these parts are Node's own. */
const harmless: Readonly<Record<string, string>> = {
  diagnostics_channel:
    "channel tracingChannel boundedChannel hasSubscribers subscribe unsubscribe Channel BoundedChannel",
  module: "builtinModules isBuiltin SourceMap",
  os: "EOL devNull endianness arch machine",
  perf_hooks: "createHistogram Performance PerformanceEntry PerformanceMeasure PerformanceObserverEntryList",
  v8: "startupSnapshot serialize deserialize Serializer Deserializer DefaultSerializer DefaultDeserializer",
  worker_threads: "markAsUncloneable markAsUntransferable isMarkedAsUntransferable",
};

/** What the modules share with other parts of the process. */
interface Parts {
  readonly timers: Timers;
  /** A module that has a member with one of these names gets that one. */
  readonly globals: object;
  /** Further members, by the name of the module. */
  readonly ofModules: Readonly<Record<string, object>>;
}

/** Each module is made at its first import, which must happen while its process runs. */
export class Modules {
  readonly #owner: ScriptProcess;
  readonly #parts: Parts;
  readonly #outside: <Result>(work: () => Result) => Result;
  readonly #loaded = new Map<string, unknown>();

  /** @param outside runs the work with the view of the simulator */
  constructor(owner: ScriptProcess, parts: Parts, outside: <Result>(work: () => Result) => Result) {
    this.#owner = owner;
    this.#parts = parts;
    this.#outside = outside;
  }

  /** As `process.getBuiltinModule`. */
  readonly builtIn = (specifier: string): unknown => {
    if (typeof specifier !== "string") check(process.getBuiltinModule, [specifier]);
    if (!isBuiltin(specifier)) return undefined;
    const name = specifier.replace(/^node:/, "");
    if (!this.#loaded.has(name)) this.#loaded.set(name, this.#make(name));
    return this.#loaded.get(name);
  };

  #make(name: string): unknown {
    if (name === "process" || name === "console") return Reflect.get(globalThis, name);
    const real: object = Object(this.#outside(() => process.getBuiltinModule(`node:${name}`)));
    const { globals, ofModules } = this.#parts;
    const shared = Object.entries(globals).filter(([key]) => Object.hasOwn(real, key));
    const parts = { ...Object.fromEntries(shared), ...ofModules[name], ...this.#ownPartsOf(name) };
    const unknown = unknownMembersOf(name, real);
    if (unknown === undefined) {
      const base = typeof real === "function" ? refusalOf(this.#owner, name) : {};
      if (typeof base === "function") refusing(this.#owner, name, Reflect.get(real, "prototype") ?? {}, base.prototype);
      return refusing(this.#owner, name, real, Object.assign(base, picked(real, harmless[name] ?? ""), parts));
    }
    // The process sees its own stand-ins in such a module.
    if (typeof real === "function") return real;
    const own = { ...this.#outside(() => standInsOf(this.#owner, `${name}.`, real, unknown)), ...parts };
    // A package that patches this copy changes no other process.
    return Object.create(Object.prototype, {
      // This leaves out the members whose keys are symbols.
      ...Object.fromEntries(Object.entries(Object.getOwnPropertyDescriptors(real))),
      ...Object.getOwnPropertyDescriptors(own),
    });
  }

  #ownPartsOf(name: string): object | undefined {
    const owner = this.#owner;
    const { timers } = this.#parts;
    const { functions, promises } = timers;
    const shared = new Map<unknown, unknown>();
    const makers: Record<string, () => object> = {
      async_hooks: () => ({ AsyncResource, AsyncLocalStorage: storageClassOf(owner) }),
      child_process: () => childProcessesOf(owner),
      dgram: () => dgramOf(owner),
      dns: () => ({ ...dnsOf(owner), lookup: dns.lookup, promises: this.builtIn("dns/promises") }),
      "dns/promises": () => ({ ...dnsPromisesOf(owner), lookup: promisify(dns.lookup) }),
      fs: () => ({
        readFile,
        promises: this.builtIn("fs/promises"),
        ...copyFunctions,
        ...directoryFunctions,
        ...blobFunctions,
        ...fileWatchersOf(timers),
      }),
      "fs/promises": () => ({ cp, opendir }),
      http2: () => ({ connect: connectOf(owner) }),
      // Many clients create an agent for each protocol when they are loaded.
      https: () => ({
        Agent: class extends (Agent as new () => object) {
          createConnection = refusalOf(owner, "TLS");
        },
      }),
      // The thread keeps the compiled files itself.
      module: () => ({
        enableCompileCache(given: unknown = ""): object {
          if (typeof given !== "string" && (typeof given !== "object" || given === null))
            check(enableCompileCache, [given]);
          return { status: constants.compileCacheStatus.DISABLED };
        },
        flushCompileCache: (given: unknown = false) =>
          void (typeof given === "boolean" || check(flushCompileCache, [given])),
        getCompileCacheDir: () => undefined,
      }),
      inspector: () => ({ url: () => undefined }),
      os: () => systemOf(owner),
      timers: () => ({ ...functions, promises }),
      "timers/promises": () => promises,
      tty: () => ({ isatty: () => false }),
      v8: () => heapParts,
      worker_threads: () => ({
        receiveMessageOnPort,
        getEnvironmentData: (key: unknown) => shared.get(key),
        setEnvironmentData: (key: unknown, value: unknown) => void shared.set(key, value),
        isMainThread: true,
        threadId: 0,
        threadName: "",
        resourceLimits: {},
        parentPort: null,
        workerData: null,
      }),
    };
    return makers[name]?.();
  }
}

const storageClassOf = (owner: ScriptProcess): unknown =>
  class extends AsyncLocalStorage<unknown> {
    constructor(...given: []) {
      super(...given);
      owner.hasContexts = true;
      owner.cleanups.add(() => this.disable());
    }
  };

/** The functions of node:os. Their answers are the same on all computers. */
function systemOf({ machine: { name, ip, clock } }: ScriptProcess): object {
  const interfaceOf = (address: string, netmask: string, bits: number) => [
    { address, netmask, family: "IPv4", mac: "00:00:00:00:00:00", internal: bits === 8, cidr: `${address}/${bits}` },
  ];
  return {
    hostname: () => name,
    platform: () => "linux",
    type: () => "Linux",
    release: () => "6.1.0",
    version: () => "#1 SMP",
    // Node throws its error for any other value.
    getPriority: (pid: number = 0) => (Number.isInteger(pid) && pid >= 0 && pid < 2 ** 31 ? 0 : getPriority(pid)),
    tmpdir: () => "/tmp",
    homedir: () => "/data",
    userInfo: () => ({ uid: userId, gid: userId, username: "node", homedir: "/data", shell: null }),
    uptime: () => clock.monotonicNs / 1e9,
    availableParallelism: () => 1,
    cpus: () => [{ model: "simulated", speed: 0, times: { user: 0, nice: 0, sys: 0, idle: 0, irq: 0 } }],
    loadavg: () => [0, 0, 0],
    totalmem: () => 2 ** 32,
    freemem: () => 2 ** 31,
    networkInterfaces: () => ({
      lo: interfaceOf("127.0.0.1", "255.0.0.0", 8),
      eth0: interfaceOf(ipText(ip), "255.255.0.0", 16),
    }),
  };
}
