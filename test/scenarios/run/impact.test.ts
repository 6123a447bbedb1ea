import { expect, test } from "vitest";
import { impactTable } from "../../../reports/explain/impact-table.ts";
import type { HistoryEvent, RoleEvent } from "../../../scenarios/history/history.ts";
import type { Later } from "../../../scenarios/later.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Attempt } from "../../../scenarios/run/impact/attempts.ts";
import { checkFailoverLimit } from "../../../scenarios/run/impact/failover-limit.ts";
import { measureFaults, type ObservedFault } from "../../../scenarios/run/impact/impacts.ts";
import { Probes } from "../../../scenarios/run/impact/probes.ts";
import { atOnce, launch, sleep } from "../../../scenarios/run/work.ts";

type Event = Exclude<HistoryEvent, { type: "meta" }>;
type Step = readonly [fault: "kill" | "restart", node: string, beganMs: number, atMs: number];

let calls = 0;
function put(member: string, atMs: number, endMs: number, isOk: boolean): Event[] {
  const ids = { id: ++calls, client: calls };
  const ok = { outcome: "ok", revision: 2, raftTerm: 1, answer: { op: "put" } } as const;
  return [
    { type: "call", ...ids, atMs, member, operation: { op: "put", key: "k", value: "v" } },
    { type: "return", ...ids, atMs: endMs, ...(isOk ? ok : { outcome: "unknown", error: "lost" }) },
  ];
}
/** One every 100 ms, including both ends. */
const puts = (node: string, fromMs: number, toMs: number, isOk = true): Event[] =>
  fromMs > toMs ? [] : [...put(node, fromMs, fromMs, isOk), ...puts(node, fromMs + 100, toMs, isOk)];
const role = (member: string, atMs: number, role: RoleEvent["role"], term: number): Event => ({
  type: "role",
  member,
  atMs,
  role,
  term,
});
const historyOf = (steps: readonly Step[], events: readonly Event[]): Event[] =>
  steps
    .map(
      ([fault, node, , atMs]): Event => ({ type: "fault", fault, members: [node], atMs, result: "done", detail: "" }),
    )
    .concat(events)
    .sort((a, b) => a.atMs - b.atMs);

function measured(
  steps: readonly Step[],
  events: readonly Event[],
  probes: readonly Attempt[] = [],
  observed: readonly ObservedFault[] = [],
) {
  const outcomes = steps.map(([name, node, beganMs, atMs]) => ({ fault: at(0)[name](node).fault, beganMs, atMs }));
  const all = measureFaults({ history: historyOf(steps, events), outcomes, probes, observed });
  const { faults, longestGap } = all;
  const check = (limitMs: number, isComplete = true, hitMs = Infinity) =>
    checkFailoverLimit(all, { limitMs, isComplete, hitMs });
  return { impacts: faults.map(({ impact }) => impact), longestGap, check, all };
}

const kill: Step = ["kill", "n1", 1_000, 1_010];
const before = [role("n1", 0, "leader", 1), ...puts("n1", 0, 1_000)];

test("a default limit judges a gap only outside the times in which the cluster was meant to have no quorum", () => {
  const events = [...before, ...puts("n1", 1_100, 9_000, false), ...puts("n1", 9_100, 10_000)];
  const { all } = measured([], events);
  const limit = { limitMs: 3_000, remedy: "set failover-limit", isComplete: true };
  const checkWith = (toMs: number) => checkFailoverLimit(all, { ...limit, excused: [{ fromMs: 1_200, toMs }] });
  expect(checkFailoverLimit(all, limit)).toMatchObject({
    verdict: "violated",
    detail: expect.stringMatching(/for 8100 ms; .*; set failover-limit$/),
  });
  expect([checkWith(5_000).verdict, checkWith(7_000).verdict]).toEqual(["violated", "holds"]);
  const excused = [{ fromMs: 1_200, toMs: 7_000 }];
  expect(checkFailoverLimit(all, { limitMs: 3_000, isComplete: true, excused }).verdict).toBe("violated");
});

test("an accepted delete does not end a gap, because etcd takes it while it refuses each put", () => {
  const deletion = put("n1", 3_000, 3_000, true).map((event): Event => {
    if (event.type === "call") return { ...event, operation: { op: "deleteRange", key: "k" } };
    const isOk = event.type === "return" && event.outcome === "ok";
    return isOk ? { ...event, answer: { op: "deleteRange", deleted: 1 } } : event;
  });
  const { longestGap } = measured([], [...before, ...puts("n1", 1_100, 5_000, false), ...deletion]);
  expect(longestGap).toMatchObject({ fromMs: 1_000, toMs: 5_000, end: "never" });
});

test("a failover that is over before the fault's command returns belongs to that fault, and not to the next", () => {
  const { impacts, check } = measured(
    [
      ["kill", "n1", 200, 4_000],
      ["restart", "n1", 5_000, 8_000],
      ["kill", "n3", 9_000, 9_010],
    ],
    [
      ...[...before, ...puts("n2", 1_100, 2_400, false), role("n2", 2_300, "leader", 2), ...puts("n2", 2_500, 11_000)],
      ...[...puts("n1", 6_900, 6_900, false), ...puts("n1", 7_000, 7_000)],
    ],
  );
  expect(impactTable({ impacts: impacts })).toEqual([
    "    at  fault  node  new leader  no writes  repair to serving  failed calls",
    "1.00 s  kill   n1        1.30 s     1.50 s             2.00 s            15",
    "9.00 s  kill   n3     unchanged     100 ms            unknown             0",
  ]);
  expect(check(1_500)).toMatchObject({ verdict: "holds", judged: 2 });
  expect(check(1_499)).toMatchObject({
    verdict: "violated",
    detail: "after the fault kill at n1, no write was acknowledged for 1500 ms; the limit is 1499 ms",
  });
});

test("a gap that begins just before a fault does not belong to the previous one", () => {
  const steps: Step[] = [
    ["kill", "n3", 200, 210],
    ["restart", "n3", 500, 510],
    ["kill", "n1", 1_150, 1_160],
  ];
  const { impacts } = measured(steps, [...before, ...puts("n2", 1_100, 2_900, false), ...puts("n2", 3_000, 3_000)]);
  expect(impacts.map(({ writeGap }) => writeGap)).toEqual([{ ms: 100 }, { ms: 2_000 }]);
});

test("a time in which no write was tried is no gap, and no evidence", () => {
  const { impacts, longestGap, check } = measured([kill], [...before, ...puts("n2", 17_000, 18_000)]);
  expect(longestGap).toMatchObject({ provenMs: 100, end: "write" });
  expect([impacts[0]?.writeGap, check(2_000).verdict]).toEqual(["unknown", "unknown"]);
});

test("writes that never resume violate any limit, unless the run was interrupted within it", () => {
  const { impacts, check } = measured(
    [kill, ["restart", "n1", 2_000, 2_010]],
    [...before, role("n1", 1_005, "down", 1), ...puts("n1", 1_100, 5_000, false)],
  );
  const over = (ms: number) => ({ ms, bound: "atLeast" });
  expect(impacts).toMatchObject([{ newLeader: over(4_000), writeGap: over(4_000), served: over(3_000) }]);
  const checks = [check(9_000), check(9_000, false), check(3_000, false)];
  expect(checks.map(({ verdict }) => verdict)).toEqual(["violated", "unknown", "violated"]);
});

test("an election after the repair of a follower is not that fault's failover", () => {
  const steps: Step[] = [
    ["kill", "n3", 200, 210],
    ["restart", "n3", 500, 510],
  ];
  expect(measured(steps, [...before, role("n2", 9_000, "leader", 2)]).impacts[0]?.newLeader).toBe("none");
});

const outage = [...before, ...puts("n2", 1_100, 3_900, false), ...puts("n2", 4_000, 7_000)];

test("the limit also applies before the first fault, and in a run without faults", () => {
  const detail =
    "at a time without a known fault or outage, no write was acknowledged for 3000 ms; the limit is 2000 ms";
  expect(measured([["kill", "n1", 6_000, 6_010]], outage).check(2_000)).toMatchObject({ verdict: "violated", detail });
  expect([2_000, 3_000].map((ms) => measured([], outage).check(ms).verdict)).toEqual(["violated", "holds"]);
  expect(measured([], []).check(1)).toMatchObject({ judged: 0, violations: [] });
});

test("a copy has a row and the blame for its gap only if it pauses its node", () => {
  const copy = { type: "fault", fault: "copyDisk", members: ["n3"], atMs: 1_050, result: "done", detail: "" } as const;
  const paused = measured([], [...outage, { ...copy, isPause: true }]);
  expect(paused.impacts).toMatchObject([{ fault: "copyDisk", nodes: ["n3"], writeGap: { ms: 3_000 } }]);
  expect(paused.check(2_000).detail).toMatch(/^after the fault copyDisk at n3,/);
  expect(measured([], [...outage, copy]).impacts).toEqual([]);
});

test("a gap violates the limit only if it was too long before a node went away against the plan", () => {
  const { check } = measured([kill], outage);
  expect([1_050, 3_500].map((hitMs) => check(2_000, true, hitMs).verdict)).toEqual(["unknown", "violated"]);
});

test("an observed outage gives the time and the length of its fault, which may end before its repair", () => {
  const steps: Step[] = [
    ["kill", "n1", 500, 1_200],
    ["restart", "n1", 6_000, 6_010],
  ];
  const { impacts } = measured(steps, outage, [], [{ commandMs: 510, fromMs: 1_050, toMs: 1_850, hasEnded: true }]);
  expect(impacts).toMatchObject([{ onsetMs: 1_050, lasted: { ms: 800 }, served: "none" }]);
});

/** Runs the probes beside these events. The cluster takes writes again from 2.5 s, and n1 serves from 4.5 s. */
function probesBeside(events: readonly Event[]): readonly Attempt[] {
  let nowMs = 0;
  const timers = new Map<number, (() => void)[]>();
  const later: Later = (ms, work) => void timers.set(nowMs + ms, [...(timers.get(nowMs + ms) ?? []), work]);
  const history: Event[] = [];
  const probes = new Probes({
    ...{ nowMs: () => nowMs, later, launch, history, writers: () => ["n2", "n3"], fillsPauses: false },
    *call(kind) {
      const isOk = nowMs >= (kind === "write" ? 2_500 : 4_500);
      yield* sleep(later, kind === "write" && !isOk ? 2_000 : 10);
      return isOk;
    },
  });
  for (const event of events) later(event.atMs, () => history.push(event));
  later(1_000, () => launch(probes.aroundFault(at(0).kill("n1").fault, atOnce())));
  for (; nowMs < 10_000; nowMs++) for (const work of timers.get(nowMs) ?? []) work();
  return probes.attempts;
}

test("a client that hangs gives only upper bounds, and the probes give the real times", () => {
  const steps: Step[] = [kill, ["restart", "n1", 4_000, 4_010]];
  const events = [...before, ...put("n2", 1_050, 8_000, false), ...puts("n1", 8_000, 9_000)];
  const alone = measured(steps, events);
  expect(alone.impacts).toMatchObject([
    { writeGap: { ms: 7_000, bound: "atMost" }, served: { ms: 4_000, bound: "atMost" } },
  ]);
  expect(alone.check(2_000).verdict).toBe("unknown");
  const { impacts, check } = measured(steps, events, probesBeside(historyOf(steps, events)));
  expect([impacts[0]?.writeGap, impacts[0]?.served, check(2_000).verdict]).toEqual([
    { ms: 1_510 },
    { ms: 510 },
    "holds",
  ]);
});

test("the probes leave a quiet period of the load quiet", () => {
  expect(probesBeside(historyOf([kill], before))).toEqual([]);
});

test("each outage during a procedure gets the gap and the failed calls that belong to it", () => {
  const events = [
    role("n1", 0, "leader", 1),
    ...puts("n3", 0, 2_000),
    ...puts("n3", 2_100, 3_400, false),
    role("n2", 3_450, "leader", 2),
    ...puts("n3", 3_500, 9_000),
  ];
  const outages = [
    { node: "n3", fromMs: 7_000, toMs: 8_000, hasEnded: false },
    { node: "n1", fromMs: 2_050, toMs: 5_050, hasEnded: true },
  ];
  const measurement = measureFaults({ history: historyOf([], events), outcomes: [], probes: [], outages });
  expect(measurement.faults.map(({ impact }) => impact)).toMatchObject([
    { nodes: ["n1"], lasted: { ms: 3_000 }, newLeader: { ms: 1_400 }, writeGap: { ms: 1_500 }, failedCalls: 14 },
    {
      nodes: ["n3"],
      lasted: { ms: 1_000, bound: "atLeast" },
      newLeader: "none",
      writeGap: { ms: 100 },
      failedCalls: 0,
    },
  ]);
  expect(checkFailoverLimit(measurement, { limitMs: 1_000, isComplete: true }).detail).toContain("the outage of n1");
});
