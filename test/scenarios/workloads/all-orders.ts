/*
 * Decides a level of isolation by trying every order of commits. It knows no dependencies: it runs the transactions.
 */
import type { IsolationLevel } from "../../../scenarios/workloads/transactions/isolation/levels.ts";
import type { Event, Step } from "./database.ts";

export interface Transaction {
  readonly steps: readonly Step[];
  readonly outcome: Event["type"];
  readonly process: number;
  readonly call: number;
  readonly ret: number;
}

type State = ReadonlyMap<number, readonly number[]>;

export const transactionsOf = (events: readonly Event[]): Transaction[] =>
  events.flatMap(({ type, value, process }, ret) => {
    const call = events.findLastIndex((event, at) => at < ret && event.process === process);
    return type === "invoke"
      ? []
      : { steps: value, outcome: type, process, call, ret: type === "ok" ? ret : Number.POSITIVE_INFINITY };
  });

const mustPrecede = (level: IsolationLevel, a: Transaction, b: Transaction): boolean =>
  level.startsWith("str") && a.ret < b.call && (!level.includes("session") || a.process === b.process);

export function someOrderMeets(level: IsolationLevel, all: readonly Transaction[]): boolean {
  const search = (
    left: readonly Transaction[],
    done: readonly Transaction[],
    states: readonly State[],
    now: State,
  ): boolean =>
    left.every(({ outcome }) => outcome !== "ok") ||
    left.some((next) => {
      if (left.some((other) => mustPrecede(level, other, next))) return false;
      const after = new Map(now);
      for (const [name, key, item] of next.steps)
        if (name === "append") after.set(key, [...(after.get(key) ?? []), item]);
      const oldest = level.endsWith("read-committed")
        ? 0
        : 1 + done.findLastIndex((other) => mustPrecede(level, other, next));
      return (
        mayCommit(level, next, states.slice(oldest), now) &&
        search(
          left.filter((other) => other !== next),
          [...done, next],
          [...states, after],
          after,
        )
      );
    });
  return search(
    all.filter(({ outcome }) => outcome !== "fail"),
    [],
    [new Map()],
    new Map(),
  );
}

/** @param states those that the transaction may read; the last is `now` */
function mayCommit(
  level: IsolationLevel,
  { steps, outcome }: Transaction,
  states: readonly State[],
  now: State,
): boolean {
  const readsFrom = (visible: readonly State[]): boolean =>
    steps.every(([name, key, items], at) => {
      if (name === "append" || outcome !== "ok") return true;
      const own = steps.slice(0, at).flatMap((step) => (step[0] === "append" && step[1] === key ? step[2] : []));
      return (own.length > 0 ? [now] : visible).some(
        (state) => `${[...(state.get(key) ?? []), ...own]}` === `${items}`,
      );
    });
  if (level.endsWith("read-committed")) return readsFrom(states);
  const isUnchanged = (snapshot: State) =>
    steps.every(([name, key]) => name === "r" || snapshot.get(key) === now.get(key));
  return (level.endsWith("snapshot-isolation") ? states : [now]).some(
    (snapshot) => isUnchanged(snapshot) && readsFrom([snapshot]),
  );
}
