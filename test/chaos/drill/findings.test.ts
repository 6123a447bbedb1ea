/*
 * What a drill concludes from a run, on histories and logs written here: causes, situations and reduced plans.
 */
import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { generateDrill } from "../../../chaos/drill/drill-plan-command.ts";
import { MemberLogs } from "../../../chaos/drill/observe/member-logs.ts";
import { checkSituations, situationsOf } from "../../../chaos/drill/observe/situations.ts";
import { withoutMissedLimits } from "../../../chaos/drill/observe/stall-meter.ts";
import { findingsOf } from "../../../chaos/drill/search/findings.ts";
import { reduce } from "../../../chaos/drill/search/reduce.ts";
import { searchScenarios } from "../../../scenarios/catalog/search/index.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent, Operation } from "../../../scenarios/history/history.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { checkPlan, parsePlan, serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { at } from "../../../scenarios/plan/timeline.ts";
import { drillPlanOf } from "./drill-plan.ts";

const violated = (name: string, ...found: readonly [rule: string, text?: string, watch?: number][]): CheckResult => ({
  name,
  verdict: "violated",
  detail: "",
  judged: 1,
  violations: found.map(([rule, text = "", watch]) => ({ rule, text, calls: [], watches: watch ? [watch] : [] })),
});
const fault = (name: string, detail = ""): HistoryEvent => {
  return { type: "fault", atMs: 0, fault: name, members: ["n1"], result: "done", detail };
};
const call = (id: number, operation: Operation): HistoryEvent => {
  return { type: "call", id, client: 1, atMs: 0, member: "n1", operation };
};
const answer = (id: number): HistoryEvent => {
  return { type: "return", id, client: 1, atMs: 0, outcome: "ok", revision: 9, raftTerm: 2, answer: { op: "compact" } };
};
const compact = call(1, { op: "compact", revision: 7 });
const plan = drillPlanOf([], 4_000);
const causesOf = (history: readonly HistoryEvent[], ...checks: CheckResult[]): string[] =>
  findingsOf({ plan, history, checks }).map(({ cause }) => cause);

describe("causes", () => {
  const diverged = [
    violated("linearizable", ["revision-claimed-twice"]),
    violated("watch", ["watch-content", "", 1]),
    violated("durable", ["lost-write"]),
  ];

  test.each<[string, HistoryEvent[]]>([
    ["revision-claimed-twice without a crash", []],
    ["wrong after a crash of one of several members", [compact, answer(1), fault("kill")]],
    ["wrong after a power loss of one of several members", [fault("killAll", "power lost: n1")]],
    [
      "wrong after a crash of one of several members",
      [{ type: "life", atMs: 0, member: "n1", event: "ended", detail: "exit code 1, by itself" }],
    ],
    ["wrong after a crash during a compaction", [compact, fault("kill")]],
    ["wrong after a crash that followed a defragmentation", [fault("defragment"), fault("kill")]],
  ])("all violations of a wrong store are one finding: %s", (words, history) => {
    expect(causesOf(history, ...diverged)).toEqual([`store: ${words}`]);
  });

  test("a crash explains a revision that one member used twice only if it lies between the two calls", () => {
    const put = (id: number) => [call(id, { op: "put", key: "k", value: `v${id}` }), answer(id)];
    const twice = { rule: "revision-claimed-twice", text: "", calls: [1, 2], watches: [] };
    const check = { ...violated("linearizable"), violations: [twice] };
    expect(causesOf([fault("kill"), ...put(1), ...put(2)], check)).toEqual([`store: ${twice.rule} without a crash`]);
    expect(causesOf([...put(1), fault("kill"), ...put(2)], check)).toEqual([
      "store: wrong after a crash of one of several members",
    ]);
  });

  test("a wrong store does not hide progress that goes back", () => {
    const back = violated("watch", ["watch-progress-back", "received a progress notification of revision 1", 2]);
    expect(causesOf([], ...diverged, back)).toContain("watch: progress out of order with events");
  });

  test("two bugs that break the same rule have different causes, and later errors of a watch add none", () => {
    const watch = violated(
      "watch",
      ["watch-gap", 'missed revision 3 ("k" = "v"), but received a progress notification of revision 4', 1],
      ["watch-repeat", "received revision 3 twice", 1],
      ["watch-gap", 'missed revision 7 (delete "k"), but received revision 8', 2],
    );
    expect(causesOf([compact], watch)).toEqual([
      "watch: progress out of order with events",
      "watch: lost delete at the compaction revision",
    ]);
  });

  test("crashes that differ only in numbers and paths have the same cause", () => {
    const crash = (text: string) => violated("members-stay-up", ["members-stay-up", text]);
    const first = crash("n1 ended by itself at 5 ms (exit code 2); last log message: panic: 0x1f of /tmp/a/db is 17");
    const second = crash("n3 ended by itself at 81 ms (exit code 2); last log message: panic: 0x2e of /tmp/b/db is 4");
    expect(causesOf([], first, violated("progress", ["no-progress"]))).toEqual(causesOf([], second));
    expect(causesOf([], first)).toEqual(["members-stay-up: panic: N of PATH is N"]);
  });
});

test("a busy machine explains a final read without an answer, but not a member that lacks a revision", () => {
  const verdictOf = (error: string) =>
    withoutMissedLimits([violated("final-reads", ["final-reads", `hash through n1: ${error}`])], "busy")[0]?.verdict;
  expect(verdictOf("no answer within 5000 ms")).toBe("unknown");
  expect(verdictOf("etcdserver: mvcc: required revision is a future revision")).toBe("violated");
});

describe("situations", () => {
  test("a pause takes effect only if a call to the member stays unanswered", () => {
    const pausesOf = (...during: HistoryEvent[]) =>
      situationsOf([fault("pause"), ...during, fault("resume")], 0).pauseTookEffect;
    expect([pausesOf(compact), pausesOf(compact, answer(1)), pausesOf()]).toEqual([1, 0, 0]);
  });

  test("a run without its snapshot is unknown, unless the drill cannot see snapshots", () => {
    const verdicts = [0, 1, undefined].map((count) => checkSituations(["snapshotInstalled"], situationsOf([], count)));
    expect(verdicts.map(({ verdict }) => verdict)).toEqual(["unknown", "holds", "holds"]);
    expect(verdicts[2]?.detail).toContain("not observable");
  });
});

describe("logs of members", () => {
  const lost = '{"msg":"lost TCP streaming connection with remote peer"}\n'.repeat(20);
  const rejected = (error: string) => `{"msg":"closed connection from a peer","error":"${error}"}\n`;

  test.each<[string[], { atStart?: string; inCalm?: string; afterFault?: string }]>([
    [["connections-break"], { inCalm: lost }],
    [[], { atStart: lost, afterFault: lost }],
    [["peer-frame-rejected"], { afterFault: rejected("a message exceeds its frame") }],
    [[], { afterFault: rejected("the member has been permanently removed from the cluster") }],
    [["survived-panic"], { inCalm: "http: panic serving 127.0.0.1:1: nil map\n" }],
  ])("break the rules %j", (rules, { atStart = "", inCalm = "", afterFault = "" }) => {
    const directory = mkdtempSync(join(tmpdir(), "faultline-logs-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const file = join(directory, "n1.log");
    appendFileSync(file, atStart);
    const logs = new MemberLogs(new Map([["n1", file]]));
    appendFileSync(file, inCalm);
    logs.endCalm();
    appendFileSync(file, afterFault);
    expect(logs.read().check.violations.map(({ rule }) => rule)).toEqual(rules);
  });
});

describe("reduction", () => {
  const found = { ...plan, faults: [at(100).kill("n1"), at(200).pause("n2"), at(300).restart("all")] };
  const hasKill = ({ faults }: Plan): boolean => faults.some((it) => it.fault.fault === "kill");

  test("keeps what the failure needs, and yields a valid plan", async () => {
    const reduced = await reduce(
      found,
      async (it) => hasKill(it),
      () => Number.POSITIVE_INFINITY,
    );
    expect(reduced.plan.faults.map((it) => it.fault.fault)).toEqual(["kill"]);
    expect(reduced.plan.phases.safetyMs).toBe(1_000);
    expect(reduced.plan.watches).toEqual([]);
    expect(checkPlan(reduced.plan).ok).toBe(true);
    expect(reduced.repeats).toEqual({ failed: 5, of: 5 });
  });

  test("spends little time on repeats only, and counts those that fail", async () => {
    let runs = 0;
    const reduced = await reduce(
      found,
      async () => ++runs !== 2,
      () => 1_000,
    );
    expect(reduced).toEqual({ plan: found, repeats: { failed: 4, of: 5 } });
  });
});

test.each(searchScenarios)("the search scenario $name generates a valid plan that depends on the seed", (scenario) => {
  const [text = "", other] = [1, 2].map((seed) => JSON.stringify({ ...generateDrill(scenario, seed), seed: 0 }));
  expect(text).not.toBe(other);
  const reading = parsePlan(text);
  expect(reading.ok ? serialisePlan({ ...reading.plan, clients: [] }) : reading.error).toContain("awaitsRestarts");
});
