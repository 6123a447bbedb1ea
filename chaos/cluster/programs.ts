/*
 * Finds programs: the compiled files of this package, and those that are installed on this machine.
 */

import { existsSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { bundledPrograms, isCurrent } from "../../reports/host/bundles.ts";
import { isExecutable } from "../../reports/host/paths.ts";
import type { Command } from "./link/links.ts";

export const faultlineCommand = (...args: readonly string[]): Command => ({
  command: process.execPath,
  args: [compiledFile("faultline.js"), ...args],
});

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

/** Directories of system programs, which a user's PATH often lacks. */
const moreDirectories = ["/usr/sbin", "/sbin"];

/** The path of that program; undefined if it is not installed. */
export function programNamed(name: string): string | undefined {
  const directories = [...(process.env["PATH"] ?? "").split(delimiter), ...moreDirectories];
  return directories.map((directory) => join(directory, name)).find(isExecutable);
}

export type Environment = { readonly [variable: string]: string | undefined };

/** What a program needs to start. `ETCD_NAME` would conflict with a member's flags, and `NODE_OPTIONS` is the caller's. */
export function basicEnvironment(): Environment {
  const { PATH, HOME, TMPDIR, LD_LIBRARY_PATH, ETCD_UNSUPPORTED_ARCH } = process.env;
  const { FAULTLINE_CACHE, XDG_CACHE_HOME, NODE_DISABLE_COMPILE_CACHE } = process.env;
  const cache = {
    FAULTLINE_CACHE: FAULTLINE_CACHE && resolve(FAULTLINE_CACHE),
    XDG_CACHE_HOME,
    NODE_DISABLE_COMPILE_CACHE,
  };
  return { PATH, HOME, TMPDIR, LD_LIBRARY_PATH, ETCD_UNSUPPORTED_ARCH, ...cache, NODE_OPTIONS: loaderOptions() };
}

/** Yarn's Plug'n'Play keeps this package in a zip file, which Node reads only with Yarn's loaders. */
function loaderOptions(): string | undefined {
  const loader = /(?:--require|--import|--(?:experimental-)?loader)[ =](?:"[^"]*\.pnp\.[^"]*"|[^\s"]*\.pnp\.\S*)/g;
  const loaders = process.env["NODE_OPTIONS"]?.match(loader);
  // Node would otherwise print a warning about the loader into each log and each answer of a command.
  return loaders?.concat("--disable-warning=ExperimentalWarning").join(" ");
}
