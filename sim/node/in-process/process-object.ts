/*
 * The objects `process` and `console` of one program, and the ways in which that program ends.
 * Source: the page "Process" of Node's documentation.
 */

import { Console } from "node:console";
import { EventEmitter } from "node:events";
import fs from "node:fs";
import { constants } from "node:os";
import real from "node:process";
import { Readable, Writable } from "node:stream";
import { inspect, parseEnv } from "node:util";
import { sdkVariablesOf } from "../../../scenarios/run/logs/sdk-output.ts";
import { sdkDirectory } from "../../linux/files/file-system.ts";
import { check, checked } from "../sandbox/dry-run.ts";
import { replace } from "../sandbox/replace.ts";
import { missingBinding, missingLibrary } from "./absences.ts";
import type { clocksOf } from "./clocks.ts";
import { memory } from "./diagnostics.ts";
import { checkPath } from "./files/arguments.ts";
import { Failure, type FileCalls } from "./files/file-calls.ts";
import { userId } from "./files/functions.ts";
import { isUsualSetting } from "./locale.ts";
import { ended, type Lifecycle, phases, type ScriptProcess } from "./loop/process.ts";
import { fileErrorOf } from "./loop/system-errors.ts";
import { requireCallback, requireString } from "./loop/timers.ts";
import { cloneableProxies } from "./messages.ts";
import { picked, refusing } from "./refusals.ts";

/** What `process` is made of. */
export interface ProcessParts {
  /** The path of the script, and its arguments. */
  readonly words: readonly string[];
  readonly variables: ReadonlyMap<string, string>;
  readonly clocks: ReturnType<typeof clocksOf>;
  readonly files: FileCalls;
  readonly mainModule: () => unknown;
  readonly getBuiltinModule: (name: string) => unknown;
}

const [realConsole, { emitWarning }, { chmodSync }] = [console, real, fs];
const exitCodes = { uncaught: 1, handlerFailed: 7, unsettledAwait: 13, abort: 134 } as const;
/** They exist only in some processes, or come from an option of Node. */
const rareMembers =
  "send disconnect channel connected noDeprecation throwDeprecation traceDeprecation noProcessWarnings traceProcessWarnings";
/** Node's defaults. A node never writes a report. */
const reportSettings = {
  ...{ directory: "", filename: "", signal: "SIGUSR2", compact: false, excludeEnv: false, excludeNetwork: false },
  ...{ reportOnFatalError: false, reportOnSignal: false, reportOnUncaughtException: false },
};
/** A tick costs far less than a system call. */
const tickEvents = 0.05;

/** The life of one program. */
export class ProcessObject implements Lifecycle {
  readonly process: EventEmitter & { exitCode?: number | string | undefined; _exiting?: boolean };
  readonly console: Console;
  /** Its top level awaits a promise. */
  #isLoading = false;
  readonly #owner: ScriptProcess;
  /** The number of callbacks when it has last emitted `beforeExit`. */
  #idleAt = Number.NaN;

  constructor(owner: ScriptProcess, parts: ProcessParts) {
    this.#owner = owner;
    const streams = { stdout: outputOf(owner, 1), stderr: outputOf(owner, 2) };
    this.console = refusing(owner, "console", realConsole, consoleOf(streams));
    const own = Object.assign(new EventEmitter(), streams, factsOf(owner, parts), this.#functionsOf(parts));
    Object.defineProperties(own, {
      exitCode: exitCodeProperty(),
      mainModule: { get: parts.mainModule, set: () => undefined },
    });
    for (const name of ["on", "addListener", "prependListener"] as const) own[name] = withCatchableSignals(own[name]);
    this.process = refusing(owner, "process", real, own);
  }

  #functionsOf({ files, getBuiltinModule }: ProcessParts): object {
    const owner = this.#owner;
    return {
      getBuiltinModule,
      binding(name: unknown): never {
        throw missingBinding(owner, name);
      },
      dlopen(_module: unknown, path: string): never {
        throw missingLibrary(owner, path);
      },
      nextTick(work: (...values: unknown[]) => void, ...values: unknown[]): void {
        requireCallback(work);
        if (owner.admits("nextTick", tickEvents)) real.nextTick(() => owner.guard(() => work(...values)));
      },
      exit: (code = this.process.exitCode): never => {
        this.#exit(code);
        throw ended;
      },
      abort(): never {
        owner.exit(exitCodes.abort);
        throw ended;
      },
      kill: (pid: number, signal?: string | number): true => {
        const number = Number.isInteger(signal) ? signal : Reflect.get(constants.signals, signal || "SIGTERM");
        // Node throws its error for these, and sends no signal.
        if (Number(pid) !== (pid | 0) || number === undefined)
          check(real.kill, [pid, number === undefined ? String(signal) : "unknown"]);
        if (Number(pid) !== Reflect.get(this.process, "pid"))
          throw Object.assign(new Error("kill ESRCH"), {
            errno: -constants.errno.ESRCH,
            code: "ESRCH",
            syscall: "kill",
          });
        if (number !== 0 && this.process.listenerCount(signalNameOf(number)) > 0) owner.signal(number);
        else if (number !== 0) this.onSignal(number);
        return true;
      },
      emitWarning: (...given: unknown[]): void => {
        const warning = warningOf(given);
        this.console.error(`(node) ${warning}`);
        real.nextTick(() => owner.guard(() => this.process.emit("warning", warning)));
      },
      cwd: (): string => files.directory,
      chdir(path: string): void {
        requireString(path);
        try {
          files.directory = files.realPathOf(`${path}/`);
        } catch (thrown) {
          throw thrown instanceof Failure ? fileErrorOf(thrown.error, "chdir", [files.directory, path]) : thrown;
        }
      },
      umask(mask: number | string = files.umask): number {
        const before = files.umask;
        const isRight = typeof mask === "string" ? /^[0-7]+$/.test(mask) : Number.isInteger(mask) && mask >= 0;
        if (!isRight) check(chmodSync, ["", mask]);
        files.umask = typeof mask === "string" ? Number.parseInt(mask, 8) : mask;
        return before;
      },
    };
  }

  /** Replaces the members of the real `process` through which Node's own code reports. Call it outside all processes. */
  get eventsOfNode(): object {
    const { emit } = real;
    const emitOwn = (event: string, value: unknown): true => {
      this.#owner.guard(() => this.process.emit(event, value));
      return true;
    };
    return {
      emit: (event: string, ...values: unknown[]) =>
        event === "rejectionHandled" ? emitOwn(event, values[0]) : Reflect.apply(emit, real, [event, ...values]),
      // Node gives most other warnings once in a thread, so they would make two runs differ.
      emitWarning(warning: unknown): void {
        if (Object(warning).name === "MaxListenersExceededWarning") real.nextTick(emitOwn, "warning", warning);
      },
    };
  }

  /** Queues the top level. Node evaluates an ES module inside a promise job, so its other jobs precede its ticks. */
  load(evaluate: () => Promise<void>, isModule: boolean): void {
    const run = async (): Promise<void> => {
      this.#isLoading = true;
      try {
        if (isModule) await undefined;
        for (const [name, value] of Object.entries<string>(Reflect.get(this.process, "env")))
          checkSetting(this.#owner, name, value);
        await evaluate();
      } catch (thrown) {
        this.#owner.fail(thrown);
      }
      this.#isLoading = false;
    };
    this.#owner.post(phases.close, () => void run());
  }

  onUncaught(thrown: unknown, rejected?: object): void {
    const origin = rejected ? "unhandledRejection" : "uncaughtException";
    try {
      if (rejected && this.process.emit(origin, thrown, rejected)) return;
      this.process.emit("uncaughtExceptionMonitor", thrown, origin);
      if (!this.process.emit("uncaughtException", thrown, origin)) this.#exit(exitCodes.uncaught, reportOf(thrown));
    } catch (second) {
      if (rejected) this.#owner.fail(second);
      else this.#owner.exit(exitCodes.handlerFailed, undefined, reportOf(second));
    }
  }

  onSignal(number: number): void {
    const signal = signalNameOf(number);
    if (!this.process.emit(signal, signal, number)) this.#owner.exit(128 + number, { type: "signal", signal });
  }

  /** The handlers of `beforeExit` and their promises may begin new work. */
  onIdle(): void {
    const { callbacks } = this.#owner;
    const isFinal = callbacks === this.#idleAt + 1;
    this.#idleAt = callbacks;
    if (isFinal) this.#exit(this.process.exitCode ?? (this.#isLoading ? exitCodes.unsettledAwait : 0));
    else this.process.emit("beforeExit", this.process.exitCode ?? 0);
  }

  #exit(code: number | string | undefined, lastLines?: readonly string[]): void {
    this.process.exitCode = code;
    if (!this.process._exiting) {
      this.process._exiting = true;
      this.process.emit("exit", Number(code ?? 0));
    }
    this.#owner.exit(Number(this.process.exitCode ?? 0) & 255, undefined, lastLines);
  }
}

const signalNameOf = (number: number): string =>
  Object.entries(constants.signals).find(([, each]) => each === number)?.[0] ?? `signal ${number}`;

function factsOf(owner: ScriptProcess, { words, variables, clocks, files }: ProcessParts): object {
  const { machine, launch } = owner;
  const environment = {
    HOSTNAME: machine.name,
    HOME: files.directory,
    ...sdkVariablesOf(sdkDirectory),
    ...Object.fromEntries(variables),
  };
  const noUsage = () => ({ user: 0, system: 0 });
  const id = (): number => userId;
  return {
    ...picked(real, "version versions release features config allowedNodeEnvironmentFlags ref unref"),
    ...picked(clocks, "hrtime uptime"),
    ...Object.fromEntries(rareMembers.split(" ").map((it) => [it, undefined])),
    [Symbol.toStringTag]: "process",
    argv: ["node", ...words],
    _exiting: false,
    argv0: "node",
    execPath: "node",
    execArgv: [],
    title: "node",
    debugPort: 9_229,
    sourceMapsEnabled: true,
    platform: "linux",
    env: variablesOf(owner, environment),
    pid: 2 + launch.random.fork("pid").below(4_000_000),
    ppid: 1,
    getuid: id,
    geteuid: id,
    getgid: id,
    getegid: id,
    stdin: Object.assign(Readable.from([]), { fd: 0, ref: () => undefined, unref: () => undefined }),
    memoryUsage: Object.assign(() => ({ ...memory }), { rss: () => memory.rss }),
    resourceUsage: () => Object.fromEntries(Object.keys(real.resourceUsage()).map((name) => [name, 0])),
    cpuUsage: checked(real.cpuUsage, noUsage),
    threadCpuUsage: checked(real.threadCpuUsage, noUsage),
    // The loaders of addons ask it for the C library.
    report: refusing(owner, "process.report", real.report, {
      ...reportSettings,
      getReport(error: unknown = {}): object {
        if (typeof error !== "object" || error === null) check(real.report.getReport, [error]);
        return { header: { glibcVersionRuntime: "2.36" }, sharedObjects: [] };
      },
    }),
    getActiveResourcesInfo: () => [],
    _getActiveHandles: () => [],
    _getActiveRequests: () => [],
    getgroups: () => [userId],
    hasUncaughtExceptionCaptureCallback: () => false,
    loadEnvFile(path?: string | URL): void {
      checkPath(path ?? ".env");
      Object.assign(environment, { ...parseEnv(fs.readFileSync(path ?? ".env", "utf8")), ...environment });
    },
    constrainedMemory: () => 0,
    availableMemory: () => 2 ** 31,
    setSourceMapsEnabled: (isOn: unknown) =>
      void (typeof isOn === "boolean" || check(real.setSourceMapsEnabled, [isOn])),
  };
}

/** No process can catch these two signals. `once` calls `on`. */
const withCatchableSignals = <Self, Given extends [name: string | symbol, ...unknown[]]>(
  add: (this: Self, ...given: Given) => Self,
) =>
  function (this: Self, ...given: Given): Self {
    if (given[0] !== "SIGKILL" && given[0] !== "SIGSTOP") return add.apply(this, given);
    const details = { errno: -constants.errno.EINVAL, code: "EINVAL", syscall: "uv_signal_start" };
    throw Object.assign(new Error("uv_signal_start EINVAL"), details);
  };

/** As `process.env`, which has only strings in ordinary properties. */
function variablesOf(owner: ScriptProcess, environment: object): object {
  const set = (target: object, name: string | symbol, value: unknown): boolean => {
    if (name === "TZ") checkSetting(owner, name, String(value));
    return Reflect.set(target, name, `${value}`);
  };
  const variables = new Proxy(environment, {
    set,
    defineProperty(target, name, descriptor) {
      const { value, writable, enumerable, configurable } = descriptor;
      if ("value" in descriptor && writable && enumerable && configurable) return set(target, name, value);
      const problem =
        "get" in descriptor || "set" in descriptor
          ? "does not accept an accessor(getter/setter) descriptor"
          : "only accepts a configurable, writable, and enumerable data descriptor";
      throw Object.assign(new TypeError(`'process.env' ${problem}`), { code: "ERR_INVALID_OBJECT_DEFINE_PROPERTY" });
    },
  });
  cloneableProxies.add(variables);
  return variables;
}

function checkSetting(owner: ScriptProcess, name: string, value: string): void {
  if (!isUsualSetting(name, value)) owner.refuse(`has a time zone or a locale of its own (${name}=${value})`);
}

/** The real property checks each value, and converts it. */
function exitCodeProperty(): PropertyDescriptor {
  let code: unknown;
  const set = (given: typeof real.exitCode): void => {
    const before = real.exitCode;
    real.exitCode = given;
    [code, real.exitCode] = [real.exitCode, before];
  };
  return { get: () => code, set, enumerable: true };
}

/** Node's own function makes the warning, and passes it to `nextTick`. */
function warningOf(given: readonly unknown[]): unknown {
  let warning: unknown;
  const restore = replace(real, {
    nextTick: (_emit: unknown, made: unknown) => (warning = made),
    noDeprecation: false,
    throwDeprecation: false,
  });
  try {
    check(emitWarning, given);
  } finally {
    restore();
  }
  return warning;
}

function outputOf(owner: ScriptProcess, fd: number): Writable {
  const write = (bytes: Buffer, _encoding: string, done: () => void): void => {
    owner.print(fd, bytes);
    done();
  };
  const stream = new Writable({ write });
  const { write: queue } = stream;
  return Object.assign(stream, {
    fd,
    // Otherwise a loop that prints would go on after its budget has ended the process.
    write(...given: unknown[]): boolean {
      if (owner.hasEnded) throw ended;
      return Reflect.apply(queue, stream, given);
    },
  });
}

/** The functions for a debugger do nothing. */
function consoleOf(streams: { stdout: Writable; stderr: Writable }): Console {
  const ignore = (): void => undefined;
  return Object.assign(new Console({ ...streams, ignoreErrors: false }), {
    ...{ Console, profile: ignore, profileEnd: ignore, timeStamp: ignore },
    createTask: () => ({ run: (work: () => unknown) => work() }),
  });
}

/** The last words of Node after an uncaught error, in the form that the checks of logs know. */
function reportOf(thrown: unknown): readonly string[] {
  const text = inspect(thrown);
  const [, place = "node:1"] = /^\s+at (?:.*\()?(\S+:\d+):\d+/m.exec(text) ?? [];
  return [place, "    ^", "", ...text.split("\n"), "", `Node.js ${real.version}`];
}
