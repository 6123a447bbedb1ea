/*
 * Text for HTML, XML and terminals. Keys and values come from clients and may contain anything, so every text passes
 * through this file before it enters a page.
 */

const htmlNames: { readonly [character: string]: string } = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
  "'": "&#39;",
};

/** Text for HTML content and quoted attributes. */
export const escapeHtml = (text: string): string =>
  text.replace(/[&<>"']/g, (character) => htmlNames[character] ?? character);

/** By title, in order. `number`: aligned right; `name`: never wrapped; `mono`: fixed width. */
export type Columns = { readonly [title: string]: "text" | "number" | "name" | "mono" };

export const numberColumns = (...titles: readonly string[]): Columns =>
  Object.fromEntries(titles.map((title) => [title, "number"]));

/** @param rows cells as HTML, escaped by the caller */
export function htmlTable(columns: Columns, rows: readonly (readonly string[])[]): string {
  const looks = Object.values(columns).map((look) => (look === "text" ? "" : ` class="${look}"`));
  const head = Object.entries(columns)
    .map(([title, look]) => `<th${look === "number" ? ' class="number"' : ""}>${title}</th>`)
    .join("");
  const body = rows.map((cells) => {
    const row = cells.map((cell, position) => `<td${looks[position] ?? ""}>${cell}</td>`);
    return `<tr>${row.join("")}</tr>`;
  });
  return [`<div class="scroll"><table><thead><tr>${head}</tr></thead><tbody>`, ...body, "</tbody></table></div>"].join(
    "\n",
  );
}

/** Characters that XML 1.0 forbids even when escaped: most control characters, lone surrogates, U+FFFE and U+FFFF. */
const notXml = /[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu;

/** Text for XML content and quoted attributes. Characters that XML cannot contain become U+FFFD. */
export const escapeXml = (text: string): string =>
  text
    .replace(notXml, "\ufffd")
    .replace(/[&<>"']/g, (character) => htmlNames[character] ?? character)
    .replace(/[\t\n\r]/g, (character) => `&#${character.charCodeAt(0)};`);

/** A duration with its unit: 12 ms, 3.25 s, 2 m 05 s. */
export function durationText(durationMs: number): string {
  if (durationMs < 1_000) return `${Math.round(durationMs)} ms`;
  if (durationMs < 60_000) return `${(durationMs / 1_000).toFixed(durationMs < 10_000 ? 2 : 1)} s`;
  const seconds = Math.round(durationMs / 1_000);
  return `${Math.floor(seconds / 60)} m ${String(seconds % 60).padStart(2, "0")} s`;
}

/** 1234567 → 1,234,567, the same in every locale. */
export const countText = (count: number): string => String(Math.round(count)).replace(/\B(?=(\d{3})+$)/g, ",");

/** "1 run", "2,000 runs". @param noun its plural adds an s */
export const amountText = (count: number, noun: string): string =>
  `${countText(count)} ${noun}${count === 1 ? "" : "s"}`;

/** As {@link durationText}, with tenths below 10 ms. */
export const latencyText = (ms: number): string => (ms < 10 ? `${ms.toFixed(1)} ms` : durationText(ms));

/** A time of the history, in whole milliseconds as the simulator records it: 1.250 s. */
export const secondsText = (ms: number): string => `${(Math.floor(ms) / 1_000).toFixed(3)} s`;

/** As {@link secondsText}. A file whose times have no unit shows its own, and its change log follows the last of them. */
export function historyTimeText(atMs: number, ownTimes: readonly number[] | undefined): string {
  if (ownTimes === undefined) return secondsText(atMs);
  const time = ownTimes[Math.floor(atMs)];
  return time === undefined ? "end" : `${Number(time)}`;
}

/** A time of a history as "2026-03-01 14:03:22.150". @param startedAt its time 0, in ISO 8601 */
export const utcText = (startedAt: string, atMs = 0): string =>
  new Date(Date.parse(startedAt) + atMs).toISOString().slice(0, -1).replace("T", " ");

/** The name of a fault on a page. A history records a power loss as a kill. */
export const faultLabel = (event: {
  readonly fault: string;
  readonly detail: string;
  readonly powerLoss?: true;
}): string =>
  event.fault.startsWith("kill") && (event.powerLoss || event.detail.startsWith("power lost"))
    ? "power loss"
    : event.fault;
