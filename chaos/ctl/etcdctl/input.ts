/*
 * Standard input of a command. Lines are decoded as they arrive, so that a user or a script can wait for an answer
 * before it closes the input. Input in UTF-16 or gzip comes from a file and is decoded as a whole. Passwords are read
 * without echo at a terminal.
 */
import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { textOfFile } from "../../client/text-file.ts";
import { badArguments, CtlError, ctlExit } from "../failure.ts";

const lineFeed = 10;

export class InputLines {
  readonly #input: AsyncIterator<Buffer>;
  #pending: Buffer = Buffer.alloc(0);
  #lines = 0;

  constructor(input: AsyncIterable<Buffer> = process.stdin) {
    this.#input = input[Symbol.asyncIterator]();
  }

  /**
   * Returns the next line without its end; undefined at the end of the input.
   *
   * @param last whether a last line without a line end counts too
   * @throws CtlError with line and column of an invalid byte
   */
  async next(last: "complete" | "any" = "complete"): Promise<string | undefined> {
    if (this.#lines === 0) await this.#decodeFile();
    let end = this.#pending.indexOf(lineFeed);
    while (end < 0 && (await this.#read())) end = this.#pending.indexOf(lineFeed);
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

  async #read(): Promise<boolean> {
    const { done, value } = await this.#input.next();
    if (done === true) return false;
    this.#pending = Buffer.concat([this.#pending, value]);
    return true;
  }

  async #decodeFile(): Promise<void> {
    while (this.#pending.length < 2 && !this.#pending.includes(lineFeed) && (await this.#read()));
    const [first = 0, second = 0] = this.#pending;
    const isUtf16 = this.#pending.length > 1 && (first === 0 || second === 0 || first >= 0xfe);
    if (!isUtf16 && !(first === 0x1f && second === 0x8b)) return;
    while (await this.#read());
    this.#pending = Buffer.from(this.#decoded(this.#pending));
  }

  #decoded(bytes: Buffer): string {
    const decoded = textOfFile("standard input", bytes);
    if (decoded.ok) return decoded.text;
    // Decoded again below the earlier lines, so that the error has the right line.
    const placed = textOfFile(
      "standard input",
      Buffer.concat([Buffer.alloc(Math.max(0, this.#lines - 1), "\n"), bytes]),
    );
    throw new CtlError(placed.ok ? decoded.error : placed.error, ctlExit.invalidInput);
  }
}

/** Reads all bytes of standard input. */
export async function readInput(): Promise<Buffer> {
  const pieces: Buffer[] = [];
  for await (const piece of process.stdin) pieces.push(piece as Buffer);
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
