/*
 * Shrinks plans for etcd against stand-ins for their runs.
 */

import { beforeAll, expect, test } from "vitest";
import { spending } from "../../../reports/campaign/budget.ts";
import { violationOf } from "../../../reports/explain/explanation.ts";
import { resultOf, type Violation } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { hazardNames } from "../../../scenarios/plan/hazards.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { parsePlan, serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { failureOf } from "../../../scenarios/search/shrink/first-sign.ts";
import {
  eventsOfFaults,
  withMadeStalls,
  withMadeTargets,
  withMadeTimes,
  withRevisionsKept,
} from "../../../scenarios/search/shrink/made-plan.ts";
import { withoutParts } from "../../../scenarios/search/shrink/plan-parts.ts";
import { callsOf, sizeOf } from "../../../scenarios/search/shrink/shrink-plan.ts";
import { withLaggingMember, withTimedInterrupts } from "../../../scenarios/search/shrink/simpler-faults.ts";
import { withoutBeginning, withPromptInterrupt } from "../../../scenarios/search/shrink/time-cuts.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { sizeOfValue } from "../../../scenarios/workloads/large-values.ts";
import { defaultShrinking } from "../../../sim/cli/write-run-command.ts";
import { shrinkFailure } from "../../../sim/search/shrink-failure.ts";
import { keepScript } from "../../../sim/targets/store/store-script.ts";
import { putsPlan } from "../../sim/targets/etcd/puts-plan.ts";

const builds = [{ source: "3.5.2", version: "3.5.2", hash: "0123456789abcdef" }];
const sites = Array.from({ length: 100 }, (_, number) => 1 + number ** 3);
const stalledIn = ({ faults }: Plan): number[] =>
  sites.filter((site) =>
    faults.some(({ fault }) => fault.fault === "stall" && site >= fault.firstSite && site <= fault.lastSite),
  );

function historyOf(plan: Plan): HistoryEvent[] {
  const made = { type: "fault", members: [], result: "done", detail: "" } as const;
  return [
    ...stalledIn(plan).map((site) => ({ ...made, atMs: 0, fault: "stall", site })),
    ...plan.faults.map(({ atMs, fault }, planned) => ({ ...made, atMs, fault: fault.fault, planned })),
    ...callsOf(plan.clients).map(({ id, atMs }) => {
      return {
        type: "call",
        id,
        atMs,
        client: id,
        member: "n1",
        operation: { op: "put", key: "k", value: `${id}` },
      } as const;
    }),
  ];
}

/** Returns what a member's crash has besides its rule, or undefined if the run holds. */
type Bug = (plan: Plan, untilMs: number | undefined) => Partial<Violation> | undefined;

async function shrink(plan: Plan, bug: Bug, runsMax = 100, checkName = "members-stay-up") {
  const ends: (number | undefined)[] = [];
  const runOf = (of: Plan, untilMs?: number): RunResult => {
    const found = bug(of, untilMs);
    const violations = found ? [{ rule: "crash", text: "", calls: [], watches: [], ...found }] : [];
    const check = resultOf(checkName, violations, 3, "");
    const origin = { scenario: "puts", seed: 1, world: "sim", target: "etcd@3.5.2", wallMs: 1, operations: 0 } as const;
    return { ...origin, plan: of, history: historyOf(of), checks: [check], verdict: check.verdict };
  };
  const runOnGuests = async (of: Plan, { untilMs }: { readonly untilMs?: number | undefined } = {}) => {
    ends.push(untilMs);
    return runOf(of, untilMs);
  };
  const shrunk = await shrinkFailure(runOf(plan), { mayGoOn: (tries) => tries < runsMax, pool: { runOnGuests } });
  return { ...shrunk, ends };
}

/** 200 puts and 24 restarts. Only n2 is killed once, at 7,250 ms. */
function busyPlan(): Plan {
  const faults = Array.from({ length: 24 }, (_, turn) => [
    at(250 + 500 * turn).kill(turn === 14 ? "n2" : "n1"),
    at(300 + 500 * turn).restart("all"),
  ]);
  const plan = putsPlan(builds, faults.flat());
  return { ...plan, phases: { ...plan.phases, safetyMs: 12_000, progressBoundMs: 8_000 } };
}

/** n2 crashes 200 ms after its kill if call 71 came before it. */
const crashOfN2: Bug = ({ faults, clients }) => {
  const kill = faults.find(({ fault }) => fault.fault === "kill" && fault.target === "n2");
  const isPrepared = kill !== undefined && callsOf(clients).some(({ id, atMs }) => id === 71 && atMs < kill.atMs);
  return isPrepared ? { endedAtMs: kill.atMs + 200 } : undefined;
};

test("a failure shrinks in 25 runs, which end at their violation, and a whole run confirms it", async () => {
  const { plan, ends } = await shrink(busyPlan(), crashOfN2, 25);
  expect(plan.faults.filter(({ fault }) => fault.fault === "kill")).toMatchObject([{ fault: { target: "n2" } }]);
  // One write after the faults stays, which proves progress on a repaired release.
  expect(callsOf(plan.clients).map(({ atMs }) => atMs >= plan.phases.safetyMs)).toEqual([false, true]);
  expect(ends.filter((untilMs = Infinity) => untilMs > 8_650)).toEqual([undefined]);
  expect(ends.at(-1)).toBeUndefined();
});

test("a cut that loses the failure by chance is tried with other schedules, which a plan file keeps", async () => {
  const isLucky = (plan: Plan): boolean => plan.faults.length > 28 || (plan.schedule ?? 0) % 3 === 2;
  const { plan } = await shrink(busyPlan(), (of, untilMs) => (isLucky(of) ? crashOfN2(of, untilMs) : undefined));
  expect(sizeOf(plan)).toBeLessThan(10);
  expect(parsePlan(serialisePlan(plan))).toMatchObject({ plan: { schedule: plan.schedule } });
});

test("a plan whose whole run shows another cause gives way to one that whole runs have shrunk", async () => {
  const bug: Bug = (plan, untilMs) => {
    const crash = crashOfN2(plan, untilMs);
    return crash && untilMs === undefined && sizeOf(plan) < 12 ? { ...crash, rule: "other" } : crash;
  };
  const { plan } = await shrink(busyPlan(), bug);
  expect(bug(plan, undefined)).toEqual({ endedAtMs: expect.any(Number) });
  expect(sizeOf(plan)).toBeLessThan(20);
});

const store = { target: "kv.ts", hash: "0123456789abcdef" };
const target = { kind: "store", store, builds: [] } as const;

// The shrinker reads the facts of a store from the cache.
beforeAll(() => {
  const facts = { nodes: 3, ports: ["client"], promises: ["durable"], has: [] } as const;
  const code = { name: store.target, path: store.target, settings: [], code: "", sourceMap: "" };
  keepScript(store, { ...code, target: store.target, facts, untested: [], sources: [] });
});

function planOfRounds(): Plan {
  const busy = busyPlan();
  const faults = [...busy.faults, ...[3_000, 6_900, 7_700].map((ms) => at(ms).healAll())].sort(
    (a, b) => a.atMs - b.atMs,
  );
  return { ...busy, target, faults, audits: ["checkpoints"] };
}

test("the first attempt is the failing round alone", async () => {
  const { plan } = await shrink(planOfRounds(), crashOfN2, 1);
  expect(plan.faults.map(({ fault }) => fault.fault)).toEqual(["kill", "restart"]);
  expect(parsePlan(serialisePlan(plan))).toMatchObject({ ok: true });
});

test("an attempt waits for the time limit of a read that hangs", async () => {
  const hangs: Bug = ({ phases }, untilMs = Infinity) =>
    untilMs > phases.safetyMs + 20_000 ? { rule: "final-reads", calls: [71], atMs: 7_500 } : undefined;
  const { plan } = await shrink(planOfRounds(), hangs, 1, "final-reads");
  expect(plan.faults.map(({ fault }) => fault.fault)).toEqual(["kill", "restart"]);
});

test("the writes that wait in a halt are no evidence, because any others would do", async () => {
  const halts: Bug = ({ clients }) => ({ rule: "no-progress", calls: callsOf(clients).map(({ id }) => id) });
  const { run } = await shrink({ ...busyPlan(), target }, halts, 1, "progress");
  expect(run && failureOf(run).violation).toMatchObject({ rule: "no-progress", calls: [] });
});

test("a failure of a store that needs only the calls of its evidence loses all else in three runs", async () => {
  const calls = [71, 72];
  const bug: Bug = ({ clients }) =>
    callsOf(clients).filter(({ id }) => calls.includes(id)).length === 2 ? { calls } : undefined;
  const { plan } = await shrink({ ...busyPlan(), target }, bug, 3);
  expect([plan.faults, callsOf(plan.clients).map(({ id }) => id)]).toEqual([[], [...calls, expect.any(Number)]]);
});

test.each([
  ["v1size900000", 0, "v1"],
  ["v1size900000", 5_000, "v1size8192"],
  ["v1size900000", 800_000, "v1size900000"],
  ["v1......", 0, "v1"],
])("the value %s of a failure that needs %i bytes becomes %s", async (value, bytes, expected) => {
  const clients = [{ ...client, calls: [{ id: 1, atMs: 5, operation: { ...put, value } }] }];
  const bug: Bug = (of) =>
    callsOf(of.clients).some(({ operation: it }) => it.op === "put" && sizeOfValue(it.value) >= bytes) ? {} : undefined;
  const { plan } = await shrink({ ...putsPlan(builds, []), target, clients }, bug);
  expect(callsOf(plan.clients)).toMatchObject([{ operation: { value: expected } }]);
});

test.each([[[27_001]], [[1_001, 1_729]]])(
  "a stall is narrowed to the sites %j that the failure needs",
  async (needed) => {
    const bug: Bug = (plan) => (needed.every((site) => stalledIn(plan).includes(site)) ? {} : undefined);
    const { plan } = await shrink(putsPlan(builds, [at(0).stall("all", { byMs: 10 }), at(50).kill("n1")]), bug);
    expect(plan.faults).toMatchObject([{ fault: { firstSite: needed[0], lastSite: needed.at(-1) } }]);
  },
);

test("a plan without its beginning keeps the faults that last, and gives each role to the member that has it then", () => {
  const faults = [at(100).kill("n1"), at(200).restart("all"), at(300).isolate("n1"), at(1_500).kill("n2")];
  const history = (["n1", "n2"] as const).map((member, turn) => {
    return { type: "role", atMs: 900 * turn, member, role: "leader", term: turn + 1 } as const;
  });
  const plan = withoutBeginning(
    putsPlan(builds, faults),
    { history, violation: undefined, shownMs: 1_600, events: new Map() },
    500,
  );
  expect(plan).toMatchObject({ faults: [at(0).isolate("n2"), at(400).kill("n1")], clients: [{ home: 1 }] });
});

test("an interrupt that counted many calls waits only for the one at which it fired", () => {
  const fault = {
    fault: "interrupt",
    after: "hostCalled",
    count: 32,
    by: "kill",
    target: "self",
    delayMs: 0,
    forMs: 9,
  } as const;
  const history = [
    { type: "fault", atMs: 700.4, fault: "interrupt", members: ["n1"], result: "done", detail: "", planned: 0 },
  ] as const;
  const [first] = withPromptInterrupt(putsPlan(builds, [{ atMs: 5, fault }]), 0, {
    history,
    violation: undefined,
    shownMs: 0,
    events: new Map(),
  });
  expect(first?.faults).toEqual([{ atMs: 700, fault: { ...fault, count: 1 } }]);
});

test("a failed exercise loses its load, its faults and the other exercises in one run", async () => {
  const exercises = {
    during: ["reads"],
    after: ["keys", "rights"],
    procedures: ["crash"],
    pauseMs: 9,
    gatewayPercent: 0,
  } as const;
  const bug: Bug = (of) => (of.exercises?.after.includes("rights") ? { place: "rights: a put" } : undefined);
  const { plan } = await shrink({ ...busyPlan(), exercises }, bug, 1, "exercises");
  expect(plan.exercises).toMatchObject({ during: [], after: ["rights"], procedures: [] });
  expect(sizeOf(plan)).toBe(2);
  expect(parsePlan(serialisePlan(plan))).toMatchObject({ ok: true });
});

test.each([
  ["leaks", 3],
  ["final-reads", 1],
])("three attempts for the check %s make %i whole runs", async (name, count) => {
  const { ends } = await shrink(busyPlan(), () => ({}), 3, name);
  expect(ends.filter((untilMs) => untilMs === undefined)).toHaveLength(count);
});

test("the default budget allows many cheap runs, but few costly ones", () => {
  const mayGoOn = spending(defaultShrinking({ kind: "etcd", builds: [] }));
  expect([mayGoOn(300, 30_000), mayGoOn(30, 100_000)]).toEqual([true, false]);
});

const put = { op: "put", key: "k", value: "v" } as const;
const client = { client: 1, home: 0, timeoutMs: 1_000, failover: true };
const called = { type: "call", client: 1, member: "n3", atMs: 0, operation: put } as const;
const done = { type: "fault", members: ["n2"], result: "done", detail: "", planned: 0 } as const;

test("a plan as it was made has the times of its late calls, and the members of its roles", () => {
  const clients = [{ ...client, calls: [{ id: 1, atMs: 5, operation: put }] }];
  const history = [
    { ...done, fault: "kill", atMs: 10 },
    { ...called, id: 1, atMs: 700.5 },
  ];
  const plan = withMadeTimes({ ...putsPlan(builds, [at(10).kill("leader")]), clients }, history);
  expect(withMadeTargets(plan, eventsOfFaults(plan, history), ["leader"])).toMatchObject({
    faults: [at(10).kill("n2")],
    clients: [{ calls: [{ atMs: 700 }] }],
  });
});

test("a compaction still aims at the same write when later writes are removed", () => {
  const answered = { type: "return", client: 1, atMs: 0, outcome: "ok", raftTerm: 2, answer: { op: "put" } } as const;
  const history: HistoryEvent[] = [
    ...[2, 3, 4, 5, 6].map((id) => ({ ...answered, id, revision: id })),
    { ...called, id: 7, operation: { op: "compact", revision: 3 } },
  ];
  const compact = { id: 7, atMs: 0, operation: { op: "compact", revisionBack: 3 } } as const;
  const calls = [...[3, 6].map((id) => ({ id, atMs: 0, operation: put })), compact];
  const { clients } = withRevisionsKept({ ...busyPlan(), clients: [{ ...client, calls }] }, history);
  expect(callsOf(clients).at(-1)?.operation).toMatchObject({ revisionBack: 1 });
});

test("the member of the violation is the first that lags in place of all faults", () => {
  const violation = { rule: "wrong-answer", text: "", calls: [1], watches: [] };
  const plans = withLaggingMember(busyPlan(), {
    history: [{ ...called, id: 1 }],
    violation,
    shownMs: 0,
    events: new Map(),
  });
  expect(plans.map(({ faults }) => faults[0])).toEqual(["n3", "n1", "n2"].map((name) => at(700).isolate(name)));
});

test("an interrupt becomes the fault that it has made, and one that has waited in vain goes", () => {
  const fault = {
    fault: "interrupt",
    after: "hostCalled",
    count: 32,
    by: "kill",
    target: "self",
    delayMs: 2,
    forMs: 9,
  } as const;
  const history = [{ ...done, fault: "interrupt", atMs: 700 }];
  const plan = putsPlan(
    builds,
    [5, 800].map((atMs) => ({ atMs, fault: { ...fault } })),
  );
  expect(withTimedInterrupts(plan, { events: eventsOfFaults(plan, history) })?.faults).toEqual([
    at(702).kill("n2"),
    at(711).restart("n2"),
  ]);
});

test("only the hazard that a failure needs stays, and only the steps of a simulated run name it", async () => {
  const bug: Bug = ({ hazards }) => (hazards?.includes("tornAppends") ? {} : undefined);
  const { plan, run } = await shrink({ ...putsPlan(builds, []), hazards: hazardNames }, bug, 200);
  expect(plan).toMatchObject({ hazards: ["tornAppends"] });
  const firstStepIn = (world: "sim" | "real", hazards = plan.hazards ?? []) => {
    const meta = {
      type: "meta",
      format: 1,
      scenario: "puts",
      seed: 1,
      world,
      target: "",
      members: [],
      startRevision: 1,
    } as const;
    return (
      violationOf({ plan: { ...plan, hazards }, checks: run?.checks ?? [], history: [meta] })?.steps[0]?.text ?? ""
    );
  };
  expect(firstStepIn("sim")).toBe("in this run, a full disk stores the part of a write that fits");
  expect(firstStepIn("real")).not.toContain("full disk");
  expect(firstStepIn("sim", hazardNames)).not.toContain("full disk");
});

test("a stall with few sleepers becomes a certain stall for each of them", () => {
  const plan = putsPlan(builds, [at(5).stall("all", { byMs: 10, forMs: 100, percent: 30 })]);
  const history = [7, 9].map((site) => ({ ...done, fault: "stall", atMs: 20, site }));
  expect(withMadeStalls(plan, history).faults).toMatchObject(
    [7, 9].map((site) => ({ atMs: 5, fault: { target: "n2", firstSite: site, lastSite: site, percent: 100 } })),
  );
});

test("a repair goes with its own fault, although another member is down or the next outage begins at the same time", () => {
  const [kill, cut] = [at(1).kill("n1"), at(5).isolate("n1")];
  const kept = [at(2).kill("n2"), at(4).restart("n2"), at(6).isolate("n2")];
  const faults = [kill, at(3).restart("n1"), cut, at(6).healNetwork(), ...kept].sort((a, b) => a.atMs - b.atMs);
  expect(withoutParts(putsPlan(builds, faults), new Set([kill.fault, cut.fault]))?.faults).toEqual(kept);
});
