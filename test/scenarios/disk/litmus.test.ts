/*
 * Small programs with one bad state each. test/sim/targets/folder/litmus.long.test.ts runs most of them on a real ext4.
 */

import { expect, test } from "vitest";
import { crashClasses } from "../../../scenarios/plan/crash-state.ts";
import { type FileSystemKind, fileSystemKinds } from "../../../scenarios/plan/hazards.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { SmallDisk } from "./small-disk.ts";

/** The kindest file system that leaves the bad state, the calls, and the test for that state. */
type Case = readonly [FileSystemKind | "none", (disk: SmallDisk) => SmallDisk, (disk: SmallDisk) => boolean];

const page = 4_096;
const full = (letter: string, pages = 1): string => letter.repeat(pages * page);
const lacksNew = ({ has }: SmallDisk) => !has("a", "new");
const isNeither = ({ has }: SmallDisk) => !has("a", "new") && !has("a", "old");
const hasOnlyLater = ({ has }: SmallDisk) => has("b", "new") && !has("a", "new");
const hasOnlyRemoval = (it: SmallDisk) => !it.find("b") && lacksNew(it);
const isMixed = ({ has }: SmallDisk) => has("db", "o") && has("db", "N");
const replace = (it: SmallDisk) => it.put("t", "new").sync("t").move("t", "a");
const replaceUnsynced = (it: SmallDisk) => it.put("t", "new").close("t").move("t", "a").sync(".");
const rewrite = (it: SmallDisk) => it.truncate("a", 0).put("a", "new").close("a");

const cases: { readonly [name: string]: Case } = {
  "safe-replace": ["none", (it) => replace(it).sync("."), lacksNew],
  "interrupted-replace": ["none", replace, isNeither],
  "safe-append": ["none", (it) => it.append("a", "new").sync("a", "data").append("b", "new"), hasOnlyLater],
  "new-file-synced": ["posix", (it) => it.mkdir("f").put("f/c", "new").sync("f/c"), (it) => !it.has("f/c", "new")],
  "create-rename": ["ext4", (it) => it.put("t", "new").move("t", "c").sync("."), (it) => it.text("c") === ""],
  "no-directory-sync": ["ext4", replace, lacksNew],
  "append-then-remove": ["ext4", (it) => it.append("a", "new").remove("b"), hasOnlyRemoval],
  "commit-record": [
    "ext4",
    (it) => it.put("db", full("D"), page).put("db", "C"),
    ({ has }) => has("db", "C") && !has("db", "D"),
  ],
  "replace-quickly": ["ext4", replaceUnsynced, (it) => it.text("a") === "\0\0\0"],
  "replace-by-nothing": ["posix", replaceUnsynced, (it) => it.text("a") === ""],
  "replace-reserved": ["ext4", (it) => replaceUnsynced(it.reserve("t", 3)), isNeither],
  "replace-reused": ["ext4", (it) => replaceUnsynced(it.put("t", "xxx").syncAll()), (it) => it.text("a") === "xxx"],
  "replace-truncated": ["ext4", (it) => replaceUnsynced(it.truncate("t", 0)), isNeither],
  "rewrite-then-remove": ["ext4", (it) => rewrite(it).remove("b").sync("."), hasOnlyRemoval],
  "rewrite-then-rename": ["ext4", (it) => rewrite(it).move("b", "c"), hasOnlyRemoval],
  "synced-rewrite-then-rename": ["none", (it) => rewrite(it).sync("a").move("b", "c"), hasOnlyRemoval],
  "zero-tail": ["ext4", (it) => it.append("a", "new"), (it) => it.text("a") === "old\0\0\0"],
  "sync-of-other-file": ["ext4", (it) => replace(it).sync("b"), lacksNew],
  "sync-of-renamed-file": ["posix", (it) => replace(it).sync("a"), lacksNew],
  "datasync-of-renamed-file": ["ext4", (it) => replace(it).sync("a", "data"), lacksNew],
  mode: ["ext4", (it) => it.chmod("a", 0o600).sync("a", "data"), (it) => it.file("a").permissions !== 0o600],
  "synced-mode": ["none", (it) => it.chmod("a", 0o600).sync("a"), (it) => it.file("a").permissions !== 0o600],
  "two-appends": ["ext4", (it) => it.append("a", "new").append("b", "new"), hasOnlyLater],
  "two-overwrites": ["ext4", (it) => it.put("a", "new").put("b", "new"), hasOnlyLater],
  "torn-append": ["ext4", (it) => it.append("a", full("N")), (it) => it.text("a") === "old".padEnd(page, "N")],
  "torn-overwrite": ["ext4", (it) => it.put("db", full("N", 3)), isMixed],
  "torn-page": ["ext4", (it) => it.put("db", "NN", 511), (it) => it.has("db", "oNo")],
  "torn-new-page": ["posix", (it) => it.append("db", full("N")), (it) => it.has("db", "\0N")],
  "lost-middle": [
    "ext4",
    (it) =>
      it
        .put("db", full("H"))
        .put("db", full("B"), page)
        .put("db", full("T"), 2 * page),
    (it) => it.text("db") === full("H") + full("o") + full("T"),
  ],
  "name-order": [
    "posix",
    (it) => it.put("e/b", "new").sync("e/b").remove("d/a"),
    (it) => !it.find("d/a") && !it.find("e/b"),
  ],
  "move-into-new-directory": ["none", (it) => it.mkdir("f").move("a", "f/a"), (it) => !it.find("a") && !it.find("f/a")],
  "move-then-rmdir": ["none", (it) => it.move("d/a", "e/a").remove("d"), (it) => !it.find("d/a") && !it.find("e/a")],
  "retry-sync": ["ext4", (it) => it.put("a", "new").sync("a", "failed").sync("a"), lacksNew],
  "rewrite-after-failed-sync": [
    "none",
    (it) => it.put("a", "new").sync("a", "failed").put("a", "new").sync("a"),
    lacksNew,
  ],
};

const prepared = (kind: FileSystemKind): SmallDisk =>
  new SmallDisk(kind)
    .put("a", "old")
    .put("b", "old")
    .put("db", full("o", 3))
    .mkdir("d")
    .mkdir("e")
    .put("d/a", "old")
    .syncAll();
const rows = Object.entries(cases).map(([name, row]) => [name, ...row] as const);

test.each(rows)("the kindest file system that leaves the bad state of %s is %s", (_, kindest, drive, isBad) => {
  for (const kind of fileSystemKinds) {
    const isPossible = kindest === "ext4" || kindest === kind;
    const { crashes, extent } = drive(prepared(kind)).crashes(isPossible ? crashClasses.length : undefined);
    const bad = crashes.filter(({ disk }) => isBad(disk));
    if (!isPossible) expect([kind, extent, bad.length]).toEqual([kind, "all", 0]);
    else expect(bad.length, kind).toBeGreaterThan(0);
    expect(
      bad.some(({ loss }) => !loss.needsPosix),
      kind,
    ).toBe(kindest === "ext4");
  }
});

test.each(rows)("random power losses on ext4 agree about %s", (_, kindest, drive, isBad) => {
  const { tree } = drive(prepared("ext4"));
  const isFound = [...Array(kindest === "ext4" ? 300 : 30).keys()].some((seed) => {
    const copy = tree.copy();
    copy.losePower(new SimRandom(seed));
    return isBad(new SmallDisk(copy));
  });
  expect(isFound).toBe(kindest === "ext4");
});
