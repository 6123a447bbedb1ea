/*
 * Histories of a correct store without revisions, as a drill records them: overlapping writes, compare-and-sets and reads,
 * some of them refused or unanswered, then a healing, and a final read of each key at each node.
 */
import {
  compareAndSet,
  compareAndSetAnswer,
  foreignAnswer,
  foreignCall,
  foreignFailure,
  foreignMeta,
  foundAnswer,
} from "../../../../scenarios/check/formats/foreign.ts";
import type { HistoryEvent, Operation, OperationAnswer } from "../../../../scenarios/history/history.ts";
import { unreported } from "../../../../scenarios/history/operations.ts";
import { HistoryRandom } from "../generate.ts";
import { Subject } from "./subject.ts";

const nodes = ["n1", "n2", "n3"];
const keys = ["a", "b", "c"];
const callsMax = 3;

/** One connection writes a key and reads it. Its reads lag, but never go back. */
export function monotonicRun(seed: number): Subject {
  const random = new HistoryRandom(seed);
  const events: HistoryEvent[] = [foreignMeta("store", unreported)];
  const values: (string | undefined)[] = [undefined];
  for (let id = 1, seen = 0; id <= 30; id++) {
    if (random.percent(50)) {
      values.push(`v${id}`);
      events.push(foreignCall(id, 1, { op: "put", key: "a", value: `v${id}` }), foreignAnswer(id, 1, { op: "put" }));
    } else {
      seen += random.below(values.length - seen);
      const read = { op: "range", key: "a", serializable: true, monotonic: true } as const;
      events.push(foreignCall(id, 1, read), foreignAnswer(id, 1, foundAnswer("a", values[seen])));
    }
  }
  return new Subject(`monotonic store ${seed}`, events);
}

/** @param hasStaleReads reads before the healing may return any of the last three values */
export function storeRun(seed: number, hasStaleReads: boolean): Subject {
  const random = new HistoryRandom(seed);
  const events: HistoryEvent[] = [foreignMeta("store", unreported)];
  const record = (event: HistoryEvent, member?: string): void => {
    events.push(Object.assign(event, { atMs: 10 * events.length }, member && { member }));
  };
  const values = new Map(keys.map((key): [string, (string | undefined)[]] => [key, [undefined]]));
  const valueAt = (key: string, lag = 0) => values.get(key)?.at(-1 - lag);
  const read = (key: string): Operation => ({ op: "range", key, ...(hasStaleReads && { serializable: true }) });
  let lastId = 0;

  /** Yields before the effect of the call, and before its return. */
  function* call(isHealed: boolean): Generator<void, void> {
    const [id, key, kind] = [++lastId, random.pick(keys), random.pick(["read", "read", "put", "swap"])];
    const [value, expected] = [`v${id}`, valueAt(key, random.pick([0, 0, 1]))];
    const write: Operation = kind === "put" ? { op: "put", key, value } : compareAndSet(key, expected, value);
    record(foreignCall(id, id, kind === "read" ? read(key) : write), random.pick(nodes));
    yield;
    const outcome = isHealed || random.percent(90) ? "ok" : random.pick(["failed", "unknown"] as const);
    const writes = kind === "put" || (kind === "swap" && valueAt(key) === expected);
    const found = foundAnswer(key, valueAt(key, hasStaleReads && !isHealed ? random.below(3) : 0));
    const answer: OperationAnswer =
      kind === "read" ? found : kind === "put" ? { op: "put" } : compareAndSetAnswer(writes);
    if (writes && (outcome === "ok" || (outcome === "unknown" && random.percent(50)))) values.get(key)?.push(value);
    yield;
    record(outcome === "ok" ? foreignAnswer(id, id, answer) : foreignFailure(id, id, outcome, "error"));
  }

  for (const [phase, count] of [
    ["safety", 60],
    ["liveness", 12],
  ] as const) {
    record({ type: "phase", atMs: 0, phase });
    const open = new Set<Generator<void, void>>();
    for (let left = count; left > 0 || open.size > 0;) {
      const begins = left > 0 && open.size < callsMax && (open.size === 0 || random.percent(30));
      const next = begins ? call(phase === "liveness") : random.pick([...open]);
      if (begins) left--;
      if (next.next().done) open.delete(next);
      else open.add(next);
    }
  }
  record({ type: "phase", atMs: 0, phase: "final" });
  for (const key of keys) {
    for (const node of nodes) {
      record(foreignCall(++lastId, lastId, read(key)), node);
      record(foreignAnswer(lastId, lastId, foundAnswer(key, valueAt(key))));
    }
  }
  return new Subject(`store ${seed}`, events);
}
