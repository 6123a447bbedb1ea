/*
 * What a drill concludes from a run, on histories and logs written here: situations and reduced plans.
 */

import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { reduce } from "../../../chaos/cli/drill/drilled-world.ts";
import { MemberLogs } from "../../../chaos/drill/observe/member-logs.ts";
import { generateDrill } from "../../../chaos/drill/record/drill-plans.ts";
import { searchScenarios } from "../../../scenarios/catalog/topics/index.ts";
import { resultOf } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent, Operation } from "../../../scenarios/history/history.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { checkPlan, parsePlan, serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { exceptions } from "../../../scenarios/run/checks/exceptions.ts";
import type { NodeEvent } from "../../../scenarios/run/events.ts";
import { NodeLogs } from "../../../scenarios/run/logs/node-logs.ts";
import { checkSituations, situationsOf } from "../../../scenarios/verdict/situations.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { judgedBy } from "../../scenarios/run/judged-events.ts";
import { drillPlanOf } from "./drill-plan.ts";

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
  const impossible = '{"msg":"dropped a message from a peer that acknowledges unknown entries"}\n';
  const recovering = '{"msg":"this member lost state that it had acknowledged: part of its log was damaged"}\n';

  test.each<[string[], { atStart?: string; inCalm?: string; afterFault?: string; lostAt?: string[] }]>([
    [["connections-break"], { inCalm: lost }],
    [[], { atStart: lost, afterFault: lost }],
    [["peer-frame-rejected"], { afterFault: rejected("a message exceeds its frame") }],
    [[], { afterFault: rejected("the member has been permanently removed from the cluster") }],
    [["survived-panic"], { inCalm: "http: panic serving 127.0.0.1:1: nil map\n" }],
    [["state-lost"], { afterFault: recovering }],
    [[], { afterFault: recovering, lostAt: ["n1"] }],
    [["state-lost"], { afterFault: recovering, lostAt: ["n2"] }],
    [["state-lost"], { afterFault: impossible }],
    [[], { afterFault: impossible, lostAt: ["n2"] }],
  ])("break the rules %j", (rules, { atStart = "", inCalm = "", afterFault = "", lostAt = [] }) => {
    const directory = mkdtempSync(join(tmpdir(), "faultline-logs-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const file = join(directory, "n1.log");
    appendFileSync(file, atStart);
    const logs = new MemberLogs(new Map([["n1", file]]));
    appendFileSync(file, inCalm);
    logs.endCalm(500);
    appendFileSync(file, afterFault);
    const events: NodeEvent[] = [];
    const lines = new NodeLogs((event) => events.push(event));
    logs.readInto(lines, { isEtcd: true, mayHaveLostState: () => lostAt, hasDiskFailed: () => false });
    lines.close();
    expect(judgedBy(exceptions, events).checks.flatMap(({ violations }) => violations.map(({ rule }) => rule))).toEqual(
      rules,
    );
  });
});

test("a drill knows whether an error began during the start, or before the first fault", () => {
  const file = join(temporaryFolder({ "n1.log": "ERROR no metrics\n" }), "n1.log");
  const logs = new MemberLogs(new Map([["n1", file]]));
  appendFileSync(file, "ERROR no metrics\nERROR no backup\n");
  logs.endCalm(500);
  appendFileSync(file, "ERROR log not found\n");
  const lines = new NodeLogs(() => undefined);
  logs.readInto(lines, { isEtcd: false, mayHaveLostState: () => [], hasDiskFailed: () => false });
  const halt = resultOf("progress", [{ rule: "no-progress", text: "", calls: [], watches: [] }], 1, "");
  expect(lines.explainHalts([halt])[0]?.violations[0]?.logged).toEqual([
    { member: "n1", text: "no metrics", firstMs: 0 },
    { member: "n1", text: "no backup", firstMs: 500 },
    { member: "n1", text: "log not found" },
  ]);
});

test("a drill knows that another member has logged an error during the start", () => {
  const folder = temporaryFolder({ "n1.log": "", "n2.log": "ERROR no metrics\n" });
  const logs = new MemberLogs(new Map(["n1", "n2"].map((member) => [member, join(folder, `${member}.log`)])));
  logs.endCalm(500);
  appendFileSync(join(folder, "n1.log"), "ERROR no metrics\n");
  const lines = new NodeLogs(() => undefined);
  logs.readInto(lines, { isEtcd: false, mayHaveLostState: () => [], hasDiskFailed: () => false });
  const halt = resultOf("progress", [{ rule: "no-progress", text: "", calls: [], watches: [] }], 1, "");
  expect(lines.explainHalts([halt])[0]?.violations[0]?.logged?.map(({ firstMs }) => firstMs)).toEqual([0, 0]);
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
  const [text = "", other] = [1, 2].map((seed) => serialisePlan({ ...generateDrill(scenario, seed), seed: 0 }));
  expect(text).not.toBe(other);
  const reading = parsePlan(text);
  expect(reading.ok ? serialisePlan({ ...reading.plan, clients: [] }) : reading.error).toContain("awaitsRestarts");
});
