/*
 * Old disks and restored snapshots of Faultline's whole member in the simulator.
 */
import { afterEach, assert, beforeEach, expect, test, vi } from "vitest";
import staleSnapshotRestored from "../../../scenarios/catalog/disk/stale-snapshot-restored.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { guestOfTarget } from "../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../sim/targets/scope.ts";
import { subjectOf } from "../../../sim/targets/subject-of.ts";
import { readMemberBugs } from "../../planted/command/planted-bugs.ts";
import { withPlantedMember } from "../../planted/command/planted-member.ts";
import { putsPlan } from "../targets/etcd/puts-plan.ts";
import { whyNotNative } from "./native.ts";

beforeEach(({ skip }) => skip(whyNotNative() !== undefined, whyNotNative()));
afterEach(() => void vi.unstubAllEnvs());

async function member() {
  const target = await guestOfTarget("faultline-native");
  assert(target?.kind === "etcd");
  return target;
}

const runScenario = async () => guestScope.run(subjectOf(await member()).planOf(staleSnapshotRestored, 1));

async function runPuts(changes: Partial<Plan>, flags: readonly string[] = []) {
  const plan = putsPlan((await member()).builds, []);
  const members = plan.members.map((each) => ({ ...each, config: { tickMs: 30 }, flags }));
  return guestScope.run({ ...plan, members, ...changes });
}

/** Makes the run on a member that takes a copy for its own files. */
function withBug(run: () => Promise<RunResult>): Promise<RunResult> {
  const bug = readMemberBugs().find(({ name }) => name === "copied-directory-counts-as-original");
  assert(bug !== undefined);
  return withPlantedMember(bug, (script) => {
    vi.stubEnv("FAULTLINE_MEMBER", script);
    return run();
  });
}

const failedOf = ({ checks }: RunResult) =>
  checks.flatMap(({ name, verdict, detail }) => (verdict === "holds" ? [] : `${name} is ${verdict}: ${detail}`));
const madeOf = ({ history }: RunResult) =>
  history.flatMap((event) => (event.type === "fault" && event.result === "done" ? event.fault : []));

test("stale-snapshot-restored makes its faults, holds, and repeats its digest", async () => {
  const [first, second] = [await runScenario(), await runScenario()];
  expect(failedOf(first)).toEqual([]);
  expect(madeOf(first)).toEqual(expect.arrayContaining(["copyDisk", "restoreDisk", "restart"]));
  expect(first).toMatchObject({ verdict: "holds", digest: expect.stringMatching(/^\w{16}$/) });
  expect(second.digest).toBe(first.digest);
});

test("stale-snapshot-restored catches a member that fails to notice its old disk", async () => {
  expect(failedOf(await withBug(runScenario))).toEqual([
    expect.stringMatching(/^member-logs is violated: .*not noticed/),
  ]);
});

test("a member that takes a copy for its own files loses writes of which no running peer knows", async () => {
  const faults = [
    ...[at(200).isolate("n1"), at(300).copyDisk("n2", "old")],
    // Within one boot, a record in the machine's memory would also reveal the old disk.
    at(2_500).powerLoss("n2"),
    ...[at(2_500).kill("n3"), at(2_501).restoreDisk("old"), at(2_502).healNetwork(), at(2_510).restart("n2")],
  ];
  const run = () => runPuts({ faults, phases: { safetyMs: 7_000, progressBoundMs: 10_000, settleMs: 500 } });
  expect(failedOf(await run())).toEqual([]);
  const planted = await withBug(run);
  expect(failedOf(planted)).toContainEqual(expect.stringContaining("linearizable is violated"));
});

test("the member answers each option of HTTP, and keeps its state through the restore of a snapshot", async () => {
  const exercises = {
    during: [],
    after: ["httpOptions"],
    procedures: ["restore"],
    pauseMs: 50,
    gatewayPercent: 0,
  } as const;
  const result = await runPuts({ exercises }, ["--bcrypt-cost=4", "--enable-v2=true", "--enable-pprof=true"]);
  expect(failedOf(result)).toEqual([]);
  expect(result.checks).toContainEqual(expect.objectContaining({ name: "exercises" }));
  expect(result.untested).not.toContainEqual(expect.objectContaining({ kind: "test" }));
});
