/*
 * Decides whether a command has only stopped waiting in a long outage. It reads the faults that were made, so points,
 * rounds and drills have the same rule.
 */

import { type Evidence, type MadeFault, periodsOf } from "../../drive/excuses/evidence.ts";
import type { Fault } from "../../plan/faults.ts";
import { shortOutageMs } from "./outages.ts";

/** An outage, or a jump of a clock, that exceeds a short outage. */
export interface LongOutage {
  readonly fromMs: number;
  readonly toMs: number;
  /** Correct services may be late until then, because the pauses between retries grow. */
  readonly lateUntilMs: number;
}

/** What a control run repeats. */
export interface Course {
  /** The phase of the drivers, with the waits after its faults. */
  readonly fromMs: number;
  readonly toMs: number;
  /** The machines that only run commands. */
  readonly clients: readonly string[];
  /** The first driver that has given up in a long outage, and the beginning of that outage. */
  readonly givenUp?: { readonly name: string; readonly atMs: number } | undefined;
}

const outageNames: readonly string[] = [
  "kill",
  "terminate",
  "pause",
  "isolate",
  "partition",
  "delayRequest",
] satisfies Fault["fault"][];

/** Returns those that have an effect at that time, the oldest first. */
export function longOutagesAt(nowMs: number, faults: readonly MadeFault[]): LongOutage[] {
  const outages = periodsOf(faults)
    .filter(
      ({ name, fromMs, toMs }) =>
        outageNames.includes(name) && Math.round((toMs === Infinity ? nowMs : toMs) - fromMs) > shortOutageMs,
    )
    .map(({ fromMs, toMs }) => ({ fromMs, toMs, lateUntilMs: toMs + (toMs - fromMs) }));
  const ofClocks = faults.filter(({ fault }) => fault.fault === "clockJump");
  const jumps = ofClocks.flatMap(({ fault, atMs }, position) => {
    const sizeMs = fault.fault === "clockJump" ? Math.abs(fault.byMs) : 0;
    // Each second jump sets the clock right.
    const rightMs = position % 2 === 0 ? (ofClocks[position + 1]?.atMs ?? nowMs) : atMs;
    return sizeMs > shortOutageMs ? { fromMs: atMs, toMs: atMs + sizeMs, lateUntilMs: rightMs + sizeMs } : [];
  });
  return [...outages, ...jumps]
    .filter(({ fromMs, lateUntilMs }) => fromMs <= nowMs && nowMs < lateUntilMs)
    .sort((a, b) => a.fromMs - b.fromMs);
}

/** A command that has failed beside the faults. */
export interface FailedCommand extends Pick<Evidence, "calls"> {
  readonly isDriver: boolean;
  readonly message: string;
  readonly startedMs: number;
  readonly atMs: number;
}

/**
 * After an answer, only words tell a refusal from wrong data. A correct generator refuses an id while its clock is behind,
 * and a broken one repeats an id. Both drivers make the same calls at the same times, and pass when they run again.
 */
const refusalWords =
  /time[d ]*out|deadline|\b(?:g[ai]ve|giving) up|\b(?:no|not|never)\b.*\b(?:within|in time|after \d+ ?(?:m?s|seconds|minutes|tries|attempts))|too long|\bstill (?:pending|queued|running|waiting)|unavailable|bad gateway|(?:error|status|code|http)\W+50[0234]\b|(?:session|token) (?:has |is )?expired|clock.*back|code 124\b/i;

/** An answer that has left before an outage arrives within this time. */
const travelMs = 100;
/** They prove no bug, because a refusal can have them too. */
const wrongDataWords = /\b(?:twice|duplicate|double|stale|corrupt|mismatch|although)/i;

/** "unclear": the command may have given up, or may have seen wrong data. */
export function hasGivenUpIn(outages: readonly LongOutage[], command: FailedCommand): boolean | "unclear" {
  if (outages.length === 0) return false;
  const { isDriver, message, startedMs, atMs, calls } = command;
  const hasWaited =
    isDriver && outages.some(({ fromMs, toMs }) => atMs < toMs && atMs - Math.max(fromMs, startedMs) > shortOutageMs);
  const { failureAgeMs = Infinity, wait, answerAgeMs = 0 } = calls?.family ?? {};
  const requestAgeMs = Math.min(failureAgeMs, wait?.ageMs ?? Infinity);
  const isUnanswered = requestAgeMs < Infinity && requestAgeMs <= answerAgeMs;
  const isCutOff = hasWaited && outages.every(({ fromMs }) => atMs - answerAgeMs < fromMs + travelMs);
  const hasReason = isCutOff || (isUnanswered && answerAgeMs > shortOutageMs) || refusalWords.test(message);
  if (/\bgave up\b/i.test(message) || (hasReason && !wrongDataWords.test(message))) return true;
  return (hasReason || hasWaited) && "unclear";
}
