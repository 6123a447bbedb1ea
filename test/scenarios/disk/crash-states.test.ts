/*
 * Compares the crash states with a slow reference. It keeps a plain copy of all files after each call, and combines these
 * copies in each way that docs/limits.md#the-disk-model allows. Each write fills a page with one letter.
 */

import assert from "node:assert";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { crashStatesOf } from "../../../scenarios/disk/crash-states.ts";
import { PageTable } from "../../../scenarios/disk/page-table.ts";
import { crashState } from "../../../scenarios/plan/crash-state.ts";
import { type FileSystemKind, fileSystemKinds } from "../../../scenarios/plan/hazards.ts";
import { requireShape } from "../../../scenarios/shape.ts";
import { forAll } from "../../kit/for-all.ts";
import { repetitions } from "../../kit/repetitions.ts";
import { noRandom, SmallDisk } from "./small-disk.ts";

const [page, hole] = [4_096, "0"];
const between = (first: number, last: number): number[] => [...Array(last + 1).keys()].slice(first);
const product = <Item>(lists: readonly (readonly Item[])[]): Item[][] =>
  lists.reduce<Item[][]>((rows, list) => rows.flatMap((row) => [...new Set(list)].map((it) => [...row, it])), [[]]);

const call = fc.record({
  type: fc.constantFrom(
    ...(["write", "write", "write", "write", "truncate", "rename", "remove", "fsync", "syncRoot"] as const),
  ),
  name: fc.constantFrom("a", "a", "b", "c"),
  other: fc.constantFrom("a", "b", "c"),
  index: fc.nat(3),
});
type Call = typeof call extends fc.Arbitrary<infer Value> ? Value : never;

/** One call, and the letters of each inode after it. */
interface Moment {
  readonly did: Call["type"] | "create" | "replace" | "allocate";
  readonly inode: number;
  /** An entry without an inode is removed. */
  readonly entries: readonly (readonly [string, number?])[];
  readonly letters: ReadonlyMap<number, string>;
}

const lettersOf = (disk: SmallDisk, name: string): string => {
  const { content } = disk.file(name);
  return between(1, content.size / page)
    .map((count) => String.fromCharCode(content.read(count * page - 1, 1)[0] || hole.charCodeAt(0)))
    .join("");
};
const filesOf = (disk: SmallDisk): string =>
  Array.from(disk.tree.root.entries, ([name, { inode }]) => `${name}${inode}=${lettersOf(disk, name)}`)
    .sort()
    .join();

function record(kind: FileSystemKind, calls: readonly Call[]) {
  const disk = new SmallDisk(kind);
  const moments: Moment[] = [];
  const letters = new Map<number, string>();
  const start = (["write", "fsync", "syncRoot"] as const).map((type) => ({ type, name: "a", other: "a", index: 1 }));
  for (const { type, name, other, index } of [...start, ...calls]) {
    const isNew = disk.find(name) === undefined;
    const { inode } = disk.file(name);
    const note = (did: Moment["did"], ...entries: Moment["entries"]) =>
      moments.push({ did, inode, entries, letters: new Map(letters) });
    if (isNew) note("create", [name, inode]);
    const [old, letter] = [letters.get(inode) ?? "", String.fromCharCode(65 + moments.length)];
    const before = old.padEnd(index, hole).slice(0, index);
    if (type === "write") {
      disk.put(name, letter.repeat(page), index * page);
      letters.set(inode, before + letter + old.slice(index + 1));
      note((old[index] ?? hole) === hole ? "allocate" : type);
    } else if (type === "truncate") {
      disk.truncate(name, index * page);
      letters.set(inode, before);
      note(type);
    } else if (type === "remove") {
      disk.remove(name);
      note(type, [name]);
    } else if (type !== "rename") {
      disk.sync(type === "fsync" ? name : ".");
      note(type);
    } else if (name !== other) {
      note(disk.find(other) ? "replace" : type, [name], [other, inode]);
      disk.move(name, other);
    }
  }
  return { disk, moments };
}

/** The states that the rules allow. */
function referenceOf(kind: FileSystemKind, moments: readonly Moment[]): Set<string> {
  const now = moments.length - 1;
  const last = (inode: number, until: number, ...dids: Moment["did"][]): number =>
    moments.findLastIndex((it, time) => time <= until && it.inode === inode && dids.includes(it.did));
  /** @param cut the sizes, truncations and new blocks after this time are lost */
  const contents = (inode: number, cut: number): string[] => {
    const at = (time: number): string => moments[time]?.letters.get(inode) ?? "";
    const synced = Math.max(0, last(inode, now, "fsync"));
    const end = Math.max(cut, synced);
    const sized = Math.max(synced, last(inode, end, "truncate"), kind === "ext4" ? last(inode, end, "replace") : 0);
    const versions = (index: number): string[] => {
      const letterAt = (time: number): string => at(time)[index] ?? hole;
      const first = between(synced, end).findLast((time) => letterAt(time) === hole) ?? synced;
      const freed = between(end, now).find((time) => letterAt(time) === hole) ?? now + 1;
      return between(first, Math.max(end, freed - 1)).map(letterAt);
    };
    const sizes = between(sized, end).map((time) => at(time).length);
    // A page that fills a hole can also be the last.
    return between(at(sized).length, at(end).length)
      .flatMap((size) => product(between(0, size - 1).map(versions)).map((row) => row.join("")))
      .filter((text) => sizes.includes(text.length) || !text.endsWith(hole));
  };
  const states = (kept: readonly Moment[], cuts: readonly number[]): string[] => {
    const names = new Map(kept.flatMap(({ entries }) => entries.map(([name, inode]) => [name, inode] as const)));
    const files = [...names].flatMap(([name, inode]) =>
      inode === undefined ? [] : [cuts.flatMap((cut) => contents(inode, cut)).map((text) => `${name}${inode}=${text}`)],
    );
    return product(files).map((row) => row.sort().join());
  };
  const rootSynced = moments.findLastIndex(({ did }) => did === "syncRoot");
  if (kind === "ext4") {
    const commits = moments.map(({ did, inode }, time) => {
      if (did !== "fsync") return rootSynced;
      const allocates = last(inode, time, "allocate") > last(inode, time - 1, "fsync");
      return allocates ? time : last(inode, time, "create", "write", "truncate", "rename", "replace");
    });
    return new Set(between(Math.max(...commits), now).flatMap((cut) => states(moments.slice(0, cut + 1), [cut])));
  }
  const sharesName = (a: Moment, b: Moment) => a.entries.some(([name]) => b.entries.some(([other]) => name === other));
  const subsets = product(
    moments.map((it, time) => (time > rootSynced && it.entries.length > 0 ? [it, undefined] : [it])),
  );
  const ordered = subsets.filter((kept) =>
    kept.every((it, time) => !it || moments.slice(0, time).every((older, at) => kept[at] || !sharesName(it, older))),
  );
  return new Set(
    ordered.flatMap((kept) =>
      states(
        kept.filter((it) => it !== undefined),
        between(0, now),
      ),
    ),
  );
}

forAll([fc.constantFrom(...fileSystemKinds), fc.array(call, { maxLength: 6, size: "max" })], {
  numRuns: repetitions({ short: 60, full: 800 }),
})("all states are those of the reference, each once, and each says whether it needs posix", (kind, calls) => {
  const { disk, moments } = record(kind, calls);
  const { extent, crashes } = disk.crashes();
  fc.pre(extent === "all");
  const whole = crashes.filter(({ state }) => state.torn === undefined);
  expect([disk, ...whole.map((it) => it.disk)].map(filesOf).sort()).toEqual([...referenceOf(kind, moments)].sort());
  const ofExt4 = referenceOf("ext4", moments);
  expect(
    whole.filter((it) => it.loss.needsPosix === ofExt4.has(filesOf(it.disk))).map((it) => filesOf(it.disk)),
  ).toEqual([]);
});

/** Twenty synced pages, each with an unsynced overwrite. */
function overwritten(): SmallDisk {
  const disk = new SmallDisk("ext4").put("a", "o".repeat(20 * page)).syncAll();
  for (const index of between(1, 20)) disk.put("a", "N", index * page - 1);
  return disk;
}

test("among too many combinations, each page is lost alone and kept alone", () => {
  const { extent, crashes } = overwritten().crashes(100);
  const alone = (one: string, rest: string) =>
    between(0, 19).map((index) => (rest.repeat(index) + one).padEnd(20, rest));
  expect(extent).toBe("singles");
  expect(crashes.map(({ disk }) => lettersOf(disk, "a"))).toEqual(
    expect.arrayContaining([...alone("N", "o"), ...alone("o", "N")]),
  );
  for (const { state } of crashes) requireShape(crashState, JSON.parse(JSON.stringify(state)), "state");
});

test("a short list is the beginning of a longer one, and calls itself a sample", () => {
  const { tree } = overwritten();
  expect(crashStatesOf(tree, 5)).toEqual({ extent: "sample", states: crashStatesOf(tree, 100).states.slice(0, 5) });
});

test("a disk has no state if a power loss leaves the files of a kill", () => {
  const { tree } = new SmallDisk("ext4").put("a", "same").syncAll().put("a", "same");
  expect(crashStatesOf(tree, 0)).toEqual({ extent: "all", states: [] });
});

test("a loss names the lost and the kept bytes of an append", () => {
  const { crashes } = new SmallDisk("ext4").put("a", "old").syncAll().append("a", "N".repeat(5_000)).crashes();
  const lossAt = (text: string) => crashes.find(({ disk }) => disk.text("a") === text)?.loss.files.get("/a");
  const [first, second] = [[{ start: 3, end: page }], [{ start: page, end: 5_003 }]];
  expect(lossAt("old".padEnd(page, "N"))).toMatchObject({ kept: first, lost: second, hasZeros: false });
  expect(lossAt("old".padEnd(page, "\0").padEnd(5_003, "N"))).toMatchObject({
    kept: second,
    lost: first,
    hasZeros: true,
  });
});

test("the states of a large file share all chunks but the changed one", () => {
  const disk = new SmallDisk("ext4")
    .put("a", "o".repeat(1_000 * page))
    .syncAll()
    .put("a", "N")
    .put("a", "N", page);
  const chunks = disk.crashes().crashes.map((it) => it.disk.file("a").content.snapshot().chunks());
  expect([chunks.map(({ length }) => length), new Set(chunks.flat()).size]).toEqual([[8, 8, 8], 7 + 3]);
});

test("a file without a name can get its name without its bytes and its attributes", () => {
  const { tree } = new SmallDisk("posix");
  const file = tree.newUnnamedFile(0o600);
  tree.open(file);
  tree.write(file, 0, Buffer.from("new"));
  tree.changeAttributes(file, { extendedAttributes: new Map([["user.a", Uint8Array.of(1)]]) });
  tree.add({ directory: tree.root, name: "a" }, file);
  tree.beginSync(tree.root)();
  const { undone } = tree.losePower(noRandom, crashStatesOf(tree, 1).states[0]);
  expect([file.content.size, file.extendedAttributes, undone]).toEqual([
    0,
    undefined,
    [{ kind: "change of attributes", paths: ["/a"] }],
  ]);
});

forAll([
  fc.array(fc.tuple(fc.constantFrom("set", "set", "delete", "copy"), fc.nat(), fc.constantFrom(0, 1, 127, 128, 500))),
])("page tables and their copies behave like plain maps", (steps) => {
  const first = { table: new PageTable(), plain: new Map<number, Uint8Array>() };
  const all = [first];
  for (const [time, [step, which, index]] of steps.entries()) {
    const [{ table, plain } = assert.fail(), bytes] = [all[which % all.length], Uint8Array.of(time)];
    if (step === "copy") all.push({ table: new PageTable(table), plain: new Map(plain) });
    else for (const each of [table, plain]) each[step](index, bytes);
  }
  for (const { table, plain } of all) {
    const differing = between(0, 500).filter((index) => plain.get(index) !== first.plain.get(index));
    expect([table.size, new Map(table.between(0, 501))]).toEqual([plain.size, plain]);
    expect([...table.differences(first.table)].sort((a, b) => a - b)).toEqual(differing);
  }
});
