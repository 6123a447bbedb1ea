/*
 * Shrinks plans with rounds against a model of a store. Its leader n1 answers each write, and takes a snapshot after 30.
 */
import { describe, expect, test } from "vitest";
import { resultOf } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Fault, PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { parsePlan, serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { roundsOf } from "../../../scenarios/plan/rounds.ts";
import { type FailedStore, failedPlanOf } from "../../../scenarios/search/shrink/failed-plan.ts";
import { failureOf } from "../../../scenarios/search/shrink/first-sign.ts";
import { callsOf, sizeOf } from "../../../scenarios/search/shrink/shrink-plan.ts";
import { asPartition, withReplacedFaults } from "../../../scenarios/search/shrink/simpler-faults.ts";
import { SmallestPlan } from "../../../scenarios/search/shrink/smallest-plan.ts";
import {
  snapshotOperationOf,
  withLaggingFollower,
  withShortBacklog,
} from "../../../scenarios/search/shrink/snapshot-cuts.ts";
import type { StoreFacts } from "../../../scenarios/targets/store/facts.ts";
import type { RunResult, Snapshot } from "../../../scenarios/verdict/run-result.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { shrinkOnGuests } from "../../../sim/world/shrink.ts";
import { putsPlan } from "../../sim/targets/etcd/puts-plan.ts";

const writesPerSnapshot = 30;
const facts: StoreFacts = {
  nodes: 3,
  ports: ["client"],
  promises: ["durable"],
  has: [],
  operations: ["move", "snapshot"],
};

/** Whether n2 crashes at the healing. */
type Bug = (plan: Plan, snapshots: readonly Snapshot[]) => boolean;

function runOf(plan: Plan, bug: Bug): RunResult {
  const calls = callsOf(plan.clients);
  const snapshots = [
    ...calls.filter((_, position) => (position + 1) % writesPerSnapshot === 0),
    ...plan.faults.filter(({ fault }) => fault.fault === "operation" && fault.name === "snapshot"),
  ].map(({ atMs }) => ({ member: "n1", atMs }));
  const events: Exclude<HistoryEvent, { type: "meta" }>[] = [
    { type: "role", atMs: 0, member: "n1", role: "leader", term: 1 },
  ];
  for (const { id, atMs } of calls) {
    events.push({
      type: "call",
      id,
      atMs,
      client: id,
      member: "n1",
      operation: { op: "put", key: "k", value: `${id}` },
    });
    events.push({
      type: "return",
      id,
      atMs,
      client: id,
      outcome: "ok",
      revision: -1,
      raftTerm: 0,
      answer: { op: "put" },
    });
  }
  for (const [planned, { atMs, fault }] of plan.faults.entries()) {
    const members = "target" in fault ? [fault.target] : [];
    events.push({ type: "fault", atMs, fault: fault.fault, members, planned, result: "done", detail: "" });
  }
  const { safetyMs } = plan.phases;
  events.push({ type: "phase", atMs: safetyMs, phase: "liveness" });
  events.push({ type: "life", atMs: safetyMs, member: "n2", event: "ended", detail: "" });
  const crash = { rule: "crash", text: "", calls: [], watches: [], member: "n2", endedAtMs: safetyMs };
  const check = resultOf("members-stay-up", bug(plan, snapshots) ? [crash] : [], 3, "");
  const origin = { scenario: "puts", seed: 1, world: "sim", target: "kv.ts", wallMs: 1, operations: 0 } as const;
  const history = events.sort((a, b) => a.atMs - b.atMs);
  return { ...origin, plan, history, snapshots, checks: [check], verdict: check.verdict };
}

/** Shrinks four rounds of four seconds to the end. Each round also pauses n3, which no bug needs. */
function shrink(seed: number, own: readonly PlannedFault[], bug: Bug, store = facts) {
  const noise = [0, 4_000, 8_000, 12_000].flatMap((ms) => [at(ms + 150).pause("n3"), at(ms + 250).resume("n3")]);
  const faults = [...own, ...noise, ...[3_990, 7_990, 11_990].map((ms) => at(ms).healAll())];
  const base = putsPlan(
    [],
    faults.sort((a, b) => a.atMs - b.atMs),
  );
  const smallest = new SmallestPlan<Plan>({
    ...base,
    seed,
    target: { kind: "store", store: { target: "kv.ts", hash: "0123456789abcdef" }, builds: [] },
    audits: ["checkpoints"],
    phases: { ...base.phases, safetyMs: 16_000 },
  });
  let failed = runOf(smallest.plan, bug);
  expect(failed.verdict).toBe("violated");
  const tried: Plan[] = [];
  for (const attempt of shrinkOnGuests(
    smallest,
    () => failed,
    () => store,
  )) {
    // A worker thread returns a copy of the plan.
    const run = runOf(structuredClone(attempt.plan), bug);
    tried.push(attempt.plan);
    attempt.fails = run.verdict === "violated";
    if (attempt.fails) failed = run;
  }
  return { plan: smallest.plan, tried };
}

const timeOf = ({ faults }: Plan, names: readonly Fault["fault"][], fromMs = 0): number =>
  faults.find(
    ({ atMs, fault }) =>
      atMs >= fromMs && names.includes(fault.fault) && (!("target" in fault) || fault.target === "n2"),
  )?.atMs ?? Infinity;
const namesOf = ({ faults }: Plan): string[] => faults.map(({ fault }) => fault.fault);

/** n2 misses five writes, and then a snapshot. */
const needsSnapshot: Bug = (plan, snapshots) => {
  const fromMs = timeOf(plan, ["kill", "isolate", "pause"]);
  const toMs = Math.min(plan.phases.safetyMs, timeOf(plan, ["restart", "healNetwork", "resume", "healAll"], fromMs));
  const missedUntil = (ms: number) => callsOf(plan.clients).filter(({ atMs }) => fromMs <= atMs && atMs <= ms);
  return snapshots.some(({ atMs }) => atMs < toMs && missedUntil(atMs).length >= 5);
};

const powerLoss = [at(12_550).powerLoss("n2"), at(15_550).restart("n2")];

describe.each([1, 2, 3])("with the seed %i", (seed) => {
  test("an operation replaces the writes that only trigger a snapshot, and a partition replaces a power loss", () => {
    const { plan } = shrink(seed, powerLoss, needsSnapshot);
    expect(namesOf(plan)).toEqual(["isolate", "operation"]);
    // The five writes, and one after the faults.
    expect(callsOf(plan.clients)).toHaveLength(6);
  });

  test("each attempt is a valid plan file", () => {
    const { tried } = shrink(seed, powerLoss, needsSnapshot);
    expect(tried.map((plan) => parsePlan(serialisePlan(plan))).filter(({ ok }) => !ok)).toEqual([]);
  });

  test("no attempt has a fault that the store file excepts", () => {
    const store = { ...facts, except: { partition: "one machine", kill: "a cache" } };
    const { plan, tried } = shrink(seed, [at(12_550).pause("n2"), at(15_550).resume("n2")], needsSnapshot, store);
    expect(tried.flatMap(namesOf).filter((name) => name === "isolate" || name === "kill")).toEqual([]);
    expect(namesOf(plan)).toEqual(["pause", "operation"]);
  });

  test("no attempt has an operation if the store file excepts them", () => {
    const { tried } = shrink(seed, powerLoss, needsSnapshot, { ...facts, except: { operation: "too slow" } });
    expect(tried.flatMap(namesOf)).not.toContain("operation");
  });

  test("a harm that only a restart three rounds later reveals ends in one round", () => {
    const bug: Bug = (plan) => timeOf(plan, ["kill"], timeOf(plan, ["fillDisk"])) < Infinity;
    const { plan } = shrink(seed, [at(550).fillDisk("n2"), at(950).mendDisk("n2"), ...powerLoss], bug);
    expect([namesOf(plan), roundsOf(plan).length, sizeOf(plan)]).toEqual([["fillDisk", "kill"], 1, 4]);
  });
});

test("the shrinking of a failure that every change loses comes to an end", () => {
  let found: string | undefined;
  const bug: Bug = (plan) => {
    found ??= JSON.stringify(plan);
    return JSON.stringify(plan) === found;
  };
  expect(JSON.stringify(shrink(1, powerLoss, bug).plan)).toBe(found);
});

/** The input of a single cut, for a power loss of n2 during which the leader takes a snapshot. */
function failedStore(operations = ["snapshot"]): FailedStore {
  const base = putsPlan([], [at(550).powerLoss("n2"), at(3_550).restart("n2")]);
  const plan: Plan = {
    ...base,
    target: { kind: "store", store: { target: "kv.ts", hash: "0123456789abcdef" }, builds: [] },
    phases: { ...base.phases, safetyMs: 4_000 },
  };
  const failure = failureOf(runOf(plan, needsSnapshot));
  return { ...failedPlanOf(plan, failure, new SimRandom(1), 0), operations, allows: () => true };
}

test.each([
  [withShortBacklog, ["kill", "operation", "restart"]],
  [withLaggingFollower, ["isolate", "operation"]],
])("%o puts a few writes between an outage and a snapshot", (cut, names) => {
  const plan = cut(failedStore(), "snapshot") ?? expect.unreachable();
  const [outageMs = 0, snapshotMs = 0] = plan.faults.map(({ atMs }) => atMs);
  const missed = callsOf(plan.clients).filter(({ atMs }) => outageMs < atMs && atMs < snapshotMs);
  expect(namesOf(plan)).toEqual(names);
  expect(missed.length).toBeGreaterThanOrEqual(5);
  expect(sizeOf(plan)).toBeLessThanOrEqual(20);
});

test("a series of writes begins at the leader, also if only some nodes take calls", () => {
  const failed = failedStore();
  const failure = { ...failed.failure, calledNames: ["n3", "n1"] };
  expect(withShortBacklog({ ...failed, failure }, "snapshot")?.clients.at(-1)?.home).toBe(1);
});

test.each([
  [["move", "snapshot"], ["snapshot"]],
  [
    ["saveConfig", "trim"],
    ["saveConfig", "trim"],
  ],
])("of the operations %j, shrinking tries %j for a snapshot", (operations, tried) => {
  const failed = failedStore(operations);
  expect(new Set(Array.from({ length: 30 }).flatMap(() => snapshotOperationOf(failed)))).toEqual(new Set(tried));
});

test("a partition replaces only the repairs of the faults that it replaces", () => {
  const slow = [at(1).slowDisk("n1", 5), at(2).mendDisk("n1")];
  const plan = putsPlan([], [...slow, at(3).fillDisk("n2"), at(4).mendDisk("n2")]);
  expect(withReplacedFaults(plan, asPartition, () => true)?.faults).toEqual([
    ...slow,
    at(3).isolate("n2"),
    at(4).healNetwork(),
  ]);
});
