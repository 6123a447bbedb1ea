/*
 * The printed form of log entries and configurations, in interaction files, traces and reports. Log positions are printed
 * as term/index, members by the hexadecimal form of their ids. core/peer/describe.ts prints messages.
 */
import { hexOf } from "../ids.ts";
import type { Configuration, Entry } from "./message.ts";

const shownBytesMax = 24;

/** `1/4 "put"`, `1/4 0x00ff`, `2/5 empty`, `2/6 configuration`. Long data is cut and ends in `…`. */
export function describeEntry(entry: Entry): string {
  const position = `${entry.term}/${entry.index}`;
  return `${position} ${entry.kind === "command" ? describeData(entry.data) : entry.kind}`;
}

/** `voters=(1 2 3) learners=(4)`; empty parts are omitted. */
export function describeConfiguration(configuration: Configuration): string {
  const parts: string[] = [];
  for (const part of ["voters", "outgoing", "learners"] as const) {
    if (configuration[part].length > 0) parts.push(`${part}=(${configuration[part].map(hexOf).join(" ")})`);
  }
  return parts.join(" ");
}

/** `"text"` or `0x…`. Long data is cut and ends in `…`. */
export function describeData(data: Uint8Array): string {
  const shown = data.subarray(0, shownBytesMax);
  const end = data.length > shownBytesMax ? "…" : "";
  if (shown.every((byte) => byte >= 0x20 && byte < 0x7f)) return `"${String.fromCharCode(...shown)}"${end}`;
  return `0x${shown.toHex()}${end}`;
}
