/*
 * The real threads of one address space. They take inputs in the form of the tree, and can be copied with fork(2).
 */
import { readFileSync } from "node:fs";
import { assert } from "../../../core/index.ts";
import { cText, noBytes } from "../bytes.ts";
import { Obstacle, Refusal } from "../ptrace/errors.ts";
import { must, supervisor } from "../ptrace/supervisor.ts";
import { alarmMs, noBreakpoints, RealTracee } from "../ptrace/tracee.ts";
import { answerOfRun, answerWith, kinds, type RealCall, stateOf, textOf } from "./inputs.ts";
import type { Input, Values } from "./tree.ts";

interface RealThread {
  readonly tracee: RealTracee;
  /** The number of the first thread of its process. Only a child of vfork(2) has another one than 0. */
  readonly leader: number;
  breakpoints: readonly number[];
}

/** MADV_DONTFORK and MADV_WIPEONFORK, with their flags in /proc/PID/smaps. V8 gives the first to its whole heap. */
const forkAdvice = [
  { flag: " dc", set: 10, unset: 11 },
  { flag: " wf", set: 18, unset: 19 },
] as const;

type AdvisedRange = (typeof forkAdvice)[number] & { readonly at: number; readonly sizeBytes: number };

/** A process that never runs, and all that a fork does not copy. */
export interface FrozenCopy {
  readonly tracee: RealTracee;
  readonly threads: readonly ({ readonly extended: Buffer; readonly breakpoints: readonly number[] } | undefined)[];
  readonly advised: readonly AdvisedRange[];
}

/** The kernel gives up on a thread that computes for half as long, so no recorded run has taken this time. */
const runMsMax = 20_000;
const done = answerWith();

/** It begins without threads. Its owner must call `end`. */
export class RealProgram {
  /** By their numbers. An ended thread leaves a gap. */
  #threads: (RealThread | undefined)[] = [];
  #hasForkAdvice = false;

  /** A fork cannot copy two processes that share their memory. */
  get canFreeze(): boolean {
    return this.#threads[0] !== undefined && this.#threads.every((it) => it === undefined || it.leader === 0);
  }

  tracee(thread: number): RealTracee {
    return this.#thread(thread).tracee;
  }

  /** The bytes of the answer are valid until the next input. */
  perform(input: Input): Values {
    try {
      if (input.kind !== kinds.launch) return this.#answer(input) ?? this.#change(input) ?? done;
      return answerWith(stateOf(this.#add(RealTracee.launch()).tracee));
    } catch (error) {
      if (error instanceof Refusal) return answerWith(noBytes, error.result);
      throw error;
    }
  }

  /** The guest's own fork(2). */
  fork(thread: number): RealProgram {
    const child = new RealProgram();
    child.#add(this.tracee(thread).clone("copy"));
    child.#hasForkAdvice = this.#hasForkAdvice;
    return child;
  }

  freeze(): FrozenCopy {
    const first = this.tracee(0);
    const threads = this.#threads.map((it) => it && { extended: it.tracee.extended, breakpoints: it.breakpoints });
    const advised = this.#hasForkAdvice ? advisedRangesOf(first) : [];
    advise(first, advised, "unset");
    const tracee = first.clone("copy");
    advise(first, advised, "set");
    return { tracee, threads, advised };
  }

  /** Takes the place of the launch and of all inputs before that copy. Each run brings its general registers along. */
  thaw({ tracee, threads, advised }: FrozenCopy): void {
    supervisor().moveToCore(tracee.realId, supervisor().core());
    for (const [number, state] of threads.entries()) {
      if (state === undefined) {
        this.#threads.push(undefined);
        continue;
      }
      const thread = this.#add(number === 0 ? tracee.clone("copy") : this.tracee(0).clone("thread"));
      if (number > 0) thread.tracee.extended = state.extended;
      setBreakpoints(thread, state.breakpoints);
    }
    advise(this.tracee(0), advised, "set");
    this.#hasForkAdvice = advised.length > 0;
  }

  moveToCore(core: number): void {
    for (const thread of this.#threads) if (thread !== undefined) supervisor().moveToCore(thread.tracee.realId, core);
  }

  /** It can be launched or thawed again. */
  end(): void {
    for (const thread of this.#threads) if (thread !== undefined) this.#kill(thread.leader);
    this.#threads = [];
  }

  /** Returns undefined for an input without an answer. */
  #answer({ kind, thread, a, b, bytes }: Input): Values | undefined {
    const tracee = this.tracee(thread);
    switch (kind) {
      case kinds.run:
        return run(tracee, bytes);
      case kinds.call:
        return answerWith(noBytes, this.#call(thread, JSON.parse(textOf(bytes))));
      case kinds.read:
        return answerWith(tracee.read(a, b));
      case kinds.text:
        return answerWith(Buffer.from(tracee.text(a)));
      case kinds.extended:
        return answerWith(tracee.extended);
      case kinds.maps:
        return answerWith(Buffer.from(tracee.maps));
      default:
        return undefined;
    }
  }

  #change({ kind, thread: number, a, b, bytes }: Input): undefined {
    const thread = this.#thread(number);
    const { tracee, leader } = thread;
    if (kind === kinds.write) tracee.write(a, bytes);
    else if (kind === kinds.patch) tracee.patch(a, b);
    else if (kind === kinds.setExtended) tracee.extended = Buffer.from(bytes);
    else if (kind === kinds.breakAt) setBreakpoints(thread, JSON.parse(textOf(bytes)));
    else if (kind === kinds.kill) this.#kill(leader);
    else if (kind === kinds.fork) this.#becomeChildOf(number);
    else {
      assert(kind === kinds.clone, "each input has a known kind", kind);
      this.#add(tracee.clone(a ? "sharesMemory" : "thread"), a ? this.#threads.length : leader);
    }
  }

  #call(thread: number, { name, values, file }: RealCall): number {
    const tracee = this.tracee(thread);
    if (file !== undefined) tracee.share(cText(file.path));
    if (name === "madvise" && forkAdvice.some(({ set }) => set === values[2])) this.#hasForkAdvice = true;
    const result = tracee.call(name, ...values);
    if (name === "exit") this.#threads[thread] = undefined;
    return result;
  }

  #becomeChildOf(thread: number): void {
    const child = this.fork(thread);
    this.end();
    this.#threads = child.#threads;
  }

  #kill(leader: number): void {
    const tracees = this.#threads.flatMap((it) => (it?.leader === leader ? it.tracee : []));
    tracees[0]?.kill(tracees);
    for (const [number, it] of this.#threads.entries()) if (it?.leader === leader) this.#threads[number] = undefined;
  }

  #add(tracee: RealTracee, leader = 0): RealThread {
    const thread = { tracee, leader, breakpoints: noBreakpoints };
    this.#threads.push(thread);
    return thread;
  }

  #thread(number: number): RealThread {
    const thread = this.#threads[number];
    assert(thread !== undefined, "only a live thread gets an input", number);
    return thread;
  }
}

function run(tracee: RealTracee, bytes: Uint8Array): Values {
  const state = stateOf(tracee);
  const { length } = state;
  state.set(bytes.subarray(0, length));
  supervisor().clockBytes.set(bytes.subarray(length));
  supervisor().setReadings(0, 0);
  for (let spentMs = 0; spentMs < runMsMax; spentMs += alarmMs) {
    const stop = tracee.run();
    if (stop !== "alarm" && stop !== "step") return answerOfRun(state, stop);
  }
  throw new Obstacle("does not reach a call that it has made after the same inputs");
}

function setBreakpoints(thread: RealThread, addresses: readonly number[]): void {
  thread.breakpoints = addresses;
  thread.tracee.breakAt(addresses);
}

/** Only Linux knows them, because the supervisor does not see munmap(2). */
function advisedRangesOf({ realId }: RealTracee): AdvisedRange[] {
  const mappings = readFileSync(`/proc/${realId}/smaps`, "latin1").matchAll(/^(\w+)-(\w+) [\s\S]*?^VmFlags:(.*)/gm);
  return [...mappings].flatMap(([, from, to, flags]) => {
    const [at, end] = [Number(`0x${from}`), Number(`0x${to}`)];
    return forkAdvice.filter(({ flag }) => flags?.includes(flag)).map((it) => ({ ...it, at, sizeBytes: end - at }));
  });
}

function advise(tracee: RealTracee, ranges: readonly AdvisedRange[], how: "set" | "unset"): void {
  for (const range of ranges) must(tracee.call("madvise", range.at, range.sizeBytes, range[how]), "madvise");
}
