/*
 * Puts texts into Markdown. Keys and values of users never become markup, and control characters become escapes.
 */
import { withoutControls } from "./terminal.ts";

const oneLineOf = (text: string): string => withoutControls(text.replace(/\s+/g, " "));

export const markdownText = (text: string): string => oneLineOf(text).replace(/[!-/:-@[-`{-~]/g, "\\$&");

/** As {@link markdownText}, for a file that is also read as plain text. */
export const lightMarkdownText = (text: string): string =>
  oneLineOf(text).replace(/[\\`*_[\]<>&~#@$|]|^[-+=]/g, "\\$&");

/** The fence is longer than any run of backticks in the text. */
export function codeBlock(text: string): string {
  const fence = "`".repeat(Math.max(2, ...(text.match(/`+/g) ?? []).map(({ length }) => length)) + 1);
  return `${fence}\n${withoutControls(text)}\n${fence}`;
}
