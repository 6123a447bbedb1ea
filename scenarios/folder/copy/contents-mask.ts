/*
 * Hides what a command quotes from the user's files. Reports show the last lines of a failed command, and end up in CI.
 */

/** Shorter texts also occur in ordinary messages. */
const lengthsMin = { value: 4, privateLine: 8, line: 16 };
const word = /[\w+-]{8,}/g;
const assignedSecret = /(?:pass(?:w(?:or)?d)?|secret|token|key|auth)["']?[ \t]*[=:][ \t]*["']?([^\s"',]+)/gi;
/** As in a URL, and in a .netrc. */
const otherSecret = /:\/\/[^\s/:@]*:([^\s/@]+)@|\blogin\s+\S+\s+password\s+(\S+)/g;

/** Knows the lines of many files. */
export class ContentsMask {
  /** By their first characters. */
  readonly #quotes = new Map<string, { readonly text: string; readonly file: string }[]>();

  /** @param isPrivate also hides the values of names such as `token`, and the long words with letters and digits */
  add(file: string, contents: string, isPrivate: boolean): void {
    const lines = contents.split("\n").map((line) => line.trim());
    const long = lines.filter((it) => it.length >= lengthsMin[isPrivate ? "privateLine" : "line"] && /\w/.test(it));
    for (const text of new Set(isPrivate ? [...long, ...secretsIn(contents)] : long)) {
      const start = text.slice(0, lengthsMin.value);
      const quotes = this.#quotes.get(start) ?? [];
      quotes.push({ text, file });
      this.#quotes.set(start, quotes);
    }
  }

  /** Only the files that a run has read count, so its output does not depend on earlier runs. */
  apply(output: string, wasRead: (file: string) => boolean): string {
    let masked = "";
    for (let at = 0; at < output.length; ) {
      let length = 0;
      for (const { text, file } of this.#quotes.get(output.slice(at, at + lengthsMin.value)) ?? [])
        if (text.length > length && output.startsWith(text, at) && wasRead(file)) length = text.length;
      masked += length > 0 ? "***" : output[at];
      at += length || 1;
    }
    return masked;
  }
}

function secretsIn(contents: string): string[] {
  const words = contents.match(word)?.filter((it) => /\d/.test(it) && /[a-z]/i.test(it)) ?? [];
  const values = [assignedSecret, otherSecret].flatMap((pattern) =>
    Array.from(contents.matchAll(pattern), ([, one, other]) => one ?? other ?? ""),
  );
  return [...words, ...values].filter((it) => it.length >= lengthsMin.value && !/^(?:true|false|none|null)$/i.test(it));
}
