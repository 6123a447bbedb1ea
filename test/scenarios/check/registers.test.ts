/*
 * Histories without revisions: lost writes, stale reads, and the final reads that wait for them.
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { bytesOfText, type Reply } from "../../../core/index.ts";
import { divergenceOf } from "../../../reports/explain/divergence.ts";
import { violationOf } from "../../../reports/explain/explanation.ts";
import { withoutFiles } from "../../../scenarios/check/evidence.ts";
import {
  compareAndSet,
  compareAndSetAnswer,
  foreignAnswer,
  foreignCall,
  foreignFailure,
  foreignMeta,
  foundAnswer,
} from "../../../scenarios/check/formats/foreign.ts";
import { valueReadsOf } from "../../../scenarios/check/replaced-reads.ts";
import { compileHistory } from "../../../scenarios/history/compile-history.ts";
import type { HistoryEvent, Operation, OperationAnswer } from "../../../scenarios/history/history.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import { type FinalOutput, type FinalReads, FinalSession } from "../../../scenarios/run/session/final.ts";
import { Recorder } from "../../../scenarios/run/session/recorder.ts";
import { verdictOfRun } from "../../../scenarios/verdict/run-verdict.ts";
import { situationsOf } from "../../../scenarios/verdict/situations.ts";
import { forAll } from "../../kit/for-all.ts";
import { blameMistakesOf } from "../../worlds/true-lines.ts";
import { checkByName } from "./history-kit.ts";

let lastId = 1_000;

function call(operation: Operation, end: OperationAnswer | "failed" | "unknown", member = "n1"): HistoryEvent[] {
  const id = ++lastId;
  const returned = typeof end === "string" ? foreignFailure(id, id, end, "error") : foreignAnswer(id, id, end);
  return [Object.assign(foreignCall(id, id, operation), { member }), returned];
}
const put = (value: string, end?: "failed" | "unknown") => call({ op: "put", key: "k", value }, end ?? { op: "put" });
const get = (value: string | undefined, member?: string) =>
  call({ op: "range", key: "k", serializable: true }, foundAnswer("k", value), member);
const swap = (from: string, to: string, succeeded: boolean) =>
  call(compareAndSet("k", from, to), compareAndSetAnswer(succeeded));
const deleted = { op: "deleteRange", deleted: unreported } as const;
const remove = (end?: "failed" | "unknown") => call({ op: "deleteRange", key: "k" }, end ?? deleted);
const final: HistoryEvent = { type: "phase", atMs: 0, phase: "final" };
/** Both calls are in flight at once. */
const overlap = (a: HistoryEvent[], b: HistoryEvent[]) => [...a.slice(0, 1), ...b, ...a.slice(1)];

const verdictOf = (name: string, parts: readonly (HistoryEvent | HistoryEvent[])[]) =>
  checkByName(name)?.check(parts.flat(), { steps: 1_000 }).verdict;

test.each([
  ["the last value is read", "holds", [put("a"), put("b"), final, get("b")]],
  ["the key is missing", "violated", [put("a"), final, get(undefined)]],
  ["a replaced value is back", "violated", [put("a"), put("b"), final, get("a")]],
  ["either of two overlapping writes is read", "holds", [overlap(put("a"), put("b")), final, get("b")]],
  ["a write with an unknown outcome came late", "holds", [put("a", "unknown"), put("b"), final, get("a")]],
  ["a swap has seen that write", "violated", [put("a", "unknown"), swap("a", "b", true), final, get("a")]],
  ["a refused swap changes nothing", "holds", [put("a"), swap("x", "b", false), final, get("a")]],
  ["a deleted key returns", "violated", [put("a"), remove(), final, get("a")]],
  ["a write after a delete is missing", "violated", [remove(), put("a"), final, get(undefined)]],
  ["a failed delete takes effect", "violated", [put("a"), remove("failed"), final, get(undefined)]],
  ["a delete with an unknown outcome came late", "holds", [remove("unknown"), put("a"), final, get(undefined)]],
  ["only one member lags", "holds", [put("a"), final, get(undefined), get("a", "n2")]],
  ["the member catches up", "holds", [put("a"), final, get(undefined), get("a")]],
  ["the last member that had it rolls back", "violated", [put("a"), final, get("a"), get(undefined)]],
])("durable: if %s, the verdict is %s", (_case, verdict, parts) => {
  expect(verdictOf("durable", parts)).toBe(verdict);
});

test("a delete without a count may take effect after an overlapping put, also if a range reads its key", () => {
  const none = call({ op: "range", key: "a", rangeEnd: "z" }, foundAnswer("k", undefined));
  const histories = [
    [overlap(remove(), put("a")), none],
    [remove(), put("a"), none],
  ];
  expect(histories.map((parts) => verdictOf("linearizable", parts))).toEqual(["holds", "violated"]);
});

/** A monotonic read of the client 1. */
function sees(value: string | undefined, end?: "unknown", member?: string): HistoryEvent[] {
  const read = { op: "range", key: "k", serializable: true, monotonic: true } as const;
  return call(read, end ?? foundAnswer("k", value), member).map((event) => ({ ...event, client: 1 }));
}

test.each([
  ["it goes back to a replaced value", "violated", [put("a"), put("b"), sees("b"), sees("a")]],
  ["the key disappears", "violated", [put("a"), sees("a"), sees(undefined)]],
  ["a deleted key returns", "violated", [put("a"), remove(), sees("a"), sees(undefined), sees("a")]],
  ["the key disappears before its delete", "violated", [put("a"), sees("a"), sees(undefined), remove()]],
  ["the key is absent twice", "holds", [sees(undefined), put("a"), sees("a"), remove(), sees(undefined)]],
  ["two writes overlap", "holds", [overlap(put("a"), put("b")), sees("b"), sees("a")]],
  ["one of them returns", "violated", [overlap(put("a"), put("b")), sees("b"), sees("a"), sees("b")]],
  ["a write with an unknown outcome came late", "holds", [put("a", "unknown"), put("b"), sees("b"), sees("a")]],
  ["a swap has seen that write", "violated", [put("a", "unknown"), swap("a", "b", true), sees("b"), sees("a")]],
  ["an error has ended the connection", "holds", [put("a"), put("b"), sees("b"), sees("", "unknown"), sees("a")]],
  ["another node answers", "holds", [put("a"), put("b"), sees("b"), sees("a", undefined, "n2")]],
  ["another client reads", "holds", [put("a"), put("b"), sees("b"), get("a")]],
])("monotonic reads: if %s, the verdict is %s", (_case, verdict, parts) => {
  expect(verdictOf("serializable", parts)).toBe(verdict);
});

test.each([
  ["an old value", "holds", [put("a"), put("b"), get("a"), get(undefined)]],
  ["the value of a write with an unknown outcome", "holds", [put("a"), put("b", "unknown"), get("b")]],
  ["the value of a failed write", "violated", [put("a"), put("b", "failed"), get("b")]],
  ["the value of a later write", "violated", [get("a"), put("a")]],
])("serializable: for a stale read of %s, the verdict is %s", (_case, verdict, parts) => {
  expect(verdictOf("serializable", parts)).toBe(verdict);
});

test("members without revisions never differ at a revision", () => {
  expect(divergenceOf([put("a"), put("b"), get("a", "n2")].flat())).toBeUndefined();
});

test("without terms, each change of the leading member is an election", () => {
  const roles = ["n1", "n1", "n2", "n1"].map(
    (member) => ({ type: "role", atMs: 0, member, role: "leader", term: 0 }) as const,
  );
  const met = situationsOf([foreignMeta("store", unreported), ...roles], 0);
  expect(met).toEqual({ leaderChanged: 2, memberRestarted: 0, pauseTookEffect: 0 });
});

/** Answers each final read one second after its call. Returns the members that were asked, and the missing reads. */
function finalReads(
  valueAt: (member: number, nowMs: number) => string | undefined,
  leader?: number,
  how: FinalReads = {},
  later: readonly HistoryEvent[] = [],
) {
  const recorder = new Recorder({ plan: { clients: [], watches: [] } });
  for (const event of [...put("a"), ...later, final]) recorder.record(event);
  const session = new FinalSession({
    members: ["n1", "n2"],
    recorder,
    keyByKey: { has: ["read", "write"], promises: ["durable"] },
    boundMs: 5_000,
    readsAt: leader === undefined ? "each" : "leader",
    ...how,
  });
  const asked: number[] = [];
  let outputs: readonly FinalOutput[] = [];
  for (let nowMs = 0; ; nowMs += 1_000) {
    const finished = outputs.find((output) => output.type === "finished");
    if (finished !== undefined)
      return { asked, missing: finished.missing.map(({ member }) => member), isStale: finished.isStale };
    const sent = outputs.find((output) => output.type === "call");
    if (sent === undefined) {
      outputs = session.step({ type: "wake", nowMs });
      continue;
    }
    asked.push(sent.member);
    if (leader !== undefined && sent.member !== leader) {
      outputs = session.step({
        type: "reply",
        nowMs,
        callId: sent.callId,
        reply: { ok: false, refusal: "noLeader" },
      });
      continue;
    }
    const keyValues = [valueAt(sent.member, nowMs) ?? []]
      .flat()
      .map((value) => ({ key: bytesOfText("k"), value: bytesOfText(value), modRevision: unreported, lease: 0n }));
    const reply = { ok: true, header: { revision: unreported }, answer: { type: "range", keyValues } };
    outputs = session.step({ type: "reply", nowMs, callId: sent.callId, reply: reply as unknown as Reply });
  }
}

test.for([
  ["each", [0, 1, 0, 1]],
  ["forwarded", [0, 0, 1]],
] as const)("with readsAt %s, the final reads of two keys go to the members %j", ([readsAt, asked]) => {
  const other = call({ op: "put", key: "other", value: "a" }, "unknown");
  expect(finalReads(() => "a", undefined, { readsAt }, other).asked).toEqual(asked);
});

test("forwarded final reads go to the member that has last led, and the last one to each member", () => {
  const other = call({ op: "put", key: "other", value: "a" }, "unknown");
  expect(finalReads(() => "a", undefined, { readsAt: "forwarded", likelyLeader: () => 1 }, other).asked).toEqual([
    1, 0, 1,
  ]);
});

test("after a stale final read, all members are read again until it has caught up", () => {
  const result = finalReads((member, nowMs) => (member === 1 && nowMs < 3_000 ? undefined : "a"));
  expect(result).toEqual({ asked: [0, 1, 0, 1], missing: [] });
});

test("a write with an unknown outcome must reach all members or none, if the plan says so", () => {
  const lost = put("b", "unknown");
  expect(finalReads((member) => (member === 1 ? "b" : "a"), undefined, {}, lost).missing).toEqual([]);
  expect(finalReads((member) => (member === 1 ? "b" : "a"), undefined, { mustAgree: true }, lost).missing).toEqual([
    "n2",
  ]);
  expect(
    finalReads((member, nowMs) => (member === 1 && nowMs < 3_000 ? "b" : "a"), undefined, { mustAgree: true }, lost)
      .missing,
  ).toEqual([]);
});

test("a diverged replica does not pass because another one happens to answer for it", () => {
  let reads = 0;
  const atAnyReplica = () => (reads++ % 7 === 0 ? undefined : "a");
  expect(finalReads(atAnyReplica, undefined, { mustAgree: true }).missing).toHaveLength(1);
});

test("after a restart, only that member repeats a read that must be fresh, and all repeat one that may be stale", () => {
  const keyByKey = { has: ["read", "write"], promises: ["durable", "linearizable-reads"] };
  expect(finalReads(() => "a", undefined, { restarted: [1], keyByKey }).asked).toEqual([1]);
  expect(finalReads(() => "a", undefined, { restarted: [1] }).asked).toEqual([0, 1]);
});

test("if only the leader answers, the final reads look for it, and fail once without one", () => {
  expect(finalReads(() => "a", 1)).toEqual({ asked: [0, 1], missing: [] });
  expect(finalReads((_, nowMs) => (nowMs < 4_000 ? undefined : "a"), 1)).toEqual({ asked: [0, 1, 1], missing: [] });
  expect(finalReads(() => "a", 2).missing).toHaveLength(1);
});

test("a member that does not catch up in time is reported once", () => {
  expect(finalReads((member) => (member === 1 ? undefined : "a")).missing).toEqual(["n2"]);
});

test("a write that all members lack makes the reads stale, so that no further series waits for it", () => {
  expect(finalReads(() => undefined)).toMatchObject({ missing: [], isStale: true });
});

const kill: HistoryEvent = { type: "fault", atMs: 0, fault: "kill", members: ["n1"], result: "done", detail: "" };
const meta = Object.assign(foreignMeta("store", unreported), { members: ["n1"] });
const read = (key: string, value?: string) => call({ op: "range", key }, foundAnswer(key, value));
const resultsOf = (names: readonly string[], parts: readonly (HistoryEvent | HistoryEvent[])[]) =>
  names.flatMap((name) => checkByName(name)?.check([meta, ...parts.flat()], { steps: 1_000 }) ?? []);

test.each([
  ["a crash after a write", [put("a"), kill], "holds", []],
  ["a crash before the first write", [kill, put("a")], "unknown", ["durable"]],
  ["no crash", [put("a")], "holds", ["durable"]],
])("the evidence of a promised durable, with %s", (_name, parts, verdict, untested) => {
  const checks = resultsOf(["linearizable", "durable"], [...parts, final, read("k", "a")]);
  const run = verdictOfRun({ checks, history: [], plan: { faults: [], requires: ["durable"] } });
  expect([run.verdict, run.untested.map(({ name }) => name)]).toEqual([verdict, untested]);
});

test("values that survive a crash of nodes without files are no evidence, but a loss is still a violation", () => {
  const verdictWith = (value?: string) =>
    withoutFiles(resultsOf(["durable"], [put("a"), kill, final, read("k", value)]))[0]?.verdict;
  expect([verdictWith("a"), verdictWith()]).toEqual(["unknown", "violated"]);
});

test.each([
  ["comes before the write", [read("k"), put("a")]],
  ["is of another key", [put("a"), read("other")]],
  ["follows a write with an unknown outcome", [put("a", "unknown"), read("k")]],
])("a read is no evidence of an order if it %s", (_name, parts) => {
  expect(resultsOf(["linearizable"], parts)).toMatchObject([{ judged: 0 }]);
});

test("an old value after a crash of all members may be a loss, although a later write hides it", () => {
  const detailWith = (...between: HistoryEvent[]) =>
    resultsOf(["linearizable"], [put("a"), put("b"), between, read("k", "a"), put("c")])[0]?.detail;
  expect(detailWith(kill)).toContain("may be lost");
  expect(detailWith()).not.toContain("lost");
});

const freshGet = (value: string | undefined) => call({ op: "range", key: "k" }, foundAnswer("k", value));

test.each([
  [/returned "a".*had deleted the key/, [put("a"), remove(), freshGet("a")]],
  [/returned no such key.*had created it/, [remove(), put("a"), freshGet(undefined), remove()]],
])("a stale read beside a delete says %s", (text, parts) => {
  const { violations } = checkByName("linearizable")?.check(parts.flat(), { steps: 10_000 }) ?? expect.unreachable();
  expect(violations).toMatchObject([{ rule: "stale-read", text: expect.stringMatching(text) }]);
});

const readAt = (member: string, value: string) => call({ op: "range", key: "k" }, foundAnswer("k", value), member);

test.each([
  ["a failed comparison", () => swap("A", "C", false), "stale read", /^at n3, call \d+ \(get "k"\) returned "A"/],
  ["nothing else", () => [], "reads disagree", /^at n3 and n2, .*does not show which read is wrong$/],
])("after two overlapping puts and %s, reads of both values call neither newer", (_case, between, name, sentence) => {
  const history = [overlap(put("A"), put("B")), between(), readAt("n3", "A"), readAt("n2", "B")].flat();
  const told = violationOf({ history, checks: resultsOf(["linearizable"], history) });
  expect(told).toMatchObject({ name, sentence: expect.stringMatching(sentence) });
  expect(told?.sentence).not.toContain("newer");
  expect(told?.steps.map(({ text }) => text).join()).toContain('put "k" = "A"');
});

test("reads that disagree have both outputs and keep their marks, and an unanswered write may have come twice", () => {
  const history = [put("a", "unknown"), freshGet("a"), put("b"), freshGet("b"), freshGet("a")].flat();
  const told = violationOf({ history, checks: resultsOf(["linearizable"], history) });
  expect(told?.outputs).toEqual({
    expected: '"b", or a newer value, if the earlier reads are right',
    received: `"a", in call ${lastId}`,
  });
  expect(told?.sentence).toContain(`possible that call ${lastId - 4}, whose outcome is unknown, took effect twice`);
  expect(told?.steps.filter(({ isWrong }) => isWrong)).toEqual([]);
  expect(resultsOf(["linearizable"], [put("a"), put("b"), freshGet("a")])[0]?.detail).not.toContain("twice");
});

test("the property of blame rejects a right read, and a disagreement that a comparison decides", () => {
  const history = [overlap(put("A"), put("B")), swap("A", "C", false), freshGet("A"), freshGet("B")].flat();
  const [wrong, right] = [lastId - 1, lastId];
  expect([[wrong], [right], [wrong, right]].map((suspects) => blameMistakesOf({ suspects }, history).length)).toEqual([
    0, 1, 1,
  ]);
});

const laggingCall = fc.record({
  kind: fc.constantFrom("put", "put", "unanswered", "remove", "swap", "get", "get", "get"),
  lag: fc.nat(1),
  before: fc.nat(2),
  after: fc.nat(2),
});

forAll([fc.array(laggingCall, { minLength: 4, maxLength: 16, size: "max" })], { numRuns: 1_000 })(
  "if some reads lag, a report blames one of those, and the contradiction disappears without them",
  (calls) => {
    const states: (string | undefined)[] = [undefined];
    const lagging: number[] = [];
    const timed = calls.flatMap(({ kind, lag, before, after }, at) => {
      const [present, seen, value] = [states.at(-1), states.at(-1 - lag), `v${at}`];
      const events = {
        put: () => put(value),
        unanswered: () => put(value, "unknown"),
        remove: () => remove(),
        swap: () => call(compareAndSet("k", seen, value), compareAndSetAnswer(seen === present)),
        get: () => freshGet(seen),
      }[kind]();
      if (kind === "get" && seen !== present) lagging.push(lastId);
      if (kind !== "get" && (kind !== "swap" || seen === present)) states.push(kind === "remove" ? undefined : value);
      // With a fault after each call, each stale read is reported.
      return [
        ...events.map((event) => ({ event, time: event.type === "call" ? at - before - 0.1 : at + after + 0.1 })),
        { event: kill, time: at },
      ];
    });
    const history = timed.sort((a, b) => a.time - b.time).map(({ event }) => event);
    for (const violation of resultsOf(["linearizable"], history).flatMap(({ violations }) => violations)) {
      expect(blameMistakesOf(violation, history), violation.text).toEqual([]);
      expect(
        (violation.suspects ?? lagging).filter((id) => lagging.includes(id)),
        violation.text,
      ).not.toEqual([]);
    }
    expect(
      verdictOf(
        "linearizable",
        history.filter((it) => !("id" in it && lagging.includes(it.id))),
      ),
    ).not.toBe("violated");
  },
);

const modelCall = fc.record({
  kind: fc.constantFrom("put", "remove", "remove", "create", "swap", "get", "lagging"),
  end: fc.constantFrom("ok", "ok", "ok", "ok", "failed", "dropped", "late"),
  before: fc.nat(4),
  after: fc.nat(4),
});

forAll([fc.array(modelCall, { maxLength: 24, size: "max" })], { numRuns: 500 })(
  "a correct store with deletes, unknown outcomes and a lagging replica breaks no check",
  (calls) => {
    const states: (string | undefined)[] = [undefined];
    let applied = 0;
    // Each call takes effect at the time `at`. A late one has given up by then.
    const timed = calls.flatMap(({ kind, end, before, after }, at) => {
      const [old, value] = [states.at(-1), `v${at}`];
      if (kind === "lagging") {
        applied = Math.max(applied, states.length - 1 - before);
        return sees(states[applied]).map((event) => ({ event, time: at }));
      }
      const expected = kind === "swap" ? states.at(-1 - (before % 2)) : undefined;
      const writes = kind === "put" || kind === "remove" || (kind !== "get" && old === expected);
      if (writes && (end === "ok" || end === "late")) states.push(kind === "remove" ? undefined : value);
      const error = end === "ok" ? undefined : end === "failed" ? end : "unknown";
      const compare = () => call(compareAndSet("k", expected, value), error ?? compareAndSetAnswer(writes));
      const events = {
        put: () => put(value, error),
        remove: () => remove(error),
        get: () => freshGet(old),
        create: compare,
        swap: compare,
      }[kind]();
      const isEarly = (event: HistoryEvent) => event.type === "call" || (end === "late" && kind !== "get");
      return events.map((event) => ({ event, time: isEarly(event) ? at - before - 0.1 : at + after + 0.1 }));
    });
    const history = [
      ...timed.sort((a, b) => a.time - b.time).map(({ event }) => event),
      final,
      ...freshGet(states.at(-1)),
    ];
    for (const name of ["linearizable", "serializable", "durable"]) {
      expect(checkByName(name)?.check(history, { steps: 1e6 }).violations, name).toEqual([]);
    }
    expect(valueReadsOf(compileHistory(history)).replaced).toEqual([]);
  },
);
