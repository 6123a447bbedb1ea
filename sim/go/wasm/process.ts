/*
 * One Go process: a WebAssembly instance that runs in slices of virtual time. Computation costs a fixed time for each
 * switch of goroutines and each reading of a clock, so a run does not depend on the speed of the machine.
 */

import { StringDecoder } from "node:string_decoder";
import type { Random } from "../../../core/index.ts";
import { framesIn } from "../../../scenarios/history/logs/go-stacks.ts";
import type { Calls } from "../../../scenarios/run/excuses/evidence.ts";
import { statusOfCommand } from "../../../scenarios/run/exit.ts";
import { LineStreams } from "../../../scenarios/run/logs/line-streams.ts";
import { type Descriptor, Descriptors } from "../../machine/descriptors.ts";
import { errno } from "../../machine/errno.ts";
import type { MissingCall } from "../../machine/missing-call.ts";
import type { GuestProcess, Launch } from "../../machine/process.ts";
import { nsPerUs } from "../../machine/timeline.ts";
import { windowed } from "../../machine/windowed-random.ts";
import { bsdCalls } from "./bsd-calls.ts";
import { FileCalls } from "./file-calls.ts";
import type { Guest } from "./guest.ts";
import { Heap, type HeapVariables } from "./heap.ts";
import { failedCall, isTrap } from "./host-errors.ts";
import type { Image, Instance, Layout } from "./instance.ts";
import { type Invocation, invocationCalls } from "./invocation.ts";
import { mappingsOf } from "./mappings.ts";
import type { Memory } from "./memory.ts";
import { eventsOf, metered } from "./metered-calls.ts";
import { SocketCalls } from "./socket-calls.ts";
import { countedSite, SpinWatch } from "./spin-watch.ts";
import type { HostCalls, Imports } from "./wasm.ts";

export interface ProcessOptions extends Launch {
  readonly instance: Instance;
  readonly environment: readonly string[];
  /** Absent: the process initializes itself, and stops before its `main`. */
  readonly image?: Image;
  readonly heapVariables?: HeapVariables | undefined;
  /** Its build has `simheap_wasip1.go`. */
  readonly samplesHeap?: boolean;
  readonly input?: string;
  /** Only for programs with the overlay of packages. */
  readonly invocation?: Invocation;
  /** Receives the standard output. The bytes change afterwards. */
  onOutput?(bytes: Uint8Array): void;
  /**
   * The process has made a call that the host lacks, and is gone without an exit. Its run must end as unknown.
   * Absent, or without an `invocation`: the call fails with ENOSYS.
   */
  onMissingCall?(call: MissingCall): void;
  /** The process has computed for so long without waiting that it seems to spin. Absent: that is not watched. */
  onSpin?(): void;
  /** The process has ended, and its instance is free. */
  onRelease(): void;
}

const switchNs = 2 * nsPerUs;
const clockReadingNs = 100;
/** A process that computes for longer lets the other machines run. */
const sliceNs = 200 * nsPerUs;
/** One of this many switches takes a random goroutine instead of the one that Go would take. */
const shuffleEvery = 5;
/** The fields of `simControl` in `overlay/std/runtime/sim_wasip1.go`, by their offsets. */
const heapSignal = 1_000;
const control = { hasStalls: 0, yieldEvery: 4, signal: 8, printsStacks: 12 } as const;
const yieldEvery = 1_000;

/** Thrown through the instance when its process ends inside a call to the host. */
const ended = Symbol("ended");

/** Thrown through the instance, which can then print the stack of the caller. */
class Lack {
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }
}

export class WasmProcess implements GuestProcess {
  /** Undefined if the host cannot find the variables of its runtime. */
  readonly heap: Heap | undefined;
  #onHeapFrame: ((name: string, bytes: number) => void) | undefined;
  readonly #options: ProcessOptions;
  readonly #descriptors = new Descriptors();
  readonly #memory: Memory;
  #layout: Layout | undefined;
  #state: "suspended" | "running" | "ended" = "suspended";
  #isPaused = false;
  #wakeNs = Number.POSITIVE_INFINITY;
  /** The time up to which it has computed. */
  #ownNs = 0;
  #sliceEndNs = 0;
  /** The slice has ended although a goroutine can run. */
  #isBusy = false;
  readonly #spin: SpinWatch | undefined;
  readonly #lines = new LineStreams<number>(StringDecoder);
  /** Receives the output while the host asks for stacks. */
  #stackText: Buffer[] | undefined;

  constructor(options: ProcessOptions) {
    const { machine, image, instance, heapVariables } = options;
    this.#options = options;
    this.#spin = (options.onSpin ?? machine.meter) && new SpinWatch();
    this.#memory = instance.memory;
    this.#layout = image;
    this.heap = heapVariables && new Heap(instance.memory, heapVariables, () => this.#wakeAt(machine.timeline.nowNs));
    instance.connect(this.#imports(), this.#lacking);
    this.#openStreams();
    if (image !== undefined) instance.load(image);
    this.#set("yieldEvery", yieldEvery);
    machine.disk.attach();
    this.#wakeAt(machine.timeline.nowNs);
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  get isRunning(): boolean {
    return this.#state === "running";
  }

  /** Passes on what it has printed after its last line breaks. */
  flushLines(): void {
    for (const line of this.#lines.flush()) this.#options.onLine(line);
  }

  /** Undefined until the packages are initialized. */
  get layout(): Layout | undefined {
    return this.#layout;
  }

  get descriptors(): Iterable<Descriptor> {
    return this.#descriptors.all;
  }

  /** All goroutines share one thread. */
  callsOf(): Calls {
    const own = this.#descriptors.marks.agesAt(this.#options.machine.timeline.nowMs);
    return { own, family: own };
  }

  get readBytes(): number {
    return this.#descriptors.readBytes;
  }

  get sampleHeap(): GuestProcess["sampleHeap"] {
    if (!this.#options.samplesHeap) return undefined;
    return (onSample) => {
      const functions: string[] = [];
      this.#onHeapFrame = (name, bytes) => (name === "" ? onSample(functions.splice(0), bytes) : functions.push(name));
      this.signal(heapSignal);
    };
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#wakeAt(this.#options.machine.timeline.nowNs);
  }

  signal(number: number): void {
    this.#set("signal", number);
    this.#wakeAt(this.#options.machine.timeline.nowNs);
  }

  kill(isSilent: boolean): void {
    const { timeline, disk, name } = this.#options.machine;
    if (this.#state === "ended") return;
    const isOnStack = this.isRunning;
    this.#state = "ended";
    timeline.note(`end ${name}`);
    this.#descriptors.closeAll(isSilent);
    disk.detach();
    mappingsOf(disk).removeAll(this.#memory);
    if (!isOnStack) this.#options.onRelease();
  }

  stacks(): readonly string[] {
    if (this.#state === "ended") return [];
    const { timeline } = this.#options.machine;
    const { nowNs } = timeline;
    const pieces: Buffer[] = [];
    // The runtime takes random numbers for its caches while it prints. Their state lies among these variables.
    const { firstWritable = 0, controlAt = 0 } = this.#layout ?? {};
    const variables = Buffer.from(this.#memory.all.subarray(firstWritable, controlAt));
    this.#stackText = pieces;
    if (!this.isRunning) this.#set("printsStacks", 1);
    this.#options.instance.resume();
    this.#stackText = undefined;
    timeline.nowNs = nowNs;
    this.#memory.all.set(variables, firstWritable);
    return `${Buffer.concat(pieces)}`.split("\n").slice(0, -1);
  }

  #set(field: keyof typeof control, value: number): void {
    if (this.#layout !== undefined) this.#memory.set32(this.#layout.controlAt + control[field], value);
  }

  readonly #wakeAt = (timeNs: number): void => {
    const dueNs = Math.max(timeNs, this.#ownNs);
    if (dueNs >= this.#wakeNs) return;
    this.#wakeNs = dueNs;
    this.#options.machine.timeline.at(dueNs, () => {
      if (dueNs === this.#wakeNs) this.#run();
    });
  };

  #run(): void {
    const { timeline, stalls, name } = this.#options.machine;
    this.#wakeNs = Number.POSITIVE_INFINITY;
    if (this.#state === "ended" || this.#isPaused) return;
    timeline.nowNs = Math.max(timeline.nowNs, this.#ownNs);
    this.#sliceEndNs = timeline.nowNs + sliceNs;
    this.#set("hasStalls", stalls.isActive || this.#spin?.counts ? 1 : 0);
    this.#isBusy = false;
    this.#state = "running";
    try {
      this.#options.instance.resume();
    } catch (error) {
      if (error instanceof Lack) this.#endWithout(error.name);
      else if (error !== ended) throw isTrap(error) ? error : failedCall(name, error);
    }
    if (this.isRunning) this.#state = "suspended";
    else this.#options.onRelease();
    this.#ownNs = timeline.nowNs;
    this.#options.onBusy?.(this.#ownNs - (this.#sliceEndNs - sliceNs));
    this.#spin?.endSlice(this.#isBusy);
    if (this.#spin?.spins && this.#isBusy) this.#options.onSpin?.();
  }

  readonly #lacking = (name: string): number => {
    const { invocation, onMissingCall } = this.#options;
    if (invocation === undefined || onMissingCall === undefined) return errno.ENOSYS;
    throw new Lack(name);
  };

  #endWithout(name: string): void {
    const stack = framesIn(this.stacks());
    this.kill(true);
    this.#options.onMissingCall?.({ name, stack });
  }

  /** A callback of the host may have killed the process. It must make no further call. */
  #unwindIfEnded(): void {
    if (this.#state === "ended") throw ended;
  }

  /** False while the host asks for stacks. After an excess it ends the process, whose slice could take gigabytes. */
  readonly #mayCount = (): boolean => {
    if (this.#stackText !== undefined) return false;
    if (this.#options.machine.meter?.budgets.isExceeded !== true) return true;
    this.kill(true);
    throw ended;
  };

  #openStreams(): void {
    const { machine, input = "", onOutput } = this.#options;
    let unread = Buffer.from(input);
    const read = (target: Uint8Array): number => {
      const count = unread.copy(target);
      unread = unread.subarray(count);
      return count;
    };
    const write = (fd: number, bytes: Uint8Array): number => {
      if (fd === 1) onOutput?.(bytes);
      if (this.#stackText !== undefined) {
        this.#stackText.push(Buffer.from(bytes));
        return bytes.length;
      }
      this.#spin?.noteWrite();
      machine.timeline.note(`print ${machine.name}`, bytes);
      this.#log(fd, bytes);
      return bytes.length;
    };
    for (const fd of [0, 1, 2]) this.#descriptors.add({ type: "stream", read, write: (bytes) => write(fd, bytes) });
    this.#descriptors.add({ type: "file", node: machine.disk.tree.root, isAppending: false, position: 0 });
  }

  #log(fd: number, bytes: Uint8Array): void {
    const lines = this.#lines.add(fd, bytes);
    for (const line of this.#options.machine.meter?.noteOutput(bytes.length, lines) ?? lines)
      this.#options.onLine(line);
    this.#unwindIfEnded();
  }

  #imports(): Imports {
    const { machine, random, onEffect, invocation, isLogFile } = this.#options;
    const guest: Guest = {
      machine,
      descriptors: this.#descriptors,
      memory: this.#memory,
      lack: this.#lacking,
      beforeEffect: () => {
        onEffect?.();
        this.#unwindIfEnded();
      },
      onFileWrite: (fd, path, bytes) => {
        if (fd === 2 || isLogFile?.(path)) this.#log(fd, bytes);
      },
      wakeAt: this.#wakeAt,
    };
    const [files, sockets] = [new FileCalls(guest, random.fork("devices")), new SocketCalls(guest)];
    const invoked = invocation && { ...invocationCalls(invocation, guest), ...bsdCalls(guest) };
    const streamOf = (name: string): Random => windowed(random.fork(name), machine);
    const counted = (calls: HostCalls): HostCalls =>
      machine.meter ? metered(calls, machine.meter, machine.timeline, this.#mayCount) : calls;
    return {
      sim: { ...this.#schedulingCalls(streamOf("switches")), ...counted({ ...files.sim, ...sockets.sim, ...invoked }) },
      wasi_snapshot_preview1: {
        ...this.#systemCalls(streamOf("bytes")),
        ...counted({ ...files.wasi, ...sockets.wasi }),
      },
    };
  }

  #systemCalls(random: Random): HostCalls {
    const { machine, environment, onExit, invocation } = this.#options;
    const sizesOf = (texts: readonly string[]) => (countAt: number, sizeAt: number) =>
      this.#memory.set32(countAt, texts.length) ||
      this.#memory.set32(sizeAt, Buffer.byteLength(`${texts.join("\0")}\0`));
    const copyOf = (texts: readonly string[]) => (pointersAt: number, firstAt: number) => {
      let at = firstAt;
      for (const [position, text] of texts.entries()) {
        this.#memory.set32(pointersAt + 4 * position, at);
        at += this.#memory.all.write(`${text}\0`, at);
      }
    };
    return {
      args_sizes_get: sizesOf(["program"]),
      args_get: copyOf(["program"]),
      environ_sizes_get: sizesOf(environment),
      environ_get: copyOf(environment),
      clock_time_get: (_clock: number, _precision: bigint, at: number) =>
        this.#memory.set64(at, BigInt(machine.clock.wallUs) * BigInt(nsPerUs)),
      random_get: (at: number, length: number) => {
        const bytes = this.#memory.bytes(at, length);
        for (let position = 0; position < length; position++) bytes[position] = random.below(256);
      },
      sched_yield: () => 0,
      // The runtime calls it only to sleep during a panic.
      poll_oneoff: () => 0,
      proc_exit: (code: number) => {
        this.flushLines();
        this.#unwindIfEnded();
        this.kill(false);
        onExit({ code, status: statusOfCommand(code), program: invocation?.words[0] });
        throw ended;
      },
    };
  }

  /** See `overlay/std/runtime`. */
  #schedulingCalls(random: Random): HostCalls {
    const { timeline, clock, stalls, meter } = this.#options.machine;
    return {
      initialized: (controlAt: number, heapEndAt: number, firstWritable: number) => {
        this.#layout = { controlAt, heapEndAt, firstWritable };
      },
      monotonic_ns: () => {
        timeline.nowNs += clockReadingNs;
        if (this.#mayCount()) meter?.noteWork(eventsOf.clockReading);
        return clock.monotonicNs;
      },
      wall_us: () => clock.wallUs,
      wall_ns: () => clock.wallNs,
      missing: (nameAt: number, nameLength: number) => this.#lacking(this.#memory.text(nameAt, nameLength)),
      assertion: (at: number, length: number) => {
        timeline.note("assertion", this.#memory.bytes(at, length));
        this.#options.onAssertion?.(length === 0 ? undefined : JSON.parse(this.#memory.text(at, length)));
        this.#unwindIfEnded();
      },
      heap_frame: (at: number, length: number, bytes: number) =>
        this.#onHeapFrame?.(this.#memory.text(at, length), bytes),
      switch: (queued: number) => {
        timeline.nowNs += switchNs;
        if (this.#mayCount()) meter?.noteCall("a switch of goroutines", eventsOf.switch);
        if (timeline.nowNs < this.#sliceEndNs) {
          return queued > 0 && random.below(shuffleEvery) === 0 ? 1 + random.below(queued) : 0;
        }
        this.#isBusy = true;
        this.#wakeAt(timeline.nowNs);
        return -1;
      },
      site: (nameAt: number, nameLength: number, goroutineAt: number, goroutineLength: number) =>
        stalls.siteOf(this.#memory.text(nameAt, nameLength), this.#memory.text(goroutineAt, goroutineLength)) ||
        (this.#options.onSpin === undefined ? 0 : countedSite),
      stall: (site: number) => {
        const steps = this.#spin?.noteStep() ?? 0;
        if (steps > 0) meter?.noteCall("a lock or a select", steps * eventsOf.lockOrSelect);
        const durationNs = stalls.passRules(site, timeline.nowNs) || stalls.pass(site, timeline.nowNs);
        this.#unwindIfEnded();
        return durationNs;
      },
      frame: (nameAt: number, nameLength: number, fileAt: number, fileLength: number, line: number) => {
        const [name, file] = [this.#memory.text(nameAt, nameLength), this.#memory.text(fileAt, fileLength)];
        stalls.addFrame({ function: name, file, line });
        this.#unwindIfEnded();
      },
    };
  }
}
