/*
 * The order of a run on a folder, in any world: the start of the services, the set-up, the drivers under faults, and the
 * checks. It takes the place of a plan's clients in `Run`.
 */

import { assert } from "../../../../core/index.ts";
import { type CheckResult, unknownResult } from "../../../check/verdict.ts";
import type { ProgramEvent } from "../../../history/history.ts";
import { type Fault, faultTable, isRepair, type PlannedFault } from "../../../plan/faults/faults.ts";
import type { Destruction, PlannedCommands, PointFault } from "../../../plan/folder-plan.ts";
import { commandsIn, folderIn, type Plan } from "../../../plan/plan.ts";
import type { MadeFault } from "../../../run/excuses/evidence.ts";
import { type Excused, sumExcused } from "../../../run/excuses/ledger.ts";
import { isSuccess, statusText } from "../../../run/exit.ts";
import { shortened } from "../../../run/logs/crash-log.ts";
import { sdkAssertionsIn } from "../../../run/logs/sdk-output.ts";
import type { DrivenRun, OwnLoad } from "../../../run/server.ts";
import { all, atOnce, sleep, Task, type Work } from "../../../run/work.ts";
import { outcomeTexts } from "../../../verdict/run-tally.ts";
import type { Untested } from "../../../verdict/untested.ts";
import { comparedBesideDaemons, waitForBackground, workOfDaemons } from "../copy/background.ts";
import { titleOf } from "../copy/copy.ts";
import { compareFiles } from "../copy/old-or-new.ts";
import { exceptedGapsOf, isExcepted, untestedDisksOf } from "../except.ts";
import {
  clientsOf,
  commandsOf,
  comparesFiles,
  finalChecksOf,
  isDriver,
  kindOf,
  type TestFolder,
  testMachine,
  victimsOf,
} from "../folder.ts";
import { Recording } from "../history/recording.ts";
import { runCommand } from "./command.ts";
import { CommandCheck, commandsCheck } from "./command-check.ts";
import { errorBeforeNotices, excerptOf } from "./complaints.ts";
import { type CheckRunner, chosenChecks, onOwnCopies, untestedOfChecks } from "./final-checks.ts";
import { type Course, longOutagesAt } from "./long-outages.ts";
import { Onlookers } from "./onlookers.ts";
import { delayMsOf, restartMs, shortOutageMs } from "./outages.ts";
import { PointFaults } from "./point-faults.ts";
import type { FolderWorld, SavedFiles, Step } from "./port.ts";
import { doubtOfEnd, firstStartGap, type ServiceEnd, type StartProblem, untestedOfBusyClient } from "./service-ends.ts";
import { Services } from "./services.ts";
import { holding, repetitionDelayMs } from "./suite-pass.ts";

/** The text of the program `$ANTITHESIS_STOP_FAULTS`. Its line reaches `noteSdkLine`. */
export const stopFaultsScript = `#!/bin/sh\necho "{\\"faultline_stop_faults\\": $1}" >>"$ANTITHESIS_SDK_LOCAL_OUTPUT"\n`;

const parallelDriversMax = 4;
/** Services may still work for a driver that has ended, so their points go on at least for this time. */
const lingerMs = 2_000;
const endings = {
  passed: outcomeTexts.command.ok,
  killed: outcomeTexts.command.unknown,
  hangs: "killed at its time limit",
};

/** This kill belongs to a failed sync, so a result does not count it. */
const followUpKill = { powerLoss: false, isFollowUp: true };

/** One for each run. */
export class FolderRun implements OwnLoad {
  startedCommands = 0;
  hasServiceFailed = false;
  /** Undefined until the plan begins, and if no history is checked. */
  history: Recording | undefined;
  /** Undefined without services, and until the drivers and their faults are over. */
  course: Course | undefined;
  readonly #folder: TestFolder;
  readonly #plan: Plan;
  readonly #commands: PlannedCommands;
  readonly #world: FolderWorld;
  readonly #check: CommandCheck;
  readonly #services: Services;
  readonly #busyClients = new Set<string>();
  /** A container without faults whose entry point has answered a request. */
  #sparedServer: string | undefined;
  #driven: DrivenRun | undefined;
  /** Undefined between the phases with faults. */
  #points: PointFaults | undefined;
  /** What the faults of the present phase have done. */
  #disturbance: "errors" | "crash" | undefined;
  /** The log gets a fault only when it has been made, which for a shutdown can take long. */
  readonly #making = new Set<MadeFault>();
  #onlookers: Onlookers | undefined;
  #daemons: readonly string[] = [];
  #haveAllPassed = true;
  /** The time that the shutdowns of the rounds have taken. Without it, all faults due meanwhile would have no length. */
  #lagMs = 0;
  #quietUntilMs = 0;

  constructor(folder: TestFolder, plan: Plan, world: FolderWorld) {
    this.#folder = folder;
    this.#plan = plan;
    this.#commands = commandsIn(plan);
    this.#world = world;
    this.#check = new CommandCheck(
      folder,
      { faults: plan.faults, commands: this.#commands },
      () => this.#services.likelyCause,
    );
    this.#services = new Services(folder, plan, world, (fault) => this.#makeFault(fault));
  }

  get untested(): readonly Untested[] {
    return [
      ...[...this.#services.calmFailures.values()].map(doubtOfEnd),
      ...exceptedGapsOf(this.#folder, this.#hasLatePoints),
      ...untestedDisksOf(this.#folder, victimsOf(this.#folder)),
      ...this.#services.untested,
      ...(this.#folder.untested ?? []),
      ...[...this.#busyClients].map(untestedOfBusyClient),
      ...(this.#hasLatePoints && this.#world.hasFilesOfSetUp?.() !== false ? [firstStartGap] : []),
      ...untestedOfChecks(this.#commands),
      ...(this.#onlookers?.untested ?? []),
      ...(this.#daemons.length > 0 && !comparesFiles(this.#folder) ? [workOfDaemons(this.#daemons)] : []),
      ...this.#check.untested,
    ];
  }

  /** What the control runs need. */
  get record(): Pick<CommandCheck, "passes" | "earlyReports" | "usualLines" | "suspectsVaryingFile"> {
    return this.#check;
  }

  /** If a service keeps ending, the exits of this run are a violation. */
  excused(ofNodes: Excused = {}): Excused | undefined {
    const { hasRestartLoop, interruptions } = this.#check;
    return sumExcused([hasRestartLoop ? {} : ofNodes, interruptions]);
  }

  checks(): readonly CheckResult[] {
    const results = this.#check.results(this.#commands.destruction, this.history);
    const spared = this.#sparedServer;
    if (spared !== undefined && results.every(({ verdict }) => verdict !== "violated")) {
      const remedy = `give it \`expose\` in the compose file, or set except=${spared}`;
      return [
        unknownResult(
          commandsCheck,
          0,
          `${spared} answers requests, but would get no faults because it has the commands; ${remedy}`,
        ),
      ];
    }
    const completeMs = this.#services.lateReportMs;
    if (completeMs === undefined) return results;
    const problem = `the services reported their set-up as complete only after ${Math.ceil(completeMs)} ms; raise the setting startMs`;
    return [unknownResult(commandsCheck, 0, problem)];
  }

  *drive(run: DrivenRun, faults: readonly PlannedFault[]): Work {
    const { first, destruction, setupMs } = this.#commands;
    this.#driven = run;
    this.history = this.#recordingFor(run);
    if (!(yield* this.#areUp(this.#services.awaitStart(setupMs)))) return run.log.drop(faults);
    yield* this.#world.setUp(this.#inTurn(first === undefined ? [] : [first]));
    if (!this.#haveAllPassed || !(yield* this.#areUp(this.#services.awaitRest()))) return run.log.drop(faults);
    const fromMs = this.#world.nowMs();
    yield* this.#phase("drivers", all([this.#runDrivers(), this.#makeInTime(faults)]));
    if (this.#folder.services.length > 0)
      this.course = {
        allowError: this.#folder.allowError,
        excuseError: this.#folder.excuseError,
        clients: clientsOf(this.#folder),
        fromMs,
        toMs: this.#world.nowMs(),
        faultMs: Math.min(...run.log.outcomes.flatMap(({ fault, beganMs }) => (isRepair(fault) ? [] : beganMs))),
        givenUp: this.#check.givenUpUnder(run.log.outcomes),
      };
    if (destruction !== undefined) yield* this.#destroy(destruction);
    if (!(yield* this.#areUp(this.#services.awaitRecovery()))) return;
    yield* this.#folder.isSuite ? this.#runSuiteAgain() : this.#runChecks();
  }

  /** A third run tells a service that fails once from one that never recovers. */
  *#runSuiteAgain(): Work {
    const [{ later }, { starts, furtherRecoveryMs = 0, hold }, check] = [this.#world, this.#commands, this.#check];
    // A control that has held the first run is only about that run.
    if (check.hasFailedWithoutFault || (hold?.forMs !== undefined && (hold.atMs ?? 0) < this.#world.nowMs())) return;
    const checks = finalChecksOf(this.#folder).filter((name) => this.#haveAllPassed || kindOf(name) !== "finally");
    const drivers = commandsOf(this.#folder, "eventually").length > 0 ? [] : starts.map(({ name }) => name);
    const names = [...new Set([...checks, ...drivers])];
    yield* sleep(later, shortOutageMs + furtherRecoveryMs);
    // The steps of these runs are no late work of the first one.
    this.#points = undefined;
    check.phase = "recovery";
    this.#haveAllPassed = true;
    yield* this.#inTurn(names);
    if (this.#haveAllPassed || !check.hasFaults || hold !== undefined || furtherRecoveryMs > 0) return;
    yield* sleep(later, repetitionDelayMs);
    check.phase = "repetition";
    yield* this.#inTurn(names);
  }

  *#runChecks(): Work {
    const { pointFaults, soleCheck, firstCheck } = this.#commands;
    const due = commandsOf(this.#folder, ...(this.#haveAllPassed ? ["finally" as const] : []), "eventually", "anytime");
    const chosen = soleCheck !== undefined && this.#saveFiles() ? due : chosenChecks(due, this.#plan);
    const finals = chosen.filter((name) => kindOf(name) === "finally");
    const checks = chosen.slice(finals.length).sort((a, b) => Number(b === firstCheck) - Number(a === firstCheck));
    this.#check.phase = "recovery";
    const cached = pointFaults.find(({ keepsCache }) => keepsCache);
    if (cached === undefined) yield* this.#onOwnCopies(finals, checks.length > 0);
    else {
      yield* this.#inTurn(checks);
      yield* this.#revealLoss({ ...cached, keepsCache: false });
    }
    if (pointFaults.some(({ during }) => during === "recovery")) {
      yield* this.#phase("recovery", this.#onOwnCopies(checks));
      this.#check.phase = "repetition";
    }
    // These points get no fault, but a search learns of them.
    this.#points = new PointFaults("recovery", [], this.#world, this.#run.makeFault);
    yield* this.#onOwnCopies(checks);
    this.#compareFiles();
    yield* this.#points.end(this.#victims);
  }

  /** A machine that gets faults is about to take this step. It may be down when the method returns. */
  reach(node: string, step: Step): void {
    if (step.call !== "read") this.#onlookers?.noteStep();
    if (!this.#isQuiet && !this.#services.isProbing) this.#points?.reach(node, step);
  }

  /** The entry point of a container that gets no faults because of its commands takes a step. */
  noteBusyClient(name: string, isReply: boolean): void {
    if (this.#points === undefined || this.#services.isProbing || this.#folder.except.includes(name)) return;
    this.#busyClients.add(name);
    if (isReply) this.#sparedServer ??= name;
  }

  /** Whether a fault of the present phase can explain the end of a container. */
  get isDisturbed(): boolean {
    return this.#disturbance !== undefined;
  }

  /** Whether the reads of that command have points now. Beside the drivers, a check must be able to trust its reads. */
  mayFailReadOf(command: string): boolean {
    return this.#points !== undefined && !(this.#check.phase === "drivers" && kindOf(command) === "anytime");
  }

  /** Takes each rename and link from or to /tmp. Returns whether it fails with EXDEV. */
  refusesMove(): boolean {
    const isRefused =
      this.#commands.tmp === "separate" && this.#check.phase === "drivers" && this.#points !== undefined;
    this.#check.hasRefusedMove ||= isRefused;
    return isRefused;
  }

  /** A service has ended without a fault's signal. */
  noteServiceEnd(end: ServiceEnd): void {
    this.hasServiceFailed ||= !isSuccess(end.status);
    this.#services.noteEnd(end, this.#check.hasFaults, () => this.#check.noteLostService(end));
  }

  /** Whether that container runs only once, so that a search must leave its points out. */
  isJob(name: string): boolean {
    return this.#services.isJob(name);
  }

  /** Whether the machine of that service runs its line when it starts. */
  mayRun(name: string): boolean {
    return this.#services.mayRun(name);
  }

  /** Takes each line that a process of that machine writes to the file of the SDKs. */
  noteSdkLine(node: string, line: string): void {
    const { nowMs, later, launch } = this.#world;
    if (sdkAssertionsIn(line).some(({ kind, condition }) => kind.startsWith("Always") && condition !== null))
      this.#check.noteEvidence();
    if (node !== testMachine && /"antithesis_setup".*"complete"/.test(line)) this.#services.noteReport(node);
    const seconds = /"faultline_stop_faults": (\d+(?:\.\d+)?)/.exec(line)?.[1];
    if (seconds === undefined) return;
    this.#quietUntilMs = Math.max(this.#quietUntilMs, nowMs() + 1_000 * Number(seconds));
    later(0, () => launch(this.#makeFault({ fault: "healAll" })));
    this.#points?.noteHealing();
  }

  #recordingFor({ record }: DrivenRun): Recording | undefined {
    const { historyFile: file, nowMs } = this.#world;
    if (file === undefined || this.#folder.history?.workload === "none") return undefined;
    return new Recording({ file, nowMs, record, hasFaults: () => this.#check.hasFaults });
  }

  get #run(): DrivenRun {
    assert(this.#driven !== undefined, "no process runs before the plan begins");
    return this.#driven;
  }

  /** Whether the services also have points during their outages, and after them. Only the simulator plans those. */
  get #hasLatePoints(): boolean {
    return this.#folder.services.length > 0 && folderIn(this.#plan).folder.native !== undefined;
  }

  /** The outages do not count against the time limit of a command that runs beside them. */
  get #commandMs(): number {
    const faults = this.#hasLatePoints && this.#check.phase === "drivers" ? this.#commands.pointFaults : [];
    return faults.reduce((sum, fault) => sum + delayMsOf(fault), this.#folder.commandMs);
  }

  get #isQuiet(): boolean {
    return this.#world.nowMs() < this.#quietUntilMs;
  }

  get #victims(): readonly string[] {
    return victimsOf(this.#folder).filter((name) => !this.#services.hasFinished(name));
  }

  #saveFiles(): SavedFiles | undefined {
    const { points, historyFile } = this.#world;
    // A history is one timeline, so its calls cannot be undone.
    const isShared =
      this.#commands.sharesFiles || this.#folder.services.length > 0 || (historyFile?.readFrom(0).length ?? 0) > 0;
    if (isShared || isExcepted(this.#folder, "separateChecks")) return undefined;
    return points?.saveFiles?.();
  }

  #onOwnCopies(names: readonly string[], isFollowed = false): Work {
    const runner: CheckRunner = {
      save: () => this.#saveFiles(),
      reachRestore: () => this.reach(testMachine, { call: "restore", subject: "/data" }),
      hasCrashed: () => this.#disturbance === "crash",
      perform: (name) => this.#perform(name),
    };
    return onOwnCopies(names, runner, isFollowed);
  }

  #compareFiles(): void {
    if (!comparesFiles(this.#folder) || this.#check.hasFailedWithoutFault) return;
    // Reading the copy would make its unfinished files a reference for other runs.
    if (this.#daemons.length > 0) {
      this.#check.noteCompared(comparedBesideDaemons(this.#daemons));
      return;
    }
    const comparison = this.#world.readCopy?.();
    assert(comparison !== undefined, "only a world with copies runs such a folder");
    this.#check.noteCompared(compareFiles(comparison, this.#haveAllPassed));
  }

  /** Returns false if a service keeps ending, or stays down. */
  *#areUp(services: Work<readonly StartProblem[]>): Work<boolean> {
    const looping = yield* services;
    for (const problem of looping) {
      if ("task" in problem) this.#check.noteHang(problem.task);
      else if ("unhealthy" in problem) this.#check.noteUnhealthy(problem);
      else this.#check.noteRestartLoop(problem);
    }
    return looping.length === 0 && !this.#check.hasRestartLoop;
  }

  /** Does the work under the faults at its points, and repairs them. */
  *#phase(during: PointFault["during"], work: Work<unknown>): Work {
    const world = this.#world;
    const faults = this.#commands.pointFaults.filter((fault) => fault.during === during);
    const points = new PointFaults(during, faults, world, (fault) => this.#makeFault(fault), this.#folder);
    this.#points = points;
    points.schedule(() => this.#quietUntilMs);
    if (world.points?.isShortCut !== true) yield* work;
    if (this.#folder.services.length > 0) yield* sleep(world.later, lingerMs);
    if (this.#hasLatePoints || this.#commands.pointsUntilMs) yield* points.linger(this.#commands.pointsUntilMs);
    // A search learns of the steps that follow.
    this.#points = this.#hasLatePoints ? new PointFaults("recovery", [], world, this.#run.makeFault) : undefined;
    yield* points.end(this.#victims);
    for (const fault of faults) if (fault.by === "failedSync") yield* this.#revealLoss(fault);
    this.#disturbance = undefined;
  }

  /** The cache hides what a failed sync has lost. */
  *#revealLoss(fault: PointFault): Work {
    const { points } = this.#world;
    if (points?.dropCache === undefined) return;
    if (fault.loss !== undefined) {
      points.prepare?.({ ...fault, by: "powerLoss" });
      return yield* this.#whileDown(fault.node, atOnce(), { powerLoss: true });
    }
    // A kill that finds no process is no reason to leave out the commands finally_.
    const staysPassed = this.#haveAllPassed && points.processNames?.().length === 0;
    yield* this.#whileDown(fault.node, fault.keepsCache ? atOnce() : points.dropCache(fault.node), followUpKill);
    this.#haveAllPassed ||= staysPassed;
  }

  /** All machines are down at once, or a replica could return the data. */
  *#destroy(how: Destruction): Work {
    const services = this.#folder.services.map(({ name }) => name).filter((name) => !this.#services.hasFinished(name));
    const names = how === "undone" ? services.filter((name) => !clientsOf(this.#folder).includes(name)) : [testMachine];
    yield* all(names.map((name) => this.#whileDown(name, this.#world.destroyData(name, how))));
  }

  *#whileDown(target: string, work: Work, how: { readonly powerLoss: boolean } = { powerLoss: false }): Work {
    yield* this.#makeFault({ fault: "kill", target, ...how });
    yield* work;
    yield* sleep(this.#world.later, restartMs);
    yield* this.#makeFault({ fault: "restart", target });
    this.#disturbance = undefined;
  }

  *#runDrivers(): Work {
    const { nowMs } = this.#world;
    const zeroMs = nowMs();
    const drivers: Task[] = [];
    const others: Task[] = [];
    const onlook = () => all(commandsOf(this.#folder, "anytime").map((name) => this.#inTurn([name])));
    this.#onlookers = new Onlookers(this.#commands.anytimeAt ?? [], this.#world, onlook);
    let isShared = true;
    for (const { atMs, name } of this.#commands.starts) {
      yield* this.#sleepUntil(zeroMs + atMs);
      if (isDriver(name)) {
        const isParallel = kindOf(name) === "parallel_driver";
        const staying = isParallel && isShared ? parallelDriversMax - 1 : 0;
        yield* Task.join(drivers.splice(0, drivers.length - staying));
        isShared = isParallel;
      }
      (isDriver(name) ? drivers : others).push(new Task(this.#inTurn([name])));
    }
    yield* Task.join([...drivers, ...others]);
    if (this.#folder.copy !== undefined) yield* this.#finishBackground();
    yield* this.#onlookers.end();
  }

  *#finishBackground(): Work {
    const { later, points } = this.#world;
    const running = () => (this.#disturbance === "crash" ? [] : (points?.processNames?.() ?? []));
    const wasDisturbed = this.isDisturbed;
    this.#daemons = yield* waitForBackground(later, running);
    // An exit code says nothing about a later error.
    if (this.isDisturbed && !wasDisturbed) this.#haveAllPassed = false;
  }

  *#makeInTime(faults: readonly PlannedFault[]): Work {
    const { nowMs } = this.#world;
    const zeroMs = nowMs();
    if (faults.length === 0) return;
    for (const { atMs, fault } of faults.toSorted((a, b) => a.atMs - b.atMs)) {
      yield* this.#sleepUntil(zeroMs + atMs);
      if (this.#isQuiet && !isRepair(fault)) this.#run.log.skip(fault, "a command had stopped the faults");
      else if ("target" in fault && this.isJob(fault.target)) this.#run.log.skip(fault, "its container runs only once");
      else yield* this.#makeFault(fault);
      if (fault.fault === "terminate" && this.#hasLatePoints)
        this.#lagMs = Math.max(this.#lagMs, nowMs() - zeroMs - atMs);
    }
    yield* this.#sleepUntil(zeroMs + this.#plan.phases.safetyMs);
    yield* this.#makeFault({ fault: "healAll" });
    for (const { lateUntilMs } of this.#hasLatePoints ? longOutagesAt(nowMs(), this.#run.log.outcomes) : [])
      if (Number.isFinite(lateUntilMs)) yield* sleep(this.#world.later, Math.max(0, lateUntilMs - nowMs()));
  }

  *#sleepUntil(plannedMs: number): Work {
    for (let lagMs = -1; lagMs < this.#lagMs;) {
      lagMs = this.#lagMs;
      yield* sleep(this.#world.later, Math.max(0, plannedMs + lagMs - this.#world.nowMs()));
    }
  }

  *#makeFault(fault: Fault): Work {
    if (!isRepair(fault)) {
      const { repair } = faultTable[fault.fault];
      this.#check.noteFault(fault);
      this.#services.noteFault(fault);
      if (this.#folder.services.length > 0) this.#disturbance = "errors";
      else if (repair === "mendDisk") this.#disturbance ??= "errors";
      else if (repair === "restart") {
        this.#disturbance = "crash";
        this.#haveAllPassed = false;
      }
    }
    // The history gets a shutdown only at its end.
    if (fault.fault === "terminate" && this.#hasLatePoints)
      this.#run.record({
        type: "program",
        atMs: this.#world.nowMs(),
        caller: fault.target,
        kind: "log",
        text: "Faultline asks it to shut down",
      });
    const [atMs, members] = [this.#world.nowMs(), "target" in fault ? [fault.target] : []];
    const making = { fault, result: { members }, beganMs: atMs, atMs };
    if (!isRepair(fault)) this.#making.add(making);
    yield* this.#run.makeFault(fault);
    this.#making.delete(making);
  }

  /** No command starts in the rest of a phase in which its machine has crashed. */
  *#inTurn(names: readonly string[]): Work {
    for (const name of names) if (this.#disturbance !== "crash") yield* this.#perform(name);
  }

  *#perform(name: string): Work {
    const record = (kind: ProgramEvent["kind"], text: string): void =>
      this.#run.record({ type: "program", atMs: this.#world.nowMs(), caller: titleOf(this.#folder, name), kind, text });
    const endTurn = this.history?.noteStart(name);
    record("started", "");
    this.startedCommands += 1;
    const { commandMs = Infinity, driversUntilMs = Infinity, hold } = this.#commands;
    const leftMs = isDriver(name) ? Math.max(0, driversUntilMs - this.#world.nowMs()) : Infinity;
    const limitMs = Math.min(this.#commandMs, commandMs, leftMs) + (hold?.forMs ?? 0);
    const isHeld =
      hold !== undefined && (hold.atMs !== undefined || (isDriver(name) && this.#check.phase === "drivers"));
    const sparesBackground = this.#folder.copy !== undefined && isDriver(name);
    const ended = yield* runCommand(name, limitMs, isHeld ? holding(this.#world, hold) : this.#world, {
      sparesBackground,
      keepsAll: this.#folder.allowError !== undefined,
    });
    const { ending, lines } = ended;
    endTurn?.(ending.type === "passed");
    const shown =
      ending.type === "passed" || ending.type === "killed"
        ? []
        : excerptOf(lines, this.#folder.copy && errorBeforeNotices(lines));
    for (const line of shown) record("output", shortened(line));
    record("exited", ending.type === "failed" ? statusText(ending.status) : endings[ending.type]);
    this.#haveAllPassed &&= ending.type === "passed";
    const faults = this.#disturbance === "errors" ? [...this.#run.log.outcomes, ...this.#making] : [];
    // A proxy or a pool may avoid a failed service for some more seconds.
    this.#check.noteEnd(ended, { faults, recoveryMs: this.#services.startMs + shortOutageMs });
  }
}
