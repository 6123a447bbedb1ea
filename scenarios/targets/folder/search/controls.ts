/*
 * Compares a failed run of services with control runs, which have no fault. Outages also let time pass, and let drivers
 * give up. If a check fails for those reasons alone, a key may have expired or an order may be lost, so that is a doubt.
 */

import { type CheckResult, resultOf, type Violation } from "../../../check/verdict.ts";
import { commandsIn, type Plan } from "../../../plan/plan.ts";
import { assertionsCheck } from "../../../run/assertions.ts";
import { type CheckedRun, verdictOfRun } from "../../../verdict/run-verdict.ts";
import { doubtOf, type Untested } from "../../../verdict/untested.ts";
import { isDriver } from "../folder.ts";
import { historyCheck } from "../history/history-check.ts";
import type { Course } from "../run/long-outages.ts";
import { shortOutageMs } from "../run/outages.ts";
import { withCommands } from "./plans.ts";

interface Control {
  readonly plan: Plan;
  readonly keyOf: (violation: Violation) => string;
  readonly reason: string;
}

type Checks = readonly CheckResult[];

/** The checks of a run without the failures that have become doubts, and those doubts. */
type Revised = { readonly checks: Checks; readonly untested: readonly Untested[] };

/** Each check must cope with the delay of a short outage. */
const usualDelayMs = 15_000;

/** Yields the plans that it needs, and takes their checks. Returns the checks without the failures that they explain. */
export function* compareWithControls(plan: Plan, course: Course, checks: Checks): Generator<Plan, Revised, Checks> {
  const explained = new Map<Violation, Untested>();
  let usual: readonly Violation[] | undefined;
  for (const { plan: control, keyOf, reason } of controlsOf(plan, course)) {
    const open = failuresIn(checks, course).filter((it) => !explained.has(it));
    if (open.length === 0) break;
    // A driver that the control has ended only seems to hang.
    const shown = failuresIn(yield control, course).filter(
      ({ rule, command = "" }) => rule !== "command-hangs" || !isDriver(command),
    );
    for (const failure of open.filter((it) => shown.map(keyOf).includes(keyOf(it)))) {
      // Rounds repeat the drivers, which can show a bug that needs neither a fault nor a delay.
      usual ??= failuresIn(yield withoutWaits(plan), course);
      if (usual.map(keyOf).includes(keyOf(failure))) continue;
      explained.set(failure, doubtOf(failure.complaint ?? complaintOf(failure), reason));
    }
  }
  return withDoubts(checks, explained);
}

/** For a plan with `passesShared`. An earlier check may have recovered the data, or may have hidden its loss. */
export function doubtCopies(checks: Checks): Revised {
  const reason =
    "it passes only after the changes of an earlier check; set checks=shared if that is a recovery, or else checks=separate";
  const failures = checks.flatMap(({ violations }) => violations);
  return withDoubts(checks, new Map(failures.map((it) => [it, doubtOf(it.complaint ?? complaintOf(it), reason)])));
}

/** The result with these checks and doubts. */
export function revised<Result extends CheckedRun>(result: Result, { checks, untested }: Revised): Result {
  if (untested.length === 0) return result;
  return { ...result, ...verdictOfRun({ ...result, checks, untested: [...(result.untested ?? []), ...untested] }) };
}

function withDoubts(checks: Checks, doubts: ReadonlyMap<Violation, Untested>): Revised {
  const revised = checks.map((check) => {
    const own = check.violations.filter((it) => !doubts.has(it));
    if (own.length === check.violations.length) return check;
    return { ...check, ...resultOf(check.name, own, check.judged, "each of its failures is a doubt") };
  });
  return { checks: revised, untested: [...doubts.values()] };
}

function* controlsOf(plan: Plan, { fromMs, toMs, givenUp }: Course): Generator<Control> {
  if (plan.faults.length + commandsIn(plan).pointFaults.length === 0) return;
  if (toMs - fromMs > usualDelayMs)
    yield {
      plan: withCommands(withoutFaults(plan), { pointsUntilMs: Math.ceil(toMs) }),
      keyOf: complaintOf,
      reason:
        "it also fails after a plain delay, so time alone loses its data; if that is intended, let the data last 15 minutes",
    };
  if (givenUp !== undefined)
    yield {
      plan: withCommands(withoutFaults(plan), { driversUntilMs: Math.floor(givenUp.atMs) }),
      // The numbers count: a missing payment must not excuse a double one.
      keyOf: (it) => `${complaintOf(it)} ${it.message}`,
      reason: `it also fails if ${givenUp.name} only ends early, as in this long outage; let it expect only confirmed work`,
    };
}

/** The same seed and the same starts. */
export const withoutFaults = (plan: Plan): Plan =>
  withCommands({ ...plan, faults: [] }, { pointFaults: [], pointsUntilMs: 0 });

/** Removes the faults, and limits each pause between two starts to the length of a short outage. */
function withoutWaits(plan: Plan): Plan {
  let atMs = 0;
  const starts = commandsIn(plan).starts.map((start, position, all) => {
    atMs += Math.min(shortOutageMs, start.atMs - (all[position - 1]?.atMs ?? 0));
    return { ...start, atMs };
  });
  return withCommands(withoutFaults(plan), { starts });
}

/** No control excuses a crash, or an assertion of a service. */
const failuresIn = (checks: Checks, { clients }: Course): Violation[] =>
  checks.flatMap(({ name, violations }) =>
    violations.filter(({ rule, member }) =>
      name === assertionsCheck
        ? clients.some((it) => it === member)
        : name === historyCheck || rule.startsWith("command-"),
    ),
  );

const complaintOf = ({ rule, identity, complaint = identity }: Violation): string => `${rule}: ${complaint}`;
