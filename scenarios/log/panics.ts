/*
 * Finds the panics that a server has logged while it went on. Each library has its own words for them, so a stack of Go
 * with the frame of `panic` is proof enough. Without a stack, only a few unambiguous words count.
 */
import { entriesIn, isStackLine, type LogEntry } from "./entries.ts";
import { logLineOf } from "./lines.ts";

/** As a line of its own, or inside a quoted field. zap and gin use the runtime's name. */
const panicFrame = /(?:^|\\n)(?:panic\(|runtime\.gopanic\b|\tgopanic: )/;
const panicWords = new RegExp(
  [
    // net/http, etcd's interceptor and the usual middleware.
    String.raw`panic serving|"msg":"unexpected error"|panic recovered: *\S|(?:recovered from|caught) (?:a )?panic|^ ?panic: `,
    // A server can log a runtime error in its own words.
    "runtime error: (?:invalid memory|index out|slice bounds|integer div|makeslice|hash of|comparing)|entry in nil map",
    String.raw`interface conversion: interface(?: \{\})? is|(?:send on|close of) closed channel`,
    "^thread '.*panicked at",
  ].join("|"),
  "i",
);
/** The words around the value of a panic. They differ by library, and can contain the client's address. */
const aroundValue =
  /^.*?(?:panic serving \S+|panic recovered|\[panic recover\]|(?:recovered from|caught) (?:a )?panic):? *| goroutine \d+ \[.*/gi;
/** The words of Go's runtime around the value of a panic that ends the process. */
const aroundCrash = /^panic: | \[recovered.*/g;
/** Enough for the stack of one goroutine, and for its frames before that of `panic`. */
const linesMax = { after: 100, before: 30 };

/** Reads the lines of one process in order. `Context` is what the caller knows about the moment of a line. */
export class PanicReader<Context> {
  readonly #onPanic: (panic: LogEntry, context: Context) => void;
  /** The last message, with the lines of a stack that have followed it. */
  #last: { readonly lines: string[]; readonly context: Context } | undefined;
  #open: { readonly lines: string[]; readonly context: Context } | undefined;
  /** The last complete panic. A handler may have logged it only to raise it again. */
  #held: { readonly panic: LogEntry; readonly context: Context } | undefined;

  /** @param onPanic gets the entry of a panic, whose message is its value */
  constructor(onPanic: (panic: LogEntry, context: Context) => void) {
    this.#onPanic = onPanic;
  }

  read(line: string, context: Context): void {
    const hasWords = !line.startsWith("\t") && panicWords.test(line) && logLineOf(line).level !== "routine";
    const isMessage = hasWords || !isStackLine(line);
    const hasFrame = panicFrame.test(line);
    const wasOpen = this.#open !== undefined && this.#open === this.#last;
    // A panic stays open after the next message, because Rust writes its value below its first line.
    if (
      this.#open !== undefined &&
      (hasWords || (hasFrame && (isMessage || !wasOpen)) || this.#open.lines.length === linesMax.after)
    )
      this.#complete();
    if (isMessage) this.#last = { lines: [], context };
    const last = this.#last;
    if (last !== undefined && last !== this.#open && last.lines.length < linesMax.before) last.lines.push(line);
    if (this.#open !== undefined) this.#open.lines.push(line);
    else if (hasWords || hasFrame) this.#open = last;
  }

  /** Reports the last panic, whose stack could still have continued. */
  close(): void {
    this.#complete();
    this.#release();
  }

  #complete(): void {
    const open = this.#open;
    if (open === undefined) return;
    this.#open = undefined;
    if (this.#last === open) this.#last = undefined;
    const [entry] = entriesIn(open.lines);
    if (entry === undefined) return;
    // The check `members-stay-up` judges a panic that ends its process.
    if (entry.endsProcess && this.#held?.panic.message.includes(entry.message.replace(aroundCrash, "")))
      this.#held = undefined;
    this.#release();
    if (entry.endsProcess) return;
    const message = entry.message.replace(aroundValue, "") || entry.message;
    this.#held = { panic: { ...entry, message }, context: open.context };
  }

  #release(): void {
    if (this.#held !== undefined) this.#onPanic(this.#held.panic, this.#held.context);
    this.#held = undefined;
  }
}
