/*
 * Two situations in one run. The second begins when the program has recovered from the first, because a recovery may
 * fail only in the state that an earlier one has left.
 */
import type { Aim } from "./lessons.ts";
import { isSituationName, type SituationName, situationNames } from "./situations.ts";

export type PairName = `${SituationName}+${SituationName}`;

export function isPairName(name: string): name is PairName {
  const parts = name.split("+");
  return parts.length === 2 && parts.every(isSituationName);
}

export const nameOfAim = ({ situation, next }: Aim): SituationName | PairName =>
  next === undefined ? situation : `${situation}+${next.situation}`;

/** Each situation twice, and with each other in both orders. The first n² pairs are those of the first n situations. */
export function pairsOf(aims: readonly Aim[]): Aim[] {
  const ordered = situationNames.flatMap((name) => aims.find(({ situation }) => situation === name) ?? []);
  // The program has finished its start before the first situation.
  const pairOf = (first: Aim, second: Aim): Aim => ({ ...first, next: { ...second, afterMs: 0 } });
  return ordered.flatMap((aim, position) => [
    ...ordered.slice(0, position).flatMap((other) => [pairOf(other, aim), pairOf(aim, other)]),
    pairOf(aim, aim),
  ]);
}
