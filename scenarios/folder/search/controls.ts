/*
 * Compares a failed run of services with control runs, which have no fault. Outages also let time pass, and let drivers
 * give up. A check that fails for those reasons alone, for example because a key has expired, shows no bug.
 */

import { type CheckResult, lackingResult, resultOf, unknownResult, type Violation } from "../../check/verdict.ts";
import { assertionsCheck } from "../../drive/assertions.ts";
import type { Untested } from "../../findings/untested.ts";
import { printable } from "../../log/identity.ts";
import type { Plan } from "../../plan/plan.ts";
import { isDriver } from "../folder.ts";
import { historyCheck } from "../history/history-check.ts";
import type { Course } from "../run/long-outages.ts";
import { shortOutageMs } from "../run/outages.ts";
import { commandsIn, withCommands } from "./plans.ts";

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

/** Yields the plans that it needs, and takes their checks. Returns the checks without the failures that they explain. */
export function* compareWithControls(
  plan: Plan,
  course: Course,
  checks: Checks,
): Generator<Plan, { readonly checks: Checks; readonly untested: readonly Untested[] }, Checks> {
  const explained = new Map<Violation, Untested>();
  const doubts = new Map<Violation, string>();
  let usual: readonly Violation[] | undefined;
  for (const { plan: control, keyOf, name, reasonOf } of controlsOf(plan, course)) {
    const open = failuresIn(checks, course).filter((it) => !explained.has(it));
    if (open.length === 0) break;
    // A driver that the control has ended only seems to hang.
    const shown = failuresIn(yield control, course).filter(
      ({ rule, identity = "" }) => rule !== "command-hangs" || !isDriver(identity),
    );
    for (const failure of open) {
      const equal = shown.filter((it) => keyOf(it) === keyOf(failure));
      if (equal.length === 0) continue;
      // Rounds repeat the drivers, which can show a bug that needs neither a fault nor a delay.
      usual ??= failuresIn(yield withoutWaits(plan), course);
      if (usual.map(keyOf).includes(keyOf(failure))) continue;
      explained.set(failure, { kind: "test", name, reason: reasonOf(failure), isLasting: true });
      // "Found 0" must not excuse "found 2". But a fault can also change the number of keys that expire.
      if (equal.every((it) => countsOf(it) !== countsOf(failure)))
        doubts.set(
          failure,
          `${failure.text}; without faults, checks that begin as late say "${printable(equal[0]?.message ?? "")}"; let their data last 15 minutes`,
        );
    }
  }
  const revised = checks.map((check) => {
    const own = check.violations.filter((it) => !explained.has(it));
    if (own.length === check.violations.length) return check;
    if (own.length > 0) return { ...check, ...resultOf(check.name, own, check.judged, "") };
    const doubt = check.violations.map((it) => doubts.get(it)).find(Boolean);
    return doubt
      ? unknownResult(check.name, 0, doubt)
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

const complaintOf = ({ rule, identity, trigger }: Violation): string =>
  `${rule}: ${identity?.replace(`, ${trigger}`, "")}`;

/** The numbers of its message, apart from times and ids. */
const countsOf = ({ message = "" }: Violation): string | undefined =>
  message
    .replace(/\d+(?:[:/-]\d+){2}[.,\d]*|[\d.]+ ?(?:m?s|seconds)\b/g, "")
    .match(/(?<!\w-?)\d{1,6}\b/g)
    ?.join();
