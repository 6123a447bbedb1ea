/*
 * The calls for files: a C program as a native guest, on ext4, and on the disk of a drill.
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from "vitest";
import { ServedDisks } from "../../../chaos/drill/disk/served-disks.ts";
import { allSyncs, CallFaults } from "../../../scenarios/disk/call-faults.ts";
import { machineWithData, runAlone } from "../../../sim/linux/alone.ts";
import { NativeGuest } from "../../../sim/linux/guest.ts";
import { Disk } from "../../../sim/machine/disk.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { whyNoFuse } from "../../chaos/drill/disk/why.ts";
import { compiledC, whyNotNative } from "./native.ts";

const reason = whyNotNative();
const folder = mkdtempSync(join(tmpdir(), "faultline-disk-"));
const ext4 = 0xef53;
let probe = "";

beforeAll(() => {
  if (reason === undefined) probe = compiledC("disk-probe", folder);
});
beforeEach(({ skip }) => skip(reason !== undefined, reason));
afterAll(() => rmSync(folder, { recursive: true }));

/** The probe takes 99 for a closed descriptor, but it can inherit that one from an earlier test in this process. */
const realLines = (topic: string, cwd: string) =>
  execFileSync("bash", ["-c", 'exec "$0" "$1" 99<&-', probe, topic], { cwd, encoding: "utf8" }).trimEnd().split("\n");

/** A machine whose syncs take time, and which makes the faults for which the probe asks. */
function newMachine() {
  const lone = machineWithData();
  const faults = new CallFaults(lone.timeline.later, () => undefined);
  const disk = new Disk({ ...lone, faults, syncMs: { min: 1, max: 2 }, random: new SimRandom(1) });
  const { tree } = disk;
  tree.add({ directory: tree.root, name: "data" }, tree.newDirectory(0o700));
  const run = (topic: string, afterLine?: () => void): readonly string[] => {
    const lines: string[] = [];
    const onLine = (line: string): void => {
      if (line === "!fail") faults.addRule(lone.name, { ...allSyncs, error: "EIO", once: true });
      else if (line === "!fill") tree.freeBytes = 0;
      else lines.push(line);
      afterLine?.();
    };
    const commands = [{ words: [probe, topic] }];
    const outcome = runAlone({ ...lone, disk }, (start) => new NativeGuest({ ...start, onLine, commands }), 60_000);
    expect(outcome).toMatchObject({ exitCode: 0, obstacle: undefined });
    return lines;
  };
  return { tree, run };
}

test.for(["holes", "moves", "flags", "copies", "removed", "aio"])(
  "a guest gets the results of ext4 for %s",
  (topic, { skip }) => {
    skip(statfsSync(folder).type !== ext4, `${tmpdir()} does not lie on ext4`);
    expect(newMachine().run(topic)).toEqual(realLines(topic, mkdtempSync(join(folder, "real-"))));
  },
);

test("msync and each kind of synchronous write make only their own pages durable", () => {
  const { tree, run } = newMachine();
  run("ranges");
  expect(run("content")).toEqual(["a: ABCDEFG in 7 blocks"]);
  tree.losePower(new SimRandom(1), "all");
  expect(run("content")).toEqual(["a: abCDEFG in 7 blocks"]);
});

test("a failed sync reaches each open file once, and only the cache keeps its bytes", () => {
  expect(newMachine().run("failures")).toEqual([
    "fsync(first): EIO",
    "fsync(second): EIO",
    "fsync(dup(second)): 0",
    "sync_file_range(third, 0, 0, 7): EIO",
    "syncfs(first): EIO",
    "syncfs(first): 0",
    "direct: a in 1 blocks",
    "cached: X in 1 blocks",
    "evicted: a in 1 blocks",
    "aio: EIO",
  ]);
});

test("a full disk refuses exactly the calls that need a new block", () => {
  expect(newMachine().run("full")).toEqual([
    "reserved: 4096",
    "grow: 0",
    "hole: ENOSPC",
    "mkdir: ENOSPC",
    "reserve: ENOSPC",
    "removed: ENOSPC",
    "closed: 4096",
    "punched: 4096",
  ]);
});

test("the simulator keeps no copy of a mapped file that is removed and closed", () => {
  const descriptorsDuring = (topic: string): number => {
    let count = 0;
    newMachine().run(topic, () => {
      count = readdirSync("/proc/self/fd").length;
    });
    return count;
  };
  expect(descriptorsDuring("removed")).toBe(descriptorsDuring("copies"));
});

test("the disk of a drill has the holes of a guest's disk", async ({ skip }) => {
  skip(whyNoFuse !== undefined, whyNoFuse);
  const disks = await ServedDisks.open(["n1"], "ext4");
  onTestFinished(() => disks.close());
  const data = await disks.create("n1");
  mkdirSync(data);
  expect(realLines("holes", data)).toEqual(newMachine().run("holes"));
});
