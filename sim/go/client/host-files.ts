/*
 * Shows guests the files of this machine. Each is copied into memory at its first use, so a guest can change none of them.
 */
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  type Stats,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import {
  type DirectoryNode,
  type FileTree,
  nodeAt,
  type Place,
  type TreeNode,
} from "../../../scenarios/disk/file-tree.ts";
import type { Underlay } from "../../machine/disk.ts";

/** Their content changes from one moment to the next, or describes another network. */
const hidden = ["/proc", "/sys", "/dev", "/etc/resolv.conf", "/etc/nsswitch.conf"];
const fileBytesMax = 256 << 20;

export class HostFiles implements Underlay {
  readonly #tree: FileTree;
  /** The real path of each directory that shows one. */
  readonly #sources = new Map<TreeNode, string>();
  /** The real paths that were looked for. A file that a guest has removed must not come back. */
  readonly #seen = new Set<string>();
  /** The files that a listing has named, and whose content is not read yet. */
  readonly #unread = new Map<TreeNode, string>();
  readonly #savedLinks = new Set<string>();

  constructor(tree: FileTree) {
    this.#tree = tree;
    this.#sources.set(tree.root, "/");
    this.show("/tmp", "/tmp");
  }

  /** Shows a real directory at another path. */
  show(path: string, source: string): void {
    this.#sources.set(this.#directoryAt(path), source);
  }

  /** Appends to a file that only guests see. */
  append(folder: string, name: string, bytes: Uint8Array): void {
    const place = { directory: this.#directoryAt(folder), name };
    const file = nodeAt(place) ?? this.#tree.newFile(0o644);
    this.#tree.add(place, file);
    if (file.type === "file") this.#tree.write(file, file.content.size, bytes);
  }

  /** Makes the real directory equal to what guests see at that path. */
  save(path: string): void {
    const directory = this.#directoryAt(path);
    const target = this.#sources.get(directory);
    if (target !== undefined) this.#save(directory, target);
  }

  beforeLookup(place: Place): void {
    this.#reveal(place);
    const node = nodeAt(place);
    const source = node && this.#unread.get(node);
    if (node?.type !== "file" || source === undefined) return;
    this.#unread.delete(node);
    const bytes = unlessRefused(() => readFileSync(source));
    if (bytes === undefined) this.#tree.remove(place);
    else this.#tree.write(node, 0, bytes);
  }

  beforeListing(directory: DirectoryNode): void {
    const source = this.#sources.get(directory);
    const names = source === undefined ? undefined : unlessRefused(() => readdirSync(source));
    for (const name of names?.sort() ?? []) this.#reveal({ directory, name });
  }

  #reveal(place: Place): void {
    const folder = this.#sources.get(place.directory);
    if (folder === undefined) return;
    const source = join(folder, place.name);
    if (this.#seen.has(source) || hidden.includes(source)) return;
    this.#seen.add(source);
    const node = nodeAt(place) === undefined ? this.#nodeFor(unlessRefused(() => statSync(source))) : undefined;
    if (node === undefined) return;
    this.#tree.add(place, node);
    (node.type === "file" ? this.#unread : this.#sources).set(node, source);
  }

  #nodeFor(stat: Stats | undefined): TreeNode | undefined {
    // A guest owns every file, and may read what this user has read.
    if (stat?.isDirectory()) return this.#tree.newDirectory((stat.mode & 0o7777) | 0o500);
    return stat?.isFile() && stat.size <= fileBytesMax ? this.#tree.newFile((stat.mode & 0o7777) | 0o400) : undefined;
  }

  /** Creates what is missing. */
  #directoryAt(path: string): DirectoryNode {
    let directory = this.#tree.root;
    for (const name of path.split("/").filter((part) => part !== "")) {
      const place = { directory, name };
      this.#reveal(place);
      const found = nodeAt(place);
      directory = found?.type === "directory" ? found : this.#tree.newDirectory(0o755);
      if (found !== directory) this.#tree.remove(place);
      this.#tree.add(place, directory);
    }
    return directory;
  }

  #save(directory: DirectoryNode, target: string): void {
    mkdirSync(target, { recursive: true });
    for (const name of readdirSync(target)) {
      const path = join(target, name);
      if (this.#seen.has(path) && !directory.entries.has(name)) rmSync(path, { recursive: true, force: true });
    }
    for (const [name, node] of directory.entries) {
      if (this.#unread.has(node)) continue;
      const path = join(target, name);
      // Nothing may be written through a link that an earlier save has made.
      if (node.type === "symlink" || this.#savedLinks.delete(path)) rmSync(path, { recursive: true, force: true });
      if (node.type === "directory") this.#save(node, path);
      else if (node.type === "file") writeFileSync(path, node.content.read(0, node.content.size));
      else {
        symlinkSync(node.target, path);
        this.#savedLinks.add(path);
      }
    }
  }
}

/** A file that this user cannot read does not exist for a guest. */
function unlessRefused<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof Error && "code" in error)) throw error;
    return undefined;
  }
}
