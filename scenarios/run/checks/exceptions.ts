/*
 * The check `member-logs`: the errors that a node logs while it goes on.
 */

import { cutText } from "../../../core/text.ts";
import type { Violation } from "../../check/verdict.ts";
import { announces } from "../../history/logs/end-reason.ts";
import type { ExceptionEntry, LogEntry } from "../../history/logs/entries.ts";
import { identityOf } from "../../history/logs/identity.ts";
import { isVagueAt, placeOf, placeText } from "../../history/logs/places.ts";
import { withoutPrefixes } from "../../history/logs/prefixes.ts";
import { followsPanic, isInterruption } from "../../history/logs/runtimes/expected.ts";
import type { Exception } from "../../history/logs/runtimes/runtime.ts";
import { signatureText, wordsOfEntries } from "../../history/logs/signature.ts";
import type { Untested } from "../../verdict/untested.ts";
import type { NodeEvent } from "../events.ts";
import { doubtOfError } from "../excuses/allowed-errors.ts";
import { type Evidence, evidenceOf } from "../excuses/evidence.ts";
import { byDisk, isBug, rulingOn } from "../excuses/excuse.ts";
import { Ledger } from "../excuses/ledger.ts";
import { isSignal, isSuccess } from "../exit.ts";
import { logMessageOf, reasonsOfEnd, shortened, stackOf } from "../logs/crash-log.ts";
import type { End } from "../process-ends.ts";
import { isCrash, stopsWithinMs } from "../process-exit.ts";
import { conclusionOf } from "./conclusion.ts";
import type { NodeCheck } from "./row.ts";

type Logged = Extract<NodeEvent, { type: "exception" }>;
type ChildCrash = Extract<NodeEvent, { type: "childCrash" }>;

/** The end of a process, which the check `members-stay-up` judges together with its reason. */
interface LastWords {
  readonly node: string;
  /** The last position of each line. */
  readonly lines: ReadonlyMap<string, number>;
  readonly status: End["status"];
  readonly reason: LogEntry | undefined;
  /** A fault excuses the end, and so the run can hold. */
  readonly isExcused: boolean;
  readonly why: End["reason"];
  readonly atMs: number;
}

/** Each node keeps its first violation of a kind. */
export const exceptions: NodeCheck<"logs"> = {
  name: "member-logs",
  meaning: "No node logs a serious error while it keeps running, such as a recovered panic or the death of a thread.",
  needs: ["logs"],
  isOfServer: true,
  begin({ names, outcomes }) {
    const alarms: Violation[] = [];
    const logged: Logged[] = [];
    const children: ChildCrash[] = [];
    const unread: [node: string, message: string][] = [];
    const ends: LastWords[] = [];
    return {
      note(event) {
        if (event.type === "alarm") alarms.push(event.violation);
        if (event.type === "exception" && isUnexpected(event.entry.exception)) logged.push(event);
        if (event.type === "childCrash") children.push(event);
        if (event.type === "unreadReport") unread.push([event.node, event.message]);
        if (event.type === "ended" && hasFailed(event.end)) ends.push(lastWordsOf(event));
      },
      conclude() {
        const survived = withoutRepeats(logged).filter(
          ({ node, entry }) => !ends.some((end) => end.node === node && explains(entry, end)),
        );
        const crashes = children.filter((it) => !isReported(it, ends, logged)).map(violationOfChild);
        const { bugs, gaps, excused } = sortOut(survived, ends, (it) => evidenceOf(it, outcomes()));
        const violations = [...alarms, ...bugs.map(violationOf), ...crashes];
        return {
          ...conclusionOf({
            violations: firstOfEachKind(violations),
            judged: names.length,
            evidence: "no process logged a panic or another error that clients cannot see",
            lack: "the run has no node",
          }),
          gaps: [...gaps, ...unread.map(doubtOfUnread)],
          excused,
        };
      },
    };
  },
};

/** A bug counts even if the server has caught it. Another exception counts if it has ended something. */
function isUnexpected(exception: Exception): boolean {
  if (isBug({ exception })) return true;
  if (isOfProbe(exception)) return false;
  const isUncaught = exception.ends === "thread" || exception.ends === "process";
  return isUncaught && !isInterruption(exception) && !followsPanic(exception);
}

/** A drill cannot tell a tool from a worker, except by a missing module or by the frames of `node -e`. */
const isOfProbe = ({ ends, message, frames }: Exception): boolean =>
  ends === "process" &&
  (/Cannot find (?:module|package) /.test(message) || frames.some(({ file }) => file === "[eval]"));

const hasFailed = ({ status, reason, isTool }: End): boolean =>
  reason !== "stopped" && (reason !== "childEnd" || isTool === true) && !isSuccess(status);

/** A panic hook of Rust can log a panic and then call the default hook, whose report also names the function. */
function withoutRepeats(logged: readonly Logged[]): Logged[] {
  const isOfDefaultHook = ({ entry }: Logged): boolean => entry.lines[0].startsWith("thread '");
  const keyOf = ({ node, entry: { message, exception } }: Logged): string =>
    `${node} ${exception.frames[0]?.file} ${exception.frames[0]?.line} ${message}`;
  const complete = new Set(logged.filter(isOfDefaultHook).map(keyOf));
  return logged.filter((it) => isOfDefaultHook(it) || !complete.has(keyOf(it)));
}

/** A parent reports the crash of a child within this time. */
const reportsWithinMs = 1_000;

/** Whether the crash is also the end of its node, or the child has logged a report of its own. */
function isReported(
  { node, signal, line, atMs = 0 }: ChildCrash,
  ends: readonly LastWords[],
  logged: readonly Logged[],
): boolean {
  const isItsEnd = ({ status, reason, isExcused }: LastWords): boolean =>
    !isExcused && (isSignal(status, signal) || reason?.lines.includes(line) === true);
  const isItsReport = ({ entry: { exception }, atMs: loggedAtMs = 0 }: Logged): boolean =>
    exception.ends === "process" && isBug({ exception }) && Math.abs(atMs - loggedAtMs) <= reportsWithinMs;
  return (
    ends.some((it) => it.node === node && isItsEnd(it)) || logged.some((it) => it.node === node && isItsReport(it))
  );
}

function violationOfChild({ node, signal, line, atMs }: ChildCrash): Violation {
  const message = `${signal} in a child process`;
  const exception: Exception = { kind: "runtimeError", ends: "process", message, thrown: message, frames: [] };
  return violationOf({
    type: "exception",
    node,
    atMs,
    entry: { position: 0, lines: [line], message: line, exception },
  });
}

const lastWordsOf = ({ node, end, atMs }: Extract<NodeEvent, { type: "ended" }>): LastWords => ({
  node,
  lines: new Map(withoutPrefixes(end.log).map((line, position) => [line, position])),
  status: end.status,
  reason: reasonsOfEnd(end, end.log)[0],
  isExcused: !isCrash(end.reason) && end.reason !== "ownFailure",
  why: end.reason,
  atMs,
});

/** Whether the exception is the reason of that end. */
function explains(entry: ExceptionEntry, { lines, reason, isExcused }: LastWords): boolean {
  if (isExcused && isBug(entry)) return false;
  const written = entry.lines.filter((line) => line !== "");
  const position = lines.get(entry.lines[0]);
  // An end has only the last lines of the log, and a dump of all goroutines can be longer.
  if (position === undefined)
    return (
      entry.exception.ends === "process" &&
      written.length >= lines.size &&
      written.slice(-1).some((line) => lines.has(line))
    );
  if (reason?.exception === undefined) return false;
  // The line of another thread can fall into the report, and then seems to have the rest of its stack.
  const isInReport = position > reason.position && !isBug(entry);
  if (reason.exception.ends === "process" && (isInReport || announces(entry, reason))) return true;
  // Several threads can fail in one place before the process has ended.
  const isAtSamePlace = placeText(placeOf(entry.exception)) === placeText(placeOf(reason.exception));
  return isAtSamePlace && wordsOfEntries([entry]) === wordsOfEntries([reason]);
}

/** Separates the bugs from the exceptions that are counted or listed. */
function sortOut(all: readonly Logged[], ends: readonly LastWords[], evidenceFor: (logged: Logged) => Evidence) {
  const ledger = new Ledger();
  const bugs: Logged[] = [];
  const ofDisk = new Set<string>();
  for (const logged of all) {
    const { exception, message } = logged.entry;
    const mayGiveUp = exception.ends === "process";
    const evidence = evidenceFor(logged);
    const ruling = rulingOn({ exception, mayGiveUp }, evidence);
    const isOfDisk =
      ruling === byDisk || (mayGiveUp && ruling.type === "unproven" && evidence.diskAgeMs <= stopsWithinMs);
    const end = isOfDisk ? ends.find((it) => endsSoonAfter(logged, it)) : undefined;
    // The check of crashes counts that end.
    if (end?.why === "disk") continue;
    if (!ledger.admits(end === undefined ? ruling : byDisk, { source: logged.node, message })) bugs.push(logged);
    else if (ruling === byDisk && !mayGiveUp && end === undefined)
      ofDisk.add(identityOf(message).replace(/^panic: /, ""));
  }
  return { bugs, gaps: [...[...ofDisk].map(gapOf), ...ledger.gaps], excused: ledger.excused };
}

/** A node has not survived the error of its disk if another thread, or a kill, ends it while it may still be stopping. */
function endsSoonAfter({ node, atMs, during }: Logged, end: LastWords): boolean {
  const laterMs = end.atMs - (atMs ?? during?.fromMs ?? end.atMs);
  return end.node === node && end.why !== "childEnd" && laterMs >= 0 && laterMs <= stopsWithinMs;
}

const gapOf = (words: string): Untested => ({
  kind: "check",
  name: `panic: ${words}`,
  reason: "a node survived this panic or exception, which only reports the error of a disk that a fault has broken",
  isRoutine: true,
});

const doubtOfUnread = ([node, message]: readonly [string, string]): Untested =>
  doubtOfError(node, message, "its log has the report of an exception that is cut short or has an unknown form");

function firstOfEachKind(violations: readonly Violation[]): Violation[] {
  const kinds = Map.groupBy(violations, ({ member, rule, identity }) => `${member} ${rule} ${identity}`);
  return [...kinds.values()].map(([first]) => first);
}

function deedOf({ kind, ends }: Exception): string {
  if (kind === "sanitizer") return "logged the report of a sanitizer";
  if (ends === "process") return "logged the crash of one of its processes";
  if (ends === "thread") return kind === "panic" ? "recovered from a panic" : "survived an uncaught error";
  return kind === "assertion" ? "logged a broken assertion" : "logged a runtime error";
}

function violationOf({ node, entry, atMs }: Logged): Violation {
  const { exception } = entry;
  const place = placeOf(exception);
  const signature = { words: wordsOfEntries([entry]), place };
  const stack = stackOf(entry);
  const when = atMs === undefined ? "" : ` after ${Math.round(atMs)} ms`;
  const where = place.length === 0 ? "" : ` in ${placeText(place)}`;
  return {
    rule: exception.kind === "sanitizer" ? "sanitizer-report" : "survived-panic",
    text: `${node} ${deedOf(exception)}${when}${where}: ${shortened(entry.message)}`,
    calls: [],
    watches: [],
    member: node,
    message: cutText(logMessageOf(entry.lines[0]), 400),
    identity: signatureText(signature),
    signature,
    ...(isVagueAt(place, exception) && { isVague: true }),
    ...(atMs !== undefined && { atMs }),
    ...(stack && { stack }),
  };
}
