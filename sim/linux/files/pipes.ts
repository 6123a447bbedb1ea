/*
 * Pipes, and the other files that connect the threads of one machine. Source: pipe(7) and eventfd(2).
 */
import { noBytes } from "../bytes.ts";
import { E } from "../ptrace/errors.ts";
import type { FileStatus } from "../ptrace/file-status.ts";
import { fileType, O, OpenFile, plainStatus, ready, Watched } from "./open-file.ts";

/** A write of at most this size is never split. */
const atomicBytes = 4_096;

/** It notifies when an end is opened. */
export class Pipe extends Watched {
  capacityBytes = 65_536;
  bytes: Buffer = noBytes;
  readonly ends = new Set<OpenFile>();
  /** How often it was opened for each purpose. */
  readonly opened = { reading: 0, writing: 0 };

  get hasReader(): boolean {
    return [...this.ends].some((end) => end.isReadable);
  }

  get hasWriter(): boolean {
    return [...this.ends].some((end) => end.isWritable);
  }
}

/** Its flags say whether it reads, writes, or does both. */
export class PipeEnd extends OpenFile {
  readonly pipe: Pipe;

  constructor(pipe: Pipe, flags: number) {
    super(flags);
    this.pipe = pipe;
    pipe.ends.add(this);
    if (this.isReadable) pipe.opened.reading += 1;
    if (this.isWritable) pipe.opened.writing += 1;
    pipe.notify();
  }

  override get unreadBytes(): number {
    return this.pipe.bytes.length;
  }

  override status(): FileStatus {
    return plainStatus(fileType.pipe | 0o600);
  }

  override poll(): number {
    const { bytes, hasReader, hasWriter, opened } = this.pipe;
    const reading = (bytes.length > 0 ? ready.in : 0) | (hasWriter || opened.writing === 0 ? 0 : ready.hangUp);
    const writing = (this.#room >= atomicBytes ? ready.out : 0) | (hasReader ? 0 : ready.error);
    return (this.isReadable ? reading : 0) | (this.isWritable ? writing : 0);
  }

  override read(length: number): Uint8Array | number {
    const { pipe } = this;
    if (pipe.bytes.length === 0) return pipe.hasWriter ? E.AGAIN : noBytes;
    const [bytes, wasFull] = [pipe.bytes.subarray(0, length), this.#room < atomicBytes];
    pipe.bytes = pipe.bytes.subarray(length);
    if (wasFull) this.#notifyEnds();
    return bytes;
  }

  override write(bytes: Buffer): number {
    const { pipe } = this;
    if (!pipe.hasReader) return E.PIPE;
    if (this.#room < Math.min(bytes.length, atomicBytes)) return E.AGAIN;
    const taken = bytes.subarray(0, this.#room);
    pipe.bytes = Buffer.concat([pipe.bytes, taken]);
    this.#notifyEnds();
    return taken.length;
  }

  protected override close(): void {
    this.pipe.ends.delete(this);
    if (this.pipe.ends.size === 0) this.pipe.bytes = noBytes;
    this.#notifyEnds();
  }

  get #room(): number {
    return this.pipe.capacityBytes - this.pipe.bytes.length;
  }

  #notifyEnds(): void {
    for (const end of this.pipe.ends) end.notify();
  }
}

/** The standard output and error of a node. It looks like a pipe that is never full. */
export class Output extends OpenFile {
  readonly #onBytes: (bytes: Buffer) => void;

  constructor(onBytes: (bytes: Buffer) => void) {
    super(O.writeOnly);
    this.#onBytes = onBytes;
  }

  override status(): FileStatus {
    return plainStatus(fileType.pipe | 0o600);
  }

  override poll(): number {
    return ready.out;
  }

  override write(bytes: Buffer): number {
    this.#onBytes(bytes);
    return bytes.length;
  }
}

const countMax = 2n ** 64n - 2n;

/** An eventfd. */
export class Counter extends OpenFile {
  count = 0n;
  isSemaphore = false;

  override poll(): number {
    return (this.count > 0n ? ready.in : 0) | (this.count < countMax ? ready.out : 0);
  }

  override read(length: number): Uint8Array | number {
    if (length < 8) return E.INVAL;
    if (this.count === 0n) return E.AGAIN;
    const taken = this.isSemaphore ? 1n : this.count;
    this.count -= taken;
    this.notify(ready.out);
    return new Uint8Array(BigUint64Array.of(taken).buffer);
  }

  override write(bytes: Buffer): number {
    if (bytes.length !== 8 || bytes.readBigUInt64LE() > countMax) return E.INVAL;
    if (this.count + bytes.readBigUInt64LE() > countMax) return E.AGAIN;
    this.count += bytes.readBigUInt64LE();
    this.notify(ready.in);
    return 8;
  }
}
