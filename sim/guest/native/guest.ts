/*
 * The unmodified Linux programs of one node, from their start to their end. They are real processes under ptrace, but
 * their time, sockets, files, signals and threads are those of a simulated machine.
 */
import { StringDecoder } from "node:string_decoder";
import type { GuestProcess, Launch } from "../machine/process.ts";
import { sigterm } from "../machine/process.ts";
import { callTable } from "./calls/table.ts";
import { type NativeCommand, startCommand } from "./command.ts";
import { CrashNotes } from "./crash.ts";
import { Output } from "./files/pipes.ts";
import { Caller } from "./kernel/caller.ts";
import { Execution, type ExecutionOptions, type MadeCall } from "./kernel/execution.ts";
import { Kernel } from "./kernel/kernel.ts";
import type { Process } from "./kernel/process.ts";
import { origin } from "./kernel/signals.ts";
import { mountSystemFiles } from "./kernel/system-files.ts";
import type { Thread } from "./kernel/thread.ts";
import { ended, Obstacle } from "./linux/errors.ts";
import { supervisor } from "./linux/supervisor.ts";

/** What each start of a node gets. */
export interface Start extends Launch {
  /** The simulator cannot go on with the programs, and they are gone without an exit. The run must end as unknown. */
  giveUp(reason: string): void;
}

/** How a native guest starts. */
export interface NativeOptions extends Start {
  /** The node ends with the first of their processes that ends. After SIGTERM, it ends with the last one. */
  readonly commands: readonly NativeCommand[];
  /** Receives each system call. */
  onCall?(call: MadeCall): void;
  /** The real CPU time for which a thread may compute without waiting. Default: 10,000. */
  readonly computeMsMax?: number;
}

/** The code with which a shell reports a status of wait(2). */
const exitCodeOf = (status: number): number => (status & 0x7f ? 128 + (status & 0x7f) : status >> 8);

let calls: ExecutionOptions["calls"] | undefined;

/** Starts its commands at once. The caller must end it with `kill`, unless it exits. */
export class NativeGuest implements GuestProcess {
  /** The check of leaks sees none of its descriptors. */
  readonly descriptors = [];
  readonly readBytes = 0;
  isRunning = false;
  readonly kernel: Kernel;
  readonly #options: NativeOptions;
  readonly #executions = new WeakMap<Thread, Execution>();
  readonly #crashes = new CrashNotes();
  readonly #decoder = new StringDecoder();
  readonly #unpin = supervisor().pin();
  #commands: readonly Process[] = [];
  #unfinishedLine = "";
  #isShuttingDown = false;
  #hasEnded = false;

  constructor(options: NativeOptions) {
    const { machine, random, commands } = options;
    this.#options = options;
    this.kernel = new Kernel({
      machine,
      random,
      step: this.#step,
      beforeEffect: this.#beforeEffect,
      onEnd: this.#onEnd,
    });
    mountSystemFiles(this.kernel);
    machine.disk.attach();
    const output = new Output((bytes) => this.#print(bytes));
    this.#guarded(() => {
      this.#commands = commands.map((command) => startCommand(this.kernel, command, output));
    });
  }

  get isPaused(): boolean {
    return this.kernel.scheduler.isPaused;
  }

  pause(): void {
    this.kernel.scheduler.isPaused = true;
  }

  resume(): void {
    this.kernel.scheduler.isPaused = false;
    for (const { threads } of this.kernel.processes.values()) for (const thread of threads) thread.wake();
  }

  signal(signal: number): void {
    this.#isShuttingDown ||= signal === sigterm;
    // The signal may end the node at once, which its sender does not expect.
    this.#options.machine.timeline.later(0, () => {
      for (const process of this.#commands) this.kernel.signal(process, { signal, code: origin.user, sender: 1 });
    });
  }

  kill(isSilent: boolean): void {
    const { timeline, disk, name } = this.#options.machine;
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    timeline.note(`end ${name}`);
    disk.detach();
    this.kernel.halt(isSilent);
    this.#unpin();
  }

  readonly #step = (thread: Thread, process: Process): void => {
    const execution = this.#executions.get(thread) ?? this.#executionOf(thread, process);
    this.isRunning = true;
    this.#guarded(() => execution.step(), process);
    this.isRunning = false;
  };

  #executionOf(thread: Thread, process: Process): Execution {
    const { onCall, computeMsMax = 10_000 } = this.#options;
    calls ??= callTable();
    const execution = new Execution(new Caller(thread, process, this.kernel), {
      calls,
      computeMsMax,
      onCall: (call) => {
        this.#crashes.noteCall(process, call);
        onCall?.(call);
      },
      onFault: (fault) => this.#crashes.noteFault(process, thread, fault),
      onLongSpin: () => {
        const place = `0x${thread.tracee.registers.instructionAt.toString(16)}`;
        this.#report(`faultline has seen thread ${thread.id} of ${process.name} spin for a second at ${place}`);
      },
    });
    this.#executions.set(thread, execution);
    return execution;
  }

  /** No real process may outlive an error. */
  #guarded(work: () => void, process?: Process): void {
    try {
      work();
    } catch (error) {
      if (error === ended) return;
      this.kill(true);
      if (!(error instanceof Obstacle)) throw error;
      const { machine, giveUp } = this.#options;
      giveUp(`${process === undefined ? "" : `${process.name} on `}${machine.name} ${error.text}`);
    }
  }

  readonly #beforeEffect = (): void => {
    this.#options.onEffect?.();
    if (this.#hasEnded) throw ended;
  };

  readonly #onEnd = (process: Process): void => {
    for (const line of this.#crashes.reportOf(process)) this.#report(line);
    const statuses = this.#commands.flatMap(({ endStatus }) => endStatus ?? []);
    if (this.#hasEnded || statuses.length < (this.#isShuttingDown ? this.#commands.length : 1)) return;
    if (this.#unfinishedLine !== "") this.#print(Buffer.from("\n"));
    if (this.#hasEnded) return;
    this.kill(false);
    this.#options.onExit(exitCodeOf(statuses.find((status) => status !== 0) ?? 0));
  };

  /** Adds a line of the simulator to the node's log. */
  #report(line: string): void {
    this.#print(Buffer.from(`${this.#unfinishedLine && "\n"}${line}\n`));
  }

  /** A line may make the world kill the node. */
  #print(bytes: Buffer): void {
    const { machine, onLine } = this.#options;
    machine.timeline.note(`print ${machine.name}`, bytes);
    const lines = `${this.#unfinishedLine}${this.#decoder.write(bytes)}`.split("\n");
    this.#unfinishedLine = lines.pop() ?? "";
    for (const line of lines) if (!this.#hasEnded) onLine(line);
  }
}
