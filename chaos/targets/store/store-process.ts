/*
 * The drill's end of the process that runs a store file (`host/host.ts`). `close` ends that process and its children.
 *
 * It also notices when the file itself fails. Its calls then time out or fail, which a check would blame on the store.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { availableParallelism, loadavg } from "node:os";
import type { StoreNodes } from "../../../scenarios/targets/store/store.ts";
import type { StoreCall, StoreResult } from "../../../scenarios/targets/store/store-calls.ts";
import {
  errorText,
  isStrayFailure,
  plainError,
  type StoreSource,
} from "../../../scenarios/targets/store/store-error.ts";
import { type ClusterError, OptionError, RecurringError } from "../../cluster/cluster-error.ts";
import { ExitGuard } from "../../cluster/process/exit-guard.ts";
import { ProcessTree } from "../../cluster/process/process-tree.ts";
import { programFile } from "../../cluster/programs.ts";
import { BlockWatch, pingEveryMs } from "./block-watch.ts";
import type { HostApi, HostMessage, HostRequest } from "./host/host.ts";
import type { StoreCode } from "./host/load.ts";

export interface StoreFile extends StoreCode, StoreSource {
  /** For `inProcess`: returns the module of a node as JavaScript, or undefined if Node can run it as it is. */
  readonly compileNode?: (file: string) => Promise<string | undefined>;
}

type Method = keyof HostApi;
type ArgsOf<Name extends Method> = Parameters<HostApi[Name]>;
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
  /** By the id of a call that was given up: the receiver of its result, if that has a wrong type. */
  readonly #abandoned = new Map<number, Parameters<StoreCall>[4]>();
  readonly #waiting = new Map<number, { readonly method: Method; readonly settle: (result: StoreResult) => void }>();
  readonly #blocks = new BlockWatch(() => this.#tell("ping"));
  /** Ends the messages that point to the file's output. */
  readonly #seeLog: string;
  #pings: NodeJS.Timeout | undefined;
  #failure: ClusterError | undefined;
  #lastId = 0;
  #end: string | undefined;

  /** @param logFile receives what the file prints; undefined: standard error */
  constructor(file: StoreFile, logFile: string | undefined) {
    this.file = file;
    this.#seeLog = logFile === undefined ? "" : `; see ${logFile}`;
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
      this.#failure ??= new RecurringError(`${file.name}: ${this.#end}${this.#seeLog}`);
      for (const { settle } of this.#waiting.values()) settle(failure("", this.#end));
    });
    this.#started = Promise.race([new Promise((resolve) => this.#child.once("message", resolve)), this.#ended]);
    this.#child.on("message", (message: HostMessage) => this.#receive(message));
  }

  /**
   * The first failure of the file itself; undefined if it has none. A run with such a failure has no verdict.
   * An `OptionError` is a mistake in its code.
   */
  get failure(): ClusterError | undefined {
    return this.#failure;
  }

  /**
   * From now on, a blocked process is a failure. Until then, `prepare` and `setUp` may block it. A result of a wrong type is
   * no longer a failure, because the run reports it.
   */
  watch(): void {
    this.#pings ??= setInterval(() => {
      const block = this.#blocks.tick([...this.#waiting.values()].map(({ method }) => method));
      if (block === undefined) return;
      const { calls, limitMs } = block;
      const where = calls.length === 0 ? "" : ` (open calls: ${calls.join(", ")})`;
      this.#failure ??= new RecurringError(
        `${this.file.name} blocked its process for more than ${limitMs / 1_000} s${where}, so no call reached the store; wait with await, and not with execFileSync or a loop`,
      );
    }, pingEveryMs);
  }

  /** The result never rejects. After `cancel` it is an error. */
  #send(method: Method, args: readonly unknown[]) {
    const id = ++this.#lastId;
    const result = new Promise<StoreResult>((resolve) => {
      if (this.#end === undefined) this.#waiting.set(id, { method, settle: resolve });
      else resolve(failure(method, this.#end));
    }).finally(() => this.#waiting.delete(id));
    this.#tell({ id, method, args });
    const cancel = (message = "it was abandoned"): void => {
      if (this.#waiting.has(id)) this.#tell({ abandon: id });
      this.#waiting.get(id)?.settle(failure(method, message));
    };
    return { id, result, cancel };
  }

  /** The time limit begins when the process has started. The result never rejects. */
  async ask<Name extends Method>(timeoutMs: number, method: Name, ...args: ArgsOf<Name>) {
    await this.#started;
    const { result, cancel } = this.#send(method, args);
    const timer = setTimeout(() => cancel(`it did not return within ${timeoutMs} ms`), timeoutMs);
    return result.finally(() => clearTimeout(timer)) as Promise<StoreResult<ValueOf<Name>>>;
  }

  /** As `ask`, for a step that needs no node and must succeed. @throws `failure` */
  async require<Name extends Method>(idleMs: number, method: Name, ...args: ArgsOf<Name>): Promise<ValueOf<Name>> {
    const result = await this.ask(onThisMachine(idleMs), method, ...args);
    if ("value" in result) return result.value;
    this.#failure ??= new OptionError(errorText(result.error, this.file));
    throw this.#failure;
  }

  /** Runs the file, and tells it the nodes if there are any. @throws `failure` */
  async load(nodes?: StoreNodes) {
    const { code, settings, planned } = this.file;
    const facts = await this.require(loadMs, "load", { code, settings, planned });
    if (nodes !== undefined) await this.require(loadMs, "place", nodes);
    return facts;
  }

  /** For the pure code that calls a store. */
  readonly call: StoreCall = (method, node, args, done, late) => {
    const { id, result, cancel } = this.#send(method, [node, ...args]);
    void result.then(done as (result: StoreResult) => void);
    return () => {
      if (late !== undefined && this.#waiting.has(id)) this.#abandoned.set(id, late);
      cancel();
    };
  };

  /** Call it after reading `failure`, because it ends the process. */
  async close(): Promise<void> {
    clearInterval(this.#pings);
    this.#tree.kill();
    await this.#ended;
    this.#guard.set("");
  }

  #receive(message: HostMessage): void {
    if (message === "pong") this.#blocks.answered();
    // The file may send messages too.
    if (typeof message !== "object" || message === null) return;
    if ("stray" in message && isStrayFailure(message.stray, this.file)) {
      this.#failure ??= new OptionError(`${errorText(message.stray, this.file)}${this.#seeLog}`);
    } else if ("mistake" in message) {
      const isFinding = message.mistake.isWrongResult && this.#pings !== undefined;
      if (!isFinding) this.#failure ??= new OptionError(errorText(message.mistake, this.file));
    } else if ("result" in message) {
      const { id, result } = message;
      this.#waiting.get(id)?.settle(result);
      if ("error" in result && result.error.isWrongResult) this.#abandoned.get(id)?.(result.error);
      this.#abandoned.delete(id);
    }
  }

  #tell(request: HostRequest): void {
    // If the channel is closed, the end of the process fails the call.
    void this.#started.then(() => this.#child.connected && this.#child.send(request, () => undefined));
  }
}

const failure = (method: string, message: string): StoreResult => ({ error: plainError(method, message) });

/** Time for the file and the client's package to load. */
export const loadMs = 8_000;
