/*
 * Reads what is appended to files that a server may also truncate, rename and delete. All calls are asynchronous, because
 * the drill's file system may hold a call until the drill itself goes on.
 */
import type { Stats } from "node:fs";
import { type FileHandle, open, readdir, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { matcherOf } from "../../../scenarios/run/logs/log-files.ts";

/** The new bytes of one file. */
export interface Growth {
  readonly path: string;
  /** It stays the same when the file is renamed. */
  readonly identity: string;
  readonly bytes: Uint8Array;
  readonly modifiedMs: number;
}

interface Position {
  readonly offset: number;
  /** The bytes before the offset. If the file has others there, it was written again from its start. */
  readonly last: Buffer;
  readonly modifiedMs: number;
}

const comparedBytes = 256;

/** Remembers how far it has read each file. */
export class GrowingFiles {
  readonly #positions = new Map<string, Position>();
  /** The files that have not changed since `skip`. */
  #skipped = new Set<string>();

  /** Drops what these files have so far. */
  async skip(paths: Iterable<string>): Promise<void> {
    await this.read(paths);
    this.#skipped = new Set(this.#positions.keys());
  }

  /** Returns the file that has changed last as the last one. A path that names no regular file has no bytes. */
  async read(paths: Iterable<string>): Promise<Growth[]> {
    const all: Growth[] = [];
    for (const path of paths) {
      const status = await unlessMissing(stat(path));
      const known = status && this.#positions.get(identityOf(status));
      if (!status?.isFile() || (known?.offset === status.size && known.modifiedMs === status.mtimeMs)) continue;
      const file = await unlessMissing(open(path));
      if (file !== undefined) all.push({ path, ...(await this.#readOn(file).finally(() => file.close())) });
    }
    return all.sort((a, b) => a.modifiedMs - b.modifiedMs);
  }

  async #readOn(file: FileHandle): Promise<Omit<Growth, "path">> {
    const status = await file.stat();
    const [identity, modifiedMs] = [identityOf(status), status.mtimeMs];
    const readFrom = async (position: number): Promise<Buffer> => {
      const buffer = Buffer.alloc(Math.max(0, status.size - position));
      return buffer.subarray(0, (await file.read(buffer, 0, buffer.length, position)).bytesRead);
    };
    const { offset = 0, last = Buffer.alloc(0) } = this.#positions.get(identity) ?? {};
    const rest = await readFrom(offset - last.length);
    // A server that fails at each start may replace its log by the same text.
    const isRewritten = this.#skipped.delete(identity) && status.size === offset;
    const hasGrown = !isRewritten && rest.subarray(0, last.length).equals(last);
    const [start, read] = hasGrown ? [offset - last.length, rest] : [0, await readFrom(0)];
    const position = { offset: start + read.length, last: Buffer.from(read.subarray(-comparedBytes)), modifiedMs };
    this.#positions.set(identity, position);
    return { identity, modifiedMs, bytes: read.subarray(hasGrown ? last.length : 0) };
  }
}

const identityOf = ({ dev, ino }: Stats): string => `${dev} ${ino}`;

/** Expands each `*` of an absolute pattern. A returned path need not exist. */
export async function pathsMatching(pattern: string): Promise<string[]> {
  if (!pattern.includes("*")) return [pattern];
  const matcher = matcherOf(basename(pattern));
  const paths: string[] = [];
  for (const folder of await pathsMatching(dirname(pattern))) {
    const names = (await unlessMissing(readdir(folder))) ?? [];
    paths.push(...names.filter((name) => matcher.test(name)).map((name) => join(folder, name)));
  }
  return paths;
}

const missing = ["ENOENT", "ENOTDIR", "ESTALE"];

/** Resolves to undefined if the file of that call is not there. @param codes the errors that say so */
export const unlessMissing = <Result>(call: Promise<Result>, codes = missing): Promise<Result | undefined> =>
  call.catch((error: NodeJS.ErrnoException) => (codes.includes(`${error.code}`) ? undefined : Promise.reject(error)));
