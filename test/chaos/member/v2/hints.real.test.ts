/*
 * Without the switches for API v2, old commands, flags and routes name today's equivalent.
 */
import { execFileSync } from "node:child_process";
import { afterAll, beforeAll, expect, test } from "vitest";
import { run } from "../../../../chaos/ctl/etcdctl.ts";
import { readFlags } from "../../../../chaos/member/flags/flags.ts";
import { printedBy } from "../../../kit/printed.ts";
import { type RealCluster, startCluster, whyNoEtcdctl } from "../../../kit/real-members.ts";
import { ctlV2, send, urlOf } from "./requests.ts";

let cluster: RealCluster;
let url = "";
beforeAll(async () => {
  cluster = await startCluster(1);
  await cluster.ready();
  url = urlOf(cluster);
});
afterAll(() => cluster.close());

const lineIn = (text: string): string | undefined => /use: (.*)\n$/.exec(text)?.[1];
const hintFor = async (...args: string[]) => lineIn((await printedBy(() => run(args))).stderr);

test.each([
  ["snapshot restore x.db --name a", "etcdutl snapshot restore x.db --name a"],
  ["--endpoints h:1 --cacert c -w table snapshot status x.db", "etcdutl snapshot status x.db --write-out=table"],
  ["defrag --data-dir=d", "etcdutl defrag --data-dir=d"],
  ["ls", "etcdctl get --prefix / --keys-only"],
  ["-C h:1 --no-sync ls -r /a", "etcdctl --endpoints=h:1 get --prefix /a/ --keys-only"],
  ["--ca-file a --cert-file=b -key-file c member list", "etcdctl --cacert=a --cert=b --key=c member list"],
  ["-u root:secret -o extended get a", "etcdctl --user=root --write-out=fields get a"],
  ["get --quorum /a", "etcdctl get /a"],
  ["set a b", "etcdctl put a b"],
  ["mkdir /d", "etcdctl put /d/KEY VALUE # keys need no directory"],
  ["rmdir /d", "etcdctl del /d"],
  ["rm -r /d", "etcdctl del /d && etcdctl del --prefix /d/"],
  ["watch -f --recursive --after-index 4 /d", "etcdctl watch --prefix /d/ --rev 5"],
  ["exec-watch /a -- sh -c env", "etcdctl watch /a -- sh -c env"],
  ["cluster-health", "etcdctl endpoint health --cluster"],
  ["backup --data-dir d --backup-dir b/", "etcdctl snapshot save b.db"],
  ["member add n http://h:1", "etcdctl member add n --peer-urls=http://h:1"],
  ["member update 1f http://h:1", "etcdctl member update 1f --peer-urls=http://h:1"],
  ["user remove u", "etcdctl user delete u"],
  ["user grant u -roles a,b", "etcdctl user grant-role u a && etcdctl user grant-role u b"],
  ["role grant r -path /a/* -read", "etcdctl role grant-permission r read /a/ --prefix"],
  ["--version", "etcdctl version"],
  ["get a --frob", undefined],
])("etcdctl %s", async (typed, today) => {
  expect(await hintFor(...typed.split(" "))).toBe(today);
});

test.skipIf(whyNoEtcdctl() !== undefined)(
  "the stock etcdctl, if installed, runs the lines with the old effect",
  async () => {
    const env = {
      PATH: process.env["PATH"],
      ETCDCTL_ENDPOINTS: url,
      ETCDCTL_DIAL_TIMEOUT: "120s",
      ETCDCTL_COMMAND_TIMEOUT: "120s",
    };
    const value = 'it\'s "$HOME"\n';
    for (const [args, after] of [
      [["update", "/k", "1"], ""],
      [["mk", "/k", value, "--ttl", "900"], `${value}\n`],
      [["mk", "/k", "1"], `${value}\n`],
      [["set", "/k", "2", "--swap-with-value", value], "2\n"],
      [["rm", "/k", "--with-value", "1"], "2\n"],
      [["set", "--ttl", "900", "--", "/k", `-${value}`], `-${value}\n`],
      [["rm", "/k"], ""],
    ] as const) {
      const script = `(${await hintFor(...args)}) >/dev/null && etcdctl get /k --print-value-only`;
      expect(execFileSync("bash", ["--norc", "-c", script], { env, encoding: "utf8" }), script).toBe(after);
    }
  },
);

test.each([
  ["PUT /keys/a value=b+c", "put /a 'b c'"],
  ["GET /keys/a?wait=true&waitIndex=7", "watch /a --rev 7"],
  ['POST /members {"peerURLs":["http://h:1"]}', "member add NAME --peer-urls=http://h:1"],
  ["DELETE /members/1f", "member remove 1f"],
  ["GET /stats/leader", "endpoint status --cluster -w table"],
  ["GET /auth/users/ann", "user get ann"],
])("%s below /v2", async (line, today) => {
  const response = await send(url, line);
  expect([response.status, lineIn(await response.text())]).toEqual([404, `etcdctl --endpoints=${url} ${today}`]);
});

test("the old prefix of the gateway, and an old flag of a member", async () => {
  expect(lineIn(await (await fetch(`${url}/v3alpha/kv/put`)).text())).toBe(`${url}/v3/kv/put`);
  const stderr = expect.stringContaining("use: --trusted-ca-file=ca.pem --client-cert-auth\n");
  expect(readFlags(["-ca-file", "ca.pem"], {}, [])).toMatchObject({ stderr });
});

test("commands of API v3 still work with ETCDCTL_API=2", async () => {
  const ctl = (...args: string[]) => ctlV2("--endpoints", url, ...args);
  expect(await ctl("put", "a", "1")).toEqual({ code: 0, stdout: "OK\n", stderr: "" });
  expect(await ctl("get", "--prefix", "a")).toMatchObject({ stdout: "a\n1\n", stderr: "" });
  expect(await ctl("get", "a")).toMatchObject({ stdout: "a\n1\n", stderr: expect.stringContaining("using API v3") });
  expect(lineIn((await ctl("set", "a", "2")).stderr)).toBe(`etcdctl --endpoints=${url} put a 2`);
});
