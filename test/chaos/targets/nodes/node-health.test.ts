/*
 * The observer of an operator's nodes, and its comparison with the plan, in virtual time.
 */
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { Timers } from "../../../../chaos/drill/load/timers.ts";
import { NodeControl } from "../../../../chaos/targets/nodes/control/node-control.ts";
import { readNodesFile } from "../../../../chaos/targets/nodes/file/nodes-file.ts";
import { Health } from "../../../../chaos/targets/nodes/observe/health.ts";
import { NodeObserver } from "../../../../chaos/targets/nodes/observe/node-observer.ts";
import type { NodeService } from "../../../../chaos/targets/nodes/observe/node-service.ts";
import { memberIdOf } from "../../../../core/index.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

/** Returns the delay of n3's answer to a probe at that time. Undefined: it refuses the probe. */
type Behaviour = (nowMs: number) => number | undefined;

const healthy: Behaviour = () => 1;
const stalls =
  (ms: number): Behaviour =>
  (nowMs) =>
    nowMs < 1_000 ? 1 : Math.max(1, 1_000 + ms - nowMs);
const refuses =
  (ms: number): Behaviour =>
  (nowMs) =>
    nowMs >= 1_000 && nowMs < 1_000 + ms ? undefined : 1;

interface Case {
  readonly answers?: Behaviour;
  readonly serves?: Behaviour;
  readonly failoverMs?: number;
  readonly hasFault?: boolean;
  readonly faulted?: string;
  /** With it, the fault is a partition. They are the terms of the nodes while n3 knows no leader. */
  readonly terms?: readonly number[];
  readonly repairMs?: number;
}

async function observe({
  answers = healthy,
  serves = answers,
  failoverMs = 1_000,
  hasFault = true,
  faulted = "n2",
  terms,
  repairMs = 20_000,
}: Case) {
  const nodes = [1, 2, 3].map((port) => ({ endpoint: `127.0.0.1:${port}` }));
  const folder = temporaryFolder({ "nodes.json": JSON.stringify({ nodes }) });
  const file = { ...readNodesFile(join(folder, "nodes.json")), runId: "run" };
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const timers = new Timers();
  const probeOf =
    (ofN3: Behaviour): NodeService["serves"] =>
    async ({ name }, timeoutMs) => {
      const delayMs = (name === "n3" ? ofN3 : healthy)(performance.now());
      await new Promise<void>((resolve) => timers.later(Math.min(delayMs ?? 1, timeoutMs), resolve));
      return delayMs !== undefined && delayMs < timeoutMs;
    };
  const unused = () => expect.fail("the observer needs no roles");
  const status = async (node: number) => {
    const hasLeader = performance.now() < 2_000 || serves(performance.now()) === 1;
    const memberId = memberIdOf(1n);
    return {
      memberId,
      leaderId: hasLeader ? memberId : undefined,
      term: hasLeader ? 1 : (terms?.[node] ?? 1),
      revision: 1,
    };
  };
  const service: NodeService = {
    cluster: { leader: unused, candidates: unused, status },
    isAlive: probeOf(answers),
    serves: probeOf(serves),
    answersAlone: true,
    readsNeedMajority: true,
    needsOnlyMajority: true,
    failoverMs,
  };
  const problems: string[] = [];
  const observer = new NodeObserver(file.nodes, service);
  const health = new Health({ file, control: new NodeControl(file, undefined), service }, observer, (it) =>
    problems.push(it),
  );
  const make = () => new Promise<void>((resolve) => timers.later(3_000, resolve));
  const away = file.nodes.filter(({ name }) => name === faulted);
  if (hasFault) void health.during(terms ? "cut" : "pause", away, make);
  timers.later(
    repairMs,
    () => void health.untilCutIsJudged(new AbortController().signal).then(() => health.noteRepair()),
  );
  await vi.advanceTimersByTimeAsync(20_000);
  observer.close();
  return { problems, notes: health.notes, hit: [...health.hitMs.keys()].map(({ name }) => name) };
}

test.each<[string, Case]>([
  ["one slow answer", { answers: stalls(1_200) }],
  ["a node that needs 1.4 s for each answer", { answers: () => 1_400 }],
  ["one lost connection", { answers: refuses(200) }],
  ["an election", { serves: stalls(3_500) }],
])("%s raises no alarm", async (_, given) => {
  expect(await observe(given)).toEqual({ problems: [], notes: [], hit: [] });
});

test.each<[string, Case]>([
  ["has not answered for 2 s", { answers: stalls(2_500) }],
  ["refuses its connections", { answers: refuses(700) }],
  ["has not answered during the whole fault (3.5 s)", { answers: stalls(4_000), failoverMs: 3_000, repairMs: 4_900 }],
  ["reaches no majority", { serves: stalls(12_000), terms: [1, 1, 1], failoverMs: 3_000, repairMs: 3_100 }],
  ["reaches no majority", { serves: stalls(6_000), terms: [1, 1, 1] }],
  ["reaches no majority", { serves: stalls(6_000), terms: [2, 2, 3] }],
])("a node that %s is hit", async (what, given) => {
  const remedy = `check whether the command ${given.terms ? "cut" : "pause"} for n2 also reaches n3, and read its log`;
  const problem = `n3 ${what}, although the plan leaves it alone; ${remedy}`;
  expect(await observe(given)).toEqual({ problems: [problem], notes: [], hit: ["n3"] });
});

test("a restart in a run without faults is unexplained too", async () => {
  const { problems, hit } = await observe({ answers: refuses(3_000), hasFault: false });
  expect(problems).toEqual([expect.stringMatching(/^n3 refuses its connections, .* your own restart after --$/)]);
  expect(hit).toEqual(["n3"]);
});

test("a node that stalls after its return from a fault is not called untouched", async () => {
  const answers: Behaviour = (nowMs) => (nowMs < 6_000 ? stalls(3_000)(nowMs) : Infinity);
  const remedy = "read its log, and check the load of its machine and the later repairs";
  const problem = `n3 has not answered for 2 s, although the command pause for n3 does not explain that; ${remedy}`;
  expect(await observe({ answers, faulted: "n3", repairMs: 4_000 })).toEqual({
    problems: [problem],
    notes: [],
    hit: ["n3"],
  });
});

test.each<[string, Case]>([
  ["a stall within two long election timeouts", { answers: stalls(5_000), failoverMs: 3_000 }],
  ["a lost read index beside short elections", { serves: stalls(7_000), failoverMs: 500 }],
  ["a series of elections", { serves: stalls(7_000), terms: [3, 1, 3] }],
])("%s gets only a note", async (_, given) => {
  expect(await observe(given)).toEqual({ problems: [], notes: [expect.stringMatching(/^n3 did not /)], hit: [] });
});

test("a cluster that elects no leader ends the drill, but no command gets the blame", async () => {
  const problem = "n3 does not serve, although no fault touches it (for 15 s)";
  expect(await observe({ serves: stalls(17_000) })).toEqual({ problems: [problem], notes: [], hit: [] });
});
