/*
 * Small changes of the sources, as text: the code to find and the code that replaces it. White space, comments and
 * trailing commas do not count when the code is searched, so a change still fits after sources were moved or
 * formatted, or got other comments. Each piece of code must be found exactly once.
 *
 *     Votes are granted without comparing logs.
 *
 *     In core/raft/follower.ts replace
 *       const isGranted = canVote && isUpToDate(message);
 *     with
 *       const isGranted = canVote;
 */

export interface CodeChange {
  /** The lines before the first replacement: what the change does, and labelled facts about it. */
  readonly about: string;
  readonly replacements: readonly Replacement[];
}

export interface Replacement {
  /** Path from the project's root. */
  readonly path: string;
  readonly find: string;
  readonly replacement: string;
}

/** @throws Error that names the line at which the format is broken */
export function parseCodeChange(text: string): CodeChange {
  const about: string[] = [];
  const replacements: { path: string; find: string[]; replacement: string[] }[] = [];
  let target = about;
  for (const [index, line] of text.split("\n").entries()) {
    const path = /^In (\S+) replace$/.exec(line)?.[1];
    const last = replacements.at(-1);
    if (path !== undefined) {
      const next = { path, find: [], replacement: [] };
      replacements.push(next);
      target = next.find;
    } else if (line === "with" && last !== undefined) {
      if (target !== last.find) throw new Error(`line ${index + 1}: "with" without a line "In PATH replace" before it`);
      target = last.replacement;
    } else target.push(line);
  }
  if (replacements.length === 0) throw new Error('there is no line "In PATH replace"');
  if (target !== replacements.at(-1)?.replacement) throw new Error('the last replacement has no line "with"');
  return {
    about: about.join("\n").trim(),
    replacements: replacements.map(({ path, find, replacement }) => ({
      path,
      find: find.join("\n").trim(),
      replacement: replacement.join("\n").trimEnd(),
    })),
  };
}

/** @throws Error when the code to find is missing, or is there more than once */
export function applyReplacement(content: string, { path, find, replacement }: Replacement): string {
  const places = [...content.matchAll(patternOf(find))];
  const [place] = places;
  if (place === undefined) throw new Error(`${path} does not contain this code: ${find}`);
  if (places.length > 1) throw new Error(`${path} contains this code ${places.length} times: ${find}`);
  return content.slice(0, place.index) + replacement.trimStart() + content.slice(place.index + place[0].length);
}

/** The files that a change touches, with their new content. */
export function applyCodeChange(change: CodeChange, read: (path: string) => string): ReadonlyMap<string, string> {
  const files = new Map<string, string>();
  for (const replacement of change.replacements) {
    const { path } = replacement;
    files.set(path, applyReplacement(files.get(path) ?? read(path), replacement));
  }
  return files;
}

const tokens = /"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\.)*`|[\w$#]+|\S/g;
const between = String.raw`(?:\s|//[^\n]*\n|/\*[^]*?\*/)*`;

/** Matches the same tokens, whatever white space, comments and trailing commas stand between them. */
function patternOf(code: string): RegExp {
  const parts = (code.match(tokens) ?? []).map((token) => {
    const text = RegExp.escape(token);
    const isName = /^[\w$#]+$/.test(token);
    return isName ? `(?<![\\w$#])${text}(?![\\w$#])` : /^[)\]}]$/.test(token) ? `,?${between}${text}` : text;
  });
  return new RegExp(parts.join(between), "g");
}
