/*
 * Changes the times of a failed plan. A shorter plan has fewer parts, and each of its runs is faster.
 */

import type { Random } from "../../../core/index.ts";
import type { PlannedFault } from "../../plan/faults/faults.ts";
import { repairOf } from "../../plan/faults/faults.ts";
import type { Plan } from "../../plan/plan.ts";
import { withRevisionsKept } from "./made-plan.ts";
import { evidenceTimesOf, type Failure, homesOf } from "./plan-parts.ts";
import { callsOf, readable, withoutSpan } from "./shrink-plan.ts";

/** The shift covers many heartbeats, because many servers choose a new election timeout at each. */
const shiftMsMax = 1_500;

/**
 * The plan with another schedule: its calls and faults move against the heartbeats and other timers, and restarts and
 * power losses get other random numbers.
 */
export function rescheduled(plan: Plan, random: Random): Plan {
  const firstMs = Math.min(shiftMsMax, ...plannedTimesOf(plan));
  return { ...delayed(plan, random.below(shiftMsMax) - firstMs), schedule: 1 + random.below(1_000) };
}

/** The times of all parts in the fault phase, and its end. */
function plannedTimesOf({ faults, watches, clients, phases: { safetyMs } }: Plan): number[] {
  const timesMs = [...faults, ...watches, ...callsOf(clients)].map(({ atMs }) => Math.min(atMs, safetyMs));
  return [...new Set([...timesMs, safetyMs])].sort((a, b) => a - b);
}

/** Adds the faults, each after those that have the same time. */
export const withFaults = (plan: Plan, faults: readonly PlannedFault[]): Plan => ({
  ...plan,
  faults: [...plan.faults, ...faults].sort((a, b) => a.atMs - b.atMs),
});

/** Delays the healing, and all that is planned for `fromMs` or later. */
export function delayed(plan: Plan, byMs: number, fromMs = 0): Plan {
  const later = <Timed extends { readonly atMs: number }>(it: Timed): Timed =>
    it.atMs < fromMs ? it : { ...it, atMs: it.atMs + byMs };
  return {
    ...plan,
    faults: plan.faults.map(later),
    watches: plan.watches.map(later),
    clients: plan.clients.map((client) => ({ ...client, calls: client.calls.map(later) })),
    phases: { ...plan.phases, safetyMs: plan.phases.safetyMs + byMs },
  };
}

/**
 * Begins the plan so long before its first evidence. Faults that last or wait until then stay, and each client begins at
 * the member that it had reached. The member that led then changes places with the first leader. Undefined if that would remove little.
 */
export function withoutBeginning(plan: Plan, failure: Failure, leadMs: number): Plan | undefined {
  const { safetyMs } = plan.phases;
  const firstMs = Math.min(...evidenceTimesOf(failure));
  // Multiples of 100 ms keep the phases of most timers.
  const toMs = Math.floor((Math.min(firstMs, safetyMs) - leadMs) / 100) * 100;
  // The calls that set up the users stay.
  const enabled = callsOf(plan.clients).find(
    ({ operation }) => operation.op === "auth" && operation.change === "enable",
  );
  const fromMs = enabled === undefined ? 0 : Math.ceil(enabled.atMs / 100) * 100 + 100;
  const rest =
    Number.isFinite(firstMs) && toMs - fromMs > safetyMs / 4 ? withoutSpan(plan, { fromMs, toMs }) : undefined;
  if (rest === undefined) return undefined;
  const { events } = failure;
  const isPending = ({ atMs, fault }: PlannedFault): boolean =>
    atMs < toMs && (events.get(fault)?.atMs ?? -Infinity) + (fault.fault === "interrupt" ? fault.forMs : 0) >= toMs;
  const lasting = plan.faults
    .filter((it) => it.atMs >= fromMs && (isPending(it) || lastsUntil(it, toMs, plan)))
    .map((it) => ({ ...it, atMs: fromMs }));
  const memberOf = new Map(failure.history.flatMap((it) => (it.type === "call" ? [[it.id, it.member]] : [])));
  const clients = rest.clients.flatMap((client) => {
    const [first] = client.calls;
    if (first === undefined) return [];
    const member = memberOf.get(first.id);
    const home = member === undefined ? -1 : homesOf(plan, failure).indexOf(member);
    return home < 0 ? client : { ...client, home };
  });
  const faults = [...lasting, ...rest.faults].sort((a, b) => a.atMs - b.atMs);
  const kept = withRevisionsKept({ ...rest, clients, faults }, failure.history);
  return readable(withSwappedLeaders(kept, failure, [0, toMs]));
}

function lastsUntil(planned: PlannedFault, untilMs: number, { faults }: Plan): boolean {
  const { atMs, fault } = planned;
  if (atMs >= untilMs) return false;
  if (fault.fault === "stall") return atMs + fault.forMs > untilMs;
  const repairs = [repairOf(fault)?.fault, "healAll"];
  const later = faults.filter((it) => it !== planned && it.atMs >= atMs && it.atMs < untilMs);
  return repairs[0] !== undefined && !later.some((it) => repairs.includes(it.fault.fault));
}

/** The member that has last claimed the lead up to that time. */
export const leaderAt = (ms: number, { history }: Failure): string | undefined =>
  history.filter((it) => it.type === "role").findLast((it) => it.role === "leader" && it.atMs <= ms)?.member;

/** Lets the leaders of two times change places in the faults, clients and watches that begin at `fromMs` or later. */
export function withSwappedLeaders(plan: Plan, failure: Failure, timesMs: readonly [number, number], fromMs = 0): Plan {
  const [one, other] = timesMs.map((ms) => leaderAt(ms, failure));
  if (one === undefined || other === undefined || one === other) return plan;
  const names = homesOf(plan, failure);
  const swap = <Value>(name: Value) => (name === one ? other : name === other ? one : name);
  const moved = <Homed extends { readonly home: number }>(it: Homed, atMs = 0): Homed => {
    const home = names.findIndex((name) => name === swap(names[it.home % names.length]));
    return home < 0 || atMs < fromMs ? it : { ...it, home };
  };
  // Faults name members in many fields.
  const aimed = (it: PlannedFault): PlannedFault => JSON.parse(JSON.stringify(it), (_, value: unknown) => swap(value));
  return {
    ...plan,
    faults: plan.faults.map((it) => (it.atMs < fromMs ? it : aimed(it))),
    clients: plan.clients.map((it) => moved(it, it.calls[0]?.atMs)),
    watches: plan.watches.map((it) => moved(it, it.atMs)),
  };
}

/** Leaves time for an election. */
const idleMsMax = 2_500;

/** Shortens the longest time without a planned call or fault. Undefined if that would gain little. */
export function withoutIdleTime(plan: Plan): Plan | undefined {
  const { safetyMs } = plan.phases;
  const times = [0, ...plannedTimesOf(plan)];
  const spans = times.slice(1).map((toMs, at) => ({ fromMs: (times[at] ?? 0) + idleMsMax, toMs }));
  const [longest] = spans.sort((a, b) => b.toMs - b.fromMs - (a.toMs - a.fromMs));
  const isLong = longest !== undefined && longest.toMs - longest.fromMs > Math.max(1_000, safetyMs / 5);
  return isLong ? withoutSpan(plan, longest) : undefined;
}

/** Lets the interrupt at that position begin to wait just before its moment, so that it counts no earlier calls. */
export function withPromptInterrupt(plan: Plan, position: number, { history }: Failure): Plan[] {
  const { atMs = 0, fault } = plan.faults[position] ?? {};
  if (fault?.fault !== "interrupt" || fault.count <= 2) return [];
  const met = history
    .filter((it) => it.type === "fault")
    .find((it) => it.fault === "interrupt" && it.result === "done" && it.members.length > 0 && it.atMs >= atMs);
  if (met === undefined) return [];
  return [1, 2].map((count) => {
    const prompt = { atMs: Math.max(atMs, Math.floor(met.atMs) - count + 1), fault: { ...fault, count } };
    return { ...plan, faults: plan.faults.with(position, prompt).sort((a, b) => a.atMs - b.atMs) };
  });
}
