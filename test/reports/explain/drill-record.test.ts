import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runReport } from "../../../reports/cli/report-command.ts";
import { likelyCausesOf, recordOf } from "../../../reports/explain/drill-record.ts";
import { shownHistoryOf } from "../../../reports/explain/history/shown-history.ts";
import { timelineOf, withObservedEnds } from "../../../reports/explain/history/timeline.ts";
import { linesOfRun } from "../../../reports/explain/run-text.ts";
import { shown } from "../../../reports/explain/screen.ts";
import { RunDirectory } from "../../../reports/files/run-directory.ts";
import { type CheckResult, resultOf, untestedResult, violationBy } from "../../../scenarios/check/verdict.ts";
import { withObservedOnsets } from "../../../scenarios/history/fault-impact.ts";
import type { Tested } from "../../../scenarios/history/tested.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { syntheticRun } from "../synthetic.ts";

const held = (name: string) => resultOf(name, [], 5, "5 agree");
const violated = (name: string, more = {}) =>
  resultOf(name, [{ ...violationBy("rule", "wrong \x1b[2J"), ...more }], 5, "");
const tested: Tested = { program: "nodes:a.yaml", version: "3.4.23", flags: [] };
const impact = {
  atMs: 3_100,
  onsetMs: 3_000,
  fault: "kill",
  nodes: ["m1"],
  newLeader: { ms: 900 },
  writeGap: { ms: 1_200 },
  served: { ms: 300 },
  failedCalls: 7,
};

/** As release 0.4.0 has stored it. */
const old: RunResult = {
  ...syntheticRun({ operations: 60 }),
  world: "real",
  target: tested.program,
  tested,
  checks: [violated("watch"), held("durable"), held("final-reads")],
  causes: [{ cause: "watch: watch-progress-early", check: "watch", position: 0 }],
  unavailableMs: 1_200,
  impacts: [impact],
  cluster: {
    nodes: [{ name: "m1", endpoint: "a:1", serves: true, state: "serves" }],
    commands: ["start it"],
    notes: ["it printed \x1b[31m"],
  },
};
const run: RunResult = {
  ...old,
  startedAt: "2026-03-01T14:03:19.150Z",
  tested: { ...tested, server: "etcd", members: { m1: "db<1>" } },
  impacts: [{ ...impact, lasted: { ms: 2_500 } }],
};

async function reportOf(stored: RunResult) {
  const directory = RunDirectory.create(temporaryFolder({}), stored.plan);
  directory.writeHistory(stored.history);
  directory.writeVerdict(stored);
  const printed = await printedBy(() => runReport([directory.path, "--verbose"]));
  const read = (name: string) => readFileSync(join(directory.path, name), "utf8");
  return { ...printed, markdown: read("report.md"), page: read("report.html") };
}

test("a failed drill of nodes begins with its record, and names the checks that held and the likely cause", async () => {
  const record = [
    "run      etcd 3.4.23 (nodes:a.yaml): db<1> (m1)",
    "         date: 2026-03-01 14:03:19 UTC",
    "tried    faults: 1 kill",
    "impact   lost writes: none of the acknowledged writes",
    "         longest gap: 1.20 s without an acknowledged write",
    "         UTC               at  fault  node        lasted  new leader  no writes  repair to serving  failed calls",
    "         14:03:22.150  3.00 s  kill   db<1> (m1)  2.50 s      900 ms     1.20 s             300 ms             7",
  ];
  const { code, stdout, markdown, page } = await reportOf(run);
  for (const lines of [shown(linesOfRun(run, undefined)), stdout.split("\n")])
    expect(lines.slice(0, record.length)).toEqual(record);
  expect(stdout).toMatch(/\nchecked +durable.*\nmust run start it\n/s);
  expect(stdout).toContain("longest injected outage 2.50 s");
  expect(markdown).toMatch(/^# .*\n\n- \*\*Cluster:\*\* etcd 3.4.23[^#]*## Checks that held\n\n- durable/);
  expect(page).toMatch(/<dt>Cluster.*db&lt;1&gt;.*<h1.*checks held:<\/b> durable, final-reads/s);
  for (const text of [stdout, markdown, page]) {
    expect(text).toContain("etcd-io/etcd/issues/20221");
    expect(text).toContain("14:03:22.150");
  }
  expect(code).toBe(1);
});

test("a run without a date and names still opens, and report.md escapes its control characters", async () => {
  const { stdout, markdown } = await reportOf(old);
  expect(stdout).toContain("run      nodes:a.yaml, version 3.4.23: m1\n         date: not recorded\n");
  expect(stdout).not.toContain("UTC");
  expect(markdown).toContain("it printed \\x1b[31m");
  expect(markdown).not.toContain("\x1b");
});

const losing = violated("durable", { losses: { total: 3, isFirst: true, count: 1, lastCall: 1 } });

test.each<[string, (readonly CheckResult[])[]]>([
  ["at least 6 acknowledged writes", [[losing], run.checks, [losing]]],
  ["none of the acknowledged writes", [[{ ...untestedResult("durable", ""), wasNotTried: true }, held("final-reads")]]],
  ["unknown: the check durable was not tested", [[untestedResult("durable", ""), held("final-reads")]]],
  ["unknown: the check final-reads was not tested", [[held("durable")]]],
  ["unknown: the check linearizable is violated", [[...run.checks, violated("linearizable")]]],
  ["unknown in 1 of 2 runs, none in the others: the check durable was not tested", [run.checks, []]],
])("the lost writes are %s", (text, all) => {
  expect(recordOf(all.map((checks) => ({ ...run, checks }))).find(({ title }) => title === "Lost writes")?.text).toBe(
    text,
  );
});

test.each([
  ["etcd", "3.5.9", 1],
  ["etcd", "3.5.22", 0],
  ["etcd", "3.5.21, 3.5.22", 1],
  ["etcd", "3.6.0-rc.1", 1],
  ["etcd", "3.7.5", 0],
  ["etcd", "custom", 0],
  ["faultline", "3.5.9", 0],
] as const)("an early progress notification of %s %s has %i likely causes", (server, version, count) => {
  expect(likelyCausesOf({ ...run, tested: { ...tested, server, version } })).toHaveLength(count);
});

test.each([
  ["etcd", 1],
  ["./kv.ts", 0],
])("that symptom of the local target %s has %i likely causes", (program, count) => {
  expect(likelyCausesOf({ ...run, tested: { program, version: "3.4.23", flags: [] } })).toHaveLength(count);
});

test("the bug of a paused leader explains an early end of a lease only after a pause", () => {
  const early = { ...run, causes: [{ cause: "leases: lease-early", check: "leases", position: 0 }] };
  expect(likelyCausesOf(early)).toEqual([]);
  expect(likelyCausesOf({ ...early, impacts: [{ ...impact, fault: "pause" }] })[0]?.url).toMatch(/15247$/);
});

test("the timeline shows a fault for the time of its row in the table", () => {
  const event = { type: "fault", members: ["m1"], result: "done", detail: "" } as const;
  const history = [
    { ...event, fault: "kill", atMs: 3_100 },
    { ...event, fault: "restart", atMs: 9_000 },
  ];
  expect(
    withObservedEnds(timelineOf(shownHistoryOf(withObservedOnsets(history, run.impacts)), []), run.impacts),
  ).toMatchObject({
    faults: [{ atMs: 3_000 }, { atMs: 9_000 }],
    faultPeriods: [{ fromMs: 3_000, toMs: 5_500 }],
  });
});
