/*
 * Verifies an order of operations, independently of how it was found. An order proves linearizability only if
 *
 * - it contains every answered operation once and no refused one,
 * - no operation comes before one that had returned before it was called, and
 * - a replay gives exactly the recorded answers, including revisions.
 */
import { type CompactHistory, effects, never, type Op } from "../../history/operations.ts";
import { ReplayStore } from "./replay-store.ts";

/** ≥ 0: position in `ops`. −1 − i: the server ends the lease `expiries[i]`, whose keys are deleted in one revision. */
export interface Order {
  readonly entries: ArrayLike<number>;
  readonly expiries: readonly string[];
}

export interface OrderFault {
  readonly rule:
    | "missing"
    | "twice"
    | "never-called"
    | "real-time"
    | "seen-too-early"
    | "wrong-answer"
    | "wrong-revision";
  /** The operation that is wrong, and the one that it contradicts. */
  readonly op: Op | undefined;
  readonly other: Op | undefined;
  readonly revision: number;
  readonly expected: string;
  readonly actual: string;
}

/**
 * @param seenAt for each revision, the earliest position at which an observation (a watch, a serializable read, a
 * header) showed that it existed; beyond its end: never
 * @returns undefined if the order proves that the history is linearizable
 */
export function verifyOrder(history: CompactHistory, order: Order, seenAt: ArrayLike<number>): OrderFault | undefined {
  const { ops } = history;
  const store = new ReplayStore(history, { keepPast: history.readsPast, keepTrail: false });
  store.explaining = true;
  const placed = new Uint8Array(ops.length);
  let latest: Op | undefined;
  for (let position = 0; position < order.entries.length; position++) {
    const entry = order.entries[position] as number;
    const before = store.revision;
    if (entry < 0) {
      if (!store.expire(order.expiries[-1 - entry] ?? "")) return fault("wrong-answer", undefined, undefined, before);
    } else {
      const op = ops[entry];
      if (op === undefined || op.role !== "ordered" || op.outcome === "failed") {
        return fault("never-called", op, undefined, before);
      }
      if (placed[entry] === 1) return fault("twice", op, undefined, before);
      placed[entry] = 1;
      // No earlier operation in the order may have been called after this one returned.
      if (latest === undefined || op.call > latest.call) latest = op;
      if (latest.call > op.ret) return fault("real-time", op, latest, before);
      if (!store.run(op.step, op.answer)) {
        const { expected, actual } = store.mismatch ?? { expected: "", actual: "" };
        return fault("wrong-answer", op, undefined, before, expected, actual);
      }
      if (op.revision >= 0 && op.outcome === "ok" && op.revision !== store.revision) {
        const { revision } = store;
        return fault("wrong-revision", op, undefined, revision, `revision ${revision}`, `revision ${op.revision}`);
      }
    }
    if (store.revision !== before && latest !== undefined && (seenAt[store.revision] ?? never) < latest.call) {
      return fault("seen-too-early", latest, undefined, store.revision);
    }
  }
  const { effect } = history.columns;
  for (let index = 0; index < placed.length; index++) {
    const kind = effect[index] as number;
    if (placed[index] === 0 && kind >= effects.unchanged && kind <= effects.revoked) {
      return fault("missing", ops[index], undefined, store.revision);
    }
  }
  for (let revision = store.revision + 1; revision < seenAt.length; revision++) {
    if ((seenAt[revision] as number) < never) return fault("missing", undefined, undefined, revision);
  }
  return undefined;
}

function fault(
  rule: OrderFault["rule"],
  op: Op | undefined,
  other: Op | undefined,
  revision: number,
  expected = "",
  actual = "",
): OrderFault {
  return { rule, op, other, revision, expected, actual };
}
