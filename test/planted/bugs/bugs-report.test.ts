import { expect, test } from "vitest";
import { type BugReport, markdownOf } from "../../planted/command/bugs-report.ts";

const missed: BugReport = {
  bug: "longer-log-wins",
  found: false,
  isHeldOut: false,
  rule: null,
  planSize: null,
  seeds: 103,
  wallMs: 60_000,
  cpuMs: 118_460,
  scope: null,
  check: null,
  detail: null,
  exhaustive: null,
};
const found: BugReport = {
  ...missed,
  bug: "read-without-proof",
  found: true,
  isHeldOut: true,
  rule: "real-time",
  planSize: 7,
  seeds: 5,
  cpuMs: null,
  scope: "cluster",
  check: "linearizable",
  detail: "a read returned an old value",
};
const exhaustive = { scenario: "rival-tails", states: 77, depth: 9, wallMs: 900, rule: "two-leaders", text: "" };

test("the report names commit, command and hardware, and has a row for each bug", () => {
  const reports = [missed, found, { ...found, exhaustive: { ...exhaustive, found: true } }];
  const text = markdownOf(reports, { commit: "abc123", command: "faultline bugs --budget-s 60", hardware: "2 cores" });
  expect(text).toContain("| commit | abc123 |");
  expect(text).toContain("`faultline bugs --budget-s 60`");
  expect(text).toContain("| hardware | 2 cores |");
  expect(text).toContain("| not found | 1 of 3 | 0 of 2 |");
  expect(text).toContain("| `longer-log-wins` | – | – | 103 | 118.46 | – |  |");
  expect(text).toContain("| `read-without-proof` \\* | cluster | linearizable: real-time | 5 | – | 7 |  |");
  expect(text).toContain("| two-leaders in `rival-tails`, 9 steps, 77 states |");
});

test("the median counts bugs that were not found", () => {
  const after = (cpuMs: number): BugReport => ({ ...found, cpuMs });
  const measurement = { commit: "", command: "", hardware: "" };
  expect(markdownOf([missed, after(3_000), after(1_000)], measurement)).toContain("| median CPU seconds | 3.00 |");
  expect(markdownOf([missed, missed, after(1_000)], measurement)).toContain("| median CPU seconds | – |");
});
