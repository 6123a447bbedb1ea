/*
 * Compares a failed run of services with control runs, which have no fault. Outages also let time pass, and let drivers
 * give up. A check that fails for those reasons alone, for example because a key has expired, shows no bug.
 */

import { type CheckResult, lackingResult, resultOf, type Violation } from "../../check/verdict.ts";
import { assertionsCheck } from "../../drive/assertions.ts";
import type { Untested } from "../../findings/untested.ts";
import type { Plan } from "../../plan/plan.ts";
import { isDriver } from "../folder.ts";
import { historyCheck } from "../history/history-check.ts";
import { commandsIn, withCommands } from "../search/plans.ts";
import { shortOutageMs } from "./outages.ts";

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

interface Control {
  readonly plan: Plan;
  readonly keyOf: (violation: Violation) => string;
  readonly name: string;
  readonly reasonOf: (violation: Violation) => string;
}

type Checks = readonly CheckResult[];

/** Each check must cope with the delay of a short outage. */
const usualDelayMs = 15_000;
const gapName = "long outages";

/** Whether a control run has explained a failure, so that the faults of the run count as not tried. */
export const isOfControl = ({ name }: Untested): boolean => name.startsWith(gapName);

/** Yields the plans that it needs, and takes their checks. Returns the checks without the failures that they explain. */
export function* compareWithControls(
  plan: Plan,
  course: Course,
  checks: Checks,
): Generator<Plan, { readonly checks: Checks; readonly untested: readonly Untested[] }, Checks> {
  const explained = new Map<Violation, Untested>();
  let usual: readonly Violation[] | undefined;
  for (const { plan: control, keyOf, name, reasonOf } of controlsOf(plan, course)) {
    const open = failuresIn(checks, course).filter((it) => !explained.has(it));
    if (open.length === 0) break;
    const keys = failuresIn(yield control, course)
      // A driver that the control has ended only seems to hang.
      .filter(({ rule, identity = "" }) => rule !== "command-hangs" || !isDriver(identity))
      .map(keyOf);
    for (const failure of open.filter((it) => keys.includes(keyOf(it)))) {
      // Rounds repeat the drivers, which can show a bug that needs neither a fault nor a delay.
      usual ??= failuresIn(yield withoutWaits(plan), course);
      if (!usual.map(keyOf).includes(keyOf(failure)))
        explained.set(failure, { kind: "test", name, reason: reasonOf(failure), isLasting: true });
    }
  }
  const revised = checks.map((check) => {
    const own = check.violations.filter((it) => !explained.has(it));
    if (own.length === check.violations.length) return check;
    return own.length > 0
      ? { ...check, ...resultOf(check.name, own, check.judged, "") }
      : lackingResult(check.name, "a run without faults fails in the same way");
  });
  return { checks: revised, untested: [...explained.values()] };
}

function* controlsOf(plan: Plan, { fromMs, toMs, givenUp }: Course): Generator<Control> {
  if (plan.faults.length + commandsIn(plan).pointFaults.length === 0) return;
  if (toMs - fromMs > usualDelayMs)
    yield {
      plan: withCommands(withoutFaults(plan), { pointsUntilMs: Math.ceil(toMs) }),
      keyOf: complaintOf,
      name: gapName,
      reasonOf: (it) =>
        `the checks also fail if they only begin late (${complaintOf(it)}); let their data last 15 minutes`,
    };
  if (givenUp !== undefined)
    yield {
      plan: withCommands(withoutFaults(plan), { driversUntilMs: Math.floor(givenUp.atMs) }),
      // The numbers count: a missing payment must not excuse a double one.
      keyOf: (it) => `${complaintOf(it)} ${it.message}`,
      name: `${gapName} under ${givenUp.name}`,
      reasonOf: () => "it gives up, and a check misses its later work; let the checks expect only confirmed work",
    };
}

const withoutFaults = (plan: Plan): Plan =>
  withCommands({ ...plan, faults: [] }, { pointFaults: [], pointsUntilMs: 0 });

/** No start waits longer than a short outage for the one before it. */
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

const complaintOf = ({ rule, identity, trigger }: Violation): string =>
  `${rule}: ${identity?.replace(`, ${trigger}`, "")}`;
