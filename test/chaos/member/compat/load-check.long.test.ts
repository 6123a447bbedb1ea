/*
 * The load checks of etcd's own etcdctl with a Faultline member. etcdctl's verdict on speed measures the machine, so these
 * tests assert what the member does: it answers every request, and the keys are gone afterwards.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { etcdctl, type RealCluster, startCluster, whyNoEtcdctl } from "../../../kit/real-members.ts";

const whyNot = whyNoEtcdctl();
const suite = whyNot === undefined ? describe : describe.skip;

suite(`etcdctl 3.4 check${whyNot === undefined ? "" : `: skipped, ${whyNot}`}`, () => {
  let cluster: RealCluster;
  beforeAll(async () => {
    cluster = await startCluster(1);
    await cluster.ready();
  });
  afterAll(() => cluster.close());

  const summary = async (prefix: string) => {
    const { stdout } = await etcdctl(cluster.endpoints, ["get", "--prefix", prefix, "--limit=1", "-w", "json"]);
    const { header, count = 0 }: { header: { revision: number }; count?: number } = JSON.parse(stdout);
    return { revision: header.revision, count };
  };

  test("check perf gets an answer to every write, prints its figures and deletes its keys", async () => {
    const before = await summary("/etcdctl-check-perf/");
    const { stdout } = await etcdctl(cluster.endpoints, ["check", "perf", "--load", "s"]);
    expect(stdout).toMatch(/Throughput .* [1-9]\d* writes\/s\n.*Slowest request took .*\ds\n.*Stddev .*\ds\n/);
    expect(stdout).not.toContain("too many errors");
    const after = await summary("/etcdctl-check-perf/");
    expect(after.revision).toBeGreaterThan(before.revision + 1);
    expect(after.count).toBe(0);
  });

  test("check datascale writes 10,000 keys, prints the member's memory use and deletes its keys", async () => {
    const before = await summary("/etcdctl-check-datascale/");
    const { stdout, stderr, exitCode } = await etcdctl(cluster.endpoints, ["check", "datascale", "--load", "s"]);
    expect(stdout, stderr).toMatch(/PASS: Approximate system memory used : -?[\d.]+ MB/);
    expect(exitCode).toBe(0);
    expect(await summary("/etcdctl-check-datascale/")).toEqual({ revision: before.revision + 10_001, count: 0 });
  });
});
