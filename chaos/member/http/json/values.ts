/*
 * Splits a request body into JSON values. The body arrives in pieces, and each value is returned when it is complete.
 * Integers that are too long for a JavaScript number are converted to strings, which proto3 JSON accepts for 64-bit
 * fields. Lease and member ids would otherwise be rounded.
 */

/** Every integer with this many digits fits into a JavaScript number. */
const safeDigits = 15;
/** The readers of a value are recursive. The deepest transaction that the protobuf library decodes has about 150 levels. */
const depthMax = 200;

export class JsonValues {
  readonly #bytesMax: number;
  #text = "";
  /** Position up to which `text` was scanned, and the state there. */
  #position = 0;
  #depth = 0;
  #inString = false;
  #escaped = false;
  readonly #decoder = new TextDecoder("utf-8", { fatal: true });

  /** @param bytesMax maximum size of one value */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Adds a piece of the body and yields the values that it completes. A caller that stops after the first value gets no
   * errors for the rest.
   *
   * @throws SyntaxError if a value is invalid or too large
   */
  *push(piece: Uint8Array): Generator<string, void> {
    try {
      this.#text += this.#decoder.decode(piece, { stream: true });
    } catch {
      throw new SyntaxError("the body is not UTF-8");
    }
    for (let value = this.#next(); value !== undefined; value = this.#next()) yield value;
    if (this.#text.length > this.#bytesMax) throw new SyntaxError("a value of the body is too large");
  }

  /**
   * Call at the end of the body.
   *
   * @throws SyntaxError if a value is incomplete
   */
  end(): void {
    if (this.#text.trim() !== "") throw new SyntaxError("unexpected EOF");
  }

  /** Returns the first complete object or list. */
  #next(): string | undefined {
    const text = this.#text;
    for (let at = this.#position; at < text.length; at++) {
      const letter = text[at];
      if (this.#inString) {
        if (this.#escaped) this.#escaped = false;
        else if (letter === "\\") this.#escaped = true;
        else if (letter === '"') this.#inString = false;
        continue;
      }
      if (letter === '"') this.#inString = true;
      else if (letter === "{" || letter === "[") this.#depth++;
      else if (letter === "}" || letter === "]") this.#depth--;
      else if (this.#depth === 0 && letter !== " " && letter !== "\n" && letter !== "\r" && letter !== "\t") {
        throw new SyntaxError(`invalid character '${letter}' looking for beginning of value`);
      }
      if (this.#depth > depthMax)
        throw new SyntaxError(`the body is nested more than ${depthMax} levels deep; use fewer nested transactions`);
      if (this.#depth < 0) throw new SyntaxError(`invalid character '${letter}' looking for beginning of value`);
      if (this.#depth === 0 && (letter === "}" || letter === "]")) {
        this.#text = text.slice(at + 1);
        this.#position = 0;
        return text.slice(0, at + 1).trimStart();
      }
    }
    this.#position = text.length;
    return undefined;
  }
}

/**
 * Parses JSON with long integers as strings.
 *
 * @throws SyntaxError
 */
export const parseValue = (text: string): unknown => JSON.parse(quoteLongNumbers(text));

/** Puts integers with more than 15 characters in quotes. */
export function quoteLongNumbers(json: string): string {
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g, (token) =>
    token[0] !== '"' && token.length > safeDigits && /^-?\d+$/.test(token) ? `"${token}"` : token,
  );
}
