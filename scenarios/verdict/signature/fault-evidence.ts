/*
 * Finds the fault behind lost writes and stale reads by their times, which needs no revisions. A final read shows a loss
 * long after it happened, so the faults before that read say nothing. The times of the lost writes do.
 */

import type { Violation } from "../../check/verdict.ts";
import type { FaultEvent, HistoryEvent, Operation } from "../../history/history.ts";
import { madeFaults } from "../../history/made-faults.ts";
import { answerWrote, compareText } from "../../history/operations.ts";
import { isClockJump } from "../../plan/faults/clock.ts";
import { faultTable, isFaultName, traitsOfFault } from "../../plan/faults/faults.ts";
import { diskReplacements, type FaultPeriod, faultPeriodsOf } from "../fault-periods.ts";
import { operationsIn } from "./circumstances.ts";
import { type Crash, crashesIn, crashTextOf } from "./crashes.ts";
import { sightingsOf } from "./sightings.ts";

/** An episode of lost writes, with the faults that can explain it. */
export interface LossEvidence {
  /** When its first and its last write were acknowledged. */
  readonly firstMs: number;
  readonly lastMs: number;
  /** The faults during which all of its writes were acknowledged. */
  readonly during: readonly FaultPeriod[];
  /** The outage, pause or network fault that had ended before the first write. No signature names it. */
  readonly before?: FaultPeriod | undefined;
  /** The last jump of each clock in the round of the first write, up to that write. No signature names them. */
  readonly jumps?: readonly FaultEvent[];
  /** The crashes, or else the other fault, that followed before the store kept a write again. */
  readonly crashes: readonly Crash[];
  readonly next: FaultPeriod | undefined;
  /** The disks that were replaced before the store kept a write again. No signature names them. */
  readonly replacements?: readonly FaultEvent[];
  /** The words for each, such as "during a cut". Empty if no fault explains the episode. */
  readonly faults: readonly string[];
}

/** A store replicates or syncs within about this time, and a deposed leader learns of its successor. */
const lagMs = 1_000;
/** Members need some time to serve again, but a read that comes this long after a repair is unrelated to its fault. */
const recoveryMs = 10_000;

/** These faults have no end, and can change stored data. */
const wordsOfSteps: { readonly [blame: string]: string } = {
  operation: "after an operation",
  damage: "after the damage of a disk",
};

/** The end of a cause. */
export interface Circumstances {
  readonly circumstance: string;
  /** The parts of `circumstance`. */
  readonly faults?: readonly string[];
}

export const circumstancesOf = (faults: readonly string[]): Circumstances => ({
  circumstance: faults.join(" and "),
  faults,
});

/** The ids of a call with a wrong answer, and of the last one with a right answer. */
interface AnswerCalls {
  readonly right: number | undefined;
  readonly wrong: number | undefined;
}

/** The times of the calls of a history, and its faults. */
export class FaultEvidence {
  readonly #history: readonly HistoryEvent[];
  readonly #calledMs = new Map<number | undefined, number>();
  readonly #returnedMs = new Map<number | undefined, number>();
  readonly #crashes: readonly Crash[];
  readonly #wipingCrashes: readonly Crash[];
  /** No cause names these slowdowns. */
  readonly #blamelessPeriods: readonly FaultPeriod[];
  readonly #periods: readonly FaultPeriod[];
  readonly #steps: readonly { readonly atMs: number; readonly words: string }[];

  constructor(history: readonly HistoryEvent[]) {
    for (const event of history) {
      if (event.type === "call") this.#calledMs.set(event.id, event.atMs);
      else if (event.type === "return") this.#returnedMs.set(event.id, event.atMs);
    }
    this.#history = history;
    this.#crashes = crashesIn(history);
    this.#wipingCrashes = wipingCrashesOf(history, this.#crashes);
    const periods = withoutConditions(
      history,
      faultPeriodsOf(history).filter(({ name }) => isFaultName(name)),
    );
    this.#blamelessPeriods = periods.filter(({ name }) => traitsOfFault(name)?.blame === "none");
    this.#periods = periods.filter((period) => !this.#blamelessPeriods.includes(period));
    this.#steps = history.flatMap((event) => {
      if (event.type !== "fault" || event.result !== "done") return [];
      const words = wordsOfSteps[traitsOfFault(event.fault)?.blame ?? "none"];
      return words === undefined ? [] : { atMs: event.atMs, words };
    });
  }

  /** The circumstance of the first crash in which the store has lost all its data. */
  get wipe(): string | undefined {
    return crashTextOf(this.#wipingCrashes.slice(0, 1));
  }

  #stepsBetween(fromMs: number, toMs: number): string[] {
    const steps = this.#steps.filter(({ atMs }) => fromMs <= atMs && atMs <= toMs);
    return [...new Set(steps.map(({ words }) => words))].sort(compareText);
  }

  /** Undefined unless the violation is the first of an episode. */
  ofLosses({ calls: [first], losses }: Violation): LossEvidence | undefined {
    const [firstMs, lastMs] = [this.#returnedMs.get(first), this.#returnedMs.get(losses?.lastCall)];
    if (losses === undefined || firstMs === undefined || lastMs === undefined) return undefined;
    // The answer to the last write can arrive after the crash that lost it.
    const fromMs = this.#calledMs.get(losses.lastCall) ?? lastMs;
    const keptMs = this.#returnedMs.get(losses.keptCall) ?? Number.POSITIVE_INFINITY;
    const toMs = Math.max(keptMs, lastMs + lagMs);
    const near = this.#crashes.filter(({ event: { atMs } }) => fromMs <= atMs && atMs <= toMs);
    const crashes = near.length === 0 ? near : this.#fittingReads(near, losses.lastCall);
    const wiping = this.#wipingCrashes.find(({ event: { atMs } }) => firstMs <= atMs && atMs <= toMs);
    if (wiping !== undefined)
      return { firstMs, lastMs, during: [], crashes: [wiping], next: undefined, faults: listed(this.wipe) };
    const slackMs = crashes.length === 0 ? lagMs : 0;
    const periodsSince = (sinceMs: number) =>
      this.#periods.filter((period) => {
        if (isOutage(period)) return period.fromMs < (this.#calledMs.get(first) ?? 0) && lastMs <= period.toMs;
        const overlaps = period.fromMs <= lastMs && sinceMs <= period.toMs;
        return overlaps && period.fromMs - slackMs <= firstMs && lastMs <= period.toMs + slackMs;
      });
    // The answer to a write can arrive just after the repair of its fault. That fault counts only if no other fits.
    const atAnswer = periodsSince(firstMs);
    const during = atAnswer.length > 0 ? atAnswer : periodsSince(this.#calledMs.get(first) ?? firstMs);
    const isSurvived = (period: FaultPeriod): boolean => near.some(({ event }) => event.atMs === period.fromMs);
    const follows = (period: FaultPeriod): boolean =>
      fromMs <= period.fromMs && period.fromMs <= keptMs && !isSurvived(period);
    const steps = this.#stepsBetween(fromMs, toMs);
    const next = crashes.length + during.length + steps.length === 0 ? this.#periods.find(follows) : undefined;
    const words = [
      ...during.map((it) => `during ${kindOf(it)}`).sort(compareText),
      crashTextOf(crashes),
      ...steps,
      next && `after ${kindOf(next)}`,
    ];
    const evidence = { firstMs, lastMs, during, crashes, next, faults: listed(...words) };
    const replacements = madeFaults(this.#history).filter(
      ({ fault, atMs }) => diskReplacements.includes(fault) && fromMs <= atMs && atMs <= toMs,
    );
    return { ...evidence, replacements, ...this.#faultsBefore(first, evidence) };
  }

  /**
   * A node that returns from an absence can still take itself for the leader, and acknowledge a write that it then drops.
   * After the jump of a clock, it can take the write for an old one.
   */
  #faultsBefore(write: number | undefined, { firstMs, during, crashes }: LossEvidence): Partial<LossEvidence> {
    let node = "";
    let roundMs = Number.NEGATIVE_INFINITY;
    for (const event of this.#history) {
      if (event.type === "meta" && event.members.length === 1 && crashes.length > 0) return {};
      if (event.type === "call" && event.id === write) node = event.member;
      if (event.type === "return" && event.id === write) node = event.answeredBy ?? node;
      if (event.type === "fault" && event.fault === "healAll" && event.atMs <= firstMs) roundMs = event.atMs;
    }
    const isOwn = ({ name, members }: FaultPeriod): boolean =>
      members.includes(node) || name === "partition" || name === "killAll";
    // A crash of all nodes explains the loss by itself.
    const isExplained = crashes.some(({ extent }) => extent !== "one of several members");
    const sinceMs = isExplained ? firstMs - lagMs : Math.min(roundMs, firstMs - lagMs);
    const isInRound = (ms: number): boolean => sinceMs <= ms && ms <= firstMs;
    const jumps = madeFaults(this.#history)
      .filter(({ fault, atMs }) => isClockJump(fault) && isInRound(atMs))
      .filter((jump, _, all) => jump === all.findLast((it) => `${it.members}` === `${jump.members}`));
    if (during.filter(isAbsence).some(isOwn)) return { jumps };
    const ended = this.#periods
      .filter((it) => isAbsence(it) && isInRound(it.toMs) && !during.includes(it))
      .filter(({ toMs }) => toMs > roundMs || firstMs - toMs < recoveryMs)
      .filter(({ toMs }) => toMs >= roundMs || jumps.every(({ atMs }) => atMs < roundMs))
      .sort((a, b) => a.toMs - b.toMs);
    // The node may have forwarded the write to one that has just returned.
    return { jumps, before: ended.findLast(isOwn) ?? ended.findLast(({ toMs }) => firstMs - toMs <= lagMs) };
  }

  /**
   * Corrects the crashes near a lost write by its reads. A write that is read after a crash of all nodes has survived that
   * crash, so a later one has lost it. A crash that follows the first miss comes too late, if an earlier one fits.
   */
  #fittingReads(near: readonly Crash[], write: number): readonly Crash[] {
    const { seenMs, missedMs } = sightingsOf(this.#history, write);
    const possible = near.filter(({ extent, event }) => extent === "one of several members" || event.atMs >= seenMs);
    const isInTime = ({ event }: Crash): boolean => event.atMs <= missedMs;
    if (possible.length === 0) return this.#crashes.filter((it) => it.event.atMs >= seenMs && isInTime(it));
    return possible.some(isInTime) ? possible.filter(isInTime) : possible;
  }

  #timesOf({ right, wrong }: AnswerCalls) {
    const calledMs = this.#calledMs.get(wrong) ?? 0;
    return { rightMs: this.#calledMs.get(right) ?? calledMs, calledMs, toMs: this.#returnedMs.get(wrong) ?? calledMs };
  }

  /** Whether a wrong answer follows a crash or an operation since the last right one, or any recent fault, even a slowdown. */
  followsFault(calls: AnswerCalls): boolean {
    const { rightMs, calledMs, toMs } = this.#timesOf(calls);
    const moments = [...this.#crashes.map(({ event }) => event), ...this.#steps];
    return (
      moments.some(({ atMs }) => rightMs <= atMs && atMs <= toMs) ||
      [...this.#periods, ...this.#blamelessPeriods].some((period) => isRecent(period, calledMs, toMs))
    );
  }

  /** The fault that a cause names if no crash explains the wrong answer. */
  latestFaultOf(calls: AnswerCalls): FaultPeriod | undefined {
    const { rightMs, calledMs, toMs } = this.#timesOf(calls);
    // The last of the final reads comes long after any fault, because they wait for the missing write.
    return (
      this.#periods.findLast((period) => isRecent(period, calledMs, toMs)) ??
      this.#periods.findLast((period) => period.fromMs <= rightMs && rightMs <= period.toMs)
    );
  }

  /** The faults behind a wrong answer: a crash since the last right one, or else the latest fault. */
  ofAnswer(calls: AnswerCalls): string[] {
    const { rightMs, calledMs, toMs } = this.#timesOf(calls);
    const crashesSince = (ms: number): Crash[] =>
      this.#crashes.filter(({ event }) => ms <= event.atMs && event.atMs <= toMs);
    if (crashesSince(rightMs).some((crash) => this.#wipingCrashes.includes(crash))) return listed(this.wipe);
    const since = listed(crashTextOf(crashesSince(rightMs)), ...this.#stepsBetween(rightMs, toMs));
    const latest = this.latestFaultOf(calls);
    if (since.length > 0 || latest === undefined) return since;
    const ended = isOutage(latest) ? crashTextOf(crashesSince(latest.fromMs)) : undefined;
    return [ended ?? `${calledMs <= latest.toMs ? "during" : "after"} ${kindOf(latest)}`];
  }
}

/** Whether the fault lasts during a call, or has ended shortly before it. */
const isRecent = ({ fromMs, toMs }: FaultPeriod, calledMs: number, returnedMs: number): boolean =>
  fromMs <= returnedMs && calledMs <= toMs + recoveryMs;

const listed = (...words: readonly (string | undefined)[]): string[] =>
  [...new Set(words)].filter((it) => it !== undefined);

/**
 * The crashes of all members after which a read misses an acknowledged key, and no read shows an older value. Such a store
 * loses all its data in each crash, so the first one explains its losses, and no other fault does.
 */
function wipingCrashesOf(history: readonly HistoryEvent[], crashes: readonly Crash[]): Crash[] {
  const operations = new Map<number, readonly Operation[]>();
  // Positions in the history: of the call that wrote a value, and of the first answer to a write of a key.
  const [writtenAt, acknowledgedAt] = [new Map<string, number>(), new Map<string, number>()];
  const reads: { readonly at: number; readonly shownAt?: number; readonly missedAt?: number | undefined }[] = [];
  const deleted = new Set<string>();
  for (const [at, event] of history.entries()) {
    if (event.type === "call") operations.set(event.id, operationsIn(event.operation));
    if (event.type !== "call" && (event.type !== "return" || event.outcome !== "ok")) continue;
    for (const it of operations.get(event.id) ?? []) {
      if (it.op === "put" && event.type === "call") writtenAt.set(it.value, at);
      if (it.op === "deleteRange" && it.rangeEnd === undefined) deleted.add(it.key);
      if (event.type === "call") continue;
      if (it.op === "put" && answerWrote(event.answer) && !acknowledgedAt.has(it.key)) acknowledgedAt.set(it.key, at);
      if (it.op !== "range" || event.answer.op !== "range") continue;
      const [kv] = event.answer.kvs;
      if (kv === undefined && deleted.has(it.key)) continue;
      reads.push(kv ? { at, shownAt: writtenAt.get(kv.value) ?? 0 } : { at, missedAt: acknowledgedAt.get(it.key) });
    }
  }
  return crashes.filter(({ position, extent }) => {
    const later = reads.filter(({ at }) => at > position);
    const missesKey = later.some(({ missedAt = position }) => missedAt < position);
    return (
      extent !== "one of several members" && missesKey && !later.some(({ shownAt = position }) => shownAt < position)
    );
  });
}

/** A slow disk or a slow link from the first answer to the healing is a condition of the run, and explains no moment of it. */
function withoutConditions(history: readonly HistoryEvent[], periods: readonly FaultPeriod[]): FaultPeriod[] {
  const answer = history.find((event) => event.type === "return" && event.outcome === "ok");
  const healing = history.find((event) => event.type === "phase" && event.phase !== "safety");
  const fromMs = answer?.type === "return" ? answer.atMs : 0;
  const toMs = healing?.type === "phase" ? healing.atMs : Number.POSITIVE_INFINITY;
  const isMild = (period: FaultPeriod): boolean =>
    kindOf(period) === kindsByRepair.mendDisk || kindOf(period) === kindsByRepair.healNetwork;
  return periods.filter((period) => !(isMild(period) && period.fromMs <= fromMs && toMs <= period.toMs));
}

const repairOf = ({ name }: FaultPeriod) => (isFaultName(name) ? faultTable[name].repair : undefined);
const isOutage = (period: FaultPeriod): boolean => repairOf(period) === "restart";
const isAbsence = (period: FaultPeriod): boolean => repairOf(period) !== "mendDisk";

const kindsByRepair = {
  restart: "an outage of a member",
  resume: "a pause",
  healNetwork: "a fault of the network",
  mendDisk: "a fault of a disk",
} as const;

const kindOf = (period: FaultPeriod): string =>
  traitsOfFault(period.name)?.blame === "cut" ? "a cut" : kindsByRepair[repairOf(period) ?? "healNetwork"];
