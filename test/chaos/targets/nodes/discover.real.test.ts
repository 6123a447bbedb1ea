/*
 * `faultline init --nodes`. Here `ssh` runs its script on a folder that stands for the host's /proc and its programs.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, readFileSync, symlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { parse } from "yaml";
import { init } from "../../../../chaos/cli/index.ts";
import { freePorts } from "../../../../chaos/cluster/link/free-ports.ts";
import { programNamed } from "../../../../chaos/cluster/programs.ts";
import { Authority } from "../../../kit/certificates.ts";
import { printedBy } from "../../../kit/printed.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { waitUntil } from "../../../kit/wait-until.ts";
import { stockEtcd, whyNoStockEtcd } from "../../cluster/stock-etcd.ts";

type Files = { readonly [path: string]: string };

afterEach(() => void vi.unstubAllEnvs());

const programs = {
  ssh: 'cd "$(dirname "$0")"; while [ "$1" != -- ]; do shift; done; printf Welcome; sed -uE "s,/(proc|var/log)/,\\1/,g" | sh -c "$3"',
  id: 'if [ "$1" = -u ]; then echo 1000; else echo admin; fi',
  sudo: '[ "$1" = -n ] && shift && "$@"',
  systemctl: "echo MainPID=7",
  curl: 'printf "%s\\n" "$@" >>requests; case "$*" in */members) cat members ;; *) cat range ;; esac',
  etcdctl: "exit 127",
  nsenter: 'shift 3; "$@"',
  docker: "case $4 in *Name*) echo /db ;; *Remove*) cat removes ;; *compose*) echo /srv/db ;; *) cat labels ;; esac",
  podman: 'docker "$@"',
  readlink: `case $1 in var/log/*) cat log-link ;; *) ${programNamed("readlink")} "$@" ;; esac`,
};
const member = (name: string, more: object = {}) => ({
  name,
  peerURLs: [`http://${name}.invalid:2380`],
  clientURLs: ["http://localhost:2379", `http://${name}.invalid:2379`],
  ...more,
});
const listing = (...members: object[]): Files => ({ members: JSON.stringify(members) });
const running = (words: readonly string[], { pid = 7, group = "etcd.service" } = {}): Files => ({
  [`proc/${pid}/cmdline`]: `${words.join("\0")}\0`,
  [`proc/${pid}/cgroup`]: `0::/system.slice/${group}\n`,
  [`proc/${pid}/environ`]: "HOME=/\0ETCD_NAME=m2\0ETCD_DATA_DIR=/var/lib/etcd\0",
});

const id = "c0".repeat(32);
const dataMount = "31 30 8:2 /volumes/my\\040data /var/lib/etcd rw - ext4 /dev/sda2 rw\n";
/** The host has the device of the volume at /srv. */
const contained = (group: string, words: readonly string[] = ["etcd"], mounts = dataMount): Files => ({
  ...running(words, { group }),
  "proc/7/mountinfo": `30 1 0:50 / / rw - overlay overlay rw\n${mounts}`,
  "proc/self/mountinfo": "20 1 8:1 / / rw - ext4 /dev/sda1 rw\n21 20 8:2 / /srv rw - ext4 /dev/sda2 rw\n",
  removes: "false",
  labels: "map[]",
});
const inDocker = contained(`docker-${id}.scope`);
const pki = "/etc/kubernetes/pki/etcd";
const inPod: Files = {
  ...contained(
    `kubepods-pod1f.slice/cri-containerd-${id}.scope`,
    ["etcd", `--trusted-ca-file=${pki}/ca.crt`],
    `${dataMount}32 30 8:1 ${pki} ${pki} rw - ext4 /dev/sda1 rw\n`,
  ),
  "proc/7/status": "PPid:\t6\n",
  "proc/6/cmdline": "/usr/bin/containerd-shim-runc-v2\0-namespace\0k8s.io\0",
  "log-link": "/var/log/pods/kube-system_etcd-cp1_1f/etcd/3.log",
};

async function discover(files: Files, ...flags: string[]) {
  const members = listing(member("m10"), member("m2"), member("m1"));
  const host = temporaryFolder({
    ...programs,
    ...running(["/usr/bin/etcd"]),
    ...members,
    range: '{"header":{}}',
    ...files,
  });
  for (const name of Object.keys(programs)) chmodSync(join(host, name), 0o755);
  symlinkSync(host, join(host, "proc/7/cwd"));
  vi.stubEnv("PATH", `${host}${delimiter}${process.env["PATH"]}`);
  const path = join(host, "staging.yaml");
  const printed = await printedBy(() => init(["--nodes", "second.invalid", path, ...flags]));
  return { ...printed, host, path, file: existsSync(path) ? parse(readFileSync(path, "utf8")) : undefined };
}

test("the file has the current voters, the unit and the settings of its environment", async () => {
  const learner = member("m4", { isLearner: true });
  const members = listing(
    member("m10", { peerURLs: ["http://[2001:db8::1]:2390"] }),
    member("m2"),
    learner,
    member("m1"),
  );
  const { code, file, stdout, path } = await discover({ ...members, ...running(["etcdctl", "watch"], { pid: 8 }) });
  expect(code).toBe(0);
  expect(file).toEqual({
    nodes: [
      { endpoint: "http://m1.invalid:2379", ssh: "admin@m1.invalid" },
      { endpoint: "http://m2.invalid:2379", ssh: "second.invalid" },
      { endpoint: "http://m10.invalid:2379", ssh: "admin@m10.invalid", address: "2001:db8::1" },
    ],
    systemd: "etcd",
    sudo: true,
    "data-dir": "/var/lib/etcd",
    "peer-ports": [2380, 2390],
    "election-timeout": 1_000,
    allow: ["lostDisk"],
  });
  expect(stdout).toMatch(/1 learner.*needs no user.*remove lostDisk/s);
  expect(stdout).toContain(`drill leader-killed --target nodes:${path} --dry-run\n`);
});

test("--unit chooses Faultline's member, whose flags count; root needs no sudo", async () => {
  const words = ["node", "/usr/bin/faultline-etcd", "--pre-vote", "-data-dir", "/srv/m2", "--election-timeout=2500"];
  const root = { id: 'if [ "$1" = -u ]; then echo 0; else echo root; fi', sudo: "exit 1" };
  const files = { ...root, ...running(words, { pid: 8, group: "faultline.service" }) };
  const { file, stdout } = await discover(files, "--unit", "faultline.service");
  expect(file).toMatchObject({ systemd: "faultline", sudo: false, "data-dir": "/srv/m2", "election-timeout": 2_500 });
  expect(stdout).toContain('data-dir contains the name of the member "m2"');
});

test("a configuration file replaces the environment; its names and paths stay text, and the TLS files are named", async () => {
  const odd = `it's "$(touch ran)" #\nsteady: x\u2028`;
  const config = {
    name: odd,
    "listen-peer-urls": "https://0.0.0.0:2380",
    "client-transport-security": { "trusted-ca-file": "/pki/ca.crt" },
    "peer-transport-security": { "cert-file": `/${odd}`, "key-file": "/pki/key" },
  };
  const { file, stdout, host } = await discover({
    ...running(["etcd", "--config-file", odd]),
    ...listing(member("m1", { name: odd, clientURLs: ["https://m1.invalid:2379"] })),
    [odd]: JSON.stringify(config),
    range: "Not Found",
  });
  expect(file).toMatchObject({
    "data-dir": `${host}/${odd}.etcd`,
    cacert: "ca.pem",
    cert: "client.pem",
    key: "client-key.pem",
  });
  expect([file.steady, existsSync(join(host, "ran"))]).toEqual([undefined, false]);
  expect(readFileSync(join(host, "requests"), "utf8")).toContain(
    `/${odd}\n--key\n/pki/key\nhttps://127.0.0.1:2380/members`,
  );
  expect(stdout).toMatch(/needs +client.pem .*\/pki\/ca.crt.*if authentication is on/s);
});

test("without a list of members the file follows initial-cluster, and the output says so", async () => {
  const words = ["etcd", "--initial-cluster=m1=http://a.invalid:1,m2=http://b.invalid:1,m1=http://c.invalid:1"];
  const { file, stdout } = await discover({ ...running(words), members: "" });
  expect(file.nodes).toMatchObject([{ endpoint: "http://a.invalid:2379" }, { endpoint: "http://b.invalid:2379" }]);
  expect(stdout).toContain("they come from initial-cluster, which lacks all later ones; add each further voter");
});

const curl = programNamed("curl");
const lacking = ["curl", "openssl"].find((name) => programNamed(name) === undefined);
const whyNoEtcd = whyNoStockEtcd ?? (lacking && `${lacking} is not installed`);

test("the TLS peer port of a real etcd lists the members, with and without curl", async ({ skip }) => {
  skip(whyNoEtcd !== undefined, whyNoEtcd);
  const folder = temporaryFolder();
  const authority = await Authority.create(folder);
  const { certFile, keyFile } = await authority.issue("peer", { commonName: "m2", hosts: ["127.0.0.1"] });
  const [client, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const flags = Object.entries({
    name: "m2",
    "data-dir": join(folder, "data"),
    "listen-client-urls": `http://${client}`,
    "advertise-client-urls": "http://m2.invalid:2379",
    "listen-peer-urls": `https://${peer}`,
    "initial-advertise-peer-urls": `https://${peer}`,
    "initial-cluster": `m2=https://${peer}`,
    "peer-cert-file": certFile,
    "peer-key-file": keyFile,
    "peer-trusted-ca-file": authority.caFile,
    "peer-client-cert-auth": true,
    "heartbeat-interval": 20,
    "election-timeout": 100,
  }).map(([flag, value]) => `--${flag}=${value}`);
  const server = spawn(stockEtcd.binary, flags, { stdio: ["ignore", "ignore", "pipe"] });
  const exit = once(server, "exit");
  onTestFinished(async () => void (await Promise.all([exit, server.kill("SIGKILL")])));
  let log = "";
  server.stderr.on("data", (text) => {
    log += text;
  });
  await waitUntil(() => log.includes("ready to serve client requests"), "the start of etcd");
  const withoutCurl = { ssh: programs.ssh.replace('"s,', '"s,-v curl,-v absent,; s,'), curl: "exit 1" };
  for (const host of [{ curl: `exec ${curl} "$@"` }, withoutCurl]) {
    const { file, stdout, stderr } = await discover({ ...running(["etcd", ...flags]), ...host });
    // Only the peer port knows the advertised URL, so a file that follows initial-cluster cannot have it.
    expect(file?.nodes, stderr).toEqual([{ endpoint: "http://m2.invalid:2379", ssh: "second.invalid" }]);
    expect(stdout).not.toContain("initial-cluster");
  }
});

test("authentication adds a user, and a separate log rules out stale snapshots", async () => {
  const range = '{"error":"etcdserver: user name is empty"}';
  const { file, stdout } = await discover({ ...running(["etcd", "--wal-dir=/wal"]), range });
  expect([file.user, file.allow, file["data-dir"]]).toEqual(["root", [], undefined]);
  expect(stdout).toMatch(/because authentication is on.*separate wal-dir/s);
});

test("a container gets its key, and the host's path of its volume", async () => {
  const { file } = await discover(inDocker);
  expect(file).toMatchObject({ docker: "db", "data-dir": "/srv/volumes/my data", allow: ["lostDisk"] });
  expect(file).not.toHaveProperty("systemd");
});

test("a container gets the unit whose main process waits for it", async () => {
  const { file } = await discover({
    ...contained(`libpod-${id}.scope/container`),
    ...running(["conmon", "-c", id], { pid: 9, group: "store.service" }),
    "proc/9/comm": "conmon\n",
    systemctl: "echo MainPID=9",
    removes: "true",
  });
  expect(file).toMatchObject({ systemd: "store", podman: "db" });
});

test("kubeadm's static pod gets a command for its TLS files, and a suggestion for steady", async () => {
  const members = listing(member("m2", { clientURLs: ["https://m2.invalid:2379"] }));
  const { file, stdout, path } = await discover({ ...inPod, ...members });
  expect(file).toMatchObject({ "static-pod": "etcd", cacert: "ca.crt", key: "healthcheck-client.key" });
  expect(stdout).toContain(`ssh second.invalid 'sudo tar -cC ${pki} ca.crt healthcheck-client.crt`);
  expect(parse(readFileSync(path, "utf8").replace("# steady", "steady")).steady).toMatch(/kubectl .* exit 1$/);
});

test.each<[string, Files, ...string[]]>([
  ["the container db was started with --rm", { ...inDocker, removes: "true" }],
  ["/var/lib/etcd of the container db is outside any volume", contained(`docker-${id}.scope`, ["etcd"], "")],
  ["up --detach", { ...inDocker, "proc/9/comm": "docker-compose", "proc/9/cmdline": "-f\0/srv/db/a.yaml\0up\0" }],
  ["an orchestrator would replace", { ...inDocker, labels: "map[com.docker.swarm.task:]" }],
  ["in the rootless container c0c0c0c0c0c0,", contained(`user@1000.service/libpod-${id}.scope`)],
  ["--unit one of: db, events", { ...inDocker, ...running(["etcd"], { pid: 8, group: "events.service" }) }],
  ["the pod db-0, which is not static", { ...inPod, "log-link": "/var/log/pods/default_db-0_1f-2e/etcd/0.log" }],
  ["containerd is the only supported runtime", { ...inPod, "proc/6/cmdline": "conmon\0" }],
  ["(Permission denied); make", { ssh: "echo Permission denied >&2; exit 255" }],
  ["NOPASSWD", { sudo: "echo sudo: a password is required >&2; exit 1" }],
  ["give a login with a shell", { ssh: "echo menu" }],
  ["neither etcd nor Faultline's member runs", running(["etcd", "grpc-proxy"])],
  ["not as a service of systemd", running(["etcd"], { group: "docker-1.scope" })],
  ["whose runtime is neither Docker nor Podman", contained(`nerdctl-${id}.scope`)],
  ["add --unit cron", { ...running(["etcd"], { group: "cron.service" }), systemctl: "echo MainPID=70" }],
  ["--unit one of: etcd, events", running(["etcd"], { pid: 8, group: "events.service" })],
  ['no etcd runs in "ectd"', {}, "--unit=ectd"],
  ["gone.yaml does not exist", running(["etcd", "--config-file=gone.yaml"])],
  ["is not valid YAML", { ...running(["etcd", "--config-file=broken"]), broken: "[" }],
  ["initial-cluster is not set", { members: "[1]" }],
  ["has never started", listing(member("m1", { name: undefined }))],
  ["advertises no URL", listing(member("m1", { clientURLs: ["http://127.0.0.1:2379", "http://-o$(x):1"] }))],
  ["share an address", listing(member("m1"), member("m1", { name: "m2" }))],
  ["is not a login", {}, "--nodes=-v"],
  ["give only one", {}, "--services"],
])("an error leaves no file: %s", async (message, files, ...flags) => {
  expect(await discover(files, ...flags)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(message),
    file: undefined,
  });
});

test("an existing file stays, and is reported before the login", async () => {
  const result = await discover({ "staging.yaml": "mine", ssh: "exit 255" });
  expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining("exists already"), file: "mine" });
});
