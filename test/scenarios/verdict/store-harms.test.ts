/*
 * Lost writes and stale reads of a store without revisions: their causes, their headlines, and what an excuse covers.
 */

import { join } from "node:path";
import { expect, test } from "vitest";
import { causesOf, type ListedRun, runsText } from "../../../reports/explain/campaign/causes.ts";
import { linesOfCause } from "../../../reports/explain/campaign/entry-text.ts";
import { shortened, violationOf } from "../../../reports/explain/explanation.ts";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { pageOfHistory } from "../../../reports/files/history/history-page.ts";
import { historyOfText } from "../../../reports/files/history/read-history.ts";
import { KnownCauses } from "../../../reports/files/known-causes.ts";
import { KnownFailures } from "../../../reports/files/known-failures.ts";
import { causeSection } from "../../../reports/page/overview-causes.ts";
import { compareAndSet, compareAndSetAnswer, foundAnswer } from "../../../scenarios/check/formats/foreign.ts";
import type { HistoryEvent, Operation, OperationAnswer } from "../../../scenarios/history/history.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { judge } from "../../../scenarios/verdict/command-verdict.ts";
import { findingsOf, sameBugIn } from "../../../scenarios/verdict/signature/signatures.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { quietPlan } from "../../sim/scopes/cluster/quiet-plan.ts";
import { causeMistakesOf } from "../../worlds/true-lines.ts";
import { kv, Recorder } from "../check/history-kit.ts";
import { listedRun } from "./listed-run.ts";

const members = ["n1", "n2", "n3"];

/** The history of a store. Each step takes two seconds, and each call has its step as its id. */
class Store {
  readonly #events: HistoryEvent[] = [
    {
      type: "meta",
      format: 1,
      scenario: "s",
      seed: 1,
      world: "real",
      target: "./s.ts",
      members,
      startRevision: unreported,
    },
  ];
  readonly #finalValues = new Map<string, string | undefined>();
  #step = 0;

  put = (value: string): this => this.#call({ op: "put", key: "k", value }, { op: "put" });
  get = (value: string | undefined): this => this.#call({ op: "range", key: "k" }, foundAnswer("k", value));
  swap = (from: string, to: string): this => this.#call(compareAndSet("k", from, to), compareAndSetAnswer(true));
  /** Writes to keys of their own, which the final reads show or lack. */
  keeps = (): this => this.#write(true);
  loses = (count = 1): this => (count === 0 ? this : this.#write(false).loses(count - 1));
  cut = (): this => this.#fault("isolate", ["n1"]);
  heal = (): this => this.#fault("healNetwork", []);
  healAll = (): this => this.#fault("healAll", members);
  pause = (): this => this.#fault("pause", ["n3"]);
  killOne = (): this => this.#fault("kill", ["n1"], { powerLoss: true }).#fault("restart", ["n1"]);
  killAll = (): this => this.#fault("killAll", members, { powerLoss: true }).#fault("restart", members);

  undoesRename = (): this =>
    this.#fault("kill", ["n1"], { powerLoss: true, losses: ["the rename of a is undone"] }).#fault("restart", ["n1"]);

  crashAll = (): this => this.#fault("killAll", members).#fault("restart", members);
  failFile = (): this => this.#fault("failFile", ["n1"]);
  slowDisk = (): this => this.#fault("slowDisk", ["n1"]);

  /** Three faults at one moment, and three restarts in turn. */
  killEach(): this {
    const step = this.#step;
    for (const member of members) {
      this.#step = step;
      this.#fault("kill", [member], { powerLoss: true });
    }
    for (const member of members) this.#fault("restart", [member]);
    return this;
  }

  /** The value of "k" in the final reads. */
  finds(value: string | undefined): this {
    this.#finalValues.set("k", value);
    return this;
  }

  failsToSwap = (to: string): this => this.#call(compareAndSet("k", "other", to), compareAndSetAnswer(false));

  refuses(value: string): this {
    const id = this.put(value).#step;
    this.#events.splice(-1, 1, { type: "return", id, client: id, atMs: 2_000 * id, outcome: "failed", error: "no" });
    return this;
  }

  /** The last fault had no effect. */
  withdraw(): this {
    const event = this.#events.findLast((each) => each.type === "fault");
    if (event !== undefined) this.#events.push({ ...event, result: "skipped", withdraws: event });
    return this;
  }

  /** The network is healed between the last call and its answer. */
  healsBeforeAnswer(): this {
    const [answer, repair] = this.heal().#events.splice(-2);
    for (const [afterMs, event] of [repair, answer].entries())
      if (event !== undefined) this.#events.push(Object.assign(event, { atMs: 2_000 * this.#step + afterMs }));
    return this;
  }

  /** Both writes are in flight at once. */
  putBoth(first: string, second: string): this {
    const events = this.put(first).put(second).#events;
    const [call1, return1, call2, return2] = events.splice(-4);
    const atMs = 2_000 * this.#step;
    for (const event of [call1, call2, return1, return2])
      if (event !== undefined) events.push(Object.assign(event, { atMs }));
    return this;
  }

  /** Adds the final reads, and checks the history. */
  end() {
    this.#events.push({ type: "phase", atMs: 2_000 * ++this.#step, phase: "final" });
    for (const [key, value] of this.#finalValues)
      this.#call({ op: "range", key, serializable: true }, foundAnswer(key, value));
    const history = this.#events;
    const verdict = checkHistory(history);
    const run = { history, checks: verdict.checks };
    const findings = findingsOf(run);
    const file = historyOfText("h", history.map((event) => JSON.stringify(event)).join("\n"));
    const page = (): string => pageOfHistory(file, verdict, ["h"]);
    return { ...run, findings, causes: findings.map(({ cause }) => cause), told: violationOf(run), page };
  }

  #write(isKept: boolean): this {
    const [key, value] = [`w${this.#step + 1}`, `v${this.#step + 1}`];
    this.#finalValues.set(key, isKept ? value : undefined);
    return this.#call({ op: "put", key, value }, { op: "put" });
  }

  #call(operation: Operation, answer: OperationAnswer): this {
    const id = ++this.#step;
    const [client, atMs] = [id, 2_000 * id];
    this.#events.push({ type: "call", id, client, atMs, member: "n1", operation });
    this.#events.push({
      type: "return",
      id,
      client,
      atMs: atMs + 10,
      outcome: "ok",
      revision: unreported,
      raftTerm: 0,
      answer,
    });
    return this;
  }

  #fault(
    fault: string,
    hit: readonly string[],
    how: { readonly powerLoss?: true; readonly losses?: string[] } = {},
  ): this {
    this.#events.push({
      type: "fault",
      atMs: 2_000 * ++this.#step,
      fault,
      members: hit,
      result: "done",
      detail: "",
      ...how,
    });
    return this;
  }
}

const store = (): Store => new Store();
const rollback = () => store().killAll().keeps().cut().loses(12).heal().keeps().killAll().keeps();

test.each([
  ["in a cut, with power losses before and after it", rollback(), ["during a cut"]],
  [
    "in a cut that had no effect, before a power loss",
    store().keeps().cut().withdraw().loses(2).killAll().keeps(),
    ["after a power loss of all members"],
  ],
  ["before all members lose power", store().keeps().loses(2).killAll().keeps(), ["after a power loss of all members"]],
  [
    "before one loses power",
    store().loses().killOne().keeps().killAll(),
    ["after a power loss of one of several members"],
  ],
  [
    "at any time before the last crash",
    store().loses().killOne().loses().cut().loses().heal().loses().killAll().keeps(),
    ["after a power loss of all members"],
  ],
  [
    "in each crash, on a disk that is slow from the start",
    store().slowDisk().loses().crashAll().loses().killAll(),
    ["after a crash of all members"],
  ],
  [
    "in a power loss, on a disk that is slow from the start",
    store().slowDisk().keeps().loses().killAll(),
    ["after a power loss of all members"],
  ],
  [
    "in a power loss, on a disk that has become slow",
    store().keeps().slowDisk().loses().killAll(),
    ["after a power loss of all members"],
  ],
  ["just before a cut", store().keeps().loses().cut().keeps().heal().killAll(), ["after a cut"]],
  ["far from any fault", store().killAll().keeps().loses().keeps().killAll(), [""]],
  [
    "in two ways",
    rollback().loses().killOne().keeps(),
    ["during a cut", "after a power loss of one of several members"],
  ],
])("writes that are lost %s have the fault of their time in their cause", (_case, history, circumstances) => {
  expect(history.end().causes).toEqual(circumstances.map((words) => `durable: lost-write ${words}`.trim()));
});

test("a smaller plan shows the same bug if its cause names no other fault, or if it loses the same write", () => {
  const large = store().keeps().cut().loses().killOne().heal().keeps().end();
  const [cause = ""] = large.causes;
  const smaller = [
    store().keeps().loses().killOne(),
    store().keeps().keeps().loses().killAll(),
    store().keeps().loses().killAll(),
    store().keeps().loses(),
  ];
  expect(cause).toBe("durable: lost-write during a cut and after a power loss of one of several members");
  expect(smaller.map((it) => sameBugIn(it.keeps().end(), large, cause))).toEqual([
    "durable: lost-write after a power loss of one of several members",
    "durable: lost-write after a power loss of all members",
    undefined,
    "durable: lost-write",
  ]);
});

const withManyCuts = (history: Store): Store =>
  Array.from({ length: 6 }).reduce<Store>((it) => it.cut().heal(), history);

test.each([
  ["durable: lost-write", store().keeps().loses().killEach().keeps()],
  ["linearizable: stale-read", withManyCuts(store().put("a").put("b").killEach()).get("a")],
])("%s after a power loss of each node at once names all", (rule, history) => {
  const { findings, told } = history.end();
  const { steps } = told ?? expect.unreachable();
  const cause = `${rule} after a power loss of all members`;
  expect(findings.map((it) => it.cause)).toEqual([cause]);
  expect(causeMistakesOf(cause, steps, members.length)).toEqual([]);
  expect(steps.filter(({ text }) => text.includes("started again"))).toHaveLength(3);
});

test.each([
  ["has survived", store().keeps().put("a").crashAll().get("a").keeps().killAll(), "power loss of all"],
  ["was lost before", store().keeps().put("a").killOne().get(undefined).killAll(), "power loss of one of several"],
])("a loss is not blamed on a crash that the write %s", (_case, history, crash) => {
  const findings = history
    .finds(undefined)
    .end()
    .findings.filter(({ check }) => check === "durable");
  expect(findings.map((it) => it.cause)).toEqual([`durable: lost-write after a ${crash} members`]);
});

test.each([
  ["after", store().put("a").put("b").get("a").cut(), "No fault is needed: none was injected before the violation."],
  ["before", store().cut().heal().put("a").put("b").get("a"), undefined],
])("the report says whether a violation needs no fault, with a partition %s it", (_case, history, origin) => {
  const quiet = quietPlan([]);
  const plan = { ...quiet, target: { kind: "etcd", builds: [] } as const, link: { ...quiet.link, lossPpm: 0 } };
  expect(violationOf({ ...history.end(), plan })?.origin).toBe(origin);
});

test("a write that is lost without any fault is not said to have several", () => {
  const quiet = quietPlan([]);
  const plan = { ...quiet, target: { kind: "etcd", builds: [] } as const, link: { ...quiet.link, lossPpm: 0 } };
  expect(violationOf({ ...store().loses().end(), plan })?.origin).toBe(
    "It was acknowledged at 2.010 s. No fault is needed: none was injected before the violation.",
  );
});

test.each([
  ["an operation that has not ended", store(), { faults: [at(1_000).operation("n1", "snapshot")] }],
  ["the pauses of a checkpoint", store().healAll(), { audits: ["majority"] }],
] as const)("a violation may need %s, which the history lacks", (_case, history, planned) => {
  const quiet = quietPlan([]);
  const plan = {
    ...quiet,
    target: { kind: "etcd", builds: [] } as const,
    link: { ...quiet.link, lossPpm: 0 },
    ...planned,
  };
  const told = violationOf({ ...history.put("a").put("b").get("a").end(), plan });
  expect([told?.name, told?.origin]).toEqual(["stale read", undefined]);
});

test("a power loss of Faultline's simulated core is named so", () => {
  const { history, checks } = store().keeps().loses().killAll().end();
  const ofCore = history.map((it) =>
    it.type === "meta" ? ({ ...it, world: "sim", target: "faultline" } as const) : it,
  );
  expect(findingsOf({ history: ofCore, checks }).map((it) => it.cause)).toEqual([
    "durable: lost-write after a power loss of all members",
  ]);
});

test("a stale read during a slowdown does not hide those after other faults", () => {
  const slowed = store().put("a").slowDisk().put("b").get("a");
  expect(
    slowed
      .put("c")
      .killAll()
      .get("b")
      .end()
      .causes.filter((it) => it.startsWith("linearizable")),
  ).toEqual(["linearizable: stale-read", "linearizable: stale-read after a power loss of all members"]);
});

test("a stale read after another fault is the same bug only if it concerns the same writes", () => {
  const large = store().put("a").put("b").cut().pause().get("a").end();
  const smaller = [store().put("a").put("b").cut().get("a"), store().keeps().keeps().put("c").put("d").cut().get("c")];
  expect(smaller.map((it) => sameBugIn(it.end(), large, "linearizable: stale-read during a pause"))).toEqual([
    "linearizable: stale-read during a cut",
    undefined,
  ]);
});

test("causes that shrink to the same one are one entry, which has the words of the shrunk run", () => {
  const after = "durable: lost-write during a cut";
  const runs = [lossInCut().killOne(), lossInCut().killAll()].map((it) => shrunkRun(it, lossInCut()));
  expect(causesOf(runs).map(({ key }) => key)).toEqual([after]);
  expect(causesOf(runs).flatMap(linesOfCause)).toContain(`cause    signature: ${after}`);
  expect(causesOf(runs, undefined, { isSeparate: true }).map(({ key }) => key)).toEqual(
    runs.map(({ summary }) => summary.shrinking?.cause?.before),
  );
});

test("only a change of the rule warns that the shrunk run may show another bug", () => {
  const linesOf = (found: Store) =>
    causesOf([{ ...shrunkRun(found, lossInCut()), directory: "out" }]).flatMap(linesOfCause);
  const warning = expect.stringMatching(/advice .*another bug.*faultline replay out\/plan.json$/);
  expect(linesOf(lossInCut().killAll())).toContainEqual({ detail: warning });
  expect(linesOf(staleIn("cut"))).toContainEqual(warning);
});

test("beside the steps of a shrunk run, the further violations of the whole run take one line without their faults", () => {
  const found = store().put("a").put("b").killAll().get("a").finds("a");
  const lines = causesOf([shrunkRun(found, lossInCut())]).flatMap(linesOfCause);
  expect(lines.filter((line) => typeof line === "string" && line.includes("also"))).toEqual([
    expect.stringMatching(/^note +the run before shrinking also violates \w+$/),
  ]);
  expect(lines).toContainEqual({ detail: expect.stringMatching(/also violates \w+ before shrinking: /) });
});

test("a loss beside a fault that no signature blames does not deny that fault", () => {
  const history = store().keeps().loses().end().history;
  const slow = { type: "fault", atMs: 0, fault: "clogLinks", members: ["n1"], result: "done", detail: "" } as const;
  const { checks } = store().keeps().loses().end();
  expect(violationOf({ checks, history: history.toSpliced(1, 0, slow) })?.origin).not.toContain("No fault");
});

test("after a kill, the report of a lost write also shows the power loss that has changed the files of its node", () => {
  const { told } = store().loses().crashAll().keeps().keeps().undoesRename().keeps().cut().heal().end();
  expect(told?.steps.filter(({ kind }) => kind === "fault").map(({ text }) => text)).toEqual([
    "all members are killed",
    "n1, n2 and n3 are started again",
    expect.stringMatching(/^n1 loses power/),
    "n1 is started again",
  ]);
});

test("the report of a lost write shows each later power loss that may have undone it", () => {
  const { told } = store().loses().crashAll().keeps().undoesRename().keeps().undoesRename().keeps().end();
  expect(told?.steps.filter(({ text }) => text.startsWith("n1 loses power"))).toHaveLength(2);
});

test("the report of lost writes counts them, names the first, and shows only the cut into which they fall", () => {
  const { told, page } = rollback().end();
  expect(told).toMatchObject({
    name: "12 acknowledged writes were lost",
    sentence: expect.stringMatching(/^the first: call 5 \(put "w5" = "v5"\)/),
    origin:
      "All 12 were acknowledged from 10.010 s to 32.010 s, during one fault: n1 is cut off from the other members (8.000 s to 34.000 s). The steps leave out 1 later fault, which may be the reason instead.",
  });
  const faults = told?.steps.filter(({ kind }) => kind === "fault").map(({ text }) => text);
  expect(faults).toEqual(["n1 is cut off from the other members", "all links work again"]);
  expect(page()).toMatch(/<h1[^>]*>12 acknowledged writes were lost<\/h1>.*All 12 were acknowledged/s);
});

test("a store that loses all data in each crash has the first crash in all its causes, which are one entry", () => {
  const { causes, findings } = store()
    .put("a")
    .loses()
    .crashAll()
    .get(undefined)
    .put("b")
    .loses()
    .killAll()
    .get(undefined)
    .end();
  expect(causes).toEqual(
    ["durable: lost-write", "linearizable: stale-read"].map((rule) => `${rule} after a crash of all members`),
  );
  expect(new Set(findings.map(({ mechanism }) => mechanism))).toEqual(
    new Set(["all data is lost after a crash of all members"]),
  );
});

const staleRead = () => store().put("old").put("new").keeps().killAll().get("old").get("new");

test("lost writes are the headline also if a stale read came first, and each has a cause", () => {
  const { told, causes } = staleRead().loses(2).killAll().end();
  expect(told?.name).toBe("2 acknowledged writes were lost");
  expect(causes).toEqual([
    "durable: lost-write after a power loss of all members",
    "linearizable: stale-read after a power loss of all members",
  ]);
});

test("a stale read names its value, when it was written, and the write that replaced it", () => {
  const { told, causes } = store().killAll().put("old").pause().put("new").put("newest").get("old").end();
  expect(told).toMatchObject({
    name: "stale read",
    sentence:
      'at n1, call 7 (get "k") returned "old" at 14.010 s, which call 3 wrote at 6.010 s; call 5 (put "k" = "new") had replaced it, and was acknowledged at 10.010 s',
  });
  expect(causes).toEqual(["linearizable: stale-read during a pause"]);
});

test.each([
  ["a missing key", store().put("a").get(undefined), ["stale-read"]],
  ["either of two concurrent writes in turn", store().putBoth("a", "b").get("a").get("b"), ["stale-read"]],
  ["old values with and without a fault", store().put("a").put("b").get("a").cut().get("a"), ["stale-read"]],
  ["a value that no call wrote", store().put("a").get("x"), ["no-order"]],
  [
    "an old value, and then one that no call wrote",
    store().put("a").put("b").get("a").get("x"),
    ["no-order", "stale-read"],
  ],
  [
    "an old value, and then two swaps of one value",
    store().put("a").put("b").get("a").swap("b", "c").swap("b", "d"),
    ["no-order", "stale-read"],
  ],
])("reads of %s have their own rules", (_case, history, rules) => {
  expect(history.end().causes).toEqual(rules.map((rule) => `linearizable: ${rule}`));
});

test("a stale read with revisions does not hide a later wrong answer", () => {
  const history = new Recorder()
    .put(1, "k", "a", 2)
    .put(2, "k", "b", 3)
    .get(3, "k", 2, kv("k", "a", 2));
  const [first] = checkHistory(history.get(4, "k", 3, kv("k", "never written", 3)).events).checks;
  expect(first?.violations.map(({ rule }) => rule)).toEqual([
    expect.stringMatching(/real-time|seen-too-early/),
    "wrong-answer",
  ]);
});

test("an accepted stale read excuses no lost write and no lost update", () => {
  const cause = "linearizable: stale-read after a power loss of all members";
  const path = temporaryFolder({
    "known/stale/plan.json": serialisePlan(quietPlan([])),
    "known/stale/cause.json": JSON.stringify({ format: "faultline-cause", version: 3, cause, example: "" }),
  });
  const known = new KnownCauses(new KnownFailures(join(path, "known")), join(path, "out"));
  const newIn = (history: Store): string[] =>
    history.end().findings.flatMap((finding) => (known.nameOf(finding) === undefined ? finding.violation.rule : []));
  expect(newIn(staleRead())).toEqual([]);
  expect(newIn(staleRead().loses().killAll())).toEqual(["lost-write"]);
  expect(newIn(staleRead().swap("new", "a").swap("new", "b"))).toEqual(["no-order"]);
});

test("a known stale read does not excuse calls that could not be decided beside it", () => {
  const checks = staleRead()
    .end()
    .checks.filter(({ name }) => name === "linearizable");
  const causes = [{ cause: "stale", check: "linearizable", position: 0, known: "stale" }];
  const run = { scenario: "s", seed: 1, world: "real", verdict: "violated", causes } as const;
  const undecided = checks.map((check) => ({ ...check, isPartlyUndecided: true as const }));
  expect([checks, undecided].map((it) => judge({ runs: [{ ...run, checks: it }] }).verdict)).toEqual([
    "holds",
    "unknown",
  ]);
});

test.each([
  ["the lost key", store().put("a").killAll().get(undefined).finds(undefined), [undefined, "durable"]],
  ["a value that no call wrote", store().put("a").killAll().get("").finds(""), [undefined, "durable"]],
  ["another key", store().put("a").put("b").get("a").loses().killAll(), [undefined, undefined]],
])("a wrong read of %s follows from a lost write only if it shows that loss", (_case, history, origins) => {
  const findings = history.end().findings.filter(({ check }) => check === "durable" || check === "linearizable");
  expect(findings.map(({ origin }) => origin?.check)).toEqual(origins);
});

test("a final read calls no value earlier that no call wrote", () => {
  expect(store().put("a").killAll().finds("").end().told?.sentence).toMatch(/value "", which no accepted call wrote$/);
});

test("a final read names the call that wrote its value to another key", () => {
  const { told } = store().keeps().put("a").killAll().finds("v1").end();
  expect(told?.sentence).toMatch(/value "v1", which call 1 wrote to another key$/);
});

test("a stale read after a crash is no loss if a later read shows the newer value", () => {
  const { told } = store().put("a").put("b").killAll().get("a").get("b").end();
  expect(told?.sentence).toMatch(/a later read shows the newer value, so it is not lost$/);
});

test.each(["refuses", "failsToSwap"] as const)(
  "a write that the store %s and applies is no loss, and has no fault",
  (refusal) => {
    const refused = () => store().cut().put("a").heal().killOne()[refusal]("b").finds("b");
    const runs = [refused().get("b").end(), refused().end()];
    expect(runs.map(({ causes }) => causes)).toEqual([
      ["linearizable: no-order of a refused write", "serializable: unwritten-value", "durable: unwritten-value"],
      ["serializable: unwritten-value", "durable: unwritten-value"],
    ]);
    for (const { told } of runs) expect(told?.name).toBe("a refused write took effect");
    expect(causesOf(runs.map((it) => listedRun(it)))).toMatchObject([{ signatures: 3 }]);
  },
);

test("a long line is cut between words", () => {
  const line = "every member crashed in between, so the newer value may be lost ".repeat(3).trim();
  for (let length = 40; length < line.length; length++) {
    const short = shortened(line, length);
    expect(short.split(" ").filter((word) => !line.split(" ").includes(word))).toEqual(["…"]);
  }
  expect(shortened("x".repeat(200), 100)).toBe(`${"x".repeat(60)} … ${"x".repeat(35)}`);
});

test("a lost write names the cut in which it was sent, although its answer follows the repair", () => {
  const { findings } = store().keeps().cut().loses().healsBeforeAnswer().keeps().end();
  expect(findings.map(({ cause }) => cause)).toEqual(["durable: lost-write during a cut"]);
});

/** A run of a campaign whose first cause has shrunk to `after`. */
const shrunkRun = (found: Store, shrunk = found, mechanism?: string) =>
  listedRun(found.end(), { shrunk: shrunk.end(), mechanism });
const lossInCut = () => store().keeps().cut().loses();
const lossInPowerLoss = () => store().keeps().loses().killAll();
const staleIn = (fault: "cut" | "pause" | "killOne", before = store()) =>
  before.put("a").put("b")[fault]().get("a").finds("b");

test.each([
  ["a loss during a pause", store().keeps().pause().loses(), 1],
  ["a loss during a cut and a power loss", lossInCut().killAll(), 1],
  ["a loss after a power loss", lossInPowerLoss(), 1],
  ["a loss during a fault of a disk", store().keeps().failFile().loses(), 1],
  ["a stale read during a cut", staleIn("cut"), 2],
])("two runs shrink to a loss during a cut and to %s, and the rule decides their entries", (_, other, entries) => {
  const runs = [shrunkRun(store().keeps().loses().killOne(), lossInCut()), shrunkRun(lossInPowerLoss(), other)];
  expect(causesOf(runs)).toHaveLength(entries);
});

test("an entry gives the number of runs and the shrunk result of each further cause", () => {
  const runs = [
    shrunkRun(staleIn("cut")),
    shrunkRun(staleIn("killOne"), staleIn("pause")),
    listedRun(staleIn("killOne").end()),
  ];
  expect(causesOf(runs).map(({ harms }) => harms)).toEqual([
    [
      expect.stringMatching(
        /^linearizable: stale-read during a pause \(2 runs, such as s 1, shrunk to 5 parts; before shrinking: .*power loss .*\)$/,
      ),
    ],
  ]);
});

test("a further cause that shrinks to the signature of its entry does not repeat that", () => {
  const runs = [shrunkRun(staleIn("cut")), shrunkRun(staleIn("pause"), staleIn("cut"))];
  expect(causesOf(runs).flatMap(({ harms }) => harms)).toEqual([
    "linearizable: stale-read during a pause, but only before shrinking (s 1, shrunk to 5 parts)",
  ]);
});

test("a second loss of a shrunk run stands beside its first", () => {
  const both = shrunkRun(lossInCut().heal().keeps().keeps().loses().killAll(), lossInCut());
  expect(causesOf([both])).toMatchObject([{ harms: ["durable: lost-write after a power loss of all members (s 1)"] }]);
});

test("an overview counts and names each signature of an entry, also that from before shrinking", () => {
  const causes = causesOf([shrunkRun(staleIn("killOne"), staleIn("cut")), shrunkRun(staleIn("pause"))]);
  expect(causes.map(runsText)).toEqual(["2 runs, 2 signatures"]);
  expect(causeSection(causes.map((it) => ({ ...it, pictured: undefined, link: undefined })))).toMatch(
    /2 failure signatures in one entry.*during a cut.*Before shrinking: [^<]*power loss.*With it: [^<]*pause/s,
  );
});

test("a stale read joins the loss of its only run, but not if it occurs in every run and the loss does not", () => {
  const both = shrunkRun(staleIn("cut", lossInCut().heal().keeps()), lossInCut());
  const signaturesOf = (...runs: ListedRun[]) => causesOf(runs).map(({ signatures }) => signatures);
  expect([signaturesOf(both), signaturesOf(both, shrunkRun(staleIn("cut")))]).toEqual([[2], [1, 1]]);
});

test("an unshrunk loss never stands under the stale read of its run", () => {
  const found = staleIn("cut", lossInCut().heal().keeps()).end();
  expect(causesOf([listedRun(found, { shrunk: staleIn("cut").end(), first: "linearizable" })])).toMatchObject([
    { key: "durable: lost-write during a cut", signatures: 2 },
  ]);
});

test("an unshrunk cause is one entry, although only one of its runs shows a mechanism", () => {
  const runs = ["a wipe", undefined].map((mechanism) => listedRun(lossInPowerLoss().end(), { mechanism }));
  expect(causesOf(runs)).toHaveLength(1);
});

test("a run that shrinks from the cause of one bug to that of another does not merge the two bugs", () => {
  const runs = [
    shrunkRun(lossInPowerLoss(), lossInPowerLoss(), "a wipe"),
    shrunkRun(lossInPowerLoss(), staleIn("cut")),
  ];
  expect(causesOf(runs).map(({ key }) => key)).toEqual([
    "durable: lost-write after a power loss of all members",
    "linearizable: stale-read during a cut",
  ]);
});

test("a stale read joins a lost write if its shrunk run shows that loss behind it", () => {
  const shrunk = store().put("a").cut().put("b").heal().get("a").finds("a").end();
  const stale = listedRun(staleIn("cut").end(), { shrunk, first: "linearizable" });
  expect(causesOf([shrunkRun(lossInCut()), stale])).toHaveLength(1);
});
