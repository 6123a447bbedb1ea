/*
 * The whole command on clusters of stock etcd and of ZooKeeper that scripts of this machine kill, start and restore.
 */

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../../../chaos/cluster/link/free-ports.ts";
import { faultlineCommand } from "../../../../chaos/cluster/programs.ts";
import type { PlannedFault } from "../../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { serialisePlan } from "../../../../scenarios/plan/plan-format.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { waitUntil } from "../../../kit/wait-until.ts";
import { stockEtcd, whyNoStockEtcd } from "../../cluster/stock-etcd.ts";
import { patientPlanOf } from "../../drill/patient-plan.ts";

const names = ["n1", "n2", "n3"];
const start = "sh {container}.sh";

/** Returns the function that begins a drill. */
async function startNodes() {
  const urls = (await freePorts(6)).map((port) => `http://127.0.0.1:${port}`);
  const initial = names.map((name, node) => `${name}=${urls[3 + node]}`).join();
  const scripts = names.map((name, node) => [
    `${name}.sh`,
    `${stockEtcd.binary} --name ${name} --data-dir ${name} --initial-cluster ${initial} --pre-vote \\
      --listen-client-urls ${urls[node]} --advertise-client-urls ${urls[node]} \\
      --listen-peer-urls ${urls[3 + node]} --initial-advertise-peer-urls ${urls[3 + node]} >>${name}.log 2>&1 &
    echo $! >${name}.pid`,
  ]);
  const cwd = temporaryFolder({ ...Object.fromEntries(scripts), sent: "" });
  for (const name of names) spawnSync("sh", [`${name}.sh`], { cwd });
  onTestFinished(() => void spawnSync("sh", ["-c", "kill -KILL $(cat *.pid)"], { cwd }));
  return (faults: readonly PlannedFault[], own: object = {}, settings: object = {}) => {
    const kill = "kill -KILL $(cat {container}.pid) && rm {container}.pid && echo {container} >>sent";
    const nodes = names.map((container, node) => ({ endpoint: urls[node], container }));
    const plan = patientPlanOf({ faults, safetyMs: (faults.at(-1)?.atMs ?? 0) + 1_000 });
    writeFileSync(
      join(cwd, "plan.json"),
      serialisePlan({ ...plan, phases: { ...plan.phases, progressBoundMs: 20_000 } }),
    );
    writeFileSync(join(cwd, "nodes.json"), JSON.stringify({ nodes, commands: { kill, start, ...own }, ...settings }));
    const { command, args } = faultlineCommand(
      "drill",
      "--plan",
      "plan.json",
      "--target",
      "nodes:nodes.json",
      "--json",
    );
    const child = spawn(command, args, { cwd });
    const ended = Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]).then(
      ([stdout, stderr, [code]]) => ({ code, stderr, run: JSON.parse(stdout || "{}") }),
    );
    return { child, ended, hasKilled: () => readFileSync(join(cwd, "sent"), "utf8") !== "" };
  };
}

const check = (name: string, verdict: string) => expect.objectContaining({ name, verdict });
const anyFault = { "keep-quorum": false };
const allServe = { nodes: names.map(() => ({ serves: true })), commands: [] };

describe("three nodes of stock etcd", () => {
  beforeEach(({ skip }) => skip(whyNoStockEtcd !== undefined, whyNoStockEtcd));

  test("a second kill of the leader waits for a slow start, and failover-limit judges each gap", async () => {
    const faults = [1_000, 3_000].flatMap((ms) => [at(ms).kill("leader"), at(ms + 1_000).restart("leader")]);
    const slow = { start: `(sleep 8; ${start}) &` };
    const { code, stderr, run } = await (await startNodes())(faults, slow, {
      "keep-quorum": true,
      "failover-limit": 200,
    }).ended;
    expect(
      run.checks.filter(({ verdict }: { verdict: string }) => verdict !== "holds"),
      stderr,
    ).toEqual([check("failover-limit", "violated")]);
    expect(run).toMatchObject({ cluster: allServe, impacts: [{ fault: "kill" }, { fault: "kill" }] });
    expect(run.impacts[1].atMs - run.impacts[0].atMs).toBeGreaterThan(10_000);
    expect(code).toBe(1);
  });

  test("a restored follower comes back with the data of the others", async () => {
    const faults = [at(500).copyDisk("follower", "$(a b)"), at(3_000).restoreDisk("$(a b)"), at(3_500).restart("all")];
    const { code, stderr, run } = await (await startNodes())(
      faults,
      {
        copy: "kill -STOP $(cat {container}.pid); cp -a {container} {copy}; kill -CONT $(cat {container}.pid)",
        restore: "mv {container} aside; mv {copy} {container}",
      },
      { "on-old-data": "panics" },
    ).ended;
    expect(stderr).toMatch(/did not serve on its old data, so the drill moved the leadership/);
    expect(run.checks).toContainEqual(check("replicas", "holds"));
    expect({ code, run }, stderr).toMatchObject({ code: 0, run: { cluster: allServe } });
  });

  test("a leader hands over before a slow copy, which has a row", async () => {
    const copy = "kill -STOP $(cat {container}.pid); sleep 6; kill -CONT $(cat {container}.pid)";
    const begin = await startNodes();
    const { code, stderr, run } = await begin([at(1_000).copyDisk("leader", "old")], { copy, restore: ":" }).ended;
    expect(run.impacts, stderr).toMatchObject([{ fault: "copyDisk" }]);
    expect(run.impacts[0].lasted.ms).toBeGreaterThan(5_000);
    expect(stderr).toMatch(/tried +faults: 1 copyDisk.*moved the leadership from n. to n. before the copy/s);
    expect({ code, run }, stderr).toMatchObject({ code: 0, run: { cluster: allServe } });
  });

  test("a pause that also reaches another node is unknown, and the cluster gets no blame for its gap", async () => {
    const faults = [at(2_000).pause("n2"), at(8_000).resume("n2"), at(9_000).kill("n1")];
    const commands = { pause: "kill -STOP $(cat {container}.pid n3.pid)", resume: "kill -CONT $(cat {container}.pid)" };
    const running = (await startNodes())(faults, commands, { "keep-quorum": true, "failover-limit": 1_500 });
    const { code, stderr, run } = await running.ended;
    expect(run.checks, stderr).toContainEqual(check("failover-limit", "unknown"));
    expect(run.cluster).toMatchObject({
      problem: expect.stringMatching(/^n3 has not answered .* the command pause for n2/),
      commands: [expect.stringContaining("kill -CONT $(cat n3.pid)")],
    });
    expect([code, run.verdict, running.hasKilled()]).toEqual([3, "unknown", false]);
  });

  test("lost writes are a violation although a node stays down", async () => {
    const losing = { start: `[ {container} != n3 ] || exit 127; rm -r {container}; ${start}` };
    const { code, stderr, run } = await (await startNodes())(
      [at(3_000).killAll(), at(3_100).restart("all")],
      losing,
      anyFault,
    ).ended;
    expect(run.checks, stderr).toContainEqual(check("linearizable", "violated"));
    expect(stderr).toMatch(/impact +now n3 .* does not serve; not repaired: kill\nmust run sh -c .*n3\.sh/);
    expect(code).toBe(1);
  });

  test("the history is judged although no node returns", async () => {
    const { code, stderr, run } = await (await startNodes())([at(3_000).killAll()], { start: "exit 127" }, anyFault)
      .ended;
    expect(run.checks, stderr).toEqual(
      expect.arrayContaining([check("linearizable", "holds"), check("cluster-health", "unknown")]),
    );
    expect(run.cluster.commands.at(-1)).toMatch(/^etcdctl del --prefix /);
    expect(code, stderr).toBe(3);
  });

  test("a second drill is refused, and Ctrl-C repairs the nodes and judges the history", async () => {
    const [drill, faults] = [await startNodes(), [at(2_000).kill("follower"), at(200_000).restart("all")]];
    const first = drill(faults);
    await waitUntil(first.hasKilled, "the kill");
    const second = await drill(faults).ended;
    first.child.kill("SIGINT");
    const { code, stderr, run } = await first.ended;
    expect(second).toMatchObject({ code: 3, stderr: expect.stringContaining("another drill is using this cluster") });
    expect(run.checks, stderr).toContainEqual(check("linearizable", "holds"));
    expect({ code, run }).toMatchObject({ code: 130, run: { cluster: allServe } });
  });
});

const zookeeperJar = "/usr/share/java/zookeeper.jar";

test("ZooKeeper gets the same cycle through its store file", async ({ skip }) => {
  skip(!existsSync(zookeeperJar), "Debian's package zookeeper is not installed");
  const ports = await freePorts(9);
  const servers = names.map((_, node) => `server.${node + 1}=127.0.0.1:${ports[3 + node]}:${ports[6 + node]}`);
  const settings = ["tickTime=300", "initLimit=20", "syncLimit=5", "admin.enableServer=false", ...servers];
  const main = "org.apache.zookeeper.server.quorum.QuorumPeerMain";
  const files = names.flatMap((name, node) => [
    [`${name}/myid`, `${node + 1}`],
    [
      `${name}.cfg`,
      [`dataDir=./${name}`, "clientPortAddress=127.0.0.1", `clientPort=${ports[node]}`, ...settings].join("\n"),
    ],
    [
      `${name}.sh`,
      `java -Xmx128m -cp ${zookeeperJar} ${main} ./${name}.cfg >>${name}.log 2>&1 &\necho $! >${name}.pid`,
    ],
  ]);
  const signal = (name: string): string => `kill -${name} $(cat {container}.pid)`;
  const nodesFile = {
    store: "zookeeper",
    nodes: names.map((container, node) => ({ endpoint: `127.0.0.1:${ports[node]}`, container })),
    commands: { kill: signal("KILL"), start: `(sleep 5; ${start}) &`, pause: signal("STOP"), resume: signal("CONT") },
    "keep-quorum": true,
  };
  const faults = [
    ...[at(1_000).kill("leader"), at(2_000).restart("leader")],
    ...[at(3_000).pause("leader"), at(8_000).resume("leader")],
  ];
  const cwd = temporaryFolder({
    ...Object.fromEntries(files),
    "nodes.json": JSON.stringify(nodesFile),
    "cycle.mjs": `import { scenario } from "faultline";
      export default scenario(${JSON.stringify({ name: "cycle", durationMs: 10_000, faults })});`,
  });
  for (const name of names) spawnSync("sh", [`${name}.sh`], { cwd });
  onTestFinished(() => void spawnSync("sh", ["-c", "kill -KILL $(cat *.pid)"], { cwd }));

  const { command, args } = faultlineCommand(
    "drill",
    "--from=./cycle.mjs",
    "--target=nodes:nodes.json",
    "--seed=1",
    "--json",
  );
  const { status, stdout, stderr } = spawnSync(command, args, { cwd, encoding: "utf8" });
  expect(status, stderr).toBe(0);
  const run = JSON.parse(stdout);
  expect(run.checks).toContainEqual(check("linearizable", "holds"));
  expect(run).toMatchObject({ cluster: allServe, impacts: [{ fault: "kill" }, { fault: "pause" }] });
  // The pause has waited for the slow start of the killed node.
  expect(run.impacts[1].atMs - run.impacts[0].atMs).toBeGreaterThan(7_000);
});
