/*
 * Finds the members of a layout or an archive by their names. A plain archive is read in place.
 */
import { randomUUID } from "node:crypto";
import { appendFileSync, statSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { Allowance } from "../limits.ts";
import { BadImage } from "../problem.ts";
import { compressionOf, type Extent, readDecompressed, readStart } from "./bytes.ts";
import { TarReader, tarBlockBytes } from "./tar.ts";

/** Returns undefined if no regular file has that name. */
export type Members = (name: string) => Extent | undefined;

/** The simulator runs only programs of this platform. */
export interface Platform {
  readonly name: string;
  /** @param platform such as `linux/arm64/v8` */
  runs(platform: string): boolean;
}

/** What the steps of one preparation share. */
export interface Workplace {
  readonly platform: Platform;
  readonly signal: AbortSignal;
  onNote(text: string): void;
  /** Returns a temporary folder in the cache. The first call waits until no other command changes the images there. */
  scratch(): Promise<string>;
}

const linksMax = 8;
/** The result has no `..`. */
const rooted = (name: string): string => posix.resolve("/", name.replaceAll("\0", ""));

/** Returns undefined unless the path leads to a regular file. */
export function wholeFile(path: string): Extent | undefined {
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats?.isFile() ? { path, start: 0, sizeBytes: stats.size } : undefined;
}

/** Opens a folder or an archive. @throws BadImage */
export async function openMembers(path: string, workplace: Workplace): Promise<Members> {
  const file = wholeFile(path);
  if (file === undefined) return (name) => wholeFile(join(path, rooted(name)));
  if (file.sizeBytes === 0) throw new BadImage("it is empty");
  if (readStart(file, 64).includes("https://git-lfs"))
    throw new BadImage("it is only a pointer of Git LFS, which `git lfs pull` replaces");
  const allowance = new Allowance(path);
  return scan(compressionOf(file) === undefined ? file : await plainCopyOf(file, allowance, workplace), allowance);
}

/** The manifest comes last and the layers have any order, so one pass through a compressed archive is not enough. */
async function plainCopyOf(file: Extent, allowance: Allowance, { scratch, signal }: Workplace): Promise<Extent> {
  const copy = { path: join(await scratch(), randomUUID()), start: 0, sizeBytes: 0 };
  writeFileSync(copy.path, "");
  const onBytes = (bytes: Buffer): void => {
    allowance.addBytes(bytes.length);
    allowance.reserve(bytes.length);
    appendFileSync(copy.path, bytes);
    copy.sizeBytes += bytes.length;
  };
  await readDecompressed(file, { signal, onBytes });
  return copy;
}

function scan(archive: Extent, allowance: Allowance): Members {
  /** A string is the target of a link. Docker stores a repeated layer in that way. */
  const members = new Map<string, Extent | string>();
  const reader: TarReader = new TarReader(({ header, path, target, isFile, sizeBytes }) => {
    allowance.addName(path.length + target.length);
    const name = rooted(path);
    if (isFile) members.set(name, { path: archive.path, start: reader.position, sizeBytes });
    else if (header.type === "Link") members.set(name, rooted(target));
    else if (header.type === "SymbolicLink") members.set(name, posix.resolve(name, "..", target));
    return undefined;
  });
  for (; !reader.hasEnded; reader.skip()) {
    const block = readStart({ ...archive, start: Math.min(reader.position, archive.sizeBytes) }, tarBlockBytes);
    if (block.length < tarBlockBytes) throw new BadImage(`it is cut off after ${archive.sizeBytes} bytes`);
    reader.write(block);
  }
  return (name) => {
    let member = members.get(rooted(name));
    for (let links = 0; typeof member === "string" && links < linksMax; links++) member = members.get(member);
    return typeof member === "string" ? undefined : member;
  };
}
