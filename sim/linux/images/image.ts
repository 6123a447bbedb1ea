/*
 * Opens an image that `prepareImages` has put into the cache.
 */
import type { LowerDirectory, LowerFile } from "../../../scenarios/disk/lower-node.ts";
import { cacheFolder } from "../../go/compile/cache.ts";
import { RemovedFromCache } from "../../go/compile/go/build-error.ts";
import { linksMax } from "../../machine/lookup.ts";
import type { ImageConfig } from "./archive/documents.ts";
import { contentPathOf, folderOf, useImage } from "./image-cache.ts";
import { decodeTree } from "./tree-index.ts";

export type { ImageConfig };

export interface Image {
  readonly root: LowerDirectory;
  readonly config: ImageConfig;
  /** The time of its build, if it has one. */
  readonly createdMs?: number | undefined;
}

const opened = new Map<string, Image>();

/** Each thread reads an image once. @throws RemovedFromCache */
export function openImage(digest: string): Image {
  const folder = folderOf(digest);
  const known = opened.get(folder);
  if (known !== undefined) return known;
  const stored = useImage(digest);
  if (stored === undefined) throw new RemovedFromCache(`the image ${digest} was removed from ${cacheFolder()}`);
  const image = {
    root: decodeTree(stored.tree, (id) => contentPathOf(folder, id)),
    config: stored.config,
    createdMs: stored.createdMs,
  };
  opened.set(folder, image);
  return image;
}

/** Follows all links inside the image. Returns undefined for a missing name, and for a loop of links. */
export function nodeAt(root: LowerDirectory, path: string): LowerDirectory | LowerFile | undefined {
  const [pending, trail]: [string[], LowerDirectory[]] = [path.split("/"), []];
  let links = 0;
  for (let name = pending.shift(); name !== undefined; name = pending.shift()) {
    if (name === "..") trail.pop();
    if (name === "" || name === "." || name === "..") continue;
    const node = (trail.at(-1) ?? root).entries.get(name);
    if (node === undefined || node.type === "file") return pending.length === 0 ? node : undefined;
    if (node.type === "directory") trail.push(node);
    else {
      if (++links > linksMax) return undefined;
      if (node.target.startsWith("/")) trail.length = 0;
      pending.unshift(...node.target.split("/"));
    }
  }
  return trail.at(-1) ?? root;
}
