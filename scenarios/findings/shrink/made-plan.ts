/*
 * Writes into a plan what its run has decided. A busy client calls seconds after the planned time, and a role selects its
 * member only at the fault. Without this step, a cut would also move the remaining calls, and aim faults at other members.
 */

import type { FaultEvent, HistoryEvent } from "../../history/history.ts";
import { answerWrote } from "../../history/operations.ts";
import { isRole } from "../../plan/fault-fields.ts";
import type { Fault, PlannedFault } from "../../plan/faults.ts";
import type { Plan, PlannedCall, PlannedClient } from "../../plan/plan.ts";
import { roundsOf } from "../../plan/rounds.ts";
import { callsOf } from "./shrink-plan.ts";

/** Gives each call the time at which the run has made it, and each fault its member. That seldom changes the run. */
export function asMade(plan: Plan, history: readonly HistoryEvent[]): Plan {
  const calledMs = new Map(history.flatMap((it) => (it.type === "call" ? [[it.id, it.atMs]] : [])));
  const { safetyMs } = plan.phases;
  const timed = (client: PlannedClient): PlannedClient => {
    let lastMs = 0;
    const calls = client.calls.map((call) => {
      const madeMs = Math.min(safetyMs - 1, Math.floor(calledMs.get(call.id) ?? lastMs));
      // A client that follows writes must already wait when the write comes.
      const atMs = Math.max(call.atMs, client.followsWrites ? lastMs : madeMs);
      lastMs = madeMs;
      return { ...call, atMs };
    });
    return { ...client, calls };
  };
  const events = eventsOfFaults(plan, history);
  const aimed = ({ atMs, fault }: PlannedFault): PlannedFault => {
    const [target, other] = events.get(fault)?.members ?? [];
    const hasRole = "target" in fault && fault.fault !== "interrupt" && fault.fault !== "stall" && isRole(fault.target);
    return { atMs, fault: hasRole && target !== undefined && other === undefined ? { ...fault, target } : fault };
  };
  return { ...plan, clients: plan.clients.map(timed), faults: plan.faults.map(aimed) };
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
export const writtenRevisionsOf = (history: readonly HistoryEvent[]): Map<number, number> =>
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

/** Merges the clients that behave alike and begin at the same member, unless their calls overlap in the history. */
export function withAlikeClientsMerged(plan: Plan, history: readonly HistoryEvent[]): Plan | undefined {
  const returnedMs = new Map(history.flatMap((it) => (it.type === "return" ? [[it.id, it.atMs]] : [])));
  const beginsBeforeEnd = (one: PlannedCall, other: PlannedCall): boolean => one.atMs < (returnedMs.get(other.id) ?? 0);
  const kindOf = ({ home, user, failover, followsLog }: PlannedClient): string =>
    `${home} ${user} ${failover} ${followsLog}`;
  const canTake = (taker: PlannedClient, giver: PlannedClient): boolean =>
    kindOf(taker) === kindOf(giver) &&
    !taker.calls.some((a) => giver.calls.some((b) => beginsBeforeEnd(a, b) && beginsBeforeEnd(b, a)));
  const clients: PlannedClient[] = [];
  for (const giver of plan.clients) {
    const taker = clients.find((it) => canTake(it, giver));
    if (taker === undefined) clients.push(giver);
    else clients[clients.indexOf(taker)] = { ...taker, calls: callsOf([taker, giver]) };
  }
  return clients.length < plan.clients.length ? { ...plan, clients } : undefined;
}
