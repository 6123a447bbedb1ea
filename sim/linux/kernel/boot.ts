/*
 * What Linux keeps from the boot of a machine until its power loss, also while the server is down: the files in memory,
 * the objects of System V, and the counter of process ids. Source: tmpfs(5) and sysvipc(7).
 */
import type { Random } from "../../../core/index.ts";
import type { FileNode } from "../../../scenarios/disk/file-tree.ts";
import type { Clock } from "../../machine/clock.ts";
import type { Disk } from "../../machine/disk.ts";
import type { Machine } from "../../machine/machine.ts";
import type { Watched } from "../files/open-file.ts";
import { rootOf } from "../files/root.ts";

/** What all objects of System V have. */
export interface IpcObject {
  /** 0: only its id finds it. */
  key: number;
  permissions: number;
  owner: number;
  group: number;
  /** These ids keep the rights of the owner and of the group. */
  readonly createdBy: { readonly owner: number; readonly group: number };
  isRemoved: boolean;
  readonly changes: Watched;
}

/** Shared memory. */
export interface Segment extends IpcObject {
  readonly node: FileNode;
  readonly creator: number;
  /** Frees its memory. */
  readonly release: () => void;
}

/** One counter of a set. */
export interface Semaphore {
  value: number;
  lastProcessId: number;
  /** By the id of a process: what its end adds to the value. */
  readonly undo: Map<number, number>;
}

/** The semaphores of one id. */
export interface SemaphoreSet extends IpcObject {
  readonly semaphores: readonly Semaphore[];
  /** The time of the last semop(2). Programs wait for it, to learn that the set is initialized. */
  usedSeconds: number;
}

/** Each message begins with the eight bytes of its type. */
export interface MessageQueue extends IpcObject {
  readonly messages: Buffer[];
}

/** SEMVMX. */
export const semaphoreMax = 32_767;
const [firstId, skippedIdsMax] = [1_000, 30_000];
const boots = new WeakMap<Clock["boot"], Boot>();

/** The objects are listed by their ids. */
export class Boot {
  /** The first start creates it. */
  memory: Disk | undefined;
  readonly segments = new Map<number, Segment>();
  readonly semaphoreSets = new Map<number, SemaphoreSet>();
  readonly messageQueues = new Map<number, MessageQueue>();
  lastId = firstId;

  /** Returns the boot in which a node starts. In a container, each start has one of its own. */
  static of(machine: Machine, random: Random): Boot {
    const { clock } = machine;
    const boot = boots.get(clock.boot) ?? new Boot();
    if (rootOf(machine)?.container === undefined) boots.set(clock.boot, boot);
    const skippedIds = random.below(skippedIdsMax);
    // Boots often repeat their ids, so the id in an old pid file can belong to the new server itself.
    const isPlain = boot.lastId === firstId && random.below(2) === 0;
    if (!isPlain) boot.lastId += skippedIds;
    return boot;
  }

  get hasObjects(): boolean {
    return this.segments.size + this.semaphoreSets.size + this.messageQueues.size > 0;
  }

  /** Takes back the operations with SEM_UNDO of a process that ends. */
  undoSemaphores(processId: number): void {
    for (const { semaphores, changes } of this.semaphoreSets.values()) {
      let hasChanged = false;
      for (const semaphore of semaphores) {
        const change = semaphore.undo.get(processId);
        if (change === undefined) continue;
        semaphore.undo.delete(processId);
        semaphore.value = Math.max(0, Math.min(semaphoreMax, semaphore.value + change));
        hasChanged = true;
      }
      if (hasChanged) changes.notify();
    }
  }
}
