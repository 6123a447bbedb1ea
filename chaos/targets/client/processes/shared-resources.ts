/*
 * Finds what two runs of a command would share if they ran at the same time: a fixed port, or a file outside the
 * directory of the run. Source: proc_pid_fd(5), proc_pid_fdinfo(5) and proc_pid_net(5).
 */

import { existsSync, lstatSync, readdirSync, readlinkSync, realpathSync } from "node:fs";
import { basename, resolve } from "node:path";
import { isBelow } from "../../../../reports/host/paths.ts";
import { readProc, unlessGone } from "../../../cluster/process/process-tree.ts";

/** What Faultline has given to one run only. */
export interface OwnResources {
  readonly directory: string;
  readonly ports: readonly number[];
}

const tcpListens = "0A";
const unixListens = "00010000";
/** The bits of O_WRONLY and O_RDWR. */
const writeModes = 0o3;

/** Returns a phrase such as "listens on port 8080". Undefined: the process has nothing open that runs would share. */
export function sharedByProcess(pid: number, own: OwnResources): string | undefined {
  if (!existsSync("/proc/self/fd")) return "may use a fixed port or file, which only Linux shows";
  const directories = [own.directory, unlessGone(() => realpathSync(own.directory)) ?? own.directory, "/dev", "/proc"];
  const isShared = (path: string): boolean => !directories.some((directory) => isBelow(path, directory));
  const sockets = new Set<string | undefined>();
  for (const descriptor of unlessGone(() => readdirSync(`/proc/${pid}/fd`)) ?? []) {
    const path = unlessGone(() => readlinkSync(`/proc/${pid}/fd/${descriptor}`)) ?? "";
    if (path.startsWith("socket:")) sockets.add(/\d+/.exec(path)?.[0]);
    // Java keeps a file with the id of its process.
    if (!path.startsWith("/") || path.endsWith(" (deleted)") || basename(path) === `${pid}`) continue;
    const [, flags = "0"] = /^flags:\s*(\d+)/m.exec(readProc(pid, `fdinfo/${descriptor}`) ?? "") ?? [];
    if (isShared(path) && (Number.parseInt(flags, 8) & writeModes) !== 0) return `writes ${path}`;
  }
  if (sockets.size === 0) return undefined;
  for (const [, address = "", , state, , , , , , inode] of [...rowsOf(pid, "tcp"), ...rowsOf(pid, "tcp6")]) {
    const port = Number.parseInt(address.replace(/.*:/, ""), 16);
    if (state === tcpListens && sockets.has(inode) && !own.ports.includes(port)) return `listens on port ${port}`;
  }
  for (const [, , , flags, , , inode, ...words] of rowsOf(pid, "unix")) {
    const path = words.join(" ");
    if (flags === unixListens && sockets.has(inode) && isShared(path)) return `listens on ${path}`;
  }
  return undefined;
}

/** A script keeps its files open too briefly for `sharedByProcess`. Most of them are in the working directory. */
export function changedHere(sinceEpochMs: number): string | undefined {
  const hasChanged = (name: string): boolean => {
    const stat = unlessGone(() => lstatSync(name));
    return stat?.isFile() === true && stat.mtimeMs >= sinceEpochMs;
  };
  const name = unlessGone(() => readdirSync("."))?.find(hasChanged);
  return name === undefined ? undefined : `may write ${resolve(name)}`;
}

const rowsOf = (pid: number, table: string): string[][] =>
  (readProc(pid, `net/${table}`) ?? "").split("\n").map((line) => line.trim().split(/\s+/));
