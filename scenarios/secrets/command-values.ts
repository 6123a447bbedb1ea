/*
 * Finds the named values in scripts and command lines. secrets.ts decides which of them are secrets.
 */
import type { NamedValue } from "./secrets.ts";

/** As in `A=b`, `A='b c'` and `'A=b c'`. A value with $ is not known before the run. */
const assignment = /'(\w+)=([^']+)'|\b(\w+)=(?:'([^']+)'|"([^"$]+)"|([^\s"'$;&|()]+))/g;
const option = /(?<![\w-])(--[\w-]+|-u)(?:=|[ \t]+)(?:'([^']+)'|"([^"$]+)"|([^\s"'$;&|()-][^\s"'$;&|()]*))/g;
/** Stricter than the rule for variables, because the word after an option without a value is something else. */
const secretOption =
  /^-u$|^--user$|^--(?!no-|ask-|skip-|show-|print-)(?:[\w-]*-)?(?:pass(?:w(?:or)?d|phrase)?|secret|token|(?:api|access|secret|private|encryption)-?key)$/i;
const otherSecret = /:\/\/[^\s/:@]*:([^\s/@$]+)@|\b(?:Bearer|Basic) ([\w+/.~=-]+)/g;

const ofOption = (name: string, value: string): NamedValue[] =>
  secretOption.test(name) ? [[name === "-u" ? "user" : name.slice(2).replaceAll("-", "_"), value]] : [];

function pairsIn(text: string, pattern: RegExp): NamedValue[] {
  return Array.from(text.matchAll(pattern), (match) => {
    const [name = "", value = ""] = match.slice(1).filter(Boolean);
    return [name, value];
  });
}

/** The assignments of a shell script, and its options, URLs and headers that can have a secret. */
export const valuesInScript = (script: string): NamedValue[] => [
  ...pairsIn(script, assignment),
  ...pairsIn(script, option).flatMap(([name, value]) => ofOption(name, value)),
  ...Array.from(
    script.matchAll(otherSecret),
    ([, password, token = ""]): NamedValue => (password === undefined ? ["TOKEN", token] : ["PASSWORD", password]),
  ),
];

/** Each setting of a target such as `./kv.ts:name=value,name=value`. A comma belongs to a value unless a setting follows. */
export const targetSetting = /(?<=^(?!command:|nodes:)[^:=]+:(?:.*,)?)([\w-]+)=(.*?)(?=,[\w-]+=|$)/gs;

/** The same for the words of a command. Each of them can be a script, or a target with settings. */
export function valuesInWords(words: readonly string[]): NamedValue[] {
  return words.flatMap((word, at): NamedValue[] => {
    const before = words[at - 1] ?? "";
    if (secretOption.test(before) && !word.startsWith("-")) return ofOption(before, word);
    const [, name, value = ""] = /^([\w-]+)=(.*)$/s.exec(word) ?? [];
    if (name?.startsWith("-")) return secretOption.test(name) ? ofOption(name, value) : valuesInWords([value]);
    if (name !== undefined && !/\s/.test(value)) return [[name, value]];
    const settings = /^\S+:[\w-]+=/.test(word) ? pairsIn(word, targetSetting) : [];
    return settings.length > 0 ? settings : valuesInScript(word);
  });
}
