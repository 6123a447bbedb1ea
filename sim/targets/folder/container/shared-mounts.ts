/*
 * Shows all machines of a run the same files in their common volumes and folders.
 *
 * Each tree has one home: the disk of its only service, or else a common disk without faults. Each other mount is a view of
 * that home, with the same nodes, locks and mappings. A change through a view meets no disk fault, and is durable at once.
 */

import { posix } from "node:path";
import { assert } from "../../../../core/index.ts";
import { isBelow } from "../../../../reports/host/paths.ts";
import type { DirectoryNode, FileTree, TreeNode } from "../../../../scenarios/disk/file-tree.ts";
import { testMachine } from "../../../../scenarios/targets/folder/folder.ts";
import type { SharedTree, TreeUse } from "../../../../scenarios/targets/folder/shared-trees.ts";
import { sharedLowerOf } from "../../../linux/files/container-root.ts";
import { DiskEntry, Volume } from "../../../linux/files/disk-files.ts";
import { addDirectory, type FileSystem, shareDiskOf } from "../../../linux/files/file-system.ts";
import { type CheckoutTimes, HostFiles } from "../../../linux/files/host-files.ts";
import { type MountPoint, mountAround, pointOfMount, rootOf } from "../../../linux/files/root.ts";
import type { NativeGuest } from "../../../linux/guest.ts";
import type { Kernel } from "../../../linux/kernel/kernel.ts";
import { Watches } from "../../../linux/kernel/watches.ts";
import { Obstacle } from "../../../linux/ptrace/errors.ts";
import type { Disk } from "../../../machine/disk.ts";
import type { Machine } from "../../../machine/machine.ts";
import type { Stage } from "../../../world/stage.ts";
import type { Shell } from "../commands.ts";
import { faultlessDisk } from "../notes.ts";

const device = 10;

interface SharingParts {
  readonly times: CheckoutTimes | undefined;
  readonly trees: readonly SharedTree[];
  readonly shell: Shell;
  machineOf(name: string): Machine;
  /** What the cached first start of that service has read in shared folders. Undefined unless its time is passing. */
  cachedReadsOf(name: string): readonly string[] | undefined;
}

/** Where a tree lies from that part on. */
interface Home {
  readonly part: string;
  readonly base: Volume;
  readonly top: string;
}

/** Create it before the first machine starts, and call `close` when no process is left. */
export class SharedMounts {
  /** It has the trees without an owner. */
  readonly disk: Disk;
  readonly host: HostFiles;
  readonly #stage: Stage;
  readonly #parts: SharingParts;
  /** Parents come first. */
  readonly #homes = new Map<SharedTree, readonly Home[]>();
  readonly #watches = new Watches();
  readonly #kernels = new Map<string, Kernel>();

  constructor(stage: Stage, parts: SharingParts) {
    this.#stage = stage;
    this.#parts = parts;
    const tops = new Map(parts.trees.map((it, at) => [`/${at + 1}-${posix.basename(it.whole.mount.path)}`, it]));
    this.host = new HostFiles(parts.times);
    this.disk = faultlessDisk(stage, "shared");
    this.disk.tree.clear();
    this.disk.tree.layOver(sharedLowerOf(tops, this.host));
    this.disk.countIn(parts.machineOf(testMachine).meter, "shared mounts");
    const base = new Volume(this.disk, device);
    for (const [top, tree] of tops) this.#homes.set(tree, this.#homesOf(tree, { part: "", base, top }));
  }

  /** Call it at each start of a machine, before its first process. */
  mountIn(guest: NativeGuest): void {
    const { kernel } = guest;
    const { machine, files } = kernel;
    this.#kernels.set(machine.name, kernel);
    kernel.watches = this.#watches;
    kernel.socketElsewhere = (file) => {
      const server = [...this.#kernels.values()].find(({ localSockets }) => localSockets.has(file));
      if (server !== undefined && guest.runningCommand?.isTest)
        throw new Obstacle(
          `calls ${server.machine.name} through a Unix socket, where Faultline cannot see which requests a fault has broken; let the commands use TCP`,
        );
      return server?.localSockets.get(file);
    };
    for (const tree of this.#parts.trees) {
      if (machine.name === testMachine) this.#mountOnHost(kernel, tree);
      for (const use of tree.uses)
        if (use.service === machine.name && !(tree.isOwned && use === tree.whole))
          this.#mount(kernel, tree, use.part, this.#pointOf(use));
    }
    files.keepInnerMounts();
  }

  /** The changed files of the common disk, if it has any. */
  get changed(): DirectoryNode | undefined {
    const { root } = this.disk.tree;
    return root.entries.size > 0 ? root : undefined;
  }

  close(): void {
    for (const { base } of [...this.#homes.values()].flat()) base.copies.close();
  }

  /** Other machines must see what the inner mounts of an owner cover, such as the real node_modules. */
  #homesOf({ whole, isOwned }: SharedTree, common: Home): readonly Home[] {
    if (!isOwned) return [common];
    const machine = this.#parts.machineOf(whole.service);
    const [root, outer] = [rootOf(machine), this.#pointOf(whole)];
    assert(root !== undefined, "a container has a root", whole.service);
    const covered = root.mountPoints
      .filter(({ path }) => mountAround(root.mountPoints, posix.dirname(path)) === outer)
      .map(({ path }) => path.slice(outer.path.length));
    return [
      { part: "", base: shareDiskOf(machine), top: outer.path },
      ...covered.map((part) => ({ ...common, part, top: common.top + part })),
    ];
  }

  #pointOf({ service, mount }: TreeUse): MountPoint {
    return pointOfMount(this.#parts.machineOf(service), mount.path);
  }

  /** The commands know a real folder under several paths. */
  #mountOnHost(kernel: Kernel, tree: SharedTree): void {
    const [{ project, shown = [] }, source] = [this.#parts.shell, tree.realPath];
    if (source === undefined) return;
    const aliases = [
      { path: "", realPath: "" },
      ...(project?.folders ?? []),
      ...Array.from(shown, ([path, realPath]) => ({ path, realPath })),
    ];
    for (const { path, realPath } of aliases)
      if (isBelow(source, realPath) || isBelow(realPath, source)) {
        const point = { path: path + source.slice(realPath.length), device, isReadOnly: false };
        this.#mount(kernel, tree, realPath.slice(source.length), point, point.path !== path);
      }
  }

  #mount({ machine, files }: Kernel, tree: SharedTree, part: string, outer: MountPoint, isListed = true): void {
    const homes = this.#homes.get(tree) ?? [];
    const first = homes.findLast((it) => isBelow(part, it.part));
    for (const home of homes.filter((it) => it === first || isBelow(it.part, part))) {
      const [{ base }, top] = [home, home.top + part.slice(home.part.length)];
      const point = { ...outer, path: outer.path + home.part.slice(part.length) };
      if (outer.mount !== undefined && mountAround(files.mountPoints, point.path) !== outer) continue;
      const isOwn = base.disk === machine.disk;
      const disk = isOwn ? machine.disk : faultlessDisk(this.#stage, "shared", base.disk);
      const view = new Volume(disk, base.device, [point], { base, top });
      if (!isOwn) this.#followChanges(view, files, (path) => this.#guardCaches(tree, home, path));
      // Docker creates a missing source. A cached first start replaces the nodes of a disk.
      const find = (): DiskEntry | undefined => {
        const node = nodeAt(disk.tree, top, { creates: home === first && outer.mount?.type === "volume" });
        return node && new DiskEntry(view, node);
      };
      files.graft(point.path, { find, isListed });
      find();
    }
  }

  /** Each change has a point, like one in memory. Neither a full disk nor a power loss of the owner may hit it. */
  #followChanges(view: Volume, files: FileSystem, onChanged: (path: string) => void): void {
    const { tree } = view.disk;
    view.disk.onChange = (change) => {
      const { path, from } = change;
      const shown = { ...change, path: view.shownPathOf(path), ...(from && { from: view.shownPathOf(from) }) };
      const afterChange = files.memory.disk.onChange?.({ ...shown, isShared: true });
      const { freeBytes } = tree;
      tree.freeBytes = Number.POSITIVE_INFINITY;
      return (error) => {
        tree.freeBytes = freeBytes;
        for (const each of error === undefined ? new Set([path, from ?? path]) : []) {
          for (const node of [each, posix.dirname(each)].map((it) => nodeAt(tree, it, { creates: false })))
            if (node !== undefined) tree.beginSync(node)();
          onChanged(each);
        }
        afterChange?.(error);
      };
    };
  }

  #guardCaches({ uses }: SharedTree, home: Home, changed: string): void {
    const part = home.part + changed.slice(home.top.length);
    for (const use of uses) {
      const reads = this.#parts.cachedReadsOf(use.service);
      if (reads === undefined || !isBelow(part, use.part)) continue;
      const path = this.#pointOf(use).path + part.slice(use.part.length);
      if (reads.includes(path) || reads.includes(posix.dirname(path)))
        this.#stage.giveUp(
          `another service changes ${path}, on which the cached first start of ${use.service} depends; give ${use.service} a depends_on that names the writer`,
        );
    }
  }
}

function nodeAt(tree: FileTree, path: string, { creates }: { readonly creates: boolean }): TreeNode | undefined {
  let node: TreeNode | undefined = tree.root;
  for (const name of path.split("/").filter(Boolean)) {
    if (node?.type !== "directory") return undefined;
    const directory: DirectoryNode = node;
    node = tree.childOf({ directory, name }) ?? (creates ? addDirectory(tree, { directory, name }) : undefined);
  }
  return node;
}
