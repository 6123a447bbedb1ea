/*
 * Finds the exceptions in a log of any length. It reads in batches, because only later lines show where a report ends.
 */
import { assert } from "../../core/index.ts";
import { blocksIn, type ExceptionEntry, entryOf } from "./entries.ts";
import { plainLineOf } from "./lines.ts";
import { reportLinesMax } from "./runtimes/runtime.ts";
import { runtimes } from "./runtimes/table.ts";

const batchLines = 5 * reportLinesMax;
const anySign = new RegExp(runtimes.map(({ sign }) => sign.source).join("|"));
const hasSign = (line: string): boolean => anySign.test(plainLineOf(line));

/** Reads the lines of one log in order. `Context` is what the caller knows about the moment of a line. */
export class ExceptionReader<Context extends object> {
  readonly #onException: (entry: ExceptionEntry, context: Context) => void;
  readonly #lines: string[] = [];
  readonly #contexts: Context[] = [];

  /** @param onException also gets the context of the last line of the entry */
  constructor(onException: (entry: ExceptionEntry, context: Context) => void) {
    this.#onException = onException;
  }

  read(line: string, context: Context): void {
    this.#contexts.push(context);
    if (this.#lines.push(line) === batchLines) this.#report(batchLines - reportLinesMax);
  }

  /** Reports the exceptions in all lines so far. */
  flush(): void {
    this.#report(this.#lines.length);
  }

  /** Reads and forgets the entries that begin before that position. */
  #report(until: number): void {
    let end = until;
    for (const block of this.#lines.some(hasSign) ? blocksIn(this.#lines) : []) {
      if (block.position >= until) break;
      end = block.position + block.lines.length;
      if (!block.lines.some(hasSign)) continue;
      const { exception, ...entry } = entryOf(block);
      const context = this.#contexts[block.position + block.lines.findLastIndex((line) => line !== "")];
      assert(context !== undefined, "each line has a context");
      if (exception !== undefined) this.#onException({ ...entry, exception }, context);
    }
    this.#lines.splice(0, end);
    this.#contexts.splice(0, end);
  }
}
