/*
 * The horizontal layout of a diagram: where each lane is, and where a text fits. Node cannot measure text, so widths are
 * estimated from the number of characters.
 */
import { firstWords } from "../../core/text.ts";

export const linePx = 13;
/** The mean width of a character of a label, in a wide font. */
const characterPx = 6.1;
const laneGapPx = 5;
const summaryMinPx = 66;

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

  constructor(lanes: readonly { readonly name: string }[], widthPx: number) {
    this.widthPx = widthPx;
    this.isNarrow = widthPx < 500;
    this.leftPx = this.isNarrow ? 22 : 76;
    this.lanePx = (widthPx - this.leftPx) / Math.max(1, lanes.length);
    this.#names = lanes.map(({ name }) => name);
  }

  xOf(lane: string): number {
    return Math.round(this.leftPx + (this.#names.indexOf(lane) + 0.5) * this.lanePx);
  }

  /** A text in the middle of these lanes, or of all. It may reach over other lanes, but stays in the diagram. */
  block(text: string, lanes: readonly string[], linesMax: number): TextBlock {
    const roomPx = this.widthPx - this.leftPx - 14;
    const lines = wrap(text, Math.floor(Math.min(roomPx, 640) / characterPx), linesMax);
    const widthPx = widthOf(lines);
    const xs = (lanes.length === 0 ? this.#names : lanes).map((lane) => this.xOf(lane));
    const middle = xs.length === 0 ? this.widthPx / 2 : (Math.min(...xs) + Math.max(...xs)) / 2;
    const x = Math.max(this.leftPx + 7 + widthPx / 2, Math.min(middle, this.widthPx - 7 - widthPx / 2));
    return { lines, x: Math.round(x), widthPx };
  }

  /** The summary of a lane. In a narrow one, only the first word fits, which is the role. */
  summary(lane: string, phrases: readonly string[]): TextBlock {
    return this.column(lane, this.lanePx < summaryMinPx ? (phrases[0]?.split(" ", 1) ?? []) : phrases);
  }

  /** Phrases that stay within one lane. */
  column(lane: string, phrases: readonly string[]): TextBlock {
    const lengthMax = Math.max(3, Math.floor((this.lanePx - laneGapPx) / characterPx));
    const lines = phrases.flatMap((phrase) => wrap(phrase, lengthMax, 2));
    return { lines, x: this.xOf(lane), widthPx: widthOf(lines) };
  }
}

const widthOf = (lines: readonly string[]): number =>
  Math.round(Math.max(0, ...lines.map(({ length }) => length)) * characterPx);

/** Breaks at spaces or underscores where there are any. Text beyond the last line becomes an ellipsis. */
function wrap(text: string, lengthMax: number, linesMax: number): string[] {
  const lines: string[] = [];
  let rest = text.replace(/\s+/g, " ").trim();
  while (rest.length > lengthMax && lines.length < linesMax - 1) {
    const space = rest.includes(" ") ? rest.lastIndexOf(" ", lengthMax) : rest.lastIndexOf("_", lengthMax - 1) + 1;
    const end = space > lengthMax / 3 ? space : lengthMax;
    lines.push(rest.slice(0, end));
    rest = rest.slice(end).trimStart();
  }
  return [...lines, rest.length > lengthMax ? `${firstWords(rest, lengthMax - 1)}…` : rest];
}
