/*
 * A WebAssembly instance that runs one process after the other. A new instance costs far more than resetting the memory
 * of a used one.
 *
 * Layout: constants, variables and the heap up to 512 MiB, then the mappings of files. Untouched pages cost nothing.
 */
import { errno } from "../../machine/errno.ts";
import { lackOfMemory } from "./host-errors.ts";
import { Memory } from "./memory.ts";
import { type HostCalls, type Imports, type WasmModule, wasm } from "./wasm.ts";

/** `simHeapLimit` in `overlay/std/runtime/sim_wasip1.go`. */
export const heapBytesMax = 512 << 20;
/** etcd maps 10 GB and Badger 2 GB, but WebAssembly has 4 GB. A longer mapping is cut off at this size. */
export const mappingBytes = 256 << 20;
/** For all mappings of a process. */
export const mappedBytesMax = 6 * mappingBytes;
export const memoryBytes = heapBytesMax + mappedBytesMax;

/** Addresses that the runtime reports when its packages are initialized. */
export interface Layout {
  readonly controlAt: number;
  /** The variable with the end of the heap. The memory after that end holds zeros. */
  readonly heapEndAt: number;
  readonly firstWritable: number;
}

/** The variables and the heap of a process whose packages are initialized, just before its `main`. */
export interface Image extends Layout {
  readonly bytes: Uint8Array;
}

type HostCall = (...args: readonly unknown[]) => unknown;

export class Instance {
  readonly memory: Memory;
  /** Runs the process until it returns to the host. */
  readonly resume: () => void;
  #usedBytes = 0;
  readonly #imports: readonly { readonly module: string; readonly name: string; call: HostCall }[];

  /** @throws HostError */
  constructor(module: WasmModule) {
    this.#imports = wasm.Module.imports(module).map((each) => ({ ...each, call: () => errno.ENOSYS }));
    const forwarders: Record<string, Record<string, HostCall>> = {};
    for (const each of this.#imports) {
      forwarders[each.module] = { ...forwarders[each.module], [each.name]: (...args) => each.call(...args) };
    }
    const { exports } = instanceOf(module, forwarders);
    this.memory = new Memory(exports.memory.buffer);
    this.resume = exports._start;
  }

  /** Directs its calls to another process. `lacking` answers those that the process does not have. */
  connect(imports: Imports, lacking: (name: string) => number): void {
    for (const each of this.#imports) {
      const calls: HostCalls = imports[each.module] ?? {};
      each.call = (calls[each.name] as HostCall | undefined) ?? (() => lacking(each.name));
    }
  }

  save(layout: Layout): Image {
    const bytes = Uint8Array.from(this.memory.all.subarray(layout.firstWritable, this.#heapEnd(layout)));
    return { ...layout, bytes };
  }

  /** Returns the largest heap size that any call of this method has seen. */
  usedBytes(layout: Layout): number {
    this.#usedBytes = Math.max(this.#usedBytes, this.#heapEnd(layout));
    return this.#usedBytes;
  }

  /** The previous process must have cleared its mappings. */
  load(image: Image): void {
    const end = image.firstWritable + image.bytes.length;
    this.memory.all.fill(0, end, Math.max(end, this.#heapEnd(image)));
    this.memory.all.set(image.bytes, image.firstWritable);
  }

  #heapEnd({ heapEndAt }: Layout): number {
    return this.memory.all.readUInt32LE(heapEndAt);
  }
}

function instanceOf(module: WasmModule, imports: Imports): InstanceType<typeof wasm.Instance> {
  try {
    return new wasm.Instance(module, imports);
  } catch (error) {
    // Jest gives each test file its own classes of errors.
    throw (error as Error).name === "RangeError" ? lackOfMemory(error) : error;
  }
}
