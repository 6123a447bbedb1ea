/*
 * Drills on an operator's nodes. The nodes are local processes, and `ssh` is a script that runs its command here.
 */

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { Etcd3 } from "etcd3";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { Supervisor } from "../../../../chaos/cluster/process/supervisor.ts";
import { faultlineCommand, programNamed } from "../../../../chaos/cluster/programs.ts";
import { closeConnections } from "../../../../chaos/cluster/ssh/connection.ts";
import type { Target } from "../../../../chaos/drill/target.ts";
import type { DrillOptions } from "../../../../chaos/drill/world/world.ts";
import { repairCommandOf, runCommand } from "../../../../chaos/targets/nodes/control/node-commands.ts";
import { NodeControl } from "../../../../chaos/targets/nodes/control/node-control.ts";
import { lockLease } from "../../../../chaos/targets/nodes/drill-lock.ts";
import { readNodesFile } from "../../../../chaos/targets/nodes/file/nodes-file.ts";
import { parseTarget } from "../../../../chaos/targets/parse-target.ts";
import { type Cluster, startCluster } from "../../../../index.ts";
import type { Fault } from "../../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { serialisePlan } from "../../../../scenarios/plan/plan-format.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { waitUntil } from "../../../kit/wait-until.ts";
import { failedChecks } from "../../drill/drill-plan.ts";
import { patientPlanOf } from "../../drill/patient-plan.ts";
import { drill as drillTarget, scriptedDrill, waitForProbes } from "../../drill/scripted-drill.ts";

const files = new Supervisor();
const directory = files.temporaryDirectory("faultline-nodes-");
function write(name: string, text: string): string {
  writeFileSync(join(directory, name), text, { mode: 0o755 });
  return join(directory, name);
}
/** The commands that the login shell has finished. */
const sent = () =>
  readFileSync(join(directory, "sent"), "utf8")
    .split("\n")
    .filter((line) => line !== "");

/** The scripts with due repairs below a directory. */
const dueRepairs = (out: string): string =>
  spawnSync("find", [out, "-name", "repair-*.sh", "-exec", "cat", "{}", "+"], { encoding: "utf8" }).stdout;

beforeAll(() => {
  // Each character in the file "refusals" is a refused connection.
  const refuse = `f='${directory}/refusals'; if [ -s "$f" ]; then truncate -s -1 "$f"; exit 255; fi`;
  const shell = write("shell", `#!/bin/sh\nsh "$@"; code=$?; echo "$HOST $2" >>'${directory}/sent'; exit $code\n`);
  const run = `HOST=$2 SHELL='${shell}' SSH_PID=$$ exec sh -c "$3"`;
  write("ssh", `#!/bin/sh\n${refuse}; while [ "$1" != -- ]; do shift; done; ${run}\n`);
  vi.stubEnv("PATH", `${directory}${delimiter}${process.env["PATH"]}`);
});
beforeEach(() => void write("sent", ""));
afterEach(closeConnections);
afterAll(async () => {
  vi.unstubAllEnvs();
  await files.close();
});

const planOf = (faults: readonly Fault[], safetyMs?: number): Plan =>
  patientPlanOf({
    load: "leases",
    faults: faults.map((fault) => ({ atMs: 300, fault })),
    ...(safetyMs && { safetyMs }),
  });

function parsed(text: string): Target {
  write("sent", "");
  const target = parseTarget(text);
  if ("problem" in target) throw new Error(target.problem);
  return target;
}

const drill = (plan: Plan, text: string, more: Partial<DrillOptions> = {}) => drillTarget(plan, parsed(text), more);

describe("three nodes with the operator's data", () => {
  let cluster: Cluster;
  let client: Etcd3;
  const content = async () => [(await client.getAll().exec()).kvs, (await client.leaseClient.leaseLeases()).leases];
  const isLocked = async () => (await client.leaseClient.leaseLeases()).leases.some(({ ID }) => ID === `${lockLease}`);
  const endless = planOf([]);
  const operations = endless.clients.flatMap(({ calls }) => calls.slice(0, 20).map(({ operation }) => operation));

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

  function targetOf(commands: object, members = cluster.members, more: object = {}): string {
    const nodes = members.map(({ name, endpoint, pid }) => ({
      endpoint,
      ssh: name,
      address: name,
      commands: { pause: `kill -STOP ${pid}`, resume: `kill -CONT ${pid}` },
    }));
    return `nodes:${write("nodes.json", JSON.stringify({ nodes, commands, ...more }))}`;
  }

  test("faults run the operator's commands or are skipped with a reason; the operator's data stays", async () => {
    const before = await content();
    // These cuts drop nothing. They count because the drill sees a role change during them, which the pause causes.
    const faults: Fault[] = [
      { fault: "cutOneWay", from: "n1", to: "n3" },
      { fault: "cutOneWay", from: "n2", to: "n3" },
      { fault: "pause", target: "n3" },
      { fault: "wipeDisk", target: "n2" },
      { fault: "removeMember", target: "n2" },
      { fault: "killAll", powerLoss: false },
    ];
    const target = targetOf({ cut: ": drop {peer}", heal: ": flush" });
    const run = await scriptedDrill(endless, parsed(target), (stage) =>
      stage.make(...faults.map((fault) => ({ atMs: 0, fault }))),
    );
    expect(failedChecks(run)).toEqual([]);
    const { pid } = cluster.member("m3");
    expect(sent()).toEqual([
      "m3 : drop m1",
      "m3 : drop m2",
      `m3 kill -STOP ${pid}`,
      "m3 : flush",
      `m3 kill -CONT ${pid}`,
    ]);
    expect(run.history.filter((it) => it.type === "fault" && it.result === "skipped" && !it.withdraws)).toMatchObject([
      { fault: "wipeDisk", detail: "a drill never makes this fault on your own nodes" },
      { fault: "removeMember" },
      { fault: "killAll", detail: expect.stringContaining("has no commands kill and start for n1, n2, n3") },
    ]);
    expect(await content()).toEqual(before);
  });

  test("a write of another client is given to the checks, which hold", async () => {
    const prologue = async () => {
      await client.put("other").value("1");
      return endless;
    };
    const run = await scriptedDrill(endless, parsed(targetOf({})), (stage) => stage.written(), { prologue });
    expect(failedChecks(run)).toEqual([]);
    expect(run.history.at(-1)).toMatchObject({ type: "otherWrites", revisions: [2] });
  });

  test.each(["SIGINT", "SIGKILL"] as const)("%s to the drill repairs the nodes", async (signal) => {
    const before = await content();
    const plan = write(
      "plan.json",
      serialisePlan(
        planOf(
          [
            { fault: "cutOneWay", from: "n1", to: "n3" },
            { fault: "kill", target: "n3", powerLoss: false },
          ],
          240_000,
        ),
      ),
    );
    const target = targetOf({
      kill: `kill -STOP ${cluster.member("m3").pid}`,
      start: `kill -CONT ${cluster.member("m3").pid}\n: 'twice'`,
      cut: ": drop {peer}",
      heal: ": pass {peer}",
    });
    const out = temporaryFolder();
    const { command, args } = faultlineCommand("drill", "--plan", plan, "--target", target, "--out", out);
    const child = spawn(command, args, { stdio: "ignore" });
    onTestFinished(() => void child.kill("SIGKILL"));
    await waitUntil(() => sent().length === 2 && /repair n3 0 /.test(dueRepairs(out)), "both faults");
    // The background shell's first attempt fails.
    if (signal === "SIGKILL") write("refusals", "x");
    child.kill(signal);
    await once(child, "exit");
    if (signal === "SIGINT") expect(await content()).toEqual(before);
    await waitUntil(() => dueRepairs(out) === "", "the repairs");
    expect(sent().slice(-3)).toEqual(["m3 : pass m1", `m3 kill -CONT ${cluster.member("m3").pid}`, ": 'twice'"]);
    await waitUntil(async () => !(await isLocked()), "the end of the lock");
  });

  const killOf = (target: string) => planOf([{ fault: "kill", target, powerLoss: false }], 240_000);

  test("a kill that outlives its ssh connection is repaired after it", async () => {
    const state = write("state", "up");
    // The node carries out the kill only after the first repair.
    const late = `(until grep -q '^m2 echo' ${directory}/sent; do sleep 0.1; done; echo down >${state}) >/dev/null 2>&1 &`;
    const commands = { kill: `${late} exit 255`, start: `echo start >${state}` };
    const target = targetOf(commands, cluster.members, { "command-timeout": 6 });
    expect((await drill(killOf("n2"), target)).cluster?.problem).toContain("failed with exit code 255");
    expect(sent().filter((line) => line.startsWith("m2 echo start")).length).toBeGreaterThan(1);
    expect(readFileSync(state, "utf8")).toBe("start\n");
  });

  test("a repair waits for a node whose sshd is away", async () => {
    const start = `cd ${directory}; if mkdir away; then printf xx >refusals; kill -KILL -$SSH_PID; sleep 1; exit 1; fi; echo up >state`;
    const state = write("state", "down");
    const target = targetOf({ kill: "exit 4", start });
    expect((await drill(killOf("n2"), target)).cluster?.problem).toMatch(/failed with exit code 4$/);
    expect([readFileSync(state, "utf8"), statSync(join(directory, "refusals")).size]).toEqual(["up\n", 0]);
  });

  test.each<[Fault, string]>([
    [{ fault: "kill", target: "n2", powerLoss: false }, "still answers after ssh m2 ': nothing'"],
    [{ fault: "isolate", target: "n2" }, "still reaches a majority after ssh m2 ': drop m1'"],
  ])("a run whose fault %j has no effect does not pass", async (fault, text) => {
    const commands = { kill: ": nothing", start: ":", cut: ": drop {peer}", heal: ":" };
    const target = targetOf(commands, cluster.members, { "election-timeout": 100 });
    waitForProbes();
    const { checks } = await drill(planOf([fault], 1_000), target);
    expect(checks).toContainEqual(
      expect.objectContaining({ verdict: "unknown", detail: expect.stringContaining(text) }),
    );
  });

  test("a failed command is repaired too, and a failed repair is printed as a command", async () => {
    const target = targetOf({ kill: "echo denied >&2; exit 4", start: "exit 5" });
    const out = temporaryFolder();
    expect((await drill(killOf("n2"), target, { directory: out })).cluster).toMatchObject({
      problem: expect.stringMatching(/exit code 4: denied; .* exit code 5$/),
      commands: ["ssh m2 'exit 5'"],
    });
    expect(dueRepairs(out)).toContain("exit 5");
  });

  test("a file that omits a voter is refused", async () => {
    const target = targetOf({}, cluster.members.slice(1));
    await expect(drill(planOf([], 1), target)).rejects.toThrow("must list each voter of one cluster once");
  });
});

test("a drill logs in, also after a restart, and runs the commands of a container on this machine", async () => {
  const cluster = await startCluster({
    users: { root: { password: "secret" } },
    linkFaults: false,
    timeoutMs: 240_000,
  });
  onTestFinished(() => cluster.close());
  const member = cluster.member("m1");
  await expect(drill(planOf([], 1), new URL(member.endpoint).host)).rejects.toThrow(/requires a user.*nodes:FILE/);
  write("docker", `#!/bin/sh\necho "docker $*" >>'${directory}/sent'\n[ "$1" = start ] || kill -KILL ${member.pid}\n`);
  const targetOf = (login: object): string => {
    const nodes = [{ endpoint: member.endpoint, container: "db" }];
    const commands = { kill: "docker kill {container}", start: "docker start {container}" };
    return `nodes:${write("container.json", JSON.stringify({ nodes, commands, ...login }))}`;
  };
  for (const login of [{}, { user: "root", password: "wrong" }]) {
    await expect(drill(planOf([], 1), targetOf(login))).rejects.toThrow("set user and password in");
  }
  const plan = planOf([{ fault: "kill", target: "n1", powerLoss: false }], 1_000);
  // If the member restarted sooner, the drill could miss the outage and report that the kill had no effect.
  const restarted = waitUntil(() => sent().includes("docker start db"), "the start").then(() => member.restart());
  const run = await drill(
    { ...plan, checks: ["linearizable", "watch"] },
    targetOf({ user: "root", password: "secret" }),
  );
  await restarted;
  expect(failedChecks(run)).toEqual([]);
  expect(sent()).toEqual(["docker kill db", "docker start db"]);
  expect(JSON.stringify(run.history)).not.toMatch(/auth token|user name/);
});

describe("a start that leaves its server in the background", () => {
  /** Makes a kill and returns the control. The server writes to its standard error for as long as it lives. */
  async function killed(place: object, end = "") {
    const folder = temporaryFolder();
    const start = `[ -e ${folder}/stop ] && exit; (while echo log >&2; do echo >>${folder}/beats; sleep 0.02; done) & echo $! >${folder}/pid${end}`;
    const nodes = [{ endpoint: "127.0.0.1:1", ...place }];
    const text = JSON.stringify({ nodes, commands: { kill: ":", start }, "command-timeout": 240 });
    const file = { ...readNodesFile(write("background.json", text)), runId: "run" };
    const control = new NodeControl(file, folder);
    await control.make(file.nodes.map((node) => ({ node, damage: "kill" })));
    const beats = () => statSync(join(folder, "beats"), { throwIfNoEntry: false })?.size ?? 0;
    const expectServer = async (): Promise<void> => {
      const before = beats();
      await waitUntil(() => beats() > before + 10, "a server that runs");
      process.kill(Number(readFileSync(join(folder, "pid"), "utf8")));
      writeFileSync(join(folder, "stop"), "");
    };
    return { file, control, folder, beats, expectServer };
  }

  test.each([{ container: "db" }, { ssh: "db" }])("has ended when it exits, on %j", async (place) => {
    const { control, expectServer } = await killed(place);
    await control.close();
    await expectServer();
  });

  test("keeps its server when it exceeds its time limit", async () => {
    const { file, control, beats, expectServer } = await killed({ container: "db" }, "; wait");
    // A short limit could end before the server starts, so the test ends the limit itself.
    const limit = new AbortController();
    const timeout = vi.spyOn(AbortSignal, "timeout").mockReturnValueOnce(limit.signal);
    onTestFinished(() => timeout.mockRestore());
    const repaired = Promise.all(
      control.due.flatMap((it) => repairCommandOf(file, it) ?? []).map((it) => runCommand(it, file.commandSeconds)),
    );
    await waitUntil(() => beats() > 0, "the start of the server");
    expect(timeout).toHaveBeenCalledWith(240_000);
    limit.abort();
    await expect(repaired).rejects.toThrow(/echo log.* did not end within 240 s/);
    await expectServer();
    await control.close();
  });

  test("runs from the script of due repairs on a system without timeout", async () => {
    const { control, folder, expectServer } = await killed({ ssh: "db" });
    const bin = temporaryFolder();
    for (const name of ["sh", "ssh", "cat", "date", "sleep", "mktemp", "rm", "tail"]) {
      symlinkSync(programNamed(name) ?? "", join(bin, name));
    }
    const { stdout } = spawnSync("sh", ["-c", dueRepairs(folder)], { env: { PATH: bin }, encoding: "utf8" });
    expect(stdout).toBe("n1 is repaired\n");
    await expectServer();
    await control.close();
  });
});
