/*
 * The causes of halts and of broken conditions.
 */
import { expect, test } from "vitest";
import { causesOf } from "../../../reports/explain/campaign/causes.ts";
import { KnownCauses } from "../../../reports/files/known-causes.ts";
import { KnownFailures } from "../../../reports/files/known-failures.ts";
import { foundAnswer } from "../../../scenarios/check/formats/foreign.ts";
import { resultOf, type Violation } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent, Operation, OperationAnswer } from "../../../scenarios/history/history.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import { FaultEvidence } from "../../../scenarios/verdict/signature/fault-evidence.ts";
import { acknowledgedWritesOf } from "../../../scenarios/verdict/signature/halts.ts";
import { findingsOf, harmsOf, sameBugIn } from "../../../scenarios/verdict/signature/signatures.ts";
import type { CheckedRun } from "../../../scenarios/verdict/signature/store-findings.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { quietPlan } from "../../sim/scopes/cluster/quiet-plan.ts";
import { listedRun } from "./listed-run.ts";

/** The time of the call is also its id. */
const answered = (atMs: number, member: string, operation: Operation, answer: OperationAnswer): HistoryEvent[] => [
  { type: "call", id: atMs, client: 1, atMs, member, operation },
  { type: "return", id: atMs, client: 1, atMs, outcome: "ok", revision: unreported, raftTerm: 0, answer },
];

/** The last write comes at 3 s. From 4 to 6 s, n2 is down. */
const outage: readonly HistoryEvent[] = [
  ...answered(3_000, "n1", { op: "put", key: "k", value: "v" }, { op: "put" }),
  { type: "fault", atMs: 4_000, fault: "kill", members: ["n2"], result: "done", detail: "" },
  { type: "life", atMs: 4_000, member: "n2", event: "ended", detail: "" },
  { type: "fault", atMs: 6_000, fault: "healAll", members: [], result: "done", detail: "" },
  { type: "phase", atMs: 6_000, phase: "liveness" },
];
const survived = { member: "n3", atMs: 500, text: "nothing to snapshot" };
const reaction = { member: "n3", atMs: 4_100, text: "heartbeat failed" };
const lasting = { member: "n3", atMs: 15_000, text: "log not found" };

type Logged = NonNullable<Violation["logged"]>;

const halt = (...logged: Logged): CheckedRun => ({
  history: outage,
  checks: [resultOf("progress", [{ rule: "no-progress", text: "", calls: [], watches: [], logged }], 1, "")],
});

function disagreement(deviating: string, ...logged: Logged): CheckedRun {
  const answers = ["n1", "n2", "n3"].flatMap((name, turn) =>
    answered(
      20_000 + turn,
      name,
      { op: "observe", condition: "state" },
      { op: "observe", value: name === deviating ? 1 : 2 },
    ),
  );
  const violation = { rule: "nodes-disagree", text: "", calls: [20_000, 20_001], watches: [], place: "state", logged };
  return { history: [...outage, ...answers], checks: [resultOf("conditions", [violation], 1, "")] };
}

const firstOf = (run: CheckedRun) => findingsOf(run)[0] ?? expect.unreachable();

test("the cause of a halt has no error that the cluster has survived, or that has ended with a fault", () => {
  const runs = [halt(lasting), halt(survived, lasting), halt(reaction, lasting), halt(survived)];
  expect(runs.map((run) => firstOf(run).cause)).toEqual([
    ...Array(3).fill("progress: no-progress (the log says: log not found)"),
    "progress: no-progress",
  ]);
});

test("an error during a fault is the evidence of a halt that has no other, until a smaller plan lacks it", () => {
  const cause = "progress: no-progress (the log says: heartbeat failed)";
  expect([halt(), halt(lasting)].map((smaller) => sameBugIn(smaller, halt(reaction), cause))).toEqual([
    "progress: no-progress",
    undefined,
  ]);
});

test("nodes that disagree get the cause of a lasting error, or else of a restart of the deviating one", () => {
  const runs = [disagreement("n2", reaction, lasting), disagreement("n2", reaction), disagreement("n1")];
  expect(runs.map((run) => firstOf(run).cause)).toEqual([
    "conditions: nodes-disagree at state (the log says: log not found)",
    "conditions: nodes-disagree at state after a restart of the deviating node",
    "conditions: nodes-disagree at state without a restart of the deviating node",
  ]);
});

test.each([
  ["n2", [], true],
  ["n1", [], false],
  ["n2", [lasting], false],
])("a failed final read at %s with the errors %j follows from the deviation of n2: %s", (member, logged, follows) => {
  const run = disagreement("n2");
  const violation = { rule: "final-reads", text: "", calls: [], watches: [], member, message: "busy", logged };
  const [deviation, read] = findingsOf({
    ...run,
    checks: [...run.checks, resultOf("final-reads", [violation], 1, "")],
  });
  expect(read).toMatchObject({ check: "final-reads", follows: follows ? deviation?.cause : undefined });
});

test.each([
  ["n2", true],
  ["n1", false],
])("the deviation of n2 follows from a stale read at %s: %s", (member, follows) => {
  const { history, checks } = disagreement("n2");
  const stale = answered(21_000, member, { op: "range", key: "k" }, foundAnswer("k", undefined));
  const violation = { rule: "stale-read", text: "", calls: [3_000, 21_000], watches: [] };
  const [read, deviation] = findingsOf({
    history: [...history, ...stale],
    checks: [...checks, resultOf("linearizable", [violation], 1, "")],
  });
  expect(deviation).toMatchObject({ check: "conditions", follows: follows ? read?.cause : undefined });
});

/** n2 deviates, and a later read at n1 contradicts a read at n2. */
function contradiction(): CheckedRun {
  const { history, checks } = disagreement("n2");
  const reads = ["n2", "n1"].flatMap((member, position) =>
    answered(21_000 + position, member, { op: "range", key: "k" }, foundAnswer("k", undefined)),
  );
  const violation = { rule: "stale-read", text: "", calls: [21_000, 21_001], watches: [] };
  return { history: [...history, ...reads], checks: [...checks, resultOf("linearizable", [violation], 1, "")] };
}

test("a deviation also follows from the earlier of two reads that contradict each other", () => {
  const [read, deviation] = findingsOf(contradiction());
  expect([deviation?.check, deviation?.follows]).toEqual(["conditions", read?.cause]);
});

test.each(["n1", "n2"])("a deviation of %s keeps an entry if only another run has a wrong read", (node) => {
  const runs = [disagreement(node), contradiction()].map((it) => listedRun(it));
  expect(causesOf(runs)).toHaveLength(2);
});

test("an error that began before the faults narrows a cause, but does not make it acceptable", () => {
  const [routine, fresh] = [0, 8_000].map((firstMs) => firstOf(halt({ ...lasting, firstMs })));
  expect(routine).toMatchObject({ cause: fresh?.cause, isVague: true, haltSigns: [], traits: firstOf(halt()).traits });
  expect(fresh).toMatchObject({ mechanism: "the log says: log not found", isVague: false });
  expect(firstOf(disagreement("n2", { ...lasting, firstMs: 0 })).cause).toBe(
    "conditions: nodes-disagree at state after a restart of the deviating node (the log says: log not found)",
  );
});

test.each([
  ["log not found", 1],
  ["retrying", 2],
])("a disagreement with an error and a busy loop that logs %j are %i entries", (identity, entries) => {
  const checks = [resultOf("idle", [{ rule: "busy-loop", text: "", calls: [], watches: [], identity }], 1, "")];
  const runs = [disagreement("n2", lasting), { history: outage, checks }];
  expect(causesOf(runs.map((it) => listedRun(it)))).toHaveLength(entries);
});

test("a silent node with a routine error gets the blocked functions of the others into its cause", () => {
  const signs = { logged: [{ ...lasting, firstMs: 0 }], othersBlockedIn: ["main.lease"] };
  const violation = { rule: "final-reads", text: "", calls: [], watches: [], message: "timeout", ...signs };
  expect(firstOf({ history: outage, checks: [resultOf("final-reads", [violation], 1, "")] }).cause).toBe(
    "final-reads: timeout (the log says: log not found; blocked in main.lease)",
  );
});

test("an error of the start is routine even in a shrunk run without a successful write", () => {
  const [ofStart, later] = [0, 50].map((firstMs) => firstOf({ ...halt({ ...lasting, firstMs }), history: [] }));
  expect([ofStart?.mechanism, later?.mechanism]).toEqual([undefined, "the log says: log not found"]);
});

test("the harms of a cause include those that follow from another harm", () => {
  const causes = [{ cause: "loss" }, { cause: "read", follows: "loss" }, { cause: "deviation", follows: "read" }];
  expect(harmsOf("loss", [causes])).toEqual(["read", "deviation"]);
});

test("an accepted halt hides no silent one", () => {
  const [failures, finding] = [new KnownFailures(temporaryFolder(), "--excuse"), firstOf(halt(lasting))];
  new KnownCauses(failures, temporaryFolder()).offer(finding, quietPlan([]));
  const known = new KnownCauses(failures, temporaryFolder());
  expect([finding, firstOf(halt())].map((it) => known.nameOf(it) !== undefined)).toEqual([true, false]);
});

test("the errors that a restart after the healing causes are no sign of a disagreement", () => {
  const run = disagreement("n2", { member: "n1", atMs: 9_100, text: "cannot reach n3" });
  const made = { type: "fault", members: ["n3"], result: "done", detail: "" } as const;
  const restart = [
    { ...made, atMs: 9_000, fault: "kill" },
    { ...made, atMs: 9_500, fault: "restart" },
  ];
  expect(firstOf({ ...run, history: run.history.toSpliced(outage.length, 0, ...restart) }).cause).toBe(
    "conditions: nodes-disagree at state after a restart of the deviating node",
  );
});

test("a delete counts as a write unless its answer says that it has deleted nothing", () => {
  const history = [1, 0, unreported].flatMap((deleted, id) =>
    answered(id, "n1", { op: "deleteRange", key: "k" }, { op: "deleteRange", deleted }),
  );
  expect(acknowledgedWritesOf(history).map(({ id }) => id)).toEqual([0, 2]);
});

test("a write that is missed long after its outage still names that outage", () => {
  const write = answered(5_000, "n1", { op: "put", key: "k", value: "w" }, { op: "put" });
  const read = answered(30_000, "n2", { op: "observe", condition: "state" }, { op: "observe", value: 1 });
  const evidence = new FaultEvidence([...outage.toSpliced(4, 0, ...write), ...read]);
  expect(evidence.ofAnswer({ right: 5_000, wrong: 30_000 })).toEqual(["after a crash of one of several members"]);
});

/** Each write after the healing fails after this time, while a function of n1 is blocked. */
function refusing(error: string, afterMs: number, more: Partial<Violation> = {}): CheckedRun {
  const failed = (atMs: number): HistoryEvent[] => [
    { type: "call", id: atMs, client: 1, atMs, member: "n1", operation: { op: "put", key: "k", value: "w" } },
    { type: "return", id: atMs, client: 1, atMs: atMs + afterMs, outcome: "unknown", error },
  ];
  const violation = {
    rule: "no-progress",
    text: "",
    calls: [],
    watches: [],
    blockedIn: ["main.await"],
    logged: [survived],
    ...more,
  };
  return {
    history: [...outage, ...failed(7_000), { type: "phase", atMs: 9_000, phase: "final" }, ...failed(9_500)],
    checks: [resultOf(more.rule ?? "progress", [violation], 1, "")],
  };
}

test.each([
  ["busy", 2, {}, "progress: no-progress (writes fail with: busy)"],
  ["busy", 2, { rule: "final-reads", member: "n1", message: "busy", logged: [] }, "final-reads: busy"],
  ["busy", 1_000, {}, "progress: no-progress (writes fail with: busy; blocked in main.await)"],
  ["ECONNREFUSED", 2, {}, "progress: no-progress (blocked in main.await)"],
])(
  "a halt with the error %s after %i ms names a function only if calls may wait for it",
  (error, afterMs, more, cause) => {
    expect(firstOf(refusing(error, afterMs, more)).cause).toBe(cause);
  },
);
