/*
 * The copy in one run. Faultline itself writes and compares its files, so neither costs a process.
 */

import { basename, dirname, resolve } from "node:path";
import { assert } from "../../../../../core/index.ts";
import type { FileTree, TreeNode } from "../../../../../scenarios/disk/file-tree.ts";
import { type Comparison, decisiveFiles } from "../../../../../scenarios/folder/copy/old-or-new.ts";
import { changedPaths, type Reference } from "../../../../../scenarios/folder/copy/reference.ts";
import type { Point } from "../../../../../scenarios/folder/run/port.ts";
import type { Destruction } from "../../../../../scenarios/plan/folder-plan.ts";
import { firstWallUs } from "../../../machine/clock.ts";
import type { Machine } from "../../../machine/machine.ts";
import { homePath } from "../../../native/kernel/system-files.ts";
import { Recorder } from "./recorder.ts";
import type { CopiedNode, Snapshot } from "./snapshot.ts";
import { nodeAtPath, VersionReader } from "./versions.ts";

/** What a run knows about its copy. */
export interface CopyParts extends Pick<Comparison, "other"> {
  readonly snapshot: Snapshot;
  /** Absent: the run is its own reference, or checks take the place of the comparison. */
  readonly reference?: Reference;
  /** The wall clock begins this much later. */
  readonly delayMs?: number;
}

/**
 * The user's own settings can hold tokens and name keys, so git gets these. Without `checkStat` and `trustctime`, it
 * would read each file again, because the copy has other inodes than its index records.
 */
const gitConfig = `[user]
name = Faultline
email = faultline@example.invalid
[core]
checkStat = minimal
trustctime = false
[safe]
directory = *
`;
/** A node costs about 0.1 ms in each state. */
const callsPerNode = 1.2;
const copiedMs = firstWallUs / 1_000 - 86_400_000;

/** Belongs to the machine of the commands. */
export class GuestCopy {
  /** Defined after the comparison, if the run is its own reference. */
  recorded: Reference | undefined;
  readonly #parts: CopyParts;
  readonly #machine: Machine;
  #recorder: Recorder | undefined;

  constructor(parts: CopyParts, machine: Machine) {
    this.#parts = parts;
    this.#machine = machine;
  }

  /** In usual system calls. */
  get workOfState(): number {
    return this.#parts.snapshot.nodes.length * callsPerNode;
  }

  /** Puts the files on the disk. */
  write(): void {
    const { snapshot } = this.#parts;
    const { disk } = this.#machine;
    const byIdentity = new Map<string, TreeNode>();
    const written = snapshot.nodes.map((copied) => {
      const node = (copied.bytes && byIdentity.get(copied.identity)) ?? nodeOf(copied, disk.tree);
      byIdentity.set(copied.identity, node);
      disk.tree.add(this.#placeOf(copied.path), node);
      return { node, copied };
    });
    for (const { node, copied } of written) {
      node.modifiedMs = copiedMs;
      // A new report changes the time of its directory, which must not change a replay.
      if (node.type !== "directory") node.givenModifiedNs = copied.modifiedNs;
    }
    disk.tree.add(
      this.#placeOf(`${homePath}/.gitconfig`),
      nodeOf({ permissions: 0o644, bytes: Buffer.from(gitConfig) }, disk.tree),
    );
  }

  /** Call it after the set-up. */
  begin(): void {
    const { snapshot, reference, delayMs } = this.#parts;
    const { disk, clock } = this.#machine;
    if (delayMs !== undefined) clock.jump(delayMs);
    if (reference === undefined) this.#recorder = new Recorder(snapshot, disk);
  }

  notePoint(point: Point): void {
    this.#recorder?.notePoint(point);
  }

  compare(): Comparison {
    this.recorded = this.#recorder?.finish();
    const { snapshot, other, reference = this.recorded } = this.#parts;
    assert(reference !== undefined, "a run that begins at a crash state has a reference");
    const reader = VersionReader.of(snapshot);
    const comparison = {
      old: reader.old,
      reference,
      other,
      absolutePathOf: (path: string) => resolve(snapshot.directory, path),
      now: this.recorded?.files ?? reader.read(this.#machine.disk),
    };
    reader.noteLooks(this.#machine.disk, decisiveFiles(comparison));
    return comparison;
  }

  /** Takes only the files that the commands have changed. A check that lies in the copy would otherwise always fail. */
  destroyResults(how: Destruction): void {
    const [{ snapshot }, { disk }] = [this.#parts, this.#machine];
    const reader = VersionReader.of(snapshot);
    for (const name of changedPaths(reader.old, reader.read(disk))) {
      const path = resolve(snapshot.directory, name);
      const node = nodeAtPath(disk, path);
      if (how === "removed" || node?.type !== "file") disk.tree.remove(this.#placeOf(path));
      else disk.tree.store(node, 0, new Uint8Array(node.content.size).fill(0xff));
    }
  }

  #placeOf(path: string) {
    const directory = nodeAtPath(this.#machine.disk, dirname(path));
    assert(directory?.type === "directory", "a directory precedes its entries", path);
    return { directory, name: basename(path) };
  }
}

function nodeOf(
  { permissions, bytes, target }: Pick<CopiedNode, "permissions" | "bytes" | "target">,
  tree: FileTree,
): TreeNode {
  if (bytes === undefined) return target === undefined ? tree.newDirectory(permissions) : tree.newSymlink(target);
  const file = tree.newFile(permissions);
  file.content.write(0, bytes);
  return file;
}
