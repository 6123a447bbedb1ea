/*
 * `cp` in its three forms, made of other functions of node:fs. Node's own code reads directories through native modules
 * that are not replaced. Source: the page "File system" of Node's documentation.
 */

import fs, { type CopyOptions, type PathLike, type Stats } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { checkBeforePath, checkPath, pathTextOf, withCallback } from "./arguments.ts";

/** Yields the result of each call, which may be a promise, and gets its value back. */
type Steps<Result = void> = Generator<unknown, Result, never>;
/** Calls that function of node:fs, in its synchronous form or with a promise. */
type Call = (name: keyof typeof fs.promises, ...given: unknown[]) => unknown;

const { cpSync } = fs;

/** @throws Node's error for wrong arguments */
function checkCopy(from: unknown, to: unknown, options: unknown): void {
  checkBeforePath((path) => Reflect.apply(cpSync, fs, [path, path, options]));
  [from, to].forEach(checkPath);
}

const errorOf = (code: string, text: string, path: string): Error =>
  Object.assign(new Error(`${text}: ${path}`), { code: `ERR_FS_${code}`, syscall: "cp", path });

const promiseOfFilter = (): Error =>
  Object.assign(new TypeError("The filter of cpSync must return a boolean, and has returned a promise"), {
    code: "ERR_INVALID_RETURN_VALUE",
  });

function* copy(call: Call, from: string, to: string, options: CopyOptions): Steps {
  const { filter, dereference, recursive, force = true, errorOnExist } = options;
  const isWanted: boolean = filter === undefined || (yield filter(from, to));
  if (!isWanted) return;
  const look = dereference ? "stat" : "lstat";
  const source: Stats = yield call(look, from);
  const old = yield* unlessMissing(() => call(look, to));
  if (`${resolve(to)}/`.startsWith(`${resolve(from)}/`) || old?.ino === source.ino)
    throw errorOf("CP_EINVAL", "Cannot copy a file to itself, or into itself", to);
  if (old !== undefined && old.isDirectory() !== source.isDirectory()) {
    const code = source.isDirectory() ? "CP_DIR_TO_NON_DIR" : "CP_NON_DIR_TO_DIR";
    throw errorOf(code, "Cannot overwrite a directory and a file with each other", to);
  }
  if (source.isDirectory() && !recursive) throw errorOf("EISDIR", "A directory needs the option recursive", from);
  if (old === undefined) yield call("mkdir", source.isDirectory() ? to : dirname(to), { recursive: true });
  if (source.isDirectory()) {
    const names: readonly string[] = yield call("readdir", from);
    for (const name of names) yield* copy(call, join(from, name), join(to, name), options);
    if (old === undefined) yield call("chmod", to, source.mode | 0o200);
    return;
  }
  if (old !== undefined && !force && !source.isSymbolicLink()) {
    if (errorOnExist) throw errorOf("CP_EEXIST", "Target already exists", to);
    return;
  }
  if (old !== undefined) yield call("unlink", to);
  if (source.isSymbolicLink()) {
    const target: string = yield call("readlink", from);
    return void (yield call("symlink", options.verbatimSymlinks ? target : resolve(dirname(from), target), to));
  }
  yield call("copyFile", from, to, options.mode);
  if (options.preserveTimestamps) yield call("utimes", to, source.atime, source.mtime);
  // The project's files seem read-only, but their copies must not be.
  yield call("chmod", to, source.mode | 0o200);
}

function* unlessMissing(look: () => unknown): Steps<Stats | undefined> {
  try {
    return yield look();
  } catch (thrown) {
    if (Object(thrown).code === "ENOENT") return undefined;
    throw thrown;
  }
}

/** That of node:fs/promises. */
export async function cp(from: PathLike, to: PathLike, options: CopyOptions = {}): Promise<void> {
  checkCopy(from, to, options);
  const call: Call = (name, ...given) => Reflect.apply(Object(fs.promises[name]), undefined, given);
  const steps: Generator = copy(call, pathTextOf(from), pathTextOf(to), options);
  for (let step = steps.next(); !step.done;)
    step = await Promise.resolve(step.value).then(
      (value) => steps.next(value),
      (error) => steps.throw(error),
    );
}

/** Those of node:fs. */
export const copyFunctions = {
  cp: withCallback(cp, 2, checkCopy),
  cpSync(from: PathLike, to: PathLike, options: CopyOptions = {}): void {
    checkCopy(from, to, options);
    const call: Call = (name, ...given) => Reflect.get(fs, `${name}Sync`)(...given);
    const steps: Generator = copy(call, pathTextOf(from), pathTextOf(to), options);
    for (let step = steps.next(); !step.done;) {
      if (step.value instanceof Promise) throw promiseOfFilter();
      step = steps.next(step.value);
    }
  },
};
