/*
 * node:child_process on a machine that has no other program, not even a shell. Packages run commands such as `git` or
 * `getconf` to learn about their computer, and do without the answer. Source: the behaviour of Node after ENOENT.
 */

import real, { ChildProcess } from "node:child_process";
import { EventEmitter } from "node:events";
import process from "node:process";
import { PassThrough } from "node:stream";
import { promisify } from "node:util";
import { check } from "../sandbox/dry-run.ts";
import { replace } from "../sandbox/replace.ts";
import { phases, type ScriptProcess } from "./loop/process.ts";
import { statusOf } from "./loop/system-errors.ts";

interface Options {
  readonly shell?: boolean | string;
  readonly stdio?: string | readonly unknown[];
  readonly encoding?: string | null;
  readonly input?: unknown;
}

interface Command {
  /** What the node has asked for, also if a shell would have started it. */
  readonly program: string;
  readonly file: string;
  readonly args: readonly string[];
  readonly options: Options;
}

type Done = (error: Error, stdout: unknown, stderr: unknown) => void;

/** The functions that fail as under Node. `fork` is not among them. */
export function childProcessesOf(owner: ScriptProcess): object {
  /** @param hasEffect the node does not wait for an answer, so the program would have worked beside it */
  function errorOf({ program, file, args }: Command, call: string, hasEffect = false): Error {
    // Each machine that runs the node has this program.
    if (program === "node") owner.refuse("starts another process of Node");
    const syscall = `${call} ${file}`;
    const mark = `${syscall} ENOENT`;
    owner.lack({ kind: "program", subject: program, action: `starts the program ${program}`, mark, hasEffect });
    return Object.assign(new Error(mark), {
      ...{ errno: statusOf("ENOENT"), code: "ENOENT", syscall },
      ...{ path: file, spawnargs: args },
    });
  }

  function spawnSync(command: Command) {
    checkStreams(command.options, true);
    const error = errorOf(command, "spawnSync");
    return { error, status: null, signal: null, output: null, pid: 0, stdout: undefined, stderr: undefined };
  }

  function execSync(command: Command): never {
    const result = spawnSync(command);
    throw Object.assign(result.error, result);
  }

  function execFile(command: Command, done: Done | undefined): EventEmitter {
    const { file, args, options } = command;
    const cmd = options.shell ? args.at(-1) : [file, ...args].join(" ");
    const error = Object.assign(errorOf(command, "spawn"), { cmd, timedOut: false });
    const output = options.encoding === "buffer" || options.encoding === null ? Buffer.alloc(0) : "";
    return childOf(owner, command, error).on("error", () => done?.(error, output, output));
  }

  function withCallback(parse: (given: readonly unknown[]) => Command): unknown {
    const run = (...given: unknown[]) => execFile(parse(given), given.find(isCallback));
    const promised = (...given: unknown[]): Promise<unknown> => {
      let fail = (_error: Error): void => undefined;
      const promise = new Promise((_resolve, reject) => {
        fail = reject;
      });
      const child = execFile(parse(given), (error, stdout, stderr) => fail(Object.assign(error, { stdout, stderr })));
      return Object.assign(promise, { child });
    };
    return Object.defineProperty(run, promisify.custom, { value: promised });
  }

  // Otherwise a check of arguments could start a real program.
  if (!String(real.spawn).includes("child.spawn(")) return {};
  const [ofSpawn, ofExec, ofExecFile] = [
    parserOf(real.spawn, commandOf),
    parserOf(real.exec, shellCommandOf),
    parserOf(real.execFile, commandOf),
  ];
  return {
    spawn(...given: unknown[]): EventEmitter {
      const command = ofSpawn(given);
      checkStreams(command.options, false);
      return childOf(owner, command, errorOf(command, "spawn", true));
    },
    spawnSync: (...given: unknown[]) => spawnSync(ofSpawn(given)),
    exec: withCallback(ofExec),
    execSync: (...given: unknown[]) => execSync(ofExec(given)),
    execFile: withCallback(ofExecFile),
    execFileSync: (...given: unknown[]) => execSync(ofExecFile(given)),
  };
}

/** Node's own function checks the arguments first. It is stopped where it would start the program. */
const parserOf =
  (ofNode: (...given: never[]) => unknown, parse: (given: readonly unknown[]) => Command) =>
  (given: readonly unknown[]): Command => {
    const restore = replace(ChildProcess.prototype, { spawn: stop });
    try {
      check(ofNode, given);
    } catch (thrown) {
      if (thrown !== stop) throw thrown;
    } finally {
      restore();
    }
    return parse(given);
  };

const startChild: (options: object) => unknown = Reflect.get(ChildProcess.prototype, "spawn");
const wrongInput =
  'The "options.stdio[0]" property must be of type string or an instance of Buffer, TypedArray, or DataView';
const streamKinds: readonly unknown[] = ["pipe", "overlapped", "ignore", "inherit"];

/** Node checks these options after the point at which `parserOf` stops it. These calls name no program, so they start none. */
function checkStreams({ stdio, input }: Options, isSync: boolean): void {
  const isUnknown = (it: unknown): boolean => typeof it === "string" && it !== "ipc" && !streamKinds.includes(it);
  if (Array.isArray(stdio)) {
    if (!isSync && stdio.some(isUnknown)) check(startChild, [{ stdio: stdio.filter(isUnknown) }], {});
  } else if (stdio && !streamKinds.includes(stdio)) check(startChild, [{ stdio }], {});
  if (isSync && input && typeof input !== "string" && !ArrayBuffer.isView(input))
    throw Object.assign(new TypeError(wrongInput), { code: "ERR_INVALID_ARG_TYPE" });
}

function stop(): never {
  throw stop;
}

const isCallback = (given: unknown): given is Done => typeof given === "function";

const optionsIn = (given: readonly unknown[]): Options =>
  given.find((it) => typeof it === "object" && it !== null && !Array.isArray(it)) ?? {};

function commandOf(given: readonly unknown[], options = optionsIn(given)): Command {
  const [file, list] = [String(given[0]), given[1]];
  const args = Array.isArray(list) ? list.map(String) : [];
  const { shell } = options;
  if (!shell) return { program: file, file, args, options };
  const [program = ""] = file.trim().split(/\s/);
  return { program, file: shell === true ? "/bin/sh" : shell, args: ["-c", [file, ...args].join(" ")], options };
}

function shellCommandOf(given: readonly unknown[]): Command {
  const options = optionsIn(given);
  return commandOf(given, { ...options, shell: options.shell || true });
}

/** A child that has not started. It reports that in the next tick. */
function childOf(owner: ScriptProcess, { file, args, options }: Command, error: Error): EventEmitter {
  const { stdio = "pipe" } = options;
  const streams = [0, 1, 2].map((fd) =>
    ((typeof stdio === "string" ? stdio : stdio[fd]) ?? "pipe") === "pipe" ? new PassThrough() : null,
  );
  const [stdin, stdout, stderr] = streams;
  const exitCode = statusOf("ENOENT");
  const child = Object.assign(new EventEmitter(), {
    [Symbol.dispose]: () => undefined,
    ...{ pid: undefined, connected: false, killed: false, exitCode: null, signalCode: null, timedOut: false },
    ...{ spawnfile: file, spawnargs: [file, ...args], stdin, stdout, stderr, stdio: streams },
    ...{ kill: () => false, ref: () => undefined, unref: () => undefined },
  });
  const fail = (): void => {
    Object.assign(child, { exitCode });
    stdin?.destroy();
    for (const stream of [stdout, stderr]) stream?.end().resume();
    owner.post(
      phases.close,
      owner.bound(() => child.emit("close", exitCode, null)),
    );
    child.emit("error", error);
  };
  process.nextTick(() => owner.guard(fail));
  return child;
}
