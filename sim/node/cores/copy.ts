/*
 * Copies messages and records, so that no two nodes share an object, and no later change reaches a disk.
 */

/** Deeper data probably contains itself, which only `structuredClone` can copy. */
const depthMax = 64;
const tooDeep = Symbol("too deep");

/** As `structuredClone`, which is ten times slower for small plain data, and would turn a Buffer into a Uint8Array. */
export function copyOf<Value>(value: Value): Value;
export function copyOf(value: unknown): unknown {
  try {
    return copyAt(value, 0);
  } catch (thrown) {
    if (thrown !== tooDeep) throw thrown;
    return structuredClone(value);
  }
}

const copyAt = (value: unknown, depth: number): unknown =>
  (typeof value === "object" && value !== null) || typeof value === "function" ? copyOfObject(value, depth + 1) : value;

function copyOfObject(value: object, depth: number): unknown {
  if (depth > depthMax) throw tooDeep;
  if (Array.isArray(value)) {
    const items: unknown[] = value.slice();
    for (let at = 0; at < items.length; at++) items[at] = copyAt(items[at], depth);
    return items;
  }
  if (value.constructor !== Object) return Buffer.isBuffer(value) ? Buffer.from(value) : structuredClone(value);
  const copy: Record<string, unknown> = { ...value };
  for (const key in copy) {
    const field = copy[key];
    if (typeof field === "object" || typeof field === "function") copy[key] = copyAt(field, depth);
  }
  return copy;
}
