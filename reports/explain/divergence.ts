/*
 * Finds the first revision for which two members showed different changes, and the calls that can have written them. A
 * check often notices a divergence only some revisions later, in calls that have nothing to do with its cause.
 */

import type {
  HistoryEvent,
  HistoryKeyValue,
  Operation,
  OperationAnswer,
  WatchOpenEvent,
} from "../../scenarios/history/history.ts";
import { unreported } from "../../scenarios/history/operations.ts";
import { operationsIn } from "../../scenarios/verdict/signature/circumstances.ts";
import { quoteValue, valueBeside } from "../../scenarios/workloads/texts.ts";
import { type OperationPair, pairOperations } from "./history/pairs.ts";

/** A change that one member showed for a revision. */
export interface Sighting {
  readonly member: string;
  readonly revision: number;
  readonly key: string;
  /** Undefined: the key was deleted. */
  readonly value: string | undefined;
  /** Of a put. Absent: the source does not show one. */
  readonly lease?: string | undefined;
  readonly atMs: number;
  /** The watch or the call whose reply showed it. */
  readonly source: { readonly watch: number } | OperationPair;
  /** All changes that the revision has within some keys. Absent: the source shows only this change. */
  readonly whole?: WholeRevision;
}

/** A put is the only change of its revision. A watch receives all changes of a revision that it has asked for. */
interface WholeRevision {
  readonly scope: Pick<WatchOpenEvent, "key" | "rangeEnd" | "noPut" | "noDelete">;
  readonly keys: ReadonlySet<string>;
}

const allChanges = { key: "\0", rangeEnd: "\0", noPut: false, noDelete: false };

export interface Divergence {
  readonly revision: number;
  readonly sightings: readonly [Sighting, Sighting];
  /** The calls that can have made one of the two changes. Those that were not acknowledged come first. */
  readonly writers: readonly OperationPair[];
  /** One of the changes is the end of this lease. Then `writers` has only the call that revoked it, if there is one. */
  readonly endedLease?: string;
}

const writersMax = 4;

/** Undefined if all members agree, as far as their clients saw. */
export function divergenceOf(history: readonly HistoryEvent[]): Divergence | undefined {
  const pairs = pairOperations(history);
  const seen = new Map<number, Map<string, Sighting>>();
  let first: readonly [Sighting, Sighting] | undefined;
  for (const sighting of sightingsOf(history, pairs)) {
    const { member, revision, key, whole } = sighting;
    if (revision === unreported || (first !== undefined && revision >= first[0].revision)) continue;
    const others = seen.get(revision) ?? new Map<string, Sighting>();
    const id = `${member} ${key} ${whole && scopeText(whole)}`;
    if (others.has(id)) continue;
    const other = [...others.values()].find((earlier) => contradict(earlier, sighting));
    if (other !== undefined) first = [other, sighting];
    // A revision can delete thousands of keys, and a few of them are enough to compare it.
    else if (others.size < sightingsOfRevisionMax) seen.set(revision, others.set(id, sighting));
  }
  if (first === undefined) return undefined;
  const { revision } = first[0];
  const endedLease = first.map((sighting) => leaseEndedBy(sighting, history, pairs)).find((it) => it !== undefined);
  if (endedLease === undefined) return { revision, sightings: first, writers: writersOf(first, pairs) };
  // The other change is only the next write, which got this revision at a member that lacks the delete.
  const revokes = pairs.filter(
    ({ call: { operation } }) => operation.op === "leaseRevoke" && operation.lease === endedLease,
  );
  return { revision, sightings: first, writers: revokes.slice(0, 1), endedLease };
}

const scopeText = ({ scope }: WholeRevision): string => [scope.key, scope.rangeEnd, scope.noPut, scope.noDelete].join();

/** The lease of a deleted key, unless a call can have deleted the key since it was put. */
function leaseEndedBy(
  change: Sighting,
  history: readonly HistoryEvent[],
  pairs: readonly OperationPair[],
): string | undefined {
  if (change.value !== undefined) return undefined;
  const earlier = [...sightingsOf(history, pairs)].filter(
    ({ key, revision }) => key === change.key && revision < change.revision,
  );
  const last = earlier.reduce((highest, { revision }) => Math.max(highest, revision), 0);
  const lease = earlier.find((it) => it.revision === last && it.lease !== undefined)?.lease;
  const canHaveDeleted = ({ call, returned }: OperationPair): boolean =>
    call.atMs <= change.atMs &&
    canWrite(call.operation, change) &&
    (returned?.outcome !== "ok" || Math.abs(returned.revision - change.revision) <= 1);
  return lease === undefined || lease === "0" || lease === "" || pairs.some(canHaveDeleted) ? undefined : lease;
}

const sightingsOfRevisionMax = 64;

const contradict = (a: Sighting, b: Sighting): boolean =>
  a.member !== b.member && (a.key === b.key ? a.value !== b.value : lacks(a, b) || lacks(b, a));

const lacks = ({ whole }: Sighting, { key, value }: Sighting): boolean =>
  whole !== undefined &&
  !whole.keys.has(key) &&
  contains(whole.scope, key) &&
  !(value === undefined ? whole.scope.noDelete : whole.scope.noPut);

const contains = ({ key: first, rangeEnd }: Pick<WatchOpenEvent, "key" | "rangeEnd">, key: string): boolean =>
  rangeEnd === undefined ? first === key : first <= key && (rangeEnd === "\0" || key < rangeEnd);

function* sightingsOf(history: readonly HistoryEvent[], pairs: readonly OperationPair[]): Generator<Sighting> {
  const watched = new Map<number, WatchOpenEvent>();
  const pairsById = new Map(pairs.map((pair) => [pair.call.id, pair]));
  for (const event of history) {
    if (event.type === "watchOpen") watched.set(event.watch, event);
    else if (event.type === "watchReply") {
      const { watch, atMs } = event;
      const scope = watched.get(watch);
      const place = { member: scope?.member ?? "", atMs, source: { watch } };
      for (const [revision, events] of Map.groupBy(event.events, ({ kv }) => kv.modRevision)) {
        const whole = scope && { whole: { scope, keys: new Set(events.map(({ kv }) => kv.key)) } };
        for (const { type, kv } of events) {
          yield {
            ...place,
            ...whole,
            revision,
            key: kv.key,
            value: type === "put" ? kv.value : undefined,
            lease: kv.lease,
          };
        }
      }
    } else if (event.type === "return" && event.outcome === "ok") {
      const source = pairsById.get(event.id);
      if (source === undefined) continue;
      const { member, operation } = source.call;
      const place = { member, atMs: event.atMs, source };
      if (operation.op === "put" && !operation.ignoreValue) {
        const { key, value, lease } = operation;
        yield {
          ...place,
          revision: event.revision,
          key,
          value,
          lease,
          whole: { scope: allChanges, keys: new Set([key]) },
        };
      }
      for (const { modRevision, key, value, lease } of keysShown(operation, event.answer, event.revision)) {
        yield { ...place, revision: modRevision, key, value, lease };
      }
    }
  }
}

type ShownKey = Pick<HistoryKeyValue, "modRevision" | "key" | "value"> & { readonly lease?: string };

/** The keys that a call has read, and those that a transaction has put. */
function keysShown(operation: Operation, answer: OperationAnswer, revision: number): readonly ShownKey[] {
  if (operation.op === "range" && answer.op === "range") return operation.keysOnly ? [] : answer.kvs;
  if (operation.op !== "txn" || answer.op !== "txn") return [];
  return operation[answer.succeeded ? "success" : "failure"].flatMap((inner, position) => {
    if (inner.op === "put") return inner.ignoreValue ? [] : { ...inner, modRevision: revision };
    const response = answer.responses[position];
    return response === undefined ? [] : keysShown(inner, response, revision);
  });
}

/** A refused call counts too: one member may have applied what another one refused. */
function writersOf(sightings: readonly Sighting[], pairs: readonly OperationPair[]): OperationPair[] {
  const writers = sightings.flatMap((sighting) => {
    const all = pairs.filter(({ call }) => call.atMs <= sighting.atMs && canWrite(call.operation, sighting));
    const exact = all.filter(({ returned }) => returned?.outcome === "ok" && returned.revision === sighting.revision);
    return (exact.length > 0 ? exact : all).slice(-writersMax / 2);
  });
  const isAcknowledged = ({ returned }: OperationPair): number => (returned?.outcome === "ok" ? 1 : 0);
  return [...new Set(writers)].sort((a, b) => isAcknowledged(a) - isAcknowledged(b));
}

function canWrite(operation: Operation, change: Sighting): boolean {
  const { key, value } = change;
  if (operation.op === "txn")
    return [...operation.success, ...operation.failure].some((inner) => canWrite(inner, change));
  if (operation.op === "put") return operation.key === key && operation.value === value;
  return operation.op === "deleteRange" && value === undefined && contains(operation, key);
}

/** `put "a" = "1"` or `delete "a"`. */
export const changeText = ({ key, value }: Sighting, other?: Sighting): string =>
  value === undefined
    ? `delete ${quoteValue(key)}`
    : `put ${quoteValue(key)} = ${valueBeside(value, other?.value ?? value)}`;

/** Where the members begin to differ, and which calls can be the reason. */
export function divergenceText({ revision, sightings, writers, endedLease }: Divergence): string {
  const changes = sightings
    .map((sighting, at) => `${sighting.member} shows ${changeText(sighting, sightings[at === 0 ? 1 : 0])}`)
    .join(", but ");
  const difference = `The members first differ at revision ${revision}: ${changes}.`;
  if (endedLease !== undefined) {
    const revoke = writers.map((writer) => `, which ${writerText(writer)} revokes`).join("");
    return `${difference} The delete is the end of lease ${endedLease}${revoke}.`;
  }
  const calls = writers.length === 0 ? "No call" : writers.map(writerText).join(" or ").replace(/^c/, "C");
  return `${difference} ${calls} can have written it.`;
}

function writerText({ call, returned }: OperationPair): string {
  const outcome = { ok: [], failed: [`refused by ${call.member}`], unknown: ["with an unknown outcome"] };
  // Members that have compacted at different times can give it different outcomes.
  const readsPast = operationsIn(call.operation).some((it) => it.op === "range" && (it.revision ?? 0) > 0);
  const notes = [
    ...(readsPast ? ["a writing transaction that reads an old revision"] : []),
    ...outcome[returned?.outcome ?? "unknown"],
  ];
  return `call ${call.id}${notes.length === 0 ? "" : ` (${notes.join(", ")})`}`;
}
