/*
 * What etcd 3.7 adds, on one real member: RangeStream, changed calls, metrics, and etcdctl.
 */
import { join } from "node:path";
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { EtcdClient } from "../../../chaos/client/client.ts";
import { run } from "../../../chaos/ctl/etcdctl.ts";
import { run as runEtcdutl } from "../../../chaos/ctl/etcdutl.ts";
import { SnapshotFile } from "../../../chaos/ctl/snapshot-file.ts";
import { statusOf } from "../../../chaos/ctl/snapshot-status.ts";
import { listenAddresses } from "../../../chaos/member/flags/urls.ts";
import { bytesOfText, leaseIdOf, type Request, textOfBytes } from "../../../core/index.ts";
import {
  RangeRequestSchema,
  type RangeResponse,
  RangeResponseSchema,
  RangeStreamResponseSchema,
} from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { printedBy } from "../../kit/printed.ts";
import { type RealCluster, startCluster } from "../../kit/real-members.ts";
import { deleteOf, putOf, rangeOf, txnOf } from "../../kit/requests.ts";

let cluster: RealCluster;
let client: EtcdClient;
const lease = leaseIdOf(7n);

async function call(request: Request) {
  const result = await client.call(request).result;
  if (result.type !== "reply" || !result.reply.ok) throw new Error(`${request.type} failed: ${JSON.stringify(result)}`);
  return result.reply;
}

const ctl = (...args: string[]) =>
  printedBy(() => run(["--endpoints", cluster.endpoints, "--command-timeout=120s", ...args]));
const page = async (path: string): Promise<string> => (await fetch(`http://${cluster.endpoints}${path}`)).text();

/** Returns the messages of a RangeStream of the keys k00 to k24, unless the request names others. */
async function streamed(
  request: MessageInitShape<typeof RangeRequestSchema>,
  afterFirst = async () => {},
): Promise<RangeResponse[]> {
  const whole = create(RangeRequestSchema, { key: bytesOfText("k00"), rangeEnd: bytesOfText("l"), ...request });
  const messages: RangeResponse[] = [];
  for await (const bytes of client.serverStream("/etcdserverpb.KV/RangeStream", toBinary(RangeRequestSchema, whole))) {
    messages.push(create(RangeResponseSchema, fromBinary(RangeStreamResponseSchema, bytes).rangeResponse));
    if (messages.length === 1) await afterFirst();
  }
  return messages;
}

beforeAll(async () => {
  cluster = await startCluster(1, ["--feature-gates=PriorityRequest=true,FastLeaseKeepAlive=false", "--bcrypt-cost=4"]);
  await cluster.ready();
  client = new EtcdClient({ endpoint: cluster.endpoints });
  await call({ type: "leaseGrant", leaseId: lease, ttlSeconds: 3_600 });
  await call(
    txnOf({ success: Array.from({ length: 25 }, (_, at) => putOf(`k${String(at).padStart(2, "0")}`, "v", { lease })) }),
  );
});

afterAll(async () => {
  client?.close();
  await cluster?.close();
});

describe("RangeStream", () => {
  test.each([
    [0, [10, 15], false],
    [-1, [10, 15], false],
    [25, [10, 15], false],
    [100, [10, 15], false],
    [5, [5], true],
    [10, [10], true],
    [24, [10, 14], true],
  ])("with limit %i, only the last message has the header, more and count", async (limit, sizes, more) => {
    const messages = await streamed({ limit: BigInt(limit) });
    expect(messages.map(({ kvs }) => kvs.length)).toEqual(sizes);
    expect(messages.pop()).toMatchObject({ header: { revision: 2n }, more, count: 25n });
    for (const earlier of messages)
      expect([earlier.header, earlier.more, earlier.count]).toEqual([undefined, false, 0n]);
  });

  test("a count, an empty range and a single key take one message", async () => {
    const header = { revision: 2n };
    expect(await streamed({ countOnly: true, limit: 3n })).toMatchObject([
      { header, kvs: [], more: false, count: 25n },
    ]);
    expect(await streamed({ revision: 1n })).toMatchObject([{ header, kvs: [], count: 0n }]);
    expect(await streamed({ rangeEnd: new Uint8Array(0) })).toMatchObject([{ header, kvs: [{}], count: 1n }]);
  });

  test.each<[string, MessageInitShape<typeof RangeRequestSchema>]>([
    ["3 INVALID_ARGUMENT: etcdserver: key is not provided", { key: new Uint8Array(0), sortOrder: 2 }],
    ["3 INVALID_ARGUMENT: etcdserver: invalid sort option", JSON.parse('{"sortOrder":9}')],
    ["12 UNIMPLEMENTED: RangeStream does not support custom sort orders", { sortOrder: 2, minModRevision: 1n }],
    ["12 UNIMPLEMENTED: RangeStream does not support custom sort orders", { sortTarget: 3 }],
    ["12 UNIMPLEMENTED: RangeStream does not support revision filters", { maxCreateRevision: 1n }],
    ["11 OUT_OF_RANGE: etcdserver: mvcc: required revision is a future revision", { revision: 99n }],
  ])("is refused with %s", async (text, request) => {
    await expect(streamed(request)).rejects.toThrow(text);
  });

  test("a slow reader gets the first revision in messages of bounded size, until a compaction overtakes it", async () => {
    // More than the buffers between the member and this test hold.
    const value = new Uint8Array(1024 * 1024);
    let revision = 0;
    for (let at = 10; at < 50; at++) ({ revision } = (await call(putOf(`m${at}`, "", { value }))).header);
    const large = { key: bytesOfText("m"), rangeEnd: bytesOfText("n") };
    const messages = await streamed(large, async () => void (await call(deleteOf("m49"))));
    expect(messages.map(({ kvs }) => kvs.length)).toEqual(new Array(40).fill(1));
    expect(messages.at(-1)).toMatchObject({ header: { revision: BigInt(revision) }, count: 40n });
    const compact = async (): Promise<void> => {
      const { header } = await call(deleteOf("m", "n"));
      await call({ type: "compact", revision: header.revision, physical: true });
    };
    await expect(streamed(large, compact)).rejects.toThrow("required revision has been compacted");
  });
});

test("a read of keys only has the lease only when it is sorted by value", async () => {
  const read = async (sortTarget: "key" | "value") =>
    (await call(rangeOf("k00", "k01", { keysOnly: true, sortTarget }))).answer;
  expect(await read("key")).toMatchObject({ keyValues: [{ lease: 0n }] });
  expect(await read("value")).toMatchObject({ keyValues: [{ lease }] });
});

test("metrics show the duration of requests by type, and the new feature gates", async () => {
  await call(txnOf({ success: [rangeOf("k00")] }));
  await client.call(rangeOf("k00", undefined, { revision: 9_999 })).result;
  expect((await page("/metrics")).split("\n")).toEqual(
    expect.arrayContaining([
      'etcd_server_request_duration_seconds_count{success="true",type="ReadonlyTxn"} 1',
      'etcd_server_request_duration_seconds_count{success="true",type="Txn"} 1',
      'etcd_server_request_duration_seconds_count{success="false",type="Range"} 1',
      'etcd_server_feature_enabled{name="FastLeaseKeepAlive",stage="BETA"} 0',
      'etcd_server_feature_enabled{name="PriorityRequest",stage="ALPHA"} 1',
    ]),
  );
});

test("a snapshot of a cluster with version 3.7 names only 3.6", async () => {
  await expect.poll(() => page("/version")).toContain('"etcdcluster":"3.7.0"');
  const path = join(cluster.directory, "backup.db");
  await ctl("snapshot", "save", path);
  const file = new SnapshotFile(path);
  const versions = [statusOf(file.database).version];
  file.database.scan("cluster", (_key, value) => versions.push(textOfBytes(value)) > 0);
  file.close();
  expect(versions).toEqual(["3.6.0", "3.6.0"]);
});

test("the URL of a unix socket needs no host", () => {
  expect(listenAddresses("unix:/run/a.sock,unixs:b.sock")).toMatchObject([
    { path: "/run/a.sock" },
    { path: "b.sock", secure: true },
  ]);
});

test("etcdutl defrag gives up on the directory of a running member after --timeout", async () => {
  const result = await printedBy(() =>
    runEtcdutl(["defrag", "--data-dir", join(cluster.directory, "m1"), "--timeout=1ms"]),
  );
  expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining("timeout; a running member uses") });
});

describe("etcdctl", () => {
  test.each(["simple", "json", "fields", "protobuf"])(
    "get --stream prints the same as get, with -w %s",
    async (format) => {
      const get = ["get", "--prefix", "k", "--limit=20", "-w", format];
      expect(await ctl(...get, "--stream")).toEqual({ code: 0, stderr: "", stdout: (await ctl(...get)).stdout });
    },
  );

  test("get --stream prints the refusal", async () => {
    expect(await ctl("get", "--prefix", "k", "--order=DESCEND", "--stream")).toEqual({
      code: 1,
      stdout: "",
      stderr: "Error: rpc error: code = Unimplemented desc = RangeStream does not support custom sort orders\n",
    });
  });

  test("the help has groups of commands, and leaves the description of global flags to options", async () => {
    const { stdout } = await ctl("--help");
    expect(stdout.match(/^.*(?= commands:$)/gm)).toEqual([
      "Key-value",
      "Cluster maintenance",
      "Concurrency",
      "Authentication",
      "Utility",
    ]);
    expect(stdout).not.toContain("--cacert <file>");
    expect((await ctl("options")).stdout).toMatch(
      /^The following options can be passed to any command:\n\n.*--cacert/s,
    );
  });

  test("member list prints ids as hexadecimal strings with --hex -w json", async () => {
    const [id] = (await ctl("member", "list")).stdout.split(",");
    const listed: unknown = JSON.parse((await ctl("member", "list", "--hex", "-w", "json")).stdout);
    expect(listed).toMatchObject({ header: { member_id: id }, members: [{ ID: id, name: "m1" }] });
  });

  test("with authentication, auth status needs no user, a stream needs one, and a token wins over --user", async () => {
    await ctl("user", "add", "root:secret");
    await ctl("auth", "enable");
    expect((await ctl("auth", "status")).stdout).toContain("Authentication Status: true");
    expect((await ctl("get", "k00", "--stream")).stderr).toContain("user name is empty");
    const { answer } = await call({ type: "authenticate", name: "root", password: "secret" });
    const token = answer.type === "authenticate" ? answer.token : "";
    expect((await ctl("get", "k00", "--stream", "--user=root:wrong", "--auth-jwt-token", token)).stdout).toBe(
      "k00\nv\n",
    );
    expect((await ctl("auth", "status", "--auth-jwt-token=wrong")).stderr).toContain("invalid auth token");
  });
});
