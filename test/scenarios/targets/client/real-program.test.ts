/*
 * What only a program in real time needs: shrinking with few repeats, and notes that blame the right side.
 */
import { expect, test } from "vitest";
import { slowCallsText } from "../../../../reports/explain/program/slow-calls.ts";
import { findingOf } from "../../../../reports/explain/verdict.ts";
import type { HistoryEvent } from "../../../../scenarios/history/history.ts";
import { SmallestPlan } from "../../../../scenarios/search/shrink/smallest-plan.ts";
import type { ProgramFault } from "../../../../scenarios/targets/client/faults.ts";
import { longestFirst } from "../../../../scenarios/targets/client/shrink-failure.ts";

test("the first repeat keeps only the longest fault of a client", () => {
  const needed: ProgramFault = { atMs: 7, fault: { fault: "cutOff", client: 0 }, forMs: 5_000 };
  const others = Array.from({ length: 40 }, (_none, atMs): ProgramFault => {
    return atMs % 2 === 0
      ? { ...needed, atMs, forMs: 100 }
      : { atMs, fault: { fault: "pause", target: "n1" }, forMs: 9_000 };
  });
  const smallest = new SmallestPlan<readonly ProgramFault[]>([...others, needed]);
  const sizes: number[] = [];
  for (const attempt of longestFirst(smallest)) {
    sizes.push(attempt.plan.length);
    attempt.fails = attempt.plan.includes(needed);
  }
  expect({ sizes, plan: smallest.plan }).toEqual({ sizes: [1, 0], plan: [needed] });
});

test("a slow call is noted only if no fault explains it", () => {
  const fault = (name: string, atMs: number): HistoryEvent => ({
    type: "fault",
    atMs,
    fault: name,
    members: [],
    result: "done",
    detail: "",
  });
  const withCall = (fromMs: number, toMs: number): HistoryEvent[] => [
    fault("cutOff", 3_000),
    fault("healAll", 10_000),
    {
      type: "call",
      id: 1,
      client: 1,
      atMs: fromMs,
      member: "n1",
      operation: { op: "range", key: "a" },
      caller: "instance 1",
    },
    { type: "return", id: 1, client: 1, atMs: toMs, outcome: "unknown", error: "canceled" },
  ];
  expect(slowCallsText(withCall(2_900, 12_000))).toBeUndefined();
  expect(slowCallsText(withCall(0, 2_000))).toMatch(/^a call took 2(?:\.0+)? s while no fault was active/);
  expect(slowCallsText(withCall(20_000, 22_000))).toMatch(/The machine may be overloaded/);
});

test("the failure of a program is no finding about etcd", () => {
  const findingFor = (name: string): string | undefined => {
    const checks = [{ name, verdict: "violated", detail: "", violations: [], judged: 1 }] as const;
    return findingOf({ verdict: "violated", world: "real", target: "etcd", checks });
  };
  expect(findingFor("program")).toBeUndefined();
  expect(findingFor("procedure")).toBeUndefined();
  expect(findingFor("watch")).toMatch(/how etcd itself behaves/);
});
