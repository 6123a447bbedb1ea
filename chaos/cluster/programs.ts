/*
 * Finds programs: the command of this package, and those that are installed on this machine.
 */

import { delimiter, join, resolve } from "node:path";
import { isExecutable } from "../../reports/host/paths.ts";
import { compiledFile } from "../../reports/host/program-files.ts";
import type { Command } from "./link/links.ts";

export const faultlineCommand = (...args: readonly string[]): Command => ({
  command: process.execPath,
  args: [compiledFile("faultline.js"), ...args],
});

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
