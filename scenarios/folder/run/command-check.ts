/*
 * The check `commands`. Each command must end with exit code 0, unless a fault excuses it. The check holds only if
 * something that can fail has passed after a fault.
 */

import {
  type CheckResult,
  firstOfEachRule,
  lackingResult,
  resultOf,
  unknownResult,
  type Violation,
} from "../../check/verdict.ts";
import { diskError } from "../../drive/assertions.ts";
import { type ExitStatus, isCrashSignal, isFault, statusText } from "../../drive/exit.ts";
import { endingEntryIn } from "../../drive/logs/crash-log.ts";
import type { Untested } from "../../findings/untested.ts";
import { isOfNetwork } from "../../log/end-reason.ts";
import { printable } from "../../log/identity.ts";
import type { Fault } from "../../plan/faults.ts";
import type { Destruction } from "../../plan/folder-plan.ts";
import type { Plan } from "../../plan/plan.ts";
import { isDriver, kindOf, type TestFolder } from "../folder.ts";
import { type EndedCommand, outputMax } from "./command.ts";
import { complaintsIn } from "./complaints.ts";

/** The name of the check. */
export const commandsCheck = "commands";

/** What can have disturbed a command: a fault of its own disk, or one of a service. */
export type Disturbance = "disk" | "service" | undefined;

const lostConnection =
  /Connect(?:ion)?\w*(?:Error|Exception)|Timeout(?:Error|Exception)|ECONN|EPIPE|ETIMEDOUT|(?:could not|couldn't|cannot) connect|closed (?:the )?connection|empty reply|socket hang up|fetch failed|\bEOF$/i;

/** Judges the commands of one run. */
export class CommandCheck {
  readonly untested: Untested[] = [];
  /** "repetition": the checks run for the second time, after a fault in the recovery. */
  phase: "drivers" | "recovery" | "repetition" = "drivers";
  readonly #folder: TestFolder;
  readonly #hasRounds: boolean;
  readonly #violations: Violation[] = [];
  readonly #faults: Fault[] = [];
  #evidence = 0;

  constructor(folder: TestFolder, { faults }: Pick<Plan, "faults">) {
    this.#hasRounds = folder.services.length > 0 && faults.length > 0;
    this.#folder = folder;
  }

  get isViolated(): boolean {
    return this.#violations.length > 0;
  }

  /** Takes no repairs. */
  noteFault(fault: Fault): void {
    this.#faults.push(fault);
  }

  /** A check has passed, or a program has evaluated an assertion. */
  noteEvidence(): void {
    if (this.#faults.length > 0) this.#evidence += 1;
  }

  noteEnd(command: EndedCommand, disturbance: Disturbance): void {
    const { name, ending } = command;
    if (ending.type === "passed" && !isDriver(name)) this.noteEvidence();
    if (ending.type === "failed" && !ending.isReported) this.#noteFailure(command, ending.status, disturbance);
    if (ending.type === "hangs") {
      const text = `${name} does not end within ${this.#folder.commandMs} ms`;
      this.#add({
        rule: "command-hangs",
        identity: name,
        text,
        remedy: "if it only needs longer, raise the setting commandMs",
      });
    }
    if (ending.type === "floods") {
      const text = `${name} prints more than ${outputMax.characters} characters, or more than ${outputMax.lines} lines or pieces`;
      this.#add({
        rule: "command-floods",
        identity: name,
        text,
        remedy: "if that is intended, send its output to /dev/null",
      });
    }
  }

  /** A service ends again and again, although no fault is in progress. */
  noteRestartLoop(member: string, log: readonly string[]): void {
    const [{ message, identity } = { message: "its log is empty", identity: "no message" }] = complaintsIn(log);
    this.#add({
      rule: "service-keeps-ending",
      member,
      identity: `${member}: ${identity}`,
      text: `${member} ends after each start: ${printable(message)}`,
      ...(this.#faults.length === 0 && {
        remedy: "its command in the Procfile must start without an error, and stay in the foreground",
      }),
    });
  }

  /** @param destruction what has happened to all files before the checks */
  result(destruction: Destruction | undefined): CheckResult {
    if (!this.isViolated && destruction !== undefined) {
      const remedy = "let a check exit with an error if /data lacks what the driver has recorded in /notes";
      return unknownResult(
        commandsCheck,
        0,
        `the checks pass although all files were ${destruction}, so they cannot fail; ${remedy}`,
      );
    }
    const judged = this.#evidence + this.#violations.length;
    if (judged > 0)
      return resultOf(commandsCheck, firstOfEachRule(this.#violations), judged, "each check passed after the faults");
    const lack =
      this.#faults.length === 0
        ? "the run had no fault"
        : "no check passed after a fault; if the folder has none, add one such as eventually_intact";
    return lackingResult(commandsCheck, lack);
  }

  #noteFailure({ name, lines, hasOnlyRead }: EndedCommand, status: ExitStatus, disturbance: Disturbance): void {
    const kind = endingEntryIn(lines)?.exception?.kind;
    const isBug = isFault(status) || kind === "runtimeError" || kind === "sanitizer";
    // A program may exit with any message when its disk fails. The checks then judge what it has left.
    // A check beside the drivers that only reads has met no error of the disk, unless a daemon has passed it on.
    const isOnlooker = kindOf(name) === "anytime" && hasOnlyRead === true && this.phase === "drivers";
    if (disturbance === "disk" && !isBug && !isOnlooker) return;
    const common = {
      rule: "command-failed",
      ...(this.phase === "repetition" && {
        remedy:
          "the checks ran twice; if they fail only on their own leftovers, let them clean up first, or set except=recovery",
      }),
      ...(disturbance !== undefined &&
        !isBug && {
          remedy: "if a fault may cause this error, let the command try again or exit with 0",
        }),
    };
    const failure = `${name} fails with ${statusText(status)}`;
    const complaints = complaintsIn(lines);
    if (complaints.length === 0)
      this.#add({
        ...common,
        identity: `${name}: ${statusText(status)}`,
        text: `${failure}, and prints nothing`,
        isVague: true,
      });
    for (const { message, identity } of complaints) {
      // Without a service, an early end of the input comes from a torn file, and not from a connection.
      const isTorn = disturbance === "disk" && /\bEOF\b/.test(message);
      const isOfFault =
        (isOfNetwork({ message }) || lostConnection.test(message) || diskError.test(message)) &&
        !isTorn &&
        !/assert/i.test(message);
      if (disturbance !== undefined && isOfFault && !isBug && !isCrashSignal(status)) {
        const reason = "it gave up after a fault; let it try again, so that its later steps run too";
        this.untested.push({ kind: "test", name, reason, isLasting: true });
      } else
        this.#add({ ...common, identity: `${name}: ${identity}`, text: `${failure}: ${printable(message)}`, message });
    }
  }

  #add({ text, identity, ...rest }: Omit<Violation, "calls" | "watches"> & { readonly identity: string }): void {
    const when = this.#circumstance;
    this.#violations.push({
      ...rest,
      text: `${when}, ${text}`,
      identity: `${identity}, ${when}`,
      calls: [],
      watches: [],
    });
  }

  /**
   * An accepted loss after a power loss must not excuse the same loss after a kill. A run with rounds has many
   * faults, of which only shrinking finds those that matter.
   */
  get #circumstance(): string {
    const faults = this.#faults;
    if (faults.length === 0) return "without any fault";
    if (this.#hasRounds) return "after rounds of faults";
    if (faults.some((fault) => "powerLoss" in fault && fault.powerLoss)) return "after a power loss";
    if (faults.some(({ fault }) => fault === "isolate")) return "after a partition";
    if (faults.some(({ fault }) => fault === "pause")) return "after a pause";
    return faults.every(({ fault }) => fault === "kill") ? "after a kill" : "after a disk error";
  }
}
