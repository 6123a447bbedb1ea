/*
 * Tells the messages of a connection apart without knowing its protocol.
 */

const readBytesMax = 200;
const headBytesMax = 2_000;
const headerBytesMax = 8;
const wordsMax = 5;

/** A type is rare if less than one of so many messages has it. */
const rareOneIn = 8;

/** Counts the messages of a run by their type or their topic. */
export class RareMessages {
  readonly #counts = new Map<unknown, number>();
  #total = 0;

  /** Returns whether that type is rare. */
  count(type: unknown): boolean {
    const count = 1 + (this.#counts.get(type) ?? 0);
    this.#counts.set(type, count);
    return rareOneIn * count < ++this.#total;
  }
}

/** The first words, without numbers and generated names. A TLS record, or a frame without words, has its size. */
export function topicOf(bytes: Uint8Array): string {
  if (isTls(bytes)) return `TLS ${bytes[0]} ${bytes.length >> 4}`;
  const text = Buffer.from(bytes.subarray(0, headBytesMax)).toString("latin1");
  // The end of a path, or the body, often names the operation.
  const [, line, body = ""] = /^([A-Z]+ \S+) HTTP\/1(?:.*?\r\n\r\n(.*))?/s.exec(text) ?? [];
  const words = line === undefined ? wordsOf(text) : [...wordsOf(line, 2 * wordsMax), ...wordsOf(body)];
  if (words.length > 0 || !isFrame(bytes)) return words.join(" ");
  // The size of a longer frame depends more on its values than on its operation.
  const stepBytes = 2 ** Math.max(0, Math.floor(Math.log2(bytes.length)) - 3);
  return `about ${bytes.length - (bytes.length % stepBytes)} bytes`;
}

const isTls = ([type = 0, major]: Uint8Array): boolean => type >= 20 && type <= 23 && major === 3;

const isFrame = (bytes: Uint8Array): boolean =>
  !isTls(bytes) && bytes.subarray(0, headerBytesMax).some((it) => it < 9 || (it > 13 && it < 32) || it > 126);

/** Most protocols begin a frame with its type, or with its length and then its type. A type can have a leading zero. */
export function frameTypeOf(bytes: Uint8Array): number | undefined {
  if (!isFrame(bytes)) return undefined;
  const head = Buffer.from(bytes.subarray(0, headerBytesMax));
  // A length may leave out itself, or also the type. That of HTTP/2 leaves out nine bytes.
  const isLength = (size: number): boolean =>
    [head.readUIntBE(0, size), head.readUIntLE(0, size)].some((value) =>
      (size === 3 ? [4, 9] : [0, size, size + 1]).includes(bytes.length - value),
    );
  const at = [4, 3, 2].find((size) => size < head.length && isLength(size)) ?? 0;
  return head[at] || head[at + 1];
}

function wordsOf(whole: string, count = wordsMax): string[] {
  const text = whole.slice(0, readBytesMax);
  const words = text.replace(/[\da-f-]{16,}/gi, " ").match(/\b(?:[A-Z]{2,}|[A-Za-z][a-z][A-Za-z_]+)\b/g) ?? [];
  return words.slice(0, count);
}
