/*
 * Compares a tree above lower files with a plain tree that has got the same files.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type DirectoryNode, FileTree, type Place, type TreeNode } from "../../../scenarios/disk/file-tree.ts";
import type { LowerEntry } from "../../../scenarios/disk/lower-node.ts";
import { untouchedNamesOf } from "../../../scenarios/disk/overlay.ts";
import { imageOf, restoreImage } from "../../../scenarios/disk/tree-image.ts";

const directories = ["", "/a", "/a/a", "/b"];
const linked = ["/a/f", "/b/f"];
const paths = [...directories, ...linked, "/f", "/a/a/f"];

function lowerAt(given: string): LowerEntry {
  const path = linked.includes(given) ? "/a/f" : given;
  return {
    ...{ path, inode: 1_000 + paths.indexOf(path), permissions: 0o700, modifiedMs: 0, sizeBytes: path.length },
    type: directories.includes(path) ? "directory" : "file",
    hardLinks: linked.includes(path) ? linked : undefined,
    child: (name) => (paths.includes(`${path}/${name}`) ? lowerAt(`${path}/${name}`) : undefined),
    names: () => ["a", "b", "f"].filter((name) => paths.includes(`${path}/${name}`)),
    open: () => ({ readAt: () => Buffer.from(path), close: () => undefined }),
  };
}

function treeOf(isOverlay: boolean, kind: "ext4" | "posix" = "ext4"): FileTree {
  let inodes = 0;
  const tree = new FileTree({ kind, nowMs: () => 0, nextInode: () => ++inodes });
  if (isOverlay) tree.layOver(lowerAt(""));
  const nodes = new Map<string, TreeNode>();
  for (const given of isOverlay ? [] : paths.slice(1)) {
    const [{ path, type }, place] = [lowerAt(given), placeOf(tree, given)];
    const node = nodes.get(path) ?? (type === "file" ? tree.newFile(0o700) : tree.newDirectory(0o700));
    nodes.set(path, node);
    if (place !== undefined) tree.add(place, node);
    if (node.type === "file") tree.write(node, 0, Buffer.from(path));
  }
  tree.syncAll();
  return tree;
}

function placeOf(tree: FileTree, path: string): Place | undefined {
  const parent = path.length > 2 ? placeOf(tree, path.slice(0, -2)) : undefined;
  const directory = path.length > 2 ? parent && tree.childOf(parent) : tree.root;
  return directory?.type === "directory" ? { directory, name: path.slice(-1) } : undefined;
}

const viewOf = (tree: FileTree, directory: DirectoryNode = tree.root): unknown =>
  [...untouchedNamesOf(directory), ...directory.entries.keys()].sort().map((name) => {
    const node = tree.childOf({ directory, name });
    const text =
      node?.type === "file" && (node.hasLowerBytes ? node.lower?.path : `${Buffer.from(node.content.read(0, 99))}`);
    return [name, node?.owner, node?.links, text, node?.type === "directory" && viewOf(tree, node)];
  });

type Call = (tree: FileTree, node: TreeNode, places: { from: Place; to: Place }) => unknown;
const calls = {
  remove: (tree, _, { from }) => tree.remove(from),
  rename: (tree, _, places) => tree.rename(places),
  link: (tree, node, { to }) => node.type === "file" && tree.add(to, node),
  mkdir: (tree, _, { to }) => tree.add(to, tree.newDirectory(0o700)),
  chown: (tree, node) => tree.changeAttributes(node, { owner: 7 }),
  truncate: (tree, node) => node.type === "file" && tree.resize(node, 1),
  sync: (tree, node) => tree.beginSync(node)(),
  losePower: (tree) => tree.losePower({ below: () => 0 }, "all").lostNames,
  restore: (tree) => (tree.root.lower ? restoreImage(tree, structuredClone(imageOf(tree.copy()))) : tree.syncAll()),
} satisfies Record<string, Call>;

test("lower files behave like synced files in all calls, power losses and images", async () => {
  const path = fc.constantFrom(...paths.slice(1), "/c", "/c/f", "/c/a", "/b/a", "/b/a/f");
  const steps = fc.array(fc.tuple(fc.constantFrom(...Object.entries<Call>(calls)), path, path), { minLength: 15 });
  const property = fc.property(fc.constantFrom("ext4", "posix"), steps, (kind, all) => {
    const [actual, expected] = [treeOf(true, kind), treeOf(false, kind)].map((tree) => {
      const results = all.map(([[, call], ...ends]) => {
        const [from, to] = ends.map((end) => placeOf(tree, end));
        const node = from && tree.childOf(from);
        return from && to && node && call(tree, node, { from, to });
      });
      return [results, viewOf(tree)];
    });
    expect(actual).toEqual(expected);
  });
  await fc.assert(property, { numRuns: 150, seed: 1 });
});

test("a file that is only looked at enters no image, and takes no memory of the disk", () => {
  const tree = treeOf(true);
  expect(viewOf(tree)).toEqual(viewOf(treeOf(false)));
  expect([imageOf(tree).map(({ path }) => path), tree.heldBytes]).toEqual([[""], 0]);
});
