/*
 * Whole commands on stores without etcd's API: bad files, failures of a file during a run, and an operator's nodes.
 */
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../../../chaos/cluster/link/free-ports.ts";
import { serialisePlan } from "../../../../scenarios/plan/plan-format.ts";
import { whyNoFuse } from "../../drill/disk/why.ts";
import { drillPlanOf } from "../../drill/drill-plan.ts";
import { drill, scenarioWith, storeFile } from "./store-files.ts";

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
      "limits: { startMs: 2_000 }, connect() { for (;;); },",
      3,
      /s\.ts: connect: it did not return.*last lines/s,
    ],
    [
      "starts a node that ends",
      'start: () => [["sleep", 999], ["sh", "-c", "echo last words"]], isReady: () => false,',
      3,
      /n1 ended while.*last words/s,
    ],
    ["promises little and writes nothing", "promises: [], failoverMs: 100, write() {},", 2, "no read saw a value"],
    [
      "loses writes",
      'promises: ["linearizable-writes", "linearizable-reads"], write() {},',
      2,
      /no read saw a value.*\n {2}linearizable: /,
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
  const refusing = `except: { slowDisk: "a reason" },
    write: (map, key, value) => !key.startsWith("w") && map.set(key, value),`;
  const allowing = 'allowErrors: ["it returned false"]';
  const probe = (more: string) => drill("--probe --target s.ts", { "s.ts": storeFile(more) });
  expect(await probe(refusing)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining(`write ${allowing} in s.ts`),
  });
  const { code, stdout, stderr } = await probe(`${refusing} ${allowing},`);
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toMatch(/\ns\.ts: no node has a file [^\n]*\n$/);
  expect(stdout).not.toMatch(/etcd|simulator|Faultline/);
  expect(stdout).toMatch(/slow sync +no +the store file excludes it/);
});

test("on an operator's nodes a drill starts nothing, keeps to a prefix, and removes its keys", async () => {
  const remove = `start: undefined, setUp() { throw new TypeError("set up"); },
    remove(map, key) { map.delete(key); console.log(key, map.size); },`;
  const { code, cwd, stderr } = await drill("--plan plan.json --target nodes:own/nodes.yaml", {
    "own/s.ts": storeFile(remove),
    "own/nodes.yaml": 'store: s.ts\nnodes: [{ endpoint: "127.0.0.1:1" }]',
    "plan.json": serialisePlan(drillPlanOf([], 1_000, 1)),
  });
  expect(code, stderr).toBe(0);
  const run = readdirSync(join(cwd, "out")).find((name) => name.startsWith("steady")) ?? "";
  expect(readFileSync(join(cwd, "out", run, "members/client.log"), "utf8")).toMatch(
    /^(?:faultline-drill-\w+-\w+ \d+\n)+(?<= 0\n)$/,
  );
});

const killed = scenarioWith('at(200).kill("n1"), at(300).restart("n1")');

/** A store file in which `failure` replaces each call once its node has been restarted. */
const failingAfterRestart = (failure: string): string =>
  `let starts = 0;
${storeFile(`failoverMs: 100, start: () => (starts++, ["sleep", 999]),
  write(map, key, value) { if (starts > 1) { ${failure} } map.set(key, value); },`)}`;

test.each([
  ["blocks its process", "for (;;);", 3, /s\.ts blocked its process for more than \d s/],
  ["makes a mistake", "map.put();", 2, /s\.ts:\d+:\d+: write: .*not a function/],
])("the run of a file that %s is unknown", async (_case, failure, code, message) => {
  const files = { ...killed, "s.ts": failingAfterRestart(failure) };
  const result = await drill("--from faults.ts --target s.ts --json --verbose", files);
  expect(result).toMatchObject({ code, stderr: expect.stringMatching(message) });
  expect(JSON.parse(result.stdout)).toMatchObject({ verdict: "unknown" });
  expect(result.stderr).toMatch(/^faults supported .*: kill, pause.*\n(?! )/m);
  expect(result.stderr).toMatch(/^ +[\d.]+ s {2}n1 is killed\n +[\d.]+ s {2}n1 is started again\n/m);
});

test("a search ends at a failure of its file, and does not hold", async () => {
  const files = { ...killed, "s.ts": failingAfterRestart("process.exit(0);") };
  const { code, stdout, stderr } = await drill("--search-s 200 --from faults.ts --target s.ts", files);
  expect(stderr).toContain("s.ts: the process that runs the file has ended (exit code 0)");
  expect(stdout).not.toContain("holds");
  expect(code).toBe(3);
});

test("a store holds if only its leader answers, and its file says so", async () => {
  const file = storeFile(`nodes: 3, readsAt: "leader", connect: ({ id }) => id === 2 ? data : undefined,
    read(map, key) { if (!map) throw new Error("not the leader"); return map.get(key); },
    write(map, key, value) { if (!map) throw new Error("not the leader"); map.set(key, value); },`);
  const files = { "s.ts": file, "plan.json": serialisePlan(drillPlanOf([], 1_000)) };
  const { code, stdout, stderr } = await drill("--plan plan.json --target s.ts --network proxy", files);
  expect(code, stdout + stderr).toBe(0);
});

test.skipIf(whyNoFuse !== undefined)("a probe finds a store that cannot run on the drill's file system", async () => {
  const file =
    storeFile(`start: ({ directory }) => ["sh", "-c", 'ln -s a "$0/b" && > "$0/c" && exec sleep 999', directory],
    isReady: (_map, { directory }) => require("node:fs").existsSync(directory + "/c"),`);
  const { code, stderr } = await drill("--probe --target s.ts", { "s.ts": file });
  expect(stderr).toMatch(/n1 could not create the symbolic link "b": the drill's file system.*in except/);
  expect(code).toBe(2);
});

test("a drill writes nothing into a server that it has not started", async () => {
  const paths = new Set<string | undefined>();
  const [port] = await freePorts(1);
  const server = createServer(({ url }, response) => response.end(void paths.add(url))).listen(port, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const file = storeFile(`read: async () => (await fetch("http://127.0.0.1:${port}/read")).text(),
    write: () => fetch("http://127.0.0.1:${port}/write"),`);
  const { code, stderr } = await drill("--probe --target s.ts", { "s.ts": file });
  expect(stderr).toContain(`s.ts: another server answered at 127.0.0.1:${port}`);
  expect([code, ...paths]).toEqual([2, "/read"]);
});

test("a node that ends before it has served the load stops the trial, and is reported with its last log lines", async () => {
  const file = storeFile(`start: ({ directory }) =>
      ["sh", "-c", 'until [ -e "$0/end" ]; do sleep 0.01; done; echo first words; echo last words', directory],
    connect: ({ directory }) => directory,
    read(_, key) { if (key !== "probe") throw new Error("refused"); },
    write(directory, key, value) {
      if (key === "trial") require("node:fs").writeFileSync(directory + "/end", "");
      // The trial lasts until a write succeeds.
      if (key !== "probe") throw new Error("refused");
    },`);
  const { code, stderr } = await drill("--probe --target s.ts", { "s.ts": file });
  expect(stderr).toMatch(
    /n1 ended by itself without any fault.*\nlast lines of its log:\n {2}first words\n {2}last words/,
  );
  expect(code).toBe(2);
});
