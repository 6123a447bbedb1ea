/*
 * Fills the placeholders of a user's shell command, such as `{dir}`. Each value is quoted for the place where its
 * placeholder stands, so the command receives it unchanged, even if it has blanks, quotes or dollar signs.
 * Source: POSIX, "Shell Command Language", sections 2.2, 2.6.3 and 2.7.4.
 */
import { shellWord } from "../../../core/text.ts";

/** Returns one word, a list of words, or undefined to leave the placeholder as it is. */
export type ValueOf = (name: string) => string | readonly string[] | undefined;

/** `${NAME}` is a variable of the shell. */
const placeholder = /(?<!\$)\{([a-z][a-z-]*)\}/g;
/** The end of a command line whose next word is the script of another shell. */
const beforeScript = /(?:^|[\s/;&|(])(?:ba|da|a|k|z)?sh(?:\s+(?:-\w*o \w+|--?\w+))*\s+-\w*c\w*\s+$/;

export const placeholdersIn = (line: string): string[] => [...line.matchAll(placeholder)].map(([, name = ""]) => name);

/**
 * Fills the placeholders of a shell command. They may stand bare, in single or double quotes, in a command substitution,
 * in a here-document, or in the quoted script of `sh -c`. A list is several words; in quotes it is their command line.
 */
export function fillShellCommand(line: string, valueOfName: ValueOf): string {
  return line.replace(placeholder, (written, name: string, at: number) => {
    const value = valueOfName(name);
    return value === undefined ? written : (quotedAfter(line.slice(0, at), value) ?? written);
  });
}

/** Fills the placeholders in the arguments of a program. Only the script of `sh -c` needs quotes. */
export function fillArguments(words: readonly string[], valueOfName: (name: string) => string | undefined): string[] {
  return words.map((word, position) =>
    beforeScript.test(`${words.slice(0, position).join(" ")} `)
      ? fillShellCommand(word, valueOfName)
      : word.replace(placeholder, (written, name: string) => valueOfName(name) ?? written),
  );
}

/** A part of the command that has begun and not ended. `from` is the position of its content. */
interface OpenPart {
  readonly kind: "(" | "'" | '"' | "`" | "comment" | "document" | "literal document";
  readonly from: number;
  /** The text that ends it. */
  readonly end: string;
}

/** Returns the text that gives the value after `before`; undefined in a comment or after a backslash. */
function quotedAfter(before: string, value: string | readonly string[]): string | undefined {
  const part = openPartOf(before);
  if (part === "escape" || part?.kind === "comment") return undefined;
  const words = typeof value === "string" ? shellWord(value) : value.map(shellWord).join(" ");
  // In `$HOME{instance}`, the value must not continue the name of the variable.
  const separator = /\$[A-Za-z_]\w*$/.test(before) ? '""' : "";
  if (part === undefined || part.kind === "(") return separator + words;
  const content = before.slice(part.from);
  const isScript = part.kind === "`" || beforeScript.test(before.slice(0, part.from - 1));
  const script = part.kind === "'" ? content : content.replace(/\\([$`"\\])/g, "$1");
  const text = isScript ? quotedAfter(script, value) : typeof value === "string" ? value : words;
  if (text === undefined || part.kind === "literal document") return text;
  if (part.kind === "'") return text.replaceAll("'", "'\\''");
  return part.kind === '"' ? separator + text.replace(/[$`"\\]/g, "\\$&") : text.replace(/[$`\\]/g, "\\$&");
}

/** Returns the innermost part that is open at the end of the text. */
function openPartOf(text: string): OpenPart | "escape" | undefined {
  const open: OpenPart[] = [];
  /** Here-documents that begin with the next line. */
  const documents: Omit<OpenPart, "from">[] = [];
  for (let at = 0; at < text.length; at++) {
    const part = open.at(-1);
    const kind = part?.kind ?? "(";
    const character = text.charAt(at);
    if (part !== undefined && text.startsWith(part.end, at)) {
      open.pop();
      // The line break at the end of a comment or document is read again, because it can begin a document.
      at += part.end.length - (part.end.endsWith("\n") ? 2 : 1);
    } else if (kind === "'" || kind === "comment" || kind === "literal document") continue;
    else if (character === "\\") {
      if (++at === text.length) return "escape";
    } else if (kind === "`") continue;
    else if (character === "`") open.push({ kind: "`", from: at + 1, end: "`" });
    else if (character === "(" && (kind === "(" || text[at - 1] === "$"))
      open.push({ kind: "(", from: at + 1, end: ")" });
    else if (kind !== "(") continue;
    else if (character === "'" || character === '"') open.push({ kind: character, from: at + 1, end: character });
    else if (character === "#" && /^[\s;&|(]?$/.test(text.charAt(at - 1)))
      open.push({ kind: "comment", from: at, end: "\n" });
    else if (character === "<") documents.push(...documentAt(text, at));
    else if (character === "\n")
      open.push(...documents.splice(0, 1).map((document) => ({ ...document, from: at + 1 })));
  }
  return open.at(-1);
}

function documentAt(text: string, at: number): Omit<OpenPart, "from">[] {
  const [, quote, word] = (text[at - 1] === "<" ? null : /^<<-?\s*(['"\\]?)([A-Za-z_]\w*)/.exec(text.slice(at))) ?? [];
  return word === undefined ? [] : [{ kind: quote === "" ? "document" : "literal document", end: `\n${word}\n` }];
}
