/*
 * Hands the processes of a native guest to gdb or Delve: as core files, or as stopped processes. Neither can go on beyond
 * a system call, because only the simulator knows their descriptors and their signals.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { shellWord } from "../../core/text.ts";
import type { LowerDirectory } from "../../scenarios/disk/lower-node.ts";
import { get64, ints, longs } from "./bytes.ts";
import { writeCore } from "./core-file.ts";
import { rootOf } from "./files/root.ts";
import { nodeAt, openImage } from "./images/image.ts";
import type { Kernel } from "./kernel/kernel.ts";
import { realMappingsOf } from "./kernel/system-files.ts";
import { addresses } from "./ptrace/addresses.ts";
import { must } from "./ptrace/supervisor.ts";
import { RealTracee, type Tracee } from "./ptrace/tracee.ts";

/** Writes one core file for each running process into that directory. Returns the commands that open them. */
export function writeCoreFiles(kernel: Kernel, directory: string): readonly string[] {
  mkdirSync(directory, { recursive: true });
  const libraries = linkLibraries(kernel, () => mkdtempSync(join(directory, "libraries-")));
  return runningIn(kernel).map(({ process, thread, mappings, program }) => {
    const path = join(directory, `${process.name}-${process.id}.core`);
    writeCore(path, process, thread, mappings);
    const words = `${shellWord(program)} ${shellWord(path)}`;
    return `gdb ${libraries}${words}${ifGo(program, `dlv core ${words}`)}`;
  });
}

const gdbSettings = [
  // The real program is Faultline's launcher.
  "set exec-file-mismatch off",
  // The thread ids that glibc knows are the simulator's.
  "set libthread-db-search-path /nowhere",
  // A pending SIGSTOP would interrupt the first call of a function.
  "handle SIGSTOP nostop noprint nopass",
]
  .map((setting) => `-iex '${setting}'`)
  // A call or a step would also resume the other threads, which may abort when their system calls fail.
  .concat("-ex 'set scheduler-locking on'")
  .join(" ");

/** Leaves each running process stopped until this thread ends. Returns the commands that attach to them. */
export function releaseProcesses(kernel: Kernel): readonly string[] {
  const libraries = linkLibraries(kernel, () => {
    const folder = mkdtempSync(join(tmpdir(), "faultline-libraries-"));
    process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
    return folder;
  });
  return runningIn(kernel).map(({ process, thread, program }) => {
    const tracees = process.threads.map(({ tracee }) => tracee);
    const { realId } = tracees[0] ?? thread.tracee;
    showAuxiliaryVector(thread.tracee, process.auxiliaryVector);
    RealTracee.release(realId, tracees);
    const path = shellWord(program);
    return `gdb ${libraries}${gdbSettings} ${path} -p ${realId}${ifGo(program, `dlv attach ${realId} ${path}`)}`;
  });
}

/** gdb would take the libraries of this computer for those of an image. Returns the options that lead it to their links. */
function linkLibraries(kernel: Kernel, newFolder: () => string): string {
  const image = rootOf(kernel.machine)?.container?.image;
  if (image === undefined) return "";
  const { root } = openImage(image.digest);
  const mapped = new Set(runningIn(kernel).flatMap(({ mappings }) => mappings.map(({ path }) => path)));
  const directories = new Map<string, LowerDirectory>([["", root]]);
  const libraries = new Map<string, string>();
  for (const [path, { entries }] of directories) {
    for (const [name, node] of entries) {
      if (node.type === "directory") directories.set(`${path}/${name}`, node);
      const file = name.includes(".so") ? nodeAt(root, `${path}/${name}`) : undefined;
      if (file?.type === "file" && mapped.has(file.realPath)) libraries.set(name, file.realPath);
    }
  }
  const folder = newFolder();
  for (const [name, realPath] of libraries) symlinkSync(realPath, join(folder, name));
  return `-iex 'set sysroot /nowhere' -iex ${shellWord(`set solib-search-path ${folder}`)} `;
}

const runningIn = ({ processes }: Kernel) =>
  [...processes.values()].flatMap((process) => {
    const [thread] = process.liveThreads;
    if (thread === undefined) return [];
    const mappings = realMappingsOf(thread);
    // The vector begins with the address of the program's headers.
    const headersAt = get64(process.auxiliaryVector, 8);
    const program = mappings.find(({ at, end }) => at <= headersAt && headersAt < end)?.path ?? process.image.path;
    return { process, thread, mappings, program };
  });

const ifGo = (program: string, command: string): string =>
  readFileSync(program).includes("\xff Go buildinf:", 0, "latin1") ? `   # or: ${command}` : "";

/** A debugger finds the program and its libraries through /proc/PID/auxv, which would still describe the launcher. */
function showAuxiliaryVector(tracee: Tracee, vector: Buffer): void {
  const [setMemory, wholeMap, mapBytes, sameProgram] = [35, 14, 104, -1];
  const vectorAt = tracee.share(Buffer.alloc(0)) + mapBytes;
  // `struct prctl_mm_map` also has the bounds of the code, the data, the heap, the stack and the arguments. Only ps shows them.
  const bounds = longs(addresses.codeAt, ...Array.from({ length: 10 }, () => addresses.codeAt + 1));
  const map = Buffer.concat([bounds, longs(vectorAt), ints(vector.length, sameProgram), vector]);
  must(tracee.call("prctl", setMemory, wholeMap, tracee.share(map), mapBytes), "PR_SET_MM_MAP");
}
