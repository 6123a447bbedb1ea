/*
 * The two queues of a terminal. Their settings decide how input is edited and echoed, and which keys send signals.
 * Flow control, parity, delays and the keys VWERASE, VREPRINT and VLNEXT have no effect. Source: termios(3).
 */
import { ints, padded } from "../bytes.ts";

/** The offset of each flag's field in `struct termios`, and its bit. */
const flags = {
  INLCR: [0, 0x40],
  IGNCR: [0, 0x80],
  ICRNL: [0, 0x100],
  OPOST: [4, 1],
  ONLCR: [4, 4],
  ISIG: [12, 1],
  ICANON: [12, 2],
  ECHO: [12, 8],
  ECHONL: [12, 0x40],
  NOFLSH: [12, 0x80],
  ECHOCTL: [12, 0x200],
} as const;
/** Offsets in the same structure. */
const keys = {
  VINTR: 17,
  VQUIT: 18,
  VERASE: 19,
  VKILL: 20,
  VEOF: 21,
  VTIME: 22,
  VMIN: 23,
  VSUSP: 27,
  VEOL: 28,
} as const;
const signalKeys = [
  { key: keys.VINTR, signal: 2 },
  { key: keys.VQUIT, signal: 3 },
  { key: keys.VSUSP, signal: 20 },
] as const;
const [backspace, tab, newline, carriageReturn, space, caret, rubout] = [8, 9, 10, 13, 32, 94, 127];
const [lineBytesMax, queueBytesMax] = [4_095, 16_384];

/** The master types the input and reads the output. */
export class LineDiscipline {
  /** A `struct termios2`, with the defaults of Linux. */
  readonly settings = Buffer.concat([
    padded(36, ints(0x500, 5, 0xbf, 0x8a3b), Buffer.of(0, 3, 28, 127, 21, 4, 0, 1, 0, 17, 19, 26, 0, 18, 15, 23, 22)),
    ints(38_400, 38_400),
  ]);
  readonly output: number[] = [];
  /** The finished lines. An empty one is the end of the input. */
  #lines: number[][] = [];
  /** The unfinished line, or all input without ICANON. */
  #typed: number[] = [];

  get inputBytes(): number {
    return this.#has("ICANON") ? this.#lines.reduce((sum, { length }) => sum + length, 0) : this.#typed.length;
  }

  get inputRoom(): number {
    return Math.max(0, queueBytesMax - this.inputBytes - this.#lines.length);
  }

  get outputRoom(): number {
    return Math.max(0, queueBytesMax - this.output.length);
  }

  /** A read of the input returns no bytes after this time. */
  get readTimeoutMs(): number {
    const waits = this.#has("ICANON") || this.settings[keys.VMIN] !== 0;
    return waits ? Number.POSITIVE_INFINITY : 100 * this.settings.readUInt8(keys.VTIME);
  }

  /** Whether a read of that length returns at once. */
  hasInput(length = queueBytesMax): boolean {
    if (this.#has("ICANON")) return this.#lines.length > 0;
    const wanted = this.settings[keys.VTIME] === 0 ? Math.min(length, this.settings.readUInt8(keys.VMIN)) : 1;
    return this.#typed.length >= Math.max(1, wanted);
  }

  /** Takes at most one line. */
  takeInput(length: number): Buffer {
    const [source = this.#typed] = this.#lines;
    const bytes = Buffer.from(source.splice(0, length));
    if (source.length === 0) this.#lines.shift();
    return bytes;
  }

  dropInput(): void {
    [this.#lines, this.#typed] = [[], []];
  }

  /** @param settings a `struct termios` or a `struct termios2` */
  configure(settings: Buffer): void {
    const hadLines = this.#has("ICANON");
    settings.copy(this.settings);
    if (hadLines === this.#has("ICANON")) return;
    // Linux stores the end of the input as a zero, which it now no longer hides.
    const unread = [...this.#lines.flatMap((line) => (line.length === 0 ? 0 : line)), ...this.#typed];
    [this.#lines, this.#typed] = hadLines || unread.length === 0 ? [[], unread] : [[unread], []];
  }

  print(bytes: Iterable<number>): void {
    const addsReturn = this.#has("OPOST") && this.#has("ONLCR");
    for (const byte of bytes) {
      if (byte === newline && addsReturn) this.output.push(carriageReturn);
      this.output.push(byte);
    }
  }

  /** Takes one byte of input. Returns the signal that it stands for, if any. */
  type(byte: number): number | undefined {
    const signal = this.#has("ISIG") ? signalKeys.find(({ key }) => this.#is(key, byte))?.signal : undefined;
    if (signal !== undefined) {
      if (!this.#has("NOFLSH")) this.dropInput();
      this.#echo(this.#shown(byte));
    } else if (byte !== carriageReturn) this.#edit(byte === newline && this.#has("INLCR") ? carriageReturn : byte);
    else if (!this.#has("IGNCR")) this.#edit(this.#has("ICRNL") ? newline : byte);
    return signal;
  }

  #edit(byte: number): void {
    if (!this.#has("ICANON")) {
      this.#typed.push(byte);
      this.#echo(this.#shown(byte));
    } else if (this.#is(keys.VERASE, byte) || this.#is(keys.VKILL, byte)) {
      const erased = this.#typed.splice(this.#is(keys.VERASE, byte) ? -1 : 0);
      this.#echo(erased.flatMap((it) => this.#shown(it)).flatMap(() => [backspace, space, backspace]));
    } else if (this.#is(keys.VEOF, byte)) this.#lines.push(this.#typed.splice(0));
    else {
      if (byte === newline || this.#is(keys.VEOL, byte)) this.#lines.push([...this.#typed.splice(0), byte]);
      else if (this.#typed.length < lineBytesMax) this.#typed.push(byte);
      this.#echo(this.#shown(byte), byte === newline && this.#has("ECHONL"));
    }
  }

  /** A control character appears as ^C does. */
  #shown(byte: number): readonly number[] {
    const isControl = (byte < space || byte === rubout) && byte !== tab && byte !== newline;
    return isControl && this.#has("ECHOCTL") ? [caret, byte ^ 0x40] : [byte];
  }

  #echo(bytes: readonly number[], isForced = false): void {
    if ((isForced || this.#has("ECHO")) && this.outputRoom > 0) this.print(bytes);
  }

  #has(flag: keyof typeof flags): boolean {
    const [at, bit] = flags[flag];
    return (this.settings.readUInt32LE(at) & bit) !== 0;
  }

  /** A zero switches a key off. */
  #is(key: number, byte: number): boolean {
    return byte !== 0 && this.settings[key] === byte;
  }
}
