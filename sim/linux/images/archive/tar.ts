/*
 * Splits a tar stream into entries. The package `tar` decodes the headers. Its own parser cannot skip a member without
 * reading it, and it refuses the layers of umoci that end without padding.
 */
import { createRequire } from "node:module";
import type * as Tar from "tar/core";
import { messageOf } from "../../../../core/text.ts";
import { BadImage } from "../problem.ts";

/** Pax records and long names are already applied. */
export interface TarEntry {
  readonly header: Tar.Header;
  readonly path: string;
  readonly target: string;
  readonly isFile: boolean;
  readonly sizeBytes: number;
}

/** Takes the content of an entry, piece by piece. */
export type Receiver = (bytes: Buffer) => void;

export const tarBlockBytes = 512;
const extensionBytesMax = 2 ** 20;
const extensionTypes = /ExtendedHeader$|Long(?:Path|Linkpath)$/;

/** Its methods throw BadImage. */
export class TarReader {
  readonly #tar: typeof Tar = createRequire(import.meta.url)("tar/core");
  readonly #onEntry: (entry: TarEntry) => Receiver | undefined;
  readonly #block = Buffer.alloc(tarBlockBytes);
  #extension: Tar.HeaderData | undefined;
  #receiver: Receiver | undefined;
  #contentEnd = 0;
  #headerStart = 0;
  /** The offset of the next byte. During `onEntry`, the entry's content begins there. */
  position = 0;
  /** The mark at the end of the archive was read. */
  hasEnded = false;

  constructor(onEntry: (entry: TarEntry) => Receiver | undefined) {
    this.#onEntry = onEntry;
  }

  write(bytes: Buffer): void {
    const base = this.position;
    const takeUntil = (end: number): Buffer => {
      const piece = bytes.subarray(this.position - base, end - base);
      this.position += piece.length;
      return piece;
    };
    while (this.position < base + bytes.length && !this.hasEnded) {
      const filled = this.position - this.#headerStart;
      if (this.position < this.#contentEnd) {
        const piece = takeUntil(this.#contentEnd);
        this.#receiver?.(piece);
      } else if (filled < 0) takeUntil(this.#headerStart);
      else if (filled + takeUntil(this.#headerStart + tarBlockBytes).copy(this.#block, filled) === tarBlockBytes)
        this.#beginEntry();
    }
  }

  /** Moves `position` behind content that has no receiver. */
  skip(): void {
    if (this.#receiver === undefined) this.position = Math.max(this.position, this.#headerStart);
  }

  /** Checks that the stream has ended between two entries. */
  end(): void {
    if (!this.hasEnded && (this.position < this.#contentEnd || this.position > this.#headerStart))
      throw new BadImage("it is cut off");
  }

  #beginEntry(): void {
    const header = this.#decode();
    this.hasEnded = header.nullBlock;
    if (this.hasEnded) return;
    const isFile = ["File", "OldFile", "ContiguousFile"].includes(header.type);
    const isExtension = extensionTypes.test(header.type);
    const sizeBytes = isFile || isExtension ? (header.size ?? 0) : 0;
    this.#contentEnd = this.position + sizeBytes;
    this.#headerStart = Math.ceil(this.#contentEnd / tarBlockBytes) * tarBlockBytes;
    if (isExtension) {
      this.#receiver = this.#extensionReceiver(header.type, sizeBytes);
      return;
    }
    const [path, target] = [this.#extension?.path ?? header.path, this.#extension?.linkpath ?? header.linkpath];
    this.#extension = undefined;
    this.#receiver = this.#onEntry({ header, path: path ?? "", target: target ?? "", isFile, sizeBytes });
  }

  #decode(): Tar.Header {
    let reason = "wrong checksum";
    try {
      const header = new this.#tar.Header(this.#block, 0, this.#extension);
      if (header.cksumValid || header.nullBlock) return header;
    } catch (error) {
      reason = messageOf(error);
    }
    if (this.#headerStart === 0) throw new BadImage("it is not a tar archive");
    throw new BadImage(`its tar header at byte ${this.#headerStart} is damaged (${reason})`);
  }

  #extensionReceiver(type: string, sizeBytes: number): Receiver | undefined {
    // Docker ignores global records too.
    if (type === "GlobalExtendedHeader") return undefined;
    if (sizeBytes > extensionBytesMax) throw new BadImage(`it has a tar header of ${sizeBytes} bytes`);
    const pieces: Buffer[] = [];
    return (bytes) => {
      pieces.push(bytes);
      if (this.position < this.#contentEnd) return;
      const text = Buffer.concat(pieces).toString();
      if (/^\d+ GNU\.sparse\./m.test(text)) throw new BadImage("it has a sparse file, which Faultline cannot read");
      this.#extension = type.endsWith("Header")
        ? this.#tar.Pax.parse(text, this.#extension)
        : { ...this.#extension, [type.endsWith("Linkpath") ? "linkpath" : "path"]: text.split("\0")[0] };
    };
  }
}
