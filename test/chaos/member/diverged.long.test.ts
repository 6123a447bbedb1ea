/*
 * A real member that may hold the only copy of acknowledged writes stops, refuses each later start, and keeps those writes.
 * The tests follow the two remedies of its message.
 */

import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { run as etcdutl } from "../../../chaos/ctl/etcdutl.ts";
import { disguiseAsOriginal } from "../../../chaos/member/bootstrap/original-mark.ts";
import { memberIdOf } from "../../../core/index.ts";
import { buildRelease } from "../../kit/release.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import {
  expectReadable,
  expectRefusal,
  expectStop,
  fatalLineOf,
  flagsOf,
  type Machine,
  machines,
  serves,
} from "./machines.ts";

const lastRelease = "688305d";
const root = join(import.meta.dirname, "../../..");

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
  await Promise.all(all.map((machine) => machine.kill()));
  for (const machine of [n2, n3]) await machine.rollBack({ isRebooted: true });
  await Promise.all([n2, n3].map((machine) => machine.start().logged(serves)));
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
      await n1.openPeerPort();
      await expectStop(n1);
      await disguiseAsOriginal(join(n1.data, "member", "wal"));
    }
    await expectReadable(n1, spare);
  },
);

test("a first member that is rolled back unnoticed keeps its writes after a move by a copy", async () => {
  const { n1, spare } = await grownCluster();
  await n1.rollBack({ isRebooted: true });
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
    if (when === "after an unnoticed rollback") await n1.rollBack({ isRebooted: true });
    else n1.restore();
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
