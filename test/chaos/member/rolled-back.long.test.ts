/*
 * n2 is down while n1 and n3 acknowledge writes. Both are killed, and the volume of n3 is rolled back to before those
 * writes. No member remembers what n3 has acknowledged.
 */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { expectReadable, expectStop, fatalLineOf, flagsOf, type Machine, machines, serves } from "./machines.ts";

const serving = (...all: readonly Machine[]) => Promise.all(all.map((machine) => machine.start().logged(serves)));

async function afterWrites() {
  const [n1, n2, n3, reader] = await machines();
  const all = [n1, n2, n3];
  for (const machine of all) machine.cluster = flagsOf(all, "new");
  await serving(...all);
  await n3.reboot();
  await serving(n3);
  // The writes then need an election, which the rollback erases too.
  for (const other of [n1, n3])
    if (await other.leads()) await other.ask({ type: "moveLeader", targetId: await n2.id() });
  await n3.put("before", 3);
  await n3.copyWhilePaused();
  await n2.kill();
  await n1.put("alone", 20);
  await Promise.all([n1.kill(), n3.kill()]);
  return { n1, n2, n3, reader };
}

test("two intact members of three restart alone", async () => {
  const { n2, n3 } = await afterWrites();
  await serving(n2, n3);
  expect(await n2.count("alone")).toBe(20);
});

test("within one boot, the member notices the rollback, and waits for the holder of the writes", async () => {
  const { n1, n2, n3 } = await afterWrites();
  await n3.rollBack({ isRebooted: false });
  n2.start();
  const member = n3.start();
  await member.logged("the data directory was rolled back");
  await member.logged("until it has heard from n1");
  await serving(n1);
  for (const machine of [n1, n2, n3]) expect(await machine.count("alone")).toBe(20);
});

test("after a reboot, the writes survive if their holder answers, although it campaigns last", async () => {
  const { n1, n2, n3 } = await afterWrites();
  await n3.rollBack({ isRebooted: true });
  await n1
    .start({ flags: ["--election-timeout=6000", "--initial-election-tick-advance=false"] })
    .logged("starting an etcd server");
  await serving(n2, n3);
  for (const machine of [n1, n2, n3]) expect(await machine.count("alone")).toBe(20);
  expect(n3.process?.log).not.toContain("was rolled back");
});

test("after a reboot without the holder, the others continue, and the holder keeps its writes and refuses", async () => {
  const { n1, n2, n3, reader } = await afterWrites();
  await n3.rollBack({ isRebooted: true });
  await serving(n2, n3);
  await n2.put("other", 30);
  const holder = n1.start();
  await expectStop(n1);
  expect(holder.log).not.toContain(serves);
  expect(fatalLineOf(holder).error).toContain(
    "the other members have elected a leader without the entries of this one",
  );
  await n3.put("later", 1);
  expect([await n2.count("other"), await n3.count("other"), await n2.count("alone")]).toEqual([30, 30, 0]);
  await expectReadable(n1, reader);
});

test("a rollback to an image from before the directory had an id is noticed", async () => {
  const [n1] = await machines();
  n1.cluster = flagsOf([n1], "new");
  await serving(n1);
  await n1.kill();
  const path = join(n1.data, "member", "identity.json");
  const old = JSON.stringify({ ...JSON.parse(readFileSync(path, "utf8")), directoryId: undefined });
  writeFileSync(path, old);
  await serving(n1);
  expect(n1.process?.log).not.toContain("was rolled back");
  await n1.kill();
  writeFileSync(path, old);
  await n1.start().logged("the data directory was rolled back");
});

test("a copy that is tried out as a new cluster does not put its original in doubt", async () => {
  const { n2, n3, reader } = await afterWrites();
  cpSync(n3.data, reader.data, { recursive: true });
  await reader.start({ flags: ["--name=n3", "--force-new-cluster"] }).logged(serves);
  await serving(n2, n3);
  expect(await n2.count("alone")).toBe(20);
});
