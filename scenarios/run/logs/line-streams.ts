/*
 * Cuts the output of processes into lines.
 */

/** Node's `StringDecoder`, which keeps the bytes of an unfinished character. */
interface Decoder {
  write(bytes: Uint8Array): string;
}

/** Each stream has its own unfinished line, so a buffer that is flushed within a line spoils no line of another stream. */
export class LineStreams<Stream> {
  readonly #streams = new Map<Stream, { readonly decoder: Decoder; rest: string }>();
  readonly #Decoder: new () => Decoder;

  constructor(decoderClass: new () => Decoder) {
    this.#Decoder = decoderClass;
  }

  /** Returns the lines that these bytes complete. */
  add(stream: Stream, bytes: Uint8Array): string[] {
    const state = this.#streams.get(stream) ?? { decoder: new this.#Decoder(), rest: "" };
    this.#streams.set(stream, state);
    const text = state.decoder.write(bytes);
    const end = text.lastIndexOf("\n");
    const lines = end < 0 ? [] : `${state.rest}${text.slice(0, end)}`.split("\n");
    state.rest = end < 0 ? state.rest + text : text.slice(end + 1);
    return lines;
  }

  /** Removes and returns the unfinished lines. */
  flush(): string[] {
    const rests = [...this.#streams.values()].flatMap(({ rest }) => rest || []);
    this.#streams.clear();
    return rests;
  }
}

/** More than the stacks of all goroutines. */
const linesMax = 4_000;

/** Appends a line to the end of a log, which forgets its oldest lines. */
export function keepLine(lines: string[], line: string): void {
  if (lines.push(line) > 2 * linesMax) lines.splice(0, linesMax);
}
