import { expect, onTestFinished, test } from "vitest";
import { EtcdClient } from "../../../../chaos/client/client.ts";
import { ReleaseLimits, testedOnNodes } from "../../../../chaos/targets/nodes/etcd-release.ts";
import { noLease, type TxnRequest } from "../../../../core/index.ts";
import { startCluster } from "../../../../index.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { waitMsMax } from "../../../kit/wait-until.ts";
import { stockEtcd, whyNoStockEtcd } from "../../cluster/stock-etcd.ts";

test.for(["faultline", "etcd"])(
  "a node that runs %s is recorded as that, with its own name",
  async (server, { skip }) => {
    skip(server === "etcd" && whyNoStockEtcd !== undefined, whyNoStockEtcd);
    const cluster = await startCluster({
      members: 1,
      timeoutMs: waitMsMax,
      ...(server === "etcd" && { target: stockEtcd }),
    });
    const client = new EtcdClient({ endpoint: new URL(cluster.member("m1").endpoint).host });
    onTestFinished(async () => {
      client.close();
      await cluster.close();
    });
    expect(await testedOnNodes({ path: "a.yaml", nodes: [{ name: "first" }] }, [client])).toEqual({
      program: "nodes:a.yaml",
      server,
      version: expect.stringMatching(/^3\.\d+\.\d+$/),
      members: { first: "m1" },
      flags: [],
    });
  },
);

test.each([
  [["3.2.21", "3.3.0"], true],
  [["3.3.0", "3.10.1"], false],
])("members of %j get no restores and no newer transactions: %s", (versions, isOld) => {
  const limits = new ReleaseLimits(versions);
  const compare = {
    key: Buffer.from("a"),
    rangeEnd: undefined,
    result: "equal",
    operand: { target: "version", number: 0 },
  } as const;
  const plain: TxnRequest = { type: "txn", compares: [compare], success: [], failure: [] };
  expect([limits.whyNotFault(at(0).kill("leader").fault), limits.whyNotCall(plain), limits.untested]).toEqual([
    undefined,
    undefined,
    [],
  ]);
  const reasons = [
    limits.whyNotFault(at(0).restoreDisk("old").fault),
    limits.whyNotCall({ ...plain, failure: [plain] }),
    limits.whyNotCall({ ...plain, compares: [{ ...compare, rangeEnd: Buffer.from("b") }] }),
    limits.whyNotCall({ ...plain, compares: [{ ...compare, operand: { target: "lease", lease: noLease } }] }),
    limits.untested[0]?.reason,
  ];
  expect(reasons).toEqual(reasons.map(() => (isOld ? expect.stringContaining("etcd 3.2.21") : undefined)));
});
