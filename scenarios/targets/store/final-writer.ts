/*
 * Chooses the writes of the check `final-writes` from a history, and makes them with the functions of a store file. A run
 * can have hundreds of keys. So each kind of write gets a few: first those whose calls have failed, then the oldest.
 */

import type { CallEvent, HistoryEvent } from "../../history/history.ts";
import { answerWrote } from "../../history/operations.ts";
import { faultsWith, isRepairName } from "../../plan/faults/faults.ts";
import type { FinalWrite, FinalWriter, WriteError } from "../../run/audited.ts";
import { callMsOf } from "../../run/session/final.ts";
import type { Work } from "../../run/work.ts";
import { isOfStore, type WorkloadMethod, workloadOf } from "../../workloads/index.ts";
import { sizeOfValue } from "../../workloads/large-values.ts";
import { isOfRegister } from "../../workloads/registers/calls.ts";
import type { Rewrite, RewriteCalls } from "../../workloads/workload.ts";
import { itemBytesMaxOf, largeBytesMin, largestValueBytesOf } from "./data-limits.ts";
import { probeKey, type StoreFacts, takesCalls } from "./facts.ts";
import { operationMsOf } from "./operations.ts";
import { ask, type CallingWorld } from "./timed-call.ts";

/** What the writer needs of a run. */
export interface WriterWorld extends CallingWorld {
  readonly names: readonly string[];
  isRunning(node: number): boolean;
  readonly keyOf?: (key: string) => string;
  /** The facts of the store include what its baseline run has refused. The replay of a drill lacks that. */
  readonly hasBaseline?: boolean;
}

/** For each kind of write. */
const keysMax = { failed: 12, others: 3 };

/** One kind of write on one key, as a history shows it. */
interface Use {
  readonly rewrite: Rewrite<WorkloadMethod>;
  readonly valueBytes?: number;
  lastSuccess?: number;
  /** The calls since then. */
  failures: { readonly id: number; readonly mayHaveBegun: boolean }[];
}

/** Tries the node that took the last write first, so followers that refuse cost few calls. */
export class StoreWriter implements FinalWriter {
  readonly #store: StoreFacts;
  readonly #world: WriterWorld;
  readonly #writeAt: (node: number) => Work<string | undefined>;
  #lastWriter: string | undefined;
  #attempts = 0;

  /** @param writeAt makes the write that the baseline run has tried at each node, and returns its error */
  constructor(store: StoreFacts, world: WriterWorld, writeAt: (node: number) => Work<string | undefined>) {
    this.#writeAt = writeAt;
    this.#store = store;
    this.#world = world;
  }

  isWhole(): boolean {
    return this.#world.names.every((_, node) => this.#world.isRunning(node));
  }

  writesAfter(history: readonly HistoryEvent[]): readonly FinalWrite[] {
    const hasFault = history.some((it) => it.type === "fault" && !isRepairName(it.fault));
    this.#lastWriter = writerAfterHealing(history);
    if (!hasFault || this.#lastWriter === undefined) return [];
    const writes = writesIn(history, this.#store);
    const large = largeUsesOf(writes, (name) => (this.#world.hasBaseline ? baselineBytesOf(name, this.#store) : 0));
    const atAnyNode = [...chosenOf(usesOf(writes)), ...large].map(({ rewrite, valueBytes, lastSuccess, failures }) => ({
      name: rewrite.name,
      key: rewrite.key,
      valueBytes,
      calls: [lastSuccess, failures[0]?.id, failures[1]?.id].filter((id) => id !== undefined),
      attempt: () => this.#attempt(rewrite, valueBytes),
    }));
    const atEachNode = this.#writersAfter(history).map((node) => {
      const own = writes.filter(({ member, rewrite }) => member === node && !rewrite.isOnlyRead);
      const last = own.findLast(({ outcome }) => outcome === "ok");
      const ids = new Set([last?.id, own.at(-1)?.id].filter((id) => id !== undefined));
      return { name: "a write at each node", node, calls: [...ids], attempt: () => this.#attemptAt(node) };
    });
    return [...atAnyNode, ...atEachNode];
  }

  *failingOperations(history: readonly HistoryEvent[]): Work<readonly WriteError[]> {
    const hasFailed = history.some((it) => it.type === "fault" && it.fault === "operation" && it.result === "skipped");
    // An operation that needs `restore` would disturb the later checks.
    if (!hasFailed || this.#store.has.includes("restore")) return [];
    const errors = new Map<string, WriteError>();
    for (const name of this.#store.operations ?? []) {
      for (const [position, node] of this.#world.names.entries()) {
        const result = yield* ask(this.#world, operationMsOf(this.#store), position, {
          method: "operation",
          args: [name],
        });
        if ("value" in result) {
          errors.delete(name);
          break;
        }
        if (!errors.has(name) || node === this.#lastWriter)
          errors.set(name, { name, node, message: result.error.message });
      }
    }
    return [...errors.values()];
  }

  /** The nodes that must each accept a write. A node that was damaged or removed need not. */
  #writersAfter(history: readonly HistoryEvent[]): readonly string[] {
    const mayRemove = this.#store.has.includes("restore");
    const lasting: readonly string[] = faultsWith(
      ({ blame }) => blame === "damage" || (mayRemove && blame === "operation"),
    );
    if (!this.#store.writesAtEachNode || history.some((it) => it.type === "fault" && lasting.includes(it.fault)))
      return [];
    return this.#world.names.filter((_, node) => takesCalls(this.#store, node));
  }

  *#attemptAt(node: string): Work<readonly WriteError[]> {
    const message = yield* this.#writeAt(this.#world.names.indexOf(node));
    return message === undefined ? [] : [{ name: "a write", node, message }];
  }

  *#attempt({ key, ways }: Rewrite<WorkloadMethod>, valueBytes = 0): Work<readonly WriteError[]> {
    const { names, keyOf = (name: string) => name } = this.#world;
    const nodes = names
      .filter((_, node) => takesCalls(this.#store, node))
      .sort((a, b) => Number(b === this.#lastWriter) - Number(a === this.#lastWriter));
    const errors: WriteError[] = [];
    for (const node of nodes) {
      for (const way of ways) {
        const mark = `f${++this.#attempts}`;
        const error = yield* this.#errorOf(way(keyOf(key ?? probeKey + mark), mark.padEnd(valueBytes, "x")), node);
        if (error === undefined) {
          this.#lastWriter = node;
          return [];
        }
        errors.push(error);
      }
    }
    return errors;
  }

  *#errorOf(calls: RewriteCalls<WorkloadMethod>, node: string): Work<WriteError | undefined> {
    const { names, stretch = (idleMs) => idleMs } = this.#world;
    for (let next = calls.next(); !next.done;) {
      const { method, name = method } = next.value;
      const result = yield* ask(this.#world, stretch(callMsOf(this.#store.limits)), names.indexOf(node), next.value);
      if ("error" in result) return { name, node, message: result.error.message };
      next = calls.next(result.value);
    }
    return undefined;
  }
}

const callsById = (events: readonly HistoryEvent[]): ReadonlyMap<number, CallEvent> =>
  new Map(events.filter((it) => it.type === "call").map((call) => [call.id, call]));

/** Undefined if no node has taken a write since the healing, which `progress` reports. */
function writerAfterHealing(history: readonly HistoryEvent[]): string | undefined {
  const events = history.slice(history.findIndex((it) => it.type === "phase" && it.phase === "liveness"));
  const calls = callsById(events);
  return events
    .flatMap((it) => (it.type === "return" && it.outcome === "ok" && answerWrote(it.answer) && calls.get(it.id)) || [])
    .at(-1)?.member;
}

/** In the order of their returns. */
function writesIn(history: readonly HistoryEvent[], store: StoreFacts) {
  const calls = callsById(history);
  return history
    .filter((it) => it.type === "return")
    .flatMap(({ id, outcome }) => {
      const { operation: request, member } = calls.get(id) ?? {};
      if (request === undefined || !(isOfStore(request) || isOfRegister(request))) return [];
      const rewrites: readonly Rewrite<WorkloadMethod>[] = workloadOf(request)?.rewritesOf(request, store) ?? [];
      return rewrites.map((rewrite) => ({ id, member, outcome, rewrite, bytes: sizeOfValue(rewrite.value ?? "") }));
    });
}

type Writes = Readonly<ReturnType<typeof writesIn>>;

function usesOf(writes: Writes): Use[] {
  const uses = new Map<string, Use>();
  for (const { id, outcome, rewrite } of writes) {
    const name = JSON.stringify([rewrite.name, rewrite.key]);
    const use = uses.get(name) ?? { rewrite, failures: [] };
    if (outcome !== "ok") use.failures.push({ id, mayHaveBegun: outcome === "unknown" });
    uses.set(name, outcome === "ok" && !rewrite.isOnlyRead ? { rewrite, lastSuccess: id, failures: [] } : use);
  }
  return [...uses.values()];
}

/** The size at which the baseline run has seen this kind of write work. */
function baselineBytesOf(name: string, store: StoreFacts): number {
  if (name === "append" || name === "transact") return itemBytesMaxOf(store);
  const wasTried = name === "write" || !store.has.includes("write");
  return wasTried && store.refusedValue === undefined ? largestValueBytesOf(store) : 0;
}

/**
 * For each kind of write, the largest size that has failed and has not worked since, although it had worked before. It
 * gets a new key, because an old list may have no room for it.
 */
function largeUsesOf(writes: Writes, baselineBytes: (name: string) => number): Use[] {
  const [uses, workingBytes] = [new Map<string, Use>(), new Map<string, number>()];
  for (const { id, outcome, rewrite, bytes } of writes) {
    const { name, ways } = rewrite;
    if (bytes < (uses.get(name)?.valueBytes ?? largeBytesMin)) continue;
    const bytesMax = workingBytes.get(name) ?? baselineBytes(name);
    if (outcome === "ok") {
      uses.delete(name);
      // A comparison that fails writes nothing.
      if (name !== "compareAndSet") workingBytes.set(name, Math.max(bytes, bytesMax));
    } else if (bytes <= bytesMax)
      uses.set(name, { rewrite: { name, ways }, valueBytes: bytes, failures: [{ id, mayHaveBegun: true }] });
  }
  return [...uses.values()];
}

/** A call that was cut off can leave a lock, and each later failure is a sign of one. */
const suspicionOf = ({ failures }: Use): number =>
  failures.reduce((sum, { mayHaveBegun }) => sum + (mayHaveBegun ? 2 : 1), 0);

function chosenOf(uses: readonly Use[]): Use[] {
  return [...new Set(uses.map(({ rewrite }) => rewrite.name))].flatMap((name) => {
    const own = uses.filter(({ rewrite }) => rewrite.name === name).sort((a, b) => suspicionOf(b) - suspicionOf(a));
    return [
      ...own.filter(({ failures }) => failures.length > 0).slice(0, keysMax.failed),
      ...own.filter(({ failures }) => failures.length === 0).slice(0, keysMax.others),
    ];
  });
}
