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
