/*
 * Generates a few transactions that have their keys to themselves, and an order for their steps.
 *
 * In a crowd, a transaction conflicts with many others. The database then aborts it for one of these conflicts, even if
 * it has overlooked another. Here each conflict counts, and an anomaly needs no other call of the run.
 *
 * Every anomaly between transactions is a cycle of conflicts. So the transactions form a ring, in which each shares one
 * key with the next. Bystanders add versions and readers to these keys. The transactions take turns: each runs until it
 * pauses or ends, because most bugs of concurrency need only one or two interruptions.
 *
 * Sources: Alglave and others, "Fences in Weak Memory Models" (2010), for tests made from cycles; Musuvathi and Qadeer,
 * "Iterative Context Bounding" (2007).
 */
import type { Random } from "../../../core/index.ts";
import { between, oneOf, withProbability } from "../../random-values.ts";
import type { Encounter } from "../workload.ts";
import type { TransactionRequest, TransactionStep } from "./calls.ts";
import type { IsolationLevel } from "./isolation/levels.ts";

interface Access {
  readonly op: TransactionStep["op"];
  /** Counts the keys of the encounter. */
  readonly key: number;
}

/** What two neighbours do with their key. Of two writers, a database mostly just aborts one. */
const conflicts = [
  ["read", "append"],
  ["read", "append"],
  ["append", "read"],
  ["append", "read"],
  ["append", "append"],
] as const;

/** The keys begin with `name`. */
export function encounterOf(random: Random, name: string, level: IsolationLevel): Encounter<TransactionRequest> {
  const keys = oneOf(random, [2, 2, 2, 3, 4]);
  const anyAccess = (): Access => ({ op: withProbability(random, 70) ? "append" : "read", key: random.below(keys) });
  const transactions = ringOf(random, keys);
  for (const accesses of transactions) if (withProbability(random, 15)) insert(random, accesses, anyAccess(), 0);
  for (let left = oneOf(random, [0, 1, 2, 2]); left > 0; left--) insert(random, transactions, [anyAccess()], 1);

  const turns = turnsOf(random, transactions);
  // A turn should outlast a transaction, whose speed is unknown. In a turn that is too short, the calls race.
  const turnMs = oneOf(random, [12, 25, 25, 50]);
  const calls = transactions.map((accesses, position) => {
    const waitMs = turnMs * (turns.lastIndexOf(position) - turns.indexOf(position));
    const pausesAt = waitMs > 0 ? between(random, { min: 1, max: accesses.length - 1 }) : undefined;
    const steps = accesses.map(({ op, key }, at): TransactionStep => {
      const step = { key: `${name}${"xyzw"[key]}`, ...(at === pausesAt && { waitMs }) };
      return op === "read" ? { op, ...step } : { op, ...step, item: `${position + 1}${"abc"[at]}` };
    });
    return { afterMs: turnMs * turns.indexOf(position), request: { op: "transact", level, steps } } as const;
  });
  return { calls, lengthMs: turnMs * turns.length };
}

/** Transaction n uses the keys n and n + 1, in any order. */
function ringOf(random: Random, size: number): Access[][] {
  const ring = Array.from({ length: size }, (): Access[] => []);
  for (const [key, accesses] of ring.entries()) {
    const [own, previous] = oneOf(random, conflicts);
    insert(random, accesses, { op: own, key }, 0);
    insert(random, ring.at(key - 1) ?? [], { op: previous, key }, 0);
  }
  return ring;
}

/** The position of the transaction that runs in each turn. The first always pauses, and often outlasts all others. */
function turnsOf(random: Random, transactions: readonly (readonly Access[])[]): number[] {
  const turns = [...transactions.keys()];
  for (const [position, { length }] of [...transactions.entries()].slice(1, -1)) {
    if (length > 1 && withProbability(random, 35)) insert(random, turns, position, turns.indexOf(position) + 2);
  }
  insert(random, turns, 0, withProbability(random, 50) ? turns.length : 2);
  return turns;
}

/** Inserts the item at a random position from `min` on. */
function insert<Item>(random: Random, items: Item[], item: Item, min: number): void {
  items.splice(between(random, { min, max: items.length }), 0, item);
}
