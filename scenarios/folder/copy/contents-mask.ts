/*
 * Hides what a command quotes from a private file. Reports show the last lines of a failed command, and end up in CI.
 */

const [lengthMin, secretLengthMin] = [8, 4];
const word = /[\w+-]{8,}/g;
const assignedSecret = /(?:pass(?:w(?:or)?d)?|secret|token|key|auth)["']?[ \t]*[=:][ \t]*["']?([^\s"',]+)/gi;
/** As in a URL, and in a .netrc. */
const otherSecret = /:\/\/[^\s/:@]*:([^\s/@]+)@|\blogin\s+\S+\s+password\s+(\S+)/g;

/**
 * Returns a function that replaces the whole lines of these contents, the values of names such as `token`, and the long
 * words with letters and digits. Other words also occur in ordinary messages.
 */
export function maskOfContents(contents: string): (text: string) => string {
  const lines = new Set(contents.split("\n").map((line) => line.trim()));
  const words = new Set(contents.match(word)?.filter((it) => /\d/.test(it) && /[a-z]/i.test(it)));
  const values = [assignedSecret, otherSecret].flatMap((pattern) =>
    Array.from(contents.matchAll(pattern), ([, one, other]) => one ?? other ?? ""),
  );
  // A file with a single word is often a token.
  const alone = /^\s*(\S+)\s*$/.exec(contents)?.[1] ?? "";
  const secrets = [...new Set(alone.length < lengthMin ? values : [alone, ...values])]
    .filter((it) => it.length >= secretLengthMin && !/^(?:true|false|none|null)$/i.test(it))
    .sort((a, b) => b.length - a.length);
  return (text) =>
    secrets
      .reduce(
        (masked, secret) => masked.replaceAll(secret, "***"),
        text.replace(/\S.*/g, (line) => (lines.has(line.trimEnd()) ? "***" : line)),
      )
      .replace(word, (it) => (words.has(it) ? "***" : it));
}
