import { setTimeout as pause } from "node:timers/promises";
import { expect, test } from "vitest";
import { StallMeter, withoutMissedLimits } from "../../../chaos/drill/observe/stall-meter.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";

const violated = (name: string, rule: string): CheckResult => {
  const violations = [{ rule, text: "late", calls: [], watches: [] }];
  return { name, verdict: "violated", detail: "late", violations, judged: 1 };
};

test("a drill process whose timers fire late reports a busy machine", async () => {
  const meter = new StallMeter();
  expect(meter.problem).toBeUndefined();
  for (let round = 0; round < 5; round++) {
    const untilMs = performance.now() + 150;
    while (performance.now() < untilMs);
    await pause(1);
  }
  expect(meter.problem).toMatch(
    /^this machine was too busy: one percent of the drill's timers fired more than \d+ ms late/,
  );
  meter.close();
});

test("on a busy machine a missed time limit is unknown, but a lost write stays a violation", () => {
  const checks = [
    violated("progress", "no-progress"),
    violated("leases", "lease-late"),
    violated("leases", "lease-early"),
    violated("durable", "lost-write"),
  ];
  const verdicts = withoutMissedLimits(checks, "too busy").map(({ verdict }) => verdict);
  expect(verdicts).toEqual(["unknown", "unknown", "violated", "violated"]);
});
