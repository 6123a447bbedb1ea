/*
 * Writes into a plan what its run has decided. A busy client calls seconds after the planned time, and a role selects its
 * member only at the fault. Without this step, a cut would also move the remaining calls, and aim faults at other members.
 */

import type { FaultEvent, HistoryEvent } from "../../history/history.ts";
import { answerWrote } from "../../history/operations.ts";
import type { Fault, PlannedFault } from "../../plan/faults/faults.ts";
import type { Plan, PlannedCall, PlannedClient } from "../../plan/plan.ts";
import { roundsOf } from "../../plan/rounds.ts";
import { type Failure, homesOf } from "./plan-parts.ts";

/** Gives each call the time at which the run has made it. That seldom changes the run. */
export function withMadeTimes(plan: Plan, history: readonly HistoryEvent[]): Plan {
  const calledMs = new Map(history.flatMap((it) => (it.type === "call" ? [[it.id, it.atMs]] : [])));
  const { safetyMs } = plan.phases;
  const timed = (client: PlannedClient): PlannedClient => {
    let lastMs = 0;
    const calls = client.calls.map((call) => {
      const madeMs = Math.min(safetyMs - 1, Math.floor(calledMs.get(call.id) ?? lastMs));
      // A client that follows writes or a log must already wait when its event comes.
      const atMs = Math.max(call.atMs, client.followsWrites || client.followsLog ? lastMs : madeMs);
      lastMs = madeMs;
      return { ...call, atMs };
    });
    return { ...client, calls };
  };
  return { ...plan, clients: plan.clients.map(timed) };
}

/** As `withMadeTimes`. A client that has looked for the leader also begins at the member that it has found. */
export function withMadeCalls(plan: Plan, failure: Failure): Plan {
  const [{ history }, homes] = [failure, homesOf(plan, failure)];
  const called = new Map(history.flatMap((it) => (it.type === "call" ? [[it.id, it.member]] : [])));
  const atHome = (client: PlannedClient): PlannedClient => {
    const { firstAt, ...plain } = client;
    const home = homes.indexOf(called.get(client.calls[0]?.id ?? 0) ?? "");
    return firstAt === undefined || home < 0 ? client : { ...plain, home };
  };
  return withMadeTimes({ ...plan, clients: plan.clients.map(atHome) }, history);
}

/** Aims each fault with one of these roles at the member that it has hit. Undefined if no fault changes. */
export function withMadeTargets(
  plan: Plan,
  events: ReadonlyMap<Fault, FaultEvent>,
  roles: readonly string[],
): Plan | undefined {
  const aimed = ({ atMs, fault }: PlannedFault): PlannedFault => {
    const [target, other] = events.get(fault)?.members ?? [];
    const hasRole =
      "target" in fault && fault.fault !== "interrupt" && fault.fault !== "stall" && roles.includes(fault.target);
    return { atMs, fault: hasRole && target !== undefined && other === undefined ? { ...fault, target } : fault };
  };
  const faults = plan.faults.map(aimed);
  return faults.some(({ fault }, at) => fault !== plan.faults[at]?.fault) ? { ...plan, faults } : undefined;
}

/** A stall with more sleepers stays as it is, because each would become a part. */
const sleepersMax = 4;

/** Replaces a stall by one for each of its sleepers. At another node, the original stall would choose other sleepers. */
export function withMadeStalls(plan: Plan, history: readonly HistoryEvent[]): Plan {
  const events = history.filter((it) => it.type === "fault");
  const faults = plan.faults.flatMap(({ atMs, fault }): PlannedFault[] => {
    if (fault.fault !== "stall" || fault.firstSite === fault.lastSite) return [{ atMs, fault }];
    const sleeps = events.filter((it) => isSleepOf(fault, it) && atMs <= it.atMs && it.atMs <= atMs + fault.forMs);
    if (sleeps.length > sleepersMax) return [{ atMs, fault }];
    return sleeps.flatMap(({ members, site = 0 }) =>
      members.map((target) => ({ atMs, fault: { ...fault, target, firstSite: site, lastSite: site, percent: 100 } })),
    );
  });
  return { ...plan, faults };
}

/** The event of each fault that the run has made; for an interrupt, that of its moment, and for a stall, of its first sleep. */
export function eventsOfFaults(plan: Plan, history: readonly HistoryEvent[]): Map<Fault, FaultEvent> {
  const made = history.filter((it) => it.type === "fault").filter(({ result }) => result === "done");
  const checked = roundsOf(plan).slice(0, -1);
  const endOfRound = (atMs: number): number => checked.find(({ untilMs }) => atMs <= untilMs)?.untilMs ?? Infinity;
  return new Map(
    plan.faults.flatMap(({ atMs, fault }, position) => {
      const event =
        fault.fault === "stall"
          ? made.find((it) => it.atMs >= atMs && it.atMs <= endOfRound(atMs) && isSleepOf(fault, it))
          : made.findLast(({ planned }) => planned === position);
      return event === undefined ? [] : [[fault, event]];
    }),
  );
}

/** Whether the event says that a goroutine sleeps because of this fault. */
export const isSleepOf = (fault: Fault, { site = 0 }: FaultEvent): boolean =>
  fault.fault === "stall" && fault.firstSite <= site && site <= fault.lastSite;

/** The revision that each successful write has made, by the id of its call. */
const writtenRevisionsOf = (history: readonly HistoryEvent[]): Map<number, number> =>
  new Map(
    history.flatMap((it) =>
      it.type === "return" && it.outcome === "ok" && answerWrote(it.answer) ? [[it.id, it.revision]] : [],
    ),
  );

/**
 * Lets compactions and watches refer to the same writes as in the history, although the plan lacks some other writes now.
 * A compaction that lags 20 revisions behind would otherwise need 20 writes.
 */
export function withRevisionsKept(plan: Plan, history: readonly HistoryEvent[]): Plan {
  const kept = new Set(plan.clients.flatMap(({ calls }) => calls.map(({ id }) => id)));
  const removed = [...writtenRevisionsOf(history)].flatMap(([id, revision]) => (kept.has(id) ? [] : revision));
  if (removed.length === 0) return plan;
  const renumbered = (revision: number): number => revision - removed.filter((it) => it <= revision).length;
  const lags = new Map<number, number>();
  let newest = 0;
  for (const event of history) {
    if (event.type === "return" && event.outcome === "ok") newest = Math.max(newest, event.revision);
    if (event.type !== "call" || event.operation.op !== "compact") continue;
    lags.set(event.id, Math.max(0, renumbered(newest) - renumbered(event.operation.revision)));
  }
  const aimed = (call: PlannedCall): PlannedCall => {
    const revisionBack = lags.get(call.id);
    if (call.operation.op !== "compact" || revisionBack === undefined) return call;
    const { sparesUnseen: _, ...planned } = call.operation;
    return { ...call, operation: { ...planned, revisionBack, ofAnyClient: true } };
  };
  return {
    ...plan,
    clients: plan.clients.map((client) => ({ ...client, calls: client.calls.map(aimed) })),
    watches: plan.watches.map((it) =>
      it.startRevision ? { ...it, startRevision: Math.max(1, renumbered(it.startRevision - 1) + 1) } : it,
    ),
  };
}
