/*
 * Keeps unpacked images in the cache. Each is a folder of numbered files with an index, and appears or disappears in one
 * rename. A process has a shared flock(2) on each image that it uses. The kernel frees that lock at any end of the
 * process, and keeps it while the process is stopped in a debugger.
 */

import { randomUUID } from "node:crypto";
import {
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { rm } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";
import type Koffi from "koffi";
import { unlessFailsWith } from "../../../reports/host/paths.ts";
import { cacheFolder, hashOf, markAsUsed, unlessReadOnly } from "../../go/compile/cache.ts";
import type { ImageConfig } from "./archive/documents.ts";
import { blockBytes } from "./limits.ts";

/** What the cache knows about an image besides its tree. */
export interface Summary {
  readonly config: ImageConfig;
  /** That of the computer which has unpacked it. Absent in the entries of earlier releases. */
  readonly platform?: string;
  readonly createdMs?: number | undefined;
  /** The size of each file, by its id. A file that a later layer has removed has -1. */
  readonly sizes: readonly number[];
}

const lockModes = { shared: 1, exclusiveAtOnce: 2 | 4 } as const;
const factUnusedMsMax = 30 * 24 * 3_600_000;
/** The descriptors of this thread's locks, by the image's folder. */
const held = new Map<string, number>();
let flock: ((file: number, mode: number) => number) | undefined;

/** The number is that of the format. */
const imagesFolder = (): string => join(cacheFolder(), "images-1");
/** The digest may come from a plan, so it is not trusted as a path. */
export const folderOf = (digest: string): string => join(imagesFolder(), digest.replaceAll(/\W/g, "-"));
export const contentPathOf = (folder: string, id: number): string => `${folder}/${id}`;

function lock(file: number, mode: number): boolean {
  flock ??= (createRequire(import.meta.url)("koffi") as typeof Koffi).load(null).func("int flock(int, int)");
  return flock(file, mode) === 0;
}

const unlessMissing = <Value>(read: () => Value): Value | undefined => unlessFailsWith(["ENOENT"], read);

/** The text follows its hash, so that a reader recognizes a damaged or half-written file. */
const writeChecked = (path: string, text: string): void => writeFileSync(path, `${hashOf(text)}\n${text}`);

function readChecked(path: string): string | undefined {
  const bytes = unlessMissing(() => readFileSync(path));
  const text = bytes?.subarray(bytes.indexOf("\n") + 1);
  return text && bytes?.indexOf(hashOf(text)) === 0 ? text.toString() : undefined;
}

function readValue<Value>(path: string): Value | undefined {
  const text = readChecked(path);
  return text === undefined ? undefined : JSON.parse(text);
}

/** Protects the image from removal until this thread ends. Returns false if it is gone. */
function hold(folder: string): boolean {
  const file = held.get(folder) ?? unlessMissing(() => openSync(folder, "r"));
  if (file === undefined) return false;
  // On a file system without locks, the lock for a removal fails too.
  lock(file, lockModes.shared);
  held.set(folder, file);
  if (fstatSync(file).ino === statSync(folder, { throwIfNoEntry: false })?.ino) return true;
  closeSync(file);
  held.delete(folder);
  return hold(folder);
}

/** Reads an image's index, and keeps the image in the cache until this thread ends. */
export function useImage(digest: string): (Summary & { readonly tree: string }) | undefined {
  const folder = folderOf(digest);
  if (!hold(folder)) return undefined;
  markAsUsed(folder);
  const [summary, tree] = [readValue<Summary>(join(folder, "summary")), readChecked(join(folder, "tree"))];
  return summary === undefined || tree === undefined ? undefined : { ...summary, tree };
}

/** Like {@link useImage}, but it also checks that the image's files are complete. */
export function isCached(digest: string): boolean {
  const [folder, sizes] = [folderOf(digest), useImage(digest)?.sizes];
  if (sizes === undefined) return false;
  const fileCount = readdirSync(folder).filter((name) => /^\d+$/.test(name)).length;
  if (fileCount < sizes.filter((sizeBytes) => sizeBytes >= 0).length) return false;
  const isWhole = (sizeBytes: number, id: number): boolean =>
    sizeBytes < 0 || statSync(contentPathOf(folder, id), { throwIfNoEntry: false })?.size === sizeBytes;
  return keptFact(wholeKeyOf(folder)) === true || keepFact(wholeKeyOf(folder), sizes.every(isWhole));
}

/** A power loss or a broken copy can leave files short. A look at each is slow, so its result counts until a reboot. */
function wholeKeyOf(folder: string): string {
  const boot = unlessMissing(() => readFileSync("/proc/sys/kernel/random/boot_id", "utf8")) ?? process.pid;
  return `${folder} ${statSync(folder).ino} ${boot}`;
}

/** Moves a folder with an image's files into the cache, where it replaces a damaged copy. */
export function addImage(digest: string, draft: string, summary: Summary, tree: string): void {
  writeChecked(join(draft, "summary"), JSON.stringify(summary));
  writeChecked(join(draft, "tree"), tree);
  mkdirSync(imagesFolder(), { recursive: true });
  const folder = folderOf(digest);
  if (existsSync(folder)) renameSync(folder, `${draft}.damaged`);
  renameSync(draft, folder);
  keepFact(wholeKeyOf(folder), true);
  hold(folder);
}

/** Removes the images that were unused for the longest time, until the cache has its size, and also old facts. */
export async function trimCache(scratch: string, bytesMax: number): Promise<void> {
  const images: { path: string; usedMs: number; sizeBytes: number }[] = [];
  for (const name of unlessMissing(() => readdirSync(imagesFolder())) ?? []) {
    const path = join(imagesFolder(), name);
    const stats = statSync(path);
    if (stats.isDirectory()) {
      const sizes = readValue<Summary>(join(path, "summary"))?.sizes;
      const blocks = sizes?.reduce((sum, size) => sum + Math.ceil(size / blockBytes), 0);
      if (blocks === undefined) await removeUnlessUsed(path, scratch);
      else images.push({ path, usedMs: stats.mtimeMs, sizeBytes: blocks * blockBytes });
    } else if (Date.now() - stats.mtimeMs > factUnusedMsMax) await rm(path);
  }
  let excessBytes = images.reduce((sum, { sizeBytes }) => sum + sizeBytes, -bytesMax);
  for (const { path, sizeBytes } of images.sort((a, b) => a.usedMs - b.usedMs))
    if (excessBytes > 0 && (await removeUnlessUsed(path, scratch))) excessBytes -= sizeBytes;
}

async function removeUnlessUsed(folder: string, scratch: string): Promise<boolean> {
  const [file, aside] = [openSync(folder, "r"), join(scratch, randomUUID())];
  try {
    if (!lock(file, lockModes.exclusiveAtOnce)) return false;
    renameSync(folder, aside);
  } finally {
    closeSync(file);
  }
  await rm(aside, { recursive: true });
  return true;
}

const factPathOf = (key: string): string => join(imagesFolder(), `fact-${hashOf(key)}`);

/** Keeps a small value that is costly to find out, such as the list of an archive's images. Returns the value. */
export function keepFact<Value>(key: string, value: Value): Value {
  unlessReadOnly(() => {
    mkdirSync(imagesFolder(), { recursive: true });
    writeChecked(factPathOf(key), JSON.stringify(value));
  });
  return value;
}

/** Returns what {@link keepFact} has got, if the cache still has it. */
export function keptFact<Value>(key: string): Value | undefined {
  unlessMissing(() => markAsUsed(factPathOf(key)));
  return readValue(factPathOf(key));
}
