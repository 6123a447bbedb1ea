/*
 * Text for messages and terminals, which all folders share. The file imports nothing, so that a command can use it
 * without loading a member.
 */

/** Returns the message of a thrown value. It accepts errors of another realm, such as those of Node under Jest. */
export function messageOf(error: unknown): string {
  const hasMessage = typeof error === "object" && error !== null && "message" in error;
  return hasMessage && typeof error.message === "string" ? error.message : String(error);
}

/** Returns the stack trace of a thrown value, or its text if it has none. */
export const stackOf = (error: unknown): string =>
  error instanceof Error ? (error.stack ?? error.message) : String(error);

/** A longer run of characters is data, of which a part says more than nothing. */
const wordLengthMax = 24;

/** Returns the words at the start of the text that fit the length. It cuts only a sole word, or a very long one. */
export function firstWords(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text;
  const space = text.lastIndexOf(" ", lengthMax);
  return text.slice(0, space > 0 && lengthMax - space <= wordLengthMax ? space : lengthMax);
}

/** The beginning of a long text, with "…" at the cut. A mask needs that mark to recognize a piece of a secret. */
export const cutText = (text: string, lengthMax: number): string =>
  text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text;

/** As {@link firstWords}, for the end of the text. */
export function lastWords(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text;
  const from = text.length - Math.floor(lengthMax);
  const space = text.indexOf(" ", from - 1);
  return text.slice(space >= 0 && space - from < wordLengthMax ? space + 1 : from);
}

/** "1 call", "2 calls". With a verb, give both forms: "call fits", "calls fit". */
export const counted = (count: number, one: string, many = `${one}s`): string => `${count} ${count === 1 ? one : many}`;

/** Quotes one word for a POSIX shell, if it needs quotes. */
export const shellWord = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

/**
 * Returns one line for each row, with two spaces between the columns.
 *
 * @param rightAligned the numbers of the columns that hold figures, counted from 0
 */
export function tableLines(rows: readonly (readonly string[])[], rightAligned: readonly number[] = []): string[] {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [column, cell] of row.entries()) widths[column] = Math.max(widths[column] ?? 0, cell.length);
  }
  const padded = (cell: string, column: number): string =>
    rightAligned.includes(column) ? cell.padStart(widths[column] ?? 0) : cell.padEnd(widths[column] ?? 0);
  return rows.map((row) => row.map(padded).join("  ").trimEnd());
}

/** Deepest nesting of brackets that a file may have. Deeper values would overflow the stack of the code that uses them. */
export const nestingMax = 100;

/** Returns the position of the first bracket of a JSON text that nests deeper than {@link nestingMax}. */
export function tooDeepAt(json: string): number | undefined {
  if (json.length <= 2 * nestingMax || countOf("{", json) + countOf("[", json) <= nestingMax) return undefined;
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < json.length; at++) {
    const character = json[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === "\\" ? 1 : 0;
    else if (character === "}" || character === "]") depth--;
    else if ((character === "{" || character === "[") && ++depth > nestingMax) return at;
  }
  return undefined;
}

/** Names the first line of a text that nests deeper than {@link nestingMax}. */
export function nestingProblem(text: string): string | undefined {
  const tooDeep = tooDeepAt(text);
  if (tooDeep === undefined) return undefined;
  return `line ${text.slice(0, tooDeep).split("\n").length} nests deeper than the limit of ${nestingMax} levels`;
}

/** Counts up to one more than {@link nestingMax}. */
function countOf(character: string, text: string): number {
  let count = 0;
  for (let at = text.indexOf(character); at >= 0 && count <= nestingMax; at = text.indexOf(character, at + 1)) count++;
  return count;
}
