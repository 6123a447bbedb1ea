/*
 * The files of /proc, /sys and /dev that libraries for metrics and checks at a server's start parse, so they have the
 * formats of Linux. `system-files.ts` has the basic ones.
 * They list no addresses or routes of IPv6.
 * Source: proc(5) and sysfs(5).
 */

import { noBytes } from "../bytes.ts";
import { deviceEntry, directoryEntry, type EntryMaker, textEntry } from "../files/entry.ts";
import { E } from "../ptrace/errors.ts";
import { interfaceFoldersOf, routeFilesOf } from "./interface-files.ts";
import { type Kernel, nameBytesMax } from "./kernel.ts";
import type { Process } from "./process.ts";
import { socketTablesOf } from "./socket-tables.ts";
import type { Thread } from "./thread.ts";
import { queuedEventsMax } from "./watches.ts";

/** A file with one value, another entry, or a directory. */
type Tree = string | number | EntryMaker | Trees;
type Trees = { readonly [name: string]: Tree };
type Children = { readonly [name: string]: EntryMaker };

function makerOf(tree: Tree): EntryMaker {
  if (typeof tree === "function") return tree;
  return typeof tree === "object" ? directoryEntry(() => childrenOf(tree)) : textEntry(() => `${tree}\n`);
}

const childrenOf = (trees: Trees, prefix = ""): Children =>
  Object.fromEntries(Object.entries(trees).map(([name, tree]) => [`${prefix}${name}`, makerOf(tree)]));

const zeros = (names: string, separator: string): string =>
  names
    .split(" ")
    .map((name) => `${name}${separator}0`)
    .join("\n");

const interfaceFiles: Trees = {
  dev: [
    "Inter-|   Receive                                                |  Transmit",
    " face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed",
    ...["    lo:", "  eth0:"].map((name) => `${name}${" 0".repeat(16)}`),
  ].join("\n"),
};

const networkFilesOf = ({ processes, machine: { ip } }: Kernel): EntryMaker =>
  directoryEntry(() =>
    childrenOf({
      ...interfaceFiles,
      ...socketTablesOf(processes),
      ...routeFilesOf(ip),
    }),
  );

/** By their directories. */
const addedTo = (kernel: Kernel): { readonly [directory: string]: Trees } => ({
  "/dev": {
    tty: (path) => ({ ...deviceEntry(() => noBytes)(path), open: () => E.NXIO }),
    ...kernel.terminals.devices,
  },
  "/proc": {
    cmdline: "root=/dev/root ro",
    diskstats: `   8       0 sda${" 0".repeat(17)}`,
    net: networkFilesOf(kernel),
    swaps: "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority",
    vmstat: zeros("nr_dirty nr_writeback pgpgin pgpgout pswpin pswpout pgfault pgmajfault oom_kill", " "),
  },
  "/proc/sys/fs": {
    "aio-max-nr": 65_536,
    "aio-nr": 0,
    "file-nr": "1024\t0\t1048576",
    nr_open: 1_048_576,
    inotify: { max_queued_events: queuedEventsMax, max_user_instances: 128, max_user_watches: 65_536 },
  },
  "/proc/sys/kernel": {
    cap_last_cap: 40,
    core_pattern: "core",
    ngroups_max: 65_536,
    ostype: "Linux",
    sem: "32000\t1024000000\t500\t32000",
    shmall: 2 ** 44,
    shmmax: 2 ** 44,
    "threads-max": 32_000,
    version: "#1",
  },
  "/proc/sys/kernel/random": { entropy_avail: 256, poolsize: 256 },
  "/proc/sys/net/core": { rmem_default: 212_992, rmem_max: 212_992, wmem_default: 212_992, wmem_max: 212_992 },
  "/proc/sys/net/ipv4": {
    tcp_keepalive_intvl: 75,
    tcp_keepalive_probes: 9,
    tcp_keepalive_time: 7_200,
    tcp_max_syn_backlog: 4_096,
    tcp_retries2: 15,
    tcp_syn_retries: 6,
  },
  "/proc/sys/vm": { mmap_min_addr: 65_536, nr_hugepages: 0, overcommit_ratio: 50, zone_reclaim_mode: 0 },
  "/sys": {
    ...(kernel.isContainer && { fs: { cgroup: { "cpu.max": "max 100000", "memory.max": "max" } } }),
    block: {},
    class: {
      net: interfaceFoldersOf(kernel.machine.ip),
    },
    kernel: {
      mm: {
        transparent_hugepage: {
          defrag: "always defer defer+madvise madvise [never]",
          enabled: "always madvise [never]",
        },
      },
    },
  },
  "/sys/devices/system/cpu": {
    kernel_max: 0,
    cpu0: {
      topology: {
        core_id: 0,
        core_siblings: 1,
        core_siblings_list: 0,
        physical_package_id: 0,
        thread_siblings: 1,
        thread_siblings_list: 0,
      },
    },
  },
});

/** Call it after the files of `system-files.ts` are mounted. */
export function mountMachineFiles(kernel: Kernel): void {
  for (const [directory, trees] of Object.entries(addedTo(kernel)))
    for (const [path, make] of Object.entries(childrenOf(trees, `${directory}/`))) kernel.files.mount(path, make);
}

/** The names and the units of the resources of getrlimit(2), in their order. */
const limitNames = `cpu time/seconds, file size/bytes, data size/bytes, stack size/bytes, core file size/bytes,
  resident set/bytes, processes/processes, open files/files, locked memory/bytes, address space/bytes, file locks/locks,
  pending signals/signals, msgqueue size/bytes, nice priority/, realtime priority/, realtime timeout/us`.split(/,\s+/);

function limitsOf({ limits }: Process): string {
  const rows = limitNames.map((text, resource) => {
    const values = [0, 8].map((at) => limits.get(resource)?.readBigInt64LE(at) ?? -1n);
    return `Max ${text}`.split("/").toSpliced(1, 0, ...values.map((value) => (value < 0n ? "unlimited" : `${value}`)));
  });
  const lineOf = (row: readonly string[]): string =>
    `${row.map((cell, column) => cell.padEnd(column === 0 ? 26 : 21)).join("")}\n`;
  return [["Limit", "Soft Limit", "Hard Limit", "Units"], ...rows].map(lineOf).join("");
}

/** The files of /proc/PID, or of one of its threads. */
export const processFilesOf = (kernel: Kernel, process: Process, thread: Thread): Children =>
  childrenOf({
    auxv: textEntry(() => process.auxiliaryVector),
    // pthread_setname_np(3) names another thread through this file.
    comm: textEntry(
      () => `${thread.name}\n`,
      (text) => {
        thread.name = text.slice(0, nameBytesMax);
      },
    ),
    io: zeros("rchar wchar syscr syscw read_bytes write_bytes cancelled_write_bytes", ": "),
    limits: textEntry(() => limitsOf(process)),
    net: networkFilesOf(kernel),
    oom_score: 0,
    oom_score_adj: textEntry(
      () => `${process.killPriority}\n`,
      (text) => {
        process.killPriority = Number.parseInt(text, 10) | 0;
      },
    ),
    schedstat: textEntry(() => `${thread.cpuNs} 0 0\n`),
  });
