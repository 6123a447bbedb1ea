/*
 * Writes the files of commands. A command checks its output paths before it starts to work, and each file appears
 * completely or not at all: the text goes to a temporary file in the same directory, which is then renamed.
 */

import { randomBytes } from "node:crypto";
import {
  accessSync,
  closeSync,
  constants,
  copyFileSync,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsyncSync,
  lstatSync,
  mkdirSync,
  openSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { messageOf } from "../../core/text.ts";
import { UsageError } from "./exit-code.ts";
import { mayAccess, syncPathTo, unlessFailsWith } from "./paths.ts";

export interface WriteOptions {
  /**
   * For files that no command can write again: they also stay complete in a power loss. Other files are overwritten in
   * place if their directory is read-only.
   */
  readonly sync?: boolean;
  /** Permissions of the file. Default: those of the file that it replaces. */
  readonly mode?: number;
  /** Gives the temporary file a fixed name, so that the next attempt frees the space that a killed one has left. */
  readonly temporarySuffix?: string;
}

interface Rename {
  readonly from: string;
  readonly to: string;
  /** Of the temporary file. Another process may give its name to another file. */
  readonly inode: bigint;
}

/** A file that is being written. Its path keeps the old content until `complete`. */
export class OutputFile {
  readonly #path: string;
  readonly #sync: boolean;
  /** Undefined: the path is written in place. */
  readonly #rename: Rename | undefined;
  /** The file whose permissions and owner the new one takes. */
  readonly #replaced: Stats | undefined;
  #handle: number | undefined;

  /** @throws UsageError, as do all methods */
  constructor(path: string, { sync = false, mode, temporarySuffix }: WriteOptions = {}) {
    this.#path = path;
    const old = writingTo(path, () => statSync(path, { throwIfNoEntry: false }));
    // A rename cannot replace a pipe or a device.
    const isFile = old === undefined || old.isFile();
    const to = isFile ? writingTo(path, () => targetOf(path)) : path;
    const isReplaced = isFile && (old === undefined || sync || isWritable(dirname(to)));
    const unique = join(dirname(to), `.faultline-${randomBytes(6).toString("hex")}.part`);
    const from = temporarySuffix === undefined ? unique : `${to}${temporarySuffix}`;
    this.#sync = sync && isFile;
    this.#handle = writingTo(path, () => (isReplaced ? createNew(from, mode ?? old?.mode) : openSync(path, "w", mode)));
    this.#rename = isReplaced ? { from, to, inode: fstatSync(this.#handle, { bigint: true }).ino } : undefined;
    this.#replaced = isReplaced && mode === undefined ? old : undefined;
  }

  write(content: string | Uint8Array): void {
    // Unlike `writeSync`, this continues after a partial write, so a full disk is always an error.
    writingTo(this.#path, () => writeFileSync(this.#openHandle(), content));
  }

  complete(): void {
    writingTo(this.#path, () => {
      if (this.#replaced !== undefined) copyAccess(this.#replaced, this.#openHandle());
      if (this.#sync) fsyncSync(this.#openHandle());
      if (this.#rename !== undefined && !isOwn(this.#rename))
        throw new UsageError(`another process has begun to write ${this.#path}; give each command a file of its own`);
      this.#close();
      if (this.#rename === undefined) return;
      moveOver(this.#rename);
      if (this.#sync) syncPathTo(this.#rename.to);
    });
  }

  /** Removes the temporary file. Call it after `complete` too. */
  discard(): void {
    const temporary = this.#rename !== undefined && isOwn(this.#rename) ? this.#rename.from : undefined;
    this.#close();
    if (temporary !== undefined) rmSync(temporary, { force: true });
  }

  #openHandle(): number {
    if (this.#handle === undefined) throw new Error(`${this.#path} is closed`);
    return this.#handle;
  }

  #close(): void {
    const handle = this.#handle;
    this.#handle = undefined;
    if (handle !== undefined) closeSync(handle);
  }
}

/**
 * Writes a file completely, or leaves it as it was.
 *
 * @param text a large text may come in pieces
 * @throws UsageError with the path and the remedy
 */
export function replaceTextFile(path: string, text: string | Iterable<string>, options?: WriteOptions): void {
  const file = new OutputFile(path, options);
  try {
    for (const piece of typeof text === "string" ? [text] : text) file.write(piece);
    file.complete();
  } finally {
    file.discard();
  }
}

/** Runs calls of the file system that change the path. @throws UsageError with the path and the remedy if one fails */
export function writingTo<Result>(path: string, body: () => Result): Result {
  try {
    return body();
  } catch (cause) {
    if (!(cause instanceof Error && "syscall" in cause && "code" in cause)) throw cause;
    const isFull = cause.code === "ENOSPC" || cause.code === "EDQUOT";
    const remedy = isFull ? "free some disk space, or write to another disk" : "give a path that can be written";
    throw new UsageError(`cannot write ${path}: ${cause.message.replace(/, \w+( '.*)?$/s, "")}; ${remedy}`, { cause });
  }
}

/** Creates the directory that an option names. @throws UsageError when it cannot be written */
export function requireWritableDirectory(option: string, path: string): void {
  // A variable of a script that is not set arrives like this.
  if (path === "") throw new UsageError(`${option} is empty: give a directory`);
  try {
    createDirectory(path);
    if (!statSync(path).isDirectory()) throw new Error("it is not a directory");
    accessSync(path, constants.W_OK | constants.X_OK);
  } catch (cause) {
    throw new UsageError(`${option} ${path}: ${messageOf(cause)}; give a directory that can be written`, { cause });
  }
}

/**
 * Checks the file that an option names, and creates its directory.
 *
 * @param inputs what the command reads. Other names and links of the same file count too
 * @throws UsageError when the file cannot be written, or is an input
 */
export function requireOutputFile(option: string, path: string, inputs: readonly string[] = []): void {
  const refusal = (problem: string): UsageError => new UsageError(`${option} ${path}: ${problem}`);
  const found = writingTo(path, () => statSync(path, { throwIfNoEntry: false }));
  if (path === "" || path.endsWith("/") || found?.isDirectory() === true)
    throw refusal("this is a directory; give the name of a file");
  const input = inputs.find((other) => isSameFile(path, other));
  if (input !== undefined) throw refusal(`this would overwrite the input ${input}; give another file`);
  if (found === undefined) requireWritableDirectory(option, dirname(path));
  else writingTo(path, () => accessSync(path, constants.W_OK));
}

/** Whether both paths exist and lead to the same file or directory. */
export function isSameFile(first: string, second: string): boolean {
  if (!existsSync(first) || !existsSync(second)) return false;
  const [one, other] = [statSync(first, { bigint: true }), statSync(second, { bigint: true })];
  return one.dev === other.dev && one.ino === other.ino;
}

/** Whether the path is that directory or lies below it, also through links. The path need not exist. */
export function isWithin(path: string, directory: string): boolean {
  const real = existsSync(path) ? realpathSync(path) : resolve(path);
  return isSameFile(real, directory) || (dirname(real) !== real && isWithin(dirname(real), directory));
}

/** Creates the parents too. Node's recursive mkdir never returns where no directory can be created, as below /proc. */
export function createDirectory(path: string): void {
  if (existsSync(path)) return;
  if (dirname(path) !== path) createDirectory(dirname(path));
  try {
    mkdirSync(path);
  } catch (error) {
    // Another process may have created it meanwhile.
    if (!existsSync(path)) throw error;
  }
}

/** A symbolic link stays, and its target is written, even if that does not exist yet. */
function targetOf(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  const isLink = lstatSync(path, { throwIfNoEntry: false }) !== undefined;
  return isLink ? targetOf(resolve(realpathSync(dirname(path)), readlinkSync(path))) : path;
}

const isWritable = (directory: string): boolean => mayAccess(directory, constants.W_OK);

/** Never reuses a file of that name, because another process may still write to it. */
function createNew(path: string, mode: number | undefined): number {
  rmSync(path, { force: true });
  return openSync(path, "wx", mode);
}

const isOwn = ({ from, inode }: Rename): boolean =>
  statSync(from, { bigint: true, throwIfNoEntry: false })?.ino === inode;

/** The umask takes permissions from a new file, and a job that runs as root would take the file from its user. */
function copyAccess({ mode, uid, gid }: Stats, handle: number): void {
  const now = fstatSync(handle);
  // Network shares and user namespaces may refuse this. The content matters more.
  unlessFailsWith(["EPERM", "EINVAL", "ENOTSUP", "ENOSYS"], () => {
    if (now.mode !== mode) fchmodSync(handle, mode);
    if (process.getuid?.() === 0 && (now.uid !== uid || now.gid !== gid)) fchownSync(handle, uid, gid);
  });
}

function moveOver({ from, to }: Rename): void {
  try {
    renameSync(from, to);
  } catch (error) {
    // A file that is mounted by itself, as into a container, can only be overwritten.
    if ((error as NodeJS.ErrnoException).code !== "EBUSY") throw error;
    copyFileSync(from, to);
  }
}
