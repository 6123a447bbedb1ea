/*
 * The built-in modules that one process can import. A function that this file does not offer ends the run.
 */

import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import dns from "node:dns";
import { Agent } from "node:http";
import { builtinModules, isBuiltin } from "node:module";
import process from "node:process";
import { promisify } from "node:util";
import { ipText } from "../machine/net/addresses.ts";
import { childProcessesOf } from "./child-processes.ts";
import { heapParts } from "./diagnostics.ts";
import { copyFunctions, cp } from "./files/copies.ts";
import { directoryFunctions, opendir } from "./files/directories.ts";
import { userId } from "./files/functions.ts";
import { readFile } from "./files/read-file.ts";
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
  diagnostics_channel: "channel tracingChannel hasSubscribers subscribe unsubscribe Channel",
  os: "EOL devNull endianness arch machine",
  perf_hooks: "createHistogram",
  v8: "startupSnapshot serialize deserialize Serializer Deserializer DefaultSerializer DefaultDeserializer",
  worker_threads: "markAsUncloneable markAsUntransferable",
};

/** What a process also has among its globals. */
interface Parts {
  readonly requireAt: (place: string | URL) => unknown;
  readonly timers: Timers;
  readonly channels: object;
  readonly monitors: object;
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
    if (!isBuiltin(specifier)) return undefined;
    const name = specifier.replace(/^node:/, "");
    if (!this.#loaded.has(name)) this.#loaded.set(name, this.#make(name));
    return this.#loaded.get(name);
  };

  #make(name: string): unknown {
    if (name === "process" || name === "console") return Reflect.get(globalThis, name);
    const real: object = Object(this.#outside(() => process.getBuiltinModule(`node:${name}`)));
    const unknown = unknownMembersOf(name, real);
    if (unknown === undefined)
      return refusing(this.#owner, name, real, { ...picked(real, harmless[name] ?? ""), ...this.#ownPartsOf(name) });
    // The process sees its own stand-ins in such a module.
    if (typeof real === "function") return real;
    const own = {
      ...this.#outside(() => standInsOf(this.#owner, `${name}.`, real, unknown)),
      ...this.#ownPartsOf(name),
    };
    // A package that patches this copy changes no other process.
    return Object.create(Object.prototype, {
      // This leaves out the members whose keys are symbols.
      ...Object.fromEntries(Object.entries(Object.getOwnPropertyDescriptors(real))),
      ...Object.getOwnPropertyDescriptors(own),
    });
  }

  #ownPartsOf(name: string): object | undefined {
    const owner = this.#owner;
    const { timers, channels, monitors } = this.#parts;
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
      module: () => ({ builtinModules, isBuiltin, createRequire: this.#parts.requireAt }),
      inspector: () => ({ url: () => undefined }),
      os: () => systemOf(owner),
      perf_hooks: () => ({ performance, ...picked(performance, "eventLoopUtilization"), ...monitors }),
      timers: () => ({ ...functions, promises }),
      "timers/promises": () => promises,
      tty: () => ({ isatty: () => false }),
      v8: () => heapParts,
      worker_threads: () => ({
        ...channels,
        receiveMessageOnPort,
        getEnvironmentData: (key: unknown) => shared.get(key),
        setEnvironmentData: (key: unknown, value: unknown) => void shared.set(key, value),
        isMainThread: true,
        threadId: 0,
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
    getPriority: () => 0,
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
