/*
 * Finds the exceptions in a log of any length. It reads in batches, because only later lines show where a report ends.
 */
import { assert } from "../../../core/index.ts";
import { blocksIn, entryOf, type LogEntry } from "./entries.ts";
import { withoutPrefixes } from "./prefixes.ts";
import { reportLinesMax } from "./runtimes/runtime.ts";
import { runtimes } from "./runtimes/table.ts";

const batchLines = 5 * reportLinesMax;
const anyProof = new RegExp(runtimes.map(({ proof }) => proof.source).join("|"));
const anySign = new RegExp([anyProof.source, ...runtimes.map(({ sign }) => sign.source)].join("|"));
const hasSign = (line: string): boolean => anySign.test(line);

/** Reads the lines of one log in order. `Context` is what the caller knows about the moment of a line. */
export class ExceptionReader<Context extends object> {
  readonly #onReport: (entry: LogEntry, context: Context) => void;
  readonly #lines: string[] = [];
  readonly #contexts: Context[] = [];

  /** @param onReport also gets the context of the last line. An entry without an exception is an unreadable report */
  constructor(onReport: (entry: LogEntry, context: Context) => void) {
    this.#onReport = onReport;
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
    const lines = withoutPrefixes(this.#lines);
    for (const block of lines.some(hasSign) ? blocksIn(lines) : []) {
      if (block.position >= until) break;
      end = block.position + block.lines.length;
      if (!block.lines.some(hasSign)) continue;
      const entry = entryOf(block);
      const context = this.#contexts[block.position + block.lines.findLastIndex((line) => line !== "")];
      assert(context !== undefined, "each line has a context");
      if (entry.exception !== undefined || block.lines.some((line) => anyProof.test(line)))
        this.#onReport(entry, context);
    }
    this.#lines.splice(0, end);
    this.#contexts.splice(0, end);
  }
}
