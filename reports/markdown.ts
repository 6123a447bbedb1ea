/*
 * Puts texts into Markdown. Keys and values of users never become markup.
 */

export const markdownText = (text: string): string => text.replace(/\s+/g, " ").replace(/[!-/:-@[-`{-~]/g, "\\$&");

/** As {@link markdownText}, for a file that is also read as plain text. */
export const lightMarkdownText = (text: string): string =>
  text.replace(/\s+/g, " ").replace(/[\\`*_[\]<>&~#@$|]|^[-+=]/g, "\\$&");

/** The fence is longer than any run of backticks in the text. */
export function codeBlock(text: string): string {
  const fence = "`".repeat(Math.max(2, ...(text.match(/`+/g) ?? []).map(({ length }) => length)) + 1);
  return `${fence}\n${text}\n${fence}`;
}
