/*
 * The real system calls of the thread that traces guests, and the memory that it shares with them.
 */
import { writeSync } from "node:fs";
import { createRequire } from "node:module";
import type Koffi from "koffi";
import { HostError } from "../../../scenarios/targets/client/run-errors.ts";
import { cText, longs, pageBytes } from "../bytes.ts";
import { processor } from "../processor/current.ts";
import { shared, sharedPageAt } from "./addresses.ts";
import { callNumber } from "./call-numbers.ts";
import { E, resultText } from "./errors.ts";
import { launcher } from "./launcher.ts";

/** Memory of the supervisor whose address is known, so that a call can take it as a number. */
export interface Area {
  readonly at: number;
  readonly bytes: Buffer;
  readonly words: Int32Array;
}

/** A file without a name. It ends with the supervisor, so a killed run leaves nothing behind. */
export interface MemoryFile {
  readonly descriptor: number;
  /** Opens the file, also in a guest. */
  readonly path: string;
}

/** Read at once, because the sandbox of a client replaces it. */
const ownId = process.pid;
const [sigchld, noChildStops, cpuMaskBytes, readAndExecute] = [17, 1, 128, 5];

/** @throws HostError if the result of a real call is an error */
export function must(result: number, what: string): number {
  if (result < 0) throw new HostError(`${what} for a native guest fails with ${resultText(result)}`);
  return result;
}

class Supervisor {
  /** For the small arguments of one call. */
  readonly scratch: Area;
  /** All that a guest reads of the clocks without a call. */
  readonly clockBytes: Buffer;
  readonly #koffi: typeof Koffi = createRequire(import.meta.url)("koffi");
  readonly #libc = this.#koffi.load(null);
  readonly #syscall = this.#libc.func("long syscall(long, long, long, long, long, long, long)");
  /** Each argument has a cost, and ptrace(2) needs only four. */
  readonly #shortSyscall = this.#libc.func("long syscall(long, long, long, long, long)");
  readonly #spawn = this.#libc.func("int posix_spawn(long, const char *, long, long, long, long)");
  readonly #shared: Area;
  readonly #clocks: BigInt64Array;
  readonly #sharedPath: string;
  #launcher: MemoryFile | undefined;
  #allowedCores: Buffer | undefined;
  #pins = 0;

  constructor() {
    this.scratch = this.allocate(4 * pageBytes);
    const page = this.memoryFile(Buffer.alloc(pageBytes));
    this.#shared = this.allocate(pageBytes, page.descriptor);
    this.#clocks = new BigInt64Array(this.#shared.bytes.buffer);
    this.clockBytes = this.#shared.bytes.subarray(0, shared.scratch);
    this.#sharedPath = page.path;
  }

  /** The readings of clocks that a guest has made since `showTime`. */
  get readings(): number {
    return this.#shared.words[shared.readings / 4] ?? 0;
  }

  /** The virtual time of those readings. */
  get readingsNs(): number {
    return this.#shared.words[shared.readingsNs / 4] ?? 0;
  }

  /** Returns a negative error number, as the kernel does. */
  call(number: number, a = 0, b = 0, c = 0, d: number | bigint = 0, e = 0, f = 0): number {
    const result: number = this.#syscall(number, a, b, c, d, e, f);
    return result === -1 ? -this.#koffi.errno() : result;
  }

  /** As `call`, for a call with four arguments. */
  shortCall(number: number, a: number, b: number, c: number, d: number | bigint): number {
    const result: number = this.#shortSyscall(number, a, b, c, d);
    return result === -1 ? -this.#koffi.errno() : result;
  }

  /** The memory is never freed. */
  allocate(sizeBytes: number, descriptor = -1): Area {
    const at = must(this.call(callNumber("mmap"), 0, sizeBytes, 3, descriptor < 0 ? 0x22 : 1, descriptor), "mmap");
    const buffer = this.#koffi.view(BigInt(at), sizeBytes);
    return { at, bytes: Buffer.from(buffer), words: new Int32Array(buffer) };
  }

  /** Returns a function that makes all calls of that table. See `MachineCode.series`. */
  series({ at }: Area): () => number {
    const code = this.allocate(pageBytes);
    code.bytes.set(processor.code.series(at));
    must(this.call(callNumber("mprotect"), code.at, pageBytes, readAndExecute), "mprotect");
    return this.#koffi.decode(BigInt(code.at), this.#koffi.proto("int", []));
  }

  memoryFile(content?: Uint8Array): MemoryFile {
    this.scratch.bytes.set(cText("faultline"));
    const descriptor = must(this.call(callNumber("memfd_create"), this.scratch.at, 1), "memfd_create");
    if (content !== undefined) writeSync(descriptor, content);
    return { descriptor, path: `/proc/${ownId}/fd/${descriptor}` };
  }

  /** Sets the clocks that the next guest reads without a call. */
  showTime(monotonicNs: number, wallNs: bigint, pace: Int32Array): void {
    this.#shared.words.set(pace, shared.pace / 4);
    this.#clocks[shared.monotonicNs / 8] = BigInt(monotonicNs);
    this.#clocks[shared.wallNs / 8] = wallNs;
    this.setReadings(0, 0);
  }

  setReadings(count: number, durationNs: number): void {
    this.#shared.words[shared.readings / 4] = count;
    this.#shared.words[shared.readingsNs / 4] = durationNs;
  }

  /** Returns the address at which each guest sees these bytes, until the next use. */
  share(bytes: Uint8Array): number {
    this.#shared.bytes.set(bytes, shared.scratch);
    return sharedPageAt + shared.scratch;
  }

  /** Returns the real id of a new launcher. */
  spawn(): number {
    this.#launcher ??= this.memoryFile(launcher(this.#sharedPath, ownId));
    this.#muteStops();
    const { at, bytes } = this.scratch;
    // The id, a list with one empty argument, and an empty environment.
    longs(0, at + 24, 0, 0).copy(bytes);
    must(-this.#spawn(at, this.#launcher.path, 0, 0, at + 8, at + 16), "posix_spawn");
    return bytes.readInt32LE();
  }

  /**
   * Keeps this thread and its new guests on its current core, until the returned function runs. Only one of them runs at a
   * time, and on one core they need no interrupt to take turns.
   */
  pin(): () => void {
    const { at, bytes } = this.scratch;
    const allow = (mask: Buffer): void => {
      bytes.set(mask);
      this.call(callNumber("sched_setaffinity"), 0, cpuMaskBytes, at);
    };
    if (this.#pins++ === 0 && this.call(callNumber("sched_getaffinity"), 0, cpuMaskBytes, at) > 0) {
      this.#allowedCores = Buffer.from(bytes.subarray(0, cpuMaskBytes));
      this.moveToCore(0, this.core());
    }
    return () => {
      if (--this.#pins === 0 && this.#allowedCores !== undefined) allow(this.#allowedCores);
    };
  }

  /** The core on which this thread runs. */
  core(): number {
    this.call(callNumber("getcpu"), this.scratch.at);
    return this.scratch.bytes.readInt32LE();
  }

  /** Keeps that real thread on one core, if the system allows it. @param realId 0: this thread */
  moveToCore(realId: number, core: number): void {
    const { at, bytes } = this.scratch;
    bytes.fill(0, 0, cpuMaskBytes)[core >> 3] = 1 << (core & 7);
    this.call(callNumber("sched_setaffinity"), realId, cpuMaskBytes, at);
  }

  /** Waits for the end of a killed child. */
  reap(realId: number): void {
    while (this.call(callNumber("wait4"), realId) === E.INTR);
  }

  /** While Node has a child process of its own, it would handle a SIGCHLD for each stop of a guest. */
  #muteStops(): void {
    const { at, bytes } = this.scratch;
    this.call(callNumber("rt_sigaction"), sigchld, 0, at, 8);
    const flags = bytes.readInt32LE(8);
    if (bytes.readBigUInt64LE() === 0n || flags & noChildStops) return;
    bytes.writeInt32LE(flags | noChildStops, 8);
    this.call(callNumber("rt_sigaction"), sigchld, at, 0, 8);
  }
}

let ofThisThread: Supervisor | undefined;

/** Loads the native library at its first use. */
export function supervisor(): Supervisor {
  ofThisThread ??= new Supervisor();
  return ofThisThread;
}
