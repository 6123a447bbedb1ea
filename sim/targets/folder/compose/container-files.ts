/*
 * Reads the files that a container will see at its first start: those of its image, below its mounts.
 */

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, relative } from "node:path";
import { isBelow, isReadable } from "../../../../reports/host/paths.ts";
import type { LowerDirectory } from "../../../../scenarios/disk/lower-node.ts";
import type { Mount } from "../../../../scenarios/targets/folder/container.ts";
import { nodeAt } from "../../../linux/images/image.ts";

/** A regular file. */
export interface ContainerFile {
  readonly permissions: number;
  readonly sizeBytes: number;
  /** Its path on this computer, if it is mounted from there. */
  readonly source?: string;
  read(): Buffer;
}

/** All paths are absolute. */
export class ContainerFiles {
  readonly #root: LowerDirectory;
  readonly #mounts: readonly Mount[];

  constructor(root: LowerDirectory, mounts: readonly Mount[]) {
    this.#root = root;
    this.#mounts = mounts;
  }

  fileAt(path: string): ContainerFile | undefined {
    const { mount, node, source } = this.#find(path);
    if (node?.type === "file") return { ...node, read: () => readFileSync(node.realPath) };
    if (mount?.type === "text" && mount.path === path)
      return { permissions: mount.permissions, sizeBytes: mount.text.length, read: () => Buffer.from(mount.text) };
    if (source === undefined || !isReadable(source)) return undefined;
    const { mode, size } = statSync(source);
    return { permissions: mode, sizeBytes: size, source, read: () => readFileSync(source) };
  }

  /** Sorted. Empty for anything but a directory. */
  namesIn(path: string): string[] {
    const { node, source } = this.#find(path);
    const names = [
      ...(node?.type === "directory" ? node.entries.keys() : []),
      ...(source !== undefined && existsSync(source) && statSync(source).isDirectory() ? readdirSync(source) : []),
      ...this.#mounts.flatMap((it) => (isBelow(it.path, path) && relative(path, it.path).split("/")[0]) || []),
    ];
    return [...new Set(names)].sort();
  }

  #find(path: string) {
    const mount = this.#mounts.findLast((it) => isBelow(path, it.path));
    const showsImage = mount === undefined || (mount.type === "volume" && mount.copiesImage);
    return {
      mount,
      node: showsImage ? nodeAt(this.#root, path) : undefined,
      source: mount?.type === "bind" ? join(mount.realPath, relative(mount.path, path)) : undefined,
    };
  }
}
