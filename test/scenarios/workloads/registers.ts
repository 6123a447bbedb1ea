/*
 * Generates histories of transactions on registers, and decides small ones by running them in every order. Neither part
 * shares code with the check.
 */
import { HistoryRandom } from "../check/generate.ts";

type Step = readonly ["r" | "w", key: number, value: number | null];
type State = readonly (number | null)[];

export interface Transaction {
  readonly process: number;
  readonly type: "ok" | "fail" | "info";
  readonly call: number;
  readonly ret: number;
  readonly steps: readonly Step[];
}

export interface Database {
  readonly transactions: number;
  readonly clients: number;
  readonly keys: number;
  readonly stepsMax: number;
  /** Writes choose among so many values, one of which is the initial one. Absent: each write has its own. */
  readonly values?: number | undefined;
  /**
   * - latest: a transaction takes effect at one moment between its call and its return.
   * - snapshot: it reads a snapshot, and aborts if a key that it writes has changed since.
   * - replica: only those that write nothing read a snapshot.
   * - any: each read returns any value that its key ever has. No database does that.
   */
  readonly reads: "latest" | "snapshot" | "replica" | "any";
  /** A snapshot lacks up to so many of the commits before its call. */
  readonly lag: number;
  readonly unknownPercent: number;
}

/** Returns the transactions in the order of their commits. */
export function transactionsOf(seed: number, database: Database): Transaction[] {
  const { clients, keys, values, reads, lag } = database;
  const random = new HistoryRandom(seed);
  const clocks = new Array<number>(clients).fill(0);
  let written = 0;
  const stepOf = (): Step => {
    const value = values === undefined ? ++written : random.below(values) || null;
    return random.percent(50) ? ["r", random.below(keys), null] : ["w", random.below(keys), value];
  };
  const planned = Array.from({ length: database.transactions }, () => {
    const idleAt = Math.min(...clocks);
    const process = clocks.indexOf(idleAt);
    const delay = () => clients * (1 + random.below(random.percent(5) ? 1_000 : 100));
    // The remainder keeps the times of different clients apart.
    const call = (idleAt || process) + delay();
    const commit = call + delay();
    const ret = commit + delay();
    clocks[process] = ret;
    return { process, call, commit, ret, steps: Array.from({ length: 1 + random.below(database.stepsMax) }, stepOf) };
  }).sort((a, b) => a.commit - b.commit);

  const versions = Array.from({ length: keys }, (): { at: number; value: number | null }[] => []);
  const anyValue = (key: number, own: readonly Step[]) => {
    const writers = planned.filter(({ steps }) => steps !== own || random.percent(10));
    const writes = writers
      .flatMap(({ steps }) => (random.percent(10) ? steps.map((step) => [step]) : [steps]))
      .map(writesOf);
    return random.pick([null, ...writes.filter((it) => it.has(key)).map((it) => it.get(key) ?? null)]);
  };
  return planned.map(({ process, call, ret, steps: asked }, position) => {
    const writes = writesOf(asked);
    let seen = position;
    if (reads === "snapshot" || (reads === "replica" && writes.size === 0)) {
      while ((planned[seen - 1]?.commit ?? 0) > call) seen--;
      seen -= random.below(lag + 1);
    }
    const view = new Map<number, number | null>();
    const steps = asked.map(([name, key, value]): Step => {
      if (name === "w") view.set(key, value);
      else if (!view.has(key) && reads === "any") view.set(key, anyValue(key, asked));
      else if (!view.has(key)) view.set(key, versions[key]?.findLast(({ at }) => at < seen)?.value ?? null);
      return [name, key, view.get(key) ?? null];
    });
    const conflicts = [...writes.keys()].some((key) => (versions[key]?.at(-1)?.at ?? -Infinity) >= seen);
    const type = random.percent(database.unknownPercent) ? "info" : conflicts ? "fail" : "ok";
    if (!conflicts && (type === "ok" || random.percent(50))) {
      for (const [key, value] of writes) versions[key]?.push({ at: position, value });
    }
    return { process, type, call, ret, steps: type === "ok" ? steps : asked };
  });
}

const writesOf = (steps: readonly Step[]) =>
  new Map(steps.filter(([name]) => name === "w").map(([, key, value]) => [key, value]));

/** The events of a history, one for each of its lines. */
export const eventsOf = (transactions: readonly Transaction[]) =>
  transactions
    .flatMap(({ process, type, call, ret, steps }) => [
      {
        time: call,
        process,
        type: "invoke",
        f: "txn",
        value: steps.map((it) => (it[0] === "r" ? it.with(2, null) : it)),
      },
      { time: ret, process, type, f: "txn", value: steps },
    ])
    .sort((a, b) => a.time - b.time);

/** Tries each order of commits, with each subset of the unknown outcomes, and each snapshot for each transaction. */
export function someOrderMeets(level: string, all: readonly Transaction[]): boolean {
  const mustPrecede = (a: Transaction, b: Transaction): boolean =>
    /^str/.test(level) && a.type === "ok" && a.ret < b.call && (!level.includes("session") || a.process === b.process);
  const readsFrom = ({ type, steps }: Transaction, visible: readonly State[]): boolean =>
    steps.every(([name, key, value], at) => {
      if (name === "w" || type !== "ok") return true;
      const own = writesOf(steps.slice(0, at));
      return own.has(key) ? own.get(key) === value : visible.some((state) => (state[key] ?? null) === value);
    });
  const mayCommit = (next: Transaction, done: readonly Transaction[], states: readonly State[]): boolean => {
    if (level.endsWith("read-committed")) return readsFrom(next, states);
    if (level.endsWith("serializable")) return readsFrom(next, states.slice(-1));
    const keys = [...writesOf(next.steps).keys()];
    const lastSeen = done.findLastIndex(
      (it) => mustPrecede(it, next) || keys.some((key) => writesOf(it.steps).has(key)),
    );
    return states.slice(lastSeen + 1).some((snapshot) => readsFrom(next, [snapshot]));
  };
  const search = (done: readonly Transaction[], states: readonly State[]): boolean => {
    const left = all.filter((it) => it.type !== "fail" && !done.includes(it));
    if (left.every(({ type }) => type === "info")) return true;
    return left.some((next) => {
      if (left.some((other) => mustPrecede(other, next)) || !mayCommit(next, done, states)) return false;
      const after = Object.assign([], states.at(-1), Object.fromEntries(writesOf(next.steps)));
      return search([...done, next], [...states, after]);
    });
  };
  return search([], [[]]);
}
