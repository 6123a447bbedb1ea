import { describe, expect, test } from "vitest";
import { scenarioNamed } from "../../../../scenarios/catalog/index.ts";
import { runBudget } from "../../../../scenarios/check/check-run.ts";
import type { PlannedFault } from "../../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { verifyPlan } from "../../../../sim/scopes/cluster/replay.ts";
import { planOf } from "../../../../sim/scopes/cluster/runner.ts";
import { World } from "../../../../sim/scopes/cluster/world.ts";
import { checkByName } from "../../../scenarios/check/history-kit.ts";

function planFor(name: string, seed: number): Plan {
  const scenario = scenarioNamed(name);
  if (scenario === undefined) throw new Error(name);
  return planOf(scenario, seed);
}

/** The first seconds of a plan, with other faults. */
function shortPlan(seed: number, safetyMs: number, faults: readonly PlannedFault[]): Plan {
  const plan = planFor("steady", seed);
  return { ...plan, faults, phases: { safetyMs, progressBoundMs: 20_000, settleMs: plan.phases.settleMs } };
}

function ran(plan: Plan): World {
  const world = new World(plan, { recodeEvery: 1 });
  world.run();
  expect(world.broken).toBeUndefined();
  expect(world.missing).toEqual([]);
  return world;
}

const isThere = <Thing>(thing: Thing | undefined): thing is Thing => thing !== undefined;

const lifeEnds = (world: World): string[] =>
  world.recorder.history.flatMap((event) => (event.type === "life" && event.event === "ended" ? [event.detail] : []));
const faultsOf = (world: World): string[] =>
  world.recorder.history.flatMap((event) =>
    event.type === "fault" ? [`${event.fault} ${event.members.join("+")} ${event.result}`] : [],
  );

describe("the simulated world", () => {
  test("runs a plan to its end while it encodes and decodes every message", () => {
    const world = ran(shortPlan(11, 5_000, []));
    expect(checkByName("progress")?.check(world.recorder.history, runBudget).verdict).toBe("holds");
    expect(world.operations).toBeGreaterThan(200);
    const phases = world.recorder.history.flatMap((event) => (event.type === "phase" ? [event.phase] : []));
    expect(phases).toEqual(["safety", "liveness", "final"]);
    const hashes = world.recorder.history.flatMap((event) => (event.type === "replica" ? [event.hash] : []));
    expect(hashes).toHaveLength(3);
    expect(new Set(hashes).size).toBe(1);
  });

  test("refuses calls that require a leader while their member knows none, and lets others wait", () => {
    const plan = shortPlan(5, 12_000, [{ atMs: 2_000, fault: { fault: "isolate", target: "n1" } }]);
    const refusedOf = (requireLeader: boolean): number => {
      const clients = plan.clients.map((client) => ({
        ...client,
        home: 0,
        failover: false,
        ...(requireLeader ? { requireLeader: true as const } : undefined),
      }));
      const { history } = ran({ ...plan, clients }).recorder;
      return history.filter(
        (event) => event.type === "return" && event.outcome === "failed" && event.error === "etcdserver: no leader",
      ).length;
    };
    expect(refusedOf(true)).toBeGreaterThan(10);
    expect(refusedOf(false)).toBe(0);
  });

  test("gives equal digests for equal plans, and different ones for different seeds", () => {
    for (const name of ["mixed-everything", "crash-recover-all", "slow-follower-snapshot"]) {
      const plan = planFor(name, 7);
      const short = { ...plan, phases: { ...plan.phases, safetyMs: 15_000 } };
      const verification = verifyPlan(short, (same) => new World(same));
      expect(verification.same ? "same" : verification.lines.join("\n")).toBe("same");
    }
    const digests = [1, 2, 3].map((seed) => `${ran(shortPlan(seed, 2_000, [])).digest}`);
    expect(new Set(digests).size).toBe(3);
  });

  test("detects and shows a difference in a single event of two runs", () => {
    const plan = shortPlan(3, 3_000, []);
    let made = 0;
    const verification = verifyPlan(plan, (same) => {
      made += 1;
      const world = new World(same);
      if (made === 2) world.hosts[1]?.disk.slow(1);
      return world;
    });
    expect(verification.same).toBe(false);
    if (!verification.same) expect(verification.lines.join("\n")).toMatch(/first .*second/s);
  });

  test("kills members between outputs with power loss, and every member serves again after a restart", () => {
    const faults: PlannedFault[] = [];
    for (let round = 0; round < 12; round++) {
      const atMs = 1_000 + round * 1_500;
      faults.push({ atMs, fault: { fault: "kill", target: round % 2 === 0 ? "leader" : "follower", powerLoss: true } });
      faults.push({ atMs: atMs + 700, fault: { fault: "restart", target: "all" } });
    }
    const world = ran(shortPlan(5, 20_000, faults));
    const details = lifeEnds(world).join("\n");
    expect(details).toMatch(/after \d+ of \d+ outputs of a step/);
    expect(details).toMatch(/power lost: [1-9]\d* log operations/);
    expect(world.hosts.every((host) => host.isUp)).toBe(true);
  });

  test("a failed sync ends the process and keeps only a part of the data that it covered", () => {
    const world = ran(
      shortPlan(8, 10_000, [
        { atMs: 2_000, fault: { fault: "failSync", target: "leader", persistent: false } },
        { atMs: 4_000, fault: { fault: "restart", target: "all" } },
        { atMs: 5_000, fault: { fault: "failSync", target: "n1", persistent: true } },
        { atMs: 6_000, fault: { fault: "restart", target: "n1" } },
        { atMs: 7_000, fault: { fault: "mendDisk", target: "n1" } },
        { atMs: 7_001, fault: { fault: "restart", target: "all" } },
      ]),
    );
    const ends = lifeEnds(world);
    expect(ends.filter((detail) => /^stopped: a sync of its (log|backend) failed, lost: /.test(detail))).toHaveLength(
      3,
    );
    expect(world.hosts.every((host) => host.isUp)).toBe(true);
  });

  test("a full disk refuses writes but not reads and deletes, until there is space again", () => {
    const world = ran(
      shortPlan(8, 12_000, [
        { atMs: 3_000, fault: { fault: "fillDisk", target: "n2" } },
        { atMs: 8_000, fault: { fault: "mendDisk", target: "n2" } },
        { atMs: 8_000, fault: { fault: "disarmAlarms" } },
      ]),
    );
    const noSpace = /database space exceeded/;
    const between = (fromMs: number, toMs: number): string[] =>
      world.recorder.history.flatMap((event) => {
        if (event.type !== "return" || event.atMs < fromMs || event.atMs >= toMs) return [];
        return [event.outcome === "ok" ? event.answer.op : event.outcome === "failed" ? event.error : ""];
      });
    const whileFull = between(4_000, 8_000);
    expect(whileFull.filter((text) => noSpace.test(text)).length).toBeGreaterThan(20);
    expect(whileFull).toContain("range");
    expect(whileFull).toContain("deleteRange");
    expect(whileFull).not.toContain("put");
    const later = between(9_000, 12_000);
    expect(later.filter((text) => noSpace.test(text))).toEqual([]);
    expect(later).toContain("put");
    expect(lifeEnds(world)).toEqual([]);
  });

  test("a member whose log has used up the reserved space stops, and returns with all acknowledged data", () => {
    const heavy = shortPlan(8, 12_000, [
      { atMs: 2_000, fault: { fault: "isolate", target: "leader" } },
      { atMs: 2_000, fault: { fault: "fillDisk", target: "n1" } },
      { atMs: 2_000, fault: { fault: "fillDisk", target: "n2" } },
      { atMs: 2_000, fault: { fault: "fillDisk", target: "n3" } },
      { atMs: 9_000, fault: { fault: "mendDisk", target: "n1" } },
    ]);
    // Deletes are accepted under the alarm, and each of these takes a kilobyte of log.
    const key = "k".repeat(1_000);
    const clients = heavy.clients.map((client) => ({
      ...client,
      calls: client.calls.map((call) => ({ ...call, operation: { op: "deleteRange" as const, key } })),
    }));
    const world = ran({ ...heavy, clients: [...clients.slice(1), heavy.clients[0] ?? clients[0]].filter(isThere) });
    expect(lifeEnds(world)).toContain("stopped: no space left for its log");
    expect(world.hosts.every((host) => host.isUp)).toBe(true);
  });

  test("clogged links release all messages when they are healed, and no check is violated", () => {
    const world = ran(
      shortPlan(9, 10_000, [
        { atMs: 2_000, fault: { fault: "clogLinks", target: "leader" } },
        { atMs: 6_000, fault: { fault: "healNetwork" } },
      ]),
    );
    const leaders = world.recorder.history.flatMap((event) =>
      event.type === "role" && event.role === "leader" ? [event.member] : [],
    );
    expect(new Set(leaders).size).toBeGreaterThan(1);
  });

  test("a paused leader is replaced, and follows when it resumes", () => {
    const world = ran(
      shortPlan(6, 12_000, [
        { atMs: 3_000, fault: { fault: "pause", target: "leader" } },
        { atMs: 9_000, fault: { fault: "resume", target: "all" } },
      ]),
    );
    const leaders = world.recorder.history.flatMap((event) =>
      event.type === "role" && event.role === "leader" ? [event.member] : [],
    );
    expect(new Set(leaders).size).toBeGreaterThan(1);
  });

  test("the disk of a sole voter is never wiped or replaced", () => {
    const three = shortPlan(8, 9_000, [
      { atMs: 2_000, fault: { fault: "copyDisk", target: "n1", label: "old" } },
      { atMs: 3_000, fault: { fault: "restoreDisk", label: "old" } },
      { atMs: 4_000, fault: { fault: "wipeDisk", target: "n1" } },
    ]);
    expect(faultsOf(ran(three))).toEqual([
      "copyDisk n1 done",
      "restoreDisk n1 done",
      "wipeDisk n1 done",
      "healAll n1+n2+n3 done",
    ]);
    const alone = { ...three, members: three.members.slice(0, 1) };
    const clients = alone.clients.map((client) => ({ ...client, home: 0 }));
    const watches = alone.watches.map((watch) => ({ ...watch, home: 0 }));
    expect(faultsOf(ran({ ...alone, clients, watches }))).toEqual([
      "copyDisk n1 done",
      "restoreDisk  skipped",
      "wipeDisk n1 skipped",
      "healAll n1 done",
    ]);
  });

  test("every planned fault is in the history, as done or as skipped with the reason", () => {
    const world = ran(
      shortPlan(8, 9_000, [
        { atMs: 1_000, fault: { fault: "kill", target: "n1", powerLoss: false } },
        { atMs: 2_000, fault: { fault: "kill", target: "n1", powerLoss: false } },
        { atMs: 2_500, fault: { fault: "copyDisk", target: "n2", label: "old" } },
        { atMs: 3_000, fault: { fault: "restoreDisk", label: "none" } },
        { atMs: 3_500, fault: { fault: "cutOneWay", from: "n2", to: "n3" } },
        { atMs: 4_000, fault: { fault: "partition", groups: [["n1"], ["n2", "n3"]] } },
        { atMs: 4_500, fault: { fault: "healNetwork" } },
        { atMs: 5_000, fault: { fault: "clockJump", target: "n2", byMs: 500 } },
        { atMs: 5_500, fault: { fault: "clockDrift", target: "n3", ppm: 5_000 } },
        { atMs: 6_000, fault: { fault: "slowDisk", target: "n3", byMs: 30 } },
      ]),
    );
    expect(faultsOf(world)).toEqual([
      "kill n1 done",
      "kill n1 skipped",
      "copyDisk n2 done",
      "restoreDisk  skipped",
      "cutOneWay n2+n3 done",
      "partition n1+n2+n3 done",
      "healNetwork  done",
      "clockJump n2 done",
      "clockDrift n3 done",
      "slowDisk n3 done",
      "healAll n1+n2+n3 done",
    ]);
  });
});
