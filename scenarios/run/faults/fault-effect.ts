/*
 * Decides whether a run tested anything. A run in which no fault had an effect shows nothing that its scenario is
 * about, so it must not pass. Repairs and preparations are no faults.
 */

import { type CheckResult, lackingResult, unknownResult } from "../../check/verdict.ts";
import type { FaultEvent } from "../../history/history.ts";
import { breaksNothing } from "../../plan/faults/counted-faults.ts";
import { type Fault, faultTable } from "../../plan/faults/faults.ts";
import { allSkippedText, countsAsFault } from "../../verdict/fault-tally.ts";
import type { End } from "../process-ends.ts";
import { faultsWithoutEffect, losesPower, type MadeFault, type ObservedRun } from "./observed-effect.ts";

/** etcd waits seven seconds for open watches, which would delay the next faults. */
export const terminateWithinMs = 2_000;
/** The fault `shutDown` allows etcd this much more time for each peer, because it first waits for their versions. */
export const etcdShutdownMsPerPeer = 10_000;

/** The reason for a fault whose turn came too late. */
export const phaseEnded =
  "the fault phase ended before its turn; raise durationMs of the scenario, or failoverMs of a store file";

/** What came of a fault. `skipped`: it was not made, and `detail` gives the reason. */
export interface FaultResult extends Pick<FaultEvent, "losses" | "started" | "isUnfinished" | "isPause"> {
  readonly members: readonly string[];
  readonly detail: string;
  readonly skipped?: boolean;
  /** The groups of a partition, with names in place of its roles. */
  readonly groups?: readonly (readonly string[])[];
  /** The fault was tried, and the member went on as before. */
  readonly wasIgnored?: boolean;
  /** The world cannot see whether it has an effect. It counts only if a client or a probe notices it. */
  readonly isUnproven?: boolean;
  /** The members also lost the data that they had not synced. */
  readonly powerLoss?: true;
  /** The rule that the member broke in its reaction to the fault. */
  readonly brokenRule?: string;
  /** How the member has ended after SIGTERM. */
  readonly end?: End;
}

export const skipped = (detail: string, members: readonly string[] = []): FaultResult => ({
  members,
  detail,
  skipped: true,
});

/** The event of a history that tells what came of a fault. */
export function faultEventOf(fault: string, result: FaultResult, atMs: number): FaultEvent {
  const { members, detail, powerLoss, losses, started, isUnfinished, isPause } = result;
  const facts = {
    ...(powerLoss && { powerLoss }),
    ...(losses && { losses }),
    ...(started && { started }),
    ...(isUnfinished && { isUnfinished }),
    ...(isPause && { isPause }),
  };
  const word = result.skipped === true ? "skipped" : "done";
  return { type: "fault", atMs, fault, members, result: word, ...facts, detail };
}

/** What came of one fault. Its times are those of the history. */
export interface Outcome extends Pick<MadeFault, "fault" | "beganMs" | "atMs" | "signs"> {
  readonly result: FaultResult;
}

export interface Conclusion {
  /** One for each fault that had no observed effect. The world appends them to the history. */
  readonly events: readonly FaultEvent[];
  /** The check `faults`, if the run lacks the effect of its faults. */
  readonly checks: readonly CheckResult[];
}

/** Call it once, when the run has ended. */
export function concludeFaults(outcomes: readonly Outcome[], run: ObservedRun): Conclusion {
  const made = new Map<Outcome, MadeFault>();
  for (const outcome of outcomes) {
    const { members, isUnproven, skipped: isSkipped } = outcome.result;
    if (isSkipped !== true) made.set(outcome, { ...outcome, members, isUnproven });
  }
  const lacks = faultsWithoutEffect([...made.values()], run);
  // The checks take the time of the last event as the end of the run.
  const endMs = run.history.findLast((event) => event.type !== "meta")?.atMs ?? 0;
  const events = [...lacks].map(([{ fault, members, atMs }, { reason, isOnlyOfPowerLoss }]): FaultEvent => {
    const event = faultEventOf(nameOf(fault), skipped(reason, members), endMs);
    return isOnlyOfPowerLoss ? event : { ...event, withdraws: { fault: fault.fault, atMs } };
  });
  const revised = outcomes.map((outcome): Tried => {
    const one = made.get(outcome);
    const lack = one && lacks.get(one);
    if (lack === undefined || lack.isOnlyOfPowerLoss) return outcome;
    const result = { ...skipped(lack.reason, outcome.result.members), wasIgnored: lack.isIgnored === true };
    return { fault: outcome.fault, result };
  });
  return { events, checks: checkEffect(revised) };
}

const nameOf = (fault: Fault): string => (losesPower(fault) ? "powerLoss" : fault.fault);

type Tried = Pick<Outcome, "fault" | "result">;

/**
 * Returns the check `faults` with the verdict unknown, or nothing if the faults had an effect or the plan has none.
 * An ignored fault proves a wrong set-up, so no other run of a search can replace such a run.
 */
export function checkEffect(outcomes: readonly Tried[]): readonly CheckResult[] {
  const ignored = outcomes.filter(({ result }) => result.wasIgnored === true);
  // A correct member ignores SIGSTOP as long as its first thread waits for a slow disk.
  const hasSlowDisk = outcomes.some(({ fault }) => faultTable[fault.fault].harm.disk === "slow");
  const proof = ignored.find(({ fault }) => fault.fault !== "pause" || !hasSlowDisk);
  const shown = proof ?? ignored[0];
  if (shown !== undefined) {
    const detail = `${nameOf(shown.fault)} had no effect on ${shown.result.members.join(", ")}: ${shown.result.detail}`;
    return [proof === undefined ? lackingResult("faults", detail) : unknownResult("faults", ignored.length, detail)];
  }
  const faults = outcomes.filter(
    ({ fault, result }) => countsAsFault(fault.fault, result.skipped === true) && !breaksNothing(fault),
  );
  const [first] = faults;
  if (first === undefined || faults.some(({ result }) => result.skipped !== true)) return [];
  return [lackingResult("faults", allSkippedText(faults.length, first.result.detail))];
}
