/*
 * Finds the member whose process opened a connection that a proxy accepted. `/proc/net/tcp` maps the client's address
 * to the inode of its socket, and the process has that inode among its open files. So it works for any server, with or
 * without TLS. Only Linux has that file. Elsewhere each Faultline member gets proxies of its own (`addSender`).
 */

import { existsSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { type ProcessIdentity, ProcessTree, readProc, unlessGone } from "../process/process-tree.ts";

/** Both ends of a connection from the client's side; IPv4 only. */
export interface DialledConnection {
  readonly localAddress: string;
  readonly localPort: number;
  readonly remoteAddress: string;
  readonly remotePort: number;
}

export const hasSocketTable = (): boolean => existsSync("/proc/net/tcp");

/**
 * @param members those without a process are skipped
 * @returns the name of the member that owns the socket; undefined if no member does, or its process has ended
 */
export function connectionOwner(
  connection: DialledConnection,
  members: readonly { readonly name: string; readonly process: ProcessIdentity | undefined }[],
): string | undefined {
  const inode = inodeOf(connection);
  if (inode === undefined) return undefined;
  const wanted = `socket:[${inode}]`;
  const ownerAmong = (pidsOf: (process: ProcessIdentity) => readonly number[]): string | undefined =>
    members.find(({ process }) => process && pidsOf(process).some((pid) => holds(pid, wanted)))?.name;
  // The search for the children of a script is slower.
  return ownerAmong(({ pid }) => [pid]) ?? ownerAmong(withChildren);
}

function withChildren({ pid, treeId }: ProcessIdentity): readonly number[] {
  // On a busy machine, a scan for each connection that its member has given up would keep the proxy from catching up.
  const threads = unlessGone(() => readdirSync(`/proc/${pid}/task`));
  if (threads?.every((thread) => readProc(`${pid}/task/${thread}`, "children") === "")) return [];
  const tree = new ProcessTree(treeId);
  tree.adopt(pid);
  return tree.scan();
}

/**
 * The last content of /proc/net/tcp. With thousands of sockets on the machine, one read takes so long that more connections
 * arrive meanwhile. They share the next read, or the proxy would never catch up.
 */
let table = { text: "", readMs: Number.NEGATIVE_INFINITY };
/** After this time, another connection may have the same ports. */
const tableAgeMsMax = 1_000;

function inodeOf(connection: DialledConnection): string | undefined {
  const local = hexAddress(connection.localAddress, connection.localPort);
  const remote = hexAddress(connection.remoteAddress, connection.remotePort);
  const ends = `${local} ${remote}`;
  if (performance.now() - table.readMs > tableAgeMsMax || !table.text.includes(ends)) {
    try {
      table = { text: readFileSync("/proc/net/tcp", "latin1"), readMs: performance.now() };
    } catch {
      return undefined; // this system has no such table
    }
  }
  // The inode is the seventh field after the addresses. It is 0 for a closed socket.
  return new RegExp(`${ends}(?: +\\S+){6} +([1-9]\\d*)`).exec(table.text)?.[1];
}

/** The kernel's format: the address bytes in host byte order as upper-case hex, then the port. */
function hexAddress(address: string, port: number): string {
  const bytes = address.replace(/^::ffff:/, "").split(".");
  const hex = bytes
    .reverse()
    .map((byte) => Number(byte).toString(16).padStart(2, "0"))
    .join("");
  return `${hex}:${port.toString(16).padStart(4, "0")}`.toUpperCase();
}

const holds = (pid: number, wanted: string): boolean =>
  (unlessGone(() => readdirSync(`/proc/${pid}/fd`)) ?? []).some(
    (file) => unlessGone(() => readlinkSync(`/proc/${pid}/fd/${file}`)) === wanted,
  );
