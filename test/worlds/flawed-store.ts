/*
 * A store of one node and its client, each with flaws that can be switched on. It has no I/O of its own, so the same code
 * runs in virtual time (virtual-drill.ts) and in real processes (store-file.ts, store-server.ts).
 */
import type { TransactionStep } from "../../scenarios/workloads/transactions/calls.ts";

/** Most flaws begin after a restart, so that the trial without faults does not find them. */
export type Flaw =
  | "keepsNoLog"
  | "neverSyncs"
  | "logIsElsewhere"
  | "revivesKeys"
  | "cutsValues"
  | "dropsWrites"
  | "refusesWrites"
  | "inventsValues"
  | "ignoresExpectedValue"
  | "readsFirstValues"
  | "prependsItems"
  | "readsOldSnapshots"
  | "forgetsMembers"
  | "clientNeverWrites"
  | "clientNeverReads"
  | "clientCaches"
  | "clientWaitsForRestart";

export type Entry = readonly [key: string, value: string];

export interface Log {
  /** What the log had when the node started. */
  readonly entries: readonly Entry[];
  /** A crash keeps all of these entries or none. */
  append(entries: readonly Entry[]): void;
  sync(): void;
}

/** With `value` a write; with `expected` too a compare-and-set, for which "" stands for a missing key. */
export interface Call {
  readonly key: string;
  readonly value?: string;
  readonly expected?: string;
  /** The value is an item, and the key holds a list of them with dots between. */
  readonly appends?: true;
  /** A transaction. Its answer is the JSON of its reads. */
  readonly steps?: readonly TransactionStep[];
}

export type Answer = string | boolean | null;

/** The value of a deleted key. */
const tombstone = "deleted";
const staleReadsMax = 12;

/** Returns the function that answers the calls of one incarnation of the node. It throws to refuse a call. */
export function startNode(flaws: readonly Flaw[], log: Log, isRestart: boolean): (call: Call) => Answer {
  const has = (flaw: Flaw): boolean => isRestart && flaws.includes(flaw);
  const values = new Map<string, string>();
  for (const [key, value] of log.entries) {
    if (value !== tombstone) values.set(key, has("cutsValues") ? value.slice(0, 900) : value);
    else if (!has("revivesKeys")) values.delete(key);
  }
  const firstValues = new Map(log.entries.toReversed());
  let staleReads = has("readsFirstValues") ? staleReadsMax : 0;
  if (!has("forgetsMembers")) values.set("members", "n1");
  const unlogged: Entry[] = [];
  let snapshot = new Map(values);
  const transact = (steps: readonly TransactionStep[]): string => {
    const [before, seen] = [new Map(values), new Map(has("readsOldSnapshots") ? snapshot : values)];
    const reads = steps.flatMap((step) => {
      if (step.op === "read") return [seen.get(step.key)?.split(".") ?? []];
      answer({ key: step.key, value: step.item, appends: true });
      seen.set(step.key, values.get(step.key) ?? "");
      return [];
    });
    snapshot = before;
    return JSON.stringify(reads);
  };
  const answer = ({ key, value: given, expected, appends, steps }: Call): Answer => {
    if (steps !== undefined) return transact(steps);
    if (given === undefined) {
      const found = (staleReads-- > 0 ? firstValues : values).get(key) ?? null;
      return found !== null && has("inventsValues") ? `${found}?` : found;
    }
    if (has("refusesWrites")) throw new Error("the store is read-only");
    if (expected !== undefined && expected !== (values.get(key) ?? "") && !has("ignoresExpectedValue")) return false;
    if (has("dropsWrites")) return true;
    const parts = [(appends && values.get(key)) || [], given].flat();
    const value = (has("prependsItems") ? parts.reverse() : parts).join(".");
    if (!flaws.includes("keepsNoLog")) unlogged.push([key, value]);
    if (value === tombstone) values.delete(key);
    else values.set(key, value);
    return true;
  };
  return (call) => {
    const result = answer(call);
    if (unlogged.length === 0) return result;
    log.append(unlogged.splice(0));
    if (!flaws.includes("neverSyncs")) log.sync();
    return result;
  };
}

export interface Connection {
  /** Rejects with the code ECONNREFUSED if the node is down. */
  send(call: Call): Promise<Answer>;
  pause(): Promise<void>;
}

/** The functions of the store's file. */
export function functionsOf(flaws: readonly Flaw[]) {
  const call = clientOf(flaws);
  const read = async (client: Connection, key: string) => (await call(client, { key })) as string | null;
  return {
    read,
    write: (client: Connection, key: string, value: string) => call(client, { key, value }),
    compareAndSet: async (client: Connection, key: string, expected = "", value = "") =>
      (await call(client, { key, expected, value })) === true,
    remove: (client: Connection, key: string) => call(client, { key, value: tombstone }),
    append: (client: Connection, key: string, value: string) => call(client, { key, value, appends: true }),
    readAll: async (client: Connection, key: string) => (await read(client, key))?.split(".") ?? [],
    transact: async (client: Connection, steps: readonly TransactionStep[]): Promise<string[][]> =>
      JSON.parse(String(await call(client, { key: "", steps }))),
    model: {
      initial: 0,
      calls: {
        add: {
          run: (client: Connection, key: string) => call(client, { key, value: "1", appends: true }),
          step: (count: number) => count + 1,
        },
        get: {
          run: async (client: Connection, key: string) => (await read(client, key))?.split(".").length ?? 0,
          allows: (count: number, _input: unknown, output: unknown) => output === count,
        },
      },
    },
    afterHealing: { "the node is a member": async (client: Connection) => (await read(client, "members")) === "n1" },
  };
}

/** A call waits at most this many pauses for the node. */
const attemptsMax = 20;

/** Returns the function through which all clients of one run call the node. */
function clientOf(flaws: readonly Flaw[]): (connection: Connection, call: Call) => Promise<Answer> {
  const cache = startNode([], { entries: [], append: () => undefined, sync: () => undefined }, false);
  return async (connection, call) => {
    const isRead = call.value === undefined;
    if (flaws.includes("clientCaches")) return cache(call);
    if (flaws.includes("clientNeverWrites") && !isRead) return connection.send({ key: call.key }).then(() => true);
    for (let attempt = 1; ; attempt++) {
      try {
        const answer = await connection.send(call);
        return isRead && flaws.includes("clientNeverReads") ? null : answer;
      } catch (error) {
        const isDown = error instanceof Error && "code" in error && error.code === "ECONNREFUSED";
        if (!isDown || !flaws.includes("clientWaitsForRestart") || attempt === attemptsMax) throw error;
        await connection.pause();
      }
    }
  };
}
