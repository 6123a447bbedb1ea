/*
 * Shows guests the files of this computer, which they need for their programs and libraries. They can only read them.
 * Devices, pipes and sockets are hidden, and so are owners, the numbers of inodes, and the order of names.
 */
import { accessSync, closeSync, lstatSync, openSync, readdirSync, readlinkSync, readSync, type Stats } from "node:fs";
import { longs, pageBytes } from "../linux/bytes.ts";
import { E } from "../linux/errors.ts";
import type { FileStatus } from "../linux/x86-64.ts";
import { below, type Entry, type MappedSource, NamedFile, rights } from "./entry.ts";
import { fileType, O } from "./open-file.ts";

/** Returns undefined if the file is missing, or if this user may not use it. */
function unlessRefused<Value>(use: () => Value): Value | undefined {
  try {
    return use();
  } catch (error) {
    if (["ENOENT", "EACCES", "EPERM", "ENOTDIR", "ENAMETOOLONG"].includes(Object(error).code)) return undefined;
    throw error;
  }
}

class HostFile extends NamedFile {
  readonly #realPath: string;
  readonly #descriptor: number;

  constructor(entry: Entry, flags: number, realPath: string) {
    super(entry, flags);
    this.#realPath = realPath;
    this.#descriptor = openSync(realPath, "r");
  }

  override readAt(offset: number, length: number): Uint8Array {
    const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(length, this.status().size - offset)));
    return bytes.length === 0 ? bytes : bytes.subarray(0, readSync(this.#descriptor, bytes, 0, bytes.length, offset));
  }

  override mapped(): MappedSource {
    return { path: this.#realPath, identity: this.#realPath };
  }

  protected override close(): void {
    closeSync(this.#descriptor);
  }
}

/** Remembers each entry, so a file does not appear or vanish during one start. */
export class HostFiles {
  /** The real paths of the files that guests have opened. */
  readonly opened = new Set<string>();
  readonly #entries = new Map<string, Entry | undefined>();
  readonly #inodes = new Map<string, number>();

  /** @param realPath differs from the path for a file that guests see at another place */
  entryAt(path: string, realPath = path): Entry | undefined {
    if (!this.#entries.has(path)) {
      const stats = unlessRefused(() => lstatSync(realPath, { throwIfNoEntry: false }));
      const isShown = stats !== undefined && (stats.isFile() || stats.isDirectory() || stats.isSymbolicLink());
      this.#entries.set(path, isShown ? this.#entryOf(path, realPath, stats) : undefined);
    }
    return this.#entries.get(path);
  }

  #entryOf(path: string, realPath: string, stats: Stats): Entry {
    const status = this.#statusOf(stats);
    const allows = (wanted: number): boolean =>
      !(wanted & rights.write) && unlessRefused(() => accessSync(realPath, wanted) ?? true) === true;
    const entry: Entry = {
      path,
      type: stats.mode & fileType.mask,
      status: () => status,
      // A lookup fails by itself in a directory that cannot be searched.
      allows: (wanted) => (stats.isDirectory() && wanted === rights.execute) || allows(wanted),
      open: (flags) => {
        if (!stats.isFile() || flags & O.path) return new NamedFile(entry, flags);
        this.opened.add(realPath);
        return unlessRefused(() => new HostFile(entry, flags, realPath)) ?? E.ACCES;
      },
      ...(stats.isSymbolicLink() && { target: () => readlinkSync(realPath) }),
      ...(stats.isDirectory() && {
        child: (name) => this.entryAt(below({ path }, name), below({ path: realPath }, name)),
        names: () => unlessRefused(() => readdirSync(realPath).sort()) ?? [],
      }),
    };
    return entry;
  }

  /** The time of the last change stays, because Python and the JVM check their caches by it. */
  #statusOf(stats: Stats): FileStatus {
    const key = `${stats.dev} ${stats.ino}`;
    const inode = this.#inodes.get(key) ?? this.#inodes.size + 1;
    this.#inodes.set(key, inode);
    const time = longs(Math.floor(stats.mtimeMs / 1_000), 0);
    const size = stats.isDirectory() ? pageBytes : stats.size;
    return { device: 4, inode, links: 1, mode: stats.mode, owner: 0, size, times: [time, time, time] };
  }
}
