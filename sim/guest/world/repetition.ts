/*
 * Compares two runs of one plan by their effects: the bytes that are sent, the calls to the disks, and the lines of the logs.
 */
import { createHash } from "node:crypto";
import { type CheckResult, resultOf, unknownResult } from "../../../scenarios/check/verdict.ts";

const shownBytesMax = 400;

export class Effects {
  readonly lines: string[] = [];

  readonly add = (atMs: number, effect: string, bytes?: Uint8Array): void => {
    const content = bytes === undefined ? "" : ` ${bytesText(bytes, shownBytesMax)}`;
    const isCut = bytes !== undefined && bytes.length > shownBytesMax;
    const rest = isCut ? ` (SHA-1 ${createHash("sha1").update(bytes).digest("hex").slice(0, 8)})` : "";
    this.lines.push(`${atMs.toFixed(3)} ms ${effect}${content}${rest}`);
  };
}

/** A difference is no fault of the server, so it leaves the run without a verdict. */
export function checkRepetition(first: Effects, second: Effects): CheckResult {
  const count = Math.max(first.lines.length, second.lines.length);
  const position = [...Array(count).keys()].find((at) => first.lines[at] !== second.lines[at]);
  if (position === undefined)
    return resultOf("repeatable", [], count, `two runs of the plan agree in all ${count} effects`);
  const [one, other] = [first, second].map(({ lines }) => lines[position] ?? "its end");
  const remedy = "a client must keep no state outside its modules, and read nothing of this machine";
  return unknownResult(
    "repeatable",
    count,
    `two runs of the plan differ; ${remedy}\n  first:  ${one}\n  second: ${other}`,
  );
}

/** Quotes the first bytes. Those that are not printable become escapes. */
export function bytesText(bytes: Uint8Array, countMax: number): string {
  const text = JSON.stringify(Buffer.from(bytes.subarray(0, countMax)).toString("latin1"));
  const escaped = text.replace(/\\u00(..)|[\x7f-\xff]/g, (all, hex) => `\\x${hex ?? all.charCodeAt(0).toString(16)}`);
  return bytes.length > countMax ? `${escaped}… (${bytes.length} bytes)` : escaped;
}
