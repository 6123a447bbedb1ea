/*
 * Reads the numbers of DWARF's tables. Source: DWARF 5 §7.6, and "DWARF Extensions" in the Linux Standard Base.
 */
import { get64, textIn } from "../bytes.ts";

/** A table is damaged, or uses a feature that compilers do not use for ordinary functions. */
export class UnreadableTable extends Error {}

const relativeToItself = 0x10;

/** Each method consumes what it returns. @throws UnreadableTable */
export class DwarfReader {
  #rest: Buffer;
  /** The address of the next byte. */
  at: number;

  constructor(bytes: Buffer, at: number) {
    this.#rest = bytes;
    this.at = at;
  }

  get isAtEnd(): boolean {
    return this.#rest.length === 0;
  }

  /** A reader of its own for the remaining bytes. */
  copy(): DwarfReader {
    return new DwarfReader(this.#rest, this.at);
  }

  /** A reader for the next bytes. By default, their number comes first. */
  block(length = this.unsigned()): DwarfReader {
    const { at } = this;
    return new DwarfReader(this.#take(length), at);
  }

  fixed(length: 1 | 2 | 4): number {
    return this.#take(length).readUIntLE(0, length);
  }

  text(): string {
    return textIn(this.#take(this.#rest.indexOf(0) + 1));
  }

  /** ULEB128. */
  unsigned(): number {
    for (let value = 0, weight = 1; ; weight *= 128) {
      const byte = this.fixed(1);
      value += (byte & 127) * weight;
      if (byte < 128) return value;
    }
  }

  /** SLEB128. */
  signed(): number {
    const { at } = this;
    const value = this.unsigned();
    const range = 128 ** (this.at - at);
    return value < range / 2 ? value : value - range;
  }

  /** @param encoding one of DW_EH_PE */
  address(encoding: number): number {
    const base = (encoding & 0x70) === relativeToItself ? this.at : 0;
    return base + this.size(encoding);
  }

  /** @param encoding one of DW_EH_PE, of which only the width and the sign count */
  size(encoding: number): number {
    switch (encoding & 15) {
      case 0x3:
        return this.fixed(4);
      case 0xb:
        return this.fixed(4) | 0;
      case 0x0:
      case 0x4:
      case 0xc:
        return get64(this.#take(8));
      default:
        throw new UnreadableTable(`unknown encoding ${encoding}`);
    }
  }

  #take(length: number): Buffer {
    if (!(length <= this.#rest.length)) throw new UnreadableTable("a record reaches beyond its table");
    const bytes = this.#rest.subarray(0, length);
    this.#rest = this.#rest.subarray(length);
    this.at += length;
    return bytes;
  }
}
