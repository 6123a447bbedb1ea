/*
 * Drawing on a canvas: set-up, colours, hatching, and text that fits its place.
 */

import type { View } from "./view.ts";

const colourNames = [
  "ground",
  "panel",
  "line",
  "text",
  "quiet",
  "link",
  "ok",
  "refused",
  "unknown",
  "open",
  "evidence",
  "leader",
  "candidate",
  "pre",
  "follower",
  "down",
  "paused",
  "unseen",
  "fault",
  "shade",
  "reply",
  "progress",
  "laneText",
] as const;
export type Colours = { readonly [name in (typeof colourNames)[number]]: string };

/** Reads the colours from the style sheet, which has a light and a dark set. */
export function readColours(): Colours {
  const css = getComputedStyle(document.documentElement);
  return Object.fromEntries(
    colourNames.map((name) => [name, css.getPropertyValue(`--${name}`).trim()]),
  ) as unknown as Colours;
}

/** By the number of an outcome. */
export const outcomeTones = ({ ok, refused, unknown, open }: Colours): string[] => [ok, refused, unknown, open];

export interface Painting {
  readonly context: CanvasRenderingContext2D;
  readonly view: View;
  readonly colours: Colours;
}

const fontFamily = "system-ui, -apple-system, 'Segoe UI', Roboto, sans-serif";
export const normalFont = `12px ${fontFamily}`;
export const smallFont = `11px ${fontFamily}`;
export const titleFont = `600 11px ${fontFamily}`;

/** Clears the canvas and gives it this size in CSS pixels, at the resolution of the screen. */
export function prepareCanvas(canvas: HTMLCanvasElement, width: number, height: number): CanvasRenderingContext2D {
  const scale = window.devicePixelRatio || 1;
  canvas.style.height = `${height}px`;
  const screenWidth = Math.round(width * scale);
  const screenHeight = Math.round(height * scale);
  if (canvas.width !== screenWidth || canvas.height !== screenHeight) {
    canvas.width = screenWidth;
    canvas.height = screenHeight;
  }
  const context = canvas.getContext("2d");
  if (context === null) throw new Error("it has no 2D canvas");
  context.setTransform(scale, 0, 0, scale, 0, 0);
  context.clearRect(0, 0, width, height);
  context.font = normalFont;
  context.textBaseline = "middle";
  context.textAlign = "left";
  return context;
}

export interface Box {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

export function hatch(context: CanvasRenderingContext2D, { x, y, width, height }: Box, colour: string): void {
  context.save();
  context.beginPath();
  context.rect(x, y, width, height);
  context.clip();
  context.strokeStyle = colour;
  context.lineWidth = 1;
  context.globalAlpha = 0.28;
  context.beginPath();
  for (let start = Math.floor((x - height) / 6) * 6; start < x + width; start += 6) {
    context.moveTo(start, y + height);
    context.lineTo(start + height, y);
  }
  context.stroke();
  context.restore();
}

/** The text, cut with an ellipsis to fit. Empty if not even one character fits. */
export function fitText(context: CanvasRenderingContext2D, text: string, width: number): string {
  if (width < 14) return "";
  if (context.measureText(text).width <= width) return text;
  let length = text.length;
  while (length > 1 && context.measureText(`${text.slice(0, length)}…`).width > width) {
    length = Math.floor(length * 0.8);
  }
  return length <= 1 ? "" : `${text.slice(0, length)}…`;
}
