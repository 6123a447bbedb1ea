/*
 * Finds the programs that members run: this package's compiled command line, or a stock etcd.
 */

import { accessSync, constants, existsSync, statSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { bundledPrograms, isCurrent } from "../../reports/cli/bundles.ts";
import { OptionError } from "./cluster-error.ts";
import { hasSocketTable } from "./link/connection-owner.ts";
import type { Command } from "./link/links.ts";

export interface StockEtcd {
  readonly kind: "etcd";
  readonly binary: string;
  /** Other releases, to which a drill may upgrade or downgrade members. */
  readonly releases?: readonly StockEtcd[];
}
export type MemberProgram = { readonly kind: "faultline" } | StockEtcd;

export const stockEtcdBinary = "/usr/bin/etcd";

/**
 * Finds a stock etcd: the given path, FAULTLINE_ETCD, Debian's path, then PATH.
 *
 * @throws OptionError with the remedy
 */
export function stockEtcd(
  given = process.env["FAULTLINE_ETCD"] || undefined,
  remedy = "install etcd-server or set FAULTLINE_ETCD to the binary",
): StockEtcd {
  const binary = given ?? (isProgram(stockEtcdBinary) ? undefined : programNamed("etcd")) ?? stockEtcdBinary;
  if (isProgram(binary)) return { kind: "etcd", binary };
  const problem = existsSync(binary) ? "is not an executable file" : "does not exist";
  throw new OptionError(`${binary} ${problem}; ${remedy}`);
}

/** The command that starts a member with these flags. FAULTLINE_MEMBER names the script of another build of our member. */
export function etcdCommand(program: MemberProgram, flags: readonly string[] = []): Command {
  if (program.kind === "etcd") return { command: program.binary, args: flags };
  const script = process.env["FAULTLINE_MEMBER"];
  return script ? { command: process.execPath, args: [script, ...flags] } : faultlineCommand("etcd", ...flags);
}

/** Why proxies cannot break the links of this program, or of any other server; undefined if they can. */
export const whyNoLinkFaults = (program: MemberProgram | undefined): string | undefined =>
  program?.kind === "faultline" || hasSocketTable()
    ? undefined
    : "this system has no /proc/net/tcp, which shows the sender of a connection of a stock etcd";

/** Whether a leader keeps the proposals that arrive while it transfers its leadership. etcd drops them. */
export const keepsProposalsInTransfer = (program: MemberProgram): boolean => program.kind === "faultline";

/** The program and the tools that belong to it, by their usual names. Empty for Faultline, whose tools are its commands. */
export function toolsOf(program: MemberProgram): { readonly [name: string]: string | undefined } {
  if (program.kind === "faultline") return {};
  const find = (name: string) => [join(dirname(program.binary), name)].find(existsSync) ?? programNamed(name);
  // Before 3.5, etcdctl has the commands of etcdutl.
  return { etcd: program.binary, etcdctl: find("etcdctl"), etcdutl: find("etcdutl") ?? find("etcdctl") };
}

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
  return directories.map((directory) => join(directory, name)).find(isProgram);
}

export function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

export type Environment = { readonly [variable: string]: string | undefined };

/** A stock etcd inherits all variables except those that would configure it, or send its peer traffic to a proxy. */
export function memberEnvironment(program: MemberProgram): Environment {
  if (program.kind === "faultline") return basicEnvironment();
  const configuring = /^(?:ETCD_(?!UNSUPPORTED_ARCH)|NOTIFY_SOCKET$|(?:https?|all)_proxy$)/i;
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !configuring.test(name)));
}

/** What a program needs to start. `ETCD_NAME` would conflict with a member's flags, and `NODE_OPTIONS` is the caller's. */
export function basicEnvironment(): Environment {
  const { PATH, HOME, TMPDIR, LD_LIBRARY_PATH, ETCD_UNSUPPORTED_ARCH } = process.env;
  return { PATH, HOME, TMPDIR, LD_LIBRARY_PATH, ETCD_UNSUPPORTED_ARCH, NODE_OPTIONS: loaderOptions() };
}

/** Yarn's Plug'n'Play keeps this package in a zip file, which Node reads only with Yarn's loaders. */
function loaderOptions(): string | undefined {
  const loader = /(?:--require|--import|--(?:experimental-)?loader)[ =](?:"[^"]*\.pnp\.[^"]*"|[^\s"]*\.pnp\.\S*)/g;
  const loaders = process.env["NODE_OPTIONS"]?.match(loader);
  // Node would otherwise print a warning about the loader into each log and each answer of a command.
  return loaders?.concat("--disable-warning=ExperimentalWarning").join(" ");
}
