/*
 * A thread as the kernel sees it. It turns each use into an input of its program, or takes the program out of the tree.
 */
import { noBytes, textIn } from "../bytes.ts";
import { processor } from "../processor/current.ts";
import { ended, Refusal } from "../ptrace/errors.ts";
import { supervisor } from "../ptrace/supervisor.ts";
import {
  type CloneKind,
  noBreakpoints,
  type PageGuard,
  type RealTracee,
  type Tracee,
  type WatchedStop,
} from "../ptrace/tracee.ts";
import { answerOfRun, applyRun, encode, kinds, RecallFailure, stateOf, textOf } from "./inputs.ts";
import type { Program } from "./program.ts";
import type { Input, Values } from "./tree.ts";

/** These real calls change only their own process. */
const privateCalls = new Set(["mmap", "mremap", "munmap", "mprotect", "madvise", "close", "exit"]);
/** MAP_SHARED with MAP_ANONYMOUS. */
const sharedMemory = 0x21;

/** The numbers of the threads of one program. */
interface Family {
  created: number;
  live: number;
}

/** Its methods also throw `RecallFailure`. */
export class RememberedTracee implements Tracee {
  readonly registers = processor.registers.create();
  onTick: (() => void) | undefined;
  guard: PageGuard | undefined;
  readonly #state = stateOf(this);
  readonly #program: Program;
  readonly #family: Family;
  readonly #number: number;
  #shared: Uint8Array = noBytes;
  #breakpoints = noBreakpoints;
  /** Inside `advance`, real time decides what the search for loops reads. So those reads are no inputs. */
  #isAdvancing = false;
  /** Its last run has read a clock, so the next one probably does. */
  #readsClocks = false;
  #hasEnded = false;

  private constructor(program: Program, family: Family = { created: 0, live: 0 }) {
    this.#program = program;
    this.#family = family;
    this.#number = family.created++;
    family.live += 1;
  }

  /** Returns the first thread of a new program. */
  static launch(program: Program): RememberedTracee {
    const tracee = new RememberedTracee(program);
    tracee.#state.set(tracee.#ask(kinds.launch).bytes);
    return tracee;
  }

  /** The caller can do anything to the process. */
  get realId(): number {
    this.#program.leave();
    return this.#real().realId;
  }

  get maps(): string {
    return textOf(this.#ask(kinds.maps).bytes);
  }

  get extended(): Buffer {
    return this.#isDirect() ? this.#real().extended : Buffer.from(this.#ask(kinds.extended).bytes);
  }

  set extended(state: Buffer) {
    this.#ask(kinds.setExtended, 0, 0, state);
  }

  advance(run: () => WatchedStop): WatchedStop {
    const program = this.#program;
    if (!program.isInTree) return run();
    const before = Buffer.concat([this.#state, supervisor().clockBytes]);
    const known =
      program.recall(this.#runOf(before, this.#readsClocks)) ?? program.recall(this.#runOf(before, !this.#readsClocks));
    if (known === undefined) return this.#advanceReally(before, run);
    this.#readsClocks = known.a > 0;
    return applyRun(this.#state, known);
  }

  run(mode?: "resume" | "step"): ReturnType<Tracee["run"]> {
    const real = this.#real();
    if (!this.#isAdvancing) this.#program.leave();
    real.registers.words.set(this.registers.words);
    const stop = real.run(mode);
    this.registers.words.set(real.registers.words);
    // A single step into a call leaves its flag in a register.
    if (mode === "step" && stop !== "step" && stop !== "alarm") this.#program.leave();
    return stop;
  }

  share(bytes: Uint8Array): number {
    this.#shared = bytes;
    return supervisor().share(bytes);
  }

  call(name: string, ...values: readonly number[]): number {
    const program = this.#program;
    const path = name === "openat" ? textIn(Buffer.from(this.#shared)) : undefined;
    // The files of a simulated disk have paths in /proc. Their pages change without an input, as shared memory does.
    const isPrivate = path === undefined ? privateCalls.has(name) : !path.startsWith("/proc/");
    if (!isPrivate || (name === "mmap" && ((values[3] ?? 0) & sharedMemory) === sharedMemory)) {
      program.leave();
      this.share(this.#shared);
    }
    if (!program.isInTree && name !== "exit") return this.#real().call(name, ...values);
    const file = path !== undefined && { file: { path, version: program.context.versionOf(path) } };
    const result = this.#ask(kinds.call, 0, 0, encode({ name, values, ...file })).a;
    if (name === "exit") this.#noteEnd();
    return result;
  }

  clone(kind: CloneKind): Tracee {
    if (this.#hasEnded) throw ended;
    if (kind !== "copy") this.#ask(kinds.clone, Number(kind === "sharesMemory"));
    const child =
      kind === "copy"
        ? new RememberedTracee(this.#program.fork(this.#number))
        : new RememberedTracee(this.#program, this.#family);
    child.registers.words.set(this.registers.words);
    return child;
  }

  kill(threads: readonly Tracee[]): void {
    if (this.#hasEnded) return;
    const input = this.#inputOf(kinds.kill, 0, 0, noBytes);
    for (const thread of threads) if (thread instanceof RememberedTracee) thread.#noteEnd();
    if (this.#family.live === 0) this.#program.end();
    else this.#program.ask(input);
  }

  read(at: number, length: number): Buffer {
    return this.#isDirect() ? this.#real().read(at, length) : Buffer.from(bytesOf(this.#ask(kinds.read, at, length)));
  }

  text(at: number): string {
    return this.#isDirect() ? this.#real().text(at) : textOf(bytesOf(this.#ask(kinds.text, at)));
  }

  write(at: number, bytes: Uint8Array): void {
    if (this.#program.isInTree) bytesOf(this.#ask(kinds.write, at, 0, bytes));
    else this.#real().write(at, bytes);
  }

  patch(at: number, byte: number): void {
    this.#ask(kinds.patch, at, byte);
  }

  breakAt(addresses: readonly number[]): void {
    if (addresses !== this.#breakpoints) this.#ask(kinds.breakAt, 0, 0, encode(addresses));
    this.#breakpoints = addresses;
  }

  residentMb(): number {
    return this.#program.residentMb(this.#number);
  }

  /** Its share of the pages is true only if it stems from no frozen copy, and has none. */
  proportionalMb(): number {
    const { onlyRecords, copies } = this.#program.context;
    if (!onlyRecords) this.#program.fail(new RecallFailure("a node is near its budget of memory"));
    copies.clear();
    return this.#real().proportionalMb();
  }

  #advanceReally(before: Buffer, run: () => WatchedStop): WatchedStop {
    const program = this.#program;
    program.real();
    const beganMs = performance.now();
    let stop: WatchedStop | undefined;
    this.#isAdvancing = true;
    try {
      stop = run();
    } finally {
      this.#isAdvancing = false;
      // No input can take a thread to its rest in a loop, or to the place at which an error has interrupted it.
      if (stop === undefined || stop === "loop") program.leave();
    }
    if (stop === "loop") return stop;
    const answer = answerOfRun(this.#state, stop);
    program.noteRun(this.#runOf(before, answer.a > 0), answer, performance.now() - beganMs);
    return stop;
  }

  /** A run that reads no clock is the same at any time. */
  #runOf(before: Buffer, readsClocks: boolean): Input {
    return this.#inputOf(kinds.run, 0, 0, readsClocks ? before : before.subarray(0, this.#state.length));
  }

  #ask(kind: number, a = 0, b = 0, bytes: Uint8Array = noBytes): Values {
    if (this.#isAdvancing) this.#program.leave();
    return this.#program.ask(this.#inputOf(kind, a, b, bytes));
  }

  #inputOf(kind: number, a: number, b: number, bytes: Uint8Array): Input {
    if (this.#hasEnded) throw ended;
    return { kind, thread: this.#number, a, b, bytes };
  }

  #isDirect(): boolean {
    return this.#isAdvancing || !this.#program.isInTree;
  }

  /** The guard acts only on files of a simulated disk, and so only outside the tree. */
  #real(): RealTracee {
    if (this.#hasEnded) throw ended;
    const real = this.#program.real().tracee(this.#number);
    real.guard = this.guard;
    real.onTick = this.onTick;
    return real;
  }

  #noteEnd(): void {
    if (!this.#hasEnded) this.#family.live -= 1;
    this.#hasEnded = true;
  }
}

/** @throws Refusal if the access to the memory has failed */
function bytesOf({ a, bytes }: Values): Uint8Array {
  if (a < 0) throw new Refusal(a);
  return bytes;
}
