/*
 * `startCluster` and `faultline etcd --members` as their users call them.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { Etcd3 } from "etcd3";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { retryTakenPorts } from "../../../chaos/cluster/link/free-ports.ts";
import { faultlineCommand } from "../../../chaos/cluster/programs.ts";
import { type Cluster, startCluster } from "../../../index.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { isAlive } from "./is-alive.ts";
import { whyNoStockEtcd } from "./stock-etcd.ts";

const timeoutMs = 240_000;
const noEtcd = whyNoStockEtcd !== undefined;

function connect(options: ConstructorParameters<typeof Etcd3>[0]): Etcd3 {
  const client = new Etcd3(options);
  onTestFinished(() => client.close());
  return client;
}

describe("a cluster of three", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ members: 3, electionTimeoutMs: 400, timeoutMs });
  });
  afterEach(() => cluster.heal());
  afterAll(() => cluster.close());

  test("replicates while the test's own thread is blocked", () => {
    const url = `${cluster.endpoints[0]}/v3/kv/put`;
    const put = `while (!(await fetch("${url}", { method: "POST", body: '{"key":"YQ=="}' })).ok); console.log("written")`;
    const options = { encoding: "utf8", timeout: timeoutMs } as const;
    expect(execFileSync(process.execPath, ["--input-type=module", "-e", put], options)).toBe("written\n");
  });

  test.each(["isolate", "pause"] as const)("leader() returns another member after %s()", async (fault) => {
    const leader = await cluster.leader();
    await leader[fault]();
    expect(await cluster.leader()).not.toBe(leader);
    await cluster.ready();
  });

  test.each([
    ["pause", "resume"],
    ["kill", "restart"],
  ] as const)("%s() of a leader's links replaces it, and it serves again after %s()", async (fault, repair) => {
    const leader = await cluster.leader();
    const links = cluster.members
      .filter((other) => other !== leader)
      .map((other) => cluster.link(leader, other, { oneWay: true }));
    for (const link of links) await link[fault]();
    expect(await cluster.leader()).not.toBe(leader);
    for (const link of links) await link[repair]();
    await expect.poll(async () => (await fetch(`${leader.endpoint}/health`)).ok, { timeout: timeoutMs }).toBe(true);
  });

  test("members outside the groups of a partition stay connected", async () => {
    const leader = await cluster.leader();
    await cluster.partition([leader]);
    expect(await cluster.leader()).not.toBe(leader);
  });

  test("restart() uses the same data, and does not wait for a majority that is not there", async () => {
    const member = cluster.member("m1");
    await member.kill();
    expect([member.state, member.pid, await member.ended()]).toEqual(["down", undefined, "SIGKILL"]);
    await expect(member.pause()).rejects.toThrow("m1 cannot pause: it is down; use restart()");
    await member.isolate();
    await member.restart();
    await member.heal();
    await cluster.ready();
    expect(member.log).toContain("already initialized as member");
  });

  test("wrong names are refused with the right ones", () => {
    expect(() => cluster.member("n1")).toThrow('no member "n1"; use m1, m2, m3');
    expect(() => cluster.link("m1", "m1")).toThrow("both ends are m1");
    expect(() => cluster.clientOptions("app")).toThrow('no user "app"');
  });
});

test.for(["faultline", "etcd"] as const)(
  "%s serves TLS and users, and is gone after close",
  async (target, { skip }) => {
    skip(target === "etcd" && noEtcd, whyNoStockEtcd);
    const users = { root: { password: "r" }, app: { password: "a", read: ["/app/"], write: ["/app/"] } };
    const cluster = await startCluster({ target, tls: true, users, timeoutMs });
    onTestFinished(() => cluster.close());
    const app = connect(cluster.clientOptions("app"));
    await app.put("/app/key").value("1");
    expect(await app.get("/app/key").string()).toBe("1");
    await expect(app.put("/other").value("1").exec()).rejects.toThrow("permission denied");
    const { pid, isolate } = await cluster.leader();
    await expect(isolate()).rejects.toThrow("a single member has none");
    await cluster.close();
    expect([isAlive(pid), existsSync(cluster.directory)]).toEqual([false, false]);
    await expect(cluster.leader()).rejects.toThrow("the cluster is closed");
  },
);

test("the error of a failed start has the reason and the member's log", async () => {
  await expect(startCluster({ flags: ["--nonsense"], timeoutMs })).rejects.toThrow(
    /^member m1 ended: flag provided but not defined: -nonsense\n\nlog of m1 \(down, exit code 2\):\n {2}flag/,
  );
});

test("a start is repeated only when another program took a port", async () => {
  const errors = ["bind: address already in use", "another cause", "not reached"];
  await expect(retryTakenPorts(() => Promise.reject(new Error(errors.shift())))).rejects.toThrow("another cause");
});

test("a start ends at its time limit, and with its signal", async () => {
  await expect(startCluster({ timeoutMs: 1 })).rejects.toThrow(/does not serve after 1 ms.*log of m1 \(running\)/s);
  await expect(startCluster({ signal: AbortSignal.abort(new Error("enough")) })).rejects.toThrow("enough");
});

test.each([
  ["3", "startCluster: give an object with members"],
  ['{"member":3}', '"member" is unknown; use members'],
  ['{"members":0}', "members is 0; give a whole number from 1 to 9"],
  ['{"target":"ectd"}', 'target "ectd" is unknown'],
  ['{"target":{"binary":"/absent/etcd"}}', "/absent/etcd does not exist; install etcd-server or set FAULTLINE_ETCD"],
  ['{"target":{"binary":"/"}}', "/ is not an executable file"],
  ['{"flags":["--data-dir","x"]}', "--data-dir cannot be set"],
  ['{"users":{"app":{"password":"a"}}}', "users has no root"],
  ['{"users":{"root":{"password":"a","read":"/a"}}}', "users.root.read must be a list"],
])("the options %s are refused", async (json, message) => {
  await expect(startCluster(JSON.parse(json))).rejects.toThrow(message);
});

test.skipIf(noEtcd).each([
  ["SIGINT", 0],
  ["SIGKILL", null],
] as const)("etcd --members prints one line of endpoints, and %s leaves nothing behind", async (signal, code) => {
  const { command, args } = faultlineCommand("etcd", "--members", "2", "--target", "etcd", "--max-txn-ops", "9");
  const child = spawn(command, args);
  onTestFinished(() => void child.kill("SIGKILL"));
  const [[line], [table]] = await Promise.all([once(child.stdout, "data"), once(child.stderr, "data")]);
  expect(String(line)).toMatch(/^http:\/\/127\.0\.0\.1:\d+,http:\/\/127\.0\.0\.1:\d+\n$/);
  const members = [...String(table).matchAll(/pid (\d+) {2}log (.*)/g)];
  const left = () => members.flatMap(([, pid, log = ""]) => [isAlive(Number(pid)), existsSync(dirname(log))]);
  expect(left()).toEqual([true, true, true, true]);
  child.kill(signal);
  expect((await once(child, "exit"))[0]).toBe(code);
  await waitUntil(() => !left().includes(true), "the end of the members and their files");
});
