/*
 * The evidence that a history gives for the mechanism of a violation, in a few fixed words. It tells bugs apart that break
 * the same rule. An event counts only if it can explain that violation, and not because it occurs somewhere in the run.
 */

import { refusals } from "../../../core/index.ts";
import { type Violation, withoutValues } from "../../check/verdict.ts";
import type { CallEvent, HistoryEvent, Operation, ReturnEvent } from "../../history/history.ts";
import type { Plan } from "../../plan/plan.ts";
import type { StepPlan } from "../../plan/step-plan.ts";
import type { RunResult } from "../run-result.ts";
import { type Crash, crashesIn, crashTextOf } from "./crashes.ts";

export type FailedRun = Pick<RunResult, "history" | "situations"> & {
  /** Absent: no watcher is known to be slow. */
  readonly plan?: Pick<Plan, "watches"> | StepPlan | undefined;
};

/** A call with the positions of its events. Without an answer, it ends with the history. */
interface Call {
  readonly call: CallEvent;
  readonly from: number;
  returned?: ReturnEvent;
  to: number;
}

const compactedRead = "after a writing transaction that read a compacted revision";
const deniedWrite = "after a write that a member denied";

/** Damaged data shows only when it is read, which can be long after the crash that damaged it. */
const dataRules = ["wrong-answer", "no-order", "lost-write", "replica-hash"];
/** A member with wrong revisions can acknowledge a put without a contradiction, but hardly so many in a row. */
const provingPuts = 3;

/** The part of a history in which the store went wrong: from the last right puts of the members involved to the violation. */
export class StoreOnset {
  readonly violation: Violation;
  /** False if no call shows when the store went wrong. */
  readonly hasCalls: boolean;
  /** Revisions below the first were written before this part, and those above the second after it. */
  readonly rightBelowRevision: number;
  readonly highestRevision: number;
  /** The crashes and the write that can explain the violation. */
  readonly crashes: readonly Crash[];
  readonly splitWrite: string | undefined;
  readonly #calls: readonly Call[];
  readonly #span: { readonly from: number; readonly to: number };

  constructor({ history }: FailedRun, violation: Violation) {
    const calls = callsOf(history);
    const own = calls.filter(({ call }) => violation.calls.includes(call.id));
    const revision = violation.revision ?? Number.POSITIVE_INFINITY;
    const observers = own.length > 0 ? own : calls.filter((call) => revisionOf(call) >= revision).slice(0, 1);
    const to = observers.length === 0 ? history.length : Math.max(...observers.map((call) => call.to));
    const proofs = observers.map(({ call: { member }, from }) => {
      const isProof = (it: Call): boolean =>
        it.call.member === member && it.call.operation.op === "put" && it.to < from;
      return calls.filter((it) => isProof(it) && revisionOf(it) > 0 && revisionOf(it) < revision).at(-provingPuts);
    });
    const from = Math.min(to, ...proofs.map((proof) => proof?.from ?? 0));
    const end = Math.max(to, calls.find(({ call }) => call.id === violation.losses?.lastCall)?.to ?? 0);
    this.violation = violation;
    this.hasCalls = observers.length > 0;
    this.rightBelowRevision = this.hasCalls ? Math.min(...proofs.map(revisionOf)) : 0;
    this.highestRevision = calls.reduce((highest, it) => Math.max(highest, it.to <= end ? revisionOf(it) : 0), 0);
    this.#calls = calls;
    this.#span = { from, to: end };

    const crashes = crashesIn(history.slice(0, to));
    // One process that acknowledges one revision twice is wrong, whatever happened before.
    const isOneMember =
      violation.rule === "revision-claimed-twice" && new Set(own.map(({ call }) => call.member)).size === 1;
    const crashesFrom = isOneMember ? Math.min(...own.map((call) => call.from)) : from;
    const recent = crashes.filter(({ position }) => position >= crashesFrom);
    this.crashes = recent.length === 0 && dataRules.includes(violation.rule) ? crashes.slice(-1) : recent;
    this.splitWrite = splitWriteOf(calls, { from, to });
  }

  /** If both a crash and a write can explain the violation, it names both. Else the excuse of one would hide the other. */
  get mechanism(): string | undefined {
    return [crashTextOf(this.crashes), this.splitWrite].filter((it) => it !== undefined).join(" and ") || undefined;
  }

  get circumstance(): string {
    const { rule, calls, expected } = this.violation;
    const last = this.#calls.findLast(({ call }) => calls.includes(call.id));
    const subject = rule === "wrong-answer" ? last?.call.operation.op : undefined;
    const wanted = expected && `(expected ${withoutValues(expected.replace(/".*/s, "a key"))})`;
    return [subject && `to a ${subject}`, this.mechanism ?? wanted].filter(Boolean).join(" ");
  }

  /** Whether these calls span a moment of this part. @param lasts the part has no end */
  meets(ids: readonly number[], lasts: boolean): boolean {
    const calls = this.#calls.filter(({ call }) => ids.includes(call.id));
    return calls.some(({ to }) => to >= this.#span.from) && (lasts || calls.some(({ from }) => from <= this.#span.to));
  }
}

/** The end of the cause of a wrong watch. */
export interface WatchCircumstance {
  readonly circumstance: string;
  /** The event of the store that the circumstance names, if it names one. */
  readonly watchTrigger?: "snapshot" | "compactedDelete";
}

/** What the history shows about the first violation of one watch. */
export function watchCircumstanceOf({ history, plan, situations }: FailedRun, violation: Violation): WatchCircumstance {
  const { rule, revision, missed, watches } = violation;
  const none = { circumstance: "" };
  const snapshot: WatchCircumstance =
    (situations?.snapshotInstalled ?? 0) > 0 ? { circumstance: "after a snapshot", watchTrigger: "snapshot" } : none;
  if (missed === undefined) return /^watch-(?:before-start|repeat|order)$/.test(rule) ? snapshot : none;
  if (missed.beforeProgress) return { circumstance: "before a progress notification" };
  const opened = history.findIndex((event) => event.type === "watchOpen" && watches.includes(event.watch));
  const compacted = history.findIndex(
    (event) => event.type === "call" && event.operation.op === "compact" && event.operation.revision === revision,
  );
  if (compacted >= 0 && missed.type === "delete") {
    const hasCrashed = crashesIn(history.slice(compacted, opened)).length > 0;
    const circumstance = `of a delete at the compaction revision${hasCrashed ? " after a crash" : ""}`;
    return { circumstance, watchTrigger: "compactedDelete" };
  }
  const open = history[opened];
  const watchers = plan !== undefined && "watches" in plan ? plan.watches : [];
  const planned = watchers.find(({ client }) => open?.type === "watchOpen" && client === open.client);
  return planned !== undefined && planned.slowByMs + (planned.stallMs ?? 0) > 0
    ? { circumstance: "of a slow watcher" }
    : snapshot;
}

function callsOf(history: readonly HistoryEvent[]): Call[] {
  const calls = new Map<number, Call>();
  for (const [position, event] of history.entries()) {
    if (event.type === "call") calls.set(event.id, { call: event, from: position, to: history.length });
    else if (event.type === "return") Object.assign(calls.get(event.id) ?? {}, { returned: event, to: position });
  }
  return [...calls.values()];
}

const revisionOf = (call: Call | undefined): number => (call?.returned?.outcome === "ok" ? call.returned.revision : 0);

/** Each member decides for itself whether such a write fails. If they disagree, their revisions differ from then on. */
function splitWriteOf(calls: readonly Call[], { from, to }: { readonly from: number; readonly to: number }) {
  const compactions = calls.filter(({ call }) => call.operation.op === "compact");
  for (const { call, returned, ...at } of calls) {
    if (at.to < from || at.from > to || returned === undefined || returned.outcome === "ok") continue;
    const inner = operationsIn(call.operation);
    if (!inner.some(({ op }) => op === "put" || op === "deleteRange")) continue;
    if (returned.error === refusals.permissionDenied.text) return deniedWrite;
    const oldest = Math.min(...inner.flatMap((it) => (it.op === "range" && it.revision ? it.revision : [])));
    const removes = ({ call: { operation }, from: calledAt }: Call): boolean =>
      operation.op === "compact" && operation.revision > oldest && calledAt < at.to;
    if (compactions.some(removes)) return compactedRead;
  }
  return undefined;
}

/** The operation itself, or those in both branches of a transaction. */
export const operationsIn = (operation: Operation): readonly Operation[] =>
  operation.op === "txn" ? [...operation.success, ...operation.failure].flatMap(operationsIn) : [operation];
