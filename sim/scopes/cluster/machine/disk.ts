/*
 * A model of a member's log disk: named segments of bytes, of which only the synced operations are durable. Killing the
 * process loses nothing, because the page cache survives. A power loss keeps the synced operations and a part of
 * those after them (torn-writes.ts). host-disk.ts decides when syncs finish.
 */
import { InvariantViolation, type LogOperation, type Random, unreachable } from "../../../../core/index.ts";
import { joined } from "../../../../core/wire/http2/buffers.ts";
import { survivingOperations } from "./torn-writes.ts";

/** A segment as recovery reads it. */
export interface SegmentContent {
  readonly name: string;
  readonly bytes: Uint8Array;
}

interface Segment {
  chunks: Uint8Array[];
  sizeBytes: number;
}

export class SimDisk {
  /** Synced content. Chunks are shared with the member and with copies, and never change. */
  #durable = new Map<string, Segment>();
  /** Operations that were carried out but not synced, oldest first. */
  #unsynced: LogOperation[] = [];
  /** Size of each segment including the unsynced operations. The next operation must agree with it. */
  #sizes = new Map<string, number>();

  /** Number of operations that a power loss can still undo. */
  get unsyncedOperations(): number {
    return this.#unsynced.length;
  }

  /**
   * @throws InvariantViolation when the operation contradicts the disk, which means that the member's own bookkeeping
   * is wrong
   */
  carryOut(operation: LogOperation): void {
    const size = this.#sizes.get(operation.segment);
    switch (operation.type) {
      case "create":
        if (size !== undefined) fail("a segment is created once", operation.segment);
        this.#sizes.set(operation.segment, 0);
        break;
      case "append":
        if (size === undefined || size !== operation.offset) {
          fail("an append begins at the end of its segment", `${operation.segment}+${operation.offset}, not ${size}`);
        }
        this.#sizes.set(operation.segment, size + operation.bytes.length);
        break;
      case "truncate":
        if (size === undefined || operation.sizeBytes > size) {
          fail("a cut does not make a segment longer", `${operation.segment} to ${operation.sizeBytes}, not ${size}`);
        }
        this.#sizes.set(operation.segment, operation.sizeBytes);
        break;
      case "remove":
        if (size === undefined) fail("only a segment that exists is removed", operation.segment);
        this.#sizes.delete(operation.segment);
        break;
      case "setAside":
        // The simulator does not keep the copy.
        if (size === undefined) fail("only a segment that exists is set aside", operation.segment);
        break;
      default:
        unreachable(operation);
    }
    this.#unsynced.push(operation);
  }

  /** Marks the oldest unsynced operations as durable. */
  synced(operations: number): void {
    for (let position = 0; position < operations; position++) {
      applyTo(this.#durable, this.#unsynced[position] as LogOperation);
    }
    if (operations === this.#unsynced.length) this.#unsynced = [];
    else this.#unsynced.splice(0, operations);
  }

  /** @returns the number of unsynced operations that were lost or torn */
  losePower(random: Random): number {
    const lost = new Set(this.#unsynced);
    for (const operation of survivingOperations(this.#unsynced, random)) {
      applyTo(this.#durable, operation);
      lost.delete(operation);
    }
    this.#unsynced = [];
    this.#recount();
    return lost.size;
  }

  /** Opens the disk for a new process. It syncs first, so that nothing the process reads can be lost later. */
  open(): readonly SegmentContent[] {
    this.synced(this.#unsynced.length);
    return this.read();
  }

  /** Everything on the disk, synced or not, by name. */
  read(): readonly SegmentContent[] {
    const segments = copyOf(this.#durable);
    for (const operation of this.#unsynced) applyTo(segments, operation);
    const names = [...segments.keys()].sort(compareNames);
    return names.map((name) => ({ name, bytes: join(segments.get(name) as Segment) }));
  }

  get segmentNames(): readonly string[] {
    return [...this.#sizes.keys()];
  }

  /** Bytes of that segment; 0 when there is none. */
  sizeOf(segment: string): number {
    return this.#sizes.get(segment) ?? 0;
  }

  /** Flips a random bit on the disk. @returns its place; undefined when the disk is empty */
  damage(random: Random): string | undefined {
    this.synced(this.#unsynced.length);
    const names = [...this.#durable.keys()].sort(compareNames);
    let total = 0;
    for (const name of names) total += (this.#durable.get(name) as Segment).sizeBytes;
    if (total === 0) return undefined;
    let offset = random.below(total);
    const bit = random.below(8);
    for (const name of names) {
      const segment = this.#durable.get(name) as Segment;
      if (offset >= segment.sizeBytes) {
        offset -= segment.sizeBytes;
        continue;
      }
      // The pieces are shared with copies and with the member that wrote them.
      const bytes = join(segment);
      bytes[offset] = (bytes[offset] as number) ^ (1 << bit);
      segment.chunks = [bytes];
      return `${name}+${offset}`;
    }
    return undefined;
  }

  /** A second disk with the same content, all of it durable. @param unsynced number of unsynced operations to include */
  copy(unsynced = this.#unsynced.length): SimDisk {
    const disk = new SimDisk();
    disk.#durable = copyOf(this.#durable);
    for (const operation of this.#unsynced.slice(0, unsynced)) applyTo(disk.#durable, operation);
    disk.#recount();
    return disk;
  }

  #recount(): void {
    this.#sizes = new Map();
    for (const [name, segment] of this.#durable) this.#sizes.set(name, segment.sizeBytes);
  }
}

function fail(text: string, detail: string): never {
  throw new InvariantViolation(`log disk: ${text}`, ` (${detail})`);
}

const compareNames = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

function applyTo(segments: Map<string, Segment>, operation: LogOperation): void {
  switch (operation.type) {
    case "create":
      segments.set(operation.segment, { chunks: [], sizeBytes: 0 });
      return;
    case "append": {
      const segment = segments.get(operation.segment);
      if (segment === undefined || operation.bytes.length === 0) return;
      segment.chunks.push(operation.bytes);
      segment.sizeBytes += operation.bytes.length;
      return;
    }
    case "truncate": {
      const segment = segments.get(operation.segment);
      if (segment !== undefined) cut(segment, operation.sizeBytes);
      return;
    }
    case "remove":
      segments.delete(operation.segment);
      return;
    case "setAside":
      return;
    default:
      unreachable(operation);
  }
}

function cut(segment: Segment, sizeBytes: number): void {
  while (segment.sizeBytes > sizeBytes) {
    const last = segment.chunks.pop() as Uint8Array;
    const rest = segment.sizeBytes - last.length;
    if (rest < sizeBytes) segment.chunks.push(last.subarray(0, sizeBytes - rest));
    segment.sizeBytes = Math.max(rest, sizeBytes);
  }
}

function copyOf(segments: Map<string, Segment>): Map<string, Segment> {
  const copy = new Map<string, Segment>();
  for (const [name, segment] of segments) {
    copy.set(name, { chunks: [...segment.chunks], sizeBytes: segment.sizeBytes });
  }
  return copy;
}

const join = ({ chunks }: Segment): Uint8Array => joined(chunks, (length) => new Uint8Array(length));
