/*
 * Removes passwords from the texts that a member shows: its log, its errors and its command line.
 */

const hidden = "xxxxx";

/** Hides the password of each URL. The text may be JSON. A password may contain `/` and `@`, so the last `@` ends it. */
export const withoutUrlPasswords = (text: string): string =>
  text.replace(/(:\/\/[^\s/:"\\]*:)(?:(?!:\/\/)(?:\\.|[^\s"\\]))*@/g, `$1${hidden}@`);

/** Hides the password in the value of a flag: `--discovery-password`, or `--discovery-user name:password`. */
export function shownValue(flag: string, value: string): string {
  if (/(^|-)password$/.test(flag)) return hidden;
  return /(^|-)user$/.test(flag) ? value.replace(/:.*/s, `:${hidden}`) : withoutUrlPasswords(value);
}

/** Returns a command line without its passwords. */
export function shownArguments(argv: readonly string[]): string[] {
  return argv.map((word, position) => {
    const before = /^--?([^=]+)$/.exec(argv[position - 1] ?? "")?.[1] ?? "";
    return shownValue(before, word).replace(
      /^(--?([^=]+)=)(.*)/s,
      (_word, start: string, flag: string, value: string) => start + shownValue(flag, value),
    );
  });
}
