/*
 * Large values and deletes: how a load is fitted, what a run finds with them, and which files the trial spares.
 */

import { expect, test } from "vitest";
import { generateDrill } from "../../../../chaos/drill/record/drill-plans.ts";
import { seededRandom } from "../../../../chaos/member/random.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import type { Baseline, Plan, PlannedOperation } from "../../../../scenarios/plan/plan.ts";
import { atOnce, launch } from "../../../../scenarios/run/work.ts";
import { scenario } from "../../../../scenarios/search/authoring/define-scenario.ts";
import { factsOf, type StoreFacts } from "../../../../scenarios/targets/store/facts.ts";
import { compareAndSet } from "../../../../scenarios/targets/store/search/store-load.ts";
import type { Store } from "../../../../scenarios/targets/store/store.ts";
import { type Outcome, StoreCalls } from "../../../../scenarios/targets/store/store-calls.ts";
import { planOnStore } from "../../../../scenarios/targets/store/store-plan.ts";
import { studyData } from "../../../../scenarios/targets/store/trial/data-study.ts";
import { namedValue, sizeOfValue, wholeValue } from "../../../../scenarios/workloads/large-values.ts";
import { factsOfSubject } from "../../../worlds/store-facts.ts";
import { drillInVirtualTime } from "../../../worlds/virtual-drill.ts";
import { virtualClock } from "../../run/virtual-clock.ts";

const keys = factsOfSubject({ kind: "store", calls: ["read", "write", "compareAndSet", "remove"] });
const log = factsOfSubject({ kind: "store", calls: ["append", "readAll"], promises: ["durable"] });
const database = factsOfSubject({ kind: "store", calls: ["transact"], promises: ["durable", "serializable"] });
const crash = scenario({
  name: "crash",
  cluster: { voters: 1 },
  faults: [at(500).kill("n1"), at(600).restart("n1")],
  durationMs: 1_000,
});
const put = (key: string, bytes = 0): PlannedOperation => ({ op: "put", key, value: key.padEnd(bytes, ".") });
const remove: PlannedOperation = { op: "deleteRange", key: "k" };

function fitted(operations: readonly PlannedOperation[], store: StoreFacts, seed = 1): Plan {
  const calls = operations.map((operation, step) => ({ id: step + 1, atMs: step, operation }));
  const clients = [
    {
      client: 1,
      home: 0,
      timeoutMs: 2_000,
      failover: true,
      calls: [...calls, { id: 999, atMs: 1_100, operation: put("last") }],
    },
  ];
  const plan = planOnStore({ ...generateDrill(crash, seed), clients }, store, seededRandom);
  if ("problem" in plan) throw new Error(plan.problem);
  expect(planOnStore(plan, store, seededRandom)).toEqual(plan);
  return plan;
}
const operationsOf = ({ clients }: Plan) => clients.flatMap(({ calls }) => calls.map(({ operation }) => operation));

test.for<[Partial<StoreFacts>, string]>([
  [{}, "deleteRange"],
  [{ has: ["read", "write"] }, "put"],
  [{ except: { deletes: "they are not synced" } }, "put"],
  [{ withoutDeletes: "it leaves a marker" }, "put"],
])("with %j, a delete becomes a %s", ([facts, op]) => {
  expect(operationsOf(fitted([remove], { ...keys, ...facts }))[0]?.op).toBe(op);
});

test("a key has either deletes or compares of its value", () => {
  const loads = [1, 2, 3, 4, 5, 6, 7, 8].map((seed) =>
    operationsOf(fitted([remove, compareAndSet("k", "last-seen", "v")], keys, seed)),
  );
  const kinds = loads.map(([first, second]) => `${first?.op} ${second?.op === "txn" && second.compares[0]?.target}`);
  expect(new Set(kinds)).toEqual(new Set(["deleteRange version", "put value"]));
});

test.for([1_024, 20_000, 1_000_000])("no value and no list exceeds a limit of %i bytes", (valueBytesMax) => {
  const load = [put("k", 2_000_000), ...Array.from({ length: 100 }, (_, step) => put(`k${step}`, 1_000))];
  const largest = [keys, log, database].map((store) => {
    const sizes = new Map<string, number>();
    const add = (key: string, value: string) => sizes.set(key, (sizes.get(key) ?? 0) + sizeOfValue(value));
    for (const it of operationsOf(fitted(load, { ...store, limits: { valueBytesMax } }))) {
      if (it.op === "put") add(it.key, it.value);
      if (it.op === "append") add(it.list, it.item);
      for (const step of it.op === "transact" ? it.steps : []) if (step.op === "append") add(step.key, step.item);
    }
    return Math.max(...sizes.values());
  });
  expect(largest).toEqual([valueBytesMax, valueBytesMax - 32, valueBytesMax - 32]);
});

test("only the whole value gets its name back", () => {
  const whole = wholeValue("i7size40");
  expect([whole, "i7size40", `${whole.slice(0, 39)}\0`, `${whole}x`, "i7"].map(namedValue)).toEqual([
    "i7size40",
    "i7size40, cut off after 8 bytes",
    "i7size40, damaged after 39 bytes",
    "i7size40, damaged after 40 bytes",
    "i7",
  ]);
});

test.for([
  ["revivesKeys", "keys", /delete \\"k\\".* but the deleted key has returned/],
  ["cutsValues", "keys", /cut off after 900 bytes/],
  ["cutsValues", "log", /cut off after 900 bytes/],
  ["cutsValues", "database", /cut off after 900 bytes/],
] as const)("a run finds the flaw %s of %s, and its history stays small", async ([flaw, kind, text]) => {
  const store = { ...{ keys, log, database }[kind], limits: { valueBytesMax: 1_000_000 } };
  const plan = fitted([put("k"), put("big", 1_000_000), remove], store);
  expect((await drillInVirtualTime(plan, store, [])).verdict).toBe("holds");
  const { checks, history } = await drillInVirtualTime(plan, store, [flaw]);
  expect(JSON.stringify(checks.flatMap(({ violations }) => violations))).toMatch(text);
  expect(JSON.stringify([plan, history]).length).toBeLessThan(100_000);
});

/** Returns the data of the node, or throws if it does not run. */
type Client = () => Map<string, string>;
type File = Store<string, Client>;

/** What the later runs leave out, and the reasons of the doubts. */
type Studied = Baseline & { readonly doubt?: string };

function studied(changes: Partial<File>): Studied | undefined {
  const { later, nowMs, step } = virtualClock();
  const data = new Map<string, string>();
  let state = "running";
  const file: File = {
    nodes: 1,
    ports: ["client"],
    promises: [],
    limits: { valueBytesMax: 5_000 },
    connect: () => () => (state === "running" ? data : fail(new Error(state))),
    read: (node, key) => node().get(key),
    write: (node, key, value) => node().set(key, value),
    remove: (node, key) => node().delete(key),
    append: (node, key, item) => node().set(key, item),
    readAll: (node, key) => [node().get(key) ?? []].flat(),
    ...changes,
  };
  const { call } = new StoreCalls(file, [{ name: "n1", id: 1, host: "", ports: {}, directory: "" }], {
    settle: (work, done) => later(1, () => done(outcomeOf(work))),
    failed: ({ message }) => expect.unreachable(message),
  });
  const enter = (next: string) => () => {
    state = next;
    return true;
  };
  const machines = {
    names: ["n1"],
    pause: enter("paused"),
    resume: enter("running"),
    kill: () => atOnce(() => void enter("down")()),
  };
  let result: Studied | undefined;
  launch(
    (function* () {
      const world = { call, later, nowMs, machines, file: "s.ts", store: factsOf(file), nodes: [0] };
      const { learned, doubts } = yield* studyData({ ...world, isRunning: () => state === "running", endChecks() {} });
      result = { ...learned, ...(doubts.length > 0 && { doubt: doubts.map(({ reason }) => reason).join() }) };
    })(),
  );
  while (step());
  return result;
}

function fail(error: Error): never {
  throw error;
}

function outcomeOf(work: () => unknown): Outcome {
  try {
    return { value: work() };
  } catch (thrown) {
    return { thrown };
  }
}

const shortWrite = (node: Client, key: string, value: string) =>
  value.length > 60 ? fail(new Error("too long")) : node().set(key, value);

const doubt = (reason: string): Studied => ({ doubt: expect.stringContaining(reason) });
const without = (reason: string): Studied => ({ withoutDeletes: expect.stringContaining(reason), ...doubt(reason) });

test.for<[string, Partial<File>, Studied]>([
  ["is fit", {}, {}],
  ["refuses a large value", { write: shortWrite }, { refusedValue: '"too long"' }],
  ["states how short its values are", { write: shortWrite, limits: { valueBytesMax: 60 } }, {}],
  ["refuses a missing key", { remove: (node, key) => node().delete(key) || fail(new Error("missing")) }, {}],
  [
    "breaks on a missing key",
    { remove: (node, key) => node().delete(key) || fail(new TypeError("null")) },
    without("missing key"),
  ],
  ["removes nothing", { remove: () => true }, doubt('write except: { deletes: "the reason" } in s.ts')],
  ["removes nothing, and says so", { remove: () => true, except: { deletes: "it cleans up" } }, {}],
  ["leaves a marker", { remove: (node, key) => node().set(key, "") }, doubt("did not return undefined")],
  ["cannot create a deleted key", { compareAndSet: () => false }, without("compareAndSet did not create")],
  ["ignores errors", { remove: (node, key) => outcomeOf(() => node().delete(key)) }, without("paused")],
  [
    "ignores errors, and is never paused",
    { except: { pause: "no" }, remove: (node, key) => outcomeOf(() => node().delete(key)) },
    without("down"),
  ],
  [
    "has a narrow column",
    { append: (node, key, item) => node().set(key, item.slice(0, 1_000)) },
    { itemBytesMax: 992, ...doubt('"i0size4968, cut off after 1000 bytes"') },
  ],
  [
    "has a narrow column, and no limit",
    { limits: {}, append: (node, key, item) => node().set(key, item.slice(0, 100)) },
    { itemBytesMax: 0, ...doubt("cut off after 100 bytes") },
  ],
  [
    "refuses a large item",
    { append: (node, key, item) => (item.length > 1_000 ? fail(new Error("too long")) : node().set(key, item)) },
    { itemBytesMax: 992 },
  ],
  [
    "has a numeric column",
    { append: (node, key, item) => node().set(key, `i${Number(item.slice(1))}`) },
    { itemBytesMax: 0, ...doubt("no such item") },
  ],
])("the trial recognizes a file that %s", ([_name, changes, learned]) => {
  expect(studied({ ...changes, except: { ...changes.except, utf8: "see below" } })).toEqual(learned);
});

const storing = (change: (value: string) => string) => (node: Client, key: string, value: string) =>
  node().set(key, change(value));
const latin1 = storing((value) => Buffer.from(value).toString("latin1"));
function stuckByLetters(node: Client, key: string, value: string) {
  if (/\P{ASCII}/u.test(value)) node().set("stuck", "");
  return node().has("stuck") ? fail(new Error("stuck")) : node().set(key, value);
}
const withoutUtf8 = (reason: string): Studied => ({ withoutUtf8: expect.stringContaining(reason) });
const damaged: Studied = { ...withoutUtf8('but the read has "…Ð¶'), ...doubt("except: { utf8") };

test.for<[string, Partial<File>, Studied]>([
  ["keeps them", {}, { keepsUtf8: true }],
  ["has a mistake for them", { write: storing((value) => atob(btoa(value))) }, withoutUtf8("was refused")],
  [
    "refuses all writes after them",
    { write: stuckByLetters, except: { deletes: "it is stuck" } },
    { ...withoutUtf8("blocked the next write"), ...doubt("except: { utf8") },
  ],
  ["decodes them as Latin-1", { write: latin1 }, damaged],
  ["damages them only in lists", { append: latin1 }, damaged],
])("the trial of letters of several bytes recognizes a file that %s", ([_name, changes, learned]) => {
  expect(studied(changes)).toEqual(learned);
});

test("a wide value has its size in bytes, and only the whole one gets its name back", () => {
  const whole = wholeValue("v7wide32");
  expect([whole, Buffer.byteLength(whole)]).toEqual(["v7wide32ж語𠮷ж語𠮷xxxxxx", 32]);
  expect([whole, whole.replace("語", "\ufffd")].map(namedValue)).toEqual([
    "v7wide32",
    "v7wide32, damaged after 10 bytes",
  ]);
});
