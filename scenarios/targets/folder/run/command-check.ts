/*
 * The check `commands`. Each command must end with exit code 0, unless the contract lets it fail. The check holds only
 * if something that can fail has passed after a fault.
 */

import type { Trigger } from "../../../check/triggers.ts";
import {
  type CheckResult,
  firstOfEachRule,
  hasEvidence,
  lackingResult,
  resultOf,
  unknownResult,
  type Violation,
} from "../../../check/verdict.ts";
import { printable } from "../../../history/logs/identity.ts";
import { type Fault, failsRead, faultTable, isRepair } from "../../../plan/faults/faults.ts";
import type { Destruction, PointFault } from "../../../plan/folder-plan.ts";
import type { FolderTarget, Plan } from "../../../plan/plan.ts";
import { commandsRow } from "../../../run/checks/table.ts";
import type { MadeFault } from "../../../run/excuses/evidence.ts";
import { isBug } from "../../../run/excuses/excuse.ts";
import { type ExitStatus, isCrashSignal, statusText } from "../../../run/exit.ts";
import { endingEntryIn } from "../../../run/logs/crash-log.ts";
import { doubtOf, type Untested } from "../../../verdict/untested.ts";
import { titleOf } from "../copy/copy.ts";
import type { Compared } from "../copy/old-or-new.ts";
import { finalChecksOf, isDriver, kindOf, placesOf, type TestFolder } from "../folder.ts";
import { checkRecording, historyCheck } from "../history/history-check.ts";
import type { Recording } from "../history/recording.ts";
import type { EndedCommand } from "./command.ts";
import { complaintsIn, errorBeforeNotices } from "./complaints.ts";
import { brokenAssertion, type FailedCommand, type Ruling, reportsWrongData, rulingOnCommand } from "./contract.ts";
import { type EarlyReport, unexcusedAmong } from "./early-report.ts";
import { type Course, longOutagesAt } from "./long-outages.ts";
import { isLong } from "./outages.ts";
import { restartRemedyOf } from "./restart-policy.ts";
import { type ServiceEnd, startRemedyOf, type Unhealthy } from "./service-ends.ts";
import { failedTestsOf, type SuitePass } from "./suite-pass.ts";
import { goMessagesIn } from "./test-errors.ts";

/** The name of the check. */
export const commandsCheck = commandsRow.name;

const triggersOfServices: readonly (readonly [Fault["fault"], Trigger])[] = [
  ["clockJump", "after a clock jump"],
  ["isolate", "after a partition"],
  ["partition", "after a partition"],
  ["pause", "after a pause"],
  ["delayRequest", "after a late request"],
  ["dropReply", "after a lost reply"],
  ["terminate", "after SIGTERM"],
];

/** A result lists this part of the check as not tested, unless one of its runs has a violation. */
const failingPart = {
  name: "never seen to fail",
  reason:
    "no check was seen to fail, not even after the services had lost all that the test gave them; let a check demand that a request has succeeded and left its effect, or let the history have a successful write after the set-up, and a last read",
};
const cannotRunTwice = ({ project }: TestFolder): string =>
  `the suite passes once, but not a second time on the same data; let it reset its data first, or name other tests for the time after the recovery, ${project ? "with --check" : "as a command eventually_"}`;
const byRefusedMove: Ruling = {
  type: "doubt",
  reason: "it fails if /tmp is another file system; if that is intended, set except=separateTmp",
};
const refusalWords = /not (?:supported|permitted|implemented)|unsupported|ioctl|\bE(?:NOSYS|PERM|OPNOTSUPP|NOTSUP)\b/i;

type Disturbance = Pick<FailedCommand, "faults" | "recoveryMs">;
type Found = Omit<Violation, "calls" | "watches"> & { readonly identity: string };

/** Judges the commands of one run. */
export class CommandCheck {
  /** The number of interrupted commands, by the cause. */
  readonly interruptions: { [by: string]: number } = {};
  /** "repetition": the checks run for the second time, after a fault in the recovery. */
  phase: "drivers" | "recovery" | "repetition" = "drivers";
  /** Empty unless the driver is a suite. */
  readonly passes: SuitePass[] = [];
  /** A run without faults decides what they mean. */
  readonly earlyReports: EarlyReport[] = [];
  /** What the commands beside services have printed, if no fault has hit the run. */
  usualLines: readonly string[] = [];
  readonly #folder: TestFolder;
  readonly #hasRounds: boolean;
  /** It has services, and its plan has no fault. */
  readonly #isFaultless: boolean;
  readonly #isUnproven: boolean;
  readonly #isDestroyed: boolean;
  readonly #pointFaults: readonly PointFault[];
  #violations: Violation[] = [];
  readonly #faults: Fault[] = [];
  /** The commands whose later steps a fault has kept from running. */
  readonly #unfinished = new Set<string>();
  readonly #givenUp: { readonly name: string; readonly atMs: number }[] = [];
  #evidence = 0;
  readonly #doubts: Untested[] = [];
  readonly #sharesFiles: boolean;
  readonly #sparesSuite: boolean;
  /** A call has failed with EXDEV. */
  hasRefusedMove = false;
  #compared: Compared | undefined;
  readonly #likelyCause: (() => string | undefined) | undefined;

  constructor(
    folder: TestFolder,
    { faults, commands }: Pick<Plan, "faults"> & Pick<FolderTarget, "commands">,
    likelyCause?: () => string | undefined,
  ) {
    this.#likelyCause = likelyCause;
    this.#hasRounds = folder.services.length > 0 && faults.length > 0;
    this.#folder = folder;
    this.#pointFaults = commands.pointFaults;
    this.#isFaultless = folder.services.length > 0 && faults.length + this.#pointFaults.length === 0;
    this.#sparesSuite = commands.sparesSuite === true;
    this.#sharesFiles = commands.sharesFiles === true;
    this.#isDestroyed = commands.destruction !== undefined;
    this.#isUnproven = commands.hasUnprovenChecks === true;
  }

  get untested(): readonly Untested[] {
    const reason = "it gave up after a fault; let it try again, so that its later steps run too";
    const tests = [...this.#unfinished].map((name): Untested => ({ kind: "test", name, reason, isLasting: true }));
    return [...tests, ...this.#doubts, ...(this.#compared?.untested ?? [])];
  }

  /** Whether a reference at another time may settle a doubt of this run. */
  get suspectsVaryingFile(): boolean {
    return this.#compared?.suspects?.some(({ varies }) => varies) === true;
  }

  get isViolated(): boolean {
    return this.#violations.length > 0;
  }

  get hasRestartLoop(): boolean {
    return this.#violations.some(({ rule }) => rule === "service-keeps-ending" || rule === "service-stays-down");
  }

  get hasFaults(): boolean {
    return this.#faults.length > 0 || this.hasRefusedMove;
  }

  get hasFailedWithoutFault(): boolean {
    return this.isViolated && !this.hasFaults;
  }

  /** A driver can give up before an outage turns out to be long, so this takes all faults of the phase. */
  givenUpUnder(faults: readonly MadeFault[]): Course["givenUp"] {
    return this.#givenUp.flatMap(({ name, atMs }) =>
      longOutagesAt(atMs, faults).map(({ fromMs }) => ({ name, atMs: fromMs })),
    )[0];
  }

  /** Faultline has compared the files of a copy. */
  noteCompared(compared: Compared): void {
    this.#compared = compared;
    if (compared.excuse) this.interruptions[compared.excuse] = 1;
    this.noteEvidence();
    for (const damage of compared.damages) this.#add(damage);
    for (const { damage, reason } of compared.suspects ?? []) {
      const name = `${damage.identity} may be wrong ${this.#circumstance}`;
      this.#doubts.push({ ...doubtOf(name, `${damage.text}, but ${reason}`), suspected: this.#violationOf(damage) });
    }
  }

  /** Takes no repairs. */
  noteFault(fault: Fault): void {
    this.#faults.push(fault);
  }

  /** A check has passed, or a program has evaluated an assertion. */
  noteEvidence(): void {
    if (this.hasFaults) this.#evidence += 1;
  }

  /** @param beside the faults that can have disturbed it. The checks after a phase must pass, so they get none */
  noteEnd(command: EndedCommand, beside: Disturbance): void {
    const { ending } = command;
    const name = titleOf(this.#folder, command.name);
    if (this.#folder.isSuite && kindOf(command.name) !== "first") return void this.#notePass(command, name, beside);
    if (this.#isFaultless) this.usualLines = [...new Set([...this.usualLines, ...command.lines])];
    if (ending.type === "passed" && !isDriver(command.name)) this.noteEvidence();
    if (ending.type === "failed" && !ending.isReported) this.#noteFailure(command, ending.status, beside);
    if (ending.type === "hangs") this.noteHang(name);
  }

  /** A command or a task has reached its time limit. */
  noteHang(name: string): void {
    this.#add({
      rule: "command-hangs",
      ...(this.#folder.services.some((it) => it.name === name) && { member: name }),
      identity: name,
      command: name,
      text: `${name} does not end within ${this.#folder.commandMs} ms`,
      remedy: "if it only needs longer, raise the setting commandMs",
    });
  }

  /** A health check keeps failing, although no fault is in progress. */
  noteUnhealthy({ unhealthy: member, outcome }: Unhealthy): void {
    this.#add({
      rule: "service-unhealthy",
      member,
      identity: member,
      text: `${member} stays unhealthy, because its health check ${outcome}`,
      remedy: this.hasFaults
        ? "if it only needs longer to recover, raise the setting commandMs"
        : "correct the service or its healthcheck, which may come from its image; if it only starts slowly, raise its start_period or the setting startMs",
    });
  }

  /** A container has exited by itself, and its key `restart` leaves it down. */
  noteLostService({ name: member, status, log }: ServiceEnd): void {
    const [complaint] = complaintsIn(log);
    const ofStart = this.hasFaults ? "" : "; if it was still waiting for another service, raise the setting startMs";
    this.#add({
      rule: "service-stays-down",
      member,
      identity: member,
      text: `${member} stays down, as in Docker, after it has ended with ${statusText(status)}${complaint ? `: ${printable(complaint.message)}` : ""}`,
      remedy: restartRemedyOf(member) + ofStart,
    });
  }

  /** A service ends again and again, although no fault is in progress. */
  noteRestartLoop(end: ServiceEnd): void {
    const { name: member, log } = end;
    const [{ message, identity } = { message: "its log is empty", identity: "no message" }] = complaintsIn(log);
    const [first] = complaintsIn(end.firstLog ?? []);
    // A failed migration often leaves a state about which all later ones complain.
    const origin = first && first.identity !== identity ? ` (at first: ${printable(first.message)})` : "";
    const { isTask, container } = this.#folder.services.find(({ name }) => name === member) ?? {};
    // The commands have most likely waited for this service.
    this.#violations = this.#violations.filter(({ rule, member }) => rule !== "command-hangs" || member !== undefined);
    this.#add({
      rule: "service-keeps-ending",
      member,
      identity: `${member}: ${identity}`,
      text: `${isTask ? `the task ${member} fails each time` : `${member} ends after each start`}: ${printable(message)}${origin}`,
      ...(this.#faults.length === 0 && { remedy: startRemedyOf(end, container !== undefined) }),
    });
  }

  /**
   * Returns its own result, and that of the history, which counts as a check of the folder.
   *
   * @param destruction what has happened to all files before the checks
   */
  results(destruction: Destruction | undefined, recording: Recording | undefined): CheckResult[] {
    const results = this.#results(destruction, recording);
    return this.#isUnproven ? asUnproven(results) : results;
  }

  #results(destruction: Destruction | undefined, recording: Recording | undefined): CheckResult[] {
    const context = { folder: this.#folder, hasFaults: this.hasFaults, circumstance: this.#circumstance };
    const ofHistory = recording && checkRecording(recording, context);
    if (recording === undefined || ofHistory === undefined) return [this.result(destruction)];
    const own = this.result(destruction, recording.hasAnswerAfterFault && hasEvidence(ofHistory));
    if (ofHistory.verdict !== "unknown") return [own, ofHistory];
    // A history that destroyed data leaves undecided would not let that loss pass either.
    return [destruction === undefined ? ofHistory : { ...ofHistory, verdict: "violated" }, own];
  }

  result(destruction: Destruction | undefined, hasCheckedHistory = false): CheckResult {
    if (!this.isViolated && destruction !== undefined) {
      const remedy = this.#folder.copy
        ? "let the check read the files that the command changes"
        : "let a check exit with an error if /data lacks what the driver has recorded in /notes";
      return unknownResult(
        commandsCheck,
        0,
        `the checks pass although all ${this.#folder.copy ? "written " : ""}files were ${destruction}, so they cannot fail; ${remedy}`,
      );
    }
    const obstacle = this.#compared?.obstacle;
    if (!this.isViolated && obstacle) return unknownResult(commandsCheck, 0, obstacle);
    const judged = this.#evidence + Number(hasCheckedHistory) + this.#violations.length;
    if (judged > 0)
      return resultOf(commandsCheck, firstOfEachRule(this.#violations), judged, "each check passed after the faults");
    const lack =
      this.#faults.length === 0
        ? "the run had no fault"
        : "no check passed after a fault; if the folder has none, add one such as eventually_intact";
    return lackingResult(commandsCheck, lack);
  }

  /** After a fault, only the control runs can tell whether its failure is a violation. */
  #notePass(ended: EndedCommand, name: string, { faults }: Disturbance): void {
    const [{ ending, atMs: toMs, conduct }, { phase }] = [ended, this];
    const failed = failedTestsOf(ended, name, this.#folder.commandMs);
    const rule = ending.type === "hangs" ? "command-hangs" : "command-failed";
    const failedTests = failed.map(({ identity, text, ...test }) => ({
      ...test,
      violation: this.#violationOf({
        rule,
        command: name,
        identity,
        text,
        ...(test.title !== name && { test: test.title }),
      }),
    }));
    const failure = this.#lacksService ? undefined : failedTests[0]?.violation;
    const requests = conduct?.requests.log ?? [];
    const output = failure && !this.hasFaults && phase === "drivers" ? ended.lines.join("\n") : "";
    const host = placesOf(this.#folder).get(ended.name)?.service;
    const ofHost = faults.flatMap(({ fault }) =>
      "target" in fault && fault.target === host ? faultTable[fault.fault].harm.node : [],
    );
    const wasPaused = ofHost.includes("stalled") || (ofHost.includes("paused") && !this.#sparesSuite);
    const faultMs = faults.find(({ fault }) => !isRepair(fault))?.beganMs;
    this.passes.push({
      phase,
      faultMs,
      output,
      name,
      toMs,
      requests,
      logSources: failure || this.hasFaults ? [] : goMessagesIn(ended.lines).map(({ source }) => source),
      failedTests,
      failure,
      hasLostHost: this.#sparesSuite && (ofHost.includes("paused") || ofHost.includes("down")),
      isStopped: ending.type === "killed" || (wasPaused && failure !== undefined),
    });
    this.noteEvidence();
    if (failure === undefined || (this.hasFaults && !this.#isDestroyed) || this.isViolated) return;
    const remedy =
      phase === "drivers" || !isDriver(ended.name) ? conduct?.refusals?.join("; ") : cannotRunTwice(this.#folder);
    this.#violations.push({ ...failure, ...(remedy && { remedy }) });
  }

  #noteFailure(ended: EndedCommand, status: ExitStatus, beside: Disturbance): void {
    const { name: file, lines, conduct, atMs } = ended;
    const [name, how, refusals] = [titleOf(this.#folder, file), statusText(status), conduct?.refusals ?? []];
    const complaints = complaintsIn(lines);
    const lastTest = complaints.findLast(({ test }) => test);
    for (const complaint of complaints.length > 0 ? complaints : [undefined]) {
      const message = complaint?.message ?? how;
      const failure: FailedCommand = {
        ...{ ...ended, ...beside, status, message, requests: conduct?.requests, isDriver: isDriver(file) },
        exception: endingEntryIn(lines)?.exception,
        test: complaint?.test ? (complaint === lastTest ? "last" : "earlier") : undefined,
        diskError: beside.faults.length > 0 ? this.#diskErrorOf(ended) : undefined,
      };
      const ruling = this.#rulingOn(failure);
      if (ruling.type === "interrupted") this.interruptions[ruling.by] = (this.interruptions[ruling.by] ?? 0) + 1;
      if (ruling.type === "interrupted" && ruling.by !== "gave up" && !complaint?.test)
        this.#noteEarlyReport(ended, failure);
      if (ruling.type === "doubt") this.#doubts.push(doubtOf(`${name}: ${complaint?.identity ?? how}`, ruling.reason));
      if (ruling.type !== "violation") {
        if (this.#folder.services.length > 0) this.#unfinished.add(name);
        if (isDriver(name)) this.#givenUp.push({ name, atMs });
        continue;
      }
      const mayLackCall = refusals.length > 0 && (!this.hasFaults || refusalWords.test(message));
      const remedy = mayLackCall ? refusals.join("; ") : this.#remedyFor(failure, file);
      const named = (this.#folder.copy && errorBeforeNotices(lines)) ?? complaint;
      this.#add({
        rule: "command-failed",
        command: name,
        identity: `${name}: ${named?.identity ?? how}`,
        text: `${name} fails with ${how}${named ? `: ${printable(named.message)}` : ", and prints nothing"}`,
        // A tool such as fsck has many messages for one bug.
        ...(name !== file && { place: name }),
        ...(named ? { message: named.message } : { isVague: true }),
        ...(remedy && { remedy }),
      });
    }
  }

  #noteEarlyReport({ name, conduct, linesAmong }: EndedCommand, { faults, status, message }: FailedCommand): void {
    if (conduct === undefined || linesAmong === undefined || this.#folder.services.length === 0) return;
    const faultMs = Math.min(...faults.flatMap(({ fault, beganMs }) => (isRepair(fault) ? [] : beganMs)));
    const early = complaintsIn(linesAmong((all) => unexcusedAmong(all, conduct.requests.log, faultMs))).at(-1);
    if (early === undefined) return;
    const [command, line] = [titleOf(this.#folder, name), early.message];
    const violation = this.#violationOf({
      rule: "command-failed",
      command,
      identity: `${command}: ${early.identity}`,
      text: `${command} fails with ${statusText(status)}: ${printable(line)}`,
      message: line,
      remedy: "a request has failed only after this line; if that request is the reason, exit with 75",
    });
    this.earlyReports.push({ command, line, ...(line === message && reportsWrongData(line) && { violation }) });
  }

  /** Without services, each fault beside a command is an error of its own disk. A drill cannot see whose call has failed. */
  #diskErrorOf({ name, conduct }: EndedCommand): FailedCommand["diskError"] {
    if (conduct?.diskError !== undefined || this.#folder.services.length > 0) return conduct?.diskError;
    if (conduct === undefined) return "last";
    // A check that only reads must see good data, whatever happens to the drivers.
    return kindOf(name) === "anytime" && conduct.hasOnlyRead && this.phase === "drivers" ? undefined : "other";
  }

  #rulingOn(failure: FailedCommand): Ruling {
    // A check in the recovery runs again without faults, and the command on a copy is judged by its files.
    const mayBeOfDisk = !isBug(failure) || isAssertion(failure) || this.#faults.slice(-1).some(failsRead);
    const isJudgedLater = this.phase === "recovery" ? mayBeOfDisk : this.#folder.copy && failure.isDriver;
    if (failure.diskError && isJudgedLater) return { type: "interrupted", by: "disk error" };
    const ruling = rulingOnCommand(failure);
    return ruling.type === "violation" && this.hasRefusedMove && this.phase === "drivers" ? byRefusedMove : ruling;
  }

  #remedyFor(failure: FailedCommand, file: string): string | undefined {
    if (failure.diskError && isAssertion(failure))
      return "a call to the disk had failed; if the assertion only demands that a step succeeds, exit with that step's error instead";
    if (this.#pointFaults.some(({ by }) => by === "clockJump"))
      return "if your system may rely on its clocks, set except=clockJump";
    if (this.#pointFaults.some(isLong))
      return this.#unfinished.size > 0
        ? "a driver had given up in a long outage; let the checks expect only confirmed work, or set except=longOutage"
        : "look for a timeout or a lease that the long outage has outlasted; except=longOutage leaves such outages out";
    if (this.#folder.services.length > 0 && this.#pointFaults.length > 1)
      return "if your system need not survive two faults in a row, set except=recovery";
    if (failure.faults.length > 0 && !failure.diskError && !isBug(failure) && !isAssertion(failure))
      return "if this error is only a refusal, let the command try again, or exit with 75 before the recovery ends; startMs lengthens that time";
    if (this.phase === "repetition")
      return "the checks ran twice; if they fail only on their own leftovers, let them clean up first, or set except=recovery";
    const checks = finalChecksOf(this.#folder);
    if (this.#folder.services.length > 0 || this.phase === "drivers" || checks.indexOf(file) < 1) return undefined;
    return this.#sharesFiles
      ? "if an earlier check has changed the files that this one needs, set checks=separate"
      : "each check had its own copy of the files; if this one needs the changes of an earlier one, set checks=shared";
  }

  /** That explains all later failures. */
  get #lacksService(): boolean {
    return this.#violations.some(({ rule }) => rule === "service-stays-down");
  }

  #add(found: Found): void {
    if (this.#lacksService) return;
    this.#violations.push(this.#violationOf(found));
  }

  #violationOf({ text, identity, ...rest }: Found): Violation {
    const when = this.#circumstance;
    const unused = !this.hasFaults && this.#folder.unusedComposeFile;
    const advice = !unused
      ? this.#likelyCause?.()
      : `no service has run; if the commands need those of ${unused}, give that file to --target`;
    return {
      ...rest,
      ...(advice && { remedy: rest.remedy ? `${advice}; ${rest.remedy}` : advice }),
      text: `${when}, ${text}`,
      identity: `${identity}, ${when}`,
      trigger: when,
      complaint: identity,
      calls: [],
      watches: [],
    };
  }

  /**
   * An accepted loss after a power loss must not excuse the same loss after a kill. A run with rounds has many
   * faults, of which only shrinking finds those that matter.
   */
  get #circumstance(): Trigger {
    const faults = this.#faults;
    if (faults.length === 0) return this.hasFaults ? "with /tmp on another file system" : "without any fault";
    if (this.#hasRounds) return "after rounds of faults";
    if (faults.some((fault) => "powerLoss" in fault && fault.powerLoss)) return "after a power loss";
    const named = triggersOfServices.find(([name]) => faults.some(({ fault }) => fault === name));
    const stopped = faults.flatMap((fault) => (fault.fault === "terminate" ? fault.target : []));
    const hasOwnSignal = this.#folder.services.some(
      ({ name, container }) => stopped.includes(name) && container && container.stop.signal !== "SIGTERM",
    );
    if (named !== undefined) return named[0] === "terminate" && hasOwnSignal ? "after a stop signal" : named[1];
    return faults.every(({ fault }) => fault === "kill") ? "after a kill" : "after a disk error";
  }
}

/** Whether the commands or the history of a run are violated. */
export const hasFailedCheck = (checks: readonly CheckResult[]): boolean =>
  checks.some(({ name, verdict }) => verdict === "violated" && (name === commandsCheck || name === historyCheck));

/** Marks the checks of a run whose folder has passed although its services had lost their data. */
export function asUnproven(checks: readonly CheckResult[]): CheckResult[] {
  const hasFailed = hasFailedCheck(checks);
  const mark = hasFailed ? { parts: [failingPart.name] } : { untestedParts: [failingPart] };
  return checks.map((it) => (it.name === commandsCheck && (hasFailed || hasEvidence(it)) ? { ...it, ...mark } : it));
}

/** Whether it can be a test's assertion about a step, as in `assert status == 0`. */
const isAssertion = ({ status, exception, message }: FailedCommand): boolean =>
  !isCrashSignal(status) && (isBug({ exception }) ? exception?.kind === "assertion" : brokenAssertion.test(message));
