import fc from "fast-check";
import { expect, test } from "vitest";
import { FileContent } from "../../../../chaos/drill/disk/fuse/file-content.ts";
import { type FileSystemKind, FileTree } from "../../../../chaos/drill/disk/fuse/file-tree.ts";

/** The first random value of a power loss decides that it loses everything. */
const worstCase = { below: () => 0 };
const position = fc.nat(200_000);
const change = fc.oneof(
  fc.record({ offset: position, length: fc.integer({ min: 1, max: 80_000 }), byte: fc.nat(255) }),
  fc.record({ size: position }),
  fc.constant("sync" as const),
);

test("a file reads like a plain buffer, and a power loss returns it to its last sync", () => {
  const resized = (bytes: Buffer, size: number): Buffer => Buffer.concat([bytes, Buffer.alloc(size)], size);
  fc.assert(
    fc.property(fc.array(change), (changes) => {
      const content = new FileContent();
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
      expect(content.read(0, 1e6).equals(current)).toBe(true);
      content.losePower(worstCase, { losesAll: true });
      expect(content.read(0, 1e6).equals(synced)).toBe(true);
    }),
  );
});

test("a sync does not cover a write that began after it", () => {
  const content = new FileContent();
  content.write(0, Buffer.from("early"));
  const endSync = content.beginSync();
  content.write(5, Buffer.from("late"));
  endSync();
  expect(content.losePower(worstCase, { losesAll: true })).toBe(4);
  expect(content.read(0, 100).toString()).toBe("early");
});

test("a torn write keeps whole sectors", () => {
  const content = new FileContent();
  content.write(0, Buffer.alloc(2_000, 1));
  const values = [0, 1_100];
  content.losePower({ below: () => values.shift() ?? 0 }, { losesAll: false });
  expect(content.read(0, 2_000)).toEqual(Buffer.alloc(1_024, 1));
});

test.each<[FileSystemKind, "file" | "directory" | "nothing", string]>([
  ["posix", "nothing", "old"],
  ["posix", "file", "old"],
  ["posix", "directory", "new"],
  ["ext4", "nothing", "old"],
  ["ext4", "file", "new"],
])("on %s, a renamed file with a sync of %s has its %s name after a power loss", (kind, synced, name) => {
  const tree = new FileTree(kind, () => 1);
  const [directory, node] = [tree.root, tree.newFile(0o600)];
  tree.changeNames([{ directory, name: "old", node }]);
  tree.beginSync(directory)();
  tree.changeNames([
    { directory, name: "old" },
    { directory, name: "new", node },
  ]);
  if (synced !== "nothing") tree.beginSync(synced === "file" ? node : directory)();
  tree.losePower(worstCase);
  expect([...directory.entries.keys()]).toEqual([name]);
});
