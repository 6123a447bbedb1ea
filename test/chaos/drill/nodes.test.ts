/*
 * Drills on an operator's nodes. The nodes are local processes, and `ssh` is a script that runs its command here.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { Etcd3 } from "etcd3";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { faultlineCommand } from "../../../chaos/cluster/programs.ts";
import { Supervisor } from "../../../chaos/cluster/supervisor.ts";
import { run as drillCommand } from "../../../chaos/drill/drill-command.ts";
import { KeyScope } from "../../../chaos/drill/nodes/key-scope.ts";
import { planOnNodes } from "../../../chaos/drill/nodes/node-plan.ts";
import { readNodesFile } from "../../../chaos/drill/nodes/nodes-file.ts";
import { probeMachine } from "../../../chaos/drill/probe-machine.ts";
import { parseTarget } from "../../../chaos/drill/target.ts";
import { type DrillOptions, runDrill } from "../../../chaos/drill/world.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import { type Cluster, startCluster } from "../../../index.ts";
import type { Fault } from "../../../scenarios/plan/faults.ts";
import type { Plan, PlannedOperation } from "../../../scenarios/plan/plan.ts";
import { printedBy } from "../../kit/printed.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { atMachineSpeed, drillPlanOf, failedChecks } from "./drill-plan.ts";

const files = new Supervisor();
const directory = files.temporaryDirectory("faultline-nodes-");
function write(name: string, text: string): string {
  writeFileSync(join(directory, name), text, { mode: 0o755 });
  return join(directory, name);
}
/** The commands that ssh has finished, without the tests of the login. */
const sent = () =>
  readFileSync(join(directory, "sent"), "utf8")
    .split("\n")
    .filter((line) => !/^$| true$/.test(line));

beforeAll(() => {
  const script = `while [ "$1" != -- ]; do shift; done; sh -c "$3"; code=$?; echo "$2 $3" >> '${directory}/sent'; exit $code`;
  write("ssh", `#!/bin/sh\n${script}\n`);
  vi.stubEnv("PATH", `${directory}${delimiter}${process.env["PATH"]}`);
});
beforeEach(() => void write("sent", ""));
afterAll(async () => {
  vi.unstubAllEnvs();
  await files.close();
});

const planOf = (faults: readonly Fault[], safetyMs: number): Plan =>
  drillPlanOf(
    faults.map((fault) => ({ atMs: 300, fault })),
    safetyMs,
  );

describe("three nodes with the operator's data", () => {
  let cluster: Cluster;
  let client: Etcd3;
  const content = async () => [(await client.getAll().exec()).kvs, (await client.leaseClient.leaseLeases()).leases];
  const operations = planOf([], 1).clients.flatMap(({ calls }) => calls.map(({ operation }) => operation));

  beforeAll(async () => {
    // No test here needs an election, and one would fail the calls of the test's own client.
    const flags = ["--election-timeout=20000"];
    cluster = await startCluster({ members: 3, linkFaults: false, flags, timeoutMs: 240_000 });
    client = new Etcd3(cluster.clientOptions());
    // The operator uses the same keys and the same lease id as the plan.
    const [ID = ""] = operations.flatMap((it) => (it.op === "leaseGrant" ? [it.lease] : []));
    await client.leaseClient.leaseGrant({ ID, TTL: 9_000 });
    for (const key of new Set(operations.flatMap((it) => (it.op === "put" ? [it.key] : [])))) {
      await client.put(key).value("the operator's").lease(ID);
    }
    await client.kv.compact({ revision: 3 });
  });
  afterAll(async () => {
    client.close();
    await cluster.close();
  });

  function targetOf(commands: object, members = cluster.members): string {
    const nodes = members.map(({ name, endpoint, pid }) => ({
      endpoint,
      ssh: name,
      address: name,
      commands: { pause: `kill -STOP ${pid}`, resume: `kill -CONT ${pid}` },
    }));
    return `nodes:${write("nodes.json", JSON.stringify({ nodes, commands }))}`;
  }

  async function drill(plan: Plan, text: string, more: Partial<DrillOptions> = {}) {
    write("sent", "");
    const target = parseTarget(text);
    if ("problem" in target) throw new Error(target.problem);
    const rest = {
      random: seededRandom("nodes"),
      sink() {},
      logFileOf: () => "",
      signal: new AbortController().signal,
    };
    return runDrill({ plan, target, ...(await probeMachine(target, "proxy")), ...rest, ...more });
  }

  test("faults run the operator's commands or are skipped with a reason; the operator's data stays", async () => {
    const before = await content();
    const faults: Fault[] = [
      { fault: "pause", target: "n3" },
      { fault: "cutOneWay", from: "n1", to: "n3" },
      { fault: "cutOneWay", from: "n2", to: "n3" },
      { fault: "wipeDisk", target: "n2" },
      { fault: "removeMember", target: "n2" },
      { fault: "killAll", powerLoss: false },
    ];
    const target = targetOf({ cut: ": drop {peer}", heal: ": flush" });
    const run = await atMachineSpeed(planOf(faults, 1_000), (plan) => drill(plan, target));
    expect(failedChecks(run)).toEqual([]);
    const { pid } = cluster.member("m3");
    expect(sent()).toEqual([
      `m3 kill -STOP ${pid}`,
      "m3 : drop m1",
      "m3 : drop m2",
      `m3 kill -CONT ${pid}`,
      "m3 : flush",
    ]);
    expect(run.history.filter((event) => event.type === "fault" && event.result === "skipped")).toMatchObject([
      { fault: "wipeDisk", detail: "on your own nodes a drill only kills, pauses and cuts links" },
      { fault: "removeMember" },
      { fault: "killAll", detail: expect.stringContaining("has no commands kill and start for n1, n2, n3") },
    ]);
    expect(await content()).toEqual(before);
  });

  test("a write of another client makes checks undecided, not violated", async () => {
    const prologue = (plan: Plan) => async () => {
      await client.put("other").value("1");
      return plan;
    };
    const run = await atMachineSpeed(
      planOf([], 200),
      (plan) => drill(plan, targetOf({}), { prologue: prologue(plan) }),
      ({ verdict }) => verdict !== "holds",
    );
    expect(run.verdict).toBe("unknown");
    expect(failedChecks(run)[0]?.detail).toContain('another client changed "other" during the drill');
  });

  test.each(["SIGINT", "SIGKILL"] as const)("%s to the drill repairs the nodes", async (signal) => {
    const before = await content();
    const plan = write(
      "plan.json",
      JSON.stringify(
        planOf(
          [
            { fault: "kill", target: "n3", powerLoss: false },
            { fault: "cutOneWay", from: "n1", to: "n3" },
          ],
          240_000,
        ),
      ),
    );
    const target = targetOf({
      kill: ": kill",
      start: ": 'start'\n: twice",
      cut: ": drop {peer}",
      heal: ": pass {peer}",
    });
    const { command, args } = faultlineCommand("drill", "--plan", plan, "--target", target, "--out", directory);
    const child = spawn(command, args, { stdio: "ignore" });
    onTestFinished(() => void child.kill("SIGKILL"));
    await waitUntil(() => sent().length === 2, "both faults");
    child.kill(signal);
    await once(child, "exit");
    if (signal === "SIGINT") expect(await content()).toEqual(before);
    else await waitUntil(() => sent().length === 5, "the repairs");
    expect(sent().slice(2)).toEqual(["m3 : pass m1", "m3 : 'start'", ": twice"]);
  });

  test("a failed command is repaired too, and a failed repair is printed as a command", async () => {
    const target = targetOf({ kill: "echo denied >&2; exit 4", start: "exit 5" });
    await expect(drill(planOf([{ fault: "kill", target: "n2", powerLoss: false }], 240_000), target)).rejects.toThrow(
      /exit code 4: denied\nthe nodes are not repaired: .*run:\n {2}ssh .* m2 'exit 5'\nthen delete the drill's keys: etcdctl del/,
    );
  });

  test("a file that omits a voter is refused", async () => {
    const target = targetOf({}, cluster.members.slice(1));
    await expect(drill(planOf([], 1), target)).rejects.toThrow("must list each voter of one cluster once");
  });
});

const oneNode = "nodes:\n  - endpoint: 127.0.0.1:1\n    ssh: a\n";

test("a drill never compacts the operator's store or changes its users", () => {
  const file = readNodesFile(write("one.yaml", oneNode));
  const plan = planOf([], 1);
  const only = (operation: PlannedOperation) =>
    planOnNodes(
      { ...plan, clients: plan.clients.slice(0, 1).map((it) => ({ ...it, calls: [{ id: 1, atMs: 0, operation }] })) },
      file,
    );
  expect(only({ op: "compact", revisionBack: 0 })).toMatchObject({ clients: [{ calls: [] }] });
  expect(only({ op: "login", user: "a", password: "b" })).toHaveProperty("problem");
  const scope = new KeyScope(1n, 1);
  expect(scope.request({ type: "compact", revision: 1, physical: false })).toBeUndefined();
  expect(scope.request({ type: "authDisable" })).toBeUndefined();
});

test.each([
  ["", ":1: the file: null is not an object"],
  ["nodes: []", ":1: nodes: is empty"],
  ["nodes: *all", ":1: *all has no anchor"],
  ["nodes:\n  - ssh: a", ":2: nodes[0].endpoint: is missing; add it\n"],
  [oneNode.replace("ssh: a", "ssh: -p 22 a"), ':3: nodes[0].ssh: "-p 22 a" is not valid; write HOST'],
  [`${oneNode}commands: { stop: x }`, ":4: commands.stop: is an unknown field"],
  [`${oneNode}commands: { kill: x }`, "its command kill cannot be undone; add the command start"],
  [`${oneNode}commands: { cut: x, heal: y }`, "its command cut has no {peer}"],
  [`${oneNode}commands: { start: a\u00a0b }`, ":4: this line has a no-break space"],
  [oneNode, "name the scenarios for your own nodes"],
])("the file %j is refused before any command", async (text, message) => {
  const { code, stderr } = await printedBy(() => drillCommand(["--target", `nodes:${write("bad.yaml", text)}`]));
  expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining(message) });
});
