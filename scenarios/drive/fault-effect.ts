/*
 * Decides whether a run tested anything. A run in which no fault had an effect shows nothing that its scenario is
 * about, so it must not pass. Repairs and preparations are no faults.
 */

import { type CheckResult, lackingResult, resultOf } from "../check/verdict.ts";
import { countsAsFault } from "../findings/fault-tally.ts";
import type { FaultEvent } from "../history/history.ts";
import { type Fault, isRepair } from "../plan/faults.ts";

/** etcd waits seven seconds for open watches, which would delay the next faults. */
export const terminateWithinMs = 2_000;

/** What came of a fault. `skipped`: it was not made, and `detail` gives the reason. */
export interface FaultResult {
  readonly members: readonly string[];
  readonly detail: string;
  readonly skipped?: boolean;
  /** The fault was tried, and the member went on as before. */
  readonly wasIgnored?: boolean;
  /** The members also lost the data that they had not synced. */
  readonly powerLoss?: true;
  /** The rule that the member broke in its reaction to the fault. */
  readonly brokenRule?: string;
}

export const skipped = (detail: string, members: readonly string[] = []): FaultResult => ({
  members,
  detail,
  skipped: true,
});

/** The event of a history that tells what came of a fault. */
export function faultEventOf(fault: string, result: FaultResult, atMs: number): FaultEvent {
  const { members, detail, powerLoss } = result;
  const word = result.skipped === true ? "skipped" : "done";
  return { type: "fault", atMs, fault, members, result: word, ...(powerLoss && { powerLoss }), detail };
}

export interface Outcome {
  readonly fault: Fault;
  readonly result: FaultResult;
}

/** The check `faults`, if the run lacks the effect of its faults, and the check `shutdowns`, if it made any. */
export const checkOutcomes = (outcomes: readonly Outcome[]): readonly CheckResult[] => [
  ...checkEffect(outcomes),
  ...checkShutdowns(outcomes),
];

/** Returns the check `faults` with the verdict unknown, or nothing if the faults had an effect or the plan has none. */
export function checkEffect(outcomes: readonly Outcome[]): readonly CheckResult[] {
  const unknown = (detail: string): CheckResult[] => [
    { name: "faults", verdict: "unknown", detail, violations: [], judged: 0 },
  ];
  const ignored = outcomes.find(({ result }) => result.wasIgnored === true);
  if (ignored !== undefined) {
    return unknown(
      `${ignored.fault.fault} had no effect on ${ignored.result.members.join(", ")}: ${ignored.result.detail}`,
    );
  }
  const faults = outcomes.filter(
    ({ fault, result }) => countsAsFault(fault.fault, result.skipped === true) && !breaksNothing(fault),
  );
  const [first] = faults;
  if (first === undefined || faults.some(({ result }) => result.skipped !== true)) return [];
  const lack = `all ${faults.length} faults of the plan were skipped, the first with this reason: ${first.result.detail}`;
  return [lackingResult("faults", lack)];
}

function breaksNothing(fault: Fault): boolean {
  switch (fault.fault) {
    case "linkLaw":
      return fault.law.maxDelayMs + fault.law.lossPpm + fault.law.duplicatePpm + fault.law.reorderPpm === 0;
    case "slowLinks":
      return fault.delayMs === 0 && fault.bytesPerSecond === 0;
    case "clockJump":
    case "slowFile":
      return fault.byMs === 0;
    case "clockDrift":
      return fault.ppm === 0;
    default:
      // The table knows the other repairs.
      return isRepair(fault);
  }
}

/** Returns the check `shutdowns`, or nothing if the run made no fault `shutDown`. */
function checkShutdowns(outcomes: readonly Outcome[]): readonly CheckResult[] {
  const made = outcomes.filter(({ fault, result }) => fault.fault === "shutDown" && result.skipped !== true);
  if (made.length === 0) return [];
  const violations = made.flatMap(({ result: { brokenRule: rule, members, detail } }) =>
    rule === undefined ? [] : [{ rule, text: `${members[0]} did not end in order: ${detail}`, calls: [], watches: [] }],
  );
  return [resultOf("shutdowns", violations, made.length, "each member that was shut down ended in time and in order")];
}
