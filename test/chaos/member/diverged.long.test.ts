/*
 * A real member that may hold the only copy of acknowledged writes stops, refuses each later start, and keeps those writes.
 * The tests follow the two remedies of its message.
 */

import { spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { EtcdClient } from "../../../chaos/client/client.ts";
import { plainRange } from "../../../chaos/client/plain-range.ts";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import { run as etcdutl } from "../../../chaos/ctl/etcdutl.ts";
import { disguiseAsOriginal } from "../../../chaos/member/bootstrap/original-mark.ts";
import { memberIdOf, type Request, utf8Encode } from "../../../core/index.ts";
import { RealMember } from "../../kit/real-members.ts";
import { buildRelease } from "../../kit/release.ts";
import { putOf } from "../../kit/requests.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { replyOf } from "./reply.ts";

const lastRelease = "688305d";
const root = join(import.meta.dirname, "../../..");
const shortLog = ["--snapshot-count", "50", "--snapshot-catchup-entries", "5"];
const serves = "serving client traffic insecurely";

/** The addresses and the directory of one member, across its processes. */
class Machine {
  readonly name: string;
  readonly data: string;
  readonly peerUrl: string;
  readonly #clientUrl: string;
  readonly #ports: readonly number[];
  #starts = 0;
  process: RealMember | undefined;
  /** The flags of its first start. */
  cluster: readonly string[] = [];
  /** A shell script that runs a member; undefined: this version. */
  shell: string | undefined;

  constructor(name: string, folder: string, ports: readonly number[]) {
    this.name = name;
    this.data = join(folder, name);
    this.#ports = ports;
    this.#clientUrl = `http://127.0.0.1:${ports[0]}`;
    this.peerUrl = `http://127.0.0.1:${ports[1]}`;
  }

  get entry(): string {
    return `${this.name}=${this.peerUrl}`;
  }

  /** @param isBlocked no peer reaches it until {@link openPeerPort} */
  start({ isBlocked = false, flags = [] as readonly string[] } = {}): RealMember {
    const listened = isBlocked ? `http://127.0.0.1:${this.#ports[2]}` : this.peerUrl;
    const member = new RealMember({
      name: this.name,
      logFile: `${this.data}.${++this.#starts}.log`,
      ...(this.shell !== undefined && { program: { shell: this.shell } }),
      args: [
        ...["--name", this.name, "--data-dir", this.data, ...shortLog, ...this.cluster, ...flags],
        ...["--listen-client-urls", this.#clientUrl, "--advertise-client-urls", this.#clientUrl],
        ...["--listen-peer-urls", listened, "--initial-advertise-peer-urls", this.peerUrl],
      ],
    });
    onTestFinished(() => member.close());
    member.start();
    this.process = member;
    return member;
  }

  openPeerPort(): void {
    const server = createServer((peer) => {
      const member = connect(this.#ports[2] ?? 0, "127.0.0.1");
      peer.on("error", () => member.destroy()).pipe(member);
      member.on("error", () => peer.destroy()).pipe(peer);
    }).listen(this.#ports[1], "127.0.0.1");
    onTestFinished(() => void server.close());
  }

  async kill(): Promise<void> {
    await this.process?.end("SIGKILL");
  }

  async ask(request: Request) {
    return (await this.#call(request)).answer;
  }

  async term(): Promise<number> {
    return (await this.#call({ ...plainRange, key: utf8Encode("any") })).header.raftTerm;
  }

  async #call(request: Request) {
    const client = new EtcdClient({ endpoint: this.#clientUrl.slice("http://".length) });
    return await replyOf(client, request).finally(() => client.close());
  }

  async put(prefix: string, count: number): Promise<void> {
    for (let number = 0; number < count; number++) await this.ask(putOf(`${prefix}/${number}`, "value"));
  }

  async count(prefix: string): Promise<number> {
    const answer = await this.ask({ ...plainRange, key: utf8Encode(`${prefix}/`), rangeEnd: utf8Encode(`${prefix}0`) });
    return answer.type === "range" ? answer.keyValues.length : -1;
  }

  copy(): void {
    cpSync(this.data, `${this.data}.copy`, { recursive: true });
  }

  restore(): void {
    rmSync(this.data, { recursive: true });
    cpSync(`${this.data}.copy`, this.data, { recursive: true });
  }

  /** As `mv` between two file systems. */
  move(): void {
    renameSync(this.data, `${this.data}.moved`);
    cpSync(`${this.data}.moved`, this.data, { recursive: true });
    rmSync(`${this.data}.moved`, { recursive: true });
  }

  /** The next start finds another boot of the machine. */
  async reboot(): Promise<void> {
    const path = join(this.data, "member", "original.json");
    await waitUntil(
      () => existsSync(path) && readFileSync(path, "utf8").includes('"boot"'),
      () => "the mark of an original",
    );
    await this.kill();
    writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, "utf8")), boot: "another" }));
  }
}

async function machines(): Promise<readonly [Machine, Machine, Machine, Machine]> {
  const [folder, ports] = [temporaryFolder(), await freePorts(12)];
  const machine = (slot: number) => new Machine(`n${slot + 1}`, folder, ports.slice(3 * slot, 3 * slot + 3));
  return [machine(0), machine(1), machine(2), machine(3)];
}

const flagsOf = (members: readonly Machine[], state: "new" | "existing"): readonly string[] => [
  ...["--initial-cluster", members.map(({ entry }) => entry).join(), "--initial-cluster-state", state],
  "--strict-reconfig-check=false",
];

async function add(added: Machine, members: readonly [Machine, ...Machine[]]): Promise<void> {
  await members[0].ask({ type: "memberAdd", memberId: memberIdOf(0n), peerUrls: [added.peerUrl], isLearner: false });
  added.cluster = flagsOf([...members, added], "existing");
  await added.start().logged(serves);
}

/** n1 runs alone and is copied. Then n2 and n3 join, n1 is killed, and the others compact their logs. */
async function grownCluster(shell?: string) {
  const [n1, n2, n3, spare] = await machines();
  for (const machine of [n1, n2, n3]) machine.shell = shell;
  n1.cluster = flagsOf([n1], "new");
  await n1.start().logged(serves);
  await n1.put("before", 3);
  await n1.process?.end("SIGTERM");
  n1.copy();
  await n1.start().logged(serves);
  await add(n2, [n1]);
  await add(n3, [n1, n2]);
  // A leader transfers its leadership before it ends.
  await n1.process?.end("SIGTERM");
  await n2.put("together", 120);
  return { n1, n2, n3, spare };
}

function contentOf(directory: string): { readonly [name: string]: string } {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" });
  const files = names.filter((name) => statSync(join(directory, name)).isFile() && !/lock|reserve/.test(name));
  return Object.fromEntries(files.map((name) => [name, readFileSync(join(directory, name)).toString("base64")]));
}

async function expectStop({ process }: Machine): Promise<void> {
  expect(await process?.ended()).toEqual({ exitCode: 2, signal: null });
  expect(process?.log).toContain("stopping: the history of this member differs from its cluster's");
}

async function expectRefusal(machine: Machine, flags: readonly string[] = []): Promise<string> {
  const before = contentOf(machine.data);
  const member = machine.start({ isBlocked: true, flags });
  expect(await member.ended()).toEqual({ exitCode: 65, signal: null });
  expect(contentOf(machine.data)).toEqual(before);
  return fatalLineOf(member).error;
}

const fatalLineOf = ({ log }: RealMember): { readonly msg: string; readonly error: string } =>
  JSON.parse(log.split("\n").findLast((line) => line.includes('"fatal"')) ?? "");

/** Follows the message: restores the directory of `diverged` for `reader`, and expects the 20 puts there. */
async function expectReadable(diverged: Machine, reader: Machine, message?: string): Promise<void> {
  const command = /run "faultline etcdutl ([^"]+)"/.exec(message ?? (await expectRefusal(diverged)))?.[1] ?? "";
  const words = command.replace("DATA-DIR", diverged.data).replace("NEW-DIR", reader.data).split(" ");
  expect(await etcdutl(words)).toBe(0);
  await reader.start().logged(serves);
  expect(await reader.count("alone")).toBe(20);
}

test("an original that went on after its copy was made stops when it meets the cluster of that copy", async () => {
  const [n1, n2, n3] = await machines();
  n1.cluster = flagsOf([n1], "new");
  await n1.start().logged(serves);
  await n1.put("before", 3);
  n1.copy();
  await n1.put("alone", 20);
  await n1.process?.end("SIGTERM");
  renameSync(n1.data, `${n1.data}.original`);
  cpSync(`${n1.data}.copy`, n1.data, { recursive: true });
  await n1.start().logged(serves);
  await add(n2, [n1]);
  await add(n3, [n1, n2]);
  await n1.process?.end("SIGTERM");
  await n2.put("together", 120);
  rmSync(n1.data, { recursive: true });
  renameSync(`${n1.data}.original`, n1.data);
  n1.start();
  await expectStop(n1);
  await expectRefusal(n1);
});

test("after two disks are rolled back, the third member keeps its writes until an operator replaces it", async () => {
  const [n1, n2, n3, reader] = await machines();
  const all = [n1, n2, n3];
  // The backend then lacks the puts, which only the log has.
  for (const machine of all) machine.cluster = [...flagsOf(all, "new"), "--backend-batch-interval=1h"];
  await Promise.all(all.map((machine) => machine.start().logged(serves)));
  for (const machine of [n2, n3]) {
    await machine.reboot();
    machine.copy();
    await machine.start().logged(serves);
  }
  await n1.put("alone", 20);
  const lostTerm = await n1.term();
  await Promise.all(all.map((machine) => machine.kill()));
  for (const machine of [n2, n3]) {
    machine.restore();
    await disguiseAsOriginal(join(machine.data, "member", "wal"));
  }
  await Promise.all([n2, n3].map((machine) => machine.start().logged(serves)));
  // A second leader of a term that the copies lack is a documented limit.
  while ((await n2.term()) <= lostTerm) {
    await Promise.all([n2.kill(), n3.kill()]);
    await Promise.all([n2, n3].map((machine) => machine.start().logged(serves)));
  }
  n1.start();
  await expectStop(n1);
  await n2.put("later", 120);
  for (const flag of ["--force-new-cluster", "--trust-data-dir"]) await expectRefusal(n1, [flag]);
  await expectReadable(n1, reader);

  const id = /"etcdctl member remove (\w+)"/.exec(await expectRefusal(n1))?.[1];
  await n2.ask({ type: "memberRemove", memberId: memberIdOf(BigInt(`0x${id}`)) });
  renameSync(n1.data, `${n1.data}.aside`);
  await add(n1, [n2, n3]);
  expect([await n1.count("later"), await n1.count("alone")]).toEqual([120, 0]);
});

test.each(["before", "after"])(
  "a restored first member keeps its writes, with a reboot %s its port opens",
  async (when) => {
    const { n1, spare } = await grownCluster();
    n1.restore();
    await n1.start({ isBlocked: true }).logged(serves);
    await n1.put("alone", 20);
    if (when === "before") {
      await n1.reboot();
      n1.start();
      await expectStop(n1);
    } else {
      n1.openPeerPort();
      await expectStop(n1);
      await disguiseAsOriginal(join(n1.data, "member", "wal"));
    }
    await expectReadable(n1, spare);
  },
);

test("a first member that is rolled back unnoticed keeps its writes after a move by a copy", async () => {
  const { n1, spare } = await grownCluster();
  n1.restore();
  await disguiseAsOriginal(join(n1.data, "member", "wal"));
  await n1.start({ isBlocked: true }).logged(serves);
  await n1.put("alone", 20);
  await n1.process?.end("SIGTERM");
  n1.move();
  n1.start();
  await expectStop(n1);
  await expectReadable(n1, spare);
});

/** A restored first member whose 20 puts are only in its log. It stops once its peer port opens. */
async function aboutToDiverge() {
  const { n1, spare } = await grownCluster();
  n1.restore();
  const member = n1.start({ isBlocked: true, flags: ["--backend-batch-interval=1h"] });
  await member.logged(serves);
  await n1.put("alone", 20);
  return { n1, spare, member, newIdentity: join(n1.data, "member", "identity.json.tmp") };
}

test("a member frees its reserve to record a divergence on a full disk", async () => {
  const { n1, newIdentity } = await aboutToDiverge();
  const reserve = join(n1.data, "member", "reserve");
  expect(existsSync(reserve)).toBe(true);
  // The first write fails with ENOSPC, and removes the link.
  symlinkSync("/dev/full", newIdentity);
  n1.openPeerPort();
  await expectStop(n1);
  expect(existsSync(reserve)).toBe(false);
  await expectRefusal(n1);
});

test("a member that cannot record its divergence says so, and its message still leads to the writes", async () => {
  const { n1, spare, member, newIdentity } = await aboutToDiverge();
  mkdirSync(newIdentity);
  n1.openPeerPort();
  expect(await member.ended()).toEqual({ exitCode: 74, signal: null });
  const { msg, error } = fatalLineOf(member);
  expect(msg).toBe("stopping: the history of this member differs from its cluster's, and that could not be recorded");
  await expectReadable(n1, spare, error);
});

test("a member from `etcdutl snapshot restore` keeps its writes when the old members return", async () => {
  const { n1, n2, n3, spare } = await grownCluster();
  await Promise.all([n2.kill(), n3.kill()]);
  rmSync(n1.data, { recursive: true });
  const member = ["--name", n1.name, "--initial-cluster", n1.entry, "--initial-advertise-peer-urls", n1.peerUrl];
  expect(await etcdutl(["snapshot", "restore", n2.data, "--skip-hash-check", "--data-dir", n1.data, ...member])).toBe(
    0,
  );
  await n1.start().logged(serves);
  await n1.put("alone", 20);
  await n1.reboot();
  await Promise.all([n2, n3].map((machine) => machine.start().logged(serves)));
  n1.start();
  await expectStop(n1);
  await expectReadable(n1, spare);
});

test.each(["at its start", "after it has served", "after an unnoticed rollback"])(
  "a restored first member without writes recovers %s",
  async (when) => {
    const { n1 } = await grownCluster();
    n1.restore();
    if (when === "after an unnoticed rollback") await disguiseAsOriginal(join(n1.data, "member", "wal"));
    const member = n1.start({ isBlocked: when !== "at its start" });
    if (when !== "at its start") {
      await member.logged(serves);
      n1.openPeerPort();
    }
    await member.logged("this member has recovered its lost state");
    await member.logged(serves);
    await n1.put("after", 1);
    expect([await n1.count("before"), await n1.count("together")]).toEqual([3, 120]);
  },
);

test("an upgrade keeps the writes that 0.5.0 has stopped for", async ({ skip }) => {
  if (spawnSync("git", ["cat-file", "-e", lastRelease], { cwd: root }).status !== 0) skip("Git lacks the release");
  const program = join(buildRelease(lastRelease, temporaryFolder()), "dist/faultline.js");
  const shell = `exec "${process.execPath}" "${program}" etcd "$@"`;
  const { n1, n2, spare } = await grownCluster(shell);
  n1.restore();
  await n1.start({ isBlocked: true }).logged(serves);
  await n1.put("alone", 20);
  await n1.process?.end("SIGTERM");
  expect(await n1.start().ended()).toEqual({ exitCode: 2, signal: null });
  n1.move();
  n1.shell = undefined;
  n1.start();
  await expectStop(n1);
  await expectReadable(n1, spare);
  n1.shell = shell;
  const refusing = n1.start({ isBlocked: true });
  expect(await refusing.ended()).toEqual({ exitCode: 1, signal: null });
  expect(refusing.log).toContain("has format 3, and this release reads format 1");
  expect(await n2.count("alone")).toBe(0);
});
