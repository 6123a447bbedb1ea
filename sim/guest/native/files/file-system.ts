/*
 * Finds what a path names. A guest sees the files of this computer, and above them those of its own machine:
 * /data and /tmp lie on its disk, and /run, /var/tmp and /dev/shm in its memory. A service has a writable root: see root.ts.
 * Source: path_resolution(7).
 */
import { posix } from "node:path";
import { CallFaults } from "../../../../scenarios/disk/call-faults.ts";
import type { DirectoryNode } from "../../../../scenarios/disk/file-tree.ts";
import { SimRandom } from "../../../random.ts";
import { Disk } from "../../machine/disk.ts";
import { linksMax } from "../../machine/lookup.ts";
import type { Machine } from "../../machine/machine.ts";
import { guestCredentials } from "../linux/credentials.ts";
import { E, Refusal } from "../linux/errors.ts";
import { DiskEntry, Volume } from "./disk-files.ts";
import { below, directoryEntry, type Entry, type EntryMaker, rights } from "./entry.ts";
import { HostFiles } from "./host-files.ts";
import { fileType } from "./open-file.ts";
import { diskDevice, type MountPoint, memoryDevice, mountAround, rootOf } from "./root.ts";

/** The result of a lookup. */
export interface Found {
  /** The directory of the last name. */
  readonly directory: Entry;
  /** Empty for the root, and for a path that ends with "." or "..". */
  readonly name: string;
  /** Undefined if the directory has no such name. */
  readonly entry: Entry | undefined;
  /** The path, or the link at its end, ends with a slash. */
  readonly wantsDirectory: boolean;
}

const [nameBytesMax, pathBytesMax] = [255, 4_095];
/** The SDKs of Antithesis write their assertions there. */
export const sdkDirectory = "/run/antithesis";
/** The directories that lie in memory. */
export const inMemory = ["/run", "/var/tmp", "/dev/shm", sdkDirectory];

const namesIn = (path: string): string[] => path.split("/").filter((name) => name !== "");

/** The files of one start of a node. */
export class FileSystem {
  readonly root: Entry;
  readonly host: HostFiles;
  /** No fault reaches its files, and they end with a power loss. */
  readonly memory: Volume;
  /** Empty without a writable root. */
  readonly mountPoints: readonly MountPoint[];
  readonly #disk: Volume;
  /** These replace what their directory has. Undefined hides a name. */
  readonly #mounts = new Map<string, () => Entry | undefined>();
  readonly #unlisted = new Set<string>();
  /** Those of the paths in both. The lookup of any other name needs no path. */
  readonly #lastNames = new Set<string>();

  /** @param keptMemory the files in memory that an earlier start has left */
  constructor(machine: Machine, keptMemory?: Disk) {
    const { disk, timeline, clock, name, version } = machine;
    const faults = new CallFaults(timeline.later, () => undefined);
    const memory =
      keptMemory ??
      new Disk({
        version,
        timeline,
        clock,
        name,
        faults,
        syncMs: { min: 0, max: 0 },
        random: new SimRandom(0),
      });
    const root = rootOf(machine);
    this.mountPoints = root?.mountPoints ?? [];
    // Only a container has several devices on one disk.
    const ofContainer = root?.container === undefined ? [] : this.mountPoints;
    this.#disk = new Volume(disk, diskDevice, ofContainer);
    this.memory = new Volume(
      memory,
      memoryDevice,
      ofContainer.filter((point) => point.inMemory),
    );
    this.host = root?.host ?? new HostFiles(version);
    if (root === undefined) {
      this.root = this.host.entryAt("/") ?? directoryEntry(() => ({}))("/");
      for (const [top, node] of disk.tree.root.entries) this.mount(`/${top}`, () => new DiskEntry(this.#disk, node));
    } else this.root = new DiskEntry(this.#disk, disk.tree.root);
    if (root?.container === undefined)
      for (const path of inMemory) this.mount(path, () => new DiskEntry(this.memory, this.#directoryInMemory(path)));
    for (const point of ofContainer) this.#mountOfContainer(point);
  }

  #mountOfContainer({ path, inMemory: attributes }: MountPoint): void {
    if (attributes !== undefined)
      this.mount(path, () => new DiskEntry(this.memory, Object.assign(this.#directoryInMemory(path), attributes)));
    else if (mountAround(this.mountPoints, posix.dirname(path))?.inMemory) {
      this.#directoryInMemory(posix.dirname(path));
      // A cached first start replaces the nodes of the disk.
      this.#setMount(path, () => namesIn(path).reduce<Entry | undefined>((at, name) => at?.child?.(name), this.root));
    }
  }

  /** Mounts a file that root may change until the end of this start. */
  mountText(path: string, text: string): void {
    const { tree } = this.memory.disk;
    const file = Object.assign(tree.newFile(0o644), { owner: 0, group: 0 });
    tree.add({ directory: this.#directoryInMemory(posix.dirname(path)), name: posix.basename(path) }, file);
    tree.write(file, 0, Buffer.from(text));
    this.mount(path, () => new DiskEntry(this.memory, file));
  }

  /** Whether a writable root has a mount at this name or below it. */
  isBusy({ directory, name, entry }: Found): boolean {
    if (this.mountPoints.length === 0) return false;
    const path = below(directory, name);
    if (this.#mounts.has(path) || this.mountPoints.some((point) => point.path === path)) return true;
    if (entry?.type !== fileType.directory) return false;
    return [...this.#mounts.keys(), ...this.mountPoints.map((it) => it.path)].some((it) => it.startsWith(`${path}/`));
  }

  #setMount(path: string, find: () => Entry | undefined): void {
    this.#mounts.set(path, find);
    this.#lastNames.add(posix.basename(path));
  }

  /** @param make undefined: guests find nothing at this path */
  mount(path: string, make: EntryMaker | undefined): void {
    const entry = make?.(path);
    this.#setMount(path, () => entry);
  }

  /** Shows a real file or directory at a path, also inside the guest's own directories. Missing parents appear too. */
  show(path: string, realPath: string): void {
    const entry = this.host.entryAt(path, realPath);
    if (entry === undefined) return;
    let directory = this.root;
    for (const name of namesIn(posix.dirname(path))) {
      const parent = below(directory, name);
      if (this.childOf(directory, name) === undefined)
        this.mount(
          parent,
          directoryEntry(() => ({})),
        );
      directory = this.entryAt(directory, name);
    }
    this.#setMount(path, () => entry);
  }

  /** Shows a real directory only to a guest that asks for it by name, and has none of its own there. */
  showUnlisted(path: string): void {
    this.#unlisted.add(path);
    this.#lastNames.add(posix.basename(path));
  }

  childOf(directory: Entry, name: string): Entry | undefined {
    if (!this.#lastNames.has(name)) return directory.child?.(name);
    const path = below(directory, name);
    if (this.#mounts.has(path)) return this.#mounts.get(path)?.();
    return directory.child?.(name) ?? (this.#unlisted.has(path) ? this.host.entryAt(path) : undefined);
  }

  namesOf(directory: Entry): readonly string[] {
    const { path } = directory;
    const mounted = [...this.#mounts.keys()].filter((each) => posix.dirname(each) === path);
    return [...new Set([...(directory.names?.() ?? []), ...mounted.map((each) => posix.basename(each))])];
  }

  /**
   * @param follows whether a link in the last name is followed. Earlier ones always are
   * @throws Refusal if the directory of the last name cannot be reached
   */
  lookUp(start: Entry, path: string, follows: boolean, who = guestCredentials): Found {
    if (path === "") throw new Refusal(E.NOENT);
    if (path.length > pathBytesMax) throw new Refusal(E.NAMETOOLONG);
    const names = namesIn(path);
    let directory = path.startsWith("/") ? this.root : start;
    let [links, wantsDirectory] = [0, path.endsWith("/")];
    for (let name = names.shift(); name !== undefined; name = names.shift()) {
      if (directory.type !== fileType.directory) throw new Refusal(E.NOTDIR);
      if (!directory.allows(rights.execute, who)) throw new Refusal(E.ACCES);
      if (Buffer.byteLength(name) > nameBytesMax) throw new Refusal(E.NAMETOOLONG);
      if (name === "..") directory = this.entryAt(this.root, posix.dirname(directory.path));
      if (name === "." || name === "..") continue;
      const child = this.childOf(directory, name);
      child?.noteLookup?.();
      const isFollowed = child?.type === fileType.symlink && (follows || names.length > 0);
      const entry = isFollowed ? child.leadsTo : child;
      if (isFollowed && entry === undefined) {
        if (++links > linksMax) throw new Refusal(E.LOOP);
        const target = child.target?.() ?? "";
        wantsDirectory ||= names.length === 0 && target.endsWith("/");
        names.unshift(...namesIn(target));
        if (target.startsWith("/")) directory = this.root;
      } else if (names.length === 0) {
        if (wantsDirectory && entry !== undefined && entry.type !== fileType.directory) throw new Refusal(E.NOTDIR);
        return { directory, name, entry, wantsDirectory };
      } else if (entry === undefined) throw new Refusal(E.NOENT);
      else directory = entry;
    }
    return { directory, name: "", entry: directory, wantsDirectory };
  }

  /** @throws Refusal if the path names nothing */
  entryAt(start: Entry, path: string, follows = true, who = guestCredentials): Entry {
    const { entry } = this.lookUp(start, path, follows || path.endsWith("/"), who);
    if (entry === undefined) throw new Refusal(E.NOENT);
    return entry;
  }

  /** Lets the trees of the disk and of the memory show what the processes have stored into mapped files. */
  collectStores(): void {
    for (const { copies } of [this.#disk, this.memory]) copies.collectAll();
  }

  /** Call it when no process is left. */
  close(): void {
    for (const { copies } of [this.#disk, this.memory]) copies.close();
  }

  #directoryInMemory(path: string): DirectoryNode {
    const { tree } = this.memory.disk;
    let directory = tree.root;
    for (const name of namesIn(path)) {
      const found = directory.entries.get(name);
      const child = found?.type === "directory" ? found : tree.newDirectory(0o1777);
      tree.add({ directory, name }, child);
      directory = child;
    }
    return directory;
  }
}
