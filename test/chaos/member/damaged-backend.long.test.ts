/*
 * Real members with damage in their backends.
 */
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { EtcdClient } from "../../../chaos/client/client.ts";
import { plainRange } from "../../../chaos/client/plain-range.ts";
import { run as etcdutl } from "../../../chaos/ctl/etcdutl.ts";
import { type Answer, utf8Decode, utf8Encode } from "../../../core/index.ts";
import { printedBy } from "../../kit/printed.ts";
import { etcdctl, RealMember, startCluster, whyNoEtcdctl } from "../../kit/real-members.ts";
import { putOf } from "../../kit/requests.ts";
import { replyOf } from "./reply.ts";

const serves = "serving client traffic insecurely";
const repaired = "replaced the damaged backend";

class Machine {
  readonly member: RealMember;
  readonly data: string;
  readonly endpoint: string;
  readonly client: EtcdClient;

  constructor(member: RealMember, data: string, port: number | undefined) {
    this.member = member;
    this.data = data;
    this.endpoint = `127.0.0.1:${port}`;
    this.client = new EtcdClient({ endpoint: this.endpoint });
    onTestFinished(() => this.client.close());
  }

  get snap(): string {
    return join(this.data, "member", "snap");
  }

  /** Overwrites each occurrence of the text in the current backend. */
  damage(from: string, to: string): void {
    const path = join(this.snap, readdirSync(this.snap).find((name) => /^db-\d+$/.test(name)) ?? "", "data.mdb");
    const before = readFileSync(path, "latin1");
    expect(before).toContain(from);
    writeFileSync(path, before.replaceAll(from, to), { encoding: "latin1", flag: "r+" });
  }

  /** A linearizable read. */
  async get(key: string): Promise<string> {
    const { answer } = await replyOf(this.client, { ...plainRange, key: utf8Encode(key) });
    return answer.type === "range" ? utf8Decode(answer.keyValues[0]?.value ?? new Uint8Array()) : "";
  }

  async restart(): Promise<void> {
    const starts = this.member.log.split(serves).length;
    this.member.start();
    await this.member.logged(serves, starts);
  }
}

/** Each member has applied `account` and `other`. The log is short, so that it cannot replace a backend. */
async function machinesOf(size: number): Promise<[Machine, Machine, Machine]> {
  const cluster = await startCluster(size, ["--snapshot-count", "5", "--snapshot-catchup-entries", "10"]);
  onTestFinished(() => cluster.close());
  await cluster.ready();
  const machines = cluster.members.map(
    (member, position) => new Machine(member, join(cluster.directory, member.name), cluster.clientPorts[position]),
  );
  await replyOf(machines[0]?.client, putOf("account", "balance=1000"));
  for (let count = 0; count < 20; count++) await replyOf(machines[0]?.client, putOf("other", "amount=50"));
  for (const machine of machines) await machine.get("other");
  return machines as [Machine, Machine, Machine];
}

async function expectAgreement(machines: readonly Machine[]): Promise<void> {
  const { revision } = (await replyOf(machines[0]?.client, putOf("later", "x"))).header;
  const states: Answer[] = [];
  for (const machine of machines) {
    expect([await machine.get("account"), await machine.get("other")]).toEqual(["balance=1000", "amount=50"]);
    states.push((await replyOf(machine.client, { type: "hashKv", revision })).answer);
  }
  expect(states).toEqual(states.map(() => states.at(0)));
}

test("a stopped member with any kind of damage gets an intact backend, and keeps the damaged one", async () => {
  const machines = await machinesOf(3);
  const [, , third] = machines;
  const damages = [
    ["balance=1000", "balance=9000"],
    ['"peerURLs"', '"peerURLr"'],
    ["consistent_index", "consistent_indey"],
    // The start of an LMDB file.
    ["\xde\xc0\xef\xbe", "\0\0\0\0"],
  ] as const;
  for (const [position, [from, to]] of damages.entries()) {
    await third.member.end("SIGTERM");
    third.damage(from, to);
    await third.restart();
    await third.member.logged(repaired, position + 1);
    await expectAgreement(machines);
    expect(readFileSync(join(third.snap, `db-${position + 1}.damaged`, "data.mdb"), "latin1")).toContain(to);
  }
  expect(third.member.log).not.toContain("lost state");
});

test("a running leader neither serves a damaged value nor puts it into a backup", async ({ skip }) => {
  skip(whyNoEtcdctl() !== undefined, whyNoEtcdctl());
  const machines = await machinesOf(3);
  const [first] = machines;
  const { header, answer } = await replyOf(first.client, { type: "status" });
  if (answer.type !== "status") throw new Error("expected a status");
  if (answer.leaderId !== header.memberId) {
    const all = machines.map(({ endpoint }) => endpoint).join();
    expect((await etcdctl(all, ["move-leader", header.memberId.toString(16)])).exitCode).toBe(0);
  }
  first.damage("balance=1000", "balance=9000");
  expect(await first.get("account")).toBe("balance=1000");
  expect(first.member.log).toContain("restarting: the backend is damaged");

  first.damage("balance=1000", "balance=9000");
  const backup = join(first.data, "..", "backup.db");
  expect((await etcdctl(first.endpoint, ["snapshot", "save", backup])).exitCode).not.toBe(0);
  expect(existsSync(backup)).toBe(false);
  await first.member.logged(repaired, 2);
  await expectAgreement(machines);
});

test("two damaged members get the backend of the third, and keep a write that it lacks", async () => {
  const machines = await machinesOf(3);
  const [first, second, third] = machines;
  await third.member.end("SIGTERM");
  await replyOf(first.client, putOf("acknowledged", "yes"));
  for (const { member } of [first, second]) await member.end("SIGKILL");
  first.damage("balance=1000", "balance=9000");
  second.damage("amount=50", "amount=51");
  await Promise.all(machines.map((machine) => machine.restart()));
  for (const machine of machines) expect(await machine.get("acknowledged")).toBe("yes");
  await expectAgreement(machines);
});

test("a member that no other can help names the cause and the remedy, and ends when it is asked to", async () => {
  const [first, second, third] = await machinesOf(3);
  for (const { member } of [second, third]) await member.end("SIGKILL");
  first.damage("balance=1000", "balance=9000");
  await first.client.call({ ...plainRange, key: utf8Encode("account"), serializable: true }, { timeoutMs: 60_000 })
    .result;
  await first.member.logged(/no member has sent an intact copy.*checksum is wrong; start a member that is intact/);
  expect((await first.member.end("SIGTERM")).signal).toBe("SIGTERM");
  expect(readdirSync(first.snap)).toEqual(["db-1"]);
});

test("a damaged sole member refuses, each tool fails, and nothing is lost", async () => {
  const [sole] = await machinesOf(1);
  await sole.member.end("SIGTERM");
  sole.damage("balance=1000", "balance=9000");
  const finding = /data\.mdb: record \w+ of bucket \\?"key\\?" is damaged: its checksum is wrong/;
  sole.member.start();
  expect(await sole.member.ended()).toEqual({ exitCode: 1, signal: null });
  expect(sole.member.log).toMatch(new RegExp(`${finding.source}; no other member can send an intact copy; move the`));
  const target = join(sole.data, "..", "new");
  for (const args of [
    ["snapshot", "restore", sole.data, "--skip-hash-check", "--data-dir", target],
    ["snapshot", "status", sole.data],
    ["hashkv", sole.data],
    ["inspect", "keys", sole.data],
    ["defrag", "--data-dir", sole.data],
  ]) {
    const { code, stderr } = await printedBy(() => etcdutl(args));
    expect({ args, failed: code !== 0, stderr }).toEqual({
      args,
      failed: true,
      stderr: expect.stringMatching(finding),
    });
  }
  sole.damage("balance=9000", "balance=1000");
  await sole.restart();
  await expectAgreement([sole]);
});

test("a sole member that once had peers refuses a damaged page, and does not wait for them", async () => {
  const [first, second] = await machinesOf(2);
  for (const { member } of [first, second]) await member.end("SIGKILL");
  const { name, args, logFile } = first.member;
  const forced = new RealMember({ name, args: [...args, "--force-new-cluster"], logFile: `${logFile}.forced` });
  onTestFinished(async () => void (await forced.end("SIGKILL")));
  forced.start();
  await forced.logged(serves);
  await forced.end("SIGTERM");
  const path = join(first.snap, "db-1", "data.mdb");
  const file = readFileSync(path);
  const pageBytes = file.readUInt32LE(48);
  // Each page begins with its number.
  for (let at = 0; at < file.length; at += pageBytes)
    if (file.subarray(at, at + pageBytes).includes("balance=1000")) file.writeUInt32LE(0, at);
  writeFileSync(path, file);
  second.member.start();
  first.member.start();
  expect(await first.member.ended()).toEqual({ exitCode: 1, signal: null });
  expect(first.member.log).toMatch(/page 0 in the place of page \d+; no other member can send an intact copy/);
});

test("a repair waits for disk space", async ({ skip }) => {
  const [first] = await machinesOf(2);
  await first.member.end("SIGTERM");
  const saved = join(first.data, "..", "saved");
  cpSync(first.snap, saved, { recursive: true });
  skip(
    spawnSync("mount", ["-t", "tmpfs", "-o", "size=4m", "tmpfs", first.snap]).status !== 0,
    "nothing can be mounted here",
  );
  onTestFinished(() => void spawnSync("umount", ["--lazy", first.snap]));
  cpSync(saved, first.snap, { recursive: true });
  first.damage("balance=1000", "balance=9000");
  const ballast = join(first.snap, "ballast");
  expect(() => writeFileSync(ballast, new Uint8Array(4 * 1024 * 1024))).toThrow("ENOSPC");
  const restarted = first.restart();
  await first.member.logged(/waiting for disk space.*the repair needs about \d+ free bytes/);
  rmSync(ballast);
  await restarted;
  expect(await first.get("account")).toBe("balance=1000");
});
