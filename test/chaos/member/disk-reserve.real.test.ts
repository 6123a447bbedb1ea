/*
 * A real member on a full or failing disk: simulated by fault points, and on a small disk where one can be mounted.
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import { type CallResult, EtcdClient } from "../../../chaos/client/client.ts";
import { plainRange } from "../../../chaos/client/plain-range.ts";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import { memberIdOf, type Request, utf8Encode } from "../../../core/index.ts";
import { RealMember } from "../../kit/real-members.ts";
import { putOf } from "../../kit/requests.ts";
import { waitMsMax, waitUntil } from "../../kit/wait-until.ts";

const smallDiskBytes = 24 * 1024 * 1024;

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), "faultline-room-"));
  closers.push(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

interface Alone {
  readonly member: RealMember;
  readonly client: EtcdClient;
  readonly points: string;
}

async function startAlone(dataDirectory: string, args: readonly string[] = []): Promise<Alone> {
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const directory = temporary();
  const points = join(directory, "points");
  const [clientUrl, peerUrl] = [`http://127.0.0.1:${clientPort}`, `http://127.0.0.1:${peerPort}`];
  const member = new RealMember({
    name: "m1",
    logFile: join(directory, "log"),
    environment: { FAULTLINE_FAULT_POINTS: points },
    args: [
      ...["--name", "m1", "--data-dir", dataDirectory, "--initial-cluster", `m1=${peerUrl}`],
      ...["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
      ...["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl],
      // A commit follows each write at once, so no further write passes before the member notices a full disk.
      ...["--backend-batch-limit", "1"],
      ...args,
    ],
  });
  closers.push(() => member.close());
  member.start();
  await member.logged("serving client traffic insecurely");
  const client = new EtcdClient({ endpoint: `127.0.0.1:${clientPort}` });
  closers.push(() => client.close());
  return { member, client, points };
}

const get = (key: string): Request => ({
  ...plainRange,
  key: utf8Encode(key),
});
const remove = (key: string): Request => ({
  type: "deleteRange",
  key: utf8Encode(key),
  rangeEnd: undefined,
  prevKv: false,
});
const alarm = (action: "get" | "deactivate", id: bigint): Request => ({
  type: "alarm",
  action,
  memberId: memberIdOf(id),
  alarm: "noSpace",
});

const call = (client: EtcdClient, request: Request): Promise<CallResult> =>
  client.call(request, { timeoutMs: waitMsMax }).result;
const isAnswered = (result: CallResult): boolean => result.type === "reply";
const isNoSpace = (result: CallResult): boolean =>
  result.type === "status" &&
  result.code === "RESOURCE_EXHAUSTED" &&
  result.text === "etcdserver: mvcc: database space exceeded";

async function alarmed(client: EtcdClient): Promise<readonly bigint[]> {
  const result = await call(client, alarm("get", 0n));
  if (result.type !== "reply" || result.reply.answer.type !== "alarm") throw new Error(JSON.stringify(result));
  return result.reply.answer.alarms.map(({ memberId }) => memberId);
}

/** Fills the disk, checks what still works, frees space, and writes again. */
async function fillAndRecover(alone: Alone, disk: { fill(): void; makeRoom(): void }): Promise<void> {
  const { client, member } = alone;
  for (let number = 0; number < 20; number++)
    expect(isAnswered(await call(client, putOf(`k${number}`, "v")))).toBe(true);
  disk.fill();
  // The log has allocated the space for one such write. The backend has no free pages for it, so its commit fails.
  await waitUntil(async () => isNoSpace(await call(client, putOf("more", "x".repeat(300_000)))), "a write is refused");
  await waitUntil(async () => (await alarmed(client)).length === 1, "the alarm is raised");
  expect(member.log).toContain("the disk has no room left: writes that need any are refused");
  expect(isNoSpace(await call(client, putOf("k1", "w")))).toBe(true);
  expect(isAnswered(await call(client, get("k1")))).toBe(true);
  expect(isAnswered(await call(client, remove("k2")))).toBe(true);
  expect(isAnswered(await call(client, { type: "compact", revision: 10, physical: false }))).toBe(true);
  // Writes that exist only in the log survive.
  await member.end("SIGKILL");
  member.start();
  await member.logged("serving client traffic insecurely", 2);
  expect(isNoSpace(await call(client, putOf("k1", "w")))).toBe(true);
  const gone = await call(client, get("k2"));
  expect(gone.type === "reply" && gone.reply.answer.type === "range" && gone.reply.answer.count).toBe(0);
  disk.makeRoom();
  await member.logged("the disk has room again");
  expect(isNoSpace(await call(client, putOf("k1", "w")))).toBe(true);
  for (const id of await alarmed(client)) await call(client, alarm("deactivate", id));
  expect(isAnswered(await call(client, putOf("k1", "w")))).toBe(true);
  expect(await alarmed(client)).toEqual([]);
}

describe("a full disk", () => {
  test("raises the alarm that stops writes, and keeps all data over a restart, until space is free and the alarm is disarmed", async () => {
    const alone = await startAlone(join(temporary(), "data"));
    await fillAndRecover(alone, {
      fill: () => writeFileSync(alone.points, "no-room"),
      makeRoom: () => rmSync(alone.points),
    });
  });

  const why = whyNoSmallDisk();
  const onSmallDisk = (name: string, body: (directory: string) => Promise<void>): void =>
    test.skipIf(why !== undefined)(`${name}${why === undefined ? "" : ` (skipped: ${why})`}`, () => {
      const directory = temporary();
      mountSmallDisk(directory);
      closers.push(() => spawnSync("umount", [directory]));
      return body(directory);
    });

  onSmallDisk("the same on a small disk that is really full, where the log's lines stay whole", async (directory) => {
    const alone = await startAlone(join(directory, "data"), ["--snapshot-count", "50"]);
    await fillAndRecover(alone, { fill: () => fill(directory), makeRoom: () => rmSync(join(directory, "filler")) });
    // LMDB prints its own text for a failed commit, without a line end. The text depends on the page that failed.
    const lines = alone.member.log.split("\n").filter((line) => line.includes("{"));
    for (const line of lines) expect(JSON.parse(line)).toHaveProperty("msg");
  });

  onSmallDisk("stops no member that restarts while another program takes all space that becomes free", async (disk) => {
    const { member, client } = await startAlone(join(disk, "data"));
    await call(client, putOf("k", "v"));
    const restart = async (): Promise<void> => {
      await member.end("SIGKILL");
      fill(disk);
      member.start();
    };
    await restart();
    await member.logged("serving client traffic insecurely", 2);
    // Each of these deletions makes the log grow.
    const removeLarge = () => call(client, remove("x".repeat(20_000)));
    for (let round = 0; round < 5; round++) {
      fill(disk);
      expect(isAnswered(await removeLarge())).toBe(true);
    }

    // Without a reserve, the start and the log wait.
    rmSync(join(disk, "data", "member", "reserve"));
    fill(disk);
    const waiting = removeLarge();
    await member.logged("waiting for disk space");
    truncateSync(join(disk, "filler"), statSync(join(disk, "filler")).size - 100_000);
    expect(isAnswered(await waiting)).toBe(true);
    await restart();
    await member.logged("waiting for disk space", 2);
    rmSync(join(disk, "filler"));
    await member.logged("serving client traffic insecurely", 3);
    expect(isAnswered(await call(client, get("k")))).toBe(true);
  });
});

describe("a failing sync", () => {
  test("stops the member with exit code 74 and a reason; after a restart it has all acknowledged writes", async () => {
    const { member, client, points } = await startAlone(join(temporary(), "data"));
    for (let number = 0; number < 20; number++)
      expect(isAnswered(await call(client, putOf(`k${number}`, "v")))).toBe(true);
    writeFileSync(points, "fail-sync-once");
    expect(isAnswered(await call(client, putOf("lost", "v")))).toBe(false);
    expect(await member.ended()).toEqual({ exitCode: 74, signal: null });
    expect(member.log).toContain("stopping: the disk failed");
    expect(member.log).toContain("fdatasync (a fault point); check the disk, then start the member again");
    expect(readFileSync(points, "utf8")).toBe("");
    member.start();
    await member.logged("serving client traffic insecurely", 2);
    for (let number = 0; number < 20; number++) {
      const result = await call(client, get(`k${number}`));
      expect(result.type === "reply" && result.reply.answer.type === "range" && result.reply.answer.count).toBe(1);
    }
  });
});

/** Takes all free space. The member may take some meanwhile, so the size is not computed beforehand. */
function fill(directory: string): void {
  const write = () => writeFileSync(join(directory, "filler"), new Uint8Array(smallDiskBytes), { flag: "a" });
  expect(write).toThrow("ENOSPC");
}

/**
 * Mounts a small disk in memory at the directory.
 *
 * @returns whether this succeeded
 */
function mountSmallDisk(directory: string): boolean {
  return spawnSync("mount", ["-t", "tmpfs", "-o", `size=${smallDiskBytes}`, "tmpfs", directory]).status === 0;
}

function whyNoSmallDisk(): string | undefined {
  const directory = mkdtempSync(join(tmpdir(), "faultline-small-"));
  const isMounted = mountSmallDisk(directory);
  if (isMounted) spawnSync("umount", [directory]);
  rmSync(directory, { recursive: true, force: true });
  return isMounted ? undefined : "nothing can be mounted here";
}
