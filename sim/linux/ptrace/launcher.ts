/*
 * The page of code that each guest gets: its vDSO, the gate for real calls, its first instructions, and its filter.
 */
import { assert } from "../../../core/index.ts";
import { cText, ints, longs, padded, pageBytes } from "../bytes.ts";
import { elfHeader } from "../elf/headers.ts";
import type { Registers } from "../processor/contract/registers.ts";
import { processor } from "../processor/current.ts";
import { addresses, codeOffsets, sharedPageAt } from "./addresses.ts";
import { callName, callNumber, workingDirectory } from "./call-numbers.ts";

const [{ code }, machine] = [processor, processor.names.elf];

/** It only stops the thread. Each container allows this call, and a refusal would outrank the stop (seccomp(2)). */
export const gateEnd = callNumber("getpid");

/** These calls and MADV_DONTNEED change only the memory of their caller, and depend on nothing else. */
const freeCalls = ["munmap", "mprotect"];
const dontNeed = 4;

/** Whether the real kernel answers the call at which a thread stands. The simulated machine never sees such a call. */
export function isFreeCall(registers: Registers): boolean {
  const name = callName(registers.call);
  return freeCalls.includes(name) || (name === "madvise" && (registers.argument(2) | 0) === dontNeed);
}

/** The only real calls that a guest can make. None opens a socket, changes a name, or reaches another process. */
const gateCalls = ["mmap", "mremap", "madvise", "openat", "close", "clone", "exit", "setitimer", "prctl"];

/** A program for seccomp. Each other call stops the thread, and the supervisor answers it. */
function filter(gateAt: number): Buffer {
  const step = (operation: number, value: number, ifTrue = 0, ifFalse = 0): Buffer =>
    Buffer.concat([Buffer.of(operation, 0, ifTrue, ifFalse), ints(value)]);
  const load = (offset: number): Buffer => step(0x20, offset);
  const give = (action: number): Buffer => step(0x06, action);
  const ifEqual = (value: number, ...steps: Buffer[]): Buffer[] => [step(0x15, value, 0, steps.length), ...steps];
  const [allow, trace] = [give(0x7fff_0000), give(0x7ff0_0000)];
  const onCall = (name: string, ...steps: Buffer[]): Buffer[] => ifEqual(callNumber(name), ...steps);
  const [number, architecture, lowAddress, highAddress, thirdArgument] = [0, 4, 8, 12, 32];
  const inGate = [load(number), ...gateCalls.flatMap((name) => onCall(name, allow))];
  const steps = [
    load(number),
    ...freeCalls.flatMap((name) => onCall(name, allow)),
    ...onCall("madvise", load(thirdArgument), ...ifEqual(dontNeed, allow)),
    load(lowAddress),
    ...ifEqual((gateAt + 4) % 2 ** 32, load(highAddress), ...ifEqual(Math.floor(gateAt / 2 ** 32), ...inGate)),
    trace,
  ];
  // The calls of the 32-bit ABI fail with ENOSYS.
  return Buffer.concat([load(architecture), ...ifEqual(0xc000_0000 + machine, ...steps), give(0x5_0026)]);
}

/** A shared library whose clocks show the time in the shared page. */
function vdso(): Buffer {
  const [dynamicAt, hashAt, versionAt, versionsAt, symbolsAt, namesAt] = [0x100, 0x1a0, 0x1c0, 0x1e0, 0x200, 0x300];
  const header = elfHeader({ type: 3, machine, entryAt: 0 }, [
    { type: 1, flags: 5, offset: 0, at: 0, fileBytes: pageBytes, sizeBytes: pageBytes },
    { type: 2, flags: 4, offset: dynamicAt, at: dynamicAt, fileBytes: 160, sizeBytes: 160 },
  ]);
  const page = padded(pageBytes, header);
  let names = `\0linux-vdso.so.1\0${code.vdsoVersion.name}\0`;
  for (const [position, [name, offset]] of Object.entries(code.vdsoFunctions).entries()) {
    const symbol = Buffer.concat([ints(names.length, 0x1_00_12), longs(codeOffsets.vdso + offset, 1)]);
    symbol.copy(page, symbolsAt + 24 * (position + 1));
    names += `${name}\0`;
  }
  page.write(names, namesAt);
  // One bucket has all symbols.
  ints(1, 4, 1, 0, 2, 3, 0).copy(page, hashAt);
  // Go crashes if the symbols have no version.
  ints(1, 0x1_0002, code.vdsoVersion.hash, 20, 0, names.indexOf("LINUX"), 0).copy(page, versionAt);
  ints(0x2_0000, 0x2_0002).copy(page, versionsAt);
  const versions = [0x6fff_fff0, versionsAt, 0x6fff_fffc, versionAt, 0x6fff_fffd, 1];
  longs(4, hashAt, 5, namesAt, 6, symbolsAt, 10, names.length, 11, 24, 14, 1, ...versions).copy(page, dynamicAt);
  code.vdso({ ownAt: addresses.codeAt + codeOffsets.vdso, sharedAt: sharedPageAt }).copy(page, codeOffsets.vdso);
  return page;
}

/** What the launcher could not do. Its exit code is the position in this list. */
export const launcherSteps = ["start", "ptrace", "seccomp", "prctl"] as const;

/**
 * The program with which each guest begins. It asks to be traced, installs the filter, and stops at the call `gateEnd`.
 * The supervisor then loads the real program into it.
 *
 * @param sharedPath opens the shared page
 */
export function launcher(sharedPath: string, supervisorId: number): Buffer {
  const call = (name: string, ...values: number[]): Buffer => code.call(callNumber(name), ...values);
  const expect = (result: number, step: (typeof launcherSteps)[number]): Buffer =>
    code.unless(result, call("exit_group", launcherSteps.indexOf(step)));
  const at = (offset: number): number => addresses.codeAt + offset;
  const [parentDeathSignal, noNewPrivileges, setCounter, zerosAt] = [1, 38, 26, at(codeOffsets.launcher - 8)];
  const steps = [
    // Until ptrace ties it to the supervisor, only these two steps keep it from outliving a killed one.
    ...[call("prctl", parentDeathSignal, 9), call("getppid"), expect(supervisorId, "start")],
    ...[call("setpgid", 0, 0), call("rt_sigprocmask", 2, zerosAt, 0, 8)],
    ...[0, 1, 2].map((descriptor) => call("close", descriptor)),
    ...[call("openat", workingDirectory, at(codeOffsets.path), 2), expect(0, "start")],
    ...[call("mmap", sharedPageAt, pageBytes, 3, 0x11, 0, 0), call("close", 0)],
    // A reading of the processor's counter of time raises SIGSEGV from now on.
    call("prctl", setCounter, 2),
    expect(0, "prctl"),
    ...[call("ptrace", 0, 0, 0, 0), expect(0, "ptrace"), code.firstStop],
    call("prctl", noNewPrivileges, 1, 0, 0, 0),
    ...[call("seccomp", 1, 0, at(codeOffsets.filter)), expect(0, "seccomp"), code.call(gateEnd)],
  ];
  const [page, program] = [vdso(), filter(at(codeOffsets.gate))];
  code.gate(gateEnd).copy(page, codeOffsets.gate);
  cText(sharedPath).copy(page, codeOffsets.path);
  const stepBytes = Buffer.concat(steps).copy(page, codeOffsets.launcher);
  assert(codeOffsets.launcher + stepBytes <= codeOffsets.filter, "the launcher ends before the filter");
  Buffer.concat([longs(program.length / 8, at(codeOffsets.filter + 16)), program]).copy(page, codeOffsets.filter);
  const segment = { type: 1, flags: 5, offset: pageBytes, at: at(0), fileBytes: pageBytes, sizeBytes: pageBytes };
  const stack = { type: 0x6474_e551, flags: 6, offset: 0, at: 0, fileBytes: 0, sizeBytes: 0 };
  return Buffer.concat([
    padded(pageBytes, elfHeader({ type: 2, machine, entryAt: at(codeOffsets.launcher) }, [segment, stack])),
    page,
  ]);
}
