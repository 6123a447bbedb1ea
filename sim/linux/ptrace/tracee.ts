/*
 * One real thread under ptrace. It is stopped, except inside `run` and `call`. The kernel never delivers a signal to it,
 * and it has no real descriptor but that of the file which it has mapped last.
 *
 * The guest's own filter of seccomp stops it at a call. But in a container, another filter may refuse that call first.
 * There PTRACE_SYSEMU stops the thread, which comes before all filters. So a guest sees the same in both places.
 */

import { existsSync, readFileSync } from "node:fs";
import { assert } from "../../../core/index.ts";
import { proportionalMbOf, residentMbOf } from "../../../scenarios/run/budget/process-memory.ts";
import { HostError } from "../../../scenarios/targets/client/run-errors.ts";
import { get64, longs, pageBytes } from "../bytes.ts";
import type { Registers } from "../processor/contract/registers.ts";
import { processor } from "../processor/current.ts";
import { addresses, codeOffsets } from "./addresses.ts";
import { callName, callNumber } from "./call-numbers.ts";
import { E, ended, Obstacle, Refusal } from "./errors.ts";
import { gateEnd, isFreeCall, launcherSteps } from "./launcher.ts";
import { type Direction, DirectMemory, forgetMappings, hasDirectMemory, type Memory, ProcMemory } from "./memory.ts";
import { type Area, must, supervisor } from "./supervisor.ts";
import { allChildren, stoppedMark, Turn } from "./turn.ts";

/** A signal that an instruction has raised. */
export interface Fault {
  readonly signal: number;
  readonly code: number;
  readonly address: number;
}

/** Keeps pages read-only that the guest may write, and hides that from the guest. */
export interface PageGuard {
  /** No method is called while this is false. It never becomes false again. */
  readonly isActive: boolean;
  beforeRun(tracee: Tracee): void;
  /** The supervisor is about to write there. @throws Refusal */
  beforeWrite(tracee: Tracee, at: number, length: number): void;
  /** Returns the fault that the guest sees. Undefined: the instruction can run now. */
  resolve(tracee: Tracee, fault: Fault): Fault | undefined;
  /** Takes each call of the guest that the real kernel has carried out. */
  afterFreeCall(tracee: Tracee, name: string, values: readonly number[]): void;
}

/** "alarm": the process has computed for a further `alarmMs`. */
type Stop = "call" | "alarm" | "step" | Fault;

/** "loop": the thread only waits for a change of its memory, and stands at a repeatable point. */
export type WatchedStop = "call" | "loop" | Fault;

/** What a new thread shares with its creator. */
export type CloneKind = keyof typeof cloneFlags;

/** The kernel reaches a program only through this and the clocks of the supervisor. ../remembered relies on that. */
export interface Tracee extends Omit<RealTracee, "clone" | "kill" | "guard"> {
  guard: PageGuard | undefined;
  clone(kind: CloneKind): Tracee;
  kill(threads: readonly Tracee[]): void;
}

/** Returns the only thread of a process without a program. @param name names the coming one in messages */
export type Launcher = (name: string) => Tracee;

/** A real timer stops a process after each such CPU time. */
export const alarmMs = 50;

/** The code of SIGTRAP for a breakpoint of the processor. */
export const breakpointCode = 4;
/** The breakpoints of a new thread. */
export const noBreakpoints: readonly number[] = [];

const request = {
  readCode: 1,
  writeCode: 4,
  writeUser: 6,
  resume: 7,
  step: 9,
  detach: 17,
  setOptions: 0x4200,
  getSignal: 0x4202,
  getRegisterSet: 0x4204,
  setRegisterSet: 0x4205,
};
/** PTRACE_SYSEMU and PTRACE_SYSEMU_SINGLESTEP. They also stop at the free calls, so they are slower. */
const earlyRequest = { resume: 31, step: 32 };
/** Marks an early stop, and follows fork, vfork, clone and seccomp. The last option kills the guests with the supervisor. */
const traceOptions = 0x1 | 0x2 | 0x4 | 0x8 | 0x80 | 0x10_0000;
const [earlyCallStatus, getSeccomp] = [0x85, 21];
const [callEvent, stepCode] = [7, 2];
const [sigtrap, sigkill, sigstop, alarmSignal, virtualTimer] = [5, 9, 19, 26, 1];
/** Unlike the alarm, this timer also counts the time in which the kernel provides new pages. */
const tick = { timer: 2, signal: 27, everyUs: 20_000 };
/** SIGILL, SIGTRAP, SIGBUS, SIGFPE and SIGSEGV. */
const faultSignals = [4, sigtrap, 7, 8, 11];
const cloneFlags = { thread: 0x1_0f00, sharesMemory: 0x8511, copy: 0x8011 } as const;
const [ptrace, wait4] = [callNumber("ptrace"), callNumber("wait4")];
const { extendedSet, hiddenAtEarlyStop } = processor.registers;
const transferBytes = 1 << 20;
const textBytesMax = 128 << 10;

let transfer: Area | undefined;
let turn: Turn | undefined;
/** Small reads often have neighbours: the parts of writev(2), and the lists of execve(2). So they read a whole block. */
const [smallReadBytesMax, blockBytes] = [128, 1_024];
/** The block that `transfer` still holds. Each turn and each other access to memory forgets it. */
const held: { memory: Memory | undefined; at: number } = { memory: undefined, at: 0 };

/** What a thread has in common with all that descend from the same launcher. */
interface Setting {
  readonly stopsEarly: boolean;
  readonly memoryOf: (realId: number) => Memory;
}

function settingOf(): Setting {
  const [isDirect, isFiltered] = [hasDirectMemory(), supervisor().call(callNumber("prctl"), getSeccomp) !== 0];
  return {
    // `ProcMemory` must learn of each change of a mapping.
    stopsEarly: isFiltered || !isDirect,
    memoryOf: (realId) => (isDirect ? new DirectMemory(realId) : new ProcMemory(realId)),
  };
}

/** Its methods throw `ended` when the thread is gone. */
export class RealTracee {
  readonly registers = processor.registers.create();
  readonly realId: number;
  /** Runs periodically while the thread computes. It may end the process. */
  onTick: (() => void) | undefined;
  guard: PageGuard | undefined;
  readonly #supervisor = supervisor();
  readonly #setting: Setting;
  readonly #memory: Memory;
  readonly #gate = processor.registers.create();
  /** As wait(2) has given it. Undefined while the thread is traced. */
  #endStatus: number | undefined;
  #breakpoints = noBreakpoints;

  private constructor(realId: number, setting: Setting, memory = setting.memoryOf(realId)) {
    this.realId = realId;
    this.#setting = setting;
    this.#memory = memory;
  }

  /** Returns the only thread of a process without a program. @throws HostError */
  static launch(): RealTracee {
    const tracee = new RealTracee(supervisor().spawn(), settingOf());
    try {
      tracee.#awaitLauncher();
      tracee.#moveRegisters("load");
      tracee.#startAlarms();
      return tracee;
    } catch (error) {
      tracee.kill([tracee]);
      throw error;
    }
  }

  /** The text of /proc/PID/maps. */
  get maps(): string {
    return readFileSync(`/proc/${this.realId}/maps`, "utf8");
  }

  /** See `residentMbOf`. */
  residentMb(): number {
    return residentMbOf(this.realId, readProc);
  }

  /** See `proportionalMbOf`. */
  proportionalMb(): number {
    return proportionalMbOf(this.realId, readProc);
  }

  /** Goes on to the next repeatable stop. @param run does that. A thread that knows the outcome need not call it */
  advance(run: () => WatchedStop): WatchedStop {
    return run();
  }

  /** Runs the guest's code up to the next stop. The kernel skips the call at which it stood. */
  run(mode: "resume" | "step" = "resume"): Stop {
    const guard = this.#activeGuard();
    const requests = this.#setting.stopsEarly || guard !== undefined ? earlyRequest : request;
    guard?.beforeRun(this);
    this.registers.skipCall();
    for (;;) {
      const status = this.#turn(this.registers, requests[mode]);
      if (status === tick.signal) this.onTick?.();
      const stop = this.#describe(status, mode);
      if (stop === undefined) continue;
      if (status === earlyCallStatus) this.#revealRegister();
      if (typeof stop === "object" && guard !== undefined) {
        const fault = guard.resolve(this, stop);
        if (fault !== undefined) return fault;
      } else if (status !== earlyCallStatus || !this.#actAsFilter()) return stop;
      else if (mode === "step") return "step";
      this.registers.skipCall();
    }
  }

  /** Returns the address at which this thread sees these bytes, until the next use. */
  share(bytes: Uint8Array): number {
    return this.#supervisor.share(bytes);
  }

  /** Makes a real call in this thread. The filter allows only a few. */
  call(name: string, ...values: readonly number[]): number {
    forgetMappings();
    return this.#passGate(name, values);
  }

  /** Goes on from an early stop to one of the filter, at which the kernel shows and sets all registers. */
  #revealRegister(): void {
    if (hiddenAtEarlyStop === undefined) return;
    this.#passGate(callName(gateEnd), []);
    this.registers.general(hiddenAtEarlyStop).set(this.#gate.general(hiddenAtEarlyStop));
  }

  #passGate(name: string, values: readonly number[]): number {
    const gate = this.#gate;
    gate.words.set(this.registers.words);
    gate.enterGate(addresses.codeAt + codeOffsets.gate, callNumber(name), values);
    gate.skipCall();
    for (;;) {
      const status = this.#turn(gate, request.resume);
      if (status === undefined && name === "exit") return 0;
      const stop = this.#describe(status, "resume");
      if (typeof stop === "object") throw new Obstacle("has removed the simulator's code from its memory");
      if (stop !== "call") continue;
      if (gate.call !== gateEnd) throw new Error(`the filter does not allow the real call ${name}`);
      return gate.argument(0);
    }
  }

  /** Returns a stopped copy with the same registers. Each new process is a child of the supervisor. */
  clone(kind: CloneKind): RealTracee {
    const realId = must(this.call("clone", cloneFlags[kind]), "clone");
    const child = new RealTracee(realId, this.#setting, kind === "thread" ? this.#memory : undefined);
    child.#nextStop();
    child.registers.words.set(this.registers.words);
    if (kind !== "thread") child.#startAlarms();
    return child;
  }

  /** Ends its real process. @param threads all of that process. This one must be the first, which the kernel reports last */
  kill(threads: readonly Tracee[]): void {
    if (this.#endStatus === undefined) this.#supervisor.call(callNumber("kill"), this.realId, sigkill);
    for (const thread of threads.map(asReal).reverse()) while (thread.#endStatus === undefined) thread.#nextStop();
    this.#memory.close();
  }

  /**
   * Stops the real process of these threads, and stops tracing it, so that a debugger can. All its system calls fail from
   * then on, because the filter finds no supervisor. It still ends with the thread of the supervisor.
   *
   * @param processId its real id
   */
  static release(processId: number, tracees: readonly Tracee[]): void {
    const threads = tracees.map(asReal);
    const [deathSignal, allowedTracer, anyTracer] = [1, 0x5961_6d61, -1];
    for (const thread of threads) {
      must(thread.call("prctl", deathSignal, sigkill), "prctl");
      // Yama would allow only an ancestor to attach. A kernel without Yama refuses this call.
      thread.call("prctl", allowedTracer, anyTracer);
      for (const timer of [virtualTimer, tick.timer]) thread.call("setitimer", timer, thread.share(longs(0, 0, 0, 0)));
      thread.breakAt(noBreakpoints);
      thread.registers.skipCall();
      thread.#moveRegisters("store");
    }
    for (const thread of threads) {
      must(thread.#supervisor.call(callNumber("tgkill"), processId, thread.realId, sigstop), "tgkill");
      thread.#ptrace(request.detach, 0, 0);
      thread.#endStatus = 0;
    }
  }

  /** The registers of floating point and vectors. */
  get extended(): Buffer {
    const { at, bytes } = this.#supervisor.scratch;
    longs(at + 64, bytes.length - 64).copy(bytes);
    this.#ptrace(request.getRegisterSet, extendedSet, at);
    return Buffer.from(bytes.subarray(64, 64 + get64(bytes, 8)));
  }

  set extended(state: Buffer) {
    const { at, bytes } = this.#supervisor.scratch;
    longs(at + 64, state.length).copy(bytes);
    state.copy(bytes, 64);
    this.#ptrace(request.setRegisterSet, extendedSet, at);
  }

  /** Returns a copy. @throws Refusal for a bad address */
  read(at: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    const offset = at % blockBytes;
    if (length > 0 && length <= smallReadBytesMax && at > 0 && offset + length <= blockBytes) {
      const block = this.#blockAt(at - offset);
      for (let done = 0; done < length; done++) bytes[done] = block[offset + done] ?? 0;
      return bytes;
    }
    for (let done = 0; done < length; done += transferBytes) {
      const count = Math.min(transferBytes, length - done);
      this.#move("read", at + done, count).bytes.copy(bytes, done, 0, count);
    }
    return bytes;
  }

  /** @throws Refusal for a bad address */
  write(at: number, bytes: Uint8Array): void {
    if (bytes.length > 0) this.#activeGuard()?.beforeWrite(this, at, bytes.length);
    for (let done = 0; done < bytes.length; done += transferBytes) {
      const part = bytes.length > transferBytes ? bytes.subarray(done, done + transferBytes) : bytes;
      this.#transfer().bytes.set(part);
      this.#move("write", at + done, part.length);
    }
  }

  /** Changes a byte of code in a private mapping. Its file stays as it is. */
  patch(at: number, byte: number): void {
    const [{ scratch }, wordAt] = [this.#supervisor, at - (at % 8)];
    this.#ptrace(request.readCode, wordAt, scratch.at);
    scratch.bytes[at - wordAt] = byte;
    held.memory = undefined;
    this.#ptrace(request.writeCode, wordAt, scratch.bytes.readBigInt64LE());
  }

  /** Lets the instructions at these addresses raise SIGTRAP. The same list again costs nothing. */
  breakAt(addresses: readonly number[]): void {
    if (addresses === this.#breakpoints) return;
    this.#breakpoints = addresses;
    for (const [offset, value] of processor.instructions.randomTraps?.breakpointWrites(addresses) ?? [])
      this.#ptrace(request.writeUser, offset, value);
  }

  /** Reads a text that ends with a zero. @throws Refusal */
  text(at: number): string {
    const parts: Buffer[] = [];
    for (let next = at; next < at + textBytesMax;) {
      const length = Math.min(256, pageBytes - (next % pageBytes));
      const { bytes } = this.#move("read", next, length);
      let end = 0;
      while (end < length && bytes[end] !== 0) end++;
      if (end < length && next === at) return bytes.toString("utf8", 0, end);
      parts.push(Buffer.from(bytes.subarray(0, end)));
      if (end < length) return Buffer.concat(parts).toString();
      next += length;
    }
    throw new Refusal(E.NAMETOOLONG);
  }

  /** V8 makes a slow call into its runtime for a private getter, so this is a method. */
  #activeGuard(): PageGuard | undefined {
    return this.guard?.isActive ? this.guard : undefined;
  }

  #transfer(): Area {
    transfer ??= this.#supervisor.allocate(transferBytes);
    return transfer;
  }

  #move(direction: Direction, at: number, length: number): Area {
    if (this.#endStatus !== undefined) throw ended;
    const area = this.#transfer();
    held.memory = undefined;
    const moved = this.#memory.move(direction, area.at, at, length);
    if (moved === length) return area;
    if (moved !== E.FAULT) this.#check(moved, "the access to the memory");
    throw new Refusal(E.FAULT);
  }

  #awaitLauncher(): void {
    if (this.#nextStop() !== undefined) {
      this.#ptrace(request.setOptions, 0, traceOptions);
      this.#ptrace(request.resume, 0, 0);
      const stop = this.#nextStop();
      if (stop !== undefined && stop >> 8 !== callEvent) throw new HostError("seccomp stops no system call here");
    }
    const status = this.#endStatus;
    if (status === undefined) return;
    // A filter of seccomp may also kill a process that calls ptrace.
    const step = status & 0x7f ? "ptrace" : launcherSteps[status >> 8];
    throw new HostError(step === "start" ? "a child process cannot use /proc here" : `${step} is forbidden here`);
  }

  /** Answers a call at which the guest's own filter would not have stopped. Returns whether it is such a call. */
  #actAsFilter(): boolean {
    const { registers } = this;
    if (registers.isCallOf32Bits) registers.setResult(E.NOSYS);
    else if (!isFreeCall(registers)) return false;
    else {
      const [name, values] = [callName(registers.call), [0, 1, 2].map((it) => registers.argument(it))];
      const result = this.call(name, ...values);
      if (result === 0) this.#activeGuard()?.afterFreeCall(this, name, values);
      registers.setResult(result);
    }
    return true;
  }

  #startAlarms(): void {
    const alarmUs = 1_000 * alarmMs;
    must(this.call("setitimer", virtualTimer, this.share(longs(0, alarmUs, 0, alarmUs))), "setitimer");
    must(this.call("setitimer", tick.timer, this.share(longs(0, tick.everyUs, 0, tick.everyUs))), "setitimer");
  }

  #ptrace(what: number, address: number, data: number | bigint): void {
    if (this.#endStatus !== undefined) throw ended;
    const result = this.#supervisor.shortCall(ptrace, what, this.realId, address, data);
    // Programs without signal handlers run on such a processor, so `whyUnsuitable` does not refuse it.
    if (result === E.NODEV && what === request.getRegisterSet && address === extendedSet)
      throw new Obstacle("needs a processor with xsave; let the virtual machine show all features of its host");
    this.#check(result, "ptrace");
  }

  #check(result: number, what: string): void {
    if (result === E.SRCH) throw killedFromOutside();
    must(result, what);
  }

  /** Stores the registers, runs up to a stop, and loads them. Returns what `#nextStop` does. */
  #turn(registers: Registers, how: number): number | undefined {
    if (this.#endStatus !== undefined) throw ended;
    turn ??= new Turn();
    held.memory = undefined;
    const result = turn.take(this.realId, registers, how);
    const stop = this.#stopOf(turn.status);
    if (stop !== undefined) this.#check(result, "ptrace");
    return stop;
  }

  #blockAt(at: number): Buffer {
    if (this.#endStatus !== undefined) throw ended;
    if (held.memory !== this.#memory || held.at !== at) this.#move("read", at, blockBytes);
    held.memory = this.#memory;
    held.at = at;
    return this.#transfer().bytes;
  }

  #moveRegisters(direction: "load" | "store"): void {
    turn ??= new Turn();
    this.#check(turn.transfer(this.realId, this.registers, direction), "ptrace");
  }

  /** Returns 256 times the event plus the signal, or undefined if the thread has ended. */
  #nextStop(): number | undefined {
    const { at, words } = this.#supervisor.scratch;
    let result: number;
    do result = this.#supervisor.shortCall(wait4, this.realId, at, allChildren, 0);
    while (result === E.INTR);
    return this.#stopOf(result < 0 ? sigkill : (words[0] ?? 0));
  }

  #stopOf(status: number): number | undefined {
    if ((status & 0xff) === stoppedMark) return status >> 8;
    this.#endStatus = status;
    return undefined;
  }

  /** Returns undefined for the event of a clone, and for a signal that another process has sent. */
  #describe(status: number | undefined, mode: "resume" | "step"): Stop | undefined {
    if (status === undefined) throw killedFromOutside();
    if (status >> 8 === callEvent || status === earlyCallStatus) return "call";
    if (status === alarmSignal) return "alarm";
    if (!faultSignals.includes(status)) return undefined;
    const { at, bytes } = this.#supervisor.scratch;
    this.#ptrace(request.getSignal, 0, at);
    const code = bytes.readInt32LE(8);
    if (code <= 0) return undefined;
    return mode === "step" && status === sigtrap && code <= stepCode
      ? "step"
      : { signal: status, code, address: get64(bytes, 16) };
  }
}

function asReal(tracee: Tracee): RealTracee {
  assert(tracee instanceof RealTracee, "all threads of a real process are real");
  return tracee;
}

/** A traced process keeps its folder until the supervisor waits for it, but an old kernel lacks some files. */
function readProc(pid: number, file: string): string | undefined {
  const path = `/proc/${pid}/${file}`;
  return existsSync(path) ? readFileSync(path, "latin1") : undefined;
}

const killedFromOutside = (): Obstacle =>
  new Obstacle("was killed from outside the simulator, perhaps for lack of memory");
