/*
 * One instance of a user's command, as faults see it. Signals go to all its descendants, because commands such as
 * `go run`, `npm start` and shell scripts do their work in a child process.
 *
 * A command has ended when its own process has exited. After exit code 0, its descendants run on until `close`, so a
 * start script can leave a service in the background.
 */
import { type ChildProcessByStdio, spawn } from "node:child_process";
import { appendFileSync, mkdirSync } from "node:fs";
import { basename, dirname } from "node:path";
import type { Readable } from "node:stream";
import { setImmediate, setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../../../../core/text.ts";
import type { ProgramEvent } from "../../../../scenarios/history/history.ts";
import type { TargetProcess } from "../../../../scenarios/targets/client/fault-targets.ts";
import { ClusterError } from "../../../cluster/cluster-error.ts";
import { ExitGuard } from "../../../cluster/process/exit-guard.ts";
import { ProcessTree } from "../../../cluster/process/process-tree.ts";
import { readLines } from "./output-lines.ts";

export interface InstanceOptions {
  readonly name: string;
  readonly words: readonly string[];
  readonly env: { readonly [variable: string]: string | undefined };
  /** Receives the standard output of all incarnations. */
  readonly outputFile: string;
  /** True: the instance runs as long as any of its processes does. */
  readonly isServer: boolean;
  readonly onEvent: (kind: ProgramEvent["kind"], text: string) => void;
  /** Called when the command ends by itself. `failure` is undefined for exit code 0. */
  readonly onExit: (failure: string | undefined) => void;
  readonly onStartError: (error: Error) => void;
  /** Called when the run cannot go on, for example because the disk is full. */
  readonly onError: (error: unknown) => void;
  /** Called by `close` when the command is gone. */
  readonly onClose: () => Promise<void>;
}

interface Incarnation {
  readonly child: ChildProcessByStdio<null, Readable, Readable>;
  readonly tree: ProcessTree;
  /** Resolves when the last line of output was read. */
  readonly drained: Promise<unknown>;
  /** Faultline has ended it, so its exit is not reported. */
  isEnded: boolean;
}

/** Time between SIGTERM and SIGKILL, and the longest wait after SIGKILL. */
export const gracefulMs = 5_000;
/** A descendant can keep the pipes open after the exit of the command. */
const lastOutputMs = 100;
const stacksMs = 2_000;
const scanEveryMs = 1_000;

export class Instance implements TargetProcess {
  state: TargetProcess["state"] = "exited";
  readonly clients: ReadonlySet<string>;
  readonly #options: InstanceOptions;
  readonly #guard = new ExitGuard();
  #current: Incarnation | undefined;
  #isClosed = false;
  /** Receives the output after SIGQUIT. */
  #stacks: string[] | undefined;
  /** The starts and the end of the instance happen one after the other. */
  #changes = Promise.resolve();

  constructor(options: InstanceOptions) {
    this.#options = options;
    this.clients = new Set([options.name]);
    this.#write(Buffer.alloc(0));
  }

  /** Whether the command or one of its descendants runs. */
  get hasProcesses(): boolean {
    return this.state === "running" || this.pids.length > 0;
  }

  get pids(): readonly number[] {
    return this.#current?.tree.scan() ?? [];
  }

  /** Also makes the first start. It waits for the end of the last incarnation, which may still hold a port or a lock. */
  restart(): void {
    this.state = "running";
    this.#change(async () => {
      await this.#remove();
      if (this.state === "running" || this.state === "paused") this.#spawn();
      if (this.state === "paused") this.#current?.tree.signal("SIGSTOP");
    });
  }

  kill(): void {
    this.state = "killed";
    this.#end()?.tree.kill();
    this.#options.onEvent("killed", "");
  }

  pause(): void {
    this.state = "paused";
    this.#current?.tree.signal("SIGSTOP");
    this.#options.onEvent("paused", "");
  }

  resume(): void {
    this.state = "running";
    this.#current?.tree.signal("SIGCONT");
    this.#options.onEvent("resumed", "");
  }

  /**
   * Ends a Go program with SIGQUIT, and returns what it then prints. Other programs would dump their memory.
   *
   * @param isGo its output has shown Go tests. Without that, only the command line can tell
   */
  async askForStacks(isGo: boolean): Promise<readonly string[]> {
    const [program = "", verb] = this.#options.words;
    const isTest = isGo || program.endsWith(".test") || (basename(program) === "go" && verb === "test");
    const last = isTest ? this.#end() : undefined;
    if (last === undefined) return [];
    this.#stacks = [];
    last.tree.signal("SIGQUIT");
    await last.tree.ended(stacksMs);
    await lastOutputOf(last);
    return this.#stacks;
  }

  /** Ends all processes, and resolves when they are gone. The exit code is not reported. */
  async close(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.state = "killed";
    const tree = this.#end()?.tree;
    this.#change(async () => {
      if (signal === "SIGTERM") {
        tree?.signal("SIGTERM");
        tree?.signal("SIGCONT");
        await tree?.ended(gracefulMs);
      }
      await this.#remove();
    });
    await this.#changes;
    await this.#options.onClose();
  }

  #change(work: () => Promise<void>): void {
    this.#changes = this.#changes.then(work).catch(this.#options.onError);
  }

  #end(): Incarnation | undefined {
    if (this.#current !== undefined) this.#current.isEnded = true;
    return this.#current;
  }

  async #remove(): Promise<void> {
    const last = this.#end();
    if (last === undefined) return;
    last.tree.kill();
    await last.tree.ended(gracefulMs);
    await lastOutputOf(last);
    last.child.stdout.destroy();
    last.child.stderr.destroy();
    this.#current = undefined;
    this.#guard.set("");
  }

  #spawn(): void {
    const { words, env, onEvent, onStartError, onError } = this.#options;
    const [command = "", ...args] = words;
    const tree = new ProcessTree();
    const child = spawn(command, args, {
      env: { ...env, ...tree.variables },
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    child.once("error", onStartError);
    if (child.pid === undefined) return;
    tree.adopt(child.pid);
    this.#guard.set(tree.killScript);
    onEvent("started", "");
    child.stdout.on("data", this.#write);
    for (const stream of [child.stdout, child.stderr])
      readLines(stream, (line) => (this.#stacks ? this.#stacks.push(line) : onEvent("output", line)));
    this.#current = { child, tree, drained: new Promise((resolve) => child.once("close", resolve)), isEnded: false };
    this.#reportExit(this.#current).catch(onError);
  }

  async #reportExit(incarnation: Incarnation): Promise<void> {
    const { child, tree } = incarnation;
    const { isServer, onEvent, onExit } = this.#options;
    // The tree remembers the descendants that it has seen.
    const scanning = setInterval(() => tree.scan(), scanEveryMs);
    const [code, signal] = await new Promise<[number | null, string | null]>((resolve) =>
      child.once("exit", (...end) => resolve(end)),
    );
    const how = signal ?? `exit code ${code}`;
    clearInterval(scanning);
    const failure = code === 0 ? undefined : how;
    while (isServer && failure === undefined && !incarnation.isEnded && tree.scan().length > 0)
      await sleep(lastOutputMs);
    await lastOutputOf(incarnation);
    if (incarnation.isEnded) return;
    // A scan that finds no process makes the tree forget its process group, whose id the system may use again.
    if (tree.scan().length === 0) this.#guard.set("");
    this.state = "exited";
    onEvent("exited", how);
    onExit(failure);
  }

  /** A command may remove the directory. A file that lacks output would mislead the command of --then. */
  readonly #write = (bytes: Buffer): void => {
    const { name, outputFile, onError } = this.#options;
    try {
      mkdirSync(dirname(outputFile), { recursive: true });
      appendFileSync(outputFile, bytes);
    } catch (error) {
      const remedy = "let it print less, or set TMPDIR to a directory with more space";
      onError(new ClusterError(`the output of ${name} cannot be written (${messageOf(error)}); ${remedy}`));
    }
  };
}

async function lastOutputOf({ drained }: Incarnation): Promise<void> {
  await Promise.race([drained, sleep(lastOutputMs)]);
  // On a busy machine, the timer can run before the pipes were read.
  await setImmediate();
}
