/*
 * Keeps control characters away from the terminal. Reports quote names and values from histories, store files and logs,
 * and an escape sequence among them could erase or rewrite a verdict. A CI runner would likewise obey a quoted command.
 */

/** All but the line end and the tab, and also the characters that change the direction of a text. */
const controls = /[^\P{Cc}\n\t]|[\u202a-\u202e\u2066-\u2069]/gu;

/** One character of each command to a CI runner: `##[error]` or `##vso[task.complete]` anywhere, and `::error::` first in a line. */
const runnerCommands = /\[(?<=##\w{0,10}\[)|:(?=:[a-z][\w-]*[ :])(?<=^[^\S\n]*:)/gim;

/** JSON keeps its meaning: it has no raw character below the space, and the others get an escape that JSON has too. */
function escapeOf(character: string): string {
  const digits = character.charCodeAt(0).toString(16);
  return character < " " ? `\\x${digits.padStart(2, "0")}` : `\\u${digits.padStart(4, "0")}`;
}

/** Also for files that a user may print. */
export const withoutControls = (text: string): string => text.replace(controls, escapeOf);

/** Also disarms the commands to a CI runner. */
export const withEscapes = (text: string): string => withoutControls(text).replace(runnerCommands, escapeOf);

/** From now on, each text that is written to the stream shows its control characters as escapes. Bytes pass unchanged. */
export function escapeControls(stream: NodeJS.WritableStream): void {
  const { write } = stream;
  stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean =>
    Reflect.apply(write, stream, [typeof chunk === "string" ? withEscapes(chunk) : chunk, ...rest]);
}

/** Writes Faultline's own command to GitHub's runner. Only the colons at its beginning get no escape. */
export function writeRunnerCommand(stream: NodeJS.WritableStream, line: string): void {
  stream.write(Buffer.from(`::${withEscapes(line.replace(/^::/, ""))}\n`));
}

/** Erases the line of the cursor. */
export function eraseLine(stream: NodeJS.WritableStream): void {
  stream.write(Buffer.from("\r\x1b[2K"));
}
