import { expect, test } from "vitest";
import steady from "../../../scenarios/catalog/steady.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { CallResult, MemberClient } from "../../../scenarios/run/clients/member-client.ts";
import { withOpenEnd } from "../../../scenarios/run/faults/paced-faults.ts";
import { type PlanOutcome, PlanRunner, type PlanWorld } from "../../../scenarios/run/plan-runner.ts";
import { Recorder } from "../../../scenarios/run/session/recorder.ts";
import { launch, Signal } from "../../../scenarios/run/work.ts";
import { generatePlan } from "../../../scenarios/search/generate/generate-plan.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { eventsOf, plannedWatch, replyOf } from "../../kit/watch-replies.ts";
import { virtualClock } from "./virtual-clock.ts";

const phases = { safetyMs: 1_000, progressBoundMs: 0, settleMs: 0 };
const newestRevision = 50;
const emptyStore: CallResult = {
  type: "reply",
  reply: {
    ok: true,
    header: replyOf(newestRevision).header,
    answer: { type: "range", keyValues: [], more: false, count: 0 },
  },
};

/** One member that answers each call with an empty range, and sends one event a second up to `lastEvent`. */
function worldOf(
  parts: Partial<Plan>,
  { lastEvent = 0, faultMs = 0, servesFromMs = 0, isDamaged = false, isHealthy = true, readsFromMs = 0 } = {},
  adapt = (world: PlanWorld) => world,
) {
  const { nowMs, later, run } = virtualClock();
  const plan = {
    ...generatePlan(steady, { seed: 1, random: new SimRandom(1), world: "real" }),
    phases,
    clients: [],
    watches: [],
    faults: [],
    ...parts,
  };
  const client: MemberClient = {
    call: (_request, _metadata, done) => {
      if (!isDamaged && nowMs() >= readsFromMs) later(10, () => done(emptyStore));
      return () => undefined;
    },
    keepAlive: () => expect.fail("the plan has no leases"),
    watch: ({ reply }) => {
      for (let revision = 2; revision <= lastEvent; revision++)
        later(revision * 1_000, () => reply(eventsOf(revision)));
      return { request: () => undefined, taken: () => undefined, close: () => undefined };
    },
  };
  const faults: string[] = [];
  const faultsEndedAtMs: number[] = [];
  const ends: (PlanOutcome & { readonly atMs: number })[] = [];
  const world: PlanWorld = {
    ...{ plan, nowMs, later, members: ["n1"], recorder: new Recorder({ plan }), finalReads: { withoutHashes: true } },
    clientsOf: () => [client],
    servesClients: () => true,
    isDamaged: () => isDamaged,
    allServe: (answer) => answer(nowMs() >= servesFromMs),
    makeFault: ({ fault }, done) => {
      faults.push(`${nowMs()} ${fault}`);
      later(faultMs, done);
    },
    checkpoint: (read, answer) => (readsFromMs > 0 ? launch(read(), answer) : later(350, () => answer(isHealthy))),
    dropFaults: (dropped) => faults.push(...dropped.map(({ fault }) => `dropped ${fault.fault}`)),
    faultsEnded: () => faultsEndedAtMs.push(nowMs()),
    skipFault: ({ fault }) => faults.push(`${nowMs()} skipped ${fault}`),
    ended: (outcome) => ends.push({ ...outcome, atMs: nowMs() }),
  };
  const runner = new PlanRunner(adapt(world));
  runner.begin();
  return { runner, later, run, faults, faultsEndedAtMs, ends, recorder: world.recorder };
}

const crashes: PlannedFault[] = [100, 500].flatMap((atMs) => [
  { atMs, fault: { fault: "kill", target: "n1", powerLoss: false } },
  { atMs: atMs + 100, fault: { fault: "restart", target: "n1" } },
]);

test("only the healing after the last fault ends the fault phase", () => {
  const { run, faultsEndedAtMs } = worldOf({ faults: [{ atMs: 100, fault: { fault: "healAll" } }] });
  run();
  expect(faultsEndedAtMs).toEqual([phases.safetyMs]);
});

test("each fault waits for the one before it, and the final reads wait for the healing", () => {
  const { run, faults, ends } = worldOf({ faults: crashes }, { faultMs: 300 });
  run();
  expect(faults).toEqual(["100 kill", "400 restart", "700 kill", "1000 restart", "1300 healAll"]);
  expect(ends).toEqual([{ missing: [], interrupted: false, atMs: 1_610 }]);
});

test.each([
  [400, ["100 kill", "200 restart", "700 kill", "800 restart", "1000 healAll"]],
  [800, ["100 kill", "200 restart", "1000 skipped kill", "1000 healAll"]],
])("paced faults wait for a member that serves from %d ms", (servesFromMs, expected) => {
  const { run, faults } = worldOf({ faults: crashes, phases: { ...phases, awaitsRestarts: true } }, { servesFromMs });
  run();
  expect(faults).toEqual(expected);
});

const awaited = { ...phases, safetyMs: 3_000, faultsMs: 1_000, awaitsRestarts: true } as const;

test.each([
  [0, ["100 kill", "200 restart", "500 kill", "600 restart", "1000 healAll"]],
  [800, ["100 kill", "200 restart", "1100 kill", "1200 restart", "1600 healAll"]],
  [2_800, ["100 kill", "200 restart", "3000 skipped kill", "3000 healAll"]],
])(
  "the phase lasts until its faults are made or its limit, if a member serves from %d ms",
  (servesFromMs, expected) => {
    const { run, faults } = worldOf({ faults: crashes, phases: awaited }, { servesFromMs });
    run();
    expect(faults).toEqual(expected);
  },
);

test("the load goes on while the faults are late, and the calls that measure progress follow the healing", () => {
  const clientOf = (client: number, ...times: number[]) => ({
    ...{ client, home: 0, timeoutMs: 100, failover: false },
    calls: times.map((atMs) => ({ id: atMs, atMs, operation: { op: "range", key: "k" } as const })),
  });
  const clients = [clientOf(1, 900, 1_500), clientOf(2, 3_050, 3_150)];
  const parts = { faults: crashes, clients, phases: { ...awaited, progressBoundMs: 1_000 } };
  const { run, recorder } = worldOf(parts, { servesFromMs: 800 });
  run();
  const times = recorder.history.flatMap((it) => (it.type === "call" && it.operation.op === "range" ? it.atMs : []));
  expect(times.filter((atMs) => atMs < 2_600)).toEqual([900, 1_500, 1_650, 1_750]);
});

test("a run waits for a watch as long as its events arrive, however slowly", () => {
  const { run, ends } = worldOf({ watches: [plannedWatch] }, { lastEvent: newestRevision });
  run();
  expect(ends).toMatchObject([{ atMs: expect.closeTo(50_000, -2) }]);
});

test("a run does not wait long for a watch that has become silent", () => {
  const { run, ends } = worldOf({ watches: [plannedWatch] }, { lastEvent: 20 });
  run();
  expect(ends[0]?.atMs).toBeGreaterThan(20_000);
  expect(ends[0]?.atMs).toBeLessThan(40_000);
});

test("a damaged member may refuse the final reads, which is listed as not tested", () => {
  const { run, ends } = worldOf({}, { isDamaged: true });
  run();
  expect(ends).toMatchObject([{ missing: [], untested: [{ reason: "n1 does not serve after its damage" }] }]);
});

test("a run that is interrupted during its final reads ends once, as interrupted", () => {
  const { runner, later, run, ends } = worldOf({});
  later(1_005, () => runner.interrupt());
  run();
  expect(ends).toEqual([{ missing: [], interrupted: true, atMs: 1_005 }]);
});

function twoRounds(isHealthy: boolean) {
  const calls = [100, 300, 1_050].map((atMs, id) => ({ id, atMs, operation: { op: "range", key: "k" } as const }));
  const { run, faults, recorder } = worldOf(
    {
      audits: ["checkpoints"],
      phases: { ...phases, progressBoundMs: 400 },
      faults: [at(100).pause("n1"), at(200).healAll(), at(300).kill("n1")],
      clients: [{ client: 1, home: 0, timeoutMs: 100, failover: true, calls }],
    },
    { isHealthy },
  );
  run();
  const callsMs = recorder.history.flatMap((it) => (it.type === "call" && it.id < calls.length ? it.atMs : []));
  return { faults, callsMs };
}

test("faults and calls wait for a checkpoint, and keep their distances", () => {
  expect(twoRounds(true)).toEqual({
    faults: ["100 pause", "200 healAll", "700 kill", "1400 healAll"],
    callsMs: [100, 700, 1_450],
  });
});

test("after a failed checkpoint, only the healing and its calls follow", () => {
  expect(twoRounds(false)).toEqual({
    faults: ["100 pause", "200 healAll", "dropped kill", "600 healAll"],
    callsMs: [100, 650],
  });
});

test.for([
  [10_000, []],
  [18_000, ["final-reads"]],
] as const)(
  "a node that answers %i ms after a round breaks the rules %j, although it passes the final reads",
  ([readsFromMs, rules]) => {
    const { run, ends } = worldOf({ audits: ["checkpoints"], faults: [at(0).healAll()] }, { readsFromMs });
    run();
    expect(ends.map(({ missing }) => missing.map(({ rule }) => rule))).toEqual([rules]);
  },
);

function runWithCycle(haltsAtMs?: number) {
  const faults = [at(100).kill("n1"), at(300).restart("n1"), at(700).kill("n1")];
  const halt = new Signal();
  const withoutWrites = (client: MemberClient): MemberClient => ({
    ...client,
    call: (request, ...rest) => (request.type === "put" ? () => undefined : client.call(request, ...rest)),
  });
  const seen = worldOf({ faults }, { faultMs: 30_000 }, (world) => ({
    ...{ ...world, plan: withOpenEnd(world.plan), cycle: { halt } },
    clientsOf: (user) => world.clientsOf(user).map(withoutWrites),
  }));
  if (haltsAtMs !== undefined) seen.later(haltsAtMs, halt.abort);
  seen.run();
  return { faults: seen.faults, callsMs: seen.recorder.history.flatMap((it) => (it.type === "call" ? it.atMs : [])) };
}

test("with a cycle, each gap begins when the previous step has ended, and the load outlasts all steps", () => {
  const { faults, callsMs } = runWithCycle();
  expect(faults).toEqual(["100 kill", "30300 restart", "60700 kill", "91000 healAll"]);
  expect(callsMs.at(-1)).toBeGreaterThan(120_000);
  expect(Math.max(...callsMs.map((atMs, position) => atMs - (callsMs[position - 1] ?? 0)))).toBeLessThan(2_100);
});

test("the halt of a cycle skips the remaining faults, and heals at once", () => {
  expect(runWithCycle(30_110).faults).toEqual(["100 kill", "30120 skipped kill", "30120 healAll"]);
});
