/*
 * Finds what a path names. A guest sees the files of this computer, and above them those of its own machine:
 * /data and /tmp lie on its disk, and /run, /var/tmp and /dev/shm in its memory. A service has a writable root: see root.ts.
 * Source: path_resolution(7).
 */
import { posix } from "node:path";
import { isBelow } from "../../../reports/host/paths.ts";
import { CallFaults } from "../../../scenarios/disk/call-faults.ts";
import type { DirectoryNode, FileTree, Place } from "../../../scenarios/disk/file-tree.ts";
import { Disk } from "../../machine/disk.ts";
import { linksMax } from "../../machine/lookup.ts";
import type { Machine } from "../../machine/machine.ts";
import { SimRandom } from "../../machine/random.ts";
import { guestCredentials } from "../ptrace/credentials.ts";
import { E, Refusal } from "../ptrace/errors.ts";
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

/** A mount of files that other machines have too. */
interface Graft {
  find(): Entry | undefined;
  readonly isListed: boolean;
}

const sharedVolumes = new WeakMap<Disk, Volume>();

/** Lets other machines use its disk, whose locks and mappings then outlast its starts. Call it before the first one. */
export function shareDiskOf({ disk }: Machine): Volume {
  const volume = sharedVolumes.get(disk) ?? new Volume(disk, diskDevice);
  sharedVolumes.set(disk, volume);
  return volume;
}

/** Creates a missing directory of a mount, as a container engine does. */
export function addDirectory(tree: FileTree, place: Place): DirectoryNode {
  const { owner, group } = place.directory;
  const directory = Object.assign(tree.newDirectory(0o755), { owner, group });
  tree.add(place, directory);
  tree.beginSync(place.directory)();
  return directory;
}

/** The files of one start of a node. */
export class FileSystem {
  readonly root: Entry;
  readonly host: HostFiles;
  /** No fault reaches its files, and they end with a power loss. */
  readonly memory: Volume;
  /** Empty without a writable root. */
  readonly mountPoints: readonly MountPoint[];
  /** The disks that no other machine uses. */
  readonly privateDisks: readonly Disk[];
  readonly #name: string;
  readonly #disk: Volume;
  readonly #grafts = new Map<string, Graft>();
  /** The directories above the grafts. A missing one appears at its first lookup. */
  readonly #aboveGrafts = new Set<string>();
  /** These replace what their directory has. Undefined hides a name. */
  readonly #mounts = new Map<string, () => Entry | undefined>();
  readonly #unlisted = new Set<string>();
  /** Those of the paths in all of these. The lookup of any other name needs no path. */
  readonly #lastNames = new Set<string>();

  /** @param keptMemory the files in memory that an earlier start has left */
  constructor(machine: Machine, keptMemory?: Disk) {
    const { disk, timeline, clock, name } = machine;
    const faults = new CallFaults(timeline.later, () => undefined);
    const memory =
      keptMemory ??
      new Disk({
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
    this.#disk = new Volume(disk, diskDevice, ofContainer, { base: sharedVolumes.get(disk) });
    this.#name = name;
    this.privateDisks = sharedVolumes.has(disk) ? [memory] : [disk, memory];
    this.memory = new Volume(
      memory,
      memoryDevice,
      ofContainer.filter((point) => point.inMemory),
    );
    this.host = root?.host ?? new HostFiles();
    if (root === undefined) {
      this.root = this.host.entryAt("/") ?? directoryEntry(() => ({}))("/");
      for (const [top, node] of disk.tree.root.entries) this.mount(`/${top}`, () => new DiskEntry(this.#disk, node));
    } else this.root = new DiskEntry(this.#disk, disk.tree.root);
    if (root?.container === undefined)
      for (const path of inMemory) this.mount(path, () => new DiskEntry(this.memory, this.#directoryInMemory(path)));
    for (const point of ofContainer) this.#mountOfContainer(point);
    for (const path of root?.user?.folders ?? [])
      if (inMemory.some((it) => isBelow(path, it))) this.#setMount(path, () => this.#entryOnDisk(path));
  }

  #mountOfContainer({ path, inMemory: attributes }: MountPoint): void {
    if (attributes !== undefined)
      this.mount(path, () => new DiskEntry(this.memory, Object.assign(this.#directoryInMemory(path), attributes)));
    else if (mountAround(this.mountPoints, posix.dirname(path))?.inMemory) {
      this.#directoryInMemory(posix.dirname(path));
      this.#setMount(path, () => this.#entryOnDisk(path));
    }
  }

  /** A cached first start replaces the nodes of the disk, so a mount cannot keep its entry. */
  #entryOnDisk(path: string): Entry | undefined {
    return namesIn(path).reduce<Entry | undefined>((at, name) => at?.child?.(name), this.root);
  }

  /** It covers each other mount at that path. */
  graft(path: string, graft: Graft): void {
    this.#grafts.set(path, graft);
    for (const name of namesIn(path)) this.#lastNames.add(name);
    for (let above = posix.dirname(path); above !== "/"; above = posix.dirname(above)) this.#aboveGrafts.add(above);
  }

  /** Call it after the last graft. The machine's own mounts inside a graft stay visible. */
  keepInnerMounts(): void {
    for (const { path } of this.mountPoints)
      if (!this.#grafts.has(path) && this.#isInGraft(path))
        this.graft(path, { find: this.#mounts.get(path) ?? (() => this.#entryOnDisk(path)), isListed: true });
  }

  #isInGraft(path: string): boolean {
    return [...this.#grafts.keys()].some((it) => path.startsWith(`${it}/`));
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
    if (this.#grafts.size > 0 && this.#grafts.has(below(directory, name))) return true;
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
    if (entry === undefined || this.#isInGraft(path)) return;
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
    const find = this.#grafts.get(path)?.find ?? this.#mounts.get(path);
    if (find !== undefined) return find();
    const child = directory.child?.(name) ?? (this.#unlisted.has(path) ? this.host.entryAt(path) : undefined);
    if (child !== undefined || !this.#aboveGrafts.has(path)) return child;
    if (!(directory instanceof DiskEntry) || directory.node.type !== "directory")
      return directoryEntry(() => ({}))(path);
    const { volume, node } = directory;
    return new DiskEntry(volume, addDirectory(volume.disk.tree, { directory: node, name }));
  }

  namesOf(directory: Entry): readonly string[] {
    const { path } = directory;
    const grafted = [...this.#grafts].flatMap(([each, { isListed }]) => (isListed ? each : []));
    const mounted = [...this.#mounts.keys(), ...grafted].filter((each) => posix.dirname(each) === path);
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
    for (const { copies, mappers } of [this.#disk, this.memory])
      copies.close((file) => [...(mappers.get(file) ?? [])].some((it) => it !== this.#name));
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
