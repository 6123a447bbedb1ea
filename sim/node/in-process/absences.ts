/*
 * The errors of Node for code that the machine of a node lacks. Each function notes the absence, and returns the error.
 */

import { basename } from "node:path";
import type { ScriptProcess } from "./loop/process.ts";

/**
 * Returns the error of `require` on a machine without that addon.
 *
 * @param importer relative, as in a stack. A whole path would make a log depend on the computer
 */
export function missingAddon(owner: ScriptProcess, file: string, importer: string): Error {
  const mark = `Cannot find module '${file}'`;
  owner.lack({ kind: "addon", subject: file, action: `loads a native addon (${file})`, mark }, importer);
  return requireErrorOf(mark, importer);
}

/** Returns the error of `process.dlopen`. */
export function missingLibrary(owner: ScriptProcess, path: string): Error {
  const [subject, mark] = [basename(path), `${path}: cannot open shared object file`];
  owner.lack({ kind: "addon", subject, action: `loads a native addon (${subject})`, mark });
  return Object.assign(new Error(`${mark}: No such file or directory`), { code: "ERR_DLOPEN_FAILED" });
}

/** Returns the error for a module that does not exist. @param isOwn a file of the project, which each machine lacks */
export function missingModule(
  owner: ScriptProcess,
  specifier: string,
  { importer, isImport, isOwn }: { readonly importer: string; readonly isImport: boolean; readonly isOwn: boolean },
): Error {
  const isPath = /^[./]|^file:/.test(specifier);
  const name = isImport && !isPath ? `package '${packageOf(specifier)}'` : `module '${specifier}'`;
  const mark = `Cannot find ${name}`;
  if (!isOwn) owner.lack({ kind: "package", subject: specifier, action: `loads "${specifier}"`, mark }, importer);
  if (!isImport) return requireErrorOf(mark, importer);
  return Object.assign(new Error(`${mark} imported from ${importer}`), { code: "ERR_MODULE_NOT_FOUND" });
}

/** Returns the error of `process.binding` in a release of Node without that module. */
export function missingBinding(owner: ScriptProcess, name: unknown): Error {
  const mark = `No such module: ${name}`;
  owner.lack({ kind: "part", subject: "process.binding", action: `uses process.binding("${name}")`, mark });
  return new Error(mark);
}

const packageOf = (specifier: string): string => /^(?:@[^/]*\/)?[^/]*/.exec(specifier)?.[0] ?? specifier;

function requireErrorOf(problem: string, importer: string): Error {
  const error = new Error(`${problem}\nRequire stack:\n- ${importer}`);
  return Object.assign(error, { code: "MODULE_NOT_FOUND", requireStack: [importer] });
}
