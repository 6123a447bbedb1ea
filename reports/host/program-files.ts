/*
 * Finds the compiled files of this package.
 */

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { bundledPrograms, isCurrent } from "./bundles.ts";

export type ProgramName = keyof typeof bundledPrograms;

/** The file of a program that runs as a thread or process of its own: its bundle, unless that is outdated. */
export const programFile = (name: ProgramName): string =>
  compiledFile(isCurrent("real") ? `bundles/${name}.js` : `${bundledPrograms[name]}.js`);

/** The path of a file in `dist/`. It is the same whether this module runs as source, compiled or in a bundle. */
export function compiledFile(path: string): string {
  let root = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(root, "package.json")) && root !== dirname(root)) root = dirname(root);
  const file = join(root, "dist", path);
  if (existsSync(file)) return file;
  throw new Error(`${file} does not exist; run npm run build, or exclude the package faultline from your bundle`);
}
