/*
 * Transactions over several keys, each of which holds a list. A store promises a level of isolation for them.
 */

import { assert } from "../../../core/index.ts";
import { counted } from "../../../core/text.ts";
import { byTag, describeValue, either, listOf, name, objectOf, oneOfTexts, text, wholeNumber } from "../../shape.ts";
import { namedValue, sizeOfValue, wholeValue } from "../large-values.ts";
import { itemsOf } from "../lists/calls.ts";
import { itemsText, quoteText } from "../texts.ts";
import {
  type Awaitable,
  type FinalWrites,
  lastingPromiseOf,
  notFalse,
  type Offer,
  type StoreWorkload,
  type Wait,
  wayOf,
} from "../workload.ts";
import {
  listText,
  stepText,
  type TransactionAnswer,
  type TransactionCall,
  type TransactionCalls,
  type TransactionRequest,
  type TransactionStep,
  transactionHistoryOf,
} from "./calls.ts";
import { partsOfAttempts } from "./commits.ts";
import { encounterOf } from "./encounter.ts";
import { checkIsolation } from "./isolation/isolation.ts";
import { anomalies, type IsolationLevel, implies, isolationLevels, levels } from "./isolation/levels.ts";
import { stepPlanner } from "./planner.ts";

export interface TransactionFile<Client> {
  /**
   * Runs the steps in one transaction, and commits it. Returns the items of each read, in the order of the reads; a missing
   * key has none. Returns "aborted" if the transaction certainly had no effect. A loop `for await` over the steps makes
   * their pauses.
   */
  transact?(
    client: Client,
    steps: readonly TransactionStep[] & AsyncIterable<TransactionStep>,
  ): Awaitable<readonly (readonly string[])[] | "aborted">;
}

export const transactionFunctions = { transact: { checked: readsOf, argumentsOf: withPauses } };

const soleAppend = wayOf((key, item) => [
  { method: "transact", args: [[{ op: "append", key, item }]], refusal: "aborted" },
]);

const keysPerFinalRead = 16;
const pause = { waitMs: wholeNumber({ min: 1, max: 60_000 }) };

export const transactions = {
  name: "transactions",
  writers: ["transact"],
  needs: "transact",
  needsContention: true,
  promises: isolationLevels,
  problemOf(store) {
    if (!store.has.includes("transact")) return undefined;
    const promised = isolationLevels.filter((level) => store.promises.includes(level));
    if (promised.length === 0)
      return `store.promises: transact needs a level; add one of ${isolationLevels.join(", ")}`;
    const other = promised.find((level) => !implies(levelOf(store), level));
    return (
      other &&
      `store.promises: a run checks one level, and ${levelOf(store)} does not include ${other}; keep one of them, or promise a level that includes both`
    );
  },
  checksOf: () => ["transactions"],

  requestShapes: {
    transact: objectOf({
      op: name,
      level: oneOfTexts(isolationLevels),
      steps: listOf(
        byTag("op", {
          read: objectOf({ op: name, key: name }, pause),
          append: objectOf({ op: name, key: name, item: name }, pause),
        }),
      ),
    }),
  },
  answerShapes: {
    transact: objectOf(
      {
        op: name,
        results: listOf(either({ yes: () => undefined, no: listOf(text) }, (it) => it === null)),
      },
      { session: wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER }) },
    ),
  },
  plannerOf(store, random) {
    const stepsOf = stepPlanner(random);
    return (slot) => requestOf(stepsOf(slot), store);
  },
  encounterOf: (store, random, prefix) => encounterOf(random, prefix, levelOf(store)),
  keysOf: ({ steps }) => steps.map(({ key }) => key),
  simplerOf: (request) => simplerStepsOf(request.steps).map((steps) => ({ ...request, steps })),
  promised: ({ steps }, store) => requestOf(steps, store),
  invocationOf: ({ steps, level }, keyOf) => ({
    method: "transact",
    args: [
      steps.map((step) => ({
        ...step,
        key: keyOf(step.key),
        ...(step.op === "append" && { item: wholeValue(step.item) }),
      })),
    ],
    answerOf(result: Committed | "aborted") {
      if (result === "aborted") return { refusal: "aborted" };
      const { reads, session } = result;
      let next = 0;
      const results = steps.map(({ op }) => (op === "read" ? (reads[next++] ?? []).map(namedValue) : null));
      return { op: "transact", results, ...(levels[level].order === "session" && { session }) };
    },
  }),
  // A transaction that was cut off may also have locked the keys that it has only read.
  rewritesOf: ({ steps }) =>
    steps.map((it) => ({
      name: "transact",
      key: it.key,
      ...(it.op === "append" ? { value: it.item } : { isOnlyRead: true }),
      ways: [soleAppend],
    })),
  itemProbeOf: (key, item) => ({
    write: { method: "transact", args: [[{ op: "append", key, item }]], refusal: "aborted" },
    read: { method: "transact", args: [[{ op: "read", key }]], refusal: "aborted" },
    itemsIn: ({ reads }: Committed) => reads.flat(),
  }),
  probesOf(prefix, _store, mark) {
    const key = `${prefix}-txn`;
    const read = { op: "read", key };
    // A standby aborts each write, so the probe must go on to the next node.
    const append = (item: string) =>
      ({ method: "transact", args: [[{ op: "append", key, item: item + mark }, read]], refusal: "aborted" }) as const;
    return {
      keys: [key],
      reads: [{ method: "transact", args: [[read]] }],
      writes: ["1", "2"].map(append),
      rewrites: [append("5")],
    };
  },

  finalReadsOf(history, store) {
    const byKey = appendsOf(history);
    // Several large items together could exceed the size of an answer.
    const large = [...byKey].flatMap(([key, all]) =>
      all.every(({ item }) => sizeOfValue(item) > item.length) ? key : [],
    );
    const keys = [...byKey.keys()].filter((key) => !large.includes(key));
    const catchesUp = lastingPromiseOf(store) !== undefined;
    const groups = Array.from({ length: Math.ceil(keys.length / keysPerFinalRead) }, (_, group) =>
      keys.slice(group * keysPerFinalRead, (group + 1) * keysPerFinalRead),
    );
    return [...large.map((key) => [key]), ...groups].map((some) => {
      const missedIn = ({ results }: TransactionAnswer) =>
        some.flatMap(
          (key, at) =>
            byKey.get(key)?.filter(({ item, call }) => call.outcome === "ok" && !results[at]?.includes(item)) ?? [],
        );
      return {
        request: requestOf(
          some.map((key) => ({ op: "read", key })),
          store,
        ),
        isFresh: implies(levelOf(store), "strong-snapshot-isolation"),
        awaited: (answer) => (catchesUp ? missedIn(answer)[0]?.call : undefined),
      };
    });
  },
  finalWritesOf,
  missingEffectOf: ({ calls }) =>
    calls.some(
      ({ request, answer }) =>
        request.steps.every(({ op }) => op === "read") && answer?.results.some((items) => items && items.length > 1),
    )
      ? undefined
      : "in the run without faults no transaction that only reads saw two items that others had appended, so no check could fail; correct transact, or raise failoverMs if reads lag for seconds",
  check(history, stepsMax) {
    // Only a history that a user has put together can have several levels.
    const level = isolationLevels.findLast((it) => history.calls.every(({ request }) => implies(request.level, it)));
    assert(level !== undefined, "each level implies the weakest one");
    const attempts = history.calls.map(({ outcome, request }) => ({
      hasCommitted: outcome === "ok",
      steps: request.steps.map(({ op, key }) => ({ isWrite: op === "append", key })),
    }));
    return { ...checkIsolation(transactionHistoryOf(history), level, stepsMax), ...partsOfAttempts(attempts) };
  },

  writes: (item) => ("steps" in item ? item.steps.some(({ op }) => op === "append") : item.results.includes(null)),
  requestText: ({ steps }) => steps.map(stepText).join("; "),
  answerText: ({ results }) =>
    ["committed", ...results.flatMap((items) => (items ? `read ${listText(items)}` : []))].join("; "),
  texts: {
    meaning: "Transactions show no anomaly that the promised level of isolation forbids.",
    lack: "no transaction read a write of another one",
    reads: "transactions that only read",
    writes: "transactions that write",
  },
  harms: Object.fromEntries(Object.entries(anomalies).map(([rule, [, harm]]) => [rule, harm])),
} as const satisfies StoreWorkload<TransactionRequest, TransactionAnswer, keyof typeof transactionFunctions>;

const levelOf = ({ promises }: Offer): IsolationLevel =>
  isolationLevels.findLast((level) => promises.includes(level)) ?? "read-committed";

const requestOf = (steps: readonly TransactionStep[], store: Offer): TransactionRequest => ({
  op: "transact",
  level: levelOf(store),
  steps,
});

/** The steps without one of them, whose pause goes to the next one, and then the steps without pauses. */
function simplerStepsOf(steps: readonly TransactionStep[]): TransactionStep[][] {
  const shorter = steps.map(({ waitMs }, at) =>
    steps.toSpliced(at, 1).map((step, position) => (position === at && waitMs ? { ...step, waitMs } : step)),
  );
  const prompt = steps.some(({ waitMs }) => waitMs) ? [steps.map(({ waitMs: _, ...step }) => step)] : [];
  return [...shorter.filter(({ length }) => length > 0), ...prompt];
}

function withPauses([steps]: readonly [readonly TransactionStep[]], wait: Wait | undefined): readonly unknown[] {
  const iterate = () => {
    const rest = steps.values();
    const next = () => {
      const result = rest.next();
      const waitMs = result.value?.waitMs;
      return wait === undefined || waitMs === undefined ? result : wait(waitMs).then(() => result);
    };
    return { next };
  };
  return [Object.defineProperty([...steps], Symbol.asyncIterator, { value: iterate })];
}

/** The checked result of `transact`. */
export interface Committed {
  readonly reads: string[][];
  readonly session: number;
}

function readsOf(result: unknown, session: number, [steps]: readonly unknown[]): Committed | "aborted" {
  if (result === "aborted") return result;
  notFalse(result);
  const count = Array.isArray(steps) ? steps.filter(({ op }) => op === "read").length : 0;
  if (Array.isArray(result) && result.length === count) return { reads: Array.from(result, itemsOf), session };
  const returned = Array.isArray(result)
    ? `${counted(result.length, "result")} for ${counted(count, "read")}`
    : describeValue(result);
  throw new TypeError(`it returned ${returned}; return an array with the items of each read, or "aborted"`);
}

/** By key: all appends, also those that failed. */
function appendsOf({ calls }: TransactionCalls) {
  const appends = calls.flatMap((call) =>
    call.request.steps.flatMap((step) => (step.op === "append" ? { key: step.key, item: step.item, call } : [])),
  );
  return Map.groupBy(appends, ({ key }) => key);
}

/** An item is lost if the last read of its key through each member lacks it. The final reads report a member that lags. */
function finalWritesOf(history: TransactionCalls): FinalWrites {
  const lastReads = new Map<
    string,
    Map<string, { readonly call: TransactionCall; readonly items: readonly string[] }>
  >();
  for (const call of history.calls.filter((it) => it.call > history.finalAt)) {
    for (const [at, { key }] of call.request.steps.entries()) {
      const items = call.answer?.results[at];
      if (items) lastReads.set(key, (lastReads.get(key) ?? new Map()).set(call.member, { call, items }));
    }
  }
  const judged = [...appendsOf(history)].flatMap(([key, appends]) => {
    const reads = [...(lastReads.get(key)?.values() ?? [])];
    const [read] = reads;
    const acknowledged = appends.filter(({ call }) => call.outcome === "ok" && call.ret < history.finalAt);
    if (read === undefined) return [];
    const isKept = (item: string): boolean => reads.some(({ items }) => items.includes(item));
    return acknowledged.map((it) => ({ ...it, read: read.call, shown: read.items, isKept: isKept(it.item) }));
  });
  const found = judged
    .filter(({ isKept }) => !isKept)
    .map(({ call: write, key, item, read, shown }) => {
      const text = `${write.text()} to ${write.member} was acknowledged and is lost: the final read of ${quoteText(key)} in call ${read.id} lacks ${quoteText(item)}`;
      const wrongAnswer = { call: read.id, expected: `a list with ${quoteText(item)}`, received: itemsText(shown) };
      return { write, violation: { rule: "lost-item", text, calls: [write.id, read.id], wrongAnswer } };
    });
  const kept = [...new Set(judged.filter(({ isKept }) => isKept).map(({ call }) => call))];
  return { found, kept, judged: judged.length, text: `${counted(judged.length, "append")} of committed transactions` };
}
