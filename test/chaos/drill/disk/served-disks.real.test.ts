import { closeSync, constants, existsSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { mkdir, open, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { programNamed } from "../../../../chaos/cluster/programs.ts";
import { mountFuse } from "../../../../chaos/drill/disk/fuse/mount.ts";
import { ServedDisks } from "../../../../chaos/drill/disk/served-disks.ts";
import { rewriteDoubtful } from "../../../../chaos/member/disk.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { whyNoFuse } from "./why.ts";

describe.skipIf(whyNoFuse !== undefined)(`a served disk ${whyNoFuse ?? ""}`, () => {
  let disks: ServedDisks;
  let data: string;
  const random = new SimRandom(1);
  beforeEach(async () => {
    disks = await ServedDisks.open(["n1"], "posix");
    data = await disks.create("n1");
    await disks.access("n1", () => mkdir(data));
    await disks.beforeStart("n1");
  });
  afterEach(() => disks.close());

  async function sync(path: string): Promise<void> {
    const file = await open(path);
    await file.sync().finally(() => file.close());
  }

  test("keeps what was synced in a power loss, and the kernel's cache hides no loss", async () => {
    await writeFile(join(data, "kept"), "synced");
    await sync(join(data, "kept"));
    await sync(data);
    await writeFile(join(data, "kept"), " and more", { flag: "a" });
    await writeFile(join(data, "new"), "");
    await readFile(join(data, "kept"));
    expect(await disks.losePower("n1", random, "all")).toBe(
      "9 unsynced bytes of /data/kept [bytes 6-14] are lost, and the creation of /data/new is undone, because /data was not synced",
    );
    expect([await readdir(data), await readFile(join(data, "kept"), "utf8")]).toEqual([["kept"], "synced"]);
  });

  test.each([
    ["only its own page", false, "Ra"],
    ["the whole file if a sync follows", true, "RD"],
  ])("a write with O_SYNC saves %s", async (_what, syncs, letters) => {
    const path = join(data, "db");
    await disks.access("n1", () => writeFile(path, "a".repeat(8_192)));
    await writeFile(path, "D".repeat(8_192), { flag: "r+" });
    writeFileSync(path, Buffer.from("R"), { flag: "rs+", flush: syncs });
    await disks.losePower("n1", random, "all");
    const text = await readFile(path, "utf8");
    expect(`${text[0]}${text[4_096]}`).toBe(letters);
  });

  test("reports a failed sync once to each open file, and O_DIRECT then reads the old bytes", async () => {
    const path = join(data, "file");
    await disks.access("n1", () => writeFile(path, "old"));
    const other = await open(path, "r+");
    try {
      await other.write("new");
      await disks.failSyncs("n1", { persistent: false });
      await expect(sync(path)).rejects.toThrow("EIO");
      await expect(other.sync()).rejects.toThrow("EIO");
      await other.sync();
    } finally {
      await other.close();
    }
    expect(await readFile(path, { encoding: "utf8", flag: constants.O_DIRECT })).toBe("old");
  });

  test("loses the same bytes in each power loss with the same seed", async () => {
    const sizesAfter = async (name: string): Promise<number[]> => {
      const sizes: number[] = [];
      for (let seed = 1; seed <= 10; seed++) {
        const path = join(data, `${name}${seed}`);
        await disks.access("n1", () => writeFile(path, ""));
        await writeFile(path, "x".repeat(4_000), { flag: "a" });
        await disks.losePower("n1", new SimRandom(seed));
        sizes.push((await readFile(path)).length);
        await rm(path);
      }
      return sizes;
    };
    const sizes = await sizesAfter("first");
    expect(new Set(sizes).size).toBeGreaterThan(1);
    expect(await sizesAfter("second")).toEqual(sizes);
  });

  test.each([
    ["a second sync", "old", () => sync(join(data, "file"))],
    ["the member's rewrite of its log", "new", async () => rewriteDoubtful(data, [{ segment: "file", offset: 0 }])],
  ])("after a failed sync and %s, a power loss leaves the %s bytes", async (_what, text, retry) => {
    const path = join(data, "file");
    await disks.access("n1", () => writeFile(path, "old"));
    await writeFile(path, "new", { flag: "r+" });
    await disks.failSyncs("n1", { persistent: false });
    await expect(sync(path)).rejects.toThrow("EIO");
    await retry();
    expect(await readFile(path, "utf8")).toBe("new");
    await disks.losePower("n1", random);
    expect(await readFile(path, "utf8")).toBe(text);
  });

  test("fails one sync, and refuses to grow a file while it is full", async () => {
    await disks.failSyncs("n1", { persistent: false });
    await expect(sync(data)).rejects.toThrow("EIO");
    await sync(data);
    await disks.fill("n1");
    await expect(writeFile(join(data, "file"), "x")).rejects.toThrow("ENOSPC");
    await disks.repair("n1");
    await writeFile(join(data, "file"), "x");
  });

  test("tears an append while it is full, and notes that as a failure", async () => {
    await writeFile(join(data, "log"), Buffer.alloc(4_000));
    await disks.fill("n1");
    const log = await open(join(data, "log"), "a");
    const { bytesWritten } = await log.write(Buffer.alloc(1_000)).finally(() => log.close());
    expect([bytesWritten, (await disks.useOf("n1")).failedAtMs]).toEqual([96, expect.any(Number)]);
  });

  test("holds the second rename, which has no effect if its process is killed then", async () => {
    await writeFile(join(data, "a"), "");
    await disks.setTrap(
      { when: "before", calls: ["rename"], file: "any", count: 2 },
      (name) => void disks.afterKill(name),
    );
    await rename(join(data, "a"), join(data, "b"));
    await expect(rename(join(data, "b"), join(data, "c"))).rejects.toThrow("EIO");
    expect(await readdir(data)).toEqual(["b"]);
  });
});

const whyNoHelper = whyNoFuse ?? (programNamed("fusermount3") === undefined ? "fuse3 is not installed" : undefined);

test.skipIf(whyNoHelper !== undefined)(
  `a user other than root mounts with fusermount3 ${whyNoHelper ?? ""}`,
  async () => {
    const mount = await mountFuse(false);
    try {
      expect(readFileSync("/proc/mounts", "utf8")).toContain(mount.directory);
      expect(readlinkSync(`/proc/self/fd/${mount.device}`)).toBe("/dev/fuse");
    } finally {
      closeSync(mount.device);
      await mount.unmount();
    }
    expect(existsSync(mount.directory)).toBe(false);
  },
);
