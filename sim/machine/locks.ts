/*
 * The advisory locks on the files of one disk. They exclude all processes that use that disk.
 * Source: flock(2), and "Advisory record locking" in fcntl(2).
 */
import type { TreeNode } from "../../scenarios/disk/file-tree.ts";

export interface LockedRange {
  /** The locks of one call never conflict with those of the other. */
  readonly call: "flock" | "fcntl";
  /** An open file, or for the classic locks of fcntl a process. */
  readonly holder: object;
  readonly start: number;
  /** Exclusive. Infinite for the rest of the file. */
  readonly end: number;
}

export interface Lock extends LockedRange {
  readonly isExclusive: boolean;
  /** -1 if an open file holds it. */
  readonly processId: number;
}

const overlaps = (one: LockedRange, other: LockedRange): boolean =>
  one.call === other.call && one.start < other.end && other.start < one.end;

export class Locks {
  readonly #held = new Map<TreeNode, readonly Lock[]>();

  /** Returns a lock of another holder that prevents this one. */
  rivalOf(node: TreeNode, wanted: Lock): Lock | undefined {
    return this.#on(node).find(
      (lock) => lock.holder !== wanted.holder && overlaps(lock, wanted) && (lock.isExclusive || wanted.isExclusive),
    );
  }

  /** Replaces what its holder has in that range. Returns false, and changes nothing, if it has a rival. */
  take(node: TreeNode, wanted: Lock): boolean {
    if (this.rivalOf(node, wanted) !== undefined) return false;
    this.release(node, wanted);
    this.#set(node, [...this.#on(node), wanted]);
    return true;
  }

  /** The parts of a lock before and after the range stay. */
  release(node: TreeNode, range: LockedRange): void {
    const rest = this.#on(node).flatMap((lock) => {
      if (lock.holder !== range.holder || !overlaps(lock, range)) return [lock];
      const parts = [
        { ...lock, end: range.start },
        { ...lock, start: range.end },
      ];
      return parts.filter(({ start, end }) => start < end);
    });
    this.#set(node, rest);
  }

  releaseAll(node: TreeNode, holders: readonly object[]): void {
    const rest = this.#on(node).filter(({ holder }) => !holders.includes(holder));
    this.#set(node, rest);
  }

  /** Releases all locks, and returns them. */
  clear(): readonly Lock[] {
    const locks = [...this.#held.values()].flat();
    this.#held.clear();
    return locks;
  }

  #on(node: TreeNode): readonly Lock[] {
    return this.#held.get(node) ?? [];
  }

  #set(node: TreeNode, locks: readonly Lock[]): void {
    if (locks.length === 0) this.#held.delete(node);
    else this.#held.set(node, locks);
  }
}
