/*
 * Converts any answer to text, with bytes as Latin-1, ids as decimals and fields sorted by name. Two answers are equal
 * if their texts are equal. Undefined fields are omitted.
 */
import { textOfBytes } from "../../core/bytes/bytes.ts";

export function plain(value: unknown): string {
  return JSON.stringify(value, (_name, part: unknown) => {
    if (part instanceof Uint8Array) return textOfBytes(part);
    if (typeof part === "bigint") return `${part}n`;
    if (typeof part !== "object" || part === null || Array.isArray(part)) return part;
    return Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}
