/*
 * Keeps control characters away from the terminal. Reports quote names and values from histories, store files and logs,
 * and an escape sequence among them could erase or rewrite a verdict.
 */

/** All but the line end and the tab, and also the characters that change the direction of a text. */
const controls = /[^\P{Cc}\n\t]|[\u202a-\u202e\u2066-\u2069]/gu;

/** JSON keeps its meaning: it has no raw character below the space, and the others get an escape that JSON has too. */
const withEscapes = (text: string): string =>
  text.replace(controls, (character) => {
    const digits = character.charCodeAt(0).toString(16);
    return character < " " ? `\\x${digits.padStart(2, "0")}` : `\\u${digits.padStart(4, "0")}`;
  });

/** From now on, each text that is written to the stream shows its control characters as escapes. Bytes pass unchanged. */
export function escapeControls(stream: NodeJS.WritableStream): void {
  const { write } = stream;
  stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean =>
    Reflect.apply(write, stream, [typeof chunk === "string" ? withEscapes(chunk) : chunk, ...rest]);
}

/** Erases the line of the cursor. */
export function eraseLine(stream: NodeJS.WritableStream): void {
  stream.write(Buffer.from("\r\x1b[2K"));
}
