/*
 * The files of a node, for faults that damage them.
 */
import { type DirectoryNode, type FileNode, type FileTree, pathOf } from "../../scenarios/disk/file-tree.ts";
import { imageOf, restoreImage } from "../../scenarios/disk/tree-image.ts";
import type { DataFile, DataFiles } from "../../scenarios/run/faults/disk-damage.ts";

/** Remembers the present files as those that the server has not written. */
export function nodeFilesOf(tree: FileTree): DataFiles {
  const [original, image] = [copyOf(tree.root), tree.root.lower && imageOf(tree)];
  const prepared = new Map(filesBelow(tree.root).map((file) => [pathOf(file), bytesOf(file)]));
  const isWritten = (file: FileNode): boolean => {
    const [path, bytes] = [pathOf(file), prepared.get(pathOf(file))];
    // Temporary files are no data, and a drill has them elsewhere.
    if (path.startsWith("/tmp/")) return false;
    if (file.hasLowerBytes) return false;
    return bytes?.length !== file.content.size || Buffer.compare(bytes, bytesOf(file)) !== 0;
  };
  return {
    written: () => filesBelow(tree.root).filter(isWritten).map(dataFileOf),
    reset: () => {
      if (image !== undefined) return restoreImage(tree, image);
      empty(tree, tree.root);
      original(tree, tree.root);
    },
  };
}

const bytesOf = ({ content }: FileNode): Uint8Array => content.read(0, content.size);

const filesBelow = (directory: DirectoryNode): FileNode[] =>
  [...directory.entries.values()].flatMap((node) =>
    node.type === "directory" ? filesBelow(node) : node.type === "file" ? [node] : [],
  );

const dataFileOf = (file: FileNode): DataFile => ({
  path: pathOf(file),
  size: file.content.size,
  read: (offset, length) => file.content.read(offset, length),
  write: (offset, bytes) => file.content.write(offset, bytes),
  truncate: (size) => file.content.resize(size),
});

/** Returns the function that creates the present entries again. */
function copyOf(source: DirectoryNode): (tree: FileTree, directory: DirectoryNode) => void {
  const creators = [...source.entries].map(([name, node]) => {
    const { permissions } = node;
    const [fill, bytes] = [node.type === "directory" && copyOf(node), node.type === "file" && bytesOf(node)];
    return (tree: FileTree, directory: DirectoryNode): void => {
      const made = fill ? tree.newDirectory(permissions) : bytes ? tree.newFile(permissions) : node;
      tree.add({ directory, name }, made);
      if (fill && made.type === "directory") fill(tree, made);
      if (bytes && made.type === "file") made.content.write(0, bytes);
    };
  });
  return (tree, directory) => {
    for (const create of creators) create(tree, directory);
  };
}

/** Removes all entries of the directory. */
export function empty(tree: FileTree, directory: DirectoryNode): void {
  for (const [name, node] of [...directory.entries]) {
    if (node.type === "directory") empty(tree, node);
    tree.remove({ directory, name });
  }
}
