/*
 * The unmodified Linux programs of one node, from their start to their end. They are real processes under ptrace, but
 * their time, sockets, files, signals and threads are those of a simulated machine.
 */

import { isBelow } from "../../reports/host/paths.ts";
import { pathOf } from "../../scenarios/disk/file-tree.ts";
import { killedLengthsOf } from "../../scenarios/disk/killed-write.ts";
import { pathsBelow } from "../../scenarios/disk/tree-image.ts";
import type { Calls } from "../../scenarios/run/excuses/evidence.ts";
import { isOrderly } from "../../scenarios/run/exit.ts";
import type { Conduct } from "../../scenarios/targets/folder/run/port.ts";
import type { Clock } from "../machine/clock.ts";
import type { AfterChange, ComingChange } from "../machine/disk.ts";
import type { GuestExit, GuestProcess, Launch } from "../machine/process.ts";
import { sigterm } from "../machine/process.ts";
import { placeTextOf } from "./backtrace/stack.ts";
import { CallEvidence } from "./call-evidence.ts";
import { callTable } from "./calls/table.ts";
import { type NativeCommand, startCommand } from "./command.ts";
import { StartFailure } from "./container-command.ts";
import { ExitNotes } from "./exits.ts";
import { sdkDirectory } from "./files/file-system.ts";
import { Output } from "./files/pipes.ts";
import { Caller } from "./kernel/caller.ts";
import { Execution, type MadeCall } from "./kernel/execution.ts";
import { Kernel } from "./kernel/kernel.ts";
import { initId, type Process } from "./kernel/process.ts";
import { origin, signals } from "./kernel/signals.ts";
import { mountSystemFiles } from "./kernel/system-files.ts";
import type { Thread } from "./kernel/thread.ts";
import { ProcessLogs } from "./logs.ts";
import { openDescriptorsOf } from "./open-descriptors.ts";
import { callName } from "./ptrace/call-numbers.ts";
import { ended, Obstacle } from "./ptrace/errors.ts";
import { supervisor } from "./ptrace/supervisor.ts";
import type { Launcher } from "./ptrace/tracee.ts";
import type { Sending } from "./sockets/socket-file.ts";
import { NativeUsage } from "./usage.ts";

/** What each start of a node gets. */
export interface Start extends Launch {
  /** The simulator cannot go on with the programs, and they are gone without an exit. The run must end as unknown. */
  giveUp(reason: string): void;
}

/** The change of something that outlasts a kill, or a send. */
export type GuestStep =
  (ComingChange & { readonly isInMemory?: true; readonly systemCall?: string | undefined }) | Sending;

/** How a native guest starts. */
export interface NativeOptions extends Start {
  /** The node ends with the first of their processes that ends. After SIGTERM, it ends with the last one. */
  readonly commands: readonly NativeCommand[];
  /** Runs before each step. It may kill the guest. */
  onStep?(step: GuestStep): AfterChange;
  /** Default: each program is a real process. */
  readonly launch?: Launcher | undefined;
  /** See `ExecutionOptions`. */
  readonly spinsSlowly?: boolean;
  /** A pause, a kill and a shutdown leave the tests of `spawn` running. `start` can then begin its commands again. */
  readonly sparesTests?: boolean;
  /** Receives each system call. */
  onCall?(call: MadeCall): void;
  /** The real CPU time for which a thread may compute without waiting. Default: 10,000. */
  readonly computeMsMax?: number;
}

/** Learns what a command of `spawn` does. Its optional handlers take the place of those of the guest. */
interface SpawnObserver extends Partial<Pick<Launch, "onLine" | "onProcessExit">> {
  /** The caller of `spawn` fills it. */
  readonly conduct?: Conduct;
  /** Its processes read this one instead of the machine's. */
  readonly clock?: Clock | undefined;
  /** False for a health check. */
  readonly isTest?: boolean;
  onOutput(bytes: Uint8Array): void;
  /** A kill of the whole guest does not call it. */
  onExit(exit: GuestExit): void;
}

const ignoreEnd: AfterChange = () => undefined;

/** Starts its commands at once. The caller must end it with `kill`, unless it exits. */
export class NativeGuest implements GuestProcess {
  readonly readBytes = 0;
  isRunning = false;
  readonly kernel: Kernel;
  readonly #options: NativeOptions;
  readonly #executions = new WeakMap<Thread, Execution>();
  readonly #logs: ProcessLogs;
  readonly #notes: ExitNotes;
  readonly #evidence: CallEvidence;
  readonly #usage: NativeUsage | undefined;
  /** The files that a container has in its memory from the start, such as /etc/hosts. */
  readonly #firstInMemory: readonly string[];
  readonly #unpin = supervisor().pin();
  /** Those that still run. */
  readonly #commands = new Set<Process>();
  readonly #spawned = new WeakMap<Process, SpawnObserver>();
  /** The first end of a command with an error after SIGTERM. */
  #failure: GuestExit | undefined;
  #isShuttingDown = false;
  #wasSignalled = false;
  #hasEnded = false;

  constructor(options: NativeOptions) {
    const { machine, random, commands } = options;
    this.#options = options;
    this.#logs = new ProcessLogs({
      ...options,
      // A line may make the world kill the node.
      onLine: (line, { id, command }) =>
        this.#hasEnded || (this.#spawned.get(command)?.onLine ?? options.onLine)(line, id),
    });
    this.#evidence = new CallEvidence(machine.timeline);
    this.#notes = new ExitNotes(this.#logs, this.#evidence);
    this.kernel = new Kernel({
      machine,
      random,
      launch: options.launch,
      step: this.#step,
      beforeEffect: this.#beforeEffect,
      observer: {
        onWrite: (process, written) => this.#logs.note(process, written),
        onSignal: (process, info) => this.#notes.noteSignal(process, info),
        beforeEnd: this.#beforeEnd,
        onEnd: this.#onEnd,
      },
    });
    this.kernel.refusals.onFileCall = options.onRefusedFileCall;
    mountSystemFiles(this.kernel);
    this.#firstInMemory = options.sparesTests ? this.#pathsInMemory : [];
    this.#usage = machine.meter && new NativeUsage(machine.meter, this.kernel);
    this.kernel.files.memory.disk.countIn(machine.meter, "memory");
    machine.disk.attach();
    if (options.onStep !== undefined) machine.disk.onChange = this.#beforeDiskChange;
    this.kernel.files.memory.disk.onChange = options.onStep && this.#beforeMemoryChange;
    this.start(commands);
  }

  /** Adds to the `commands` of its options. */
  start(commands: readonly NativeCommand[]): void {
    const { machine } = this.kernel;
    const output = new Output((bytes) => machine.timeline.note(`print ${machine.name}`, bytes));
    this.#guarded(() => {
      for (const command of commands) {
        const process = this.#launch(command, output, this.#options, (exit) => {
          this.halt(false);
          this.#options.onExit(exit);
        });
        if (process !== undefined) this.#commands.add(process);
      }
    });
  }

  /** If a container cannot start the program, its command prints the reason, and ends without a process. */
  #launch(
    command: NativeCommand,
    output: Output,
    { onLine = this.#options.onLine }: Pick<SpawnObserver, "onLine">,
    onFailure: (exit: GuestExit) => void,
  ): Process | undefined {
    try {
      return startCommand(this.kernel, command, output);
    } catch (error) {
      if (!(error instanceof StartFailure)) throw error;
      const { message, code } = error;
      this.kernel.machine.timeline.later(0, () => {
        if (this.#hasEnded) return;
        output.write(Buffer.from(`${message}\n`));
        onLine(message);
        if (!this.#hasEnded) onFailure({ status: { type: "code", code }, code, log: [message] });
      });
      return undefined;
    }
  }

  get isPaused(): boolean {
    return this.kernel.scheduler.isPaused || this.kernel.isFrozen !== undefined;
  }

  /** Whether a test runs that faults spare. */
  get hasSparedTest(): boolean {
    const processes = [...this.kernel.processes.values()];
    return processes.some((it) => it === it.command && it.endStatus === undefined && this.#isSpared(it));
  }

  readonly #isSpared = ({ command }: Process): boolean =>
    this.#options.sparesTests === true && this.#spawned.get(command)?.isTest === true;

  get #unspared(): Process[] {
    return [...this.kernel.processes.values()].filter((it) => !this.#isSpared(it));
  }

  get descriptors(): GuestProcess["descriptors"] {
    return openDescriptorsOf(this.kernel.processes.values());
  }

  busyPlace(): string | undefined {
    const [busiest] = [...this.kernel.processes.values()]
      .flatMap((process) => process.threads.map((thread) => ({ thread, process })))
      .filter(({ thread }) => thread.state !== "ended")
      .sort((a, b) => b.thread.busyNs - a.thread.busyNs);
    if (busiest === undefined) return undefined;
    const { thread, process } = busiest;
    return `${placeTextOf(thread, process)} (thread ${thread.id} of ${process.name})`;
  }

  get refusals(): readonly string[] {
    return this.kernel.refusals.lines;
  }

  /** Starts a command whose end is not that of the node. `kill` ends it with all its descendants. */
  spawn(command: NativeCommand, observer: SpawnObserver): { kill(): void; hold(forMs: number): void } {
    const { machine, processes } = this.kernel;
    const output = new Output((bytes) => {
      machine.timeline.note(`print ${machine.name}`, bytes);
      observer.onOutput(bytes);
    });
    this.#guarded(() => {
      const process = this.#launch(command, output, observer, (exit) => observer.onExit(exit));
      if (process !== undefined) this.#spawned.set(process, observer);
    });
    const members = () => [...processes.values()].filter((it) => this.#spawned.get(it.command) === observer);
    return {
      hold: (forMs) => {
        observer.clock?.skip(-forMs);
        for (const thread of members().flatMap(({ threads }) => threads)) {
          thread.isHeld = true;
          machine.timeline.later(forMs, () => thread.release());
        }
      },
      kill: () => {
        const family = members();
        // Process 1 must not adopt them: PostgreSQL takes the kill of any child for a crash.
        if (this.kernel.isContainer) for (const it of family) if (it.endStatus === undefined) it.parent = undefined;
        for (const process of family) this.kernel.end(process, signals.kill);
      },
    };
  }

  /** The command of `spawn` that takes the present step, itself or through a descendant. */
  get runningCommand(): SpawnObserver | undefined {
    const { current } = this.kernel;
    return current && this.#spawned.get(current.process.command);
  }

  callsOf(processId: number | undefined): Calls | undefined {
    const { current } = this.kernel;
    // The last line of a process that another one has killed comes without its thread.
    return current !== undefined && current.process.id === processId
      ? this.#evidence.callsOf(current.process, current.thread)
      : undefined;
  }

  pause(): void {
    if (this.#options.sparesTests) this.kernel.isFrozen = (process) => !this.#isSpared(process);
    else this.kernel.scheduler.isPaused = true;
    for (const process of this.#unspared) process.stops += 1;
  }

  resume(): void {
    // A drill ends a pause with SIGCONT, for which a process may have a handler.
    if (this.isPaused) this.#send(signals.resume, this.#unspared);
    this.kernel.isFrozen = undefined;
    this.kernel.scheduler.isPaused = false;
    for (const { threads } of this.kernel.processes.values()) for (const thread of threads) thread.wake();
  }

  signal(signal: number): void {
    this.#wasSignalled = true;
    this.#isShuttingDown ||= signal === sigterm;
    // A signal at a step must arrive before the next one.
    this.kernel.scheduler.endSlice();
    this.#send(signal, [...this.#commands]);
  }

  #send(signal: number, processes: readonly Process[]): void {
    const sender = this.kernel.isContainer ? { sender: 0, user: 0 } : { sender: initId };
    // The signal may end the node at once, which its sender does not expect.
    this.#options.machine.timeline.later(0, () => {
      for (const process of processes)
        this.kernel.signal(process, { signal, code: origin.user, isFromOutside: true, ...sender });
    });
  }

  kill(isSilent: boolean): void {
    if (isSilent || !this.hasSparedTest || this.#hasStateInMemory) this.halt(isSilent);
    else this.#endAllButTests();
  }

  /** A container must restart without such state: an old pid file in a tmpfs could keep a correct server from starting. */
  get #hasStateInMemory(): boolean {
    const { boot, files } = this.kernel;
    const isOfMachine = (path: string): boolean =>
      this.#firstInMemory.includes(path) ||
      isBelow(path, sdkDirectory) ||
      files.mountPoints.some((it) => isBelow(it.path, path));
    return boot.hasObjects || !this.#pathsInMemory.every(isOfMachine);
  }

  get #pathsInMemory(): string[] {
    return Array.from(pathsBelow(this.kernel.files.memory.disk.tree.root), ([path]) => path);
  }

  #endAllButTests(): void {
    const { timeline, name } = this.#options.machine;
    timeline.note(`end ${name}`);
    this.kernel.keepOnly(this.#isSpared);
    this.#commands.clear();
    [this.#failure, this.#isShuttingDown, this.#wasSignalled] = [undefined, false, false];
  }

  /** Like `kill`, but it spares no process. */
  halt(isSilent: boolean): void {
    const { timeline, disk, name } = this.#options.machine;
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    timeline.note(`end ${name}`);
    if (!isSilent) this.#cutWrites();
    disk.detach();
    try {
      this.kernel.halt(isSilent);
    } finally {
      this.#unpin();
    }
  }

  /** A kill leaves a part of every second write that is in progress. With `onStep`, the observer decides that. */
  #cutWrites(): void {
    const { machine, random, onStep, onRemark } = this.#options;
    if (onStep !== undefined) return;
    for (const { id, unwritten } of this.kernel.threads) {
      const write = unwritten?.();
      if (write === undefined) continue;
      const counts = killedLengthsOf({ start: write.offset, end: write.offset + write.bytes.length });
      const count = counts[random.fork(`killed write/${id}`).below(2 * counts.length || 1)];
      if (count === undefined) continue;
      machine.disk.writePart(write, count);
      onRemark?.(
        `faultline: the kill ends a write to ${pathOf(write.file)} after ${count} of ${write.bytes.length} bytes`,
      );
    }
  }

  readonly #step = (thread: Thread, process: Process): void => {
    const execution = this.#executions.get(thread) ?? this.#executionOf(thread, process);
    this.isRunning = true;
    this.#usage?.beforeStep();
    this.#guarded(() => execution.step(), process);
    this.isRunning = false;
    this.#usage?.afterStep(process);
    this.#endAtExcess();
  };

  /** The rest of its slice of time could take gigabytes. */
  #endAtExcess(): void {
    if (this.kernel.machine.meter?.budgets.isExceeded) this.kill(true);
  }

  #executionOf(thread: Thread, process: Process): Execution {
    const { onCall, computeMsMax = 10_000, spinsSlowly = false } = this.#options;
    const calls = this.#evidence.follow(process, thread);
    const uses = this.#usage?.follow();
    const execution = new Execution(
      new Caller(thread, process, this.kernel, this.#spawned.get(process.command)?.clock),
      {
        calls: callTable(),
        computeMsMax,
        spinsSlowly,
        onCall: (call) => {
          this.#notes.noteCall(process, call);
          calls.before(call);
          uses?.before(call);
          onCall?.(call);
        },
        onResult: (call, result) => {
          calls.after(call, result);
          uses?.after(call, result);
        },
        onBusy: (durationNs) => {
          thread.busyNs += durationNs;
          this.#options.onBusy?.(durationNs);
        },
        onFault: (fault) => this.#notes.noteFault(process, thread, fault),
        placeText: () => placeTextOf(thread, process),
        onLongSpin: () => {
          this.#options.onRemark?.(
            `faultline has seen thread ${thread.id} of ${process.name} spin for a second in ${placeTextOf(thread, process)}`,
          );
        },
      },
    );
    thread.tracee.onTick = () => {
      this.#usage?.whileComputing(process);
      this.#endAtExcess();
    };
    this.#executions.set(thread, execution);
    return execution;
  }

  /** No real process may outlive an error. */
  #guarded(work: () => void, process?: Process): void {
    try {
      work();
    } catch (error) {
      if (error === ended) return;
      // The guest has not caused this error, so no watchdog may take it for an interrupted one.
      this.isRunning = false;
      this.kill(true);
      if (!(error instanceof Obstacle)) throw error;
      const { machine, giveUp } = this.#options;
      giveUp(`${process === undefined ? "" : `${process.name} on `}${machine.name} ${error.text}`);
    }
  }

  readonly #beforeEffect = (sent?: Sending): void => {
    this.#options.onEffect?.();
    if (this.#hasEnded) throw ended;
    if (sent !== undefined) this.#beforeStep(sent)();
  };

  readonly #beforeDiskChange = (change: ComingChange): AfterChange =>
    this.#beforeStep({ ...change, systemCall: this.systemCall });

  /** A file without a name ends with its processes, and the file of the SDKs is no state of the program. */
  readonly #beforeMemoryChange = (change: ComingChange): AfterChange =>
    change.path === "" || change.path.startsWith(`${sdkDirectory}/`)
      ? ignoreEnd
      : this.#beforeStep({ ...change, systemCall: this.systemCall, isInMemory: true });

  /** The name of the call that a thread is making now. */
  get systemCall(): string | undefined {
    const number = this.isRunning ? this.kernel.current?.thread.tracee.registers.call : undefined;
    return number === undefined || number < 0 ? undefined : callName(number);
  }

  /** On a slow disk, the second part of a call begins while no thread runs. */
  #beforeStep(step: GuestStep): AfterChange {
    const statusBefore = this.kernel.running?.endStatus;
    const afterChange = this.#options.onStep?.(step) ?? ignoreEnd;
    const isKilled = this.#options.sparesTests && this.kernel.running?.endStatus !== statusBefore;
    if ((this.#hasEnded || isKilled) && this.isRunning) throw ended;
    return afterChange;
  }

  readonly #beforeEnd = (process: Process, status: number): void => {
    const { current, processes } = this.kernel;
    if (this.isRunning && current?.process === process) this.#notes.noteLastStep(process, current.thread, status);
    if (this.kernel.isContainer || !this.#isShuttingDown || status !== sigterm || !this.#commands.has(process)) return;
    // A wrapper such as `sh` dies of SIGTERM without passing it on. Its children take its place, as in a drill.
    const heirs = [...processes.values()].filter((it) => it.parent === process && it.endStatus === undefined);
    for (const heir of heirs) this.#commands.add(heir);
    if (heirs.length > 0) this.#send(sigterm, heirs);
  };

  readonly #onEnd = (process: Process): void => {
    const { machine, onExit, onProcessExit } = this.#options;
    this.#logs.flush(process);
    if (this.#hasEnded) return;
    this.#evidence.ended(process);
    const isChild = !this.#commands.delete(process);
    const exit = this.#notes.exitOf(process, { isChild, atMs: machine.timeline.nowMs });
    if (!isChild && !isOrderly(exit.status)) this.#failure ??= exit;
    const goesOn = isChild || (this.#isShuttingDown && this.#commands.size > 0);
    const ofNode = goesOn ? undefined : (this.#failure ?? exit);
    if (exit !== ofNode) (this.#spawned.get(process.command)?.onProcessExit ?? onProcessExit)?.(exit);
    this.#spawned.get(process)?.onExit(exit);
    if (ofNode === undefined) return;
    if (this.#wasSignalled) this.kill(false);
    else this.halt(false);
    onExit(ofNode);
  };
}
