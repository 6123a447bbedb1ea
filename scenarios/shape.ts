/*
 * A small validator for JSON values. A shape is a function that returns what is wrong with a value, where, and how to
 * fix it, or undefined if the value is valid. Unknown fields are errors, so that a misspelled field is not silently
 * ignored. `ValueOf` gives the type of the values that a shape accepts, so a format is written only once.
 */
import { didYouMean } from "./similar-names.ts";

/** One problem in a JSON value, and how to fix it. */
export interface ValidationIssue {
  /** For example `plan.clients[3].calls[0].operation.op`. */
  readonly place: string;
  readonly problem: string;
  readonly remedy: string;
}

/** Validates one value. Returns undefined if it is valid. */
export interface Shape<Value = unknown> {
  (value: unknown, place: string): ValidationIssue | undefined;
  /** Never set: it only carries the type. */
  readonly valid?: Value;
  /** Valid values, from which a generator may choose. */
  readonly choices?: readonly Value[];
}

/** The type of the values that a shape accepts. */
export type ValueOf<Of> = Of extends Shape<infer Value> ? Value : never;
/** The type of an object with these fields. */
export type ValuesOf<Of> = { readonly [Field in keyof Of]: ValueOf<Of[Field]> } & {};

export const issueText = ({ place, problem, remedy }: ValidationIssue): string => `${place}: ${problem}; ${remedy}`;

/** Validates the argument of a public function. @throws TypeError with place, problem and remedy */
export function requireShape(shape: Shape, value: unknown, place: string): void {
  const issue = shape(value, place);
  if (issue !== undefined) throw new TypeError(issueText(issue));
}

/** Describes a value in an error message, in at most 60 characters. */
export function describeValue(value: unknown): string {
  if (value === undefined) return "nothing";
  if (Array.isArray(value)) return "a list";
  if (typeof value === "object" && value !== null) return "an object";
  if (typeof value === "function") return "a function";
  const text = typeof value === "string" ? JSON.stringify(value) : String(value);
  return text.length > 60 ? `${text.slice(0, 57)}…` : text;
}

/** The shape of the values that pass a test. @param problem follows the value in the message */
export const satisfying =
  <Value>(isValid: (value: unknown) => boolean, problem: string, remedy: string): Shape<Value> =>
  (value, place) =>
    isValid(value) ? undefined : { place, problem: `${describeValue(value)} ${problem}`, remedy };

/** A string that matches the pattern. @param what describes a valid one */
export const matching = (pattern: Pick<RegExp, "test">, what: string, problem = "is not valid"): Shape<string> =>
  satisfying((value) => typeof value === "string" && pattern.test(value), problem, `write ${what}`);

export const wholeNumber = ({ min, max }: { readonly min: number; readonly max: number }): Shape<number> =>
  satisfying(
    (value) => typeof value === "number" && Number.isInteger(value) && value >= min && value <= max,
    `is not an integer in ${min}..${max}`,
    "write an integer in this range",
  );

/** Adds the values from which a generator may choose. */
export const withChoices = <Value>(choices: readonly Value[], shape: Shape<Value>): Shape<Value> =>
  Object.assign(shape, { choices });

export const trueOrFalse = withChoices(
  [true, false],
  satisfying<boolean>((value) => typeof value === "boolean", "is neither true nor false", "write true or false"),
);

export const aFunction = satisfying((value) => typeof value === "function", "is not a function", "write a function");

export const text = satisfying<string>((value) => typeof value === "string", "is not a string", "write a string");

/** A string that is not empty. */
export const name = matching(/./s, "a string of at least one character", "is not a name");

/** Bytes as a string with one character for each byte. */
export const bytes: Shape<string> = (value, place) => {
  if (typeof value !== "string") {
    return {
      place,
      problem: `${describeValue(value)} is not a string`,
      remedy: "write the bytes as a string, one character for each byte",
    };
  }
  for (let position = 0; position < value.length; position++) {
    if (value.charCodeAt(position) > 0xff) {
      const problem = `character ${position + 1} of ${describeValue(value)} is not a byte`;
      return {
        place,
        problem,
        remedy: "write each byte of the UTF-8 text as one character, for example \\u00e2\\u0082\\u00ac for a euro sign",
      };
    }
  }
  return undefined;
};

export const oneOfTexts = <const Text extends string>(texts: readonly Text[]): Shape<Text> =>
  withChoices(texts, (value, place) =>
    typeof value === "string" && texts.some((text) => text === value)
      ? undefined
      : { place, problem: `${describeValue(value)} is not one of ${texts.join(", ")}`, remedy: "write one of these" },
  );

export const listOf =
  <Item>(item: Shape<Item>): Shape<readonly Item[]> =>
  (value, place) => {
    if (!Array.isArray(value))
      return { place, problem: `${describeValue(value)} is not a list`, remedy: "write [ … ]" };
    for (let position = 0; position < value.length; position++) {
      const issue = item(value[position], `${place}[${position}]`);
      if (issue !== undefined) return issue;
    }
    return undefined;
  };

/** An object with at least one field, whose names are free. */
export const namedOf =
  (each: Shape): Shape =>
  (value, place) => {
    if (!isRecord(value) || Object.keys(value).length === 0) {
      return { place, problem: "it names no function", remedy: "write { name: … }" };
    }
    return Object.entries(value)
      .map(([key, part]) => name(key, `a name in ${place}`) ?? each(part, `${place}.${key}`))
      .find((issue) => issue !== undefined);
  };

export type Fields = { readonly [field: string]: Shape };

/** An object with exactly these fields: all of `needed`, any of `optional`. */
export function objectOf<Needed extends Fields>(needed: Needed): Shape<ValuesOf<Needed>>;
export function objectOf<Needed extends Fields, Optional extends Fields>(
  needed: Needed,
  optional: Optional,
): Shape<ValuesOf<Needed> & Partial<ValuesOf<Optional>>>;
export function objectOf(needed: Fields, optional: Fields = {}): Shape {
  const fields = Object.entries({ ...needed, ...optional });
  return (value, place) => {
    if (!isRecord(value)) return { place, problem: `${describeValue(value)} is not an object`, remedy: "write { … }" };
    for (const field of Object.keys(value)) {
      if (Object.hasOwn(needed, field) || Object.hasOwn(optional, field)) continue;
      const known = [...Object.keys(needed), ...Object.keys(optional)];
      const guess = didYouMean(field, known, "");
      return {
        place: `${place}.${field}`,
        problem: "is an unknown field",
        remedy: `${guess && `${guess} Otherwise `}remove it, or use one of: ${known.join(", ")}`,
      };
    }
    for (const [field, shape] of fields) {
      if (Object.hasOwn(value, field)) {
        const issue = shape(value[field], `${place}.${field}`);
        if (issue !== undefined) return issue;
      } else if (Object.hasOwn(needed, field)) {
        return { place: `${place}.${field}`, problem: "is missing", remedy: "add it" };
      }
    }
    return undefined;
  };
}

/** An object whose shape depends on the string in one of its fields. */
export const byTag =
  <Shapes extends Fields>(tag: string, shapes: Shapes): Shape<ValueOf<Shapes[keyof Shapes]>> =>
  (value, place) => {
    if (!isRecord(value)) return { place, problem: `${describeValue(value)} is not an object`, remedy: "write { … }" };
    const text = value[tag];
    const shape = typeof text === "string" && Object.hasOwn(shapes, text) ? shapes[text] : undefined;
    if (shape !== undefined) return shape(value, place);
    const known = Object.keys(shapes);
    const problem = `${describeValue(text)} is not one of ${known.join(", ")}`;
    const remedy = didYouMean(typeof text === "string" ? text : "", known, "write one of these");
    return { place: `${place}.${tag}`, problem, remedy };
  };

/** Validates with the shape that `pick` selects. */
export const either =
  <Yes, No>(
    shapes: { readonly yes: Shape<Yes>; readonly no: Shape<No> },
    pick: (value: unknown) => boolean,
  ): Shape<Yes | No> =>
  (value, place) =>
    (pick(value) ? shapes.yes : shapes.no)(value, place);

/** A shape that is defined later, for shapes that contain themselves. */
export const later =
  <Value>(shape: () => Shape<Value>): Shape<Value> =>
  (value, place) =>
    shape()(value, place);

export function isRecord(value: unknown): value is { readonly [field: string]: unknown } {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Shows a valid value in the remedy if the whole value has the wrong form. The issues of its parts keep their remedies. */
export const withExample =
  <Value>(shape: Shape<Value>, example: string): Shape<Value> =>
  (value, place) => {
    const issue = shape(value, place);
    return issue?.place === place ? { ...issue, remedy: `write, for example, ${example}` } : issue;
  };
