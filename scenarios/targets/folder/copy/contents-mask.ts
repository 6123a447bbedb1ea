/*
 * Hides what a command quotes from the user's files. Reports show the last lines of a failed command, and end up in CI.
 */

/** Shorter texts also occur in ordinary messages. */
const lengthsMin = { value: 4, privateLine: 8, line: 16 };
const word = /[\w+-]{8,}/g;
const assignedSecret = /(?:pass(?:w(?:or)?d)?|secret|token|key|auth)["']?[ \t]*[=:][ \t]*["']?([^\s"',]+)/gi;
/** As in a URL, and in a .netrc. */
const otherSecret = /:\/\/[^\s/:@]*:([^\s/@]+)@|\blogin\s+\S+\s+password\s+(\S+)/g;

/** Of "data", the long lines are hidden. Of "private", also shorter ones and secrets. Of a "program", only its tokens. */
export type ContentsKind = "data" | "private" | "program";

/** Knows the lines of many files. */
export class ContentsMask {
  /** By their first characters. */
  readonly #quotes = new Map<string, { readonly text: string; readonly file: string }[]>();

  add(file: string, contents: string, kind: ContentsKind): void {
    for (const text of new Set(quotesIn(contents, kind))) {
      const start = text.slice(0, lengthsMin.value);
      const quotes = this.#quotes.get(start) ?? [];
      quotes.push({ text, file });
      this.#quotes.set(start, quotes);
    }
  }

  /** Only the files that a run has read count, so its output does not depend on earlier runs. */
  apply(output: string, wasRead: (file: string) => boolean): string {
    let masked = "";
    for (let at = 0; at < output.length;) {
      let length = 0;
      for (const { text, file } of this.#quotes.get(output.slice(at, at + lengthsMin.value)) ?? [])
        if (text.length > length && output.startsWith(text, at) && wasRead(file)) length = text.length;
      masked += length > 0 ? "***" : output[at];
      at += length || 1;
    }
    return masked;
  }
}

function quotesIn(contents: string, kind: ContentsKind): string[] {
  const linesFrom = (length: number): string[] =>
    contents
      .split("\n")
      .map((line) => line.trim())
      .filter((it) => it.length >= length && /\w/.test(it));
  const tokensIn = (text: string): string[] =>
    text.match(word)?.filter((it) => /\d/.test(it) && /[a-z]/i.test(it)) ?? [];
  if (kind === "data") return linesFrom(lengthsMin.line);
  const values = [assignedSecret, otherSecret]
    .flatMap((pattern) => Array.from(contents.matchAll(pattern), ([, one, other]) => one ?? other ?? ""))
    .filter((it) => it.length >= lengthsMin.value && !/^(?:true|false|none|null)$/i.test(it));
  return kind === "program"
    ? values.flatMap(tokensIn)
    : [...linesFrom(lengthsMin.privateLine), ...tokensIn(contents), ...values];
}
