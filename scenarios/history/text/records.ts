/*
 * Reads a text that arrives in pieces as a sequence of records, so that a file is never in memory as a whole. A reader
 * corrects nothing: it reports the line and what it expected there.
 */

/** The text does not have the expected format. */
export class FormatError extends Error {
  override readonly name = "FormatError";
  /** True if the text ends inside a record. */
  readonly isTruncated: boolean;

  /** @param line starts at 1 */
  constructor(line: number, expected: string, isTruncated = false) {
    super(`line ${line}: expected ${expected}`);
    this.isTruncated = isTruncated;
  }
}

/** The text as a whole cannot be used. The message continues a sentence that begins with the name of the file. */
export class UnreadableHistory extends Error {
  override readonly name = "UnreadableHistory";
}

/** The text is a valid history of something that no check can judge. */
export class UnsupportedHistory extends UnreadableHistory {
  constructor(contents: string, remedy: string) {
    super(`contains ${contents}, which cannot be checked; ${remedy}`);
  }
}

export interface RecordReader {
  /** The line in which the first unread character stands. */
  readonly line: number;
  /**
   * Reads all complete records. The next call gets the rest of the text again, followed by more.
   *
   * @param isLast true if no more text follows
   * @returns the number of characters that were read
   * @throws FormatError
   */
  read(text: string, isLast: boolean): number;
}

/** A record must fit into one string, and V8's strings end at twice this length. */
const recordMebibytesMax = 256;
const recordLengthMax = recordMebibytesMax * 2 ** 20;

/** Hands the pieces of a text to a reader, and keeps the beginning of a record until its end arrives. */
export class TextFeed {
  readonly #reader: RecordReader;
  #pieces: string[] = [];
  #length = 0;
  /** An incomplete record is read again only when its length has doubled, so that a long one takes linear time. */
  #retryLength = 0;

  constructor(reader: RecordReader) {
    this.#reader = reader;
  }

  /** @throws FormatError */
  push(piece: string): void {
    this.#pieces.push(piece);
    this.#length += piece.length;
    if (this.#length < this.#retryLength) return;
    const text = this.#pieces.join("");
    const rest = text.slice(this.#reader.read(text, false));
    if (rest.length >= recordLengthMax) {
      const limit = `the limit for one line or record is ${recordMebibytesMax} MiB`;
      throw new UnreadableHistory(
        `is too large in line ${this.#reader.line}: ${limit}; give a history with one event a line`,
      );
    }
    this.#pieces = [rest];
    this.#length = rest.length;
    this.#retryLength = rest.length > recordLengthMax / 8 ? recordLengthMax : 2 * rest.length;
  }

  /** @throws FormatError */
  end(): void {
    this.#reader.read(this.#pieces.join(""), true);
    this.#pieces = [];
  }
}

/** The beginning of a text, in one line. Files that were joined can have a byte order mark inside, which is invisible. */
export function shorten(text: string): string {
  return (text.length > 60 ? `${text.slice(0, 57)}...` : text)
    .replaceAll("\uFEFF", "<byte order mark>")
    .replace(/\r?\n\s*/g, " ");
}
