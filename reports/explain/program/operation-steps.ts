/*
 * Selects the operations that most likely explain the failure of a program. Shrinking cannot remove operations, because
 * the program makes them. The selection prefers the events that clients of etcd most often handle wrongly: compacted
 * watches, expired leases, unknown outcomes and broken streams.
 */

import { runBudget } from "../../../scenarios/check/check-run.ts";
import { CheckContext, defaultCheckOptions } from "../../../scenarios/check/context.ts";
import { connectionRefused, statusErrorOf } from "../../../scenarios/history/call-errors.ts";
import type { WatchOpenEvent } from "../../../scenarios/history/history.ts";
import { operationText, quoteBytes, returnText, watchText } from "../../../scenarios/history/operation-text.ts";
import { endOfProgram, operatorCaller } from "../../../scenarios/targets/client/program-failure.ts";
import type { Concern } from "../../../scenarios/targets/client/rules/concern.ts";
import type { RunResult, StoryStep } from "../../../scenarios/verdict/run-result.ts";
import { durationText } from "../../host/html.ts";
import { type OperationPair, pairOperations } from "../history/pairs.ts";
import { watchReplyText } from "../history/shown-history.ts";
import { effectText } from "../history/unknown-outcomes.ts";

/** A call that takes longer has waited for a fault. */
const slowMs = 500;
const answerLengthMax = 80;
const deliveriesMax = 3;
const abandonedCall = statusErrorOf("CANCELLED", endOfProgram);

/** Returns steps without repetition, the most telling first. */
export function operationSteps(run: RunResult, endedMs: number): StoryStep[] {
  const all = pairOperations(run.history);
  const evidence = run.checks.flatMap(({ violations }) => violations[0]?.calls ?? []);
  const own = all.filter(({ call }) => call.caller !== undefined && call.caller !== operatorCaller);
  const { compacted, broken } = watchSteps(run);
  const { entries } = new CheckContext(run.history, defaultCheckOptions, runBudget).log;
  const revisions = new Map(
    entries.flatMap((entry) => (entry?.op === undefined ? [] : [[entry.op.id, entry.revision]])),
  );
  const stepOf = (pair: OperationPair): StoryStep => callStep(pair, revisions.get(pair.call.id));
  const unknown = own.filter(({ call, returned }) => returned?.outcome === "unknown" && revisions.has(call.id));
  // The client may repeat the last such call, which then takes effect twice.
  const nextWrites = unknown.slice(-1).flatMap(({ call }) => {
    const later = own.filter((it) => it.call.caller === call.caller && it.call.atMs > call.atMs);
    return later.find((it) => it.call.operation.op === call.operation.op && revisions.has(it.call.id)) ?? [];
  });
  const deliveries = deliveriesOf(run, endedMs).slice(-deliveriesMax).reverse();
  const steps = [
    ...all.filter(({ call }) => evidence.includes(call.id)).map(stepOf),
    ...compacted.slice(-2),
    ...lateWatchSteps(run, own, entries, stepOf),
    ...expirySteps(run, own, entries, endedMs, stepOf),
    ...broken,
    ...deliveries
      .filter(({ isWithConfirmation }) => isWithConfirmation)
      .slice(0, 1)
      .map(({ step }) => step),
    ...[...troubledCalls(own, unknown), ...nextWrites, ...firstOfEach(own.toReversed(), ({ call }) => call.caller)].map(
      stepOf,
    ),
    ...deliveries.map(({ step }) => step),
    ...unknown.map(stepOf),
  ];
  return firstOfEach(steps, ({ atMs, text }) => `${atMs} ${text}`);
}

/** The calls and watches that show how an instance breaks a rule, and the expiry of its lease. */
export function concernSteps({ history }: RunResult, { calls, watches, expiry }: Concern): StoryStep[] {
  const ofCalls = pairOperations(history).filter(({ call }) => calls.includes(call.id));
  const ofWatches = history.flatMap((open): StoryStep[] => {
    if (open.type !== "watchOpen" || !watches.includes(open.watch)) return [];
    const { watch, caller } = open;
    const opened = { atMs: open.atMs, kind: "watch", text: `${caller}: ${watchText(open)}`, watch } as const;
    const end = history.find(
      (event) =>
        (event.type === "watchEnd" || (event.type === "watchReply" && event.canceled)) && event.watch === watch,
    );
    if (end?.type === "watchReply" && end.compactRevision > 0) {
      return [{ ...opened, text: `${opened.text} → canceled: compacted at revision ${end.compactRevision}` }];
    }
    if (end?.type !== "watchEnd" || end.byProgram) return [opened];
    return [opened, { ...opened, atMs: end.atMs, text: `${caller}: that watch ends: ${end.reason}` }];
  });
  const steps = [
    ...ofCalls.map((pair) => callStep(pair)),
    ...ofWatches,
    ...(expiry ? [{ ...expiry, kind: "lease" } as const] : []),
  ];
  return steps.map((step) => ({ ...step, isEvidence: true }));
}

/**
 * The slowest call of each client and kind that failed or waited. After an unknown outcome, also the next such call that
 * succeeded. A refused connection only repeats what the faults say.
 *
 * @param applied the calls that took effect although their outcome is unknown. The last of them come first
 */
function troubledCalls(pairs: readonly OperationPair[], applied: readonly OperationPair[]): OperationPair[] {
  const kindOf = ({ call }: OperationPair): string => `${call.caller} ${call.operation.op}`;
  const hasFailed = (pair: OperationPair): boolean =>
    pair.returned?.outcome !== "ok" && pair.returned?.error !== connectionRefused && !wasOpenAtEnd(pair);
  const troubled = pairs.filter((pair) => hasFailed(pair) || tookMs(pair) >= slowMs);
  troubled.sort((a, b) => tookMs(b) - tookMs(a));
  return firstOfEach(
    [...applied.toReversed(), ...troubled],
    (pair) => `${kindOf(pair)} ${pair.returned?.outcome}`,
  ).flatMap((pair) => {
    if (pair.returned?.outcome !== "unknown") return [pair];
    const later = pairs.slice(pairs.indexOf(pair));
    const retry = later.find((other) => kindOf(other) === kindOf(pair) && other.returned?.outcome === "ok");
    return retry === undefined ? [pair] : [pair, retry];
  });
}

const tookMs = ({ call, returned }: OperationPair): number => (returned?.atMs ?? call.atMs) - call.atMs;
const wasOpenAtEnd = ({ returned }: OperationPair): boolean =>
  returned === undefined || (returned.outcome === "unknown" && returned.error === abandonedCall);

/** @param revision the one that the call has written */
function callStep(pair: OperationPair, revision?: number): StoryStep {
  const { call, returned } = pair;
  // The evidence in the report has the whole of a long answer.
  const result = wasOpenAtEnd(pair) ? "no answer" : returnText(returned, answerLengthMax);
  const took = durationText(tookMs(pair));
  // The error of a client may end with a time of its own.
  const duration = returned?.outcome === "ok" || wasOpenAtEnd(pair) ? ` after ${took}` : ` (the call took ${took})`;
  const after = tookMs(pair) >= slowMs ? duration : "";
  const effect = revision === undefined || returned?.outcome === "ok" ? "" : `, ${effectText(revision)}`;
  const text = `${call.caller ?? "final read"}: ${operationText(call.operation)} → ${result}${after}${effect}`;
  return { atMs: call.atMs, kind: "call", text, call: call.id };
}

/** All compacted watches, and for each client the last established watch that broke. */
function watchSteps({ history }: RunResult): { readonly compacted: StoryStep[]; readonly broken: StoryStep[] } {
  const opens = new Map<number, WatchOpenEvent>();
  const established = new Set<number>();
  const compacted: StoryStep[] = [];
  const broken = new Map<string | undefined, StoryStep>();
  for (const event of history) {
    if (event.type === "watchOpen") opens.set(event.watch, event);
    if (event.type !== "watchReply" && event.type !== "watchEnd") continue;
    const { atMs, watch } = event;
    const open = opens.get(watch);
    if (open === undefined) continue;
    const step = (result: string): StoryStep => {
      return { atMs, kind: "watch", text: `${open.caller}: ${watchText(open)} → ${result}`, watch };
    };
    if (event.type === "watchEnd") {
      if (established.has(watch) && event.reason !== endOfProgram) broken.set(open.caller, step(event.reason));
    } else if (event.canceled) {
      established.delete(watch);
      if (event.compactRevision > 0) compacted.push(step(`canceled: compacted at revision ${event.compactRevision}`));
    } else established.add(watch);
  }
  return { compacted, broken: [...broken.values()] };
}

/** The events that the program has received. A listener that it adds after the confirmation misses those that came with it. */
function deliveriesOf({ history }: RunResult, endedMs: number) {
  const callers = new Map(history.filter((event) => event.type === "watchOpen").map((it) => [it.watch, it.caller]));
  const replies = history.filter((event) => event.type === "watchReply");
  const confirmedMs = new Map(replies.filter(({ created }) => created).map((it) => [it.watch, it.atMs]));
  return replies.flatMap((reply) => {
    const { atMs, watch, events } = reply;
    const caller = callers.get(watch);
    if (events.length === 0 || atMs > endedMs || caller === undefined || caller === operatorCaller) return [];
    const isWithConfirmation = confirmedMs.get(watch) === atMs;
    const how = isWithConfirmation ? ", together with the confirmation of its watch" : "";
    const step: StoryStep = { atMs, kind: "watch", text: `${caller} receives ${watchReplyText(reply)}${how}`, watch };
    return [{ step, isWithConfirmation }];
  });
}

type Entries = CheckContext["log"]["entries"];
type StepOf = (pair: OperationPair) => StoryStep;

/** The last watch without a revision that began after a change which its client had not read, with that read and that write. */
function lateWatchSteps(
  { history }: RunResult,
  pairs: readonly OperationPair[],
  entries: Entries,
  stepOf: StepOf,
): StoryStep[] {
  const opens = history.filter((event) => event.type === "watchOpen").filter(({ startRevision }) => !startRevision);
  const creations = history.filter((event) => event.type === "watchReply").filter(({ created }) => created);
  for (const open of opens.toReversed()) {
    const { watch, caller, key, rangeEnd } = open;
    const created = creations.find((reply) => reply.watch === watch);
    const read = pairs.findLast(
      ({ call, returned }) =>
        call.caller === caller &&
        call.operation.op === "range" &&
        returned?.outcome === "ok" &&
        returned.atMs <= open.atMs,
    );
    if (created === undefined || read?.returned?.outcome !== "ok") continue;
    const isWatched = (changed: string): boolean =>
      rangeEnd === undefined ? changed === key : key <= changed && (rangeEnd === "\0" || changed < rangeEnd);
    const { revision } = read.returned;
    const missed = entries
      .slice(revision + 1, created.revision + 1)
      .find((entry) => entry?.changes.some((it) => isWatched(it.key)));
    if (missed === undefined) continue;
    const text = `${caller}: ${watchText(open)} → begins after revision ${created.revision}, but its read had revision ${revision}`;
    const calls = pairs.filter((pair) => pair === read || pair.call.id === missed.op?.id);
    return [{ atMs: created.atMs, kind: "watch", text, watch }, ...calls.map(stepOf)];
  }
  return [];
}

/** The last expiry of a lease that a client could observe, with the previous and the next write of its first key. */
function expirySteps(
  { history }: RunResult,
  pairs: readonly OperationPair[],
  entries: Entries,
  endedMs: number,
  stepOf: StepOf,
): StoryStep[] {
  const replies = history.filter((event) => event.type === "watchReply" || event.type === "return");
  const seen = replies.flatMap((event) => ("revision" in event && event.atMs <= endedMs ? [event] : []));
  const newest = seen.reduce((revision, event) => Math.max(revision, event.revision), 0);
  const expiry = entries.slice(0, newest + 1).findLast((entry) => entry !== undefined && entry.op === undefined);
  const [change, ...others] = expiry?.changes ?? [];
  const first = seen.find(({ revision }) => revision >= (expiry?.revision ?? 0));
  if (expiry === undefined || change === undefined || first === undefined) return [];
  const next = entries.slice(expiry.revision + 1).find((entry) => entry?.changes.some(({ key }) => key === change.key));
  const ids = [entries[change.before?.modRevision ?? 0]?.op?.id, next?.op?.id];
  const writes = pairs.filter(({ call }) => ids.includes(call.id));
  // The history has no time for an expiry. It is shown before the first call or event that observed it.
  const atMs = pairs.find(({ returned }) => returned === first)?.call.atMs ?? first.atMs;
  const keys = `${quoteBytes(change.key)}${others.length === 0 ? "" : ` and ${others.length} more`}`;
  const text = `lease ${expiry.endedLease} has expired, which deleted ${keys} · revision ${expiry.revision}`;
  return [{ atMs, kind: "lease", text }, ...writes.map(stepOf)];
}

function firstOfEach<Item>(items: readonly Item[], keyOf: (item: Item) => unknown): Item[] {
  return [...Map.groupBy(items, keyOf)].map(([, [first]]) => first);
}
