/*
 * Chooses the writes of the check `final-writes` from a history, and makes them with the functions of a store file. A run
 * can have hundreds of keys. So each kind of write gets a few: first those whose calls have failed, then the oldest.
 */
import type { FinalWrite, FinalWriter, WriteError } from "../drive/checks/audited.ts";
import type { Work } from "../drive/work.ts";
import type { CallEvent, HistoryEvent } from "../history/history.ts";
import { answerWrote } from "../history/operations.ts";
import { isRepairName } from "../plan/faults.ts";
import { callMsOf } from "../session/final.ts";
import { isOfStore, type WorkloadMethod, workloadOf } from "../workload/index.ts";
import { isOfRegister } from "../workload/registers/calls.ts";
import type { Rewrite, RewriteCalls } from "../workload/workload.ts";
import { probeKey, type StoreFacts, takesCalls } from "./facts.ts";
import { ask, type CallingWorld } from "./timed-call.ts";

interface WriterWorld extends CallingWorld {
  readonly names: readonly string[];
  isRunning(node: number): boolean;
  readonly keyOf?: (key: string) => string;
}

/** For each kind of write. */
const keysMax = { failed: 12, others: 3 };

/** One kind of write on one key, as a history shows it. */
interface Use {
  readonly rewrite: Rewrite<WorkloadMethod>;
  lastSuccess?: number;
  /** The calls since then. */
  failures: { readonly id: number; readonly mayHaveBegun: boolean }[];
}

/** It asks the node first that has taken the last write, so followers that refuse cost few calls. */
export class StoreWriter implements FinalWriter {
  readonly #store: StoreFacts;
  readonly #world: WriterWorld;
  #lastWriter: string | undefined;
  #attempts = 0;

  constructor(store: StoreFacts, world: WriterWorld) {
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
    return chosenOf(usesIn(history, this.#store)).map(({ rewrite, lastSuccess, failures }) => ({
      name: rewrite.name,
      key: rewrite.key,
      calls: [lastSuccess, failures[0]?.id, failures[1]?.id].filter((id) => id !== undefined),
      attempt: () => this.#attempt(rewrite),
    }));
  }

  *#attempt({ key, ways }: Rewrite<WorkloadMethod>): Work<readonly WriteError[]> {
    const { names, keyOf = (name: string) => name } = this.#world;
    const nodes = names
      .filter((_, node) => takesCalls(this.#store, node))
      .sort((a, b) => Number(b === this.#lastWriter) - Number(a === this.#lastWriter));
    const errors: WriteError[] = [];
    for (const node of nodes) {
      for (const way of ways) {
        const mark = `f${++this.#attempts}`;
        const error = yield* this.#errorOf(way(keyOf(key ?? probeKey + mark), mark), node);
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
    for (let next = calls.next(); !next.done; ) {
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

/** In the order of their first returns. */
function usesIn(history: readonly HistoryEvent[], store: StoreFacts): Use[] {
  const [calls, uses] = [callsById(history), new Map<string, Use>()];
  for (const { id, outcome } of history.filter((it) => it.type === "return")) {
    const request = calls.get(id)?.operation;
    if (request === undefined || !(isOfStore(request) || isOfRegister(request))) continue;
    for (const rewrite of workloadOf(request)?.rewritesOf(request, store) ?? []) {
      const name = JSON.stringify([rewrite.name, rewrite.key]);
      const use = uses.get(name) ?? { rewrite, failures: [] };
      if (outcome !== "ok") use.failures.push({ id, mayHaveBegun: outcome === "unknown" });
      uses.set(name, outcome === "ok" && !rewrite.isOnlyRead ? { rewrite, lastSuccess: id, failures: [] } : use);
    }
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
