/*
 * Details in which scripts depend on etcd's behaviour: endpoint lists, output formats, log lines and exit codes.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import { run } from "../../../chaos/ctl/etcdctl.ts";
import { builtProgram } from "../../kit/build.ts";
import { printedBy } from "../../kit/printed.ts";
import { type RealCluster, startCluster } from "../../kit/real-members.ts";

let cluster: RealCluster;
const ctlAt = (endpoints: string, typed: string) =>
  printedBy(() => run(["--endpoints", endpoints, "--command-timeout=120s", ...typed.split(" ")]));
const printed = async (typed: string): Promise<string> => (await ctlAt(cluster.endpoints, typed)).stdout;

beforeAll(async () => {
  cluster = await startCluster(1, ["--bcrypt-cost=4"]);
  await cluster.members[0]?.logged("ready to serve client requests");
});
afterAll(() => cluster?.close());

test("the log reports readiness after the port serves", () => {
  expect(cluster.members[0]?.log).toMatch(/serving client traffic.*ready to serve client requests/s);
});

test("metric labels are sorted by name, and a sole member has a sample of known peers", async () => {
  const metrics = await (await fetch(`http://${cluster.endpoints}/metrics`)).text();
  expect(metrics).toContain(
    '{grpc_code="OK",grpc_method="RangeStream",grpc_service="etcdserverpb.KV",grpc_type="server_stream"} 0',
  );
  expect(metrics).toMatch(/^etcd_network_known_peers\b/m);
});

test.each(["@,", "@,,@", "http://@/"])("the endpoints %s work", async (form) => {
  expect(await ctlAt(form.replaceAll("@", cluster.endpoints), "put k v")).toEqual({
    code: 0,
    stdout: "OK\n",
    stderr: "",
  });
});

test.each([
  ["json", /^\{"header":\{"cluster_id":\d+,.*\}\}\n$/],
  ["fields", /^"ClusterID" : \d+\n"MemberID" : /],
])("commands that change users and roles print the header with -w %s", async (format, header) => {
  const commands = [
    "user add u:pw",
    "role add r",
    "role grant-permission r read k",
    "user grant-role u r",
    "user revoke-role u r",
    "role revoke-permission r k",
    "role delete r",
    "user delete u",
  ];
  for (const typed of commands) expect(await printed(`-w ${format} ${typed}`), typed).toMatch(header);
});

test("roles, leases and health can be printed as fields", async () => {
  for (const typed of ["role add reader", "role grant-permission reader read k", "lease grant 600"])
    await printed(typed);
  expect(await printed("-w fields role get reader")).toContain('"Key" : "k"\n');
  expect(await printed("-w fields role list")).toMatch(/^"Roles?" :.*"reader"/m);
  expect(await printed("-w fields lease list")).toMatch(/^"ID" : \d+$/m);
  expect(await printed("-w fields endpoint health")).toContain('"Health" : true\n');
});

test("Ctrl-C while lock waits prints context canceled, with exit code 1", async () => {
  await printed("put door/holder x");
  const child = spawn(process.execPath, [
    builtProgram,
    "etcdctl",
    "--endpoints",
    cluster.endpoints,
    "--command-timeout=120s",
    "lock",
    "door",
  ]);
  onTestFinished(() => void child.kill("SIGKILL"));
  await expect
    .poll(() => printed("get door/ --prefix --count-only -w fields"), { interval: 200 })
    .toContain('"Count" : 2');
  child.kill("SIGINT");
  expect(await Promise.all([text(child.stderr), once(child, "exit")])).toEqual([
    "Error: context canceled\n",
    [1, null],
  ]);
});

test("etcdutl ignores an empty item of the member list, and logs etcd's lines", async () => {
  const [file, restored] = [join(cluster.directory, "backup.db"), join(cluster.directory, "restored")];
  const logOf = (...args: string[]): string =>
    spawnSync(process.execPath, [builtProgram, "etcdutl", ...args, "--data-dir", restored], { encoding: "utf8" })
      .stderr;
  await printed(`snapshot save ${file}`);
  expect(logOf("snapshot", "restore", file, "--initial-cluster=default=http://localhost:2380,")).toMatch(
    /added member.*restored snapshot.*wal-dir/s,
  );
  expect(logOf("defrag")).toContain("finished defragmenting directory");
});

test("member add says that the member is a learner", async () => {
  const [port] = await freePorts(1);
  expect(await printed(`member add x --learner --peer-urls=http://127.0.0.1:${port}`)).toMatch(
    /^Member +\w+ added as learner to cluster/,
  );
});

test("endpoint health logs in at every endpoint", async () => {
  for (const typed of ["user add root:secret", "user grant-role root root"]) await printed(typed);
  expect(await printed("auth enable")).toBe("Authentication Enabled\n");
  const { code, stdout, stderr } = await ctlAt(
    `${cluster.endpoints},http://${cluster.endpoints}`,
    "--user=root:secret endpoint health",
  );
  expect([code, (stdout + stderr).match(/is healthy/g)?.length]).toEqual([0, 2]);
});
