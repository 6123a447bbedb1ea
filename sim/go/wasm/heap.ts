/*
 * Reads the size of a Go process's heap, and starts its garbage collector. On Linux, the thread sysmon wakes the
 * goroutine `forcegchelper` every two minutes (`runtime/proc.go`). wasm has no such thread, so the host does the same.
 *
 * A module names its functions, but not its variables. Their addresses are constants in the functions that use them.
 * The order of those constants and all offsets are those of the pinned release of Go.
 */
import type { GuestHeap } from "../../machine/process.ts";
import type { Memory } from "./memory.ts";

/** The addresses of the runtime's variables. */
export interface HeapVariables {
  readonly gcController: number;
  /** `memstats.last_gc_nanotime` */
  readonly lastGc: number;
  readonly forcegcperiod: number;
  readonly forcegc: number;
  /** `sched.runq` */
  readonly runq: number;
}

const offsets = {
  gcController: { heapLive: 104, heapMarked: 152 },
  forcegc: { g: 8, idle: 16 },
  runq: { head: 0, tail: 8, size: 16 },
  g: { atomicstatus: 144, schedlink: 160 },
} as const;
const status = { runnable: 1, waiting: 4 } as const;
/** The helper does nothing if the time of the last collection is 0. The end of a collection replaces this value. */
const longAgoNs = 1;

export class Heap implements GuestHeap {
  readonly #memory: Memory;
  readonly #at: HeapVariables;
  readonly #wake: () => void;

  constructor(memory: Memory, variables: HeapVariables, wake: () => void) {
    this.#memory = memory;
    this.#at = variables;
    this.#wake = wake;
  }

  get allocatedBytes(): number {
    return this.#get(this.#at.gcController + offsets.gcController.heapLive);
  }

  /** No collection ends with GOGC=off. */
  get liveBytes(): number | undefined {
    const { lastGc, gcController } = this.#at;
    return this.#get(lastGc) > longAgoNs ? this.#get(gcController + offsets.gcController.heapMarked) : undefined;
  }

  collect(): void {
    const [memory, { lastGc, forcegcperiod, forcegc, runq }] = [this.#memory, this.#at];
    const helper = this.#get(forcegc + offsets.forcegc.g);
    memory.set64(lastGc, longAgoNs);
    memory.set64(forcegcperiod, 0);
    const isParked =
      memory.all[forcegc + offsets.forcegc.idle] === 1 &&
      memory.all[helper + offsets.g.atomicstatus] === status.waiting;
    if (!isParked || this.#get(runq + offsets.runq.head) !== 0) return;
    memory.all[forcegc + offsets.forcegc.idle] = 0;
    memory.set32(helper + offsets.g.atomicstatus, status.runnable);
    memory.set64(helper + offsets.g.schedlink, 0);
    memory.set64(runq + offsets.runq.head, helper);
    memory.set64(runq + offsets.runq.tail, helper);
    memory.set32(runq + offsets.runq.size, 1);
    this.#wake();
  }

  #get(at: number): number {
    return Number(this.#memory.all.readBigUInt64LE(at));
  }
}

/** Returns undefined if the module has no names, as after `-ldflags=-s`, or if its runtime has another form. */
export function heapVariablesOf(module: Uint8Array): HeapVariables | undefined {
  const [test = [], helper = [], dequeue = []] = codeOf(Buffer.from(module.buffer, module.byteOffset, module.length), [
    "runtime.gcTrigger.test",
    "runtime.forcegchelper",
    "runtime.globrunqgetbatch",
  ]).map(addressesIn);
  const [gcController = 0, lastGc = 0, forcegcperiod = 0, , heapLive] = test.slice(4);
  const [forcegc = 0, idle] = helper.slice(3);
  const [size, , runq = 0] = dequeue;
  const fits =
    heapLive === gcController + offsets.gcController.heapLive &&
    idle === forcegc + offsets.forcegc.idle &&
    size === runq + offsets.runq.size;
  return fits ? { gcController, lastGc, forcegcperiod, forcegc, runq } : undefined;
}

/** The positive operands of `i64.const` with three or four bytes. Return addresses have five. */
const addressesIn = (code: string): number[] =>
  [...code.matchAll(/\x42([\x80-\xff]{2,3}[^\x40-\xff])/g)].map(([, digits = ""]) =>
    Buffer.from(digits, "latin1").reduceRight((value, digit) => value * 0x80 + (digit & 0x7f), 0),
  );

/** The bodies of those functions, in Latin-1. Go names all functions, in the order of their bodies. */
function codeOf(module: Buffer, names: readonly string[]): string[] {
  const [headerBytes, customSection, codeSection] = [8, 0, 10];
  let at = headerBytes;
  const number = (): number => {
    const digit = module[at++] ?? 0;
    return digit < 0x80 ? digit : digit - 0x80 + 0x80 * number();
  };
  const text = (): string => {
    const length = number();
    at += length;
    return module.toString("latin1", at - length, at);
  };
  const skip = (): void => {
    at = number() + at;
  };
  const bodiesAt: number[] = [];
  const found = new Map<string, number | undefined>();
  while (at < module.length) {
    const [section, end] = [number(), number() + at];
    if (section === codeSection) for (number(); at < end; skip()) bodiesAt.push(at);
    if (section === customSection && text() === "name") {
      const [_subsection, _size, count] = [number(), number(), number()];
      for (let position = 0; position < count && found.size < names.length; position++) {
        const [_index, name] = [number(), text()];
        if (names.includes(name)) found.set(name, bodiesAt[position]);
      }
    }
    at = end;
  }
  return names.map((name) => {
    at = found.get(name) ?? module.length;
    return text();
  });
}
