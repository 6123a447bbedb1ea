/*
 * A command with all its descendants, so that signals treat a wrapper and its children as one process. A descendant can
 * leave the process group (`setsid`), lose its parent, or clear its environment. It is found in /proc as long as it has
 * not done all three between two scans, or keeps the marker file open. Without /proc, as on macOS, the tree is the
 * process group.
 */
import { randomUUID } from "node:crypto";
import { existsSync, openSync, readdirSync, readFileSync, readlinkSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { unlessFailsWith } from "../../../reports/host/paths.ts";

interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly session: number;
  /** Clock ticks since the boot. With `pid` it identifies the process, because ids are used again. */
  readonly startTicks: number;
}

export interface ProcessIdentity {
  readonly pid: number;
  readonly treeId?: string;
}

const pollMs = 20;
/** Other programs can start processes without end, or hang in `execve`. This limits the wait to about half a second. */
const passesMax = 300;
const passPauseMs = 1;
const hasProc = existsSync("/proc/self/stat");

export class ProcessTree {
  /** Add these variables to the environment of the command. Its descendants inherit them. */
  readonly variables: { readonly FAULTLINE_TREE_ID: string };
  /** Undefined before the start and after the end of all processes. */
  #root: number | undefined;
  #rootStartTicks = 0;
  /** The start of each process that the last scan found. */
  #known = new Map<number, number>();

  /** @param id that of an existing tree, to find its processes from another thread */
  constructor(id: string = randomUUID()) {
    this.variables = { FAULTLINE_TREE_ID: id };
  }

  /** @param pid of the command, which was started with `detached` and so leads a session and a process group */
  adopt(pid: number): void {
    this.#root = pid;
    this.#rootStartTicks = entryOf(pid)?.startTicks ?? 0;
  }

  /**
   * Opens a deleted file for descriptor 3 of the command; the caller closes it. A daemon such as Redis leaves its session
   * and its parent, and overwrites its environment with its title, but keeps this descriptor.
   */
  openMarker(directory: string): number {
    const path = join(directory, this.variables.FAULTLINE_TREE_ID);
    const marker = openSync(path, "w");
    rmSync(path);
    return marker;
  }

  /** A shell command that kills the tree, for the case that this process is killed. */
  get killScript(): string {
    const id = this.variables.FAULTLINE_TREE_ID;
    const paths = `grep -ls ${id} /proc/[0-9]*/environ; find /proc/[0-9]*/fd/3 -lname "*${id}*" 2>/dev/null`;
    const marked = `$({ ${paths}; } | cut -d/ -f3)`;
    return `kill -9 ${this.#root === undefined ? "" : `-${this.#root} `}${marked}`;
  }

  /** Scans for the processes of the tree, and returns the targets for `process.kill`. Zombies do not count. */
  scan(): readonly number[] {
    const root = this.#root;
    if (root === undefined) return [];
    const found = hasProc ? this.#scanProc(root) : [-root].filter((group) => sendSignal(group, 0));
    if (found.length === 0) this.#root = undefined;
    return found;
  }

  /** Beside other processes of the tree, this can miss a new daemon that forks or is in `execve` during each scan. */
  signal(signal: NodeJS.Signals): void {
    // A process can start a child between the scan and its signal. After these two signals it cannot start another.
    const repeats = signal === "SIGSTOP" || signal === "SIGKILL";
    const reached = new Set<number>();
    for (
      let next = this.scan();
      next.length > 0;
      next = repeats ? this.scan().filter((pid) => !reached.has(pid)) : []
    ) {
      for (const pid of next) {
        reached.add(pid);
        sendSignal(pid, signal);
      }
    }
  }

  /** Sends SIGKILL. The processes are stopped first, so that none sees the end of another or loses its parent unseen. */
  kill(): void {
    this.signal("SIGSTOP");
    this.signal("SIGKILL");
  }

  /** Resolves to true when no process is left, or to false after that time. */
  async ended(withinMs: number): Promise<boolean> {
    const endMs = performance.now() + withinMs;
    for (let pids = this.scan(); pids.length > 0; pids = this.scan()) {
      if (performance.now() > endMs) return false;
      // A scan costs milliseconds, and a server in the background may run for hours.
      do await sleep(pollMs);
      while (performance.now() <= endMs && pids.every(entryOf));
    }
    return true;
  }

  /**
   * A listed process can start a child and exit before it is examined, or it can be in `execve`. An empty result is final,
   * so the scan first examines all new and undecided processes again, up to `passesMax` times. Any other result can lack
   * such a process.
   */
  #scanProc(root: number): readonly number[] {
    const examined = new Set<number>();
    for (let pass = 0; pass < passesMax; pass++) {
      const pids = listProcesses().filter((pid) => !examined.has(pid));
      if (pids.length === 0) break;
      const { members, undecided } = this.#examine(pids, root);
      if (members.length > 0) {
        this.#known = new Map(members.map(({ pid, startTicks }) => [pid, startTicks]));
        return [...this.#known.keys()];
      }
      for (const pid of pids) if (!undecided.includes(pid)) examined.add(pid);
      if (undecided.length > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, passPauseMs);
    }
    return [];
  }

  #examine(pids: readonly number[], root: number): { members: ProcessEntry[]; undecided: number[] } {
    const candidates = pids
      .flatMap((pid) => entryOf(pid) ?? [])
      .filter(({ startTicks }) => startTicks >= this.#rootStartTicks);
    const answers = candidates.map((entry) => this.#isMember(entry, root));
    const members = new Set(candidates.filter((_entry, position) => answers[position]));
    // The loop also visits the members that it adds.
    for (const { pid } of members) for (const child of candidates) if (child.parent === pid) members.add(child);
    const undecided = candidates.filter((_entry, position) => answers[position] === undefined).map(({ pid }) => pid);
    return { members: [...members], undecided };
  }

  /** Returns undefined if an `execve` hides the answer. */
  #isMember({ pid, session, startTicks }: ProcessEntry, root: number): boolean | undefined {
    if (session === root || this.#known.get(pid) === startTicks) return true;
    const hasId = (text = ""): boolean => text.includes(this.variables.FAULTLINE_TREE_ID);
    const environment = readProc(pid, "environ");
    if (hasId(environment) || hasId(unlessGone(() => readlinkSync(`/proc/${pid}/fd/3`)))) return true;
    return environment !== undefined && isCutByExec(pid, environment) ? undefined : false;
  }
}

const listProcesses = (): readonly number[] => readdirSync("/proc").map(Number).filter(Number.isInteger);

/** The fields after the name of the program. Source: proc_pid_stat(5). */
function statOf(pid: number): readonly string[] | undefined {
  const stat = readProc(pid, "stat");
  return stat?.slice(stat.lastIndexOf(")") + 2).split(" ");
}

/** During `execve`, Linux shows only a part of the environment, or none. It sets the address of the code afterwards. */
function isCutByExec(pid: number, environment: string): boolean {
  const { 20: memoryBytes = "0", 23: codeStart, 47: environmentStart, 48: environmentEnd } = statOf(pid) ?? [];
  // Threads of the kernel and exiting processes have no memory.
  if (memoryBytes === "0") return false;
  // A kernel that only imitates Linux may show no addresses at all.
  if (codeStart === "0") return statOf(process.pid)?.[23] !== "0";
  return environment.length < Number(environmentEnd) - Number(environmentStart);
}

/** Returns undefined for a process that has ended. */
function entryOf(pid: number): ProcessEntry | undefined {
  const fields = statOf(pid);
  // A process whose first thread has ended is shown as a zombie while its other threads hold its files.
  if (fields === undefined || (/[ZX]/.test(fields[0] ?? "") && Number(fields[17]) <= 1)) return undefined;
  return { pid, parent: Number(fields[1]), session: Number(fields[3]), startTicks: Number(fields[19]) };
}

/** @param pid also the path of a thread below its process */
export const readProc = (pid: number | string, file: string): string | undefined =>
  unlessGone(() => readFileSync(`/proc/${pid}/${file}`, "latin1"));

/** Returns false if the process has ended or belongs to another user. A negative id names a process group. */
export const sendSignal = (pid: number, signal: NodeJS.Signals | 0): boolean =>
  unlessGone(() => process.kill(pid, signal)) ?? false;

/** A process can end at any moment. macOS reports EPERM for a group of zombies. */
export function unlessGone<Result>(body: () => Result): Result | undefined {
  return unlessFailsWith(["ENOENT", "ESRCH", "EACCES", "EPERM"], body);
}

/** The paths behind descriptor 2 of a process, and of the descendants that first threads have started. Empty without /proc. */
export function errorFilesOf(pid: number): string[] {
  const target = unlessGone(() => readlinkSync(`/proc/${pid}/fd/2`));
  const children = readProc(pid, `task/${pid}/children`)?.match(/\d+/g) ?? [];
  return [...(target?.startsWith("/") ? [target] : []), ...children.map(Number).flatMap(errorFilesOf)];
}
