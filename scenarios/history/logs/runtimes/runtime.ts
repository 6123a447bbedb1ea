/*
 * What a row of the table of runtimes is, and what it finds in a log.
 */

/** One call in a stack. It has the fields that its runtime prints. */
export interface CodeFrame {
  readonly function?: string | undefined;
  /** The source file. For machine code without a symbol, it is the program or the library. */
  readonly file?: string | undefined;
  readonly line?: number | undefined;
  readonly column?: number | undefined;
  /** For machine code without lines: the address within its function, or else within its file. */
  readonly offset?: number | undefined;
}

/** An exception, a panic, a broken assertion or a sanitizer's report in a log. */
export interface Exception {
  /** A runtime finds a "runtimeError", such as a nil pointer. The program itself has decided on a "panic" or an "error". */
  readonly kind: "runtimeError" | "assertion" | "sanitizer" | "panic" | "error";
  /**
   * What it has ended, as far as its form shows. A "thread" can also be a task or a request, and may take its process with
   * it. Python prints a fatal exception like one that its main module has caught: "processOrNothing".
   */
  readonly ends: "process" | "thread" | "processOrNothing" | "unknown";
  readonly message: string;
  /** The end of the message, if its beginning can be an unrelated line that stands before the exception. */
  readonly thrown?: string;
  /** The message is source code, so its numbers are no values. */
  readonly isLiteral?: true;
  /** The standard library has raised it, with the same words for each caller. */
  readonly isOfLibrary?: true;
  /** The messages of the exceptions that it passes on. */
  readonly origins?: readonly string[];
  /** The frames outside the runtime and its library, innermost first. */
  readonly frames: readonly CodeFrame[];
  /** For a data race: the other access. */
  readonly racesWith?: CodeFrame | undefined;
}

/** An entry of a log, as a runtime gets it. */
export interface Report {
  /** Its first line. */
  readonly head: string;
  /** That line without its time and level. */
  readonly message: string;
  /** It has a level below that of a warning. */
  readonly isRoutine: boolean;
  /** The further lines, or those of the stack in a field of the first. */
  readonly rest: readonly string[];
}

/** How one language or tool reports a failure. */
export interface Runtime {
  /** Matches at least one line of each report. It is much cheaper than `read`. */
  readonly sign: RegExp;
  /** Matches only a line of a report, after any prefix. If no row can read that entry, it is listed as not tested. */
  readonly proof: RegExp;
  /**
   * The number of lines of a report that begins with `head`, or 0. Indented lines at its end need not be counted.
   *
   * @param following returns at most so many lines after the head
   */
  lengthOf(head: string, following: (count: number) => readonly string[]): number;
  /** Undefined if the entry is no report of this runtime. */
  read(report: Report): Exception | undefined;
}

/** No row looks further ahead than this. */
export const reportLinesMax = 400;

/** The frame in the groups `name`, `file`, `line` and `column` of a match. */
export function frameOf({ groups = {} }: RegExpMatchArray): CodeFrame {
  const { name, file, line, column } = groups;
  return { function: name, file, ...(line && { line: Number(line) }), ...(column && { column: Number(column) }) };
}

/** The frames of the lines that match the pattern. */
export const framesOf = (lines: readonly string[], pattern: RegExp): CodeFrame[] =>
  lines.flatMap((line) => {
    const match = pattern.exec(line);
    return match === null ? [] : frameOf(match);
  });
