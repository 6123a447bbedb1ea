/*
 * The machines of a folder during one drill. It is the world of the folder's `FolderRun`.
 */

import { existsSync, writeFileSync } from "node:fs";
import { watch } from "node:fs/promises";
import { dirname, join } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { setTimeout as pause } from "node:timers/promises";
import { assert } from "../../../core/index.ts";
import type { FileCall } from "../../../scenarios/disk/call-faults.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import type { Destruction } from "../../../scenarios/plan/folder-plan.ts";
import { commandsIn } from "../../../scenarios/plan/plan.ts";
import { type ExitStatus, isSuccess } from "../../../scenarios/run/exit.ts";
import { LineStreams } from "../../../scenarios/run/logs/line-streams.ts";
import type { DrivenRun, Server } from "../../../scenarios/run/server.ts";
import { ready, type Work } from "../../../scenarios/run/work.ts";
import { allowedErrorsOf } from "../../../scenarios/targets/folder/allowed-errors.ts";
import { type TestFolder, testMachine } from "../../../scenarios/targets/folder/folder.ts";
import { FolderRun } from "../../../scenarios/targets/folder/run/folder-run.ts";
import type { Course } from "../../../scenarios/targets/folder/run/long-outages.ts";
import type { CommandObserver, RunningCommand } from "../../../scenarios/targets/folder/run/port.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { ClusterError, RecurringError } from "../../cluster/cluster-error.ts";
import type { Command } from "../../cluster/link/links.ts";
import { lastLogLines } from "../../cluster/process/crash-reason.ts";
import { statusOf } from "../../cluster/process/running-command.ts";
import type { ProcessEnd } from "../../cluster/process/supervisor.ts";
import { unsupportedFileText } from "../../drill/disk/unsupported-files.ts";
import { promiseOf, workOf } from "../../drill/load/work-promises.ts";
import { Cluster, type RunContext } from "../../drill/members/cluster.ts";
import type { ClusterOptions } from "../../drill/members/cluster-options.ts";
import type { MemberProcesses } from "../../drill/members/member-processes.ts";
import { controlPath, prepareBoot, shellLineOf } from "./boot.ts";
import { CommandShell, readOrders } from "./command-shell.ts";
import { copyFiles, destroyFiles } from "./destruction.ts";
import { type DrillPoint, drillPointsOf } from "./drill-points.ts";
import { historyFileIn } from "./history-file.ts";

/** What the cluster gets of its target. */
export interface FolderParts {
  readonly folder: TestFolder;
  readonly untested: readonly Untested[];
  readonly onPoint: (point: DrillPoint) => void;
  /** Follows a complete run of services. */
  readonly onCourse: (course: Course) => void;
  readonly onSetupReport: () => void;
  readonly onFirstEnd: (text: string) => void;
}

/** The faults that need the drill's file system. */
export const diskFaults = ["powerLoss", "failedWrite", "failedSync", "fullDisk"] as const;
/** The remedy that switches this file system off. */
export const withoutDiskFaults = `set except=${diskFaults.join("+")}`;

const pollMs = 10;
const fileCalls = ["write", "resize", "sync", "directorySync", "create", "rename", "remove"] as const;

/** Its target passes on each end of a machine, and each line of an SDK. */
export class FolderCluster extends Cluster {
  readonly #parts: FolderParts;
  readonly #processes: MemberProcesses;
  readonly #signal: AbortSignal;
  /** That of the last start of each machine. */
  readonly #readyFiles = new Map<string, string>();
  /** The lines of SDKs from before the plan. */
  readonly #earlyLines: (readonly [node: string, line: string])[] = [];
  /** The ends of services from before the plan. */
  readonly #earlyEnds = new Map<string, ExitStatus>();
  #shell: CommandShell | undefined;
  /** Undefined until the plan begins. */
  #load: FolderRun | undefined;
  #broken: ((error: unknown) => void) | undefined;
  /** The last fault. A held call of the disk waits for it. */
  #making: Promise<unknown> | undefined;

  constructor(parts: FolderParts, processes: MemberProcesses, options: ClusterOptions) {
    super(processes, { clients: [] }, options);
    this.#parts = parts;
    this.#processes = processes;
    this.#signal = options.signal;
  }

  /** Returns the command for the next start of that machine. */
  boot(name: string): Command {
    const { folder } = this.#parts;
    const service = folder.services.find((it) => it.name === name);
    const mayRun = service === undefined || (this.#load?.mayRun(name) ?? service.after === undefined);
    const wait = mayRun ? "" : `until [ -e ${controlPath}/run ]; do sleep 0.2; done && `;
    const main = service === undefined ? readOrders : wait + shellLineOf(folder, service.line);
    const { control, ...command } = prepareBoot(folder, this.#processes, { name, main });
    this.#readyFiles.set(name, join(control, "ready"));
    if (service === undefined) this.#shell = new CommandShell(folder, control);
    return command;
  }

  noteEnd(end: ProcessEnd): void {
    const { name, expected } = end;
    if (name === testMachine) this.#shell?.close();
    if (expected) return;
    if (this.#load === undefined) this.#earlyEnds.set(name, statusOf(end));
    else this.#passEnd(name, statusOf(end));
  }

  #passEnd(name: string, status: ExitStatus): void {
    if (name === testMachine || !this.#hasBooted(name)) this.#broken?.(this.#failureOf(name));
    else this.#load?.noteServiceEnd({ name, status, log: this.#processes.lastLog(name) });
  }

  noteSdkLine(node: string, line: string): void {
    if (this.#load === undefined) this.#earlyLines.push([node, line]);
    else this.#load.noteSdkLine(node, line);
  }

  /** Without this wait, the next fault could hit the mounts of a machine in place of its service. */
  async untilBooted(name: string): Promise<void> {
    while (!this.#hasBooted(name) && this.stateOf(name) === "running" && !this.#signal.aborted) await pause(pollMs);
  }

  /** Asks only for the machines, because a service may end while it waits for another. */
  override async untilReady(): Promise<undefined> {
    if (this.#signal.aborted) throw new ClusterError("interrupted before the machines were ready");
    for (const name of this.names) if (!this.#hasBooted(name)) throw this.#failureOf(name);
    return undefined;
  }

  override async emptyStoreRevision(): Promise<number> {
    return unreported;
  }

  override serverOf(broken: (error: unknown) => void, { plan, nowMs }: RunContext): Server {
    const { folder, untested, onPoint, onSetupReport, onFirstEnd } = this.#parts;
    this.#broken = broken;
    const load: FolderRun = new FolderRun(folder, plan, {
      nowMs,
      later: this.later,
      launch: (work) => this.#watch(promiseOf(work)),
      start: (name, observer) => this.#start(name, observer),
      onSetupReport,
      onFirstEnd,
      runService: (name) => this.#runService(name),
      historyFile: historyFileIn(this.#notes),
      setUp: (first) => this.#setUp(first, commandsIn(plan).destruction),
      destroyData: (name, how) => workOf(() => this.#destroyData(name, how)),
      ...(this.#seesPoints && {
        points: drillPointsOf(plan, this.#processes.servedDisks, { onPoint, watch: (work) => this.#watch(work) }),
      }),
    });
    return {
      names: this.names,
      untested,
      allowedErrors: allowedErrorsOf(folder),
      clientsOf: () => [],
      allServe: () => ready(true),
      ownLoad: {
        drive: (run, faults) => this.#drive(load, run, faults),
        checks: () => load.checks(),
        excused: (ofNodes) => load.excused(ofNodes),
        get untested() {
          return load.untested;
        },
      },
    };
  }

  get #notes(): string {
    return join(this.#processes.scratchOf(testMachine), "notes");
  }

  get #seesPoints(): boolean {
    return this.#parts.folder.services.length === 0 && this.#processes.hasServedDisks;
  }

  *#drive(load: FolderRun, { log, record, makeFault }: DrivenRun, faults: readonly PlannedFault[]): Work {
    this.#load = load;
    this.#watch(this.#poll());
    this.#watch(this.#followHistory(load));
    for (const [node, line] of this.#earlyLines) load.noteSdkLine(node, line);
    for (const [name, status] of this.#earlyEnds) this.#passEnd(name, status);
    const tracked: DrivenRun["makeFault"] = (fault) => workOf(() => (this.#making = promiseOf(makeFault(fault))));
    yield* load.drive({ log, record, makeFault: tracked }, faults);
    if (load.course !== undefined) this.#parts.onCourse(load.course);
  }

  #runService(name: string): void {
    const ready = this.#readyFiles.get(name);
    assert(ready !== undefined, "the machine of a waiting service is up", name);
    writeFileSync(join(dirname(ready), "run"), "");
  }

  async #poll(): Promise<void> {
    for (; !this.closing.aborted; await pause(pollMs)) this.#shell?.poll();
  }

  async #followHistory(load: FolderRun): Promise<void> {
    for await (const _ of watch(this.#notes, { signal: this.closing })) load.history?.look();
  }

  #savedFilesOf(name: string): string {
    return join(this.#processes.directory, `.set-up-${name}`);
  }

  /** The service is stopped meanwhile, so that the copy is consistent. */
  #saveFiles(name: string): Promise<unknown> {
    return this.#processes.changeFiles(name, { kills: false }, (from) => {
      const isPaused = this.#processes.pause(name);
      return copyFiles({ from, to: this.#savedFilesOf(name) }).finally(() => isPaused && this.#processes.resume(name));
    });
  }

  #destroyData(name: string, how: Destruction): Promise<void> {
    return this.#processes.changeFiles(name, { kills: false }, async (to) => {
      destroyFiles(to, how);
      if (how === "undone") await copyFiles({ from: this.#savedFilesOf(name), to });
    });
  }

  *#setUp(first: Work, destruction: Destruction | undefined): Work {
    yield* first;
    if (destruction === "undone")
      for (const { name } of this.#parts.folder.services) yield* workOf(() => this.#saveFiles(name));
    // After each access of the drill, all files count as synced.
    for (const name of this.names) yield* workOf(() => this.#processes.disks.access(name, () => Promise.resolve()));
    if (this.#seesPoints) yield* workOf(() => Promise.all(fileCalls.map((call) => this.#trap(call))));
  }

  /** Holds each such call until the fault of its point is made. A call of another thread may pass uncounted meanwhile. */
  async #trap(call: FileCall["call"]): Promise<void> {
    const pass = async (member: string): Promise<void> => {
      if (this.closing.aborted) return;
      this.#load?.history?.look();
      this.#load?.reach(member, { call, subject: "a file" });
      await this.#making;
      await this.#trap(call);
      await (await release)();
    };
    const trap = { calls: [call], file: "any", when: "before", count: 1 } as const;
    const release = this.#processes.servedDisks.setTrap(trap, (member) => this.#watch(pass(member)));
    await release;
  }

  /** A command that fails after the drill's file system has refused a file is not to blame. */
  #start(name: string, { onOutput, onEnd }: CommandObserver): RunningCommand {
    assert(this.#shell !== undefined, "the machine of the commands is up");
    const refused = this.#processes.hasServedDisks ? this.#processes.servedDisks.unsupported : [];
    const earlier = refused.length;
    const judge: CommandObserver["onEnd"] = (status) => {
      const file = refused.slice(earlier).findLast(({ member }) => member === testMachine);
      if (file === undefined || status.type !== "code" || isSuccess(status)) return onEnd(status);
      this.#broken?.(new RecurringError(unsupportedFileText({ ...file, member: name }, withoutDiskFaults)));
    };
    const [meter, streams] = [this.#processes.watch?.budgets.meterOf(testMachine), new LineStreams(StringDecoder)];
    meter?.noteStart();
    const count = (text: string): void => {
      const bytes = Buffer.from(text);
      meter?.noteOutput(bytes.length, streams.add(name, bytes));
      onOutput(text);
    };
    return this.#shell.start(name, { onOutput: count, onEnd: judge }, this.#processes.logFileOf(name));
  }

  /** An error of the work ends the run. The end of the run takes the disks away, which is no error. */
  #watch(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.closing.aborted || this.#broken?.(error));
  }

  #hasBooted(name: string): boolean {
    const file = this.#readyFiles.get(name);
    return file !== undefined && existsSync(file);
  }

  #failureOf(name: string): ClusterError {
    const what = this.#hasBooted(name)
      ? "has ended; let no command kill processes that it has not started"
      : "cannot be built on this computer; faultline sim needs no namespaces";
    return new RecurringError(`the machine ${name} ${what}${lastLogLines(this.#processes.logFileOf(name))}`);
  }
}
