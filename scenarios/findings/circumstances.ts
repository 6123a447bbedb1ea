/*
 * The evidence that a history gives for the mechanism of a violation, in a few fixed words. It tells bugs apart that break
 * the same rule. An event counts only if it can explain that violation, and not because it occurs somewhere in the run.
 */

import { refusals } from "../../core/index.ts";
import type { Violation } from "../check/verdict.ts";
import type { CallEvent, FaultEvent, HistoryEvent, Operation, ReturnEvent } from "../history/history.ts";
import type { Plan } from "../plan/plan.ts";
import type { StepPlan } from "../plan/step-plan.ts";
import type { RunResult } from "../run.ts";

export type FailedRun = Pick<RunResult, "history" | "situations"> & {
  /** Absent: no watcher is known to be slow. */
  readonly plan?: Pick<Plan, "watches"> | StepPlan | undefined;
};

/** Removes the paths, keys, names and numbers in which two messages of the same kind differ. */
export const withoutValues = (text: string): string =>
  text
    .replace(/\S*\/\S+/g, "PATH")
    .replace(/\b\w*\d\w*\b/g, "N")
    .replace(/\s+/g, " ");

/** A call with the positions of its events. Without an answer, it ends with the history. */
interface Call {
  readonly call: CallEvent;
  readonly from: number;
  returned?: ReturnEvent;
  to: number;
}

export const compactedRead = "after a writing transaction that read a compacted revision";
export const deniedWrite = "after a write that a member denied";

/** Damaged data shows only when it is read, which can be long after the crash that damaged it. */
const dataRules = ["wrong-answer", "no-order", "lost-write", "replica-hash"];
/** A member with wrong revisions can acknowledge a put without a contradiction, but hardly so many in a row. */
const provingPuts = 3;

/** The part of a history in which the store went wrong: from the last right puts of the members involved to the violation. */
export class StoreOnset {
  /** Revisions below this were written before. */
  readonly rightBelowRevision: number;
  readonly circumstance: string;
  /** A crash or a write can explain the violation. */
  readonly hasMechanism: boolean;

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
    const isOfData = dataRules.includes(violation.rule);
    this.rightBelowRevision = isOfData || proofs.length === 0 ? 0 : Math.min(...proofs.map(revisionOf));

    const crashes = crashesIn(history.slice(0, to));
    const isSole = history.some((event) => event.type === "meta" && event.members.length === 1);
    // One process that acknowledges one revision twice is wrong, whatever happened before.
    const isOneMember =
      violation.rule === "revision-claimed-twice" && new Set(own.map(({ call }) => call.member)).size === 1;
    const crashesFrom = isOneMember ? Math.min(...own.map((call) => call.from)) : from;
    const mechanism =
      splitWriteOf(calls, { from, to }) ??
      crashTextOf(
        crashes.filter(({ position }) => position >= crashesFrom),
        isSole,
      ) ??
      crashTextOf(isOfData ? crashes.slice(-1) : [], isSole);
    this.hasMechanism = mechanism !== undefined;
    const subject = violation.rule === "wrong-answer" ? own.at(-1)?.call.operation.op : undefined;
    const expected = violation.expected && `(expected ${withoutValues(violation.expected.replace(/".*/s, "a key"))})`;
    this.circumstance = [subject && `to a ${subject}`, mechanism ?? expected].filter(Boolean).join(" ");
  }
}

/** What the history shows about the first violation of one watch. */
export function watchCircumstanceOf({ history, plan, situations }: FailedRun, violation: Violation): string {
  const { rule, revision, missed, watches } = violation;
  const afterSnapshot = (situations?.snapshotInstalled ?? 0) > 0 ? "after a snapshot" : "";
  if (missed === undefined) return /^watch-(?:before-start|repeat|order)$/.test(rule) ? afterSnapshot : "";
  if (missed.beforeProgress) return "before a progress notification";
  const opened = history.findIndex((event) => event.type === "watchOpen" && watches.includes(event.watch));
  const compacted = history.findIndex(
    (event) => event.type === "call" && event.operation.op === "compact" && event.operation.revision === revision,
  );
  if (compacted >= 0 && missed.type === "delete") {
    const hasCrashed = crashesIn(history.slice(compacted, opened)).length > 0;
    return `of a delete at the compaction revision${hasCrashed ? " after a crash" : ""}`;
  }
  const open = history[opened];
  const watchers = plan !== undefined && "watches" in plan ? plan.watches : [];
  const planned = watchers.find(({ client }) => open?.type === "watchOpen" && client === open.client);
  return planned !== undefined && planned.slowByMs + (planned.stallMs ?? 0) > 0 ? "of a slow watcher" : afterSnapshot;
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

interface Crash {
  readonly position: number;
  readonly powerLoss?: true | undefined;
  readonly followsDefragment?: boolean;
  readonly interruptsCompaction?: boolean;
}

function crashTextOf(crashes: readonly Crash[], isSole: boolean): string | undefined {
  if (crashes.length === 0) return undefined;
  if (crashes.some((crash) => crash.followsDefragment)) return "after a crash that followed a defragmentation";
  if (crashes.some((crash) => crash.interruptsCompaction)) return "after a crash during a compaction";
  const kind = crashes.some((crash) => crash.powerLoss) ? "power loss" : "crash";
  return `after a ${kind} of ${isSole ? "the only member" : "one of several members"}`;
}

/** A member commits its backend several times within this time, so a later crash is unrelated to the defragmentation. */
const afterDefragmentMs = 500;
/** No member restarts and defragments within this time. */
const sameMomentMs = 5;

/** A history records a defragmentation when its call ends. So one that a crash interrupts can follow that crash. */
const isDefragmentEndedBy = (crash: FaultEvent | undefined, { fault, result, atMs }: FaultEvent): boolean =>
  crash !== undefined && fault === "defragment" && result === "done" && atMs - crash.atMs < sameMomentMs;

function crashesIn(history: readonly HistoryEvent[]): Crash[] {
  const crashes: Crash[] = [];
  let previous: FaultEvent | undefined;
  /** The last compaction, until it is answered. Its connection can fail before the crash is recorded. */
  let compaction: number | undefined;
  for (const [position, event] of history.entries()) {
    if (event.type === "call" && event.operation.op === "compact") compaction ??= event.id;
    else if (event.type === "return" && event.id === compaction && event.outcome !== "unknown") compaction = undefined;
    if (event.type === "life" && event.byItself) crashes.push({ position });
    if (event.type !== "fault") continue;
    // A defragmentation that the crash interrupts is recorded as skipped, so it counts whatever its result.
    if (event.result === "done" && (event.fault === "kill" || event.fault === "killAll")) {
      const followsDefragment = previous?.fault === "defragment" && event.atMs - previous.atMs < afterDefragmentMs;
      const { powerLoss } = event;
      crashes.push({ position, powerLoss, followsDefragment, interruptsCompaction: compaction !== undefined });
      compaction = undefined;
    }
    const last = crashes.at(-1);
    if (last !== undefined && history[last.position] === previous && isDefragmentEndedBy(previous, event)) {
      crashes[crashes.length - 1] = { ...last, followsDefragment: true };
    }
    previous = event;
  }
  return crashes;
}
