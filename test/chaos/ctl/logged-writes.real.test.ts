/*
 * Acknowledged writes that only the log of a killed member has: no tool and no start loses them without saying so.
 */
import { existsSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { run as etcdutl } from "../../../chaos/ctl/etcdutl.ts";
import { backup } from "../../../chaos/ctl/v2/backup.ts";
import { callGateway } from "../../kit/gateway.ts";
import { printedBy } from "../../kit/printed.ts";
import { startCluster } from "../../kit/real-members.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

const keys = Array.from({ length: 6 }, (_none, number) => `key-${number}`);
const utl = (line: string) => printedBy(() => etcdutl(line.split(" ")));

/** The keys fill several segments, and are in no backend. The first member is killed. */
async function killedAfterWrites(size: number, flags: readonly string[] = []) {
  const cluster = await startCluster(size, ["--backend-batch-interval=1h", "--wal-segment-bytes=65536", ...flags]);
  onTestFinished(() => cluster.close());
  await cluster.ready();
  const [member] = cluster.members;
  if (member === undefined) throw new Error("a cluster has members");
  const endpoint = `127.0.0.1:${cluster.clientPorts[0]}`;
  for (const key of keys) {
    await callGateway(endpoint, "kv/put", { key: btoa(key), value: btoa("v".repeat(30_000)) });
  }
  await member.end("SIGKILL");
  const data = join(cluster.directory, "m1");
  const target = join(cluster.directory, "restored");
  return {
    member,
    endpoint,
    data,
    target,
    restore: (more = "") => utl(`snapshot restore ${data} --skip-hash-check --data-dir ${target} ${more}`.trim()),
    restoredKeys: async () => (await utl(`inspect keys ${target}`)).stdout.match(/key-\d/g) ?? [],
  };
}

function removeNewestSegment(wal: string): void {
  const names = readdirSync(wal).sort();
  expect(names.length).toBeGreaterThan(1);
  rmSync(join(wal, names.at(-1) ?? ""));
}

test("a restore of the data directory has them, and asks for a log that is elsewhere", async () => {
  const walHome = temporaryFolder();
  const { data, target, restore, restoredKeys } = await killedAfterWrites(1, [`--wal-dir=${walHome}`]);
  const refused = await restore();
  expect([refused.code, existsSync(target)]).toEqual([1, false]);
  expect(refused.stderr).toMatch(/contains no log; .* --source-wal-dir.* --apply-log=false/);
  expect(await restore(`--source-wal-dir ${walHome}`)).toMatchObject({ code: 0 });
  expect(await restoredKeys()).toEqual(keys);

  const wrongLog = { dataDir: data, walDir: join(target, "member"), backupDir: join(temporaryFolder(), "backup") };
  await expect(backup(wrongLog)).rejects.toThrow("the write-ahead log belongs to member");
});

test("a sole member that has lost its newest segment refuses to start, and its remedy works", async () => {
  const { member, data, target, restore, restoredKeys } = await killedAfterWrites(1);
  expect(await restore()).toMatchObject({ code: 0 });
  expect(await restoredKeys()).toEqual(keys);
  rmSync(target, { recursive: true });

  removeNewestSegment(join(data, "member", "wal"));
  member.start();
  expect(await member.ended()).toEqual({ exitCode: 1, signal: null });
  expect(member.log).toMatch(/log segment with sequence \w+ is missing: .* --apply-log=false/);
  expect(await restore()).toMatchObject({ code: 1, stderr: expect.stringContaining("is missing") });
  await expect(backup({ dataDir: data, backupDir: target })).rejects.toThrow("is missing");
  expect(await restore("--apply-log=false")).toMatchObject({ code: 0 });
  expect(await restoredKeys()).toEqual([]);
});

test("a member of three that has lost its newest segment gets the writes from the others", async () => {
  const { member, endpoint, data } = await killedAfterWrites(3);
  removeNewestSegment(join(data, "member", "wal"));
  member.start();
  await member.logged("says that it follows");
  await member.logged("this member has recovered its lost state");
  await member.logged("ready to serve client requests", 2);
  const all = { key: btoa("key-"), range_end: btoa("key."), keys_only: true, serializable: true };
  expect((await callGateway(endpoint, "kv/range", all)).kvs?.map(({ key }) => atob(key))).toEqual(keys);
});
