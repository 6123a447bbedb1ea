/*
 * The load checks of etcd's own etcdctl with a Faultline member. Their verdict depends on the machine, but all requests
 * must be answered.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { etcdctl, type RealCluster, startCluster, whyNoEtcdctl } from "../kit/real-members.ts";

const whyNot = whyNoEtcdctl();
const suite = whyNot === undefined ? describe : describe.skip;

suite(`etcdctl 3.4 check${whyNot === undefined ? "" : `: skipped, ${whyNot}`}`, () => {
  let cluster: RealCluster;
  beforeAll(async () => {
    cluster = await startCluster(1);
    await cluster.ready();
  });
  afterAll(() => cluster.close());

  test("check perf runs for a minute without errors and prints a verdict", async () => {
    const { stdout, exitCode } = await etcdctl(cluster.endpoints, ["check", "perf", "--load", "s"]);
    expect(stdout).toMatch(/(PASS|FAIL): Throughput (is|too low:) \d+ writes\/s/);
    expect(stdout).toMatch(/(PASS: Slowest request took|Slowest request took too long:) [\d.]+s/);
    expect(stdout).toMatch(/(PASS: Stddev is|Stddev too high:) [\d.]+s/);
    expect(stdout).not.toContain("FAIL: too many errors");
    // A slow machine gets the verdict FAIL, for which etcdctl exits with 1.
    expect(exitCode).toBe(stdout.endsWith("\nPASS\n") ? 0 : 1);
  });

  test("check datascale prints the member's memory use and deletes its keys", async () => {
    const { stdout, stderr, exitCode } = await etcdctl(cluster.endpoints, ["check", "datascale", "--load", "s"]);
    expect(stdout, stderr).toMatch(/(PASS|FAIL): Approximate system memory used (is|too high:)? ?: ?[\d.]+ MB/);
    expect([0, 4]).toContain(exitCode);
    const left = await etcdctl(cluster.endpoints, ["get", "--prefix", "/etcdctl-check", "--keys-only"]);
    expect(left.stdout).toBe("");
  });
});
