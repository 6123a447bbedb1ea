/*
 * The files of /dev, /etc, /proc and /sys that describe a guest's own machine. They are the same on each computer.
 * Source: proc(5).
 */

import { noBytes, pageBytes } from "../bytes.ts";
import {
  deviceEntry,
  directoryEntry,
  type EntryMaker,
  entryOfOpen,
  linkEntry,
  NamedFile,
  textEntry,
} from "../files/entry.ts";
import { fileType, type OpenFile } from "../files/open-file.ts";
import { diskDevice, rootOf } from "../files/root.ts";
import { TerminalEnd } from "../files/terminal.ts";
import { processor } from "../processor/current.ts";
import { addresses, layout } from "../ptrace/addresses.ts";
import { type Credentials, guestUser, type Ids } from "../ptrace/credentials.ts";
import type { Kernel } from "./kernel.ts";
import { mountMachineFiles, processFilesOf } from "./machine-files.ts";
import type { Process } from "./process.ts";
import { textsOf } from "./process-texts.ts";
import { deviceNumberOf } from "./terminals.ts";
import type { Thread } from "./thread.ts";
import { firstWallSeconds, nsPerSecond, nsPerTick } from "./time.ts";

/** The memory that a guest sees. It is no limit. */
export const memoryBytes = 4 * 2 ** 30;
/** The release of Linux that a guest sees. */
export const kernelRelease = "6.1.0";
/** The only user. Its home is the data directory. */
export const guestName = "guest";
/** The data directory. */
export const homePath = "/data";
/** Each process reports this much memory, because the real figure differs between runs. */
const residentPages = 16_384;

type Children = { readonly [name: string]: EntryMaker };

const fixed = (text: string): EntryMaker => textEntry(() => `${text}\n`);
const folder = (children: Children): EntryMaker => directoryEntry(() => children);
const link = (target: string): EntryMaker => linkEntry(() => target);

/**
 * Adds the names of ::1 after the line of `localhost`. Unlike in Docker, `localhost` is none of them. Resolvers would
 * put ::1 first, and a client that tries only one address would miss a server that listens on the other.
 */
const withIpv6Names = (hostsFile: string): string => hostsFile.replace("\n", "\n::1\tip6-localhost ip6-loopback\n");

/** Puts them over the files of this computer. */
export function mountSystemFiles(kernel: Kernel): void {
  const { files, machine } = kernel;
  // daemon(3) fails unless /dev/null has its usual number.
  const device = (deviceNumber: number, source: (length: number) => Uint8Array): EntryMaker =>
    deviceEntry(source, { deviceNumber });
  const random = (length: number): Buffer => kernel.randomBytes(length);
  const streams = Object.fromEntries(
    ["stdin", "stdout", "stderr"].map((name, number) => [name, link(`/proc/self/fd/${number}`)]),
  );
  const cpus = { online: fixed("0"), possible: fixed("0"), present: fixed("0"), cpu0: folder({}) };
  const devices: Children = {
    ...{ null: device(0x103, () => noBytes), zero: device(0x105, (length) => Buffer.alloc(length)) },
    ...{ random: device(0x108, random), urandom: device(0x109, random), fd: link("/proc/self/fd"), ...streams },
  };
  const mounts: { readonly [path: string]: EntryMaker | undefined } = {
    ...(!kernel.isContainer && { "/dev": folder(devices) }),
    "/proc": procOf(kernel),
    "/sys": folder({ devices: folder({ system: folder({ cpu: folder(cpus) }) }) }),
  };
  const user = rootOf(machine)?.user;
  const ofHost: typeof mounts = {
    "/var/run": link("/run"),
    "/etc/hosts": textEntry(() => withIpv6Names(machine.network.hostsFile)),
    "/etc/hostname": fixed(machine.name),
    "/etc/passwd": fixed(
      `root:x:0:0::${user?.isRoot ? user.home : "/root"}:/bin/sh\n${(!user?.isRoot && user?.name) || guestName}:x:${guestUser}:${guestUser}::${user?.home ?? homePath}:/bin/sh\nnobody:x:65534:65534::/:/bin/false`,
    ),
    "/etc/group": fixed(`root:x:0:\n${guestName}:x:${guestUser}:`),
    "/etc/nsswitch.conf": fixed("passwd: files\ngroup: files\nhosts: files dns\nservices: files\nprotocols: files"),
    "/etc/resolv.conf": fixed("nameserver 127.0.0.1"),
    "/etc/machine-id": fixed(machine.ip.toString(16).padStart(32, "0")),
    ...{ "/etc/localtime": undefined, "/etc/timezone": undefined, "/etc/ld.so.preload": undefined },
  };
  const { isContainer } = kernel;
  for (const [path, make] of Object.entries({ ...mounts, ...(!isContainer && ofHost) })) files.mount(path, make);
  if (isContainer) {
    for (const [name, make] of Object.entries(devices)) files.mount(`/dev/${name}`, make);
    const { hostname, hostsFile } = machine.network.namesOf(machine);
    files.mountText("/etc/hosts", withIpv6Names(hostsFile));
    files.mountText("/etc/hostname", `${hostname}\n`);
    files.mountText("/etc/resolv.conf", "nameserver 127.0.0.11\noptions ndots:0\n");
    files.mount("/etc/mtab", link("/proc/mounts"));
  }
  mountMachineFiles(kernel);
}

function procOf(kernel: Kernel): EntryMaker {
  const { machine, processes } = kernel;
  const { clock } = machine;
  const bootSeconds = (): number => firstWallSeconds + Math.floor((clock.wallNs - clock.monotonicNs) / nsPerSecond);
  const kib = (bytes: number): string => `${bytes / 1_024} kB`;
  const memory = {
    MemTotal: memoryBytes,
    MemFree: memoryBytes / 2,
    MemAvailable: memoryBytes / 2,
    Buffers: 0,
    Cached: 0,
    SwapTotal: 0,
    SwapFree: 0,
    Active: 0,
    Inactive: 0,
    Dirty: 0,
    Shmem: 0,
    Slab: 0,
    SReclaimable: 0,
    Hugepagesize: 2 ** 21,
  };
  const uuid = (hex: string): string => hex.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  const idle = "0 0 0 6000 0 0 0 0 0 0";
  const ofMachine = {
    self: linkEntry(() => `${kernel.current?.process.id}`),
    "thread-self": linkEntry(() => `${kernel.current?.process.id}/task/${kernel.current?.thread.id}`),
    cpuinfo: textEntry(() => processor.identity.cpuInfo()),
    meminfo: fixed(
      Object.entries(memory)
        .map(([name, bytes]) => `${name}: ${kib(bytes)}`)
        .join("\n"),
    ),
    stat: textEntry(() => `cpu  ${idle}\ncpu0 ${idle}\nctxt 0\nbtime ${bootSeconds()}\nprocesses 1\n`),
    uptime: textEntry(() => `${(machine.clock.monotonicNs / nsPerSecond).toFixed(2)} 0.00\n`),
    loadavg: fixed("0.00 0.00 0.00 1/1 1"),
    version: fixed(`Linux version ${kernelRelease}`),
    filesystems: fixed("\text4\nnodev\ttmpfs"),
    mounts: link("self/mounts"),
    sys: folder({
      fs: folder({ "file-max": fixed("1048576"), "pipe-max-size": fixed("1048576") }),
      kernel: folder({
        hostname: fixed(machine.network.namesOf(machine).hostname),
        ...{ osrelease: fixed(kernelRelease), pid_max: fixed("4194304") },
        random: folder({
          boot_id: fixed(uuid(clock.boot.id ?? machine.ip.toString(16).padStart(32, "0"))),
          uuid: textEntry(() => `${uuid(kernel.randomBytes(16).toString("hex"))}\n`),
        }),
      }),
      net: folder({
        core: folder({ somaxconn: fixed("4096") }),
        ipv4: folder({ ip_local_port_range: fixed("32768\t65535") }),
      }),
      vm: folder({ overcommit_memory: fixed("1"), max_map_count: fixed("1048576"), swappiness: fixed("0") }),
    }),
  };
  const listed = directoryEntry(() => {
    const children: { [name: string]: EntryMaker } = { ...ofMachine };
    for (const process of [kernel.init?.process, ...processes.values()])
      if (process !== undefined) children[process.id] = directoryOf(kernel, process);
    return children;
  });
  // A lookup needs only one child.
  return (path) => {
    const [entry, self] = [listed(path), ofMachine.self(`${path}/self`)];
    const child = (name: string) => {
      const process = processes.get(Number(name));
      if (process && `${process.id}` === name) return directoryOf(kernel, process)(`${path}/${name}`);
      return name === "self" ? self : entry.child?.(name);
    };
    return { ...entry, child };
  };
}

/** ps takes the user of a process from the owner of this directory. */
const directoryOf =
  (kernel: Kernel, process: Process, thread?: Thread): EntryMaker =>
  (path) => {
    const entry = directoryEntry(() => filesOf(kernel, process, thread))(path);
    const { user, group } = (thread ?? process).credentials;
    // Redis reads this file ten times a second.
    const child = (name: string) =>
      name === "stat" ? statEntry(kernel, process, thread)(`${path}/stat`) : entry.child?.(name);
    return { ...entry, child, status: () => ({ ...entry.status(), owner: user.effective, group: group.effective }) };
  };

const statEntry = (kernel: Kernel, process: Process, thread: Thread | undefined): EntryMaker =>
  textEntry(() => statOf(kernel, process, thread ?? process.threads[0] ?? process));

const stateOf = ({ endStatus }: Process): string => (endStatus === undefined ? "S" : "Z");

function statOf(kernel: Kernel, process: Process, { id, name }: Pick<Thread, "id" | "name">): string {
  const terminal = kernel.terminals.of(process);
  const control = terminal?.control ? `${deviceNumberOf(terminal)} ${terminal.control.group}` : "0 -1";
  const { parentId, group, session, liveThreads } = process;
  const relatives = `${id} (${name}) ${stateOf(process)} ${parentId} ${group} ${session} ${control}`;
  const memory = `${pageBytes * residentPages} ${residentPages} 0 0 0 ${addresses.stackAt + layout.stackBytes - pageBytes}`;
  // The time of the start tells a process from an earlier one with the same id.
  const [used, started] = [process.cpuNs, process.startedNs].map((ns) => Math.floor(ns / nsPerTick));
  return `${relatives} 0 0 0 0 0 ${used} 0 0 0 20 0 ${liveThreads.length} 0 ${started} ${memory}${" 0".repeat(24)}\n`;
}

const fixedStatus = {
  VmSwap: "0 kB",
  TracerPid: 0,
  CapEff: "0".repeat(16),
  Seccomp: 0,
  Cpus_allowed: 1,
  Cpus_allowed_list: 0,
  voluntary_ctxt_switches: 0,
  nonvoluntary_ctxt_switches: 0,
};

const idsText = ({ real, effective, saved, file }: Ids): string => [real, effective, saved, file].join("\t");
const setText = (capabilities: bigint): string => capabilities.toString(16).padStart(16, "0");

const privilegesOf = (who: Credentials) => ({
  Groups: `${who.groups.join(" ")} `,
  CapInh: setText(who.inheritable),
  CapPrm: setText(who.permitted),
  CapEff: setText(who.effective),
  CapBnd: setText(who.bounding),
  CapAmb: setText(who.ambient),
  NoNewPrivs: Number(who.hasNoNewPrivileges),
});

function statusOf(process: Process, { id, name, credentials }: Thread | Process): string {
  const size = `${(pageBytes * residentPages) / 1_024} kB`;
  const fields = {
    ...{ Name: name, State: stateOf(process), Tgid: process.id, Pid: id, PPid: process.parentId },
    Uid: idsText(credentials.user),
    Gid: idsText(credentials.group),
    ...{ VmSize: size, VmRSS: size, Threads: process.liveThreads.length },
    VmPeak: size,
    VmHWM: size,
    VmData: size,
    RssAnon: size,
    ...fixedStatus,
    ...(!credentials.isOnlyUser && privilegesOf(credentials)),
  };
  return Object.entries(fields)
    .map(([field, value]) => `${field}:\t${value}\n`)
    .join("");
}

function filesOf(kernel: Kernel, process: Process, thread: Thread | undefined = process.threads[0]): Children {
  const { image, descriptors, liveThreads } = process;
  const named = thread ?? process;
  const tasks = (): Children =>
    Object.fromEntries(liveThreads.map((each) => [each.id, directoryOf(kernel, process, each)]));
  const readsMemory = process !== kernel.init?.process;
  return {
    cmdline: textEntry(() => (readsMemory ? textsOf(process).cmdline : `${image.words.join("\0")}\0`)),
    environ: textEntry(() => (readsMemory ? textsOf(process).environ : `${image.variables.join("\0")}\0`)),
    comm: fixed(named.name),
    cwd: linkEntry(() => process.directory.path, process.directory),
    exe: linkEntry(() => image.program.entry.path, image.program.entry),
    root: link("/"),
    fd: directoryEntry(() =>
      Object.fromEntries(descriptors.numbers.map((number) => [number, linkTo(descriptors.slot(number).file)])),
    ),
    task: directoryEntry(tasks),
    maps: textEntry(() => (thread === undefined ? "" : mapsOf(thread))),
    stat: statEntry(kernel, process, thread),
    smaps: textEntry(() => (thread === undefined ? "" : smapsOf(thread, process))),
    statm: fixed(`${residentPages} ${residentPages} 0 0 0 0 0`),
    status: textEntry(() => statusOf(process, named)),
    limits: fixed(
      `Limit  Soft Limit  Hard Limit  Units\nMax open files  ${process.descriptorsMax}  ${process.descriptorsMax}  files`,
    ),
    cgroup: fixed("0::/"),
    mounts: textEntry(() =>
      mountsOf(kernel)
        .map((it) => `${it.source} ${it.path} ${it.type} ${it.mode} 0 0\n`)
        .join(""),
    ),
    mountinfo: textEntry(() =>
      mountsOf(kernel)
        .map((it, at) => `${at + 1} 1 0:${it.device} / ${it.path} ${it.mode} - ${it.type} ${it.source} ${it.mode}\n`)
        .join(""),
    ),
    ...(thread && processFilesOf(kernel, process, thread)),
  };
}

function mountsOf({ machine }: Kernel) {
  const root = rootOf(machine);
  const data = { source: "/dev/sda", path: homePath, type: "ext4", mode: "rw", device: diskDevice };
  if (root === undefined) return [{ ...data, source: "/dev/root", path: "/", mode: "ro", device: 4 }, data];
  if (root.container === undefined) return [{ ...data, path: "/" }, data];
  return root.mountPoints.map(({ path, device, isReadOnly, inMemory }) => ({
    ...data,
    ...(inMemory && { source: "tmpfs", type: "tmpfs" }),
    ...{ path: path.replaceAll(" ", "\\040"), device, mode: isReadOnly ? "ro" : "rw" },
  }));
}

function linkTo(file: OpenFile): EntryMaker {
  const kinds = { [fileType.socket]: "socket", [fileType.pipe]: "pipe" };
  const entry = file instanceof NamedFile || file instanceof TerminalEnd ? file.entry : undefined;
  const text = (): string => {
    if (entry !== undefined) return entry.path;
    const { mode, inode } = file.status();
    const kind = kinds[mode & fileType.mask];
    return kind === undefined ? "anon_inode:[file]" : `${kind}:[${inode}]`;
  };
  return (path) => linkEntry(text, entry ?? entryOfOpen(file, path))(path);
}

/** A mapping of a real process. */
export interface RealMapping {
  readonly at: number;
  readonly end: number;
  /** Such as "r-xp". */
  readonly rights: string;
  readonly offset: number;
  readonly inode: number;
  readonly path: string;
}

/** The mappings that the simulator has placed. */
export function realMappingsOf({ tracee }: Thread): readonly RealMapping[] {
  const lines = tracee.maps.matchAll(/^(\w+)-(\w+) (\S+) (\w+) \S+ (\d+) *(.*)$/gm);
  const number = (hex = ""): number => Number.parseInt(hex, 16);
  return [...lines]
    .map(([, at, end, rights = "", offset, inode, path = ""]) => ({
      at: number(at),
      end: number(end),
      rights,
      offset: number(offset),
      inode: Number(inode),
      path,
    }))
    .filter(({ end, path }) => end <= addresses.randomFrom && !path.startsWith("["));
}

/** glibc finds the stack of the first thread there. Neighbours are joined, because kernels differ in when they do so. */
function mapsOf(thread: Thread, detailsOf?: (sizeBytes: number, rights: string) => string): string {
  const all = realMappingsOf(thread);
  const joins = (one?: RealMapping, next?: RealMapping): boolean =>
    one?.end === next?.at && one?.rights === next?.rights;
  const starts = all.filter((each, position) => !joins(all[position - 1], each));
  const ends = all.filter((each, position) => !joins(each, all[position + 1]));
  const hex = (at = 0): string => at.toString(16).padStart(8, "0");
  const lineOf = ({ at, rights }: RealMapping, position: number): string =>
    `${hex(at)}-${hex(ends[position]?.end)} ${rights} 00000000 00:00 0 ${at === addresses.stackAt ? "[stack]" : ""}\n`;
  const sizeOf = ({ at }: RealMapping, position: number): number => (ends[position]?.end ?? at) - at;
  return starts
    .map((each, position) => lineOf(each, position) + (detailsOf?.(sizeOf(each, position), each.rights) ?? ""))
    .join("");
}

/**
 * The real figures differ between runs, so each readable mapping reports one resident page. A fork shares that page with
 * its parent. Redis refuses to start on arm64 unless its child sees a page as shared and dirty.
 */
function smapsOf(thread: Thread, { space }: Process): string {
  return mapsOf(thread, (sizeBytes, rights) => {
    const residentBytes = rights.startsWith("r") ? pageBytes : 0;
    const kind = `${space.isCopy || rights.endsWith("s") ? "Shared" : "Private"}_${rights.includes("w") ? "Dirty" : "Clean"}`;
    const fields = {
      ...{ Size: sizeBytes, KernelPageSize: pageBytes, MMUPageSize: pageBytes, Rss: residentBytes, Pss: residentBytes },
      ...{ Shared_Clean: 0, Shared_Dirty: 0, Private_Clean: 0, Private_Dirty: 0, [kind]: residentBytes },
      ...{ Referenced: residentBytes, Anonymous: 0, AnonHugePages: 0, Swap: 0 },
    };
    return Object.entries(fields)
      .map(([name, bytes]) => `${name}: ${bytes / 1_024} kB\n`)
      .join("");
  });
}
