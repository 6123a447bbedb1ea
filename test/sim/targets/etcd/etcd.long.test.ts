/*
 * A release of etcd in the simulator. The first run on a machine compiles it.
 */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { serialisePlan } from "../../../../scenarios/plan/plan-format.ts";
import { defaultMode } from "../../../../sim/scopes/scope.ts";
import { withBuilds } from "../../../../sim/targets/etcd/builds.ts";
import { buildsOfTarget } from "../../../../sim/targets/etcd/etcd-builds.ts";
import { etcd } from "../../../../sim/targets/etcd/server.ts";
import { guestScope } from "../../../../sim/targets/scope.ts";
import type { Build } from "../../../../sim/world/target.ts";
import { GuestWorld } from "../../../../sim/world/world.ts";
import { printedBy } from "../../../kit/printed.ts";
import { run } from "../../../kit/run-command.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../../go/go.ts";
import { putsPlan } from "./puts-plan.ts";

const noGo = whyNoGo();

describe.skipIf(noGo !== undefined)(`etcd 3.5.2${noGo === undefined ? "" : `: ${noGo}`}`, () => {
  let builds: readonly Build[] = [];
  beforeAll(async () => {
    builds = (await buildsOfTarget("etcd@3.5.2")) ?? [];
  }, buildMsMax);

  const madeIn = async (faults: Plan["faults"]) => {
    const { verdict, history } = await guestScope.run(putsPlan(builds, faults));
    const made = history.flatMap((event) => (event.type === "fault" && event.result === "done" ? event : []));
    return { verdict, made };
  };

  test("the kept plan of its bug 14685 fails, and its report has the member's log", async () => {
    const [plan, out] = [join(import.meta.dirname, "../../../real-bugs/simulated/14685.json"), temporaryFolder()];
    const { code, stdout } = await printedBy(() => run(["replay", plan, "--out", out]));
    expect([code, stdout]).toEqual([1, expect.stringMatching(/^run +etcd 3\.5\.2.*revision-without-author/s)]);
    const directory = join(out, "combined-1705-etcd-3.5.2-replay");
    expect(readFileSync(join(directory, "members/n1.log"), "utf8")).toContain('"msg":"defragmenting"');
    expect(existsSync(join(directory, "report.html"))).toBe(true);
    // The logs belong to the run that the page explains, so `shrink` writes them again.
    writeFileSync(join(directory, "members/n1.log"), "of an earlier run");
    await printedBy(() => run(["shrink", directory, "--shrink-s", "1"]));
    expect(readFileSync(join(directory, "members/n1.log"), "utf8")).toContain('"msg":"ready to serve client requests"');
  });

  test("a run repeats exactly, also while it is recorded and after other runs, and another seed differs", async () => {
    const plan = putsPlan(builds, [at(300).powerLoss("leader"), at(900).restart("all"), at(1_500).pause("follower")]);
    const [first, other] = [await guestScope.run(plan), await guestScope.run({ ...plan, seed: 2 })];
    const { digest, history, trace = [] } = await guestScope.explain(plan);
    expect([first.verdict, first.digest, first.history]).toEqual(["holds", digest, history]);
    expect(other.digest).not.toBe(digest);
    const received = new Set(trace.flatMap(({ kind, label }) => (kind === "receive" ? label?.split(" ")[0] : [])));
    expect([...received]).toEqual(expect.arrayContaining(["MsgApp", "MsgAppResp", "MsgPreVote", "MsgVoteResp"]));
  });

  test("the audits write without a minority, restart each member, and leave the history valid", async () => {
    const plan = putsPlan(builds, [at(100).isolate("leader")]);
    const phases = { ...plan.phases, safetyMs: 8_000 };
    const { verdict, checks } = await guestScope.run({ ...plan, phases, audits: ["majority", "restarts", "idle"] });
    const held = checks.flatMap((check) => (check.verdict === "holds" ? check.name : []));
    expect([verdict, held]).toEqual(["holds", expect.arrayContaining(["majority", "restarts", "idle"])]);
  });

  test("a stall is named by its function, file and line", async () => {
    const { verdict, made } = await madeIn([at(100).stall("n1", { byMs: 4, restMs: 500 })]);
    expect(verdict).toBe("holds");
    expect(made.map(({ detail }) => detail)).toContainEqual(
      expect.stringMatching(/^\d ms in backend\.\(\*batchTx\)\.Lock \(batch_tx\.go:\d+\), called by /),
    );
  });

  test.each([
    ["isolate", 1],
    ["clogLinks", 0],
  ] as const)("after the fault %s, a follower installs %d snapshots", async (fault, snapshots) => {
    const plan = putsPlan(builds, [at(0).transferLeader("n1"), at(200)[fault]("n3"), at(1_800).healNetwork()]);
    const members = plan.members.map((member) => ({
      ...member,
      config: { snapshotEntries: 4, snapshotCatchUpEntries: 5 },
    }));
    const { verdict, situations, history } = await guestScope.run({ ...plan, members });
    expect([verdict, situations?.snapshotInstalled ?? 0]).toEqual(["holds", snapshots]);
    expect(history.find(({ type }) => type === "fault")).toMatchObject({ fault: "transferLeader", result: "done" });
  });

  test("a member survives a kill between two calls, and ends in order at SIGTERM", async () => {
    const crash = at(100).interrupt({ after: "hostCalled", by: "kill", count: 7, forMs: 100 });
    const { verdict, made } = await madeIn([crash, at(1_500).shutDown("follower", { withinMs: 10_000 })]);
    expect(verdict).toBe("holds");
    expect(made.map(({ fault }) => fault)).toEqual(["interrupt", "kill", "restart", "shutDown", "healAll"]);
  });

  test("a member that is still shutting down when the faults end is started again", async () => {
    const { safetyMs } = putsPlan(builds, []).phases;
    const { verdict, made } = await madeIn([
      at(safetyMs - 50).interrupt({ after: "hostCalled", by: "terminate", forMs: 10 }),
    ]);
    expect([verdict, ...made.map(({ fault }) => fault)]).toEqual([
      "holds",
      "interrupt",
      "healAll",
      "terminate",
      "restart",
    ]);
  });

  const soleMemberPlan = (faults: Plan["faults"], flags: readonly string[] = []): Plan => {
    const plan = putsPlan(builds, faults);
    return { ...plan, members: plan.members.slice(0, 1).map((member) => ({ ...member, flags })) };
  };

  test("a run without a flag of its plan does not hold, and the history names a changed spelling", async () => {
    const flags = ["--no-such-flag=1", "--compaction-batch-limit=5"];
    const { verdict, checks, history } = await guestScope.run(soleMemberPlan([], flags));
    expect([verdict, checks.at(-1)?.detail]).toEqual([
      "unknown",
      expect.stringMatching(/^etcd 3.5.2 runs without --no-such/),
    ]);
    expect(history.flatMap((event) => (event.type === "flag" ? [event.passed] : []))).toEqual([
      undefined,
      "--experimental-compaction-batch-limit=5",
    ]);
  });

  test("a flag without its value ends the run, and the trace tells why", async () => {
    const [part] = (await guestScope.trace(soleMemberPlan([], ["--cors"]), defaultMode)).parts;
    expect(part?.events.at(-2)).toMatch(/the run ends at 0 ms: n1 does not start: flag needs an argument: -cors/);
  });

  test("a refused removal does not excuse a later crash", () => {
    const plan = soleMemberPlan([{ atMs: 100, fault: { fault: "removeMember", target: "n1" } }]);
    const world = new GuestWorld(plan, etcd, { untilMs: 1_000 });
    const sigabrt = 6;
    world.start();
    while (world.nowMs() < 500 && world.step());
    world.server.nodes[0]?.process?.signal(sigabrt);
    while (world.step());
    world.close();
    expect(world.server.names.filter((name) => world.run.ends.hasCrashed(name))).toEqual(["n1"]);
  });

  test("a removal that the operator does not know of excuses the end of that member alone", () => {
    // etcd refuses a removal until its members have been connected for five seconds.
    const plan = putsPlan(builds, [{ atMs: 5_500, fault: { fault: "removeMember", target: "n3" } }]);
    const phases = { ...plan.phases, safetyMs: 9_000 };
    const world = new GuestWorld({ ...plan, phases, clients: [] }, etcd, { untilMs: 8_000 });
    world.start();
    while (!world.server.nodes.some(({ isRemoved }) => isRemoved) && world.step());
    const states = world.server.nodes.map(({ membership, isRemoved }) => `${membership} ${isRemoved}`);
    while (world.step());
    world.close();
    expect(states).toEqual(["now false", "now false", "now true"]);
    expect([world.server.nodes[2]?.process, world.run.ends.hasCrashes]).toEqual([undefined, false]);
  });

  test("a known plan of another release runs on the target, and its command to repeat names that target", async () => {
    const plan = withBuilds(soleMemberPlan([]), [{ source: "3.5.1", version: "3.5.1", hash: "0123456789abcdef" }]);
    const [known, out] = [temporaryFolder({ "old/plan.json": serialisePlan(plan) }), temporaryFolder()];
    // The only seed belongs to the other shard.
    const seeds = ["steady", "--seeds", "1..1", "--shard", "1/2"];
    await printedBy(() => run(["sim", ...seeds, "--known", known, "--target", "etcd@3.5.2", "--out", out]));
    expect(readFileSync(join(out, "shard-1-of-2.json"), "utf8")).toMatch(
      /"faultline replay [^"]*old'? --target etcd@3.5.2"/,
    );
  });

  test("replay says that a plan was recorded with another build", async () => {
    const plan = withBuilds(soleMemberPlan([]), [{ source: "3.5.2", version: "3.5.2", hash: "0123456789abcdef" }]);
    const file = join(temporaryFolder({ "plan.json": serialisePlan(plan) }), "plan.json");
    const { stderr } = await printedBy(() => run(["replay", file, "--until-ms", "0"]));
    expect(stderr).toContain(`etcd@3.5.2 is now build ${builds[0]?.hash}, not 0123456789abcdef`);
  });

  test("replay stops at a time and prints the goroutines of a member", async () => {
    const file = join(temporaryFolder(), "my plan.json");
    writeFileSync(file, serialisePlan(putsPlan(builds, [])));
    const { code, stdout } = await printedBy(() => run(["replay", file, "--until-ms", "250", "--goroutines", "n2"]));
    expect([code, stdout]).toEqual([0, expect.stringMatching(/MsgApp.*goroutines of n2.*\(\*raftNode\)\.start/s)]);
  });
});
