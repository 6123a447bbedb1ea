/*
 * The audits of a run, on a fake cluster of three nodes in virtual time.
 */

import { describe, expect, test } from "vitest";
import type { PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { PlannedMember } from "../../../scenarios/plan/plan.ts";
import type { AuditedServer } from "../../../scenarios/run/audited.ts";
import { calmNodesOf } from "../../../scenarios/run/checks/calm-nodes.ts";
import { resultsOf } from "../../../scenarios/run/checks/conclusion.ts";
import { MajorityAudit } from "../../../scenarios/run/checks/majority.ts";
import { RestartAudit } from "../../../scenarios/run/checks/restarts.ts";
import { type AuditWorld, lacksInRealTime } from "../../../scenarios/run/checks/row.ts";
import { RunChecks } from "../../../scenarios/run/checks/run-checks.ts";
import type { Outcome } from "../../../scenarios/run/faults/fault-effect.ts";
import { atOnce, launch, ready, sleep, type Work } from "../../../scenarios/run/work.ts";
import { auditedEtcdOf } from "../../../scenarios/targets/etcd/audited.ts";
import { virtualClock } from "./virtual-clock.ts";

const names = ["n1", "n2", "n3"];
const now = at(0);

function clusterOf(changes: Partial<AuditedServer> = {}) {
  const clock = virtualClock();
  const [down, paused] = [new Set<string>(), new Set<string>()];
  const made: string[] = [];
  let leader = 1;
  const server: AuditedServer = {
    ...{
      failoverMs: 1_000,
      needsOnlyMajority: true,
      survivesKills: true,
      survivesPauses: true,
      hasLastingOperations: true,
    },
    writersAmong: (calm) => (calm.length >= 2 ? calm : []),
    remedyWithout: (away) => `without ${away.join()}, exclude the failover`,
    writeAt: () => ready(undefined),
    whyNotReady: () => ready(undefined),
    leader: () => ready(leader),
    ...changes,
  };
  const world: AuditWorld = {
    ...{
      server,
      nowMs: clock.nowMs,
      later: clock.later,
      launch,
      boundMs: 20_000,
      isDamaged: () => false,
      isRestarting: () => false,
      excepts: () => false,
    },
    names,
    outcomes: () => [],
    missed: () => atOnce(),
    machines: {
      names,
      stateOf: (name) => (down.has(name) ? "down" : paused.has(name) ? "paused" : "running"),
      pause: (name) => paused.add(name).size > 0,
      resume: (name) => paused.delete(name),
    },
    makeFault: (fault) =>
      atOnce(() => {
        const target = "target" in fault ? fault.target : "";
        made.push(`${fault.fault} ${target}`);
        if (fault.fault === "restart") down.delete(target);
        else down.add(target);
        if (down.has(names[leader] ?? "")) leader = (leader + 1) % names.length;
      }),
  };
  return { world, clock, down, paused, made };
}

const outcomesOf = (faults: readonly PlannedFault[]): Outcome[] =>
  faults.map(({ fault }) => {
    const members = "target" in fault ? [fault.target] : names;
    return { fault, result: { members, detail: "" }, beganMs: 0, atMs: 0 };
  });

test.each<[string, readonly PlannedFault[], readonly string[]]>([
  ["no fault", [], names],
  ["an isolated node", [now.isolate("n2")], ["n1", "n3"]],
  ["two cuts that leave no pair", [now.isolate("n2"), now.partition(["n1", "n2"], ["n3"])], ["n1"]],
  ["a node that joins two sides", [now.partition(["n1", "n2"], ["n2", "n3"])], []],
  ["a healed cut", [now.isolate("n2"), now.healNetwork()], names],
  ["a cut in one direction", [now.cutOneWay({ from: "n1", to: "n2" })], []],
  ["a slow disk", [now.slowDisk("n1", 500)], []],
  ["a hardly slower disk", [now.slowDisk("n1", 3)], names],
  ["two full disks, and one repair", [now.fillDisk("n1"), now.fillDisk("n2"), now.mendDisk("n1")], []],
  ["a repaired disk", [now.fillDisk("n1"), now.mendDisk("n1")], names],
  ["a defragmentation", [now.defragment("n1")], names],
  ["an operation, which may have removed a node", [now.operation("n1", "leave"), now.healNetwork()], []],
])("the calm nodes after %s", (_faults, faults, nodes) => {
  expect(calmNodesOf(outcomesOf(faults), clusterOf().world)).toEqual(nodes);
});

test("a node that needs a restart after a disk error is not calm if it was paused during the repair", () => {
  const { world } = clusterOf();
  const restarting = { ...world, machines: { ...world.machines, restartsAfterDiskError: true } };
  const missed = [now.fillDisk("n1"), now.pause("n1"), now.mendDisk("n1"), now.resume("n1")];
  expect([
    calmNodesOf(outcomesOf(missed), restarting),
    calmNodesOf(outcomesOf([...missed, now.mendDisk("n1")]), restarting),
    calmNodesOf(outcomesOf(missed), world),
    calmNodesOf(outcomesOf(missed.with(0, now.slowFile("n1", { byMs: 900 }))), restarting),
    calmNodesOf(outcomesOf(missed.toSpliced(2, 0, now.kill("n1"), now.restart("n1"))), restarting),
  ]).toEqual([[], names, names, names, names]);
});

test("an operation that needs no `restore` leaves the nodes calm", () => {
  const { world } = clusterOf({ hasLastingOperations: false });
  expect(calmNodesOf(outcomesOf([now.operation("n1", "snapshot")]), world)).toEqual(names);
});

describe("the audit of each follower", () => {
  /** n2 leads, and commits a write with any follower that runs and is not behind. */
  function audit(behind: readonly string[], changes: Partial<AuditedServer> = {}) {
    const helps = (name: string): boolean => !paused.has(name) && !behind.includes(name);
    const writeAt = () => ready(["n1", "n3"].some(helps) ? undefined : "timeout");
    const { world, clock, paused } = clusterOf({ writeAt, ...changes });
    const audited = new MajorityAudit(world);
    launch(audited.afterFinalReads());
    clock.run();
    return { checks: resultsOf("audit", audited.conclude({ history: [] })).checks, paused: [...paused] };
  }

  test("holds after one write with each", () => {
    expect(audit([])).toMatchObject({ checks: [{ verdict: "holds", judged: 2 }], paused: [] });
  });

  test.each([
    ["n1", "n3"],
    ["n3", "n1"],
  ])("fails if %s stays behind, and resumes %s", (behind, other) => {
    const detail = expect.stringMatching(
      `^n2, ${behind} were connected.*while this check paused ${other}, so ${behind} does not help`,
    );
    expect(audit([behind])).toMatchObject({ checks: [{ verdict: "violated", detail }], paused: [] });
  });

  test.each([
    ["five voters", ["n1", "n2", "n3", "n4", "n5"], ["n3,n4", "n1,n5"]],
    ["three voters and a group of two", ["n1", "n2", "n3"], ["n3", "n1"]],
  ])("needs each follower of %s", (_, voters, expected) => {
    const all = ["n1", "n2", "n3", "n4", "n5"];
    const writersAmong = (calm: readonly string[]) =>
      2 * voters.filter((name) => calm.includes(name)).length > voters.length &&
      all.every((name) => voters.includes(name) || calm.includes(name))
        ? calm
        : [];
    const rounds: string[] = [];
    const writeAt = () => ready(void rounds.push([...paused].join()));
    const { world, clock, paused } = clusterOf({ writersAmong, writeAt });
    launch(new MajorityAudit({ ...world, machines: { ...world.machines, names: all } }).afterFinalReads());
    clock.run();
    expect(rounds).toEqual(expected);
  });

  test.each([{ survivesPauses: false }, { needsOnlyMajority: false }])("spares a store with %o", (changes) => {
    expect(audit(["n1"], changes)).toEqual({ checks: [], paused: [] });
  });
});

describe("the audit of a majority", () => {
  /** n3 goes down, and the next fault is due after three seconds. */
  function audit(worksFromMs: number, changes: Partial<AuditedServer> = {}, answerMs = 0) {
    function* writeAt(): Work<string | undefined> {
      if (answerMs > 0) yield* sleep(clock.later, answerMs);
      return clock.nowMs() < worksFromMs ? "no leader" : undefined;
    }
    const { world, clock, down } = clusterOf({ writeAt, ...changes });
    const audited = new MajorityAudit(world);
    let next: { readonly atMs: number; readonly isMade: boolean } | undefined;
    function* plan(): Work {
      yield* audited.aroundFault(atOnce(() => down.add("n3")));
      yield* sleep(clock.later, 3_000);
      next = { isMade: yield* audited.mayGoOn(), atMs: clock.nowMs() };
    }
    launch(plan());
    clock.run();
    return { next, audited, checks: resultsOf("audit", audited.conclude({ history: [] })).checks };
  }

  test("does not delay the faults of a cluster that works", () => {
    expect(audit(0)).toMatchObject({ next: { atMs: 3_000, isMade: true }, checks: [{ verdict: "holds", judged: 1 }] });
  });

  test.each([
    ["n3", { parts: ["failover"] }],
    ["n2", { gaps: [{ name: "failover" }] }],
  ])("has evidence of a failover only if the absent node has led: %s", (member, expected) => {
    const history = [{ type: "role", atMs: 0, member, role: "leader", term: 1 }] as const;
    expect(audit(0).audited.conclude({ history })).toMatchObject(expected);
  });

  test("holds the next fault back until a slow cluster works", () => {
    expect(audit(9_000)).toMatchObject({ next: { atMs: 9_000, isMade: true }, checks: [{ verdict: "holds" }] });
  });

  test("fails after the time limit, and names the remedy", () => {
    const text = expect.stringMatching(/^n1, n2 were connected.*no leader$/);
    const violations = [{ text, remedy: "without n3, exclude the failover" }];
    expect(audit(Infinity)).toMatchObject({ next: { isMade: false }, checks: [{ verdict: "violated", violations }] });
  });

  test.each([
    ["the absent node", "n3", []],
    ["another node that runs", "n2", ["violated"]],
  ])("with a client that first calls %s, %s, has the verdicts %j", (_, node, verdicts) => {
    expect(audit(Infinity, { detoursOf: () => ready([node]) }).checks.map(({ verdict }) => verdict)).toEqual(verdicts);
  });

  test("holds the next fault back while its first write hangs", () => {
    const { next, checks } = audit(Infinity, { failoverMs: 500 }, 5_000);
    expect([next?.isMade, checks[0]?.verdict]).toEqual([false, "violated"]);
  });

  test("leaves a store alone that needs all its nodes", () => {
    expect(audit(Infinity, { writersAmong: () => [] })).toMatchObject({
      next: { atMs: 3_000, isMade: true },
      checks: [],
    });
  });
});

test.each<[string, PlannedMember["config"], number, readonly string[]]>([
  ["two of three members", {}, 3, ["n1", "n2"]],
  ["no member that distrusts its disk", { distrustDisk: true }, 3, []],
  ["no member that compares hashes at its start", { initialCorruptCheck: true }, 3, []],
  ["no cluster with a learner", {}, 2, []],
])("while n3 is away, etcd's audit asks %s for a write", (_case, config, voters, writers) => {
  const { server, later } = clusterOf().world;
  const planned = names.map((name) => ({ name, config, clockOffsetMs: 0, clockDriftPpm: 0 }));
  const etcd = auditedEtcdOf({ ...server, planned, later, clients: [], isVoter: (position) => position < voters });
  expect(etcd.writersAmong(["n1", "n2"])).toEqual(writers);
});

describe("the audit of restarts", () => {
  function audit(changes: Partial<AuditedServer> = {}) {
    const { world, clock, made } = clusterOf(changes);
    const audited = new RestartAudit(world);
    function* rounds(): Work {
      for (let nodes = yield* audited.afterFinalReads(); nodes.length > 0; nodes = yield* audited.afterFinalReads())
        made.push(`reads at ${nodes}`);
    }
    launch(rounds());
    clock.run();
    return {
      made: made.filter((step) => !step.startsWith("restart")),
      checks: resultsOf("audit", audited.conclude()).checks,
    };
  }

  test("kills each leader in turn, and reads under its successor", () => {
    const made = ["kill n2", "reads at n2", "kill n3", "reads at n3", "kill n1", "reads at n1"];
    expect(audit()).toMatchObject({ made, checks: [{ verdict: "holds", judged: 3 }] });
  });

  test.each([
    ["n1 wins the third election", [1, 2, 1, 0], ["kill n2", "reads at n2", "kill n1", "reads at n1"]],
    ["n1 never wins", [1, 2, 1, 2, 1], ["kill n2", "kill n3", "kill n1", "reads at n2,n3,n1"]],
  ])("kills a leader again, so that the last node may lead before its restart: %s", (_, leaders, last) => {
    let restarts = 0;
    const whyNotReady = () => ready(void restarts++);
    expect(audit({ whyNotReady, leader: () => ready(leaders[restarts] ?? 1) }).made.slice(4)).toEqual(last);
  });

  test("fails for a node that does not become ready", () => {
    const { made, checks } = audit({ whyNotReady: (node) => ready(node === 2 ? "isReady returns false" : undefined) });
    expect([made.at(-1), checks[0]?.violations]).toMatchObject(["kill n3", [{ rule: "not-ready", member: "n3" }]]);
  });

  test("does not hold for a node that ends at its start", () => {
    const { world, clock, down } = clusterOf();
    const audited = new RestartAudit({ ...world, makeFault: () => atOnce(() => down.add("n2")) });
    launch(audited.afterFinalReads());
    clock.run();
    expect(resultsOf("audit", audited.conclude()).checks).toEqual([]);
  });

  test("spares a store that need not survive a kill", () => {
    expect(audit({ survivesKills: false })).toEqual({ made: [], checks: [] });
  });
});

test.each([
  [["checkpoints"], "no leader", false],
  [["checkpoints"], undefined, true],
  [[], "no leader", true],
])("with the further audits %j and the write error %s, the run restarts nodes: %s", (further, error, restarts) => {
  const { world, clock, made } = clusterOf({ writeAt: () => ready(error) });
  const noStore = { lack: "it is no store", doesNotApply: true } as const;
  const offers = {
    ...world,
    ...lacksInRealTime,
    writer: { lack: "it is no store" },
    raft: noStore,
    invariants: noStore,
    logs: {},
  };
  const checks = new RunChecks(world, { offers, audits: ["majority", "restarts", ...further], exceptions: [] });
  launch(checks.afterFinalReads());
  clock.run();
  expect(made.length > 0).toBe(restarts);
});
