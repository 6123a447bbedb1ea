/*
 * What a path can name, and the entries that exist only in the simulator: devices, and the files of /proc and /etc.
 */
import { assert } from "../../../core/index.ts";
import { hashName } from "../../machine/random.ts";
import { noBytes } from "../bytes.ts";
import type { Credentials } from "../ptrace/credentials.ts";
import { E } from "../ptrace/errors.ts";
import type { FileStatus } from "../ptrace/file-status.ts";
import { fileType, O, OpenFile, plainStatus } from "./open-file.ts";
import type { StoredPages } from "./stored-pages.ts";

/** A file, a directory, a link or a device. */
export interface Entry {
  /** Absolute, and without links. */
  readonly path: string;
  /** A value of `fileType`. */
  readonly type: number;
  status(): FileStatus;
  /** Whether a thread has these rights of access(2). */
  allows(rights: number, who: Credentials): boolean;
  /** The caller has checked the type and the rights. */
  open(flags: number): OpenFile | number;
  /** Only a directory has these two. */
  child?(name: string): Entry | undefined;
  names?(): readonly string[];
  /** Called when a guest resolves a path through this entry, but not when it only lists the parent directory. */
  noteLookup?(): void;
  /** Only a link has it. */
  target?(): string;
  /** A link of /proc/PID/fd leads here, whatever its text says. */
  readonly leadsTo?: Entry;
}

/** As for access(2). */
export const rights = { execute: 1, write: 2, read: 4 } as const;

/** The path of a name in that directory. */
export const below = ({ path }: Pick<Entry, "path">, name: string): string =>
  path === "/" ? `/${name}` : `${path}/${name}`;

/** What a real mapping of a file needs. */
export interface MappedSource {
  /** A real path. */
  readonly path: string;
  /** The name of the file in the guest, if the real path may not show it. */
  readonly name?: string | undefined;
  /** Equal for all mappings of the file. */
  readonly identity: string;
  /** Must learn of the stores into this mapping. */
  readonly pages?: StoredPages | undefined;
}

/** An open file or directory that has a position. This class itself has no content. */
export class NamedFile extends OpenFile {
  readonly entry: Entry;
  position = 0;
  /** The names of a directory at the beginning of a listing. */
  listing: readonly string[] = [];

  constructor(entry: Entry, flags: number) {
    super(flags | O.largeFile);
    this.entry = entry;
  }

  override get unreadBytes(): number {
    return Math.max(0, this.status().size - this.position);
  }

  override status(): FileStatus {
    return this.entry.status();
  }

  override read(length: number): Uint8Array | number {
    const bytes = this.readAt(this.position, length);
    if (typeof bytes !== "number") this.position += bytes.length;
    return bytes;
  }

  readAt(_offset: number, _length: number): Uint8Array | number {
    return E.ISDIR;
  }

  /** Undefined if it cannot be mapped. @param takesStores the mapping is shared and may be written */
  mapped(_takesStores: boolean): MappedSource | undefined {
    return undefined;
  }
}

class TextFile extends NamedFile {
  readonly #textOf: () => string | Buffer;
  readonly #onWrite: ((text: string) => void) | undefined;
  #bytes = noBytes;

  constructor(entry: Entry, flags: number, textOf: () => string | Buffer, onWrite?: (text: string) => void) {
    super(entry, flags);
    this.#onWrite = onWrite;
    this.#textOf = textOf;
  }

  override readAt(offset: number, length: number): Uint8Array {
    if (offset === 0 || this.#bytes.length === 0) this.#bytes = Buffer.from(this.#textOf());
    return this.#bytes.subarray(offset, offset + length);
  }

  override write(bytes: Buffer): number {
    assert(this.#onWrite !== undefined, "only a file that takes writes is open for them", this.entry.path);
    this.#onWrite(bytes.toString());
    return bytes.length;
  }
}

/** Makes the entry for a path. */
export type EntryMaker = (path: string) => Entry;

function plainEntry(path: string, type: number, permissions: number, parts: Partial<Entry>): Entry {
  const entry: Entry = {
    path,
    type,
    status: () => plainStatus(type | permissions, hashName(path) >>> 0),
    allows: (wanted) => (wanted & ~(permissions >> 6)) === 0,
    open: (flags) => new NamedFile(entry, flags),
    ...parts,
  };
  return entry;
}

/** A file that can be written only if it has `onWrite`. Each reading from its start gets a new text. */
export const textEntry =
  (textOf: () => string | Buffer, onWrite?: (text: string) => void): EntryMaker =>
  (path) => {
    const permissions = onWrite === undefined ? 0o444 : 0o644;
    const entry: Entry = plainEntry(path, fileType.file, permissions, {
      // The files of the kernel have no size.
      status: () => ({
        ...plainStatus(fileType.file | permissions, hashName(path) >>> 0),
        size: path.startsWith("/etc/") ? Buffer.byteLength(textOf()) : 0,
      }),
      open: (flags) => new TextFile(entry, flags, textOf, onWrite),
    });
    return entry;
  };

/** A symbolic link. */
export const linkEntry =
  (target: () => string, leadsTo?: Entry): EntryMaker =>
  (path) =>
    plainEntry(path, fileType.symlink, 0o777, { target, ...(leadsTo && { leadsTo }) });

/** A directory that cannot be changed. */
export const directoryEntry =
  (children: () => { readonly [name: string]: EntryMaker }): EntryMaker =>
  (path) =>
    plainEntry(path, fileType.directory, 0o555, {
      names: () => Object.keys(children()),
      child: (name) => {
        const all = children();
        return Object.hasOwn(all, name) ? all[name]?.(below({ path }, name)) : undefined;
      },
    });

/** A name for a file that is open already, such as a pipe. Its readers share its flags. */
export const entryOfOpen = (file: OpenFile, path: string): Entry =>
  plainEntry(path, fileType.device, 0o666, { status: () => file.status(), open: () => file });

/** Reads what its source gives, and drops all writes. */
export class Device extends NamedFile {
  readonly #source: (length: number) => Uint8Array;

  constructor(entry: Entry, flags: number, source: (length: number) => Uint8Array) {
    super(entry, flags);
    this.#source = source;
  }

  override readAt(_offset: number, length: number): Uint8Array {
    return this.#source(length);
  }

  override write(bytes: Buffer): number {
    return bytes.length;
  }
}

/** A character device. */
export const deviceEntry =
  (source: (length: number) => Uint8Array, status: Partial<FileStatus> = {}): EntryMaker =>
  (path) => {
    const entry: Entry = plainEntry(path, fileType.device, 0o666, {
      status: () => ({ ...plainStatus(fileType.device | 0o666, hashName(path) >>> 0), ...status }),
      open: (flags) => new Device(entry, flags, source),
    });
    return entry;
  };
