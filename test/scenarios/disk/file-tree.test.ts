import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { FileContent } from "../../../scenarios/disk/file-content.ts";
import { type FileNode, FileTree } from "../../../scenarios/disk/file-tree.ts";
import type { LossRandom } from "../../../scenarios/disk/power-loss.ts";
import type { FileSystemKind, LossKind } from "../../../scenarios/plan/hazards.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { logDiskSuite } from "../../chaos/member/contract/log-disk.suite.ts";

/** The first random value of a power loss decides that it loses everything. */
const worstCase = { below: () => 0 };
const textOf = (content: FileContent): string => Buffer.from(content.read(0, content.size)).toString();
const newTree = (kind: FileSystemKind): FileTree => new FileTree({ kind, nowMs: () => 0, nextInode: () => 1 });

function addFile(tree: FileTree, name: string, text: string): FileNode {
  const file = tree.newFile(0o600);
  expect(tree.add({ directory: tree.root, name }, file)).toBeUndefined();
  tree.write(file, 0, Buffer.from(text));
  return file;
}

/** An empty file with a durable name. `losePower` returns the number of bytes that it has lost. */
function loneFile() {
  const tree = newTree("posix");
  const { content } = addFile(tree, "a", "");
  tree.syncAll();
  const losePower = (kind: LossKind = "all", random: LossRandom = worstCase) =>
    tree.losePower(random, kind).files.get("/a")?.lostBytes;
  return { content, losePower };
}

function fileOf(tree: FileTree, name: string): FileNode {
  const node = tree.root.entries.get(name);
  if (node?.type !== "file") throw new Error(`no file ${name}`);
  return node;
}

const rename = (tree: FileTree, from: string, to: string) =>
  tree.rename({ from: { directory: tree.root, name: from }, to: { directory: tree.root, name: to } });

test("a nearly full disk takes the part of a write that fits, and refuses the next write", () => {
  const tree = newTree("ext4");
  const file = addFile(tree, "log", "12345");
  tree.freeBytes = 4_096;
  expect(tree.fittingBytes(file, 4, 10_000)).toBe(8_188);
  expect(tree.write(file, 4, new Uint8Array(8_188))).toBeUndefined();
  expect(tree.write(file, 8_192, new Uint8Array(tree.fittingBytes(file, 8_192, 7)))).toBe("ENOSPC");
});

test("a full disk tears an append at the end of the file's last block, and frees whole blocks", () => {
  const tree = new FileTree({ kind: "ext4", nowMs: () => 0, nextInode: () => 1 });
  const file = addFile(tree, "log", "x".repeat(4_000));
  tree.freeBytes = 0;
  expect(tree.fittingBytes(file, 4_000, 1_000)).toBe(96);
  expect([tree.write(file, 4_000, new Uint8Array(96)), tree.write(file, 4_096, new Uint8Array(1))]).toEqual([
    undefined,
    "ENOSPC",
  ]);
  tree.resize(file, 1);
  expect(tree.freeBytes).toBe(0);
  tree.remove({ directory: tree.root, name: "log" });
  expect(tree.freeBytes).toBe(4_096);
});

test.each([
  ["an overwrite", 0, true, "old"],
  ["an overwrite", 0, false, "new"],
  ["a write into a hole", 8_192, true, "new"],
  ["an append", 16_384, true, "new"],
])(
  "on ext4, %s at %i of another file and a sync with isDataOnly %s leave the %s name",
  (_, offset, isDataOnly, name) => {
    const tree = newTree("ext4");
    const database = addFile(tree, "db", "12345");
    tree.resize(database, 16_384);
    addFile(tree, "old", "");
    tree.beginSync(database, { isDataOnly: true })();
    rename(tree, "old", "new");
    tree.write(database, offset, Buffer.from("x"));
    tree.beginSync(database, { isDataOnly })();
    tree.losePower(worstCase);
    expect([...tree.root.entries.keys()]).toEqual(["db", name]);
  },
);

const position = fc.nat(200_000);
const change = fc.oneof(
  fc.record({ offset: position, length: fc.integer({ min: 1, max: 80_000 }), byte: fc.nat(255) }),
  fc.record({ size: position }),
  fc.constant("sync" as const),
);

test("a file reads like a plain buffer, and a power loss returns it to its last sync", async () => {
  const resized = (bytes: Buffer, size: number): Buffer => Buffer.concat([bytes, Buffer.alloc(size)], size);
  await fc.assert(
    fc.property(fc.array(change), (changes) => {
      const { content, losePower } = loneFile();
      let [current, synced]: [Buffer, Buffer] = [Buffer.alloc(0), Buffer.alloc(0)];
      for (const each of changes) {
        if (each === "sync") {
          content.beginSync()();
          synced = current;
        } else if ("size" in each) {
          content.resize(each.size);
          current = resized(current, each.size);
        } else {
          const end = each.offset + each.length;
          content.write(each.offset, Buffer.alloc(each.length, each.byte));
          current = resized(current, Math.max(current.length, end)).fill(each.byte, each.offset, end);
        }
      }
      expect(current.equals(content.read(0, 1e6))).toBe(true);
      losePower();
      expect(synced.equals(content.read(0, 1e6))).toBe(true);
    }),
  );
});

test("a sync does not cover a write that began after it", () => {
  const { content, losePower } = loneFile();
  content.write(0, Buffer.from("early"));
  const endSync = content.beginSync();
  content.write(5, Buffer.from("late"));
  endSync();
  expect(losePower()).toBe(4);
  expect(textOf(content)).toBe("early");
});

test("a torn write keeps whole sectors", () => {
  const { content, losePower } = loneFile();
  content.write(0, Buffer.alloc(2_000, 1));
  const values = [0, 1, 2, 0];
  losePower("tail", { below: () => values.shift() ?? 0 });
  expect(content.read(0, 2_000)).toEqual(new Uint8Array(2_000).fill(1, 0, 1_024));
});

test.each<[FileSystemKind, "file" | "directory" | "nothing", string]>([
  ["posix", "nothing", "old"],
  ["posix", "file", "old"],
  ["posix", "directory", "new"],
  ["ext4", "nothing", "old"],
  ["ext4", "file", "new"],
])("on %s, a renamed file with a sync of %s has its %s name after a power loss", (kind, synced, name) => {
  const tree = newTree(kind);
  const [directory, node] = [tree.root, addFile(tree, "old", "")];
  tree.beginSync(directory)();
  rename(tree, "old", "new");
  if (synced !== "nothing") tree.beginSync(synced === "file" ? node : directory)();
  tree.losePower(worstCase);
  expect([...directory.entries.keys()]).toEqual([name]);
});

test("the bytes of a failed sync stay readable, and a second sync does not save them", () => {
  const { content, losePower } = loneFile();
  content.write(0, Buffer.from("old"));
  content.beginSync()();
  content.write(0, Buffer.from("newer"));
  content.beginSync()("failed");
  content.beginSync()();
  expect(textOf(content)).toBe("newer");
  expect(losePower("tail", { below: (bound) => bound - 1 })).toBe(5);
  expect(textOf(content)).toBe("old\0\0");
});

test("after a failed sync, only the pages that are written again become durable", () => {
  const { content, losePower } = loneFile();
  content.write(0, Buffer.alloc(8_192, "a"));
  content.beginSync()("failed");
  content.write(8_191, Buffer.from("b"));
  content.beginSync()();
  expect(losePower()).toBe(4_096);
  expect(textOf(content)).toBe(`${"\0".repeat(4_096)}${"a".repeat(4_095)}b`);
});

test("a file that is never synced writes its oldest changes back", () => {
  const { content, losePower } = loneFile();
  for (let offset = 0; offset < 20_000; offset++) content.write(offset, Uint8Array.of(1));
  losePower();
  expect(content.size).toBe(8_192);
});

test("a preallocated file takes no memory", () => {
  const { content } = loneFile();
  content.resize(2 ** 50);
  content.write(2 ** 49, Uint8Array.of(7));
  expect(content.read(2 ** 49 - 1, 3)).toEqual(Uint8Array.of(0, 7, 0));
});

test.each<[FileSystemKind, string, string]>([
  ["ext4", "present", "\0\0\0"],
  ["ext4", "absent", ""],
  ["posix", "present", ""],
])("on %s, an unsynced file that is renamed to the name %s holds %j after a power loss", (kind, name, text) => {
  const tree = newTree(kind);
  addFile(tree, "present", "old");
  tree.syncAll();
  addFile(tree, "temporary", "new");
  rename(tree, "temporary", name);
  tree.beginSync(tree.root)();
  tree.losePower(worstCase);
  expect(textOf(fileOf(tree, name).content)).toBe(text);
});

test("on ext4, a replaced file holds its old content, its new one or zeros after any power loss", () => {
  const texts = Array.from({ length: 100 }, (_, seed) => {
    const tree = newTree("ext4");
    addFile(tree, "file", "old");
    tree.syncAll();
    addFile(tree, "temporary", "new");
    rename(tree, "temporary", "file");
    tree.losePower(new SimRandom(seed));
    return textOf(fileOf(tree, "file").content);
  });
  expect(new Set(texts)).toEqual(new Set(["old", "new", "\0\0\0"]));
});

test("a change of names is refused with the errno of Linux", () => {
  const tree = newTree("posix");
  const [directory, inner] = [tree.root, tree.newDirectory(0o700)];
  tree.add({ directory, name: "full" }, inner);
  tree.add({ directory, name: "empty" }, tree.newDirectory(0o700));
  tree.add({ directory: inner, name: "link" }, addFile(tree, "file", ""));
  expect([
    tree.add({ directory, name: "file" }, tree.newFile(0o600)),
    tree.remove({ directory, name: "full" }),
    rename(tree, "absent", "file"),
    rename(tree, "file", "empty"),
    rename(tree, "empty", "file"),
    rename(tree, "empty", "full"),
    tree.rename({ from: { directory, name: "full" }, to: { directory: inner, name: "self" } }),
  ]).toEqual(["EEXIST", "ENOTEMPTY", "ENOENT", "EISDIR", "ENOTDIR", "ENOTEMPTY", "EINVAL"]);
});

logDiskSuite({
  name: "file tree",
  canLosePower: true,
  open: async (seed) => {
    const tree = newTree("posix");
    const random = new SimRandom(seed);
    const names = (): string[] => [...tree.root.entries.keys()].sort();
    const sync = async (): Promise<void> => {
      for (const node of [...tree.root.entries.values(), tree.root]) tree.beginSync(node)();
    };
    return {
      carryOut: async (operations) => {
        for (const each of operations) {
          if (each.type === "create") tree.resize(addFile(tree, each.segment, ""), each.expectedBytes);
          else if (each.type === "append") tree.write(fileOf(tree, each.segment), each.offset, each.bytes);
          else if (each.type === "truncate") tree.resize(fileOf(tree, each.segment), each.sizeBytes);
          else if (each.type === "remove") tree.remove({ directory: tree.root, name: each.segment });
        }
      },
      sync,
      // A member syncs the segments that it finds at its start.
      crash: ({ powerLoss }) => {
        if (powerLoss) tree.losePower(random);
        return sync();
      },
      read: async () => names().map((name) => ({ name, bytes: fileOf(tree, name).content.read(0, 1e6) })),
      close: async () => undefined,
    };
  },
});

test("a sync of one page saves that page, and leaves the order of all other changes intact", async () => {
  const offset = fc.nat(3 * 4_096);
  const steps = fc.array(fc.tuple(fc.constantFrom("write", "write", "resize", "sync"), offset, fc.nat(5_000)));
  await fc.assert(
    fc.property(steps, fc.nat(3), fc.boolean(), fc.nat(), (made, page, syncsAll, luck) => {
      const { content, losePower } = loneFile();
      const rangeAt = (at: number) => ({ start: at - (at % 4_096), end: at - (at % 4_096) + 4_096 });
      for (const [position, [step, at, length]] of made.entries()) {
        if (step === "write") content.write(at, new Uint8Array(length).fill(position + 1));
        else if (step === "resize") content.resize(at);
        else content.beginSync(rangeAt(at))();
      }
      const range = syncsAll ? undefined : rangeAt(4_096 * page);
      const saved = () => {
        const bytes = Buffer.alloc(range === undefined ? 5 * 4_096 : 4_096);
        content.readInto(bytes, range?.start ?? 0);
        return bytes;
      };
      const before = saved();
      content.beginSync(range)();
      losePower("tail", { below: (count) => luck % count });
      return saved().equals(before);
    }),
  );
});
