/*
 * Decodes the bytes of a history piece by piece, by the rules for all text files (core/wire/text-file.ts): UTF-8 or
 * UTF-16, with or without a byte order mark. Invalid bytes are reported with their line, and never replaced.
 */
import { isAscii, isUtf8 } from "node:buffer";
import { utf16Order } from "../../../scenarios/check/formats/format.ts";
import { UsageError } from "../../host/exit-code.ts";

/** Lines end with LF or CR LF. @param pieces the first one shows the encoding @throws UsageError for invalid bytes */
export async function* textOf(name: string, pieces: AsyncIterable<Buffer>): AsyncGenerator<string> {
  let decoder: Decoder | undefined;
  let endsLinesWithReturn: boolean | undefined;
  let line = 1;
  const refuse = (valid: string): never => {
    const place = `${name}:${line + lineEndsIn(valid)}`;
    throw new UsageError(`${place}: this line is not valid ${decoder?.encoding}; save the file as UTF-8`);
  };
  for await (const bytes of pieces) {
    decoder ??= decoderFor(bytes);
    let text = decoder.next(bytes) ?? refuse(decoder.validPart(bytes));
    if (endsLinesWithReturn === undefined) {
      text = text.replace(/^\ufeff/, "");
      endsLinesWithReturn = /\r[^\n]/.test(text) && !text.includes("\n");
    }
    if (endsLinesWithReturn) text = text.replaceAll("\r", "\n");
    line += lineEndsIn(text);
    yield text;
  }
  if (decoder?.isComplete() === false) {
    throw new UsageError(
      `${name} is truncated: it ends inside a character, in line ${line}; copy the whole file again`,
    );
  }
}

function lineEndsIn(text: string): number {
  let count = 0;
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) count++;
  return count;
}

interface Decoder {
  readonly encoding: string;
  /** Keeps the beginning of a character for the next piece. Returns undefined for invalid bytes. */
  next(bytes: Buffer): string | undefined;
  /** Returns the text before the first invalid byte of a piece. */
  validPart(bytes: Buffer): string;
  isComplete(): boolean;
}

function decoderFor(head: Buffer): Decoder {
  const order = utf16Order(head);
  return order === undefined ? new Utf8Decoder() : new Utf16Decoder(order === "little" ? "utf-16le" : "utf-16be");
}

/** Several times faster than `TextDecoder`, and its ASCII text takes one byte a character. */
class Utf8Decoder implements Decoder {
  readonly encoding = "UTF-8";
  #begun: Buffer = Buffer.alloc(0);

  next(piece: Buffer): string | undefined {
    const bytes = this.#begun.length === 0 ? piece : Buffer.concat([this.#begun, piece]);
    if (isAscii(bytes)) return bytes.toString("latin1");
    const end = [0, 1, 2, 3].map((cut) => bytes.length - cut).find((at) => isUtf8(bytes.subarray(0, at)));
    // Only a byte from 0xc2 to 0xf4 begins a longer character, and no ASCII byte continues one.
    const begun = bytes.subarray(end);
    const isBegun = begun.every((byte, at) => (at === 0 ? byte >= 0xc2 && byte <= 0xf4 : byte >= 0x80));
    if (end === undefined || !isBegun) return undefined;
    this.#begun = begun;
    return bytes.toString("utf8", 0, end);
  }

  validPart(piece: Buffer): string {
    return Buffer.concat([this.#begun, piece]).toString().split("\ufffd")[0] ?? "";
  }

  isComplete(): boolean {
    return this.#begun.length === 0;
  }
}

class Utf16Decoder implements Decoder {
  readonly encoding = "UTF-16";
  readonly #decoder: InstanceType<typeof TextDecoder>;

  constructor(label: "utf-16le" | "utf-16be") {
    this.#decoder = new TextDecoder(label, { fatal: true });
  }

  next(bytes: Buffer, stream = true): string | undefined {
    try {
      return this.#decoder.decode(bytes, { stream });
    } catch (error) {
      if (error instanceof TypeError) return undefined;
      throw error;
    }
  }

  validPart(bytes: Buffer): string {
    return new TextDecoder(this.#decoder.encoding).decode(bytes).split("\ufffd")[0] ?? "";
  }

  isComplete(): boolean {
    return this.next(Buffer.alloc(0), false) !== undefined;
  }
}
