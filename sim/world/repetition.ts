/*
 * Compares two runs of one plan by their effects: the bytes that are sent, the calls to the disks, and the lines of the logs.
 */

import { type CheckResult, resultOf, unknownResult } from "../../scenarios/check/verdict.ts";
import { quoteBytes } from "../../scenarios/workloads/texts.ts";

/** The check that `--verify` adds. */
export const repeatableCheck = "repeatable";

interface Effect {
  readonly text: string;
  readonly bytes: Buffer;
}

/** So many bytes before the first different one are shown, and so many in all. */
const shownBytes = { before: 40, max: 160 };
const reasons =
  "a server may read the processor's number or a real file that changes, and a client may keep state outside its modules";

/** Keeps the effects of the first run, and compares those of the second as they come. */
export class Repetition {
  readonly #first: Effect[] = [];
  #equalCount = 0;
  /** The first effect of the second run that differs. */
  #different: Effect | undefined;

  readonly addFirst = (atMs: number, effect: string, bytes?: Uint8Array): void => {
    this.#first.push(effectOf(atMs, effect, bytes));
  };

  readonly addSecond = (atMs: number, effect: string, bytes?: Uint8Array): void => {
    if (this.#different !== undefined) return;
    const [one, other] = [this.#first[this.#equalCount], effectOf(atMs, effect, bytes)];
    if (one?.text === other.text && one.bytes.equals(other.bytes)) this.#equalCount += 1;
    else this.#different = other;
  };

  /** A difference is no fault of the server, so it leaves the run without a verdict. */
  check(): CheckResult {
    const count = this.#first.length;
    const [before, one, other] = [this.#first[this.#equalCount - 1], this.#first[this.#equalCount], this.#different];
    if (one === undefined && other === undefined)
      return resultOf(repeatableCheck, [], count, `two runs of the plan agree in all ${count} effects`);
    const from = one && other ? Math.max(0, equalBytesOf(one.bytes, other.bytes) - shownBytes.before) : 0;
    const lines = [
      `two runs of the plan differ; ${reasons}`,
      ...(before === undefined ? [] : [`both:   ${effectText(before, 0)}`]),
      `first:  ${effectText(one, from)}`,
      `second: ${effectText(other, from)}`,
    ];
    return unknownResult(repeatableCheck, count, lines.join("\n  "));
  }
}

const effectOf = (atMs: number, effect: string, bytes: Uint8Array | undefined): Effect => ({
  text: `${atMs.toFixed(3)} ms ${effect}`,
  bytes: Buffer.from(bytes ?? []),
});

/** The length of the common beginning, or 0 if all bytes are equal. */
function equalBytesOf(one: Buffer, other: Buffer): number {
  if (one.equals(other)) return 0;
  const position = one.findIndex((byte, at) => byte !== other[at]);
  return position < 0 ? one.length : position;
}

function effectText(effect: Effect | undefined, from: number): string {
  if (effect === undefined) return "its end";
  const { text, bytes } = effect;
  if (bytes.length === 0) return text;
  return `${text}${from === 0 ? "" : `, from byte ${from}:`} ${bytesText(bytes, from)}`;
}

/** Quotes the first bytes from that position on. */
function bytesText(bytes: Buffer, from: number): string {
  const start = bytes.toString("latin1", from, from + shownBytes.max + 1);
  return quoteBytes(start, shownBytes.max, bytes.length - from).replace('"', from > 0 ? '"…' : '"');
}
