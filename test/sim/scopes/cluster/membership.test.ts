/*
 * Membership changes in complete simulated runs.
 */
import { describe, expect, test } from "vitest";
import { memberIdOf, requestIdOf } from "../../../../core/index.ts";
import { scenarioNamed } from "../../../../scenarios/catalog/index.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { planOf } from "../../../../sim/scopes/cluster/runner.ts";
import { World } from "../../../../sim/scopes/cluster/world.ts";

function plannedBy(name: string, seed: number): Plan {
  const scenario = scenarioNamed(name);
  if (scenario === undefined) throw new Error(`the scenario ${name} is gone`);
  return planOf(scenario, seed);
}

function ran(plan: Plan): World {
  const world = new World(plan);
  world.run();
  expect(world.broken).toBeUndefined();
  return world;
}

const votersOf = (world: World) => world.hosts.find((host) => host.isUp)?.member?.raft.configuration.voters;

test("with automatic promotion, learners become voters once they have caught up", () => {
  for (const seed of [1, 2, 3]) {
    const plan = plannedBy("learners-grow-up", seed);
    expect(votersOf(ran(plan))).toEqual(plan.members.map((_member, slot) => memberIdOf(BigInt(slot + 1))));
  }
});

test("without automatic promotion, learners stay learners", () => {
  const plan = plannedBy("learners-grow-up", 1);
  const members = plan.members.map((member) => ({ ...member, config: { ...member.config, promoteLearners: false } }));
  const initialMembers = plan.members.filter(({ joins }) => joins !== true);
  expect(votersOf(ran({ ...plan, members }))).toEqual(
    initialMembers.map((_member, slot) => memberIdOf(BigInt(slot + 1))),
  );
});

test("a learner that is removed during a partition learns of it afterwards", () => {
  const plan = plannedBy("steady", 1);
  const config = plan.members[0]?.config ?? {};
  const learner = { name: "n4", config, clockOffsetMs: 0, clockDriftPpm: 0, joins: true as const };
  const world = new World({
    ...plan,
    members: [...plan.members, learner],
    faults: [
      { atMs: 6_000, fault: { fault: "addMember", target: "n4", learner: true } },
      { atMs: 8_000, fault: { fault: "isolate", target: "n4" } },
      { atMs: 8_500, fault: { fault: "removeMember", target: "n4" } },
      { atMs: 10_000, fault: { fault: "healNetwork" } },
    ],
    phases: { ...plan.phases, safetyMs: 12_000 },
  });
  // A learner never campaigns, so it gets no replies that would tell it.
  world.run(9_900);
  expect(world.hosts[3]?.isUp).toBe(true);
  expect(world.hosts[0]?.member?.isRemoved(memberIdOf(4n))).toBe(true);
  world.run(11_000);
  expect(world.hosts[3]?.isUp).toBe(false);
});

test("a member starts even if the reply to its addition was lost", () => {
  const plan = plannedBy("steady", 1);
  const config = plan.members[0]?.config ?? {};
  const spares = ["n4", "n5"].map((name) => ({
    name,
    config,
    clockOffsetMs: 0,
    clockDriftPpm: 0,
    joins: true as const,
  }));
  const world = new World({
    ...plan,
    members: [...plan.members, ...spares],
    faults: [{ atMs: 0, fault: { fault: "disarmAlarms" } }],
    phases: { ...plan.phases, safetyMs: 20_000 },
  });
  world.run(9_000);
  const { replied } = world.operator;
  world.operator.replied = () => true;
  for (const target of ["n4", "n5"]) {
    world.makeFault({ fault: "addMember", target, learner: false });
    world.run(target === "n4" ? 9_500 : 10_000);
  }
  world.operator.replied = replied;
  expect(votersOf(world)).toHaveLength(5);
  world.run(18_000);
  // When each is requested again, it is refused before its result is checked, so too few members would be started.
  expect(world.hosts.map((host) => host.isUp)).toEqual([true, true, true, true, true]);
});

describe("a member that stops because it was removed", () => {
  /** Some seconds into a quiet run, with an operator about. */
  function begun(): World {
    const plan = plannedBy("steady", 1);
    const world = new World({
      ...plan,
      faults: [{ atMs: 0, fault: { fault: "disarmAlarms" } }],
      phases: { ...plan.phases, safetyMs: 8_000 },
    });
    // A member refuses a removal until its connections have been stable for 5 s.
    world.run(5_500);
    return world;
  }

  test("is not part of the final reads, even if the operator got no reply", () => {
    const world = begun();
    expect(world.hosts[0]?.member?.raft.role).toBe("follower");
    world.makeFault({ fault: "removeMember", target: "n3" });
    world.hosts[0]?.pause();
    world.operator.wake = () => {};
    world.run(7_000);
    world.hosts[0]?.kill({ powerLoss: false }, "killed");
    world.run();
    expect(world.hosts[2]?.isUp).toBe(false);
    expect(world.missing).toEqual([]);
  });

  test("is missing in the final reads if no operator requested the removal", () => {
    const world = begun();
    const [asked, removed] = [world.hosts[0], world.hosts[2]];
    if (asked === undefined || removed === undefined) throw new Error("three members were planned");
    asked.step({
      type: "clientRequest",
      nowMs: asked.nowMs,
      requestId: requestIdOf(1_000_000),
      request: { type: "memberRemove", memberId: removed.memberId },
      requireLeader: false,
      credential: { type: "member" },
    });
    world.run();
    expect(removed.isUp).toBe(false);
    expect(world.missing).not.toEqual([]);
  });
});
