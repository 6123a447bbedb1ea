/*
 * Mounts an empty directory as a FUSE file system. Root, also of a user namespace, uses mount(8). Other users need
 * fusermount3, which passes the connection back over a socket. The mount and its directory disappear with the drill,
 * even after SIGKILL. If its exit guard is killed too, the next drill removes them.
 */

import { spawn } from "node:child_process";
import { closeSync, openSync, rmdirSync } from "node:fs";
import { text } from "node:stream/consumers";
import { messageOf, shellWord } from "../../../../core/text.ts";
import { ExitGuard } from "../../../cluster/process/exit-guard.ts";
import { abandonedMounts, createTemporaryDirectory } from "../../../cluster/process/temporary-directory.ts";
import { programNamed } from "../../../cluster/programs.ts";
import { problemOf, ToolError } from "../../machine/tools.ts";
import { receiveDescriptor } from "./receive-descriptor.ts";

export interface Mount {
  readonly directory: string;
  /** The connection to the kernel. Calls wait until a process serves it, and fail once all copies are closed. */
  readonly device: number;
  unmount(): Promise<void>;
}

/** @throws ToolError with the remedy */
export async function mountFuse(isRoot = process.getuid?.() === 0): Promise<Mount> {
  if (process.platform !== "linux") throw new ToolError(`FUSE needs Linux, and this is ${process.platform}`);
  const unmounting = isRoot ? [find("umount", "mount"), "-lc"] : [find("fusermount3", "fuse3"), "-uz"];
  for (const abandoned of abandonedMounts()) {
    const problem = await problemOf(() => run([...unmounting, abandoned]));
    // Another drill may have been faster.
    if (problem !== undefined && abandonedMounts().includes(abandoned))
      process.emitWarning(`A killed drill has left the mount ${abandoned}: ${problem}`);
  }
  const directory = createTemporaryDirectory("faultline-disks-");
  const guard = new ExitGuard();
  // The first attempt fails if the drill is killed while the mount is in progress.
  const removal = `${[...unmounting, directory].map(shellWord).join(" ")}; rmdir ${shellWord(directory)}`;
  guard.set(`${removal} || { sleep 1; ${removal}; }`);
  const remove = (): void => {
    rmdirSync(directory);
    guard.set("");
  };
  try {
    const device = await (isRoot ? mountAsRoot(directory) : mountAsUser(directory));
    return { directory, device, unmount: () => run([...unmounting, directory]).then(remove) };
  } catch (error) {
    remove();
    throw error;
  }
}

async function mountAsRoot(directory: string): Promise<number> {
  const device = openDevice();
  const options = `fd=3,rootmode=40000,user_id=0,group_id=${process.getgid?.()}`;
  try {
    await run([find("mount", "mount"), "-inc", "-t", "fuse", "-o", options, "faultline", directory], device);
    return device;
  } catch (error) {
    closeSync(device);
    throw error;
  }
}

function openDevice(): number {
  try {
    return openSync("/dev/fuse", "r+");
  } catch (error) {
    throw new ToolError(`${messageOf(error)} (Docker: --device /dev/fuse --cap-add SYS_ADMIN)`);
  }
}

const mountAsUser = (directory: string): Promise<number> =>
  receiveDescriptor((socket) => run([find("fusermount3", "fuse3"), "-o", "fsname=faultline", directory], socket));

function find(program: string, debianPackage: string): string {
  const path = programNamed(program);
  if (path === undefined) throw new ToolError(`${program} is not installed (Debian: apt-get install ${debianPackage})`);
  return path;
}

/** Unlike `runTool`, it passes a descriptor, which the program gets as number 3. */
async function run([program = "", ...args]: readonly string[], descriptor?: number): Promise<void> {
  const stdio = ["ignore", "ignore", "pipe", descriptor ?? "ignore"] as const;
  const child = spawn(program, args, { stdio: [...stdio], env: { _FUSE_COMMFD: "3" }, detached: true });
  const ended = new Promise((resolve, reject) => child.once("error", reject).once("close", resolve));
  const [exitCode, errors] = await Promise.all([ended, child.stderr === null ? "" : text(child.stderr)]);
  if (exitCode !== 0) throw new ToolError(errors.split("\n")[0] || `${program}: exit code ${exitCode}`);
}
