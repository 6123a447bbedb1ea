/*
 * Creates directories below TMPDIR. An exit guard removes each after its process has ended. If the guard is killed too,
 * as with a cancelled CI job, a later process removes the directory: its name tells which process owns it.
 */
import { createHash } from "node:crypto";
import {
  existsSync,
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { messageOf } from "../../../core/text.ts";
import { OptionError } from "../cluster-error.ts";
import { unlessGone } from "./process-tree.ts";

/** Enough for the files that precede the start of a member, which reports a full disk itself. */
const spaceBytesMin = 64 * 1024;

/**
 * Also removes the directories that killed processes have left.
 *
 * @param prefix "faultline-WORD-"
 * @returns the absolute path of a new, empty directory
 * @throws OptionError if TMPDIR cannot be used
 */
export function createTemporaryDirectory(prefix: string): string {
  try {
    const directory = resolve(mkdtempSync(join(tmpdir(), `${prefix}${machineMark()}-${process.pid}-`)));
    for (const abandoned of abandonedDirectories()) if (!abandoned.hasMount) removeOwn(abandoned.path);
    requireSpaceIn(directory);
    return directory;
  } catch (cause) {
    const reason = messageOf(cause).replace(/, (mkdtemp|open|write)\b.*/s, "");
    throw new OptionError(
      `cannot create a temporary directory in ${tmpdir()}: ${reason}; set TMPDIR to an existing directory that can be written and has free space`,
      { cause },
    );
  }
}

/** A full disk may still take a directory. Removes the directory if it takes no file. */
function requireSpaceIn(directory: string): void {
  const file = join(directory, "space");
  try {
    writeFileSync(file, new Uint8Array(spaceBytesMin));
    rmSync(file);
  } catch (error) {
    rmSync(directory, { recursive: true, force: true });
    throw error;
  }
}

/** The FUSE mounts of this user whose process no longer exists. */
export const abandonedMounts = (): readonly string[] =>
  abandonedDirectories().flatMap(({ path, isOwnFuseMount }) => (isOwnFuseMount ? path : []));

/** Containers and machines can share a TMPDIR. A process id has a meaning only where this mark is the same. */
function machineMark(): string {
  const [namespace, boot] = ["/proc/self/ns/pid", "/proc/sys/kernel/random/boot_id"];
  const place = existsSync(namespace) && existsSync(boot) ? `${readlinkSync(namespace)} ${readFileSync(boot)}` : "";
  return createHash("sha256").update(`${hostname()} ${place}`).digest("hex").slice(0, 6);
}

function abandonedDirectories(): readonly { path: string; hasMount: boolean; isOwnFuseMount: boolean }[] {
  const pattern = new RegExp(`^faultline-[a-z]+-${machineMark()}-([1-9]\\d{0,8})-\\w{6}$`);
  const parent = realpathSync(tmpdir());
  // A TMPDIR may allow new entries but no listing.
  const names = (unlessGone(() => readdirSync(parent)) ?? []).filter((name) => {
    const pid = pattern.exec(name)?.[1];
    return pid !== undefined && hasEnded(Number(pid));
  });
  const all = names.length === 0 ? [] : mounts();
  return names.map((name) => {
    const path = join(parent, name);
    const inside = all.filter(({ point }) => `${point}/`.startsWith(`${path}/`));
    const isOwnFuseMount = inside.some(
      ({ point, options }) => point === path && options.includes(`user_id=${process.getuid?.()}`),
    );
    return { path, hasMount: inside.length > 0, isOwnFuseMount };
  });
}

function hasEnded(pid: number): boolean {
  try {
    return !process.kill(pid, 0);
  } catch (error) {
    return codeOf(error) === "ESRCH";
  }
}

/** Source: fstab(5), which escapes blanks as octal numbers. */
function mounts(): readonly { readonly point: string; readonly options: readonly string[] }[] {
  const table = existsSync("/proc/self/mounts") ? readFileSync("/proc/self/mounts", "utf8") : "";
  return table.split("\n").map((line) => {
    const [, point = "", , options = ""] = line.split(" ");
    const unescaped = point.replace(/\\([0-7]{3})/g, (_all, code) => String.fromCharCode(Number.parseInt(code, 8)));
    return { point: unescaped, options: options.split(",") };
  });
}

/** Leaves the directories of other users. Another process may remove the same one meanwhile. */
function removeOwn(path: string): void {
  try {
    if (lstatSync(path).uid === process.getuid?.()) rmSync(path, { recursive: true, force: true });
  } catch (error) {
    if (codeOf(error) !== "ENOENT") process.emitWarning(`A killed process has left ${path}: ${messageOf(error)}`);
  }
}

const codeOf = (error: unknown): unknown => (error instanceof Error && "code" in error ? error.code : undefined);
