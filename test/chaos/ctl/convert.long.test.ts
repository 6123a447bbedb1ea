/*
 * `etcdutl convert` after the histories in which etcd's files mislead. FAULTLINE_ETCD selects the release.
 */

import { spawnSync } from "node:child_process";
import { readdirSync, rmSync, truncateSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { programNamed } from "../../../chaos/cluster/programs.ts";
import { findEtcd } from "../../../chaos/cluster/stock-etcd.ts";
import { run as etcdctl } from "../../../chaos/ctl/etcdctl.ts";
import { run as etcdutl } from "../../../chaos/ctl/etcdutl.ts";
import { type ClusterMember, type ClusterOptions, startCluster } from "../../../index.ts";
import { printedBy } from "../../kit/printed.ts";
import { whyNoStockEtcd } from "../cluster/stock-etcd.ts";

const ctl = ({ endpoint }: ClusterMember, line: string, timeout = "120s") =>
  printedBy(() => etcdctl([`--endpoints=${endpoint}`, `--command-timeout=${timeout}`, ...line.split(" ")]));
/** etcd refuses changes of its members for the first seconds, and writes during an election. */
const succeed = (member: ClusterMember, line: string) =>
  expect.poll(() => ctl(member, line), { interval: 200 }).toMatchObject({ code: 0 });

async function started(options: ClusterOptions) {
  const cluster = await startCluster({ target: "etcd", timeoutMs: 240_000, ...options });
  onTestFinished(() => cluster.close());
  return cluster;
}

const convert = ({ dataDir }: ClusterMember) =>
  printedBy(() => etcdutl(["convert", "--dry-run", `--data-dir=${dataDir}`]));

describe.skipIf(whyNoStockEtcd !== undefined)("a conversion", () => {
  test("ranks a leader that was cut off below the others, although its revision is higher", async () => {
    // Without a quorum, m1 leads until its election timeout ends. All puts must reach it before that.
    const cluster = await started({
      members: 3,
      flags: (name) => [`--election-timeout=${name === "m1" ? 50_000 : 6_000}`],
    });
    const old = cluster.member("m1");
    await expect.poll(async () => ctl(await cluster.leader(), "move-leader m1")).toMatchObject({ code: 0 });
    await succeed(old, "put before 1");
    await old.isolate();
    const put = (value: number) =>
      fetch(`${old.endpoint}/v3/kv/put`, {
        method: "POST",
        body: JSON.stringify({ key: btoa("failed"), value: btoa(`${value}`) }),
      }).then(
        ({ ok }) => ok,
        () => false,
      );
    const failed = Promise.all(Array.from({ length: 20 }, (_none, value) => put(value)));
    const metrics = () => fetch(`${old.endpoint}/metrics`).then((response) => response.text());
    await expect.poll(metrics).toMatch(/^etcd_server_proposals_pending 2\d$/m);
    const next = await cluster.leader();
    await succeed(next, "put acknowledged 1");
    await Promise.all(cluster.members.map((member) => member.kill()));
    expect(await failed).not.toContain(true);
    const rank = async (member: ClusterMember) => {
      const { stdout } = await convert(member);
      expect(stdout).toContain("Never choose by revision");
      expect(readdirSync(member.dataDir)).toEqual(["member"]);
      const [, revision, term] = /revision (\d+) .*\nLast log entry: term (\d+), index \d+\n/.exec(stdout) ?? [];
      return { revision: Number(revision), term: Number(term) };
    };
    const [behind, ahead] = [await rank(old), await rank(next)];
    expect(behind.revision).toBeGreaterThan(ahead.revision);
    expect(behind.term).toBeLessThan(ahead.term);
  });

  test.each([100_000, 2])("follows changes of the members, with a snapshot after %i entries", async (count) => {
    const cluster = await started({
      members: 3,
      flags: [`--snapshot-count=${count}`, "--strict-reconfig-check=false"],
    });
    const [first, second] = [cluster.member("m1"), cluster.member("m2")];
    await succeed(first, "member remove m3");
    await succeed(first, "member add learner --learner --peer-urls=http://127.0.0.1:1");
    await succeed(first, "member add absent --peer-urls=http://127.0.0.1:2");
    await first.kill();
    const { stdout } = await convert(first);
    expect(stdout).toContain(`\nMembers: m1=${first.peerUrl},m2=${second.peerUrl}\n`);
    expect(stdout).toMatch(/^Member \w+ .*is left out: it has no name/m);
  });

  test.each([100_000, 2])(
    "leaves out keys of API v2 only on request, with a snapshot after %i entries",
    async (count) => {
      const cluster = await started({ members: 1, flags: [`--snapshot-count=${count}`, "--enable-v2"] });
      const member = cluster.member("m1");
      const body = new URLSearchParams({ value: "80" });
      expect((await fetch(`${member.endpoint}/v2/keys/port`, { method: "PUT", body })).status).toBe(201);
      for (let number = 0; number < 6; number++) await succeed(member, `put k${number} v`);
      await member.kill();
      const restored = join(cluster.directory, "restored");
      const backend = join(member.dataDir, "member", "snap", "db");
      for (const words of [
        ["snapshot", "restore", backend, "--skip-hash-check", `--data-dir=${restored}`],
        ["snapshot", "restore", backend, "--skip-hash-check", "--apply-log=false", `--data-dir=${restored}-alone`],
        ["convert", `--data-dir=${member.dataDir}`],
      ]) {
        const { code, stderr } = await printedBy(() => etcdutl(words));
        expect([code, readdirSync(member.dataDir)]).toEqual([1, ["member"]]);
        expect(stderr).toMatch(/keys of API v2, such as "\/port".* --drop-v2-keys/);
        expect(await printedBy(() => etcdutl([...words, "--drop-v2-keys"]))).toMatchObject({ code: 0 });
      }
      expect((await printedBy(() => etcdutl(["inspect", "keys", restored]))).stdout).toContain("k5");
    },
  );

  test("refuses the log of another cluster, and names a damaged .snap file", async () => {
    const stopped = async (): Promise<ClusterMember> => {
      const member = (await started({ members: 1, flags: ["--snapshot-count=2"] })).member("m1");
      for (let number = 0; number < 4; number++) await succeed(member, `put k${number} v`);
      await member.stop();
      return member;
    };
    const [own, other] = await Promise.all([stopped(), stopped()]);
    const wal = join(other.dataDir, "member", "wal");
    for (const words of [
      [
        "snapshot",
        "restore",
        own.dataDir,
        "--skip-hash-check",
        `--source-wal-dir=${wal}`,
        `--data-dir=${own.dataDir}-new`,
      ],
      ["convert", `--data-dir=${own.dataDir}`, `--wal-dir=${wal}`],
    ]) {
      const stderr = expect.stringMatching(/belongs to member \w+, which the backend in .* does not list/);
      expect(await printedBy(() => etcdutl(words))).toMatchObject({ code: 1, stderr });
    }
    const snap = join(own.dataDir, "member", "snap");
    for (const name of readdirSync(snap)) if (name.endsWith(".snap")) truncateSync(join(snap, name), 200);
    expect(await convert(own)).toMatchObject({ code: 1, stderr: expect.stringMatching(/\.snap is damaged; use the/) });
  });

  test("leaves out the members of the cluster whose snapshot etcd restored", async () => {
    const cluster = await started({ members: 3, linkFaults: false });
    const member = cluster.member("m1");
    const snapshot = join(cluster.directory, "snapshot.db");
    await succeed(member, `snapshot save ${snapshot}`);
    await Promise.all(cluster.members.map((each) => each.kill()));
    rmSync(member.dataDir, { recursive: true });
    const tools = ["etcdutl", "etcdctl"].map((name) => join(dirname(findEtcd()), name));
    const tool = tools.find((path) => spawnSync(path, ["version"]).status === 0) ?? programNamed("etcdctl") ?? "";
    const identity = [`--initial-cluster=m1=${member.peerUrl}`, `--initial-advertise-peer-urls=${member.peerUrl}`];
    const flags = ["--name=m1", "--initial-cluster-token=new", `--data-dir=${member.dataDir}`, ...identity];
    expect(spawnSync(tool, ["snapshot", "restore", snapshot, ...flags]).status).toBe(0);
    await member.restart();
    await succeed(member, "put restored 1");
    await member.stop();
    expect((await convert(member)).stdout).toContain(`\nMembers: m1=${member.peerUrl}\n`);
  });
});
