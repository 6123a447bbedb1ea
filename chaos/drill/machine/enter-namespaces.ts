/*
 * Starts the drill again inside its own network and mount namespaces. It uses `unshare`, as root or as root of a user
 * namespace, which needs no privileges. The bridges, filters and mounts that the drill creates there are invisible
 * outside and disappear with its last process.
 *
 * The outer process only forwards signals and returns the exit code. If it ends early, the inner process stops in
 * order.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readlinkSync } from "node:fs";
import { programNamed } from "../../cluster/programs.ts";
import { problemOf, runTool } from "./tools.ts";

/** Names the namespaces of the outer process. The inner process checks that its own are different. */
const variable = "FAULTLINE_OUTER_NAMESPACES";

const own = ["--net", "--mount", "--propagation", "private"];
const entries = [
  { flags: own, who: "root" },
  { flags: ["--user", "--map-root-user", ...own], who: "root of a user namespace" },
] as const;

export interface NamespaceEntry {
  readonly flags: readonly string[];
  /** The user that the drill runs as inside. */
  readonly who: string;
}

/** Programs that the drill needs inside the namespaces. */
const needed = ["unshare", "nsenter", "ip", "mount", "umount"];

/** @returns how namespaces can be created on this machine, or the reason why they cannot */
export async function findNamespaceEntry(): Promise<NamespaceEntry | { readonly problem: string }> {
  if (process.platform !== "linux")
    return { problem: `network namespaces need Linux, and this is ${process.platform}` };
  const absent = needed.filter((program) => programNamed(program) === undefined);
  if (absent.length > 0) {
    return { problem: `${absent.join(", ")} not installed (Debian: apt-get install iproute2 util-linux mount)` };
  }
  const problems: string[] = [];
  for (const entry of entries) {
    const problem = await problemOf(() => runTool(["unshare", ...entry.flags, "true"]));
    if (problem === undefined) return entry;
    problems.push(`as ${entry.who}: ${problem}`);
  }
  return { problem: problems.join("; ") };
}

/** Whether this process runs inside the drill's namespaces. */
export function isInside(): boolean {
  const outer = process.env[variable];
  return outer !== undefined && outer !== "" && namespacesNow().every((name) => !outer.split(" ").includes(name));
}

const namespacesNow = (): string[] => ["net", "mnt"].map((kind) => readlinkSync(`/proc/self/ns/${kind}`));

/**
 * Runs this command again inside new namespaces.
 *
 * @returns its exit code, or 128 plus the number of the signal that ended it
 */
export async function runInside(entry: NamespaceEntry): Promise<number> {
  const [program = "", ...args] = process.argv.slice(1);
  const command = [...entry.flags, process.execPath, ...process.execArgv, program, ...args];
  // The new network has no route to a proxy.
  const inherited = Object.entries(process.env).filter(([name]) => !/^(?:grpc|https?)_proxy$/i.test(name));
  // The child gets its own session, so that signals of the terminal reach only this process, which forwards them once.
  const child = spawn(programNamed("unshare") ?? "unshare", command, {
    env: { ...Object.fromEntries(inherited), [variable]: namespacesNow().join(" ") },
    stdio: ["inherit", "inherit", "inherit", "ipc"],
    detached: true,
  });
  const passOn = (signal: NodeJS.Signals): void => void child.kill(signal);
  for (const signal of passedOn) process.on(signal, passOn);
  try {
    const [code, signal] = await once(child, "exit");
    return code ?? 128 + (signal === "SIGKILL" ? 9 : 15);
  } finally {
    for (const signal of passedOn) process.off(signal, passOn);
  }
}

const passedOn = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Calls `work` when the outer process has ended. */
export function whenOuterEnds(work: () => void): void {
  // Outside the namespaces, a channel belongs to the program that has forked or imported this one.
  if (!isInside() || process.channel === undefined || process.channel === null) return;
  process.on("disconnect", work);
  process.channel.unref();
}
