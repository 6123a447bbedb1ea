/*
 * A machine of a folder. It runs one service, or the commands.
 */

import { basename } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { assert } from "../../../core/index.ts";
import type { FileTree } from "../../../scenarios/disk/file-tree.ts";
import { pageBytes } from "../../../scenarios/disk/pages.ts";
import type { LossRandom, PowerLoss } from "../../../scenarios/disk/power-loss.ts";
import { imageOf, pathsBelow } from "../../../scenarios/disk/tree-image.ts";
import type { PointFault } from "../../../scenarios/plan/folder-plan.ts";
import { commandsIn, type PlannedMember } from "../../../scenarios/plan/plan.ts";
import { type ExitStatus, isFault, isSuccess, statusText } from "../../../scenarios/run/exit.ts";
import { killedBy } from "../../../scenarios/run/process-ends.ts";
import { type Service, testMachine } from "../../../scenarios/targets/folder/folder.ts";
import { isDiskError } from "../../../scenarios/targets/folder/point-fault-table.ts";
import { type LoggedRequest, Requests } from "../../../scenarios/targets/folder/requests/requests.ts";
import type { FolderRun } from "../../../scenarios/targets/folder/run/folder-run.ts";
import type { CommandObserver, Conduct, RunningCommand, Step } from "../../../scenarios/targets/folder/run/port.ts";
import { lossTexts, type MachineStep, survivorsText } from "../../../scenarios/targets/folder/run/story.ts";
import type { Source } from "../../../scenarios/verdict/run-result.ts";
import type { NativeCommand } from "../../linux/command.ts";
import type { HostFiles } from "../../linux/files/host-files.ts";
import { isInTmp } from "../../linux/files/root.ts";
import { type GuestStep, NativeGuest } from "../../linux/guest.ts";
import type { MadeCall } from "../../linux/kernel/execution.ts";
import { initId } from "../../linux/kernel/process.ts";
import { effectOf, signalNamed } from "../../linux/kernel/signals.ts";
import { callName } from "../../linux/ptrace/call-numbers.ts";
import type { Sending } from "../../linux/sockets/socket-file.ts";
import type { AfterChange, Disk, Unwritten } from "../../machine/disk.ts";
import type { Machine } from "../../machine/machine.ts";
import { ipText } from "../../machine/net/addresses.ts";
import type { GuestProcess, Launch } from "../../machine/process.ts";
import { GuestNode } from "../../world/node.ts";
import type { Stage } from "../../world/stage.ts";
import { setUpMachine } from "../store/first-start.ts";
import { logLineOf } from "../store/node.ts";
import { commandIn, commandOf, type Shell } from "./commands.ts";
import type { Hosts } from "./container/hosts.ts";
import { takePreparedFiles } from "./container/prepared-files.ts";
import { DiskErrors } from "./disk-errors.ts";
import type { Initialization } from "./initialization.ts";
import { quotedStartOf } from "./messages.ts";
import type { Notes } from "./notes.ts";
import { isScriptOf, ReadSample } from "./read-sample.ts";
import { setUpRoot } from "./root.ts";
import { routeOf } from "./sends.ts";
import { stepText, Trail } from "./trail.ts";

/** The first steps after a disk error show whether the program has ignored it. */
const firstStepsAfterError = 6;

interface NodeParts {
  /** Undefined for the machine of the commands. */
  readonly service: Service | undefined;
  readonly initialization: Initialization | undefined;
  readonly isVictim: boolean;
  /** A suite runs beside its service, and outlasts the faults of that service. */
  readonly sparesSuite: boolean;
  readonly hasDiskFaults: boolean;
  /** Its commands may change the files of this computer, as a service may. */
  readonly hasWritableRoot: boolean;
  readonly hosts: Hosts;
  readonly shell: Shell;
  readonly notes: Notes;
  readonly run: FolderRun;
  /** Hides the secrets in a text. */
  readonly mask: (text: string) => string;
  readonly onOutcome: (step: Step, error: string | undefined) => void;
  readonly mountShared: (guest: NativeGuest) => void;
  readonly machineOf: (service: string) => Machine;
  /** The present incarnation of the machine with that address. */
  readonly incarnationAt: (ip: number) => number | undefined;
}

/** The machine of the commands is up while it has no process. */
export class FolderNode extends GuestNode {
  readonly trail = new Trail(this.name);
  /** The steps after each disk error, until the next fault or the next start of a command. */
  readonly #errors: { readonly atMs: number; readonly starts: number; readonly trail: Trail }[] = [];
  #isAfterError = false;
  #hasRunService = false;
  #memory: Disk | undefined;
  /** Its files after its last crash. */
  damaged: FileTree | undefined;
  readonly #parts: NodeParts;
  /** Undefined after the first start of its service. */
  #initialization: Initialization | undefined;
  #launch: Launch | undefined;
  /** The cached initialization whose time is passing. */
  skipping: Initialization | undefined;
  /** The starts of the commands that wait for its container. */
  readonly #waiting = new Set<() => void>();
  readonly #hostFiles = new Set<HostFiles>();
  /** The value is false for a health check. */
  readonly #commands = new Map<CommandObserver, boolean>();
  /** That of its last start. A spared suite runs there also while the service is down. */
  #guest: NativeGuest | undefined;
  /** The step that it is about to take, and the fault that is about to hit it. */
  #step: Step | undefined;
  #fault: PointFault | undefined;
  #unwritten: Unwritten | undefined;
  #wroteAtMs: number | undefined;
  #hasListened = false;
  #crossesTmp = false;
  #hasRefusedMove = false;
  readonly #requestLogs: Requests["log"][] = [];
  readonly #reads = new ReadSample();
  readonly #diskErrors = new DiskErrors();

  constructor(stage: Stage, planned: PlannedMember, parts: NodeParts) {
    const ended: Stage["ended"] = (name, end) => {
      stage.ended(name, end);
      if (end.reason !== "killed" && !end.wasAsked)
        parts.run.noteServiceEnd({ name, status: end.status, log: end.log, hasListened: this.#hasListened });
      if (end.reason !== "killed")
        this.#endCommands(
          end.wasAsked || parts.run.isDisturbed
            ? undefined
            : `the entry point of ${name} has ended with ${statusText(end.status)}`,
        );
      // No repair starts a task again.
      if (parts.service !== undefined && !parts.run.mayRun(name)) this.membership = "nevermore";
    };
    super({ ...stage, ended }, planned, { ip: parts.hosts.ipOf(planned.name), isOwn: () => true });
    this.isSupervised = true;
    this.#parts = parts;
    const name = parts.service?.container?.stop.signal ?? this.stopSignal.name;
    const number = signalNamed(name);
    assert(number !== undefined, "a container has a known stop signal", this.name);
    this.stopSignal = { name, number };
    this.machine.onDial = this.#followConnection;
    if (parts.isVictim && parts.hasDiskFaults) {
      this.machine.disk.onOpen = (file) => this.#conduct && this.#diskErrors.noteOpen(this.#conduct, file);
      this.machine.disk.onRead = this.#beforeRead;
      if (parts.service?.container === undefined) this.machine.disk.refusesMove = this.#refusesMove;
    }
    this.#initialization = parts.initialization;
    setUpMachine(this.machine, [], commandsIn(stage.plan).wallMs);
    if (parts.hasWritableRoot) setUpRoot(this.machine, parts.service?.container, parts.shell);
  }

  /** It must be up, unless it spares a suite. */
  get guest(): NativeGuest {
    assert(this.#guest !== undefined && this.#mayHaveProcesses, "the machine is up", this.name);
    return this.#guest;
  }

  get #mayHaveProcesses(): boolean {
    return this.process !== undefined || this.#parts.sparesSuite;
  }

  /** Whether a spared suite takes the present step. */
  get isStepOfSuite(): boolean {
    return this.#parts.sparesSuite && this.#guest?.runningCommand?.isTest === true;
  }

  /** Ends the processes that have outlasted its service. */
  endSurvivors(isSilent: boolean): void {
    if (this.process === undefined) this.#guest?.halt(isSilent);
  }

  /** Its disk, and its files in memory. */
  get disks(): readonly Disk[] {
    assert(this.#memory !== undefined, "the machine has been started", this.name);
    return [this.machine.disk, this.#memory];
  }

  /** Those of all its commands so far. */
  get requests(): LoggedRequest[] {
    return this.#requestLogs.flat();
  }

  get stepsAfterErrors(): MachineStep[] {
    return this.#errors.flatMap(({ atMs, trail }) => trail.steps.map((step) => ({ ...step, errorAtMs: atMs })));
  }

  /** The files of this computer that it has used so far. */
  get sources(): readonly Source[] {
    return [...this.#hostFiles].flatMap((host) => host.sources);
  }

  /** Starts the line of its service. A cached initialization still takes its time, and prints its lines. */
  runService(guest = this.guest): void {
    const [{ service, shell }, skipped] = [this.#parts, this.#initialization];
    assert(service !== undefined, "the machine has a service", this.name);
    if (!this.#hasRunService) takePreparedFiles(this.machine, this.#parts.machineOf);
    this.#hasRunService = true;
    this.#initialization = undefined;
    this.skipping = skipped;
    if (skipped === undefined) {
      guest.start([commandOf(service, shell)]);
      return;
    }
    this.machine.disk.restore(skipped.disk);
    this.stage.diskFaults.noteChange(this.name);
    this.stage.timeline.later(skipped.durationMs, () => {
      for (const line of skipped.lines) this.#launch?.onLine(line);
      if (this.process === guest) this.runService();
    });
  }

  /** In a container that is down, it waits for the next start. */
  startCommand(command: NativeCommand, observer: CommandObserver): RunningCommand {
    // The files of a container that has done its work still serve its commands.
    if (this.process === undefined && this.membership === "nevermore") this.start();
    let running: Required<RunningCommand> | undefined;
    const begin = (): void => {
      this.machine.meter?.noteStart();
      running = this.#spawn(command, observer, { isLogged: true });
    };
    this.#waiting.add(begin);
    this.#startWaiting();
    return {
      kill: () => this.#waiting.delete(begin) || running?.kill(),
      conduct: () => running?.conduct(),
      hold: (forMs) => running?.hold(forMs),
    };
  }

  /** Only its exit code counts, and the log of the service lacks its lines. */
  startHealthCheck(observer: CommandObserver): RunningCommand {
    const container = this.#parts.service?.container;
    assert(container?.healthCheck !== undefined, "the service has a health check", this.name);
    if (this.process !== undefined && !this.skipping)
      return this.#spawn(commandIn({ ...container, words: container.healthCheck.words }, "exec"), observer, {
        isLogged: false,
      });
    // During a cached start, the result of the check is unknown. So it ends as killed, which uses up no retry.
    observer.onOutput("its container is down");
    observer.onEnd(this.skipping ? killedBy("SIGKILL").status : { type: "code", code: 1 });
    return { kill: () => undefined };
  }

  /** Takes a step that has ended. */
  noteStep(step: Step, failure?: string): void {
    const [now, error] = [this.#now(), this.#errors.at(-1)];
    const trail = this.#isAfterError && error?.starts === now.starts ? error.trail : this.trail;
    trail.add({ ...now, step, failure });
  }

  /** The fault follows at once. Returns the steps that have led to it. */
  prepare(fault: PointFault): MachineStep[] {
    if (fault.atUs !== undefined) {
      this.#tell("a request is about to come, and will not reach it");
      return this.trail.take();
    }
    this.#fault = fault;
    this.#isAfterError = isDiskError(fault);
    if (this.#isAfterError) this.#errors.push({ ...this.#now(), trail: new Trail(this.name, firstStepsAfterError) });
    const cut = fault.writtenBytes && this.#unwritten && `, which the kill ends after ${fault.writtenBytes} bytes`;
    if (fault.writtenBytes && this.#unwritten) this.machine.disk.writePart(this.#unwritten, fault.writtenBytes);
    this.#tell(
      this.#step === undefined
        ? `all points of the ${fault.during} are over`
        : `point ${fault.point} of the ${fault.during}: about to ${stepText(this.#step)}${fault.freeBlocks ? ", of which only a part fits" : cut || ""}`,
    );
    return this.trail.take();
  }

  /** Its own tree, or a copy with the part of the present write that this kill would leave. */
  treeAfterKill(kill: PointFault | undefined): FileTree {
    const [{ tree }, write] = [this.machine.disk, this.#unwritten];
    if (kill?.writtenBytes === undefined || write === undefined) return tree;
    const copy = tree.copy();
    const [, file] = [...pathsBelow(copy.root)].find(([, { inode }]) => inode === write.file.inode) ?? [];
    if (file?.type === "file") copy.store(file, write.offset, write.bytes.subarray(0, kill.writtenBytes));
    return copy;
  }

  /** Applies the power loss of that fault to its tree, or to a copy of it. */
  losePowerAt({ during, point, loss, state }: PointFault, tree: FileTree): PowerLoss {
    return tree.losePower(this.stage.random.fork(`loss/${during}/${point}`), state ?? loss);
  }

  override shutDown(...limits: Parameters<GuestNode["shutDown"]>): ReturnType<GuestNode["shutDown"]> {
    const container = this.#parts.service?.container;
    const first = container && !container.hasInit ? this.guest.kernel.processes.get(initId) : undefined;
    const action = first?.actions.get(this.stopSignal.number);
    if (first !== undefined && (action === undefined || effectOf(this.stopSignal.number, action) !== "handler"))
      this.#tell(
        `process 1 (${first.name}) gets ${container?.stop.signal}, but has no handler for it; a script must start its server with exec`,
      );
    return super.shutDown(...limits);
  }

  override kill(how: { readonly powerLoss: boolean }): string | undefined {
    if (how.powerLoss) this.endSurvivors(true);
    const loss = super.kill(how);
    this.damaged = this.machine.disk.tree.copy();
    if (this.#parts.service === undefined) this.tellAfterFault([survivorsText(imageOf(this.damaged))]);
    this.#endCommands();
    return loss;
  }

  /** The history gets a fault only when it has been made, and these remarks must follow it. */
  tellAfterFault(texts: readonly string[]): void {
    for (const text of texts) this.stage.timeline.later(0, () => this.#tell(text));
  }

  protected override losePower(random: LossRandom): PowerLoss {
    const { tree } = this.machine.disk;
    if (!this.#parts.hasDiskFaults) tree.syncAll();
    const before = imageOf(tree);
    const loss = this.#fault?.by !== "powerLoss" ? super.losePower(random) : this.losePowerAt(this.#fault, tree);
    this.#fault = undefined;
    this.tellAfterFault(lossTexts(loss, { before, after: imageOf(tree) }));
    return loss;
  }

  protected launch(given: Launch): GuestProcess {
    const options: Launch = { ...given, onLine: (line, processId) => given.onLine(this.#parts.mask(line), processId) };
    const { service, notes, run, isVictim } = this.#parts;
    if (this.#guest?.hasSparedTest) {
      this.#launch = options;
      this.stage.timeline.later(0, () => this.#startWaiting());
      if (run.mayRun(this.name)) this.runService();
      return this.#guest;
    }
    this.endSurvivors(false);
    const isClient = this.#parts.hosts.all.some((it) => it.name === this.name && it.isClient);
    const guest: NativeGuest = new NativeGuest({
      ...options,
      ...(isVictim && { onStep: this.#beforeStep }),
      ...(!isVictim && isClient && { onStep: this.#beforeRequest }),
      ...(service?.container && { onCall: this.#noteCall }),
      commands: [],
      launch: this.stage.launch,
      spinsSlowly: isClient,
      sparesTests: this.#parts.sparesSuite,
      // A command cannot report the set-up, for which it has waited itself.
      onSdkLine: (line) =>
        run.noteSdkLine(guest.runningCommand && run.startedCommands > 0 ? testMachine : this.name, line),
      giveUp: this.stage.giveUp,
    });
    this.#guest = guest;
    this.#launch = options;
    // Its power losses test only connections, so they count even if it writes nothing.
    if (isVictim && !this.#parts.hasDiskFaults) this.stage.diskFaults.noteChange(this.name);
    this.#parts.mountShared(guest);
    if (this.#waiting.size > 0) this.stage.timeline.later(0, () => this.#startWaiting());
    if (service !== undefined && run.mayRun(this.name)) this.runService(guest);
    notes.mountIn(guest.kernel.files);
    this.#memory = guest.kernel.files.memory.disk;
    this.#hostFiles.add(guest.kernel.files.host);
    return guest;
  }

  protected read(line: string): void {
    this.stage.log(this.name, logLineOf(line));
  }

  readonly #noteCall = ({ number }: MadeCall): void => {
    this.#hasListened ||= callName(number) === "listen";
  };

  #startWaiting(): void {
    for (const begin of this.#waiting) if (this.process !== undefined && this.#waiting.delete(begin)) begin();
  }

  #spawn(
    command: NativeCommand,
    observer: CommandObserver,
    { isLogged }: { readonly isLogged: boolean },
  ): Required<RunningCommand> {
    const decoder = new StringDecoder();
    this.#commands.set(observer, isLogged);
    const lane = this.#parts.sparesSuite ? testMachine : this.name;
    const conduct: Conduct = { requests: new Requests(this.#parts.mask), hasOnlyRead: true };
    const { refusals } = this.guest.kernel;
    if (isLogged) this.#requestLogs.push(conduct.requests.log);
    conduct.requests.onOutcome = observer.onOutcome;
    // A disk error in a clean-up does not excuse the output before it.
    let atOutput: Conduct["diskError"];
    const { kill, hold } = this.guest.spawn(command, {
      clock: observer.hasOwnClock && this.machine.clock.copy(),
      conduct,
      isTest: isLogged,
      onOutput: (bytes) => {
        atOutput = conduct.diskError;
        observer.onOutput(decoder.write(bytes));
      },
      onLine: (line) => isLogged && this.stage.log(lane, logLineOf(this.#parts.mask(line))),
      // The exit code of a command judges its exceptions and those of its children. But no script can excuse a SIGSEGV.
      onProcessExit: (exit) => isLogged && isOwnFault(exit.status) && this.#launch?.onProcessExit?.(exit),
      onExit: ({ status }) => {
        this.#commands.delete(observer);
        if (isLogged && !isSuccess(status)) this.reportRefusals();
        observer.onEnd(status, isOwnFault(status));
      },
    });
    return {
      kill,
      hold,
      conduct: () => ({
        ...conduct,
        ...((atOutput === "earlier" || (atOutput === "reread" && conduct.diskError === "last")) && {
          diskError: atOutput,
        }),
        refusals: refusals.linesOfCalls,
      }),
    };
  }

  /** That of the command which takes the present step. */
  get #conduct(): Conduct | undefined {
    return this.#mayHaveProcesses ? this.guest.runningCommand?.conduct : undefined;
  }

  readonly #followConnection: NonNullable<Machine["onDial"]> = (dialled) => {
    const { network, nowMs } = this.stage;
    const destination = network.destinationOf(this.machine.ip, dialled);
    if (!network.forwarding.hasServed(destination)) return undefined;
    const ip = destination.isForwarded ? destination.machine : dialled.ip;
    const observer = this.#conduct?.requests.follow(`${ipText(ip)}:${destination.address.port}`, nowMs);
    const peerNow = () => this.#parts.incarnationAt(this.#parts.sparesSuite ? destination.machine : ip);
    const peer = peerNow();
    const ended = (isBroken: boolean) => observer?.ended(isBroken || peerNow() !== peer);
    return observer && { ...observer, ended };
  };

  /** @param error why the container has ended without a fault. Its commands then fail, as under `docker exec` */
  #endCommands(error?: string): void {
    for (const [observer, isTest] of this.#commands) {
      if (isTest && this.#guest?.hasSparedTest) continue;
      this.#commands.delete(observer);
      if (error !== undefined) observer.onOutput(`\nerror: ${error}, and has taken this command with it\n`);
      observer.onEnd(error === undefined ? killedBy("SIGKILL").status : { type: "code", code: 137 });
    }
  }

  /** Beside services, the commands have points only at their sends over TCP. */
  readonly #beforeRequest = (made: GuestStep): AfterChange => {
    if (this.process?.isRunning && !this.guest.runningCommand)
      this.#parts.run.noteBusyClient(this.name, !("call" in made) && made.connection?.isReply === true);
    return "call" in made || made.connection === undefined ? () => undefined : this.#beforeStep(made);
  };

  /** A report shows a read only if it has failed. */
  readonly #beforeRead: Disk["onRead"] = (read, openFile) => {
    const { kernel, systemCall } = this.guest;
    const [command, conduct] = [kernel.current?.process.command, this.#conduct];
    if (conduct) this.#diskErrors.noteRead(conduct, openFile);
    if (command === undefined || !this.#parts.run.mayFailReadOf(basename(command.firstImage.path))) return undefined;
    if (kernel.current && isScriptOf(kernel.current.process.image, read.path)) return undefined;
    if (!this.#reads.takes({ openFile, command })) return undefined;
    const afterRead = this.#beforeStep({ ...read, systemCall });
    return (error) => error && afterRead(error);
  };

  readonly #refusesMove: Disk["refusesMove"] = (move) => {
    if (isInTmp(this.machine, move.from) === isInTmp(this.machine, move.path)) return false;
    const isRefused = this.#parts.run.refusesMove();
    this.#crossesTmp = !isRefused;
    if (!isRefused) return false;
    const step = stepOf({ ...move, systemCall: this.guest.systemCall });
    this.noteStep(step, "EXDEV");
    // A report shows only the last steps before a fault.
    if (!this.#hasRefusedMove)
      this.#tell(`/tmp is another file system in this run, so moving ${step.subject} has failed`);
    this.#hasRefusedMove = true;
    return true;
  };

  readonly #beforeStep = (made: GuestStep): AfterChange => {
    const isSend = !("call" in made);
    if (isSend && this.#parts.service === undefined && this.#parts.isVictim) return () => undefined;
    const isSpared = !isSend && !this.#parts.hasDiskFaults && !made.isShared;
    if (!isSend && this.machine.disk.isCache(made.path)) return () => undefined;
    if (!isSend && storesData(made)) this.#wroteAtMs = this.stage.nowMs();
    if (isSpared) return () => undefined;
    const step: Step = isSend
      ? {
          call: "send",
          subject: quotedStartOf(made.bytes, this.#parts.mask),
          ...routeOf(made, this.name, this.#parts.hosts),
        }
      : stepOf(made);
    const conduct = isSend || made.isInMemory ? undefined : this.#conduct;
    if (conduct && step.call !== "read" && step.call !== "mmap") conduct.hasOnlyRead = false;
    this.#step = step;
    this.#unwritten = isSend || made.isInMemory ? undefined : made.unwritten?.();
    const isDivisible = this.#unwritten !== undefined && this.#unwritten.file.links > 0;
    this.#parts.run.reach(this.name, {
      ...step,
      ...(isSend && { wroteAtMs: this.#wroteAtMs }),
      ...(step.receiver !== undefined && this.isStepOfSuite && { isOfSuite: true, isWithClient: true }),
      ...(isDivisible && { isDivisible }),
      ...(this.#crossesTmp && { crossesTmp: true }),
    });
    this.#unwritten = undefined;
    this.#crossesTmp = false;
    // Such a write is cut short without an error.
    const shortage = this.#fault?.freeBlocks === undefined ? undefined : "ENOSPC";
    if (this.#fault?.freeBlocks !== undefined) this.machine.disk.tree.freeBytes += this.#fault.freeBlocks * pageBytes;
    this.#step = undefined;
    this.#fault = undefined;
    return (error) => {
      if (conduct) this.#diskErrors.noteStep(conduct, step, error ?? shortage);
      if (this.process === undefined) return;
      this.noteStep(step, error);
      this.#parts.onOutcome(step, error);
    };
  };

  #now(): Pick<MachineStep, "atMs" | "starts"> {
    return { atMs: this.stage.nowMs(), starts: this.#parts.run.startedCommands };
  }

  #tell(text: string): void {
    this.stage.record({ type: "program", atMs: this.stage.nowMs(), caller: this.name, kind: "log", text });
  }
}

/** A log of requests also grows after a read. A write-ahead log is synced. */
const storesData = ({ call, path, isInMemory }: Exclude<GuestStep, Sending>): boolean =>
  !isInMemory && (call === "sync" || (call === "write" && !/\blogs?\b/.test(path)));

const isOwnFault = (status: ExitStatus): boolean =>
  isFault(status) && status.type === "signal" && status.sender !== "otherProcess";

/** Describes a change of a file. */
export const stepOf = ({
  call,
  path,
  from,
  sizeBytes,
  range,
  systemCall,
  newBlocks,
  isInMemory,
}: Exclude<GuestStep, Sending>): Step => ({
  call,
  ...(isInMemory && { isInMemory }),
  ...(sizeBytes !== undefined && { sizeBytes }),
  ...(systemCall !== undefined && { systemCall }),
  ...(range && { offset: range.start, lengthBytes: range.end - range.start }),
  ...(newBlocks && { newBlocks: newBlocks() }),
  ...(from !== undefined && { paths: [from, path] }),
  subject: from === undefined ? path || "a file without a name" : `${from} to ${path}`,
});
