/*
 * The cycle of a fault on an operator's nodes. The commands are real and local. A node is a file: it is down while that exists.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { ClusterError } from "../../../../chaos/cluster/cluster-error.ts";
import { promiseOf } from "../../../../chaos/drill/load/work-promises.ts";
import { seededRandom } from "../../../../chaos/member/random.ts";
import { NodeControl } from "../../../../chaos/targets/nodes/control/node-control.ts";
import { NodeProcess } from "../../../../chaos/targets/nodes/cycle/node-process.ts";
import { NodeProcesses } from "../../../../chaos/targets/nodes/cycle/node-processes.ts";
import { readNodesFile } from "../../../../chaos/targets/nodes/file/nodes-file.ts";
import { Health } from "../../../../chaos/targets/nodes/observe/health.ts";
import type { NodeService } from "../../../../chaos/targets/nodes/observe/node-service.ts";
import { openNodes } from "../../../../chaos/targets/nodes/open-nodes.ts";
import { resultOf } from "../../../../scenarios/check/verdict.ts";
import type { PlannedFault } from "../../../../scenarios/plan/faults/faults.ts";
import { FaultLog } from "../../../../scenarios/run/faults/fault-log.ts";
import { Faults } from "../../../../scenarios/run/faults/faults.ts";
import { halted } from "../../../../scenarios/run/faults/paced-faults.ts";
import { launch, ready } from "../../../../scenarios/run/work.ts";
import { doubtsIn } from "../../../../scenarios/verdict/untested.ts";
import { catchOutput } from "../../../kit/printed.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { waitUntil } from "../../../kit/wait-until.ts";
import { logsIn, now } from "../../drill/scripted-drill.ts";

const names = ["n1", "n2", "n3"];

/**
 * The first node that is up leads. A file `NAME.sick` keeps a running node from serving, and a file `stuck`
 * keeps the leadership from moving.
 */
async function nodesWith(scripts: { readonly [name: string]: string } = {}, settings = (_folder: string) => ({})) {
  catchOutput();
  const folder = temporaryFolder({ sent: "" });
  const has = (name: string): boolean => existsSync(join(folder, name));
  const commands = Object.entries({ kill: "touch {container}", start: "rm -f {container}", ...scripts }).map(
    ([name, script]) => [name, `cd ${folder}; echo ${name} {container} >>sent; ${script}`],
  );
  const nodes = names.map((name) => ({ endpoint: "127.0.0.1:1", address: name, container: name }));
  const text = JSON.stringify({
    nodes,
    commands: Object.fromEntries(commands),
    "election-timeout": 10,
    ...settings(folder),
  });
  writeFileSync(join(folder, "nodes.json"), text);
  const file = { ...readNodesFile(join(folder, "nodes.json")), runId: "run" };
  const refused: string[] = [];
  const service: NodeService = {
    ...{ readsNeedMajority: true, needsOnlyMajority: true, failoverMs: 10 },
    cluster: {
      status: async () => undefined,
      leader: async () => names.find((name) => !has(name)),
      candidates: (leader) => ({ names, leader: () => leader, isRunning: (name) => !has(name), choose: () => 0 }),
    },
    answersAlone: true,
    isAlive: async ({ name }) => !has(name),
    serves: async ({ name }) => (!has(name) && !has(`${name}.sick`)) || refused.push(name) === 0,
    async moveLeadership(among) {
      if (has("stuck")) throw new ClusterError("it is stuck");
      writeFileSync(join(folder, "moved"), among.map(({ name }) => name).join());
      return "n3";
    },
  };
  const options = {
    planned: [],
    random: seededRandom("1"),
    logFileOf: logsIn(folder),
    signal: new AbortController().signal,
  };
  const open = await openNodes({ file, control: new NodeControl(file, folder), service }, options);
  let closed: ReturnType<typeof open.close> | undefined;
  const close = () => (closed ??= open.close());
  onTestFinished(async () => void (await close().finally(() => vi.restoreAllMocks())));
  const log = new FaultLog({ nowMs: () => 0, record: () => undefined, signs: () => ready(undefined) });
  log.expect({ faults: [], phases: { safetyMs: 0, progressBoundMs: 0, settleMs: 0 }, isWritten: true });
  const unused = () => expect.fail("these nodes have no faults at a moment");
  const table = new Faults(open.foreign.machines, log, { nowMs: () => 0, later: unused, makeFault: unused, launch });
  return {
    close,
    stateOf: open.stateOf,
    endOf: open.foreign.endOf,
    observed: open.foreign.observed,
    refused,
    path: (name: string) => join(folder, name),
    sent: () => readFileSync(join(folder, "sent"), "utf8").match(/.+/g) ?? [],
    /** Returns the result of the last one. */
    async make(...faults: readonly PlannedFault[]) {
      for (const { fault } of faults) await promiseOf(table.make(fault));
      return log.outcomes.at(-1)?.result;
    },
  };
}

const withoutPatience = () => vi.spyOn(Health.prototype, "limitMsOf").mockReturnValue(0);

test("the repair of a role goes to the node that has the fault, and lasts until that node serves", async () => {
  const { make, sent, refused, path, close } = await nodesWith({ kill: "touch {container} {container}.sick" });
  const making = make(now.kill("leader"), now.restart("leader"), now.kill("n2"));
  await waitUntil(() => sent().length === 2, "the start");
  refused.length = 0;
  await waitUntil(() => refused.length > 2, "several reads at the started node");
  expect(sent()).toEqual(["kill n1", "start n1"]);
  rmSync(path("n1.sick"));
  await making;
  rmSync(path("n2.sick"));
  const { cluster } = await close();
  expect(sent().slice(2)).toEqual(["kill n2", "start n2"]);
  expect(cluster).toMatchObject({
    nodes: [{ state: "serves as the leader" }, { serves: true }, { serves: true }],
    commands: [],
  });
  expect(cluster.problem).toBeUndefined();
});

test.each([
  [false, ["kill n1", "kill n2"]],
  [true, ["kill n1"]],
])("with keep-quorum: %s, overlapping kills run %j", async (keeps, commands) => {
  const { make, sent } = await nodesWith({}, () => ({ "keep-quorum": keeps }));
  await make(now.kill("n1"), now.kill("n2"));
  expect(sent()).toEqual(commands);
});

test.each([
  ["n3.sick", "n3 does not serve, although no fault touches it"],
  ["unsteady", "the command steady fails with exit code 1"],
])("after %s appears, the drill only repairs", async (name, problem) => {
  const { make, sent, path, close } = await nodesWith({}, (folder) => ({ steady: `[ ! -e ${folder}/unsteady ]` }));
  await make(now.kill("n1"));
  withoutPatience();
  writeFileSync(path(name), "");
  expect(await make(now.kill("n2"))).toMatchObject({ skipped: true, detail: halted });
  const { revise } = await close();
  expect(sent()).toEqual(["kill n1", "start n1"]);
  expect(revise([])).toMatchObject([
    { name: "cluster-health", verdict: "unknown", detail: expect.stringContaining(problem) },
  ]);
});

test("a node that stays away excuses a missed time limit, but no lost write", async () => {
  const { make, close } = await nodesWith({ start: ":" });
  await make(now.kill("n2"));
  withoutPatience();
  await make(now.healAll());
  const { cluster, revise } = await close();
  expect(cluster.nodes.map(({ serves }) => serves)).toEqual([true, false, true]);
  const checks = ["no-progress", "lost-write"].map((rule) =>
    resultOf(rule, [{ rule, text: "", calls: [], watches: [] }], 1, ""),
  );
  expect(revise(checks).map(({ verdict }) => verdict)).toEqual(["unknown", "violated", "unknown"]);
});

test("a kill that also reaches another node ends the faults, and leaves that node's start to the operator", async () => {
  const { make, sent, close } = await nodesWith({ kill: "touch {container} n3" });
  expect(await make(now.kill("n2"), now.kill("n1"))).toMatchObject({ skipped: true, detail: halted });
  withoutPatience();
  const { cluster, revise } = await close();
  expect(sent()).toEqual(["kill n2", "start n2"]);
  expect(cluster.problem).toMatch(/^n3 refuses its connections, .* the command kill for n2 also reaches n3/);
  expect(cluster.commands).toEqual([expect.stringContaining("echo start n3")]);
  expect(revise([])).toMatchObject([{ name: "cluster-health", verdict: "unknown" }]);
});

test("a node that cannot reach its leader in one direction need not serve", async () => {
  const commands = { cut: "touch {peer}.sick", heal: "rm -f {peer}.sick" };
  const { make, sent } = await nodesWith(commands, () => ({ "keep-quorum": false }));
  await make(now.cutOneWay({ from: "n3", to: "n1" }), now.kill("n2"));
  expect(sent()).toEqual(["cut n1", "kill n2"]);
});

test("a node that dies during its pause needs a start besides the failed resume", async () => {
  const { make, close } = await nodesWith({ pause: "touch {container}", resume: "exit 1" }, () => ({
    "command-timeout": 3,
  }));
  await make(now.pause("n2"));
  expect((await close()).cluster.commands).toEqual(
    ["echo resume n2", "echo start n2"].map((it) => expect.stringContaining(it)),
  );
});

test("a kill that a supervisor ends early gets a note, and fails nothing", async () => {
  const { make, path, stateOf, close } = await nodesWith();
  await make(now.kill("n2"));
  expect(stateOf("n2")).toBe("down");
  rmSync(path("n2"));
  await waitUntil(() => stateOf("n2") === "running", "the return of n2");
  const { cluster, revise } = await close();
  expect(cluster.notes).toEqual([expect.stringMatching(/^the kill of n2 lasted .* s before its repair$/)]);
  expect(revise([])).toMatchObject([{ name: "cluster-health", verdict: "holds" }]);
});

test("a failure of steady counts although the run ends first", async () => {
  const { path, close } = await nodesWith({}, (folder) => ({
    steady: `cd ${folder}; touch began; until [ -e ends ]; do sleep 0.1; done; exit 1`,
  }));
  await waitUntil(() => existsSync(path("began")), "the command steady");
  const closing = close();
  writeFileSync(path("ends"), "");
  expect((await closing).cluster.problem).toContain("the command steady fails");
});

test("only a leader hands over before its copy, and the copy counts as a pause", async () => {
  const { make, path, close } = await nodesWith({ copy: "cat moved >{container}.saw || :", restore: ":" });
  expect(await make(now.copyDisk("n2", "a"), now.copyDisk("n1", "b"))).toMatchObject({ isPause: true });
  expect(["n2.saw", "n1.saw"].map((name) => readFileSync(path(name), "utf8"))).toEqual(["", "n2,n3,n1"]);
  expect((await close()).cluster.notes).toContain("the drill moved the leadership from n1 to n3 before the copy");
});

test("a leader that cannot hand over is copied, with a note", async () => {
  const { make, path, sent, close } = await nodesWith({ copy: ":", restore: ":" });
  writeFileSync(path("stuck"), "");
  expect(await make(now.copyDisk("n1", "a"))).toMatchObject({ isPause: true });
  expect(sent()).toEqual(["copy n1"]);
  expect((await close()).cluster.notes.join()).toContain("the leadership could not be moved: it is stuck");
});

test("the outage during a copy is measured, and a later one does not replace it", async () => {
  const copy = "touch {container}; until [ -e go ]; do sleep 0.05; done; rm {container}";
  const { make, path, refused, observed, close } = await nodesWith({ copy, restore: ":" });
  const copying = make(now.copyDisk("n2", "a"));
  await waitUntil(() => refused.length > 2, "several reads during the copy");
  writeFileSync(path("go"), "");
  await copying;
  const killedMs = performance.now();
  await make(now.kill("n2"));
  await waitUntil(() => refused.length > 12, "a longer outage");
  expect((await close()).cluster.notes.join()).not.toContain("the copy of n2 lasted");
  expect(observed?.().faults.map(({ fromMs }) => fromMs < killedMs)).toEqual([false, true]);
});

const snapshots = { copy: ":", restore: "touch old", start: "[ -e old ] && [ ! -e moved ] || rm -f {container}" };

test("a node that fails on its old data gets a new leader and a second start, and no other node is restored", async () => {
  const { make, sent, close } = await nodesWith(snapshots);
  await make(now.copyDisk("n2", "a"), now.copyDisk("n3", "b"), now.restoreDisk("a"), now.restart("n2"));
  expect(await make(now.restoreDisk("b"))).toMatchObject({
    skipped: true,
    detail: "a run restores only one node, once",
  });
  expect(sent()).toEqual(["copy n2", "copy n3", "kill n2", "restore n2", "start n2", "start n2"]);
  expect((await close()).cluster.notes[0]).toContain("moved the leadership to n3");
});

const idleRestore = { copy: ":", restore: ":" };
const [failedStart, noEffect] = ["n2 did not serve on its old data", "the command restore had no visible effect"];

test.each([
  ["fails", undefined, [failedStart], snapshots],
  ["fails", "recovers", [failedStart], snapshots],
  ["fails", "panics", [], snapshots],
  ["serves at once", undefined, [noEffect], idleRestore],
  ["serves at once", "panics", [noEffect], idleRestore],
  ["serves at once", "recovers", [], idleRestore],
])(
  "a restored node without a log %s: with on-old-data: %s, the doubts are %j",
  async (_, declared, names, commands) => {
    const { make, close } = await nodesWith(commands, () => ({ "on-old-data": declared }));
    await make(now.copyDisk("n2", "a"), now.restoreDisk("a"), now.restart("n2"));
    expect(doubtsIn(await close()).map(({ name }) => name)).toEqual(names);
  },
);

test("only the panic tocommit is excused, and only at the restored node", async () => {
  const { make, endOf, path } = await nodesWith({ copy: ":", restore: ":" });
  await make(now.copyDisk("n2", "a"), now.restoreDisk("a"));
  const reasonOf = (name: string, panic: string) => {
    const server = new NodeProcess({ logFile: path("log"), started: vi.fn(), ended: vi.fn() });
    const log = [`panic: ${panic}`, "", "goroutine 7 [running]:", "main.main()", "\tmain.go:1 +0x54"];
    server.ended({ status: { type: "code", code: 2 }, reason: "crash", wasAsked: false, log });
    vi.spyOn(NodeProcesses.prototype, "of").mockReturnValueOnce(server);
    return endOf?.(name)?.reason;
  };
  const stale = "tocommit(9947) is out of range [lastIndex(9522)]. Was the raft log corrupted, truncated, or lost?";
  expect([reasonOf("n2", stale), reasonOf("n3", stale), reasonOf("n2", "page 3 already freed")]).toEqual([
    "staleSnapshot",
    "crash",
    "crash",
  ]);
});

test("a node is not restored unless all others serve after its kill", async () => {
  const { make, sent } = await nodesWith({ ...snapshots, kill: "touch {container} n3.sick" });
  await make(now.copyDisk("n2", "a"));
  withoutPatience();
  await make(now.restoreDisk("a"), now.healAll());
  expect(sent()).toEqual(["copy n2", "kill n2", "start n2"]);
});

test("neither the drill nor its guard starts a node, or discards its copy, while its restore has not finished", async () => {
  const { make, sent, path, close } = await nodesWith({
    ...snapshots,
    discard: ":",
    restore: "sh repair-*.sh >said; exit 1",
  });
  await make(now.copyDisk("n2", "a"), now.restoreDisk("a"));
  expect((await close()).cluster.commands).toEqual([
    expect.stringContaining("echo start n2"),
    expect.stringContaining("echo discard n2"),
  ]);
  expect(readFileSync(path("said"), "utf8")).toMatch(/^n2 stays down.*\n.*echo start n2/);
  expect(sent()).toEqual(["copy n2", "kill n2", "restore n2"]);
});
