/*
 * Assertions, always enabled. A failed assertion stops the member, and both worlds report it as a bug. The text must be
 * a constant: a template would be evaluated at every call.
 */

/** A broken invariant; not used for refused requests or for failures of the world. */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation";
  /** The message without its values. */
  readonly text: string;

  constructor(text: string, values = "") {
    super(`${text}${values}`);
    this.text = text;
  }
}

/** Throws {@link InvariantViolation} when the condition is false. The message shows `a` and `b` after the text. */
export function assert(condition: boolean, text: string, a?: unknown, b?: unknown): asserts condition {
  if (!condition) throw assertionError(text, a, b);
}

/** Keeps `assert` short enough for V8 to inline. Failure reports omit stack frames whose name contains "assert". */
function assertionError(text: string, a: unknown, b: unknown): InvariantViolation {
  return new InvariantViolation(text, a === undefined ? "" : b === undefined ? ` (${a})` : ` (${a}, ${b})`);
}

/**
 * Returns the item at that position, which must be inside the list. Hot loops use a cast instead, because this asserts at
 * every call.
 */
export function at<Item>(list: readonly Item[], position: number): Item {
  const item = list[position];
  assert(item !== undefined, "a position is inside its list", position, list.length);
  return item;
}

/** For the default branch of a switch over a union: a new variant then causes a compile error. */
export function unreachable(value: never): never {
  const text = JSON.stringify(value, (_key, field: unknown) => (typeof field === "bigint" ? `${field}` : field));
  throw new InvariantViolation(`unreachable variant ${text}`);
}
