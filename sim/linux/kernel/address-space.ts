/*
 * The memory of a native process. The supervisor chooses the address of each mapping, so that it is the same in each run.
 * Source: mmap(2) and mremap(2).
 */
import { cText, roundUp } from "../bytes.ts";
import type { MappedSource, NamedFile } from "../files/entry.ts";
import { processor } from "../processor/current.ts";
import { addresses } from "../ptrace/addresses.ts";
import { workingDirectory } from "../ptrace/call-numbers.ts";
import { E } from "../ptrace/errors.ts";
import { must } from "../ptrace/supervisor.ts";
import { noBreakpoints, type Tracee } from "../ptrace/tracee.ts";
import { ClockPace } from "./clock-pace.ts";
import { protection, StoreTraps } from "./store-traps.ts";

export { protection };
/** The flags of mmap(2). */
export const mapFlags = {
  ...{ shared: 1, private: 2, fixed: 0x10, anonymous: 0x20, low: processor.layouts.lowMappingFlag },
  ...{ noReserve: 0x4000, hugePages: 0x4_0000, noReplace: 0x10_0000 },
};
const remapFlags = { mayMove: 1, fixed: 2 } as const;
const passedFlags = mapFlags.shared | mapFlags.private | mapFlags.fixed | mapFlags.anonymous | mapFlags.noReplace;
/** The flags for plain memory. */
export const privateMemory = mapFlags.private | mapFlags.anonymous;
const heapBytesMax = 2 ** 36;

/** The arguments of mmap(2). */
export interface MapRequest {
  readonly at: number;
  readonly sizeBytes: number;
  readonly protection: number;
  readonly flags: number;
  readonly source?: MappedSource | undefined;
  readonly file?: NamedFile | undefined;
  readonly offset?: number;
}

/** Memory that other processes may map too. */
interface SharedRegion {
  readonly at: number;
  readonly sizeBytes: number;
  readonly identity: string;
  readonly offset: number;
  readonly file: NamedFile | undefined;
}

/** Each method makes its real calls in the given thread, and returns an address or a negative error number. */
export class AddressSpace {
  /** The id of the process that has created it. */
  readonly id: number;
  /** A fork has made it. */
  readonly isCopy: boolean;
  /** The instructions at which each of its threads must stop. */
  breakpoints = noBreakpoints;
  /** See `giveLateRandom`. */
  lateRandom: { readonly at: number; readonly bytes: Buffer } | undefined;
  readonly traps: StoreTraps;
  readonly pace: ClockPace;
  /** No address is used twice, so the supervisor need not see munmap(2). */
  #lowest = addresses.mappingsBelow;
  #heapEnd = addresses.heapAt;
  #shared: readonly SharedRegion[] = [];
  /** The only real descriptor. A loader maps each file several times. */
  #opened: { readonly key: string; readonly descriptor: number } | undefined;

  /** @param original the space that a fork has copied */
  constructor(id: number, original?: AddressSpace) {
    this.id = id;
    this.isCopy = original !== undefined;
    this.traps = new StoreTraps(original?.traps);
    this.pace = original?.pace ?? new ClockPace();
    if (original === undefined) return;
    this.breakpoints = original.breakpoints;
    this.#lowest = original.#lowest;
    this.#heapEnd = original.#heapEnd;
    this.#shared = original.#shared;
    this.#opened = original.#opened;
  }

  sharedAt(at: number): SharedRegion | undefined {
    return this.#shared.findLast((region) => at >= region.at && at < region.at + region.sizeBytes);
  }

  /** Whether it has ever mapped that file to share it. */
  shares(file: NamedFile): boolean {
    return this.#shared.some((region) => region.file === file);
  }

  /** Equal for all addresses of all processes that show the same word. */
  keyOf(at: number): string {
    const region = this.sharedAt(at);
    return region === undefined ? `${this.id} ${at}` : `${region.identity} ${region.offset + at - region.at}`;
  }

  map(tracee: Tracee, request: MapRequest): number {
    const { at: hint, sizeBytes, flags, source, file, offset = 0 } = request;
    const isShared = (flags & mapFlags.shared) !== 0;
    const descriptor = source === undefined ? -1 : this.#open(tracee, source, isShared && file?.isWritable === true);
    const mapAt = (at: number, placement: number): number =>
      tracee.call(
        "mmap",
        at,
        sizeBytes,
        request.protection,
        (flags & passedFlags) | mapFlags.noReserve | placement,
        descriptor,
        offset,
      );
    let result = E.EXIST;
    if (flags & (mapFlags.fixed | mapFlags.noReplace)) result = mapAt(hint, 0);
    else {
      if (hint >= 2 ** 16 && hint + sizeBytes <= addresses.randomFrom)
        result = mapAt(roundUp(hint), mapFlags.noReplace);
      if (result === E.EXIST) result = this.#place(sizeBytes, (at) => mapAt(at, mapFlags.noReplace));
    }
    if (result < 0) return result;
    const end = result + roundUp(sizeBytes);
    this.traps.noteMapping(tracee, { at: result, end, offset, protection: request.protection, pages: source?.pages });
    if (source !== undefined && !isShared && request.protection & protection.execute) {
      const code = { path: source.path, offset, at: result, sizeBytes };
      const added = processor.instructions.randomTraps?.place(code, (at, byte) => tracee.patch(at, byte)) ?? [];
      if (added.length > 0) this.breakpoints = [...new Set([...this.breakpoints, ...added])];
    }
    if (source?.name !== undefined && request.protection & protection.execute)
      namesOfCode.set(source.path, source.name);
    const identity = source?.identity ?? `memory ${this.id} ${result}`;
    this.#note({ at: result, sizeBytes, identity, offset, file }, isShared);
    return result;
  }

  remap(
    tracee: Tracee,
    at: number,
    [oldBytes, sizeBytes]: readonly [number, number],
    flags: number,
    wanted: number,
  ): number {
    const region = this.sharedAt(at);
    const moves = flags === remapFlags.mayMove && roundUp(sizeBytes) > roundUp(oldBytes);
    const to = moves
      ? this.map(tracee, { at: 0, sizeBytes, protection: protection.none, flags: privateMemory })
      : wanted;
    if (moves && to < 0) return to;
    const isPlaced = moves || flags & remapFlags.fixed;
    const result = this.traps.remap(tracee, at, [oldBytes, sizeBytes], () =>
      tracee.call("mremap", at, oldBytes, sizeBytes, isPlaced ? flags | remapFlags.fixed : 0, to),
    );
    if (result >= 0 && region)
      this.#note({ ...region, at: result, sizeBytes, offset: region.offset + at - region.at }, true);
    return result;
  }

  /** brk(2). */
  setHeapEnd(tracee: Tracee, end: number): number {
    if (end < addresses.heapAt || end > addresses.heapAt + heapBytesMax) return this.#heapEnd;
    const [from, to] = [roundUp(this.#heapEnd), roundUp(end)];
    const request = {
      at: Math.min(from, to),
      sizeBytes: Math.abs(to - from),
      flags: privateMemory | mapFlags.fixed,
      protection: to > from ? protection.read | protection.write : protection.none,
    };
    if (from === to || this.map(tracee, request) >= 0) this.#heapEnd = end;
    return this.#heapEnd;
  }

  /** Downwards, as Linux does it. */
  #place(sizeBytes: number, mapAt: (at: number) => number): number {
    for (let at = this.#lowest - roundUp(sizeBytes); at > 2 ** 40; at -= Math.max(roundUp(sizeBytes), 2 ** 26)) {
      const result = mapAt(at);
      if (result >= 0) this.#lowest = at;
      if (result !== E.EXIST) return result;
    }
    return E.NOMEM;
  }

  #note(region: SharedRegion, isShared: boolean): void {
    const isCovered = ({ at, sizeBytes }: SharedRegion): boolean =>
      at >= region.at && at + sizeBytes <= region.at + roundUp(region.sizeBytes);
    if (isShared || this.#shared.some(isCovered)) {
      this.#shared = [...this.#shared.filter((each) => !isCovered(each)), ...(isShared ? [region] : [])];
    }
  }

  #open(tracee: Tracee, { path, identity }: MappedSource, isWritable: boolean): number {
    const key = `${isWritable} ${path} ${identity}`;
    if (this.#opened?.key === key) return this.#opened.descriptor;
    if (this.#opened !== undefined) tracee.call("close", this.#opened.descriptor);
    const descriptor = must(
      tracee.call("openat", workingDirectory, tracee.share(cText(path)), isWritable ? 2 : 0),
      `opening ${path}`,
    );
    this.#opened = { key, descriptor };
    return descriptor;
  }
}

/** The names of mapped libraries by their real paths. The cache of images gives its files only numbers. */
export const namesOfCode = new Map<string, string>();
