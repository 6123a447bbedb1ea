/*
 * Checks the random power losses and their report. The oracle keeps a plain copy of all files and names after each call,
 * and asks which of these copies can explain what a power loss has left.
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { assert } from "../../../core/index.ts";
import { crashStatesOf } from "../../../scenarios/disk/crash-states.ts";
import { Extents } from "../../../scenarios/disk/extents.ts";
import { type FileNode, FileTree, pathOf } from "../../../scenarios/disk/file-tree.ts";
import { describeLoss } from "../../../scenarios/disk/power-loss.ts";
import { losesNothing } from "../../../scenarios/plan/crash-state.ts";
import { type FileSystemKind, fileSystemKinds, type LossKind, lossKinds } from "../../../scenarios/plan/hazards.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { forAll } from "../../kit/for-all.ts";
import { repetitions } from "../../kit/repetitions.ts";

const [page, pagesMax] = [4_096, 6];
const upTo = (count: number): number[] => [...Array(count).keys()];
const sized = (bytes: Buffer, size: number): Buffer => Buffer.concat([bytes], size);
const bytesOf = ({ content }: FileNode): Buffer => Buffer.from(content.read(0, content.size));

const names = ["a", "b", "c"];
const offsets = fc.oneof(fc.nat(3 * page), fc.constantFrom(0, page, 2 * page));
const calls = fc.record({
  type: fc.constantFrom(
    ...(["write", "write", "write", "write", "write", "truncate", "punch", "rewrite"] as const),
    ...(["fsync", "fdatasync", "msync", "syncDirectory", "rename", "remove"] as const),
  ),
  name: fc.constantFrom("a", "a", ...names),
  other: fc.constantFrom(...names),
  start: offsets,
  length: offsets.map((length) => length || 1),
});
type Call = typeof calls extends fc.Arbitrary<infer Value> ? Value : never;

/** The state after one call. */
interface Moment {
  readonly names: Map<string, FileNode>;
  readonly bytes: Map<FileNode, Buffer>;
  readonly file?: FileNode;
  /** The pages of that file which the call has synced. */
  readonly synced?: readonly number[];
}

/** Makes each call on a tree and on plain buffers. */
class Recording {
  readonly tree: FileTree;
  readonly moments: Moment[] = [];
  readonly #names = new Map<string, FileNode>();
  readonly #bytes = new Map<FileNode, Buffer>();

  constructor(kind: FileSystemKind) {
    this.tree = new FileTree({ kind, nowMs: () => 0, nextInode: () => 1 });
    this.#note();
  }

  bytesAt(time: number, file: FileNode): Buffer {
    return this.moments.at(time)?.bytes.get(file) ?? Buffer.alloc(0);
  }

  make(call: Call): void {
    const [{ tree }, { type, name, other, start, length }] = [this, call];
    const [directory, end, file] = [tree.root, start + length, this.#fileNamed(name)];
    const old = this.bytesAt(-1, file);
    if (type === "write") {
      const value = this.moments.length;
      tree.write(file, start, Buffer.alloc(length, value));
      this.#bytes.set(file, sized(old, Math.max(old.length, end)).fill(value, start, end));
      this.#note();
    } else if (type === "truncate") {
      tree.resize(file, start);
      this.#bytes.set(file, sized(old, start));
      this.#note();
    } else if (type === "punch") {
      tree.allocate(file, { type, start, end, keepsSize: true });
      this.#bytes.set(file, sized(sized(old, pagesMax * page).fill(0, start, end), old.length));
      this.#note();
    } else if (type === "rewrite") {
      this.make({ ...call, type: "truncate", start: 0 });
      this.make({ ...call, type: "write" });
      tree.open(file).close();
      this.#note();
    } else if (type === "rename" || type === "remove") {
      this.#names.delete(name);
      if (type === "remove") tree.remove({ directory, name });
      else {
        tree.rename({ from: { directory, name }, to: { directory, name: other } });
        this.#names.set(other, file);
      }
      this.#note();
    } else this.#sync(call, file);
    expect(bytesOf(file).equals(this.bytesAt(-1, file))).toBe(true);
  }

  #sync({ type, start, length }: Call, file: FileNode): void {
    const isOfFile = type !== "syncDirectory";
    const range = type === "msync" ? { start, end: start + length } : undefined;
    this.tree.beginSync(isOfFile ? file : this.tree.root, { isDataOnly: isOfFile && type !== "fsync", range })();
    const synced = upTo(pagesMax).filter((index) => !range || (index * page < range.end && (index + 1) * page > start));
    if (isOfFile) this.#note({ file, synced });
    else this.#note();
  }

  #fileNamed(name: string): FileNode {
    const file = this.#names.get(name) ?? this.tree.newFile(0o600);
    if (file.links > 0) return file;
    this.tree.add({ directory: this.tree.root, name }, file);
    this.#names.set(name, file);
    this.#note();
    return file;
  }

  #note(call: Omit<Moment, "names" | "bytes"> = {}): void {
    this.moments.push({ ...call, names: new Map(this.#names), bytes: new Map(this.#bytes) });
  }
}

/** Whether each byte is one that its offset has had since its last sync, and whether no such byte is cut off. */
function keepsSyncedData(recording: Recording, file: FileNode): boolean {
  const [{ moments }, found] = [recording, bytesOf(file)];
  return upTo(pagesMax).every((index) => {
    const syncedAt = moments.findLastIndex((it) => it.file === file && it.synced?.includes(index));
    const versions = upTo(moments.length)
      .slice(Math.max(0, syncedAt))
      .map((time) => recording.bytesAt(time, file));
    for (let at = index * page; at < (index + 1) * page; at += 7)
      if (!versions.some((bytes) => (bytes[at] ?? 0) === (found[at] ?? 0))) return false;
    return true;
  });
}

const contentsOf = ({ root }: FileTree): string =>
  Array.from(root.entries, ([name, node]) => `${name} ${node.type === "file" && bytesOf(node).toString("latin1")}`)
    .sort()
    .join();

forAll(
  [
    fc.constantFrom(...fileSystemKinds),
    fc.array(calls, { maxLength: 20, size: "max" }),
    fc.constantFrom("state", "state", undefined, undefined, "torn", ...lossKinds),
    fc.nat(),
  ],
  {
    numRuns: repetitions({ short: 250, full: 5_000 }),
  },
)(
  "no named or random power loss takes synced data, and each is reported and leaves the same in a copy",
  (system, made, wanted, seed) => {
    const recording = new Recording(system);
    for (const call of made) recording.make(call);
    const { tree } = recording;
    const states = wanted === "state" ? crashStatesOf(tree, 30).states : [];
    const state = wanted === "state" ? states[seed % states.length] : wanted;
    const [copy, spared] = [tree.copy(), tree.copy()];
    spared.losePower(new SimRandom(seed), losesNothing);
    expect(contentsOf(spared) === contentsOf(tree)).toBe(true);
    const loss = copy.losePower(new SimRandom(seed), state);
    expect(tree.losePower(new SimRandom(seed), state)).toEqual(loss);
    expect(contentsOf(copy) === contentsOf(tree)).toBe(true);
    expect(crashStatesOf(tree, 1).states).toEqual([]);
    for (const file of [...tree.root.entries.values()].filter((node) => node.type === "file")) {
      const [isChanged, reported] = [!bytesOf(file).equals(recording.bytesAt(-1, file)), loss.files.get(pathOf(file))];
      expect(keepsSyncedData(recording, file)).toBe(true);
      if (!reported?.losesLayout) expect(reported !== undefined).toBe(isChanged);
    }
    for (const name of names)
      if (recording.moments.at(-1)?.names.get(name) !== tree.root.entries.get(name))
        expect(loss.lostNames).toContain(`/${name}`);
  },
);

/** A synced file with these pages, each of which is full of one letter. */
function syncedFile(kind: FileSystemKind, letters: string) {
  const tree = new FileTree({ kind, nowMs: () => 0, nextInode: () => 1 });
  const file = tree.newFile(0o600);
  const put = (index: number, letter: string) => tree.write(file, index * page, Buffer.alloc(page, letter));
  tree.add({ directory: tree.root, name: "db" }, file);
  for (const [index, letter] of [...letters].entries()) put(index, letter);
  tree.syncAll();
  const text = (): string => String(bytesOf(file).filter((_, at) => at % page === 0)).replaceAll("\0", "0");
  return { tree, file, put, text };
}

test.each<[FileSystemKind, LossKind, string, string]>([
  ["ext4", "all", "ab", "ab"],
  ["ext4", "data", "ab", "ab"],
  ["ext4", "allButLast", "ab", "aY"],
  ["ext4", "tail", "ab", "XY Xb ab"],
  ["ext4", "pages", "ab", "XY Xb aY ab"],
  ["ext4", "pages", "", " 0 00 0Y X X0 XY"],
  ["posix", "pages", "", " 0 00 0Y X X0 XY"],
])("on %s, the kind %s leaves of X and Y over '%s' exactly '%s'", (system, kind, before, states) => {
  const found = upTo(150).map((seed) => {
    const { tree, put, text } = syncedFile(system, before);
    put(0, "X");
    put(1, "Y");
    tree.losePower(new SimRandom(seed), kind);
    return text();
  });
  expect([...new Set(found)].sort().join(" ")).toBe(states);
});

test.each([
  ["a growth", [2], "X X0 a a0"],
  ["a truncation and a growth", [0, 2], " 00 X0 a"],
])("a header that is written after %s to %j pages leaves exactly '%s'", (_, sizes, states) => {
  for (const system of fileSystemKinds) {
    const found = upTo(150).map((seed) => {
      const { tree, file, put, text } = syncedFile(system, "a");
      for (const size of sizes) tree.resize(file, size * page);
      put(0, "X");
      tree.losePower(new SimRandom(seed), "pages");
      return text();
    });
    expect([...new Set(found)].sort().join(" ")).toBe(states);
  }
});

test("the report says that a commit record has overtaken its data", () => {
  const { tree, put } = syncedFile("ext4", "r");
  put(1, "D");
  put(0, "R");
  expect(describeLoss(tree.losePower(new SimRandom(1), "allButLast"))).toBe(
    "4096 unsynced bytes of /db [bytes 4096-8191, but not bytes 0-4095] are lost, but the disk has bytes that were written later to /db",
  );
});

test("the report names a truncation that is undone", () => {
  const { tree, file, text } = syncedFile("ext4", "ab");
  tree.resize(file, 0);
  const report = describeLoss(tree.losePower(new SimRandom(1), "all"));
  expect([text(), report]).toEqual(["ab", "the unsynced changes of the size or the blocks of /db are lost"]);
});

test("the report says which changes of a directory are undone, and why", () => {
  const { tree } = syncedFile("posix", "a");
  const place = (name: string) => ({ directory: tree.root, name });
  const report = () => describeLoss(tree.losePower(new SimRandom(1), "all"));
  tree.remove(place("db"));
  expect(report()).toBe("the removal of /db is undone, because / was not synced");
  tree.add(place("new"), tree.newFile(0o600));
  tree.rename({ from: place("new"), to: place("db") });
  expect(report()).toBe("the creation of /new and the rename of /new to /db are undone, because / was not synced");
});

test("each open file learns once of a failed sync, and a later one only if no other has", () => {
  const { tree, file, put } = syncedFile("ext4", "a");
  const early = tree.open(file);
  put(0, "X");
  tree.beginSync(file)("failed");
  const late = tree.open(file);
  expect([early, early, late, late].map((handle) => handle.takeError())).toEqual(["EIO", undefined, "EIO", undefined]);
  expect(tree.open(file).takeError()).toBeUndefined();
});

test("a discarded file keeps its bytes while a power loss can bring it back", () => {
  const { tree, file, text } = syncedFile("ext4", "a");
  const discard = (): void => {
    assert(tree.remove({ directory: tree.root, name: "db" }) === undefined, "the file has its name");
    tree.discard(file);
  };
  discard();
  tree.losePower(new SimRandom(1), "all");
  tree.syncAll();
  expect(text()).toBe("a");
  discard();
  tree.syncAll();
  expect(text()).toBe("");
});

forAll([fc.array(fc.tuple(fc.constantFrom("add", "remove", "shift"), fc.nat(30), fc.nat(30)))])(
  "extents hold the offsets of a plain set",
  (steps) => {
    const extents = new Extents();
    let plain: number[] = [];
    for (const [step, start, end] of steps) {
      const range = upTo(end).slice(start);
      if (step === "shift") {
        extents.shift({ from: start, to: end });
        plain = plain.flatMap((at) => (at >= start ? [at + end - start] : at < end ? [at] : []));
      } else {
        extents[step]({ start, end });
        plain = [...plain.filter((at) => !range.includes(at)), ...(step === "add" ? range : [])];
      }
    }
    const gaps = extents.gapsIn({ start: 5, end: 25 }).flatMap(({ start, end }) => upTo(end).slice(start));
    expect([extents.sizeBytes, gaps]).toEqual([plain.length, upTo(25).filter((at) => at >= 5 && !plain.includes(at))]);
  },
);
