/*
 * Hides secrets in texts and in results, because reports end up in CI, and the text of a cause in a repository.
 */
import { textOfBytes, utf8Encode } from "../../core/index.ts";
import { identityOf } from "../history/logs/identity.ts";
import { isDistinct, plainLengthMin } from "./secrets.ts";

/** Replaces each secret in a text by ***. */
export type Mask = (text: string) => string;

/** As JSON, a URL, a form, a log of single lines, a failure signature and the bytes of a history have it. */
function formsOf(secret: string): string[] {
  const inUrl = encodeURIComponent(secret.replace(/\p{Cs}/gu, ""));
  const inForm = inUrl.replace(/[!'()*]/g, (it) => `%${it.charCodeAt(0).toString(16).toUpperCase()}`);
  const decoded = secret.replace(/%([2-7][\da-f])/gi, (_, code) => String.fromCharCode(Number.parseInt(code, 16)));
  const parts = [decoded, ...secret.split("\n").map((line) => line.trim())].filter(isDistinct);
  const inSignature = [identityOf(secret)].filter((it) => isDistinct(it) && it.length >= plainLengthMin);
  const encoded = [JSON.stringify(secret).slice(1, -1), inUrl, inForm, inForm.replaceAll("%20", "+")];
  return [secret, ...encoded, textOfBytes(utf8Encode(secret)), ...parts, ...inSignature];
}

const headerName = /authorization|cookie/i;
/** What programs print between the name and the value, as in `'Cookie': ['` or `Cookie:[`. */
const gap = String.raw`(?:\\?["'],|\\?["']? ?(?::|=>?)) ?\[? ?(?:b?\\?["'])?`;
const pair = String.raw`[\w.%-]+=(?:\\?"[^\s"\\]+\\?"|[^\s;,"'\\\]}=][^\s;,"'\\\]}]*)`;
const credentials = String.raw`(?:bearer|basic) [\w+/.~=|:%-]+|(?:[\w-]+ )?(?:${pair}(?:, ?${pair})*|(?![\d.]+\b)(?=[\w+/.~=-]{0,200}\d)[\w+/.~=-]{8,})`;
/**
 * The first group of each stays. Outside a message, the value must look like that of a header, so that an error such as
 * "invalid cookie: timeout" keeps its words.
 */
const headers = [
  /(\r\n(?:(?:proxy-)?authorization|(?:set-)?cookie): ?)[^\r\n]+/gi,
  /(\bauthorization["']?: ?b?["'])[^"'\n]+/gi,
  new RegExp(`((?:\\b|http_|\\\\n)authorization${gap})(?:${credentials})`, "gi"),
  new RegExp(`((?:\\b|http_|\\\\n)cookie${gap})${pair}(?:; ?${pair})*`, "gi"),
];

/** Hides only these values. It also hides the beginning or the end of one, if a report has cut off the rest. */
export function maskOfValues(secrets: readonly string[]): Mask {
  if (secrets.length === 0) return (text) => text;
  const forms = [...new Set(secrets.flatMap(formsOf))].sort((a, b) => b.length - a.length);
  const anyOf = (texts: readonly string[]): string => texts.map((text) => RegExp.escape(text)).join("|");
  const starts = new RegExp(anyOf(forms.map((form) => form.slice(0, plainLengthMin))));
  const [whole, cut] = [new RegExp(anyOf(forms), "g"), new RegExp(`(?:${starts.source})\\S*?(?= ?(?:…|\\.{3}))`, "g")];
  const unlessOther = (start: string): string => (forms.some((form) => form.startsWith(start)) ? "***" : start);
  const end = new RegExp(`(?<=…)\\S*?(?:${anyOf(forms.map((form) => form.slice(-plainLengthMin)))})`, "g");
  const withoutEnds = (text: string): string =>
    text.includes("…") ? text.replace(end, (it) => (forms.some((form) => form.endsWith(it)) ? "***" : it)) : text;
  return (text) => withoutEnds(starts.test(text) ? text.replace(whole, "***").replace(cut, unlessOther) : text);
}

/** Hides these values, and the headers `Authorization` and `Cookie`. */
export function maskOf(secrets: readonly string[] = []): Mask {
  const ofValues = maskOfValues(secrets);
  return (text) =>
    ofValues(headerName.test(text) ? headers.reduce((it, header) => it.replace(header, "$1***"), text) : text);
}

/** Whether a recorded text is the masked one. An earlier release can have recorded it without the mask. */
export const fitsMasked = (recorded: string, masked: string): boolean =>
  recorded === masked ||
  (masked.includes("***") &&
    new RegExp(`^${RegExp.escape(masked).replaceAll(String.raw`\*\*\*`, String.raw`(?:[A-Za-z]+ )?\S+`)}$`).test(
      recorded,
    ));

/** Faultline reads these fields again, for example to replay a run. No program's words enter them. */
const exactFields = new Set([
  ...["plan", "digest", "projectFiles", "sources", "memberLogs"],
  ...["type", "kind", "phase", "rule", "verdict", "fault"],
]);

/**
 * Masks each text in a result, so that a new field needs no care. It copies only the parts that change.
 *
 * @param names those of the target, the machines and the commands. Steps refer to them, so they stay even if a password
 * equals one
 */
export function withMask<Value>(result: Value, mask: Mask, names: readonly string[]): Value {
  const masked = (value: unknown): unknown => {
    if (typeof value === "string") {
      const text = mask(value);
      return text === value || names.includes(value) ? value : text;
    }
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value;
    if (Array.isArray(value)) return ofList(value);
    if (value instanceof Set) return new Set(ofList([...value]));
    if (value instanceof Map) return new Map([...value].map(([key, own]) => [masked(key), masked(own)]));
    return ofFields(value as Record<string, unknown>);
  };
  const ofList = (list: readonly unknown[]): readonly unknown[] => {
    const items = list.map(masked);
    return items.every((item, at) => item === list[at]) ? list : items;
  };
  const ofFields = (fields: Record<string, unknown>): object => {
    let copy: Record<string, unknown> | undefined;
    for (const key in fields) {
      // Some tables have sentences as their keys.
      const name = key.includes(" ") ? mask(key) : key;
      const own = exactFields.has(key) ? fields[key] : masked(fields[key]);
      if (name === key && own === fields[key]) continue;
      copy ??= { ...fields };
      if (name !== key) delete copy[key];
      copy[name] = own;
    }
    return copy ?? fields;
  };
  return masked(result) as Value;
}
