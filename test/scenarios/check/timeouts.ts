/*
 * Generates histories of an overloaded store without a watch: most writes time out, take effect late or never, and only
 * a final read shows the keys.
 */

import { applyKv, emptyKvState } from "../../../scenarios/history/etcd-model/kv.ts";
import type { HistoryEvent, HistoryKeyValue, Operation } from "../../../scenarios/history/history.ts";
import { HistoryRandom } from "./generate.ts";

export interface Overload {
  readonly calls: number;
  readonly keys: number;
  /** Percentages of the calls. The others are puts. */
  readonly deletes: number;
  readonly gets: number;
  readonly txns: number;
}

export function overloaded(seed: number, load: Overload): HistoryEvent[] {
  const random = new HistoryRandom(seed);
  const events: HistoryEvent[] = [
    { type: "meta", format: 1, scenario: "", seed, world: "sim", target: "model", members: ["a"], startRevision: 1 },
  ];
  let state = emptyKvState(1);
  const waiting: { readonly id: number; readonly operation: Operation }[] = [];
  const call = (id: number, operation: Operation): void => {
    events.push({ type: "call", id, client: id, atMs: events.length, member: "a", operation });
    waiting.push({ id, operation });
  };
  const applyOne = (isAnswered: boolean): void => {
    for (const { id, operation } of waiting.splice(random.below(Math.min(3, waiting.length)), 1)) {
      const result = applyKv(state, operation);
      if (!result.ok || (!isAnswered && random.percent(15))) return;
      state = result.state;
      const reply = { outcome: "ok", revision: state.revision, raftTerm: 2, answer: result.answer } as const;
      if (isAnswered) events.push({ type: "return", id, client: id, atMs: events.length, ...reply });
    }
  };
  for (let id = 1; id <= load.calls; id++) {
    call(id, drawOperation(random, load, `v${id}`));
    while (waiting.length > random.below(16)) applyOne(random.percent(20));
  }
  while (waiting.length > 0) applyOne(random.percent(20));
  call(load.calls + 1, { op: "range", key: "\0", rangeEnd: "\0" });
  applyOne(true);
  return events;
}

function drawOperation(random: HistoryRandom, load: Overload, value: string): Operation {
  const key = `k${random.below(load.keys)}`;
  const draw = random.below(100);
  if (draw < load.deletes) return { op: "deleteRange", key };
  if (draw < load.deletes + load.gets) return { op: "range", key };
  if (draw >= load.deletes + load.gets + load.txns) return { op: "put", key, value };
  const compare = { target: "version", result: "greater", key, operand: random.below(3) } as const;
  return { op: "txn", compares: [compare], success: [{ op: "put", key, value }], failure: [] };
}

/** Changes one key-value of the final read. */
export function withFinalRow(
  events: readonly HistoryEvent[],
  change: (row: HistoryKeyValue) => HistoryKeyValue,
): HistoryEvent[] {
  const last = events.at(-1);
  if (last?.type !== "return" || last.outcome !== "ok" || last.answer.op !== "range") throw new Error("no final read");
  const kvs = last.answer.kvs.map((row, position) => (position === 0 ? change(row) : row));
  return [...events.slice(0, -1), { ...last, answer: { ...last.answer, kvs } }];
}
