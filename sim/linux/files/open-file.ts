/*
 * What a descriptor of a native guest refers to. No method waits: it returns EAGAIN, and the call watches the file.
 */
import { assert } from "../../../core/index.ts";
import { longs } from "../bytes.ts";
import { processor } from "../processor/current.ts";
import { E } from "../ptrace/errors.ts";
import type { FileStatus } from "../ptrace/file-status.ts";

/** The events of poll(2). */
export const ready = { in: 1, urgent: 2, out: 4, error: 8, hangUp: 16, invalid: 32, peerEnded: 0x2000 } as const;

/** The flags of open(2). */
export const O = {
  ...{ readOnly: 0, writeOnly: 1, readWrite: 2, access: 3, create: 0o100, exclusive: 0o200, truncate: 0o1000 },
  ...{ append: 0o2000, nonBlocking: 0o4000, dataSync: 0o10000, closeOnExec: 0o2000000, path: 0o10000000 },
  ...{ temporary: 0o20000000, ...processor.layouts.openFlags },
};

/** The types in a mode. */
export const fileType = {
  ...{ mask: 0o170000, pipe: 0o010000, device: 0o020000, directory: 0o040000 },
  ...{ file: 0o100000, symlink: 0o120000, socket: 0o140000 },
};

/** 1 January 2026, on which each run begins. */
const fixedTime = longs(1_767_225_600, 0);

/** The status of something that is on no disk. */
export const plainStatus = (mode: number, inode = 1): FileStatus => ({
  ...{ device: 3, inode, links: 1, mode, size: 0 },
  times: [fixedTime, fixedTime, fixedTime],
});

/** Something for whose changes a thread can wait. */
export class Watched {
  readonly watchers = new Set<(events?: number) => void>();

  /** @param events those of poll(2) that are new. Absent: any may be */
  notify(events?: number): void {
    for (const watcher of this.watchers) watcher(events);
  }
}

/** `read` returns bytes, and `write` a count. Both may return a negative error number instead. */
export class OpenFile extends Watched {
  /** The descriptors of all processes, and the messages that carry it. */
  references = 0;
  /** As for F_GETFL. */
  flags: number;

  constructor(flags: number) {
    super();
    this.flags = flags & ~(O.closeOnExec | O.create | O.exclusive | O.truncate);
  }

  get isReadable(): boolean {
    return (this.flags & O.access) !== O.writeOnly && !(this.flags & O.path);
  }

  get isWritable(): boolean {
    return (this.flags & O.access) !== O.readOnly && !(this.flags & O.path);
  }

  /** Undefined if FIONREAD does not apply. */
  get unreadBytes(): number | undefined {
    return undefined;
  }

  status(): FileStatus {
    return plainStatus(0o600);
  }

  poll(): number {
    return ready.in | ready.out;
  }

  read(_length: number): Uint8Array | number {
    return E.INVAL;
  }

  write(_bytes: Buffer): number {
    return E.INVAL;
  }

  /**
   * Ends one reference. After the last one, each epoll forgets the file.
   *
   * @param isSilent its peers are not told, as after a power loss
   */
  release(isSilent = false): void {
    assert(this.references > 0, "a file that is released has a reference");
    if (--this.references > 0) return;
    this.close(isSilent);
    this.notify();
  }

  /** Closes a file that has not got its descriptor, unless it has another reference. */
  drop(): void {
    this.references += 1;
    this.release();
  }

  /** Runs the work when the last reference has ended. */
  afterClose(work: () => void): void {
    const watcher = (): void => {
      if (this.references === 0 && this.watchers.delete(watcher)) work();
    };
    this.watchers.add(watcher);
  }

  protected close(_isSilent: boolean): void {
    // Most files hold nothing.
  }
}
