import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { run as etcdctl } from "../../../chaos/ctl/etcdctl.ts";
import { run as etcdutl } from "../../../chaos/ctl/etcdutl.ts";
import { SpaceCounter } from "../../../chaos/member/backend/space.ts";
import { encodeTombstone } from "../../../core/mvcc/key-value.ts";
import { encodeRevision } from "../../../core/mvcc/revision.ts";
import { printedBy } from "../../kit/printed.ts";
import { type RealCluster, startCluster } from "../../kit/real-members.ts";
import { stockEtcd, whyNoStockEtcd } from "../cluster/stock-etcd.ts";
import { callV3, urlOf } from "../member/v2/requests.ts";

const inspect = (...args: string[]) => printedBy(() => etcdutl(["inspect", ...args]));

async function rows(...args: string[]): Promise<unknown[]> {
  const { code, stdout, stderr } = await inspect(...args, "-w", "json");
  expect([code, stderr]).toEqual([0, ""]);
  return JSON.parse(`[${stdout.trim().replaceAll("\n", ",")}]`);
}

const configMap = "k8s\0\n\x0f\n\x02v1\x12\tConfigMap\x12\x05\n\x03\n\x01c";
const object = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "c" } };

for (const [name, program, whyNot] of [
  ["Faultline", "ours", undefined],
  ["a stock etcd", { etcd: stockEtcd.binary }, whyNoStockEtcd],
] as const) {
  describe.skipIf(whyNot !== undefined)(`the files of ${name} ${whyNot ?? ""}`, () => {
    let cluster: RealCluster;
    let decoded: readonly string[];
    const at = (...path: string[]): string => join(cluster.directory, ...path);
    beforeAll(async () => {
      cluster = await startCluster(1, ["--bcrypt-cost=4"], program);
      await cluster.ready();
      const url = urlOf(cluster);
      const ctl = async (...args: string[]) =>
        (await printedBy(() => etcdctl(["--endpoints", url, "--command-timeout=120s", ...args]))).stdout;
      for (const [key = "", value = ""] of [
        ["/r/p/b", "1"],
        ["/r/p/b", "\xff"],
        ["/r/p/a", "gone"],
        ["/r/c/c", configMap],
      ]) {
        await callV3(url, "kv/put", { key: btoa(key), value: btoa(value) });
      }
      await callV3(url, "kv/deleterange", { key: btoa("/r/p/a") });
      await callV3(url, "kv/compaction", { revision: 2, physical: true });
      await callV3(url, "auth/user/add", { name: "ann", password: "secret" });
      decoded = [await ctl("get", "/r/c/c", "--decode=k8s"), await ctl("get", "/r/c/c", "--decode=k8s", "-w=json")];
      await ctl("snapshot", "save", at("saved.db"));
      await cluster.members[0]?.end("SIGTERM");
    });
    afterAll(() => cluster.close());

    test("etcdctl get decodes an object of Kubernetes", () => {
      expect(decoded[0]).toBe("/r/c/c\n---\napiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: c\n");
      expect(JSON.parse(decoded[1] ?? "")).toMatchObject({ kvs: [{ value: btoa(configMap), object }] });
    });

    test.each(["m1", "saved.db"])("%s shows keys, history, buckets and space", async (path) => {
      expect(await rows("keys", at(path), "--decode=k8s")).toMatchObject([
        { key: "/r/c/c", value: object },
        { key: "/r/p/b", createRevision: 2, modRevision: 3, version: 2, size: 1, value: { base64: "/w==" } },
      ]);
      expect((await inspect("keys", at(path), "/r/p", "--prefix", "--rev=4", "--limit=1", "--values")).stdout).toBe(
        'key="/r/p/a" createRevision=4 modRevision=4 version=1 size=4 value="gone"\n',
      );
      expect(await rows("history", at(path), "/r/p/a")).toMatchObject([
        { revision: 4, type: "put" },
        { revision: 6, type: "delete" },
      ]);
      expect(await rows("buckets", at(path))).toContainEqual({ bucket: "key", entries: 5, bytes: 192 });
      expect(await rows("buckets", at(path), "authUsers")).toMatchObject([{ key: "ann" }]);
      // A put has 17 bytes of revision, 8 of key, 6 of numbers, and 2 more than its value. A tombstone has 18 + 8.
      expect(await rows("space", at(path))).toEqual([
        { prefix: "/r/p/", objects: 1, bytes: 34, oldRevisions: 3, oldBytes: 34 + 37 + 26 },
        { prefix: "/r/c/", objects: 1, bytes: 33 + configMap.length, oldRevisions: 0, oldBytes: 0 },
      ]);
      expect((await inspect("space", at(path))).stdout).toMatch(/^\/r\/p\/ +1 +34 B +3 +97 B +█{6}░{18}$/m);
    });

    test("the log shows requests without passwords", async () => {
      const { stdout } = await inspect("log", at("m1"), "--values");
      expect(stdout).toContain('type=put request={"key":"/r/p/a","value":"gone"}\n');
      expect(stdout).toContain('type=userAdd request={"name":"ann"}\n');
    });

    test("a damaged log is listed up to the damage", async () => {
      const segment = readdirSync(at("m1/member/wal")).find((file) => file.endsWith(".wal")) ?? "";
      const bytes = readFileSync(at("m1/member/wal", segment)).subarray(0, 65_536);
      bytes.write("G", bytes.indexOf("gone"));
      mkdirSync(at("damaged"));
      writeFileSync(at("damaged", segment), bytes);
      expect(await inspect("log", at("m1"), "--wal-dir", at("damaged"))).toEqual({
        code: 1,
        stdout: expect.stringMatching(/"\/r\/p\/b","size":1}\n(?!.*\/r\/[cp]\/[ac])/s),
        stderr: expect.stringContaining(segment),
      });
    });

    test("bad input gets an error that names it", async () => {
      for (const [text = "", ...args] of [
        ["missing does not exist", "keys", at("missing")],
        ["has no backend", "keys", at()],
        ["m1.log is damaged or not a backend", "space", at("m1.log")],
        ["only a data directory has a log", "log", at("saved.db")],
        ["the oldest revision is 2", "keys", at("m1"), "--rev=1"],
        ["the newest one is 6", "keys", at("m1"), "--rev=7"],
        ['no bucket "keys"', "buckets", at("m1"), "keys"],
        ["would overwrite", "space", at("m1"), "--html", at("saved.db")],
      ]) {
        expect(await inspect(...args)).toEqual({ code: 1, stdout: "", stderr: expect.stringContaining(text) });
      }
    });
  });
}

test("the totals of space stay exact with more prefixes than are listed", () => {
  const counter = new SpaceCounter({ prefix: new Uint8Array(), depth: 2 });
  for (let revision = 0; revision < 30_000; revision++) {
    counter.add(encodeRevision(revision, 0, revision >= 24_000), encodeTombstone(Buffer.from(`${revision % 12_000}`)));
  }
  expect(counter.result(3).total).toMatchObject({ objects: 6_000, oldRevisions: 24_000 });
});
