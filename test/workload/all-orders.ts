/*
 * Decides a level of isolation by trying every order of commits. It knows no dependencies: it runs the transactions.
 */
import type { IsolationLevel } from "../../scenarios/workload/transactions/isolation/levels.ts";
import type { Event, Step } from "./database.ts";

export interface Transaction {
  readonly steps: readonly Step[];
  readonly outcome: Event["type"];
  readonly call: number;
  readonly ret: number;
}

type State = ReadonlyMap<number, readonly number[]>;

export const transactionsOf = (events: readonly Event[]): Transaction[] =>
  events.flatMap(({ type, value, process }, ret) => {
    const call = events.findLastIndex((event, at) => at < ret && event.process === process);
    return type === "invoke"
      ? []
      : { steps: value, outcome: type, call, ret: type === "ok" ? ret : Number.POSITIVE_INFINITY };
  });

/** @param shown how many of a list's last items a read must match; 1 for registers */
export function someOrderMeets(level: IsolationLevel, all: readonly Transaction[], shown = Infinity): boolean {
  const search = (left: readonly Transaction[], states: readonly State[], now: State): boolean =>
    left.every(({ outcome }) => outcome !== "ok") ||
    left.some((next) => {
      if (level === "strict-serializable" && left.some(({ ret }) => ret < next.call)) return false;
      const after = new Map(now);
      for (const [name, key, item] of next.steps)
        if (name === "append") after.set(key, [...(after.get(key) ?? []), item]);
      return (
        mayCommit(level, next, states, now, shown) &&
        search(
          left.filter((other) => other !== next),
          [...states, after],
          after,
        )
      );
    });
  return search(
    all.filter(({ outcome }) => outcome !== "fail"),
    [new Map()],
    new Map(),
  );
}

/** @param states those after each earlier commit; the last is `now` */
function mayCommit(
  level: IsolationLevel,
  { steps, outcome }: Transaction,
  states: readonly State[],
  now: State,
  shown: number,
): boolean {
  const readsFrom = (visible: readonly State[]): boolean =>
    steps.every(([name, key, items], at) => {
      if (name === "append" || outcome !== "ok") return true;
      const own = steps.slice(0, at).flatMap((step) => (step[0] === "append" && step[1] === key ? step[2] : []));
      return (own.length > 0 ? [now] : visible).some(
        (state) => `${[...(state.get(key) ?? []), ...own].slice(-shown)}` === `${items?.slice(-shown)}`,
      );
    });
  if (level === "read-committed") return readsFrom(states);
  const isUnchanged = (snapshot: State) =>
    steps.every(([name, key]) => name === "r" || snapshot.get(key) === now.get(key));
  return (level === "snapshot-isolation" ? states : [now]).some(
    (snapshot) => isUnchanged(snapshot) && readsFrom([snapshot]),
  );
}
