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
import { run as etcdutl } from "../../../chaos/ctl/etcdutl.ts";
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
  expect(metrics).toMatch(/^process_network_receive_bytes_total [1-9].*^process_network_transmit_bytes_total [1-9]/ms);
});

test.each(["@,", "@,,@", "http://@/", '"http://@","@"', "HTTP://@/v3", "http://user:secret@@"])(
  "the endpoints %s work",
  async (form) => {
    expect(await ctlAt(form.replaceAll(/@(?!@)/g, cluster.endpoints), "put k v")).toEqual({
      code: 0,
      stdout: "OK\n",
      stderr: "",
    });
  },
);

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

test("an endpoint without a host is on this machine", async () => {
  expect((await ctlAt(cluster.endpoints.replace(/^[^:]*/, ""), "put k v")).stdout).toBe("OK\n");
});

test("a status names the term once, and rounds the unused share up", async () => {
  expect((await printed("-w fields endpoint status")).match(/RaftTerm/g)).toHaveLength(1);
  await expect
    .poll(async () => {
      const [{ Status: status }] = JSON.parse(await printed("-w json endpoint status"));
      const unused = Math.ceil((100 * (status.dbSize - status.dbSizeInUse)) / status.dbSize);
      return (await printed("endpoint status")).includes(`, ${unused}%, `);
    })
    .toBe(true);
});

test("make-mirror accepts --dest-insecure-transport", async () => {
  const { stderr } = await ctlAt(cluster.endpoints, `make-mirror --dest-insecure-transport=maybe ${cluster.endpoints}`);
  expect(stderr).toContain('invalid argument "maybe" for "--dest-insecure-transport"');
});

test.each(["--no-dest-prefix --dest-prefix b/", "--dest-prefix b/ --no-dest-prefix"])(
  "make-mirror refuses %s",
  async (flags) => {
    const printed = await ctlAt(cluster.endpoints, `make-mirror --prefix app/ ${flags} ${cluster.endpoints}`);
    expect(printed).toMatchObject({ code: 128, stderr: expect.stringContaining("cannot be set at the same time") });
  },
);

test("a snapshot is restored from a data directory, under each name of its backend", async () => {
  await printed("put unsaved 1");
  const utl = (typed: string) => printedBy(() => etcdutl(typed.split(" ")));
  const data = join(cluster.directory, "m1");
  await expect.poll(async () => (await utl(`inspect keys ${data}`)).stdout).toContain("unsaved");
  for (const [number, path] of ["", "member/snap/db", "member/snap/db-1", "member/snap/db-1/data.mdb"].entries()) {
    const [from, to] = [join(data, path), join(cluster.directory, `restored-${number}`)];
    expect((await utl(`snapshot restore ${from} --data-dir ${to}`)).stderr).toContain("--skip-hash-check=false");
    expect((await utl(`snapshot restore ${from} --data-dir ${to} --skip-hash-check`)).code).toBe(0);
    expect((await utl(`inspect keys ${to}`)).stdout).toContain("unsaved");
    expect((await utl(`hashkv ${from}`)).stdout).toBe((await utl(`hashkv ${to}`)).stdout);
    expect((await utl(`snapshot status ${from}`)).code).toBe(0);
  }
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
