/*
 * Drills on stores without etcd's API: their plans, their bad files, a real Redis, and an operator's nodes.
 */
import { execFile, spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { generateDrill } from "../../../chaos/drill/record/drill-plans.ts";
import type { StoreFacts } from "../../../chaos/drill/targets/store/host/load.ts";
import { builtInStores } from "../../../chaos/drill/targets/store/load-store.ts";
import { storeFaults } from "../../../chaos/drill/targets/store/store.ts";
import { planOnStore } from "../../../chaos/drill/targets/store/store-plan.ts";
import { storeScenario } from "../../../chaos/drill/targets/store/store-scenario.ts";
import { localTargets, targetFlag } from "../../../reports/cli/flags.ts";
import { scenarios } from "../../../scenarios/catalog/index.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { checkPlan, serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { at } from "../../../scenarios/plan/timeline.ts";
import { builtProgram } from "../../kit/build.ts";
import { whyNoRedis } from "../../kit/redis.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { atMachineSpeed, type Drilled, drillPlanOf } from "./drill-plan.ts";

const facts: StoreFacts = {
  nodes: 3,
  ports: ["client"],
  promises: ["linearizable-writes", "durable"],
  has: ["read", "write", "compareAndSet", "isLeader"],
};

function fitted(faults: readonly PlannedFault[], changes: Partial<StoreFacts> = {}): Plan {
  const plan = planOnStore(drillPlanOf(faults, 1_000), { ...facts, ...changes });
  if ("problem" in plan) throw new Error(plan.problem);
  return plan;
}
const operationsOf = ({ clients }: Plan) => clients.flatMap(({ calls }) => calls.map(({ operation }) => operation));

describe("a plan for a store", () => {
  test.each([1, 3])("is valid on %i nodes, and fitting it again changes nothing", (nodes) => {
    const names = ["leader-killed", "two-forget-of-five", "one-way-links", "majority-lost-then-back", "disk-full"];
    const plans = scenarios
      .filter(({ name }) => names.includes(name))
      .map((scenario) => planOnStore(generateDrill(scenario, 1), { ...facts, nodes }))
      .filter((plan): plan is Plan => !("problem" in plan));
    expect(plans.length).toBeGreaterThan(1);
    for (const plan of plans) {
      expect(checkPlan(plan)).toMatchObject({ ok: true });
      expect(planOnStore(plan, { ...facts, nodes })).toEqual(plan);
    }
  });

  test("holds reads only to what the store promises", () => {
    const [weak, strong] = [fitted([]), fitted([], { promises: ["linearizable-writes", "linearizable-reads"] })];
    const staleness = (plan: Plan) =>
      new Set(operationsOf(plan).flatMap((it) => (it.op === "range" ? [it.serializable] : [])));
    expect([weak.checks, staleness(weak)]).toEqual([
      ["linearizable", "serializable", "durable", "progress"],
      new Set([true]),
    ]);
    expect([strong.checks, staleness(strong)]).toEqual([["linearizable", "progress"], new Set([undefined])]);
  });

  test.each([
    [
      ["read", "write"],
      ["put", "range"],
    ],
    [["compareAndSet"], ["txn"]],
  ] as const)("with the functions %j has only the calls %j", (has, calls) => {
    expect(new Set(operationsOf(fitted([], { has })).map(({ op }) => op))).toEqual(new Set(calls));
  });

  test("has no fault that the store does not promise to survive", () => {
    const faults = [at(1).powerLoss("leader"), at(2).pause("n2"), at(3).defragment("n1")];
    expect(fitted(faults, { exceptFaults: ["powerLoss", "pause"] }).faults).toEqual([at(1).kill("leader")]);
    expect(() => fitted(faults, { exceptFaults: ["kill", "pause"] })).toThrow("exceptFaults");
  });

  test("is refused in a search if no fault is left", () => {
    const scenario = storeScenario({ ...facts, exceptFaults: storeFaults });
    expect(() => generateDrill(scenario, 1)).toThrow("leaves no fault");
  });
});

test("a command that takes no store names the one that does", () => {
  for (const name of [...builtInStores, "./my-store.ts:a=b"]) {
    expect(() => targetFlag(localTargets).parseArg?.(name, "")).toThrow("Only faultline drill tests other stores");
  }
});

/** Runs `faultline drill` in a new folder with these files. It must leave no temporary file and no process. */
async function drill(args: string, files: { readonly [name: string]: string }) {
  const [cwd, TMPDIR] = [temporaryFolder(files), temporaryFolder()];
  const words = [builtProgram, "drill", ...args.split(" "), "--out", "out"];
  const result = await new Promise<{ code: number | null; stdout: string; stderr: string }>((resolve) => {
    const child = execFile(
      process.execPath,
      words,
      { cwd, env: { ...process.env, TMPDIR } },
      (_error, stdout, stderr) => resolve({ code: child.exitCode, stdout, stderr }),
    );
  });
  expect(readdirSync(TMPDIR)).toEqual([]);
  await expect
    .poll(() => spawnSync("sh", ["-c", `grep -ls ${TMPDIR} /proc/[0-9]*/environ`]).stdout.toString())
    .toBe("");
  return { ...result, cwd };
}

/** A store whose data lies in the file's own process. `more` begins in line 9, and replaces its parts. */
const storeFile = (more: string): string => `import { setting, store } from "faultline";
const data = new Map<string, string>();
export default store({ ...{
  nodes: 1, ports: ["client"], promises: ["linearizable-writes", "linearizable-reads", "durable"],
  startMs: 120_000, failoverMs: 5_000, start: () => ["sh", "-c", "echo last words; exec sleep 999"], connect: () => data,
  read: (map, key) => map.get(key),
  write: (map, key, value) => map.set(key, value),
  },
  ${more}
});`;

describe("a bad store file", () => {
  test.each([
    ["does not compile", "nodes: ,", 2, "s.ts:9:10: Unexpected"],
    ["lacks its package", 'connect: () => import("absent-client/x"),', 2, "npm install --save-dev absent-client\n"],
    ["misspells a part", "compareAndSwap() {},", 2, /s\.ts: store\.compareAndSwap.*compareAndSet/],
    ["throws while it loads", "nodes: missing,", 2, "s.ts:9:10: missing is not defined"],
    ["lacks its server", 'start: () => ["absent-server"], install: "get it",', 2, "is not installed; run: get it"],
    ["cannot tell its version", 'version: ["false"], install: "get it",', 2, "to install the server, run: get it"],
    ["has a call that throws", "write: (map) => map.put(),", 2, /s\.ts:9:\d+: write: .*not a function/],
    [
      "can only create keys",
      "compareAndSet: (map, key, expected) => expected !== undefined && map.swap(key),",
      2,
      /s\.ts:9:\d+: compareAndSet: .*not a function/,
    ],
    ["can read only missing keys", "read: (map, key) => map.get(key) && 7,", 2, "s.ts: read: it returned 7"],
    ["returns no string", "read: () => 7,", 2, "s.ts: read: it returned 7; return a string"],
    ["ends its process", "read: () => process.exit(5),", 2, "has ended (exit code 5)"],
    [
      "has a call that hangs",
      "startMs: 2_000, connect() { for (;;); },",
      3,
      /s\.ts: connect: it did not return.*last lines/s,
    ],
    [
      "starts a node that ends",
      'start: () => [["sleep", 999], ["sh", "-c", "echo last words"]], isReady: () => false,',
      3,
      /n1 ended while.*last words/s,
    ],
    [
      "loses writes",
      'promises: ["linearizable-writes", "linearizable-reads"], write() {},',
      2,
      "s.ts breaks the check linearizable without any fault",
    ],
  ])("that %s is refused with the place", async (_case, more, code, message) => {
    const result = await drill("leader-killed --target s.ts", { "s.ts": storeFile(more) });
    expect(result.stderr).toMatch(message);
    expect(result.code).toBe(code);
  });

  test.each([
    ["s.ts:size=3", 'the setting size cannot be "3"; use 1 or 2'],
    ["s.ts:sise=2", "it has no setting sise; use size"],
  ])("refuses the setting in %s", async (target, message) => {
    const result = await drill(`--probe --target ${target}`, {
      "s.ts": storeFile('nodes: Number(setting("size", ["1", "2"])),'),
    });
    expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
  });
});

test("a probe names the faults that cannot test a store, and takes false from a write as no acknowledgement", async () => {
  const refusing = `exceptFaults: ["slowDisk"],
    write: (map, key, value) => !key.startsWith("w") && map.set(key, value),`;
  const { code, stdout, stderr } = await drill("--probe --target s.ts", { "s.ts": storeFile(refusing) });
  expect(code, stderr).toBe(0);
  expect(stderr).toContain("s.ts: no node has a file in its directory");
  expect(stdout).toMatch(/slow sync +no +the store's exceptFaults excludes it/);
});

test("on an operator's nodes a drill starts nothing, keeps to a prefix, and removes its keys", async () => {
  const remove = `start: undefined, setUp() { throw new TypeError("set up"); },
    remove(map, key) { map.delete(key); console.log(key, map.size); },`;
  const { code, cwd, stderr } = await drill("--plan plan.json --target nodes:own/nodes.yaml", {
    "own/s.ts": storeFile(remove),
    "own/nodes.yaml": 'store: s.ts\nnodes: [{ endpoint: "127.0.0.1:1" }]',
    "plan.json": serialisePlan(fitted([], { nodes: 1 })),
  });
  expect(code, stderr).toBe(0);
  const run = readdirSync(join(cwd, "out")).find((name) => name.startsWith("steady")) ?? "";
  expect(readFileSync(join(cwd, "out", run, "members/client.log"), "utf8")).toMatch(
    /^(?:faultline-drill-\w+-\w+ \d+\n)+(?<= 0\n)$/,
  );
});

test.skipIf(whyNoRedis() !== undefined)(`one Redis keeps each write across a crash ${whyNoRedis() ?? ""}`, async () => {
  const plan = drillPlanOf([at(500).powerLoss("leader"), at(600).restart("all")], 1_500);
  const { code, stdout, stderr, checks } = await atMachineSpeed(plan, async (timed) => {
    const printed = await drill("--plan plan.json --target redis --json", { "plan.json": serialisePlan(timed) });
    expect(printed.stdout, printed.stderr).not.toBe("");
    const { target, checks }: Drilled = JSON.parse(printed.stdout);
    // The history would only show faults that found no leader, and a sole node always leads.
    return { ...printed, target, checks, history: [] };
  });
  expect(code, stdout + stderr).toBe(0);
  expect(checks).toEqual(
    expect.arrayContaining(
      ["linearizable", "durable", "progress"].map((name) => expect.objectContaining({ name, verdict: "holds" })),
    ),
  );
});
