/*
 * The lines of the members' logs that most likely explain a violation: their errors, a snapshot that replaced their
 * data, and their last lines.
 */

import type { Violation } from "../../../scenarios/check/verdict.ts";
import { isOfNetwork, reportsError } from "../../../scenarios/history/logs/end-reason.ts";
import { identityOf } from "../../../scenarios/history/logs/identity.ts";
import { hasFields, isStackLine, logLineOf } from "../../../scenarios/history/logs/lines.ts";
import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import { isAssertionLine } from "../../../scenarios/run/assertions.ts";
import { secondsText } from "../../host/html.ts";
import type { TimedStep } from "./fault-steps.ts";
import type { TitleOf } from "./node-titles.ts";

export interface LogChoice {
  /** Only a recorded simulation has the logs. */
  readonly trace: readonly TraceEvent[];
  /** The members that the evidence names. The last one has shown the violation. Empty: all. */
  readonly members: readonly string[];
  /** The first fault among the steps, and the last evidence. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly titleOf: TitleOf;
}

const errorsMax = 3;
const lastLinesMax = 2;
const takesSnapshot =
  /\b(?:installed|restored|applied|loaded|recovered)\b[\w ]* snapshot|snapshot (?:installed|restored|applied|loaded)/i;

export function logSteps(violation: Violation, choice: LogChoice): TimedStep[] {
  const { members, fromMs, toMs, titleOf } = choice;
  const stepOf = (member: string, atMs: number, text: string): TimedStep => {
    return { atMs, kind: "log", actor: member, text: `${titleOf(member)} ${text}` };
  };
  // The steps of a crash and of a recovered panic have these words already.
  const toldMs = violation.endedAtMs ?? violation.atMs;
  const lines = logLinesOf(choice.trace, toMs)
    // The routine lines at time 0 are those of the cluster's start.
    .filter(({ atMs, isRoutine }) => atMs >= fromMs && !(atMs === 0 && isRoutine))
    .map((line) => ({ ...line, ...logLineOf(line.text) }))
    .filter(({ atMs, message }) => message !== "" && !(atMs === toldMs && violation.text.includes(message.slice(-40))));
  if (lines.length === 0) {
    const logged = violation.endedAtMs === undefined ? (violation.logged ?? []) : [];
    return logged
      .slice(0, errorsMax)
      .map(({ member, atMs, text }) =>
        stepOf(
          member,
          atMs ?? toMs,
          `${atMs === undefined ? "logs, at an unknown time," : "logs"} the message: ${text}`,
        ),
      );
  }
  const isOwn = ({ member }: { readonly member: string }): boolean => members.length === 0 || members.includes(member);
  const errors = lines.filter((line) => reportsError(line) && !isOfNetwork(line));
  // The first error often causes the later ones.
  const [first, ...later] = [
    ...Map.groupBy(errors.some(isOwn) ? errors.filter(isOwn) : errors, ({ message }) => identityOf(message)),
  ].map(([, [one]]) => one);
  const ofLast = lines.filter(({ member }) => member === members.at(-1));
  const own = ofLast.length > 0 ? ofLast : lines.filter(isOwn);
  const notable = own.filter((line) => !line.isRoutine && !isOfNetwork(line));
  const last = (notable.length > 0 && violation.member === undefined ? notable : own).slice(-lastLinesMax);
  const snapshot = own.findLast(({ message }) => takesSnapshot.test(message));
  const chosen = new Set([first, ...later.slice(1 - errorsMax), snapshot, ...last]);
  return lines
    .filter((line) => chosen.has(line))
    .map(({ member, atMs, text, logLine }) => ({ ...stepOf(member, atMs, quotationOf(text)), logLine }));
}

/** Quotes a line as it was written. The fields of a structured line would fill the step, so only its message is quoted. */
export const quotationOf = (line: string): string =>
  hasFields(line) ? `logs the message: ${logLineOf(line).message}` : `logs: ${line}`;

/** A line of a node's log file: the time of the run, a tab, and the line as it was written. */
export const timedLineOf = ({ atMs = 0, sinceStartMs, text }: TraceEvent): string =>
  `${sinceStartMs === undefined ? secondsText(atMs) : `start+${secondsText(sinceStartMs)}`}\t${text}`;

/** The lines up to that time, without those of stacks and of Faultline's own SDK. */
export const logLinesOf = (trace: readonly TraceEvent[], toMs: number) =>
  trace.flatMap(({ isLog, lane: member, atMs = 0, text, isRoutine, position: logLine }) =>
    isLog && atMs <= toMs && !isStackLine(text) && !isAssertionLine(text)
      ? [{ member, atMs, text, isRoutine, logLine }]
      : [],
  );
