/*
 * Hands the processes of a native guest to gdb or Delve: as core files, or as stopped processes. Neither can go on beyond
 * a system call, because only the simulator knows their descriptors and their signals.
 */
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { shellWord } from "../../../core/text.ts";
import { writeCore } from "./core-file.ts";
import type { Kernel } from "./kernel/kernel.ts";
import { realMappingsOf } from "./kernel/system-files.ts";
import { get64, ints, longs } from "./linux/bytes.ts";
import { must } from "./linux/supervisor.ts";
import { Tracee } from "./linux/tracee.ts";

/** Writes one core file for each running process into that directory. Returns the commands that open them. */
export function writeCoreFiles(kernel: Kernel, directory: string): readonly string[] {
  mkdirSync(directory, { recursive: true });
  return runningIn(kernel).map(({ process, thread, mappings, program }) => {
    const path = join(directory, `${process.name}-${process.id}.core`);
    writeCore(path, process, thread, mappings);
    const words = `${shellWord(program)} ${shellWord(path)}`;
    return `gdb ${words}${ifGo(program, `dlv core ${words}`)}`;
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
  return runningIn(kernel).map(({ process, thread, program }) => {
    const tracees = process.threads.map(({ tracee }) => tracee);
    const { realId } = tracees[0] ?? thread.tracee;
    showAuxiliaryVector(thread.tracee, process.auxiliaryVector);
    Tracee.release(realId, tracees);
    const path = shellWord(program);
    return `gdb ${gdbSettings} ${path} -p ${realId}${ifGo(program, `dlv attach ${realId} ${path}`)}`;
  });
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
  const bounds = longs(tracee.addresses.codeAt, ...Array.from({ length: 10 }, () => tracee.addresses.codeAt + 1));
  const map = Buffer.concat([bounds, longs(vectorAt), ints(vector.length, sameProgram), vector]);
  must(tracee.call("prctl", setMemory, wholeMap, tracee.share(map), mapBytes), "PR_SET_MM_MAP");
}
