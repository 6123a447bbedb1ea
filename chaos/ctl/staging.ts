/*
 * Creates the directory `member` of a data directory completely or not at all, for restores, conversions and backups.
 *
 *     <data-dir>/restoring/    the staging directory; while it exists without `member`, a member refuses to start
 *       lock                   held by the tool
 *       member/                becomes <data-dir>/member by the last rename
 *       wal/                   the log, if it has a directory of its own
 *
 * A separate log may be on another disk. It is copied there before the last rename, and its original stays in the
 * staging directory. After an interruption, that original proves which log the next attempt may replace.
 */

import {
  existsSync,
  lchownSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { isWithin, requireWritableDirectory } from "../../reports/host/output.ts";
import { syncPathTo } from "../../reports/host/paths.ts";
import { walDirectoryOf } from "../member/bootstrap/data-directory.ts";
import { tryLock } from "../member/bootstrap/lock.ts";
import { makeDirectory } from "../member/bootstrap/make-directory.ts";
import { stagingNames } from "../member/bootstrap/unfinished-directory.ts";
import { syncDirectory } from "../member/disk/sync.ts";
import { SnapshotError } from "./snapshot-file.ts";

export interface MemberPlace {
  readonly operation: keyof typeof stagingNames;
  readonly dataDirectory: string;
  /** Separate directory for the log; undefined: in the data directory. */
  readonly walHome: string | undefined;
}

export interface StagedMember {
  /** Both directories exist and are empty. The caller makes their content durable. */
  readonly memberDirectory: string;
  readonly walDirectory: string;
  /** Puts the member in place. @param ownerOf root gives the new files to the owner of this path */
  complete(ownerOf?: string): void;
}

/**
 * Lets `write` fill a staging directory. Unless `write` completes the member, everything that it wrote is removed.
 *
 * @throws SnapshotError, UsageError, and errors of the file system
 */
export async function stageMember<Result>(
  place: MemberPlace,
  write: (staged: StagedMember) => Promise<Result>,
): Promise<Result> {
  const staging = new Staging(place);
  const { dataDirectory, walHome } = place;
  const separateHome = staging.separateLog === undefined ? [] : [walHome ?? dataDirectory];
  for (const directory of [dataDirectory, ...separateHome]) requireDirectoryOrNothing(directory);
  const created = [dataDirectory, ...separateHome].flatMap(missingDirectoriesOf);
  const wasOccupied = existsSync(staging.target) || existsSync(staging.path);
  try {
    staging.create();
    const lock = await tryLock(staging.path);
    if (lock === undefined) throw new SnapshotError(`another process writes ${dataDirectory}; wait for it to end`);
    try {
      staging.begin();
      return await write(staging);
    } finally {
      staging.clear();
      rmSync(join(staging.path, "lock"));
      lock.release();
    }
  } finally {
    // A directory that had data, or the mark of an interruption, must not look like a new one.
    if (existsSync(staging.target) || !wasOccupied) removeIfEmpty(staging.path);
    for (const directory of created.sort((a, b) => b.length - a.length)) removeIfEmpty(directory);
  }
}

/** New files among those of a member would keep it from starting. @throws SnapshotError */
export function requireOutside(outputs: readonly (string | undefined)[], inputs: readonly string[]): void {
  for (const output of outputs) {
    const input = inputs.find((each) => output !== undefined && isWithin(output, each));
    if (input !== undefined) throw new SnapshotError(`${output} is inside the source ${input}; give another directory`);
  }
}

/**
 * Returns the names in the directory, apart from those that an interrupted attempt has left, and from the one that the
 * root of a new volume has.
 *
 * @throws SnapshotError
 */
export function foreignEntriesOf(directory: string, place: MemberPlace): readonly string[] {
  requireDirectoryOrNothing(directory);
  const { path, separateLog } = new Staging(place);
  const logs = separateLog === undefined ? [] : [separateLog, partOf(separateLog)];
  const own = existsSync(path) ? [path, ...logs] : [];
  const names = existsSync(directory) ? readdirSync(directory) : [];
  return names.filter((name) => name !== "lost+found" && !own.some((each) => isWithin(each, join(directory, name))));
}

/** A link without a target often leads to a volume that is not mounted. */
function requireDirectoryOrNothing(path: string): void {
  const found = lstatSync(resolve(path), { throwIfNoEntry: false });
  if (found === undefined) return;
  if (!existsSync(path) && found.isSymbolicLink())
    throw new SnapshotError(
      `${path} is a link to ${readlinkSync(resolve(path))}, which is missing; create or mount it`,
    );
  if (!statSync(resolve(path)).isDirectory()) throw new SnapshotError(`${path} is a file; give a directory`);
}

/** Returns the place of a path below `from` after that directory has moved; undefined if the path is not below it. */
export function movedPath(path: string, { from, to }: Move): string | undefined {
  const rest = relative(from, path);
  return /^\.\.(\/|$)/.test(rest) ? undefined : join(to, rest);
}

class Staging implements StagedMember {
  readonly path: string;
  readonly target: string;
  readonly memberDirectory: string;
  readonly walDirectory: string;
  /** The final place of a log outside of `member`. */
  readonly separateLog: string | undefined;

  constructor({ operation, dataDirectory, walHome }: MemberPlace) {
    this.path = join(dataDirectory, stagingNames[operation]);
    this.target = join(dataDirectory, "member");
    this.memberDirectory = join(this.path, "member");
    const log = walDirectoryOf(this.target, walHome);
    const inside = movedPath(log, { from: this.target, to: this.memberDirectory });
    this.walDirectory = inside ?? join(this.path, "wal");
    this.separateLog = inside === undefined ? log : undefined;
  }

  /** The staging directory comes first: from then on, a kill cannot leave a data directory that looks new. */
  create(): void {
    const log = this.separateLog;
    if (log !== undefined && existsSync(log) && !this.#hasPlacedLog())
      throw new SnapshotError(`${log} exists already; move it aside, or give another directory for the log`);
    makeDirectory(this.path, 0o700);
    syncPathTo(this.path);
    if (log === undefined) return;
    makeDirectory(dirname(log), 0o700);
    requireWritableDirectory("the directory for the log", dirname(log));
  }

  begin(): void {
    this.clear();
    for (const directory of [this.memberDirectory, this.walDirectory]) makeDirectory(directory, 0o700);
  }

  complete(ownerOf?: string): void {
    const log = this.separateLog;
    for (const directory of [dirname(this.walDirectory), this.memberDirectory, this.path]) syncDirectory(directory);
    if (log !== undefined) {
      copyFiles({ from: this.walDirectory, to: partOf(log) });
      putInPlace({ from: partOf(log), to: log }, ownerOf);
    }
    putInPlace({ from: this.memberDirectory, to: this.target }, ownerOf);
  }

  /** Removes what this or an interrupted attempt wrote, apart from a complete member. */
  clear(): void {
    const log = this.separateLog;
    if (log !== undefined) {
      // A full disk may refuse a rename. If the removal is interrupted, the remaining files still equal their originals.
      if (this.#hasPlacedLog()) {
        removeTree(log);
        // Without its original, a copy that a power loss brings back would look like the log of another member.
        syncDirectory(dirname(log));
      }
      removeTree(partOf(log));
    }
    for (const name of ["member", "wal"]) removeTree(join(this.path, name));
  }

  /** Whether the separate log is the unused copy that an incomplete attempt made. */
  #hasPlacedLog(): boolean {
    const [log, original] = [this.separateLog, this.walDirectory];
    if (log === undefined || existsSync(this.target) || !existsSync(log) || !existsSync(original)) return false;
    const isCopy = (name: string): boolean =>
      existsSync(join(original, name)) && readFileSync(join(original, name)).equals(readFileSync(join(log, name)));
    return readdirSync(log).every(isCopy);
  }
}

export type Move = { readonly from: string; readonly to: string };

const partOf = (log: string): string => `${log}.part`;

function copyFiles({ from, to }: Move): void {
  mkdirSync(to, { mode: 0o700 });
  for (const name of readdirSync(from))
    writeFileSync(join(to, name), readFileSync(join(from, name)), { mode: 0o600, flush: true });
  syncDirectory(to);
}

function putInPlace({ from, to }: Move, ownerOf: string | undefined): void {
  if (ownerOf !== undefined) copyOwner({ from: ownerOf, to: from });
  renameSync(from, to);
  syncPathTo(to);
}

/** An operator runs a tool as root, and the service runs as the owner of the earlier files. */
export function copyOwner({ from, to }: Move): void {
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = statSync(from);
  for (const path of [...readdirSync(to, { recursive: true, encoding: "utf8" }), "."])
    lchownSync(join(to, path), uid, gid);
}

function missingDirectoriesOf(path: string): string[] {
  return existsSync(path) ? [] : [resolve(path), ...missingDirectoriesOf(dirname(resolve(path)))];
}

function removeTree(path: string): void {
  if (existsSync(path)) rmSync(path, { recursive: true });
}

function removeIfEmpty(directory: string): void {
  if (existsSync(directory) && readdirSync(directory).length === 0) rmdirSync(directory);
}
