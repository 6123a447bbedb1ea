/*
 * Shows guests the files of this computer, which they need for their programs and libraries. They can only read them.
 * Devices, pipes and sockets are hidden, and so are owners, the numbers of inodes, and the order of names.
 * In the user's project, all that differs between two checkouts is hidden too: times, the umask, and Python's caches.
 */

import { accessSync, lstatSync, readdirSync, readlinkSync, type Stats } from "node:fs";
import { dirname, resolve } from "node:path";
import { isBelow, unlessFailsWith } from "../../../reports/host/paths.ts";
import type { Source } from "../../../scenarios/verdict/run-result.ts";
import { firstWallUs } from "../../machine/clock.ts";
import { hashName } from "../../machine/random.ts";
import { longs, pageBytes } from "../bytes.ts";
import { E } from "../ptrace/errors.ts";
import type { FileStatus } from "../ptrace/file-status.ts";
import { below, directoryEntry, type Entry, type MappedSource, NamedFile, rights } from "./entry.ts";
import { fileType, O } from "./open-file.ts";
import { isInProject, isInstalled, type Project } from "./project.ts";
import { RealBytes } from "./real-bytes.ts";

/** Returns undefined if the file is missing, or if this user may not use it. */
export function unlessRefused<Value>(use: () => Value): Value | undefined {
  return unlessFailsWith(["ENOENT", "EACCES", "EPERM", "ENOTDIR", "ENAMETOOLONG", "ELOOP"], use);
}

/** Returns the sources for these real paths. */
export const usedAs = (use: Source["use"], paths: Iterable<string>): readonly Source[] =>
  Array.from(paths, (path) => ({ path, use }));

/** A file, a directory or a link of this computer. */
export interface HostEntry extends Entry {
  /** Guests must not see these values. */
  readonly real?: Pick<Stats, "uid" | "mode" | "dev" | "ino" | "nlink" | "mtimeMs">;
  child?(name: string): HostEntry | undefined;
  /** Undefined if this user may not read the file. */
  openBytes?(): RealBytes | undefined;
}

class HostFile extends NamedFile {
  readonly #bytes: RealBytes;

  constructor(entry: Entry, flags: number, bytes: RealBytes) {
    super(entry, flags);
    this.#bytes = bytes;
  }

  override readAt(offset: number, length: number): Uint8Array {
    return this.#bytes.readAt(offset, length);
  }

  override mapped(): MappedSource {
    return { path: this.#bytes.realPath, identity: this.#bytes.realPath };
  }

  protected override close(): void {
    this.#bytes.close();
  }
}

/** The time of all files of a checkout. */
export const checkoutSeconds = firstWallUs / 1e6 - 86_400;
/** Returns the seconds since 1970 that guests see instead of that time. */
export type CheckoutTimes = (realPath: string) => number;
/** 48 bits, so that no two files of a guest get the same number in practice. */
export const inodeOfPath = (path: string): number => (hashName(path) >>> 0) * 2 ** 16 + (hashName(`/${path}`) & 0xffff);

/** Remembers each entry, so a file does not appear or vanish during one start. */
export class HostFiles {
  /** The real paths of the files that guests have opened. */
  readonly opened = new Set<string>();
  readonly checkoutTimes: CheckoutTimes;
  readonly #entries = new Map<string, HostEntry | undefined>();
  readonly #inodes = new Map<string, number>();
  /** These two have real paths. */
  readonly #lookedUp = new Set<string>();
  readonly #listed = new Set<string>();
  #project: Project | undefined;

  constructor(checkoutTimes: CheckoutTimes = () => checkoutSeconds) {
    this.checkoutTimes = checkoutTimes;
  }

  /** The real files and directories on which the guests' behaviour has depended. */
  get sources(): readonly Source[] {
    return [...usedAs("read", this.opened), ...usedAs("listed", this.#listed), ...usedAs("lookedUp", this.#lookedUp)];
  }

  /** Shows the project at its fixed path. Listings omit that path, so a recursive walk does not visit a file twice. */
  showProject(project: Project): void {
    this.#project = project;
    for (const { path, realPath } of project.folders) {
      if (realPath !== "/") this.entryAt(path, realPath);
      else {
        // The real /proc and /sys must stay hidden.
        const empty = directoryEntry(() => ({}))(path);
        this.#entries.set(path, { ...empty, child: (name) => this.#entries.get(below({ path }, name)) });
      }
    }
  }

  /** @param realPath differs from the path for a file that guests see at another place */
  entryAt(path: string, realPath = path): HostEntry | undefined {
    if (this.#isHidden(path)) return undefined;
    const known = this.#entries.get(path);
    if (known !== undefined) return known;
    if (!this.#entries.has(path)) {
      const stats = unlessRefused(() => lstatSync(realPath, { throwIfNoEntry: false }));
      if (stats === undefined) this.#lookedUp.add(realPath);
      const isShown = stats !== undefined && (stats.isFile() || stats.isDirectory() || stats.isSymbolicLink());
      this.#entries.set(path, isShown ? this.#entryOf(path, realPath, stats) : undefined);
    }
    return this.#entries.get(path);
  }

  #entryOf(path: string, realPath: string, stats: Stats): HostEntry {
    const status = this.#statusOf(path, realPath, stats);
    const file = { realPath, sizeBytes: stats.size };
    const openBytes = (): RealBytes | undefined => {
      this.opened.add(realPath);
      return unlessRefused(() => new RealBytes(file));
    };
    const allowed: (boolean | undefined)[] = [];
    let target: string | undefined;
    const allows = (wanted: number): boolean =>
      (allowed[wanted] ??=
        !(wanted & rights.write) && unlessRefused(() => accessSync(realPath, wanted) ?? true) === true);
    const entry: HostEntry = {
      path,
      real: stats,
      openBytes,
      type: stats.mode & fileType.mask,
      status: () => status,
      noteLookup: () => void this.#lookedUp.add(realPath),
      // A lookup fails by itself in a directory that cannot be searched.
      allows: (wanted) => (stats.isDirectory() && wanted === rights.execute) || allows(wanted),
      open: (flags) => {
        if (!stats.isFile() || flags & O.path) return new NamedFile(entry, flags);
        const bytes = openBytes();
        return bytes === undefined ? E.ACCES : new HostFile(entry, flags, bytes);
      },
      ...(stats.isSymbolicLink() && { target: () => (target ??= this.#targetOf(path, realPath)) }),
      ...(stats.isDirectory() && {
        child: (name) => this.entryAt(below({ path }, name), below({ path: realPath }, name)),
        names: () => this.#namesOf(path, realPath),
      }),
    };
    return entry;
  }

  /** Installed packages keep their caches, without which Python would compile them at each start. */
  #isOfCheckout(path: string): boolean {
    return (
      this.#project !== undefined && (isInProject(path) || isBelow(path, this.#project.root)) && !isInstalled(path)
    );
  }

  #isHidden(path: string): boolean {
    return path.endsWith("/__pycache__") && this.#isOfCheckout(path);
  }

  #namesOf(path: string, realPath: string): readonly string[] {
    this.#listed.add(realPath);
    const names = unlessRefused(() => readdirSync(realPath).sort()) ?? [];
    return names.filter((name) => !this.#isHidden(below({ path }, name)));
  }

  /** A relative link may lead further up than the project's folders reach. */
  #targetOf(path: string, realPath: string): string {
    const target = readlinkSync(realPath);
    if (this.#project === undefined || !isInProject(path)) return target;
    return !target.startsWith("/") && !target.startsWith("..")
      ? target
      : this.#project.pathOf(resolve(dirname(realPath), target));
  }

  /** Outside a checkout, the time of the last change stays, because Python and the JVM check their caches by it. */
  #statusOf(path: string, realPath: string, stats: Stats): FileStatus {
    const key = `${stats.dev} ${stats.ino}`;
    const inode = this.#inodes.get(key) ?? inodeOfPath(path);
    this.#inodes.set(key, inode);
    const time = longs(this.#isOfCheckout(path) ? this.checkoutTimes(realPath) : Math.floor(stats.mtimeMs / 1_000), 0);
    const mode = isInProject(path) ? stats.mode & ~0o022 : stats.mode;
    const size = stats.isDirectory() ? pageBytes : stats.size;
    return { device: 4, inode, links: 1, mode, owner: 0, size, times: [time, time, time] };
  }
}
