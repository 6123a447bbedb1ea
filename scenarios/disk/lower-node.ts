/*
 * The files that lie below those of a simulated disk, such as the files of a container image.
 */

interface LowerAttributes {
  /** As for chmod(2), with the setuid, setgid and sticky bits. */
  readonly permissions: number;
  readonly owner: number;
  readonly group: number;
  readonly modifiedMs: number;
}

/** Hard links share one object. */
export interface LowerFile extends LowerAttributes {
  readonly type: "file";
  readonly sizeBytes: number;
  /** The number of its names. */
  readonly links: number;
  /** The file of this computer that has its bytes. It must not enter a run's digest. */
  readonly realPath: string;
}

/** The order of its entries depends only on their names. */
export interface LowerDirectory extends LowerAttributes {
  readonly type: "directory";
  readonly entries: ReadonlyMap<string, LowerNode>;
}

/** Only the simulator follows its target. */
export interface LowerSymlink extends LowerAttributes {
  readonly type: "symlink";
  readonly target: string;
}

/** It never changes, so all runs of a thread share it. */
export type LowerNode = LowerFile | LowerDirectory | LowerSymlink;

/** An open lower file. */
export interface LowerBytes {
  /** The file of this computer from which it can be mapped. */
  readonly realPath?: string;
  /** Returns fewer bytes at the end of the file. */
  readAt(offset: number, length: number): Uint8Array;
  close(): void;
}

/** A lower node at its place on one machine. It may stem from an image, a mount, or this computer. */
export interface LowerEntry extends Omit<LowerAttributes, "owner" | "group"> {
  readonly type: LowerNode["type"];
  /** Empty for the root. Hard links share the first of their paths. */
  readonly path: string;
  /** All paths of a file that has several. */
  readonly hardLinks?: readonly string[] | undefined;
  /** Far above the numbers that a disk gives out. */
  readonly inode: number;
  readonly owner?: number;
  readonly group?: number;
  readonly sizeBytes: number;
  /** Only a link has it. */
  readonly target?: string | undefined;
  /** All below this directory is the data of a service. */
  readonly isVolume?: boolean;
  /** The file has data of the user, so its reads can fail. */
  readonly isData?: boolean;
  /** Called when a guest resolves a path through it. */
  readonly noteLookup?: (() => void) | undefined;
  child(name: string): LowerEntry | undefined;
  names(): readonly string[];
  /** Undefined if it may not be read. */
  open(): LowerBytes | undefined;
}
