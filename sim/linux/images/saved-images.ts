/*
 * Lists the images in a folder's `images/`. The cache remembers the list of each archive until the file changes.
 */
import { existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../../core/text.ts";
import { compressionOf, readStart } from "./archive/bytes.ts";
import { catalogOf, type Listed } from "./archive/catalog.ts";
import { type Members, openMembers, type Workplace, wholeFile } from "./archive/members.ts";
import { archiveEnding, type Saved } from "./choice.ts";
import { keepFact, keptFact } from "./image-cache.ts";
import { isAboutInput } from "./problem.ts";

export interface SavedImages {
  readonly images: readonly Saved[];
  /** The archives and layouts that cannot be read. */
  readonly unreadable: readonly { readonly path: string; readonly problem: string }[];
  /** Opens each path once. */
  membersOf(path: string): Promise<Members>;
}

const depthMax = 4;
/** Raise this number when `Listed` changes, so that older lists in the cache are ignored. */
const listFormat = 2;

/** Follows links, and ignores hidden names and other files, such as a README. */
export async function savedImagesIn(folder: string, workplace: Workplace): Promise<SavedImages> {
  const images: Saved[] = [];
  const unreadable: { path: string; problem: string }[] = [];
  const [opened, visited] = [new Map<string, Members>(), new Set<string>()];
  const membersOf = async (path: string): Promise<Members> => {
    const members = opened.get(path) ?? (await openMembers(path, workplace));
    opened.set(path, members);
    return members;
  };
  const list = async (path: string, depth: number): Promise<readonly Listed[]> => {
    const [stats, realPath] = [statSync(path, { bigint: true }), realpathSync(path)];
    if (!stats.isDirectory()) {
      if (!isArchive(path)) return [];
      const key = [listFormat, realPath, stats.ino, stats.size, stats.mtimeNs, stats.ctimeNs].join(" ");
      return keptFact<readonly Listed[]>(key) ?? keepFact(key, catalogOf(await membersOf(path)));
    }
    const names = readdirSync(path).filter((name) => !name.startsWith("."));
    const isLayout = ["oci-layout", "index.json", "manifest.json"].some((name) => names.includes(name));
    if (depth < (isLayout ? 1 : depthMax) && !visited.has(realPath)) {
      visited.add(realPath);
      const others = isLayout ? names.filter((name) => !/^blobs$|^[\da-f]{64}/.test(name)) : names;
      for (const name of others.sort()) await visit(join(path, name), depth + 1);
    }
    return isLayout ? catalogOf(await membersOf(path)) : [];
  };
  const visit = async (path: string, depth: number): Promise<void> => {
    try {
      for (const image of await list(path, depth)) images.push({ ...image, path });
    } catch (error) {
      if (!isAboutInput(error)) throw error;
      unreadable.push({ path, problem: messageOf(error) });
    }
  };
  if (existsSync(folder)) await visit(folder, 0);
  return { images, unreadable, membersOf };
}

function isArchive(path: string): boolean {
  const file = wholeFile(path);
  if (file === undefined) return false;
  // A project may keep its pictures in a folder of this name.
  if (/\.(?:svgz|[ew]mz|(?:svg|png|jpe?g|gif|ico|webp|bmp|xcf)\.\w+)$/i.test(path)) return false;
  return archiveEnding.test(path) || compressionOf(file) !== undefined || readStart(file, 262).includes("ustar", 257);
}
