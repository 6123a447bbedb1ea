/*
 * The steps, the messages and the estimate that `faultline crash` reports.
 */
import { expect, test } from "vitest";
import { shownChecksOf } from "../../../../reports/explain/check-names.ts";
import { withCommandNames, withEvidenceOfFiles } from "../../../../reports/explain/crash-steps.ts";
import { rewordedLog } from "../../../../reports/explain/history/shown-history.ts";
import type { Trigger } from "../../../../scenarios/check/triggers.ts";
import { resultOf, type VerdictWord } from "../../../../scenarios/check/verdict.ts";
import { errorBeforeNotices } from "../../../../scenarios/targets/folder/run/complaints.ts";
import type { JudgedRun } from "../../../../scenarios/verdict/command-verdict.ts";
import type { StoryStep } from "../../../../scenarios/verdict/run-result.ts";
import { linesOfDamage } from "../../../../sim/cli/crash/messages.ts";
import { Extent } from "../../../../sim/search/folder/extent.ts";

test("the evidence has the changes of the damaged file and of its temporary file", () => {
  const steps = [["/t"], [], ["/a bak"], ["/t", "/a"]].map(
    (changes): StoryStep => ({ kind: "step", text: "", changes }),
  );
  expect(withEvidenceOfFiles(steps, ["/a"]).flatMap(({ isEvidence }, at) => (isEvidence ? at : []))).toEqual([0, 3]);
});

test("the steps name the running command in place of the machine and the phase", () => {
  const steps = withCommandNames([
    { kind: "event", actor: "sed", text: "sed starts" },
    { kind: "event", actor: "test", text: "test: point 2 of the drivers: about to remove /test" },
    { kind: "fault", text: "test is killed" },
    { kind: "fault", text: "test is started again" },
  ]);
  expect(steps.map(({ text }) => text)).toEqual([
    "sed starts",
    "sed is about to remove /test",
    "sed is killed",
    "the machine is started again",
  ]);
});

test("the point of a service names the test, and no drivers", () => {
  expect(rewordedLog("db: point 2 of the drivers: about to send")).toBe("db: point 2 of the test: about to send");
});

test("only the checks of a test folder have names without members", () => {
  const checks = ["commands", "members-stay-up", "member-logs"].map((name) => resultOf(name, [], 1, ""));
  const namesIn = (scenario: string) => shownChecksOf({ scenario, checks }).map(({ name }) => name);
  expect(namesIn("folder-faults")).toEqual(["commands", "no-process-crash", "no-runtime-error"]);
  expect(namesIn("leader-killed")).toEqual(["commands", "members-stay-up", "member-logs"]);
});

test.each([
  ["error: bad ref\ndangling commit 12ab", "error: bad ref"],
  ["missing blob 1\nnotice: HEAD is missing\nchecked error.log with 0 errors", "missing blob 1"],
  ["error: trying again\na row is lost", "a row is lost"],
  ["3 rows\n2 rows", undefined],
])("the error in %j is %j", (output, message) => {
  expect(errorBeforeNotices(output.split("\n"))?.message).toBe(message);
});

test("the estimate divides the states among all listed points, also before they are tried", () => {
  const extent = new Extent({ effortOfSeed: Infinity, seeds: 1 });
  extent.effortOfState = 1;
  const faultAt = (point: number) => ({ by: "powerLoss", node: "test", during: "drivers", point }) as const;
  const faults = [faultAt(1), faultAt(2), faultAt(3), faultAt(4)] as const;
  for (const fault of faults) extent.expect([fault], () => 0);
  for (const fault of faults.slice(0, 3)) extent.addStates(fault, { total: 10 });
  extent.noteTried(faults[0]);
  extent.addStates(faults[0], { tried: 1, runs: 1 });
  expect(extent.efforts.untried).toBe(39);
});

/** A run with one violation, or one that has tested too little. */
function runWith(rule?: string, complaint = "a", trigger: Trigger = "after a kill", known?: string): JudgedRun {
  const found = { text: "", identity: `${complaint}, ${trigger}`, complaint, trigger, calls: [], watches: [] };
  const files = rule?.startsWith("command") ? [] : ["/home/ada/.rc"];
  const violations = rule === undefined ? [] : [{ ...found, rule, files }];
  return {
    ...{ scenario: "folder-faults", seed: 1, world: "sim", verdict: rule === undefined ? "unknown" : "violated" },
    checks: [resultOf("commands", violations, 1, "")],
    causes: violations.map(() => ({ cause: "", check: "commands", position: 0, known })),
  };
}

function damageOf(verdict: VerdictWord, failed: JudgedRun[], excused: JudgedRun[] = []): string[] {
  const excuses = new Map(excused.map((run) => [run, ""]));
  const lines = linesOfDamage({ verdict, failed, excuses }, (path) => path.replace("/home/ada", "~"));
  return lines.filter((line) => line.startsWith("impact   damaged")).map((line) => line.replace(/.*(?:: | {3})/, ""));
}

test("a line of damage names each file once, with its worst harm", () => {
  const linesOf = (...failed: JudgedRun[]) => damageOf("violated", failed);
  expect(linesOf(runWith("false-success"), runWith("file-damaged"), runWith("file-damaged"))).toEqual(["a"]);
  expect(linesOf(runWith("file-damaged", "*"), runWith("file-damaged", "~/.rc"))).toEqual(["~/.rc"]);
  expect(linesOf(runWith("file-damaged", "a.js"), runWith("file-damaged", "*.js"))).toEqual(["*.js"]);
  expect(linesOf(runWith("command-hangs", "the check"), runWith("command-failed", "the check"))).toEqual([
    "the check fails",
  ]);
  const ofPowerLoss = runWith("file-damaged", "a", "after a power loss");
  expect(linesOf(runWith("file-damaged"), ofPowerLoss)).toEqual(["a"]);
  expect(linesOf(runWith("false-success"), ofPowerLoss)).toEqual(["a (only a false success)", "a"]);
});

test("each result has a line of damage, which includes accepted damage", () => {
  const accepted = runWith("file-damaged", "a", "after a kill", "known");
  expect(damageOf("holds", [], [runWith()])).toEqual(["none found"]);
  expect(damageOf("unknown", [runWith()])).toEqual(["undecided"]);
  expect(damageOf("holds", [], [accepted])).toEqual(["a (accepted)"]);
  expect(damageOf("violated", [runWith("file-damaged", "b", "after a power loss")], [accepted])).toEqual([
    "a (accepted)",
    "b",
  ]);
});
