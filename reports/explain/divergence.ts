/*
 * Finds the first revision for which two members showed different changes, and the calls that can have written them. A
 * check often notices a divergence only some revisions later, in calls that have nothing to do with its cause.
 */

import { operationsIn } from "../../scenarios/findings/circumstances.ts";
import type { HistoryEvent, HistoryKeyValue, Operation, OperationAnswer } from "../../scenarios/history/history.ts";
import { quoteBytes } from "../../scenarios/history/operation-text.ts";
import { unreported } from "../../scenarios/history/operations.ts";
import { type OperationPair, pairOperations } from "./history/pairs.ts";

/** A change that one member showed for a revision. */
export interface Sighting {
  readonly member: string;
  readonly revision: number;
  readonly key: string;
  /** Undefined: the key was deleted. */
  readonly value: string | undefined;
  readonly atMs: number;
  /** The watch or the call whose reply showed it. */
  readonly source: { readonly watch: number } | OperationPair;
  /** The revision has no other change. */
  readonly isWhole: boolean;
}

export interface Divergence {
  readonly revision: number;
  readonly sightings: readonly [Sighting, Sighting];
  /** The calls that can have made one of the two changes. Those that were not acknowledged come first. */
  readonly writers: readonly OperationPair[];
}

const writersMax = 4;

/** Undefined if all members agree, as far as their clients saw. */
export function divergenceOf(history: readonly HistoryEvent[]): Divergence | undefined {
  const pairs = pairOperations(history);
  const seen = new Map<number, Map<string, Sighting>>();
  let first: readonly [Sighting, Sighting] | undefined;
  for (const sighting of sightingsOf(history, pairs)) {
    const { member, revision, key, isWhole } = sighting;
    if (revision === unreported || (first !== undefined && revision >= first[0].revision)) continue;
    const others = seen.get(revision) ?? new Map<string, Sighting>();
    const id = `${member} ${isWhole} ${key}`;
    if (others.has(id)) continue;
    const other = [...others.values()].find((earlier) => contradict(earlier, sighting));
    if (other !== undefined) first = [other, sighting];
    // A revision can delete thousands of keys, and a few of them are enough to compare it.
    else if (others.size < sightingsOfRevisionMax) seen.set(revision, others.set(id, sighting));
  }
  return first && { revision: first[0].revision, sightings: first, writers: writersOf(first, pairs) };
}

const sightingsOfRevisionMax = 64;

const contradict = (a: Sighting, b: Sighting): boolean =>
  a.member !== b.member && (a.key === b.key ? a.value !== b.value : a.isWhole || b.isWhole);

function* sightingsOf(history: readonly HistoryEvent[], pairs: readonly OperationPair[]): Generator<Sighting> {
  const watched = new Map<number, string>();
  const pairsById = new Map(pairs.map((pair) => [pair.call.id, pair]));
  for (const event of history) {
    if (event.type === "watchOpen") watched.set(event.watch, event.member);
    else if (event.type === "watchReply") {
      const { watch, atMs } = event;
      const place = { member: watched.get(watch) ?? "", atMs, source: { watch }, isWhole: false };
      for (const { type, kv } of event.events) {
        yield { ...place, revision: kv.modRevision, key: kv.key, value: type === "put" ? kv.value : undefined };
      }
    } else if (event.type === "return" && event.outcome === "ok") {
      const source = pairsById.get(event.id);
      if (source === undefined) continue;
      const { member, operation } = source.call;
      const place = { member, atMs: event.atMs, source };
      if (operation.op === "put" && !operation.ignoreValue) {
        yield { ...place, revision: event.revision, key: operation.key, value: operation.value, isWhole: true };
      }
      for (const { modRevision, key, value } of keysShown(operation, event.answer, event.revision)) {
        yield { ...place, revision: modRevision, key, value, isWhole: false };
      }
    }
  }
}

type ShownKey = Pick<HistoryKeyValue, "modRevision" | "key" | "value">;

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
  if (operation.op !== "deleteRange" || value !== undefined) return false;
  const { rangeEnd } = operation;
  return rangeEnd === undefined ? operation.key === key : operation.key <= key && (rangeEnd === "\0" || key < rangeEnd);
}

/** `put "a" = "1"` or `delete "a"`. */
export const changeText = ({ key, value }: Sighting): string =>
  value === undefined ? `delete ${quoteBytes(key)}` : `put ${quoteBytes(key)} = ${quoteBytes(value)}`;

/** Where the members begin to differ, and which calls can be the reason. */
export function divergenceText({ revision, sightings, writers }: Divergence): string {
  const changes = sightings.map((sighting) => `${sighting.member} shows ${changeText(sighting)}`).join(", but ");
  const calls = writers.length === 0 ? "No call" : writers.map(writerText).join(" or ").replace(/^c/, "C");
  return `The members first differ at revision ${revision}: ${changes}. ${calls} can have written it.`;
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
