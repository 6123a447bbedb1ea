/*
 * Generates the transactions of one plan. They share a few keys, so that they conflict. A key is replaced after some
 * appends, which keeps reads short. It also tests the creation of a row, which databases treat differently from an update.
 *
 * Some transactions pause. If all are equally fast, one rarely outlasts two others that follow each other.
 */
import type { Random } from "../../../core/index.ts";
import { between, oneOf, withProbability } from "../../random-values.ts";
import type { Slot } from "../workload.ts";
import type { TransactionStep } from "./calls.ts";

export function stepPlanner(random: Random): (slot: Slot) => TransactionStep[] {
  const appendsMax = oneOf(random, [3, 3, 6, 24]);
  const stepsMax = oneOf(random, [2, 3, 4, 6]);
  const active = Array.from({ length: oneOf(random, [2, 3, 5]) }, (_, number) => ({ number, appends: 0 }));
  const slowPercent = oneOf(random, [25, 50]);
  let nextKey = active.length;
  const stepOf = (item: string | undefined): TransactionStep => {
    const place = random.below(active.length);
    const { number, appends } = active[place] ?? { number: 0, appends: 0 };
    if (item === undefined) return { op: "read", key: `t${number}` };
    active[place] = appends + 1 < appendsMax ? { number, appends: appends + 1 } : { number: nextKey++, appends: 0 };
    return { op: "append", key: `t${number}`, item };
  };
  return ({ id, isRead, large }) => {
    const length = between(random, { min: 2, max: stepsMax });
    // A slot of a write must write, because it may have to prove progress.
    const writesAt = random.below(length);
    const pausesAt = withProbability(random, slowPercent) ? between(random, { min: 1, max: length - 1 }) : undefined;
    const shared = large?.ownKey === undefined ? large?.item : undefined;
    const itemAt = (at: number): string => (at === writesAt && shared !== undefined ? shared : `${id}${"abcdef"[at]}`);
    const steps = Array.from({ length }, (_, at) => ({
      ...stepOf(!isRead && (at === writesAt || withProbability(random, 25)) ? itemAt(at) : undefined),
      ...(at === pausesAt && { waitMs: oneOf(random, [5, 10, 20]) }),
    }));
    return large?.ownKey === undefined ? steps : [...steps, { op: "append", key: large.ownKey, item: large.item }];
  };
}
