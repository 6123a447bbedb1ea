/*
 * Builds one machine of a folder from namespaces. Its root is a temporary directory, into which the files of this computer
 * are mounted read-only. So /data, /notes and /opt/antithesis need no place in the real root. The kernel ends all its
 * processes and removes all its mounts with its first process.
 */

import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { shellWord } from "../../../core/text.ts";
import { isBelow, pathVariablesOf } from "../../../reports/host/paths.ts";
import { stackVariables } from "../../../scenarios/history/logs/runtimes/table.ts";
import { sdkVariablesOf } from "../../../scenarios/run/logs/sdk-output.ts";
import { type TestFolder, testMachine } from "../../../scenarios/targets/folder/folder.ts";
import { stopFaultsScript } from "../../../scenarios/targets/folder/run/folder-run.ts";
import { stopFaultsPath, variablesOf } from "../../../scenarios/targets/folder/variables.ts";
import type { Command } from "../../cluster/link/links.ts";
import type { MemberProcesses } from "../../drill/members/member-processes.ts";

/** One start of a machine. */
export interface Boot extends Command {
  /** The machine sees this directory at `controlPath`. The file `ready` appears there when all is mounted. */
  readonly control: string;
}

/** The directory through which the drill talks to a machine. */
export const controlPath = "/.faultline";
/** They hide the real directories of these names. */
export const ownDirectories = ["/data", "/notes"];
/** Each machine has its own. No fault reaches them. */
const scratchDirectories = ["/tmp", "/var/tmp", "/run", "/dev/shm"];

const line = (...words: readonly string[]): string => words.map(shellWord).join(" ");

const environmentOf = (folder: TestFolder) => variablesOf(folder, pathVariablesOf(folder.variables["PATH"]));

/** The shell command that runs a script with only the variables of the folder, and these. */
export function shellLineOf(folder: TestFolder, script: string, more: TestFolder["variables"] = {}): string {
  const variables = {
    ...stackVariables,
    ...sdkVariablesOf(`${controlPath}/sdk`),
    HOME: "/data",
    USER: "root",
    ...environmentOf(folder),
    ...more,
  };
  return line("env", "-i", ...Object.entries(variables).map((pair) => pair.join("=")), "/bin/sh", "-c", script);
}

/** Writes the files of one start. @param machine.main the shell command with which the machine ends */
export function prepareBoot(
  folder: TestFolder,
  processes: MemberProcesses,
  { name, main }: { readonly name: string; readonly main: string },
): Boot {
  const home = mkdtempSync(join(processes.directory, "boot-"));
  const [root, control] = [join(home, "root"), join(home, "control")];
  const alias = join(root, "opt/antithesis/test/v1", basename(folder.path));
  for (const path of [dirname(alias), join(root, "dev"), join(root, "proc"), join(root, "sys"), control])
    mkdirSync(path, { recursive: true });
  symlinkSync(folder.path, alias);
  writeFileSync(root + stopFaultsPath, stopFaultsScript, { mode: 0o755 });
  const hosts = processes.addresses.map((it) => `${new URL(it.peerListenUrl).hostname} ${it.name}\n`);
  writeFileSync(join(home, "hosts"), `127.0.0.1 localhost\n${hosts.join("")}`);
  const writable = (source: string, path: string): string =>
    `${line("mkdir", "-p", source, root + path)}; ${line("mount", "-n", "--bind", source, root + path)}`;
  // The first process of a namespace ignores signals, and must reap orphans. A shell that waits does that.
  const init = `cd /data && : >${controlPath}/ready && ${main}; exit $?`;
  const script = [
    "trap 'exit 143' TERM",
    ...showReadOnly(mirrorRoot(root), root),
    ...["/dev", "/sys"].map((path) => line("mount", "-n", "--rbind", path, root + path)),
    line("mount", "-n", "-t", "proc", "proc", `${root}/proc`),
    line("mount", "-n", "--bind", join(home, "hosts"), `${root}/etc/hosts`),
    ...scratchDirectories.map((path) => writable(processes.scratchOf(name) + path, path)),
    ...showReadOnly(hiddenProjectsOf(folder), root),
    writable(processes.addressOf(name).dataDir, "/data"),
    writable(join(processes.scratchOf(testMachine), "notes"), "/notes"),
    writable(control, controlPath),
    line("mkdir", join(control, "sdk")),
    `mount -n --bind "$ANTITHESIS_OUTPUT_DIR" ${shellWord(`${root}${controlPath}/sdk`)}`,
    line("hostname", name.replaceAll("_", "-")),
    line("exec", "chroot", root, "/bin/sh", "-c", init),
  ];
  writeFileSync(join(home, "script"), `${script.join("\n")}\n`);
  const namespaces = ["--mount", "--propagation", "private", "--uts", "--ipc", "--pid", "--fork"];
  return { command: "unshare", args: [...namespaces, "/bin/sh", "-e", join(home, "script")], control };
}

/** Copies the links in / and /opt, and returns the directories there that the machine does not have itself. */
function mirrorRoot(root: string): string[] {
  const own = [...ownDirectories, ...scratchDirectories, controlPath];
  const paths = ["/", "/opt"]
    .filter(existsSync)
    .flatMap((parent) => readdirSync(parent).map((name) => join(parent, name)))
    .filter((path) => !own.includes(path) && !existsSync(root + path));
  for (const path of paths) if (lstatSync(path).isSymbolicLink()) symlinkSync(readlinkSync(path), root + path);
  return paths.filter((path) => lstatSync(path).isDirectory());
}

/** The entries of the real /tmp and the other scratch directories that contain the folder or its programs. */
function hiddenProjectsOf(folder: TestFolder): string[] {
  const entries = [folder.path, ...environmentOf(folder).PATH.split(":")]
    .filter(existsSync)
    .flatMap((path) =>
      scratchDirectories
        .filter((scratch) => isBelow(dirname(path), scratch))
        .map((scratch) => path.split("/", scratch.split("/").length + 1).join("/")),
    );
  return [...new Set(entries)];
}

/** A remount reaches no mount below it, so each of those gets its own, unless it is hidden or closed to this user. */
function showReadOnly(directories: readonly string[], root: string): string[] {
  const remount = (path: string): string => line("mount", "-n", "-o", "remount,bind,ro", root + path);
  const inner = writableMounts().filter((path) => directories.some((directory) => isBelow(dirname(path), directory)));
  return [
    line("mkdir", "-p", root, ...directories.map((path) => root + path)),
    ...directories.flatMap((path) => [line("mount", "-n", "--rbind", path, root + path), remount(path)]),
    ...inner.map((path) => `if ${line("mountpoint", "-q", root + path)}; then ${remount(path)}; fi`),
  ];
}

/** Source: fstab(5). */
const writableMounts = (): string[] =>
  (readFileSync("/proc/self/mounts", "utf8").match(/(?<=^\S+ )\S+(?= (?!nsfs|autofs)\S+ rw\b)/gm) ?? []).map((path) =>
    path.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8))),
  );
