/*
 * Standard input of a command. Lines are decoded as they arrive, so that a user or a script can wait for an answer
 * before it closes the input. Input in UTF-16 or gzip comes from a file and is decoded as a whole. Passwords are read
 * without echo at a terminal.
 */
import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { tooLargeText } from "../../../core/wire/text-file.ts";
import { textOfFile } from "../../client/text-file.ts";
import { badArguments, CtlError, ctlExit } from "../failure.ts";

const lineFeed = 10;
/** Lines are commands. A value in them may need four characters for each byte. */
const commandsBytesMax = 64 * 2 ** 20;
/** No member accepts a larger request. */
const valueBytesMax = 512 * 2 ** 20;

const tooLarge = (bytesMax: number): CtlError =>
  new CtlError(tooLargeText("standard input", bytesMax), ctlExit.invalidInput);

export class InputLines {
  readonly #input: AsyncIterator<Buffer>;
  #pending: Buffer = Buffer.alloc(0);
  #lines = 0;
  #bytes = 0;

  constructor(input: AsyncIterable<Buffer> = process.stdin) {
    this.#input = input[Symbol.asyncIterator]();
  }

  /**
   * Returns the next line without its end; undefined at the end of the input.
   *
   * @param last whether a last line without a line end counts too
   * @throws CtlError with line and column of an invalid byte, and for too much input
   */
  async next(last: "complete" | "any" = "complete"): Promise<string | undefined> {
    if (this.#lines === 0) await this.#decodeFile();
    let end = this.#pending.indexOf(lineFeed);
    if (end < 0) {
      await this.#readUntil((piece) => piece.includes(lineFeed));
      end = this.#pending.indexOf(lineFeed);
    }
    if (end < 0 && (last === "complete" || this.#pending.length === 0)) return undefined;
    const length = end < 0 ? this.#pending.length : end + 1;
    const line = this.#pending.subarray(0, length);
    this.#pending = this.#pending.subarray(length);
    this.#lines++;
    return this.#decoded(line).replace(/[\r\n]+$/, "");
  }

  /** Stops reading. An input that stays open would keep the process alive. */
  async close(): Promise<void> {
    await this.#input.return?.();
  }

  /** Adds pieces to the pending bytes, up to the first one that is enough, or to the end of the input. */
  async #readUntil(isEnough: (piece: Buffer) => boolean): Promise<void> {
    const pieces = [this.#pending];
    for (let next = await this.#input.next(); next.done !== true; next = await this.#input.next()) {
      this.#bytes += next.value.length;
      if (this.#bytes > commandsBytesMax) throw tooLarge(commandsBytesMax);
      pieces.push(next.value);
      if (isEnough(next.value)) break;
    }
    this.#pending = Buffer.concat(pieces);
  }

  async #decodeFile(): Promise<void> {
    await this.#readUntil((piece) => this.#bytes >= 2 || piece.includes(lineFeed));
    const [first = 0, second = 0] = this.#pending;
    const isUtf16 = this.#pending.length > 1 && (first === 0 || second === 0 || first >= 0xfe);
    if (!isUtf16 && !(first === 0x1f && second === 0x8b)) return;
    await this.#readUntil(() => false);
    this.#pending = Buffer.from(this.#decoded(this.#pending));
  }

  #decoded(bytes: Buffer): string {
    const decoded = textOfFile("standard input", bytes, commandsBytesMax);
    if (decoded.ok) return decoded.text;
    // Decoded again below the earlier lines, so that the error has the right line.
    const placed = textOfFile(
      "standard input",
      Buffer.concat([Buffer.alloc(Math.max(0, this.#lines - 1), "\n"), bytes]),
      commandsBytesMax,
    );
    throw new CtlError(placed.ok ? decoded.error : placed.error, ctlExit.invalidInput);
  }
}

/** Reads all bytes of standard input. @throws CtlError as soon as they are too many for a value */
export async function readInput(input: AsyncIterable<Buffer> = process.stdin): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let bytes = 0;
  for await (const piece of input) {
    bytes += piece.length;
    if (bytes > valueBytesMax) throw tooLarge(valueBytesMax);
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}

/** @throws CtlError when standard input ends without a line, or has invalid bytes */
export async function readPassword(prompt: string): Promise<string> {
  process.stdout.write(prompt);
  if (process.stdin.isTTY !== true) {
    const input = new InputLines();
    const line = await input.next("any");
    await input.close();
    if (line === undefined) throw badArguments("no password was given");
    return line;
  }
  const unseen = new Writable({ write: (_piece, _encoding, done) => done() });
  const lines = createInterface({ input: process.stdin, output: unseen, terminal: true });
  return new Promise((resolve, reject) => {
    lines.once("line", (line) => {
      resolve(line);
      lines.close();
      if (prompt !== "") process.stdout.write("\n");
    });
    lines.once("close", () => reject(badArguments("no password was given")));
  });
}
