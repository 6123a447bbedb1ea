/*
 * The processes of one run. Timers, promises and `process.exit` are replaced only when the program starts its first
 * process, so a program without processes pays nothing for them.
 */
import { syncBuiltinESMExports } from "node:module";
import { messageOf } from "../../../../core/text.ts";
import type { ProgramEvent } from "../../../../scenarios/history/history.ts";
import type { Later } from "../../../../scenarios/later.ts";
import type { TargetProcess } from "../../../../scenarios/targets/client/fault-targets.ts";
import { MisuseError } from "../../../../scenarios/targets/client/misuse.ts";
import { replace } from "../../../node/sandbox/replace.ts";
import type { ProcessMain, SpawnOptions } from "../simulation.ts";
import { currentIncarnation, Incarnation, type IncarnationOwner, outside, stopTracking } from "./incarnation.ts";
import { ownPromises } from "./owned-promises.ts";

interface ProcessesOptions {
  /** Makes the timers and the wall clock of the world belong to processes. Returns functions that undo it. */
  readonly ownTime: () => readonly (() => void)[];
  readonly record: (event: Pick<ProgramEvent, "caller" | "kind" | "text">) => void;
  readonly later: Later;
  /** Fails the seed. */
  readonly fail: (error: unknown) => void;
}

export class Processes {
  /** By name, in the order of their first start. */
  readonly all = new Map<string, TargetProcess>();
  readonly #options: ProcessesOptions;
  #restorers: readonly (() => void)[] | undefined;

  constructor(options: ProcessesOptions) {
    this.#options = options;
  }

  spawn<Result>(name: string, main: ProcessMain<Result>, options: SpawnOptions): SpawnedProcess<Result> {
    this.assertNew(name);
    if (this.#restorers === undefined) {
      this.#restorers = [...this.#options.ownTime(), ownPromises(), ownExit(), disownConsole()];
      syncBuiltinESMExports();
    }
    const spawned = new SpawnedProcess(name, main, { ...this.#options, ...options });
    this.all.set(name, spawned);
    spawned.restart();
    return spawned;
  }

  /** @throws MisuseError */
  assertNew(name: string): void {
    if (!this.all.has(name)) return;
    const remedy = "call restart() on the result of the first spawn, or choose another name";
    throw new MisuseError(`the process "${name}" is started twice; ${remedy}`);
  }

  /** Call this when no code of the program can run any more. */
  close(): void {
    if (this.#restorers === undefined) return;
    for (const restore of this.#restorers.toReversed()) restore();
    syncBuiltinESMExports();
    stopTracking();
  }
}

export class SpawnedProcess<Result> implements TargetProcess, IncarnationOwner {
  readonly name: string;
  readonly clients = new Set<string>();
  readonly result: Promise<Result>;
  state: TargetProcess["state"] = "exited";
  incarnation = 0;
  /** It belongs to the machine, so it outlasts a restart. */
  clockOffsetMs = 0;
  readonly #main: ProcessMain<Result>;
  readonly #options: ProcessesOptions & SpawnOptions;
  #current: Incarnation | undefined;
  #hasReturned = false;
  readonly #ending = Promise.withResolvers<Result>();

  constructor(name: string, main: ProcessMain<Result>, options: ProcessesOptions & SpawnOptions) {
    this.name = name;
    this.#main = main;
    this.#options = options;
    this.result = this.#ending.promise;
  }

  get isIdle(): boolean {
    return this.#hasReturned && this.#current?.resources.size === 0;
  }

  restart(): void {
    const current = new Incarnation(this);
    this.#current = current;
    this.#hasReturned = false;
    this.incarnation += 1;
    this.#become("running", "started");
    const run = async (): Promise<void> => {
      this.#ending.resolve(await this.#main({ name: this.name, incarnation: this.incarnation }));
      if (this.#current === current) this.#hasReturned = true;
    };
    current.run(() => void run().catch(current.crash));
  }

  kill(): void {
    this.#become("killed", "killed");
    this.#current?.end();
  }

  pause(): void {
    this.#become("paused", "paused");
    this.#current?.pause();
  }

  resume(): void {
    this.#become("running", "resumed");
    this.#current?.resume();
  }

  moveClock(byMs: number): void {
    this.clockOffsetMs += byMs;
  }

  crashed(error: unknown, reason = messageOf(error)): void {
    const { restartAfterMs, later, fail } = this.#options;
    this.#end(reason);
    if (restartAfterMs === undefined || error instanceof MisuseError) {
      fail(error);
      return;
    }
    const ended = this.#current;
    later(restartAfterMs, () => {
      if (this.#current === ended) this.restart();
    });
  }

  exited(code: number): void {
    const reason = `exit code ${code}`;
    if (code === 0) {
      this.#end(reason);
      return;
    }
    const remedy = "if a supervisor would restart it, give spawn the option restartAfterMs";
    this.crashed(new Error(`the process ${this.name} ended with ${reason}; ${remedy}`), reason);
  }

  #end(reason: string): void {
    this.#become("exited", "exited", reason);
    this.#current?.end();
  }

  #become(state: TargetProcess["state"], kind: ProgramEvent["kind"], text = ""): void {
    this.state = state;
    this.#options.record({ caller: this.name, kind, text });
  }
}

/** Inside a process, `process.exit` ends only that process. It returns, because an exception would run `finally`. */
function ownExit(): () => void {
  const nativeExit = process.exit;
  const exit = (code?: number | string | null): void => {
    const incarnation = currentIncarnation();
    if (incarnation === undefined) nativeExit.call(process, code);
    else incarnation.exit(Number(code ?? 0));
  };
  return replace(process, { exit });
}

/** A test runner sends the console's output with promises of its own, which must not stop with the process. */
function disownConsole(): () => void {
  const methods = (["log", "info", "debug", "warn", "error"] as const).map((name) => {
    const write = console[name].bind(console);
    return [name, (...values: unknown[]) => outside(() => write(...values))];
  });
  return replace(console, Object.fromEntries(methods));
}
