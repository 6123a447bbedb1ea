/*
 * The values that a store file's own calls, models and conditions exchange. They are JSON, so that a history can record
 * them and a check can compare them.
 */
import { cutText } from "../../core/text.ts";
import { firstDifference } from "../first-difference.ts";
import { describeValue, isRecord, type Shape } from "../shape.ts";
import { checksumText, partOf, withCutEnd } from "./texts.ts";

export const anyJson: Shape = () => undefined;

/**
 * Returns JSON with sorted fields, so that equal values have equal texts. Undefined becomes null.
 *
 * @param what begins the error
 * @throws TypeError for a value that JSON would lose, such as a Set
 */
export function jsonText(value: unknown, what = "it returned"): string {
  return JSON.stringify(value ?? null, (_field, part: unknown) => {
    const kind = Object.prototype.toString.call(part).slice(8, -1);
    if (kind === "Object" && isRecord(part))
      return Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)));
    if (kind === "Number" ? Number.isFinite(part) : ["Array", "String", "Boolean", "Null", "Undefined"].includes(kind))
      return part;
    const shown = kind === "Number" ? describeValue(part) : `a ${kind}`;
    throw new TypeError(`${what} ${shown}; use only numbers, strings, booleans, null, arrays and plain objects`);
  });
}

/** Returns a copy, because the file may change its value later. */
export const jsonOf = (value: unknown): unknown => JSON.parse(jsonText(value));

const shownMax = 120;

/** A text that is cut gets a checksum, so that two with the same beginning look different. */
export const cutJson = (text: string): string =>
  text.length > shownMax ? withCutEnd(text.slice(0, shownMax)) + checksumText(text) : text;

export const shownJson = (value: unknown): string => cutJson(jsonText(value));

/** Cuts long texts. They also lose their common beginning, so that their first difference stays visible. */
export function shownTogether(texts: readonly string[]): string[] {
  const [first = "", second = ""] = texts;
  let same = 0;
  while (same < first.length && first[same] === second[same]) same++;
  const isVisible = same < shownMax - excerptLength || texts.every(({ length }) => length <= shownMax);
  const from = same - excerptLength;
  const common = first.slice(0, first.slice(from, same).indexOf(",") + from + 1);
  return texts.map((text) =>
    cutText(isVisible || !text.startsWith(common) ? text : `…${text.slice(common.length)}`, shownMax),
  );
}

interface Named {
  readonly name: string;
  readonly value: unknown;
}

/** Of two long strings, this many characters are shown from their first difference on. */
const excerptLength = 32;

/**
 * Names the first place at which two values differ: "n1 has 50 at [50], but n2 has 51".
 *
 * @returns undefined if they are equal
 */
export function differenceText(one: Named, other: Named): string | undefined {
  const difference = firstDifference(withoutPrototypes(one.value), withoutPrototypes(other.value));
  if (difference === undefined) return undefined;
  const { path, expected: own, actual: others } = difference;
  const sentence = (first: unknown, place: string, second: unknown): string =>
    `${one.name} has ${partText(first)}${place}, but ${other.name} has ${partText(second)}`;
  if (typeof own !== "string" || typeof others !== "string" || Math.max(own.length, others.length) <= excerptLength)
    return sentence(own, path && ` at ${path}`, others);
  const [ownCharacters, otherCharacters] = [[...own], [...others]];
  let same = 0;
  while (ownCharacters[same] === otherCharacters[same]) same++;
  const from = ownCharacters.slice(0, same).join("").length;
  const excerptOf = (characters: readonly string[]): string | undefined =>
    partOf(characters.join(""), from, characters.slice(0, same + excerptLength).join("").length) || undefined;
  return sentence(
    excerptOf(ownCharacters),
    ` at character ${same}${path && ` of ${path}`}`,
    excerptOf(otherCharacters),
  );
}

const partText = (part: unknown): string => (part === undefined ? "nothing" : shownJson(part));

/** Otherwise an object that lacks the field "constructor" would seem to have it. */
const withoutPrototypes = (value: unknown): unknown =>
  JSON.parse(jsonText(value), (_field, part: unknown) => (isRecord(part) ? Object.setPrototypeOf(part, null) : part));
