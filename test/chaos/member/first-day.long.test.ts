/*
 * Mistakes of an operator's first days. Each must lead to a message with the remedy, and lose no data.
 */
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { findEtcd } from "../../../chaos/cluster/stock-etcd.ts";
import { run as runEtcdctl } from "../../../chaos/ctl/etcdctl.ts";
import { run as runEtcdutl } from "../../../chaos/ctl/etcdutl.ts";
import { readIdentity } from "../../../chaos/member/bootstrap/identity.ts";
import { conversionOffer } from "../../../chaos/member/bootstrap/stock-directory.ts";
import { printedBy } from "../../kit/printed.ts";
import { type RealCluster, RealMember, startCluster } from "../../kit/real-members.ts";
import { whyNoStockEtcd } from "../cluster/stock-etcd.ts";

const ctl = (line: string) => printedBy(() => runEtcdctl(["--command-timeout=120s", ...line.split(" ")]));
const utl = (line: string) => printedBy(() => runEtcdutl(line.split(" ")));

async function answerOf(line: string): Promise<string> {
  const { code, stdout, stderr } = await ctl(line);
  expect(code, stderr).toBe(0);
  return stdout;
}

async function started(...args: Parameters<typeof startCluster>): Promise<RealCluster> {
  const cluster = await startCluster(...args);
  onTestFinished(() => cluster.close());
  await cluster.ready();
  return cluster;
}

/** Starts Faultline with the flags of a member that has ended. */
function successorOf(cluster: RealCluster, position: number, ...more: string[]): RealMember {
  const args = [...(cluster.members[position]?.args ?? []), ...more];
  const member = new RealMember({
    name: "successor",
    args,
    logFile: join(cluster.directory, `successor-${position}.log`),
  });
  onTestFinished(() => member.close());
  member.start();
  return member;
}

test("a wiped member prints two commands that bring it back; without a quorum, etcdctl counts the members", async () => {
  const cluster = await started(3, ["--strict-reconfig-check=false"]);
  const third = `--endpoints=127.0.0.1:${cluster.clientPorts[2]}`;
  await answerOf(`${third} put key kept`);
  await cluster.members[2]?.end("SIGTERM");
  rmSync(join(cluster.directory, "m3"), { recursive: true });
  const wiped = successorOf(cluster, 2, "--initial-cluster-state=existing");
  expect((await wiped.ended()).exitCode).toBe(1);
  const commands = [...wiped.log.matchAll(/'etcdctl ([^']+)'/g)].map(([, command = ""]) => command);
  expect(commands).toEqual([expect.stringContaining("member remove"), expect.stringContaining("member add m3")]);
  for (const command of commands) await answerOf(command);
  // A linearizable read proves that a member has applied both changes.
  for (const port of cluster.clientPorts.slice(0, 2)) await answerOf(`--endpoints=127.0.0.1:${port} get key`);
  wiped.start();
  await wiped.logged("ready to serve client requests");
  expect(await answerOf(`${third} get key`)).toBe("key\nkept\n");

  await Promise.all(cluster.members.slice(0, 2).map((member) => member.close()));
  const error = async () => (await ctl(`${third} --command-timeout=500ms get key`)).stderr;
  await expect.poll(error).toContain("no leader: 1 of 3 members reachable");
});

describe.skipIf(whyNoStockEtcd !== undefined)(`data of a stock etcd ${whyNoStockEtcd ?? ""}`, () => {
  test("members that were restored from different snapshots refuse each other", async () => {
    const cluster = await started(2, [], { etcd: findEtcd() });
    const { directory, peerPorts } = cluster;
    for (const name of ["m1", "m2"]) {
      await answerOf(`--endpoints=${cluster.endpoints} put key ${name}`);
      await answerOf(`--endpoints=127.0.0.1:${cluster.clientPorts[0]} snapshot save ${directory}/${name}.db`);
    }
    await Promise.all(cluster.members.map((member) => member.close()));
    const urls = peerPorts.map((port) => `http://127.0.0.1:${port}`);
    const restore = async (position: number, file: string): Promise<unknown> => {
      const name = `m${position + 1}`;
      rmSync(join(directory, name), { recursive: true });
      const flags = `--name=${name} --initial-cluster=m1=${urls[0]},m2=${urls[1]} --initial-advertise-peer-urls=${urls[position]}`;
      expect((await utl(`snapshot restore ${directory}/${file} --data-dir=${directory}/${name} ${flags}`)).code).toBe(
        0,
      );
      const identity = readIdentity(join(directory, name, "member"));
      return identity !== undefined && "clusterId" in identity ? identity.clusterId : identity;
    };
    const clusterId = await restore(0, "m1.db");
    expect(await restore(1, "m1.db")).toBe(clusterId);
    expect(await restore(1, "m2.db")).not.toBe(clusterId);
    for (const member of [successorOf(cluster, 0), successorOf(cluster, 1)]) {
      for (const revision of [2, 3]) await member.logged(`was restored from revision ${revision} with hash`);
      expect(member.log).toContain("restore all members from the same snapshot file");
      expect(member.log).not.toContain("elected leader");
    }
  });

  test("the offered command converts a directory, with the writes that only its log has", async () => {
    const cluster = await started(1, ["--bcrypt-cost=4"], { etcd: findEtcd() });
    const dataDirectory = join(cluster.directory, "m1");
    const [backend, early] = [join(dataDirectory, "member/snap/db"), join(cluster.directory, "early.db")];
    const ask = (line: string) => answerOf(`--endpoints=${cluster.endpoints} ${line}`);
    await ask("put deleted 1");
    await ask(`snapshot save ${early}`);
    const lease = (await ask("lease grant 3600")).split(" ")[1];
    const users = ["user add root:pw", "user grant-role root root", "user add ann:pw", "auth enable"];
    for (const line of [
      `put leased 2 --lease=${lease}`,
      "del deleted",
      "compaction --physical 3",
      ...users,
      "--user=root:pw put last 3",
    ])
      await ask(line);
    expect((await ctl(`--endpoints=${cluster.endpoints} --user=ann:pw put denied 4`)).code).toBe(1);
    const keys = async () => JSON.parse(await ask("--user=root:pw get a --from-key -w json")).kvs;
    const before = await keys();
    expect(before).toHaveLength(2);
    const command = `convert --data-dir ${dataDirectory}`;
    expect((await utl(command)).stderr).toContain("a running etcd uses");
    await cluster.members[0]?.end("SIGTERM");
    const complete = join(cluster.directory, "complete");
    cpSync(dataDirectory, complete, { recursive: true });
    // After a crash, etcd's backend is behind its log.
    cpSync(early, backend);

    const member = successorOf(cluster, 0);
    expect((await member.ended()).exitCode).toBe(1);
    expect(member.log).toContain(`faultline etcdutl ${command}`);
    expect(member.log).not.toMatch(/delete|remove/);
    // A log without its backend is also recognized.
    renameSync(backend, `${backend}.away`);
    expect(conversionOffer({ dataDirectory, walHome: undefined })).toContain("stock etcd");
    renameSync(`${backend}.away`, backend);
    const converted = await utl(command);
    expect(converted).toMatchObject({ code: 0, stdout: expect.stringContaining("Converted member m1: revision 5 ") });
    // A member whose backend was complete has the same content, so both accept each other.
    expect((await utl(`convert --data-dir ${complete}`)).stdout.split("\n")[0]).toBe(converted.stdout.split("\n")[0]);
    expect((await utl(command)).stderr).toContain("of Faultline already");

    // The state after a crash before the last rename.
    mkdirSync(join(dataDirectory, "converting"));
    renameSync(join(dataDirectory, "member"), join(dataDirectory, "converting/member"));
    expect(conversionOffer({ dataDirectory, walHome: undefined })).toContain("was interrupted");
    expect(await utl(command)).toEqual(converted);

    member.start();
    await member.logged("ready to serve client requests");
    expect(await keys()).toEqual(before);
    expect((await ctl(`--endpoints=${cluster.endpoints} --user=ann:pw get last`)).stderr).toContain(
      "permission denied",
    );
    expect(readFileSync(join(dataDirectory, "member.etcd/snap/db")).equals(readFileSync(early))).toBe(true);
  });
});
