/*
 * Hides secrets in texts and in results, because reports end up in CI, and the text of a cause in a repository.
 */
import { textOfBytes, utf8Encode } from "../../core/index.ts";
import { identityOf, withoutBoundMarks, wordsOf } from "../history/logs/identity.ts";
import { isDistinct, plainLengthMin } from "./secrets.ts";

/** Replaces each secret in a text by ***. */
export type Mask = (text: string) => string;

/** As JSON, a URL, a form, a log of single lines, a failure signature and the bytes of a history have it. */
function formsOf(secret: string): string[] {
  const inUrl = encodeURIComponent(secret.replace(/\p{Cs}/gu, ""));
  const inForm = inUrl.replace(/[!'()*]/g, (it) => `%${it.charCodeAt(0).toString(16).toUpperCase()}`);
  const decoded = secret.replace(/%([2-7][\da-f])/gi, (_, code) => String.fromCharCode(Number.parseInt(code, 16)));
  const parts = [decoded, ...secret.split("\n").map((line) => line.trim())].filter(isDistinct);
  // A single word of a password can be an ordinary name.
  const words = [wordsOf(secret)].filter((it) => it.includes(" "));
  const inSignature = [identityOf(secret), ...words].filter((it) => isDistinct(it) && it.length >= plainLengthMin);
  const encoded = [JSON.stringify(secret).slice(1, -1), inUrl, inForm, inForm.replaceAll("%20", "+")];
  return [secret, ...encoded, textOfBytes(utf8Encode(secret)), ...parts, ...inSignature];
}

/** A signature has N for a UUID and for each word with a digit, so it can have other letters of a secret that was cut. */
function cutFormsOf(secret: string): string[] {
  const ends = [...secret.matchAll(/\b[a-z_]*\d/gi)].map(({ 0: start, index }) => index + start.length);
  return [...ends, secret.length].flatMap((end) => [end - 1, end]).map((end) => identityOf(secret.slice(0, end)));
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

type Place = readonly [from: number, to: number];

/**
 * Code that cuts a text before the mask must put one of these marks at the cut, with `cutText` or `boundedLine`. Node's
 * `inspect` closes its quotation before the dots.
 */
const cutMark = / ?(?:[…⋯]|['"`]?\.{3}) ?/g;
const cutPieceMin = 6;
/** A shorter piece would occur in hashes by chance. */
const generatedPieceMin = 8;
/** A word that a person has chosen, such as "k8scluster", can also name a call or a folder, which must stay readable. */
const isGenerated = (word: string): boolean => word.length >= 16 && (word.match(/\d+/g)?.length ?? 0) >= 3;
const longWord = new RegExp(`[A-Za-z\\d]{${generatedPieceMin},}`, "g");

/**
 * Hides only these values, and each of their pieces that touches a cut. A program can also print a piece without a mark,
 * such as the rest of a torn write. That is hidden only if it looks generated, because a secret such as "postgres-test-1"
 * has words that messages and paths need.
 */
export function maskOfValues(secrets: readonly string[]): Mask {
  if (secrets.length === 0) return (text) => text;
  const forms = [...new Set(secrets.flatMap(formsOf))].sort((a, b) => b.length - a.length);
  const whole = new RegExp(forms.map((form) => RegExp.escape(form)).join("|"), "g");
  const atCuts = [...new Set([...forms, ...secrets.flatMap(cutFormsOf)])];
  const generated = new Set(
    forms
      .flatMap((form) => form.match(longWord)?.filter(isGenerated) ?? [])
      .flatMap((word) => [...wordPiecesOf(word)].flatMap(([piece]) => (/\d\D+\d|\D\d+\D/.test(piece) ? piece : []))),
  );
  return (text) => {
    const places = [...piecesAtCuts(text, atCuts)];
    for (let found = whole.exec(text); found; found = whole.exec(text)) places.push([found.index, whole.lastIndex]);
    if (generated.size > 0)
      for (const [piece, at] of wordPiecesOf(text)) if (generated.has(piece)) places.push([at, at + piece.length]);
    return withStars(text, places);
  };
}

/** Each piece of the long words that have a digit, with its position. */
function* wordPiecesOf(text: string): Iterable<readonly [piece: string, at: number]> {
  for (const { 0: word, index } of text.matchAll(longWord))
    if (/\d/.test(word))
      for (let at = 0; at + generatedPieceMin <= word.length; at++)
        yield [word.slice(at, at + generatedPieceMin), index + at];
}

function* piecesAtCuts(text: string, forms: readonly string[]): Iterable<Place> {
  if (!text.includes("…") && !text.includes("⋯") && !text.includes("...")) return;
  const isPiece = (from: number, to: number): boolean =>
    from >= 0 && to <= text.length && forms.some((form) => form.includes(text.slice(from, to)));
  for (const { 0: mark, index } of text.matchAll(cutMark)) {
    // A space beside the mark can belong to the secret.
    for (const to of new Set([index, index + Number(mark.startsWith(" "))])) {
      let from = to - cutPieceMin;
      if (!isPiece(from, to)) continue;
      while (isPiece(from - 1, to)) from--;
      yield [from, to];
    }
    for (const from of new Set([index + mark.length, index + mark.trimEnd().length])) {
      let to = from + cutPieceMin;
      if (!isPiece(from, to)) continue;
      while (isPiece(from, to + 1)) to++;
      yield [from, to];
    }
  }
}

/** Places that overlap get one mark. */
function withStars(text: string, places: Place[]): string {
  let [shown, end] = ["", 0];
  for (const [from, to] of places.sort(([a], [b]) => a - b)) {
    if (from >= end) shown += `${text.slice(end, from)}***`;
    end = Math.max(end, to);
  }
  return shown + text.slice(end);
}

/** Hides these values, and the headers `Authorization` and `Cookie`. */
export function maskOf(secrets: readonly string[] = []): Mask {
  const ofValues = maskOfValues(secrets);
  return (text) =>
    ofValues(headerName.test(text) ? headers.reduce((it, header) => it.replace(header, "$1***"), text) : text);
}

/** Returns how much of a stream can be masked now. The rest must wait for the next part, because a secret may go on there. */
export function lengthBeforeSecret(text: string, secrets: readonly string[]): number {
  const forms = secrets.flatMap(formsOf);
  const longest = Math.max(0, ...forms.map(({ length }) => length));
  let end = text.length;
  for (let at = end - 1; at >= 0 && at > end - longest; at--)
    if (forms.some((form) => at + form.length > end && form.startsWith(text.slice(at, at + form.length)))) end = at;
  return end;
}

/** Whether a recorded text is the masked one. An earlier release can have recorded it without the mask and the marks. */
export function fitsMasked(recorded: string, masked: string): boolean {
  const [earlier, present] = [withoutBoundMarks(recorded), withoutBoundMarks(masked)];
  if (earlier === present || !present.includes("***")) return earlier === present;
  const pattern = RegExp.escape(present).replaceAll(String.raw`\*\*\*`, String.raw`(?:[A-Za-z]+ )?\S+`);
  return new RegExp(`^${pattern}$`).test(earlier);
}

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
