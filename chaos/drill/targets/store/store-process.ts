/*
 * The drill's end of the process that runs a store file (`host/host.ts`). `close` ends that process and its children.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { availableParallelism, loadavg } from "node:os";
import { OptionError } from "../../../cluster/cluster-error.ts";
import { ExitGuard } from "../../../cluster/process/exit-guard.ts";
import { ProcessTree } from "../../../cluster/process/process-tree.ts";
import { programFile } from "../../../cluster/programs.ts";
import type { HostApi, HostError, HostRequest, HostResult } from "./host/host.ts";
import type { StoreCode } from "./host/load.ts";

export interface StoreFile extends StoreCode {
  /** As the user typed it. */
  readonly name: string;
  /** File, line and column of the innermost frame in the user's code; "" if the stack has none. */
  placeOf(stack: string): string;
}

export type Method = keyof HostApi;
export type ArgsOf<Name extends Method> = Parameters<HostApi[Name]> extends [AbortSignal, ...infer Rest] ? Rest : never;
type ValueOf<Name extends Method> = Awaited<ReturnType<HostApi[Name]>>;

/** A time limit for an idle machine, stretched by the processes that wait for each core. */
export const onThisMachine = (idleMs: number): number =>
  Math.round(idleMs * Math.max(1, (loadavg()[0] ?? 0) / availableParallelism()));

export class StoreProcess {
  readonly file: StoreFile;
  readonly #child: ChildProcess;
  readonly #tree = new ProcessTree();
  readonly #guard = new ExitGuard();
  /** Resolves when the process accepts requests, or has ended. */
  readonly #started: Promise<unknown>;
  readonly #ended: Promise<void>;
  readonly #waiting = new Map<number, (result: HostResult) => void>();
  #lastId = 0;
  #end: string | undefined;

  /** @param logFile receives what the file prints; undefined: standard error */
  constructor(file: StoreFile, logFile: string | undefined) {
    this.file = file;
    const log = logFile === undefined ? 2 : openSync(logFile, "a");
    this.#guard.set(this.#tree.killScript);
    this.#child = spawn(process.execPath, [programFile("store-host")], {
      stdio: ["ignore", log, log, "ipc"],
      env: { ...process.env, ...this.#tree.variables },
      serialization: "advanced",
      detached: true,
    });
    if (logFile !== undefined) closeSync(log);
    if (this.#child.pid !== undefined) this.#tree.adopt(this.#child.pid);
    this.#ended = new Promise<string>((resolve) => {
      this.#child.on("error", ({ message }) => resolve(message));
      this.#child.once("exit", (exitCode, signal) => resolve(signal ?? `exit code ${exitCode}`));
    }).then((how) => {
      this.#end = `the process that runs the file has ended (${how})`;
      for (const settle of this.#waiting.values()) settle(failure("", this.#end));
    });
    this.#started = Promise.race([new Promise((resolve) => this.#child.once("message", resolve)), this.#ended]);
    this.#child.on("message", ({ id, result }: { readonly id: number; readonly result: HostResult }) =>
      this.#waiting.get(id)?.(result),
    );
  }

  /** Why the process no longer answers; undefined while it runs. */
  get end(): string | undefined {
    return this.#end;
  }

  /** The result never rejects. After `cancel` it is an error. */
  send<Name extends Method>(method: Name, ...args: ArgsOf<Name>) {
    const id = ++this.#lastId;
    const result = new Promise<HostResult>((resolve) => {
      if (this.#end === undefined) this.#waiting.set(id, resolve);
      else resolve(failure(method, this.#end));
    }).finally(() => this.#waiting.delete(id));
    this.#tell({ id, method, args });
    const cancel = (message = "it was abandoned"): void => {
      if (this.#waiting.has(id)) this.#tell({ abandon: id });
      this.#waiting.get(id)?.(failure(method, message));
    };
    return { result: result as Promise<HostResult<ValueOf<Name>>>, cancel };
  }

  /** As `send`, with a time limit that begins when the process has started. */
  async ask<Name extends Method>(timeoutMs: number, method: Name, ...args: ArgsOf<Name>) {
    await this.#started;
    const { result, cancel } = this.send(method, ...args);
    const timer = setTimeout(() => cancel(`it did not return within ${timeoutMs} ms`), timeoutMs);
    return result.finally(() => clearTimeout(timer));
  }

  /** As `ask`, for a step that needs no node and must succeed. @throws OptionError */
  async require<Name extends Method>(idleMs: number, method: Name, ...args: ArgsOf<Name>): Promise<ValueOf<Name>> {
    const result = await this.ask(onThisMachine(idleMs), method, ...args);
    if ("error" in result) throw new OptionError(this.textOf(result.error));
    return result.value;
  }

  /** Runs the file. @throws OptionError */
  load() {
    const { code, settings } = this.file;
    return this.require(loadMs, "load", { code, settings });
  }

  /** For example `my-store.ts:12:5: write: x is not defined`. */
  textOf({ stack, in: method, message }: HostError): string {
    return [
      this.file.placeOf(stack) || this.file.name,
      ...(method === "" || method === "load" ? [] : [method]),
      message,
    ].join(": ");
  }

  async close(): Promise<void> {
    this.#tree.kill();
    await this.#ended;
    this.#guard.set("");
  }

  #tell(request: HostRequest): void {
    // If the channel is closed, the end of the process fails the call.
    void this.#started.then(() => this.#child.connected && this.#child.send(request, () => undefined));
  }
}

const failure = (method: string, message: string): HostResult<never> => ({
  error: { in: method, message, stack: "", isNotDone: false, isMistake: false },
});

/** Time for the file and the client's package to load. */
export const loadMs = 8_000;
