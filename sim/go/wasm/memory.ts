/** The linear memory of an instance. All its addresses are below 2^31. */
export class Memory {
  readonly all: Buffer;

  constructor(buffer: ArrayBuffer) {
    this.all = Buffer.from(buffer);
  }

  /** The instance may change the bytes when it runs again. */
  bytes(at: number, length: number): Buffer {
    return this.all.subarray(at, at + length);
  }

  /** The bytes of a list of WASI's I/O vectors. Go always passes one. */
  vector(at: number): Buffer {
    return this.bytes(this.all.readUInt32LE(at), this.all.readUInt32LE(at + 4));
  }

  text(at: number, length: number): string {
    return this.all.toString("utf8", at, at + length);
  }

  /** Copies at most `size` bytes. Returns the length of the whole text, or -1 if there is none. */
  copyText(text: string | undefined, at: number, size: number): number {
    if (text === undefined) return -1;
    this.all.write(text, at, size);
    return Buffer.byteLength(text);
  }

  /** Returns 0, with which a call of WASI succeeds. */
  set32(at: number, value: number): 0 {
    this.all.writeUInt32LE(value, at);
    return 0;
  }

  set64(at: number, value: number | bigint): 0 {
    this.all.writeBigUInt64LE(BigInt(value), at);
    return 0;
  }

  /** Stores a count, or returns the error number of a negative one. */
  setCount(at: number, count: number): number {
    return count < 0 ? -count : this.set32(at, count);
  }
}
