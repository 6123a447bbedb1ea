/*
 * The errors of Node for what the machine of a node lacks.
 */

import type { ScriptProcess } from "./loop/process.ts";

/** Returns the error of `require` on a machine without that addon. */
export function missingAddon(owner: ScriptProcess, file: string): Error {
  return owner.refuse(`loads a native addon (${file})`);
}

/** Returns the error for a module that is not installed. */
export function missingModule(
  _owner: ScriptProcess,
  specifier: string,
  { isImport }: { readonly from?: string; readonly isImport: boolean },
): Error {
  const code = isImport ? "ERR_MODULE_NOT_FOUND" : "MODULE_NOT_FOUND";
  return Object.assign(new Error(`Cannot find ${isImport ? "package" : "module"} '${specifier}'`), { code });
}
