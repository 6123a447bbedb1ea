/*
 * The horizontal layout of a diagram: where each lane is, and where a text fits. Node cannot measure text, so widths are
 * estimated from the kinds of characters.
 */
import { firstWords, lastWords } from "../../../core/text.ts";

export const linePx = 13;
/** The widths of a label's characters in DejaVu Sans, which is wider than the other usual fonts. The first match counts. */
const characterWidths = [
  [/[ ',.IJijl]/, 3.5],
  [/[-/:;\\f|!()[\]tr]/, 4.5],
  [/["*_`?szc]/, 6],
  [/[@Wm%…—]/, 11],
  [/[#+<=>M^~&GOQw]/, 9.3],
  [/[A-DHKNRUVXZ]/, 8.2],
  [/[ -~]/, 7],
  [/[\u00a0-\u22ff]/, 9.3],
] as const;
const otherCharacterPx = 14;
const pxOf = (character: string): number =>
  characterWidths.find(([kind]) => kind.test(character))?.[1] ?? otherCharacterPx;
/** How much wider than a plain label the style sheet makes a text. */
export const scales = { plain: 1, bold: 1.15, name: 1.09, time: 0.92, summary: 0.95 } as const;
/** A label that is too long keeps so many characters of its end, where long values often differ. */
const endLength = 12;
const columnMinPx = 21;
const laneGapPx = 5;
const summaryMinPx = 66;
/** The column of the steps' numbers, and the least width with that of the times. */
const stepsPx = 22;
const leftMinPx = 76;
/** Between a time and the lanes. */
export const timeGapPx = 4;

/** Centred lines of text. */
export interface TextBlock {
  readonly lines: readonly string[];
  readonly x: number;
  readonly widthPx: number;
}

export class Grid {
  readonly widthPx: number;
  /** A narrow diagram has no column of times. */
  readonly isNarrow: boolean;
  /** Numbers of steps and times stand left of this. */
  readonly leftPx: number;
  readonly lanePx: number;
  readonly #names: readonly string[];

  /** @param times the labels of the rows */
  constructor(lanes: readonly { readonly name: string }[], widthPx: number, times: readonly string[]) {
    this.widthPx = widthPx;
    this.isNarrow = widthPx < 500;
    this.leftPx = this.isNarrow ? stepsPx : Math.max(leftMinPx, stepsPx + widthOf(times, scales.time) + timeGapPx);
    this.lanePx = (widthPx - this.leftPx) / Math.max(1, lanes.length);
    this.#names = lanes.map(({ name }) => name);
  }

  xOf(lane: string): number {
    return Math.round(this.leftPx + (this.#names.indexOf(lane) + 0.5) * this.lanePx);
  }

  /**
   * A text in the middle of these lanes, or of all. It may reach over other lanes, but stays in the diagram.
   *
   * @param lineMaxPx a longer line is wrapped
   */
  block(text: string, lanes: readonly string[], linesMax: number, scale: number, lineMaxPx = 640): TextBlock {
    const roomPx = this.widthPx - this.leftPx - 14;
    const lines = wrap(text, Math.min(roomPx / scale, lineMaxPx), linesMax, endLength);
    const widthPx = widthOf(lines, scale);
    const xs = (lanes.length === 0 ? this.#names : lanes).map((lane) => this.xOf(lane));
    const middle = xs.length === 0 ? this.widthPx / 2 : (Math.min(...xs) + Math.max(...xs)) / 2;
    const x = Math.max(this.leftPx + 7 + widthPx / 2, Math.min(middle, this.widthPx - 7 - widthPx / 2));
    return { lines, x: Math.round(x), widthPx };
  }

  /** The label of a message. It stays clear of the lanes outside its arrow, unless it would be cut for that. */
  label(text: string, from: string, to: string, linesMax: number): TextBlock {
    const clearPx = Math.abs(this.xOf(to) - this.xOf(from)) + 2 * (this.lanePx - laneGapPx);
    const clear = this.block(text, [from, to], Infinity, scales.plain, Math.min(clearPx, 640));
    return clear.lines.length <= linesMax ? clear : this.block(text, [from, to], linesMax, scales.plain);
  }

  /** The summary of a lane. In a narrow one, only the first word fits, which is the role. */
  summary(lane: string, phrases: readonly string[]): TextBlock {
    return this.column(lane, this.lanePx < summaryMinPx ? (phrases[0]?.split(" ", 1) ?? []) : phrases, scales.summary);
  }

  /** Phrases that stay within one lane. */
  column(lane: string, phrases: readonly string[], scale: number): TextBlock {
    const roomPx = Math.max(columnMinPx, (this.lanePx - laneGapPx) / scale);
    const lines = phrases.flatMap((phrase) => wrap(phrase, roomPx, 2));
    return { lines, x: this.xOf(lane), widthPx: widthOf(lines, scale) };
  }
}

const widthOf = (lines: readonly string[], scale: number): number =>
  Math.ceil(scale * Math.max(0, ...lines.map((line) => [...line].reduce((sum, it) => sum + pxOf(it), 0))));

/** The length of the longest beginning that fits. */
function fittingLength(text: string, roomPx: number): number {
  let [length, leftPx] = [0, roomPx];
  for (const character of text) {
    leftPx -= pxOf(character);
    if (leftPx < 0) break;
    length += character.length;
  }
  return length;
}

/** Breaks at spaces or underscores where there are any. Text beyond the last line becomes an ellipsis, except its `kept` last characters. */
function wrap(whole: string, roomPx: number, linesMax: number, kept = 0): string[] {
  const text = whole.replace(/\s+/g, " ").trim();
  const lengthMax = fittingLength(text, roomPx);
  if (text.length === lengthMax) return [text];
  if (linesMax === 1) {
    const rest = `…${lastWords(text, kept).toWellFormed()}`;
    return [firstWords(text, fittingLength(text, roomPx - widthOf([rest], scales.plain))) + rest];
  }
  const space = text.includes(" ") ? text.lastIndexOf(" ", lengthMax) : text.lastIndexOf("_", lengthMax - 1) + 1;
  const end = space > lengthMax / 3 ? space : lengthMax;
  return [text.slice(0, end), ...wrap(text.slice(end), roomPx, linesMax - 1, kept)];
}
