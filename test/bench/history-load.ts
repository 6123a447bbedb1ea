/*
 * Generates large histories of a correct store from a seed, for benchmarks and tests of the checks.
 */

import type { IndependentKeys } from "../../scenarios/check/order/values/independent-keys.ts";
import { anyValue, changed, fits, type KeyValue, noChange } from "../../scenarios/check/order/values/key-operation.ts";
import { type DescribedOperation, valueText } from "../../scenarios/check/order/values/one-key.ts";
import type { HistoryEvent, HistoryKeyValue } from "../../scenarios/history/history.ts";
import { never } from "../../scenarios/history/operations.ts";
import { HistoryRandom } from "../scenarios/check/generate.ts";

export interface Workload {
  readonly operations: number;
  readonly clients: number;
  readonly keys: number;
  readonly unknownPermille: number;
  readonly watch: boolean;
  /** Whether answers carry revisions. */
  readonly revisions: boolean;
  /** Number of reads that return an overwritten value, spread over the history. */
  readonly staleReads: number;
}

/** Generates reads, puts, compare-and-sets and deletes. Each takes effect at its call and returns some time later. */
export function history(seed: number, load: Workload): HistoryEvent[] {
  const random = new HistoryRandom(seed);
  const events: HistoryEvent[] = [
    { type: "meta", format: 1, scenario: "", seed, world: "sim", target: "", members: [], startRevision: 1 },
  ];
  const watch: HistoryEvent[] = [];
  const state = new Map<string, HistoryKeyValue>();
  const old = new Map<string, HistoryKeyValue>();
  let revision = 1;
  let id = 0;
  const shown = (kv: HistoryKeyValue): HistoryKeyValue =>
    load.revisions ? kv : { ...kv, createRevision: -1, modRevision: -1, version: -1 };
  const write = (key: string, value: string | undefined): void => {
    revision++;
    const before = state.get(key);
    if (before !== undefined) old.set(key, before);
    const gone = { key, value: "", createRevision: 0, modRevision: revision, version: 0, lease: "0" };
    const put = {
      ...gone,
      value: value ?? "",
      createRevision: before?.createRevision ?? revision,
      version: (before?.version ?? 0) + 1,
    };
    if (value === undefined) state.delete(key);
    else state.set(key, put);
    if (load.watch)
      watch.push(reply(revision, value === undefined ? "delete" : "put", value === undefined ? gone : put));
  };
  const idleClients = Array.from({ length: load.clients }, (_, client) => client);
  const pending: { readonly event: HistoryEvent | undefined; readonly client: number }[] = [];
  let staleAt = load.staleReads > 0 ? Math.floor(load.operations / (load.staleReads + 1)) : load.operations;
  const staleEvery = staleAt;
  while (id < load.operations || pending.length > 0) {
    if (idleClients.length > 0 && id < load.operations && (pending.length === 0 || random.below(2) === 0)) {
      const client = idleClients.pop() as number;
      id++;
      const key = `k${random.below(load.keys)}`;
      const percent = random.below(100);
      const unknown = random.below(1_000) < load.unknownPermille;
      const applied = !unknown || random.percent(50);
      const current = state.get(key);
      const base = { id, client, atMs: id } as const;
      const back = { type: "return", ...base, outcome: "ok", raftTerm: 2 } as const;
      let answer: HistoryEvent | undefined;
      const header = (): number => (load.revisions ? revision : -1);
      if (percent < 50) {
        const stale = id > staleAt ? old.get(key) : undefined;
        if (stale !== undefined) staleAt += staleEvery;
        const kv = stale ?? current;
        events.push({ type: "call", ...base, member: "a", operation: { op: "range", key } });
        const kvs = kv === undefined ? [] : [shown(kv)];
        answer = { ...back, revision: header(), answer: { op: "range", kvs, count: kvs.length, more: false } };
      } else if (percent < 85) {
        events.push({ type: "call", ...base, member: "a", operation: { op: "put", key, value: `v${id}` } });
        if (applied) write(key, `v${id}`);
        answer = { ...back, revision: header(), answer: { op: "put" } };
      } else if (percent < 95) {
        const expected = random.percent(70) ? current?.value : "none";
        const compare =
          expected === undefined
            ? ({ target: "version", result: "equal", key, operand: 0 } as const)
            : ({ target: "value", result: "equal", key, operand: expected } as const);
        const put = { op: "put", key, value: `v${id}` } as const;
        const operation = { op: "txn", compares: [compare], success: [put], failure: [] } as const;
        events.push({ type: "call", ...base, member: "a", operation });
        const succeeded = expected === undefined ? current === undefined : current?.value === expected;
        if (applied && succeeded) write(key, `v${id}`);
        const responses = succeeded ? [{ op: "put" as const, revision: header() }] : [];
        answer = { ...back, revision: header(), answer: { op: "txn", succeeded, responses } };
      } else {
        events.push({ type: "call", ...base, member: "a", operation: { op: "deleteRange", key } });
        if (applied && current !== undefined) write(key, undefined);
        const deleted = current === undefined ? 0 : 1;
        answer = { ...back, revision: header(), answer: { op: "deleteRange", deleted } };
      }
      pending.push({ event: unknown ? undefined : answer, client });
    } else if (pending.length > 0) {
      const [done] = pending.splice(random.below(pending.length), 1);
      if (done?.event !== undefined) {
        events.push(done.event);
        idleClients.push(done.client);
      } else idleClients.push(load.clients + id);
    }
  }
  return load.watch ? [...events, watchOpen, ...watch] : events;
}

const watchOpen: HistoryEvent = {
  type: "watchOpen",
  watch: 1,
  client: -1,
  atMs: 0,
  member: "a",
  key: "\0",
  rangeEnd: "\0",
  startRevision: 1,
  prevKv: false,
  noPut: false,
  noDelete: false,
  progressNotify: false,
};

const reply = (revision: number, type: "put" | "delete", kv: HistoryKeyValue): HistoryEvent => ({
  type: "watchReply",
  watch: 1,
  atMs: 0,
  revision,
  created: false,
  canceled: false,
  compactRevision: 0,
  progress: false,
  events: [{ type, kv }],
});

export interface KeyWorkload {
  readonly operations: number;
  readonly clients: number;
  readonly keys: number;
  /** Registers have read, write and cas; texts have get, put and append. */
  readonly kind: "register" | "text";
  /** Number of different values that are written; 0: all values are unique. */
  readonly values: number;
  readonly unknownPermille: number;
  /** Number of reads that return an earlier or a later value. */
  readonly wrongReads: number;
}

interface RunningOperation {
  readonly position: number;
  readonly isLost: boolean;
  isApplied: boolean;
}

/**
 * Generates operations on independent keys without revisions, as Jepsen records them. Every client always has a call in
 * flight, and each operation takes effect at a random time between its call and its return.
 */
export function independentKeys(seed: number, load: KeyWorkload): GeneratedKeys {
  const random = new HistoryRandom(seed);
  const initial = load.kind === "text" ? "" : undefined;
  const state = new Map<string, KeyValue>();
  const past = new Map<string, KeyValue[]>();
  const operations: { -readonly [Field in keyof IndependentOperation]: IndependentOperation[Field] }[] = [];
  const running: (RunningOperation | undefined)[] = Array.from({ length: load.clients }, () => undefined);
  const wrongAt = new Set<number>();
  while (wrongAt.size < load.wrongReads) wrongAt.add(random.below(load.operations));
  let pending = 0;
  for (let time = 1; operations.length < load.operations || pending > 0; time++) {
    const client = random.below(load.clients);
    const current = running[client];
    if (current === undefined) {
      if (operations.length >= load.operations) continue;
      const key = `"k${random.below(load.keys)}"`;
      const written = String(load.values === 0 ? operations.length : random.below(load.values));
      const { before, change } = randomOperation(random, load.kind, written, state.get(key));
      const isLost = change.type !== "none" && random.below(1_000) < load.unknownPermille;
      running[client] = { position: operations.length, isLost, isApplied: false };
      operations.push({
        id: operations.length,
        text: `call ${operations.length}`,
        key,
        before,
        change,
        call: time,
        ret: never,
      });
      pending++;
      continue;
    }
    const operation = operations[current.position];
    if (operation === undefined || current.isApplied) {
      running[client] = undefined;
      pending--;
      if (!current.isLost && operation !== undefined) operation.ret = time;
      continue;
    }
    current.isApplied = true;
    if (current.isLost && random.percent(50)) continue;
    const value = state.has(operation.key) ? state.get(operation.key) : initial;
    if (operation.change.type === "none") {
      const isWrong = [...wrongAt].some((position) => position <= current.position);
      const values = past.get(operation.key) ?? [];
      const found = isWrong && values.length > 0 ? values[random.below(values.length)] : value;
      if (found !== value) wrongAt.delete([...wrongAt][0] as number);
      operation.before = { type: "is", value: found };
    } else if (fits(operation.before, value)) {
      state.set(operation.key, changed(operation.change, value));
      const values = past.get(operation.key);
      if (values === undefined) past.set(operation.key, [value]);
      else values.push(value);
    } else delete operations[current.position]; // a failed cas did not happen
  }
  return keysOf(
    initial,
    operations.filter((operation) => operation !== undefined),
  );
}

type IndependentOperation = DescribedOperation & { readonly key: string };
type GeneratedKeys = IndependentKeys & { readonly operations: readonly IndependentOperation[] };

/** Groups operations by their keys. */
export function keysOf(initial: KeyValue, operations: readonly IndependentOperation[]): GeneratedKeys {
  const keys = [...new Set(operations.map(({ key }) => key))].map((name) => {
    const own = operations.filter(({ key }) => key === name);
    return { name, size: own.length, operations: () => own };
  });
  return { initial, textOf: valueText, keys, operations };
}

function randomOperation(
  random: HistoryRandom,
  kind: KeyWorkload["kind"],
  written: string,
  current: KeyValue,
): Pick<IndependentOperation, "before" | "change"> {
  const percent = random.below(100);
  if (percent < 45) return { before: anyValue, change: noChange };
  if (kind === "text") {
    return {
      before: anyValue,
      change: percent < 50 ? { type: "set", value: written } : { type: "append", value: `${written} ` },
    };
  }
  const change = { type: "set", value: written } as const;
  return percent < 85 ? { before: anyValue, change } : { before: { type: "is", value: current }, change };
}
