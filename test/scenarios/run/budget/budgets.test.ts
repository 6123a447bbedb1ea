/*
 * The arithmetic of the budgets, their settings, and the verdict after an excess.
 */

import { expect, test } from "vitest";
import { largeBudgets, simulatedBudgets, termsOfStore } from "../../../../scenarios/plan/budget-limits.ts";
import { Budgets } from "../../../../scenarios/run/budget/budgets.ts";
import { excessOf, repeatedLine, resultsOfExcess } from "../../../../scenarios/run/budget/excess.ts";
import { readSettings } from "../../../../scenarios/targets/folder/settings.ts";
import { contractFields } from "../../../../scenarios/targets/store/contract.ts";
import { judge } from "../../../../scenarios/verdict/command-verdict.ts";
import { causeOf } from "../../../../scenarios/verdict/signature/signatures.ts";

function cluster() {
  const clock = { nowMs: 0 };
  const budgets = new Budgets({ defaults: simulatedBudgets, large: largeBudgets, nowMs: () => clock.nowMs });
  budgets.enlarged = [];
  return { clock, budgets, n1: budgets.meterOf("n1"), n2: budgets.meterOf("n2") };
}

test("steady work never exceeds the budget, and quiet time saves nothing for a later burst", () => {
  const { clock, budgets, n1 } = cluster();
  for (; clock.nowMs < 3_600_000; clock.nowMs += 1_000) n1.noteCall("futex", 4_000);
  expect(budgets.excess).toBeUndefined();
  clock.nowMs += 3_600_000;
  for (let burst = 0; burst < 210; burst++) n1.noteCall("futex", 1_000);
  expect(budgets.excess?.rule).toBe("too-many-events");
});

test("the messages of clients pay for the work that they cause", () => {
  const { budgets, n1 } = cluster();
  for (let call = 0; call < 10_000; call++) {
    budgets.noteLoad(100);
    n1.noteCall("write", 150);
  }
  expect(budgets.excess).toBeUndefined();
});

test("the nodes share their events, and the busiest one is named", () => {
  const { budgets, n1, n2 } = cluster();
  n2.noteCall("sendto", 120_000);
  n1.noteCall("recvfrom", 100_000);
  expect(budgets.excess).toMatchObject({ member: "n2", identity: "sendto" });
});

test("each restart may cost as much as the first start", () => {
  const { budgets, n1 } = cluster();
  for (let start = 0; start < 10; start++) {
    n1.noteStart();
    n1.noteCall("openat", 200_000);
    if (start === 0) budgets.endFirstStart();
  }
  expect(budgets.excess).toBeUndefined();
});

test("a command of 700,000 calls fits into the baseline run, which then demands the large budget", () => {
  const { budgets, n1 } = cluster();
  budgets.enlarged = ["events"];
  n1.noteStart();
  n1.noteCall("pread64", 700_000);
  expect([budgets.excess, budgets.demanded]).toEqual([undefined, ["events"]]);
});

test("the excess of a default is unknown, and has the remedy", () => {
  const { budgets, n1 } = cluster();
  budgets.terms = termsOfStore({}, "kv.ts");
  n1.noteCall("pread64", 700_000);
  expect(budgets.excess && resultsOfExcess(budgets.excess)[0]).toMatchObject({
    verdict: "unknown",
    detail: expect.stringMatching(/pread64.*events: 650000 } in kv.ts$/),
  });
});

test("the cause of an unknown run names the node and the budget", () => {
  const checks = resultsOfExcess(excessOf("n1", "outputMb", 1, repeatedLine(["again"])));
  expect(causeOf({ checks })).toBe("unknown: n1 exceeds the budget of 1 MB of output");
});

test("the nodes share the large default of memory", () => {
  const { budgets, n1, n2 } = cluster();
  budgets.enlarged = ["residentMb"];
  n1.noteProcesses("residentMb", [{ program: "java", amount: 3_000 }]);
  expect(budgets.excess).toBeUndefined();
  n2.noteProcesses("residentMb", [{ program: "java", amount: 2_500 }]);
  expect(budgets.excess?.rule).toBe("too-much-memory");
});

test("a loop of two lines has one signature, wherever it ends", () => {
  const lines = Array.from({ length: 100 }, (_, at) => (at % 2 ? `dial ${at} failed` : `retrying in ${at} ms`));
  expect([lines.slice(1), lines.slice(0, -1)].map((it) => repeatedLine(it).identity)).toEqual([
    "dial failed",
    "dial failed",
  ]);
});

test("a search does not hold if the user accepts an excess", () => {
  const run = { scenario: "faults", seed: 1, world: "sim", verdict: "holds", checks: [] } as const;
  const checks = resultsOfExcess({ ...excessOf("n1", "outputMb", 1, repeatedLine(["again"])), isViolation: true });
  const causes = [{ cause: "budgets", check: "budgets", position: 0, known: "accepted" }];
  expect(judge({ runs: [run, { ...run, verdict: "violated", checks, causes }], isSearch: true }).verdict).toBe(
    "unknown",
  );
});

test.each(["0", "-1", "1.5", "2GB", ""])("a budget of %j is refused", (diskMb) => {
  expect(readSettings({ diskMb }, [])).toEqual({
    problem: `diskMb=${diskMb} is no budget; give an integer from 1 to 1000000`,
  });
  expect(contractFields["limits"]?.({ diskMb: Number(diskMb) }, "limits")).toMatchObject({ place: "limits.diskMb" });
});

test("a store file cannot exclude the budgets", () => {
  expect(contractFields["except"]?.({ budgets: "it is busy" }, "except")).toMatchObject({
    remedy: expect.stringMatching(/^raise one of events/),
  });
});
