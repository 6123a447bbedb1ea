/*
 * Generates list-append histories of a database with several versions, as Jepsen's events.
 */
import { HistoryRandom } from "../check/generate.ts";

export type Step = readonly ["append", number, number] | readonly ["r", number, readonly number[] | null];

export interface Event {
  readonly process: number;
  readonly type: "invoke" | "ok" | "fail" | "info";
  readonly f: "txn";
  readonly value: readonly Step[];
}

export interface Database {
  readonly transactions: number;
  readonly clients: number;
  readonly keys: number;
  /** A key is replaced after this many appends. */
  readonly appendsMax: number;
  /** The percentage of reads that return an earlier version of their list. Without them, the database is strictly serializable. */
  readonly stalePercent: number;
  /** The percentage of transactions that read the state at their call, and abort if another has written their keys. */
  readonly snapshotPercent: number;
  /** The percentage of outcomes that are unknown or refusals. */
  readonly lostPercent: number;
}

export function* eventsOf(seed: number, database: Database): Generator<Event> {
  const random = new HistoryRandom(seed);
  const lists = new Map<number, readonly number[]>();
  const older = new Map<number, (readonly number[])[]>();
  const active = Array.from({ length: database.keys }, (_, key) => ({ key, appends: 0 }));
  let [nextKey, left] = [database.keys, database.transactions];
  const stepOf = (): Step => {
    const place = random.pick(active);
    if (random.percent(50)) return ["r", place.key, null];
    const step = ["append", place.key, ++place.appends] as const;
    if (place.appends === database.appendsMax) Object.assign(place, { key: nextKey++, appends: 0 });
    return step;
  };
  function* client(process: number): Generator<Event | undefined> {
    while (left-- > 0) {
      const steps = Array.from({ length: 1 + random.below(4) }, stepOf);
      const snapshot =
        random.percent(database.snapshotPercent) && new Map(steps.map(([, key]) => [key, lists.get(key) ?? []]));
      yield { process, type: "invoke", f: "txn", value: steps };
      const own = new Map<number, readonly number[]>();
      const value = steps.map((step): Step => {
        const [, key] = step;
        const items = own.get(key) ?? (snapshot || lists).get(key) ?? [];
        if (step[0] === "r")
          return [
            "r",
            key,
            random.percent(database.stalePercent) && !own.has(key)
              ? (older.get(key)?.at(-1 - random.below(2)) ?? [])
              : items,
          ];
        own.set(key, [...items, step[2]]);
        return step;
      });
      const conflicts =
        snapshot && [...own.keys()].some((key) => snapshot.get(key)?.length !== (lists.get(key)?.length ?? 0));
      const type = random.percent(database.lostPercent)
        ? random.pick(["info", "info", "fail"] as const)
        : conflicts
          ? "fail"
          : "ok";
      if (!conflicts && (type === "ok" || (type === "info" && random.percent(60)))) {
        for (const [key, items] of own) {
          older.set(key, [older.get(key)?.at(-1) ?? [], lists.get(key) ?? []]);
          lists.set(key, items);
        }
      }
      yield undefined;
      yield { process, type, f: "txn", value: type === "ok" ? value : steps };
    }
  }
  const open = Array.from({ length: database.clients }, (_, process) => client(process));
  while (open.length > 0) {
    const next = random.pick(open);
    const { done, value } = next.next();
    if (done) open.splice(open.indexOf(next), 1);
    else if (value !== undefined) yield value;
  }
}
