/*
 * The first part of an overview: each cause of failure once, with the picture of its smallest example.
 */

import { shrunkCauseOf } from "../../scenarios/verdict/signature/signatures.ts";
import { areAtPoints, type Cause, runsText, seedsText } from "../explain/campaign/causes.ts";
import { repeatLine } from "../explain/repeat-line.ts";
import { amountText, countText, escapeHtml } from "../host/html.ts";
import { markupText } from "../host/markup.ts";
import { causeAnchor } from "./cause-sections.ts";
import { type PicturedRun, pictureOf, verdictHeading } from "./diagram/picture.ts";
import { commandBox, findingNote, likelyNote, warning } from "./notes.ts";

export interface PicturedCause extends Cause {
  /** The example with its history. Without its files, the picture has only the steps. */
  readonly pictured: PicturedRun | undefined;
  /** Relative address of the example's page. */
  readonly link: string | undefined;
}

/** Further causes have only their sentence. */
export const picturesMax = 12;

export function causeSection(causes: readonly PicturedCause[]): string {
  if (causes.length === 0) return "";
  const signatures = causes.reduce((sum, cause) => sum + cause.signatures, 0);
  const entries = causes.length === 1 ? " in one entry" : ` in ${countText(causes.length)} entries`;
  const title =
    signatures === 1
      ? "One failure signature"
      : `${countText(signatures)} failure signatures${signatures > causes.length ? entries : ""}`;
  return [`<h2 id="causes">${title}</h2>`, causes.length === 1 ? "" : listOf(causes), ...causes.map(sectionOf)].join(
    "\n",
  );
}

function listOf(causes: readonly Cause[]): string {
  const items = causes.map((cause, position) => {
    const excused = cause.excuse === undefined ? "" : ", excused";
    const sideEffects = cause.sideEffects.map((it) => `<br>with ${escapeHtml(it)}`).join("");
    return `<li><a href="#entry-${position + 1}">${escapeHtml(cause.key)}</a> (${runsText(cause)}${excused})${sideEffects}</li>`;
  });
  return `<ol>${items.join("")}</ol>`;
}

function sectionOf(
  { example: { summary }, runs, pictured, link, excuse, harms }: PicturedCause,
  position: number,
): string {
  const shown = pictured ?? { ...summary, history: [] };
  const hasPicture = summary.verdict === "violated" && position < picturesMax && (pictured ?? summary.explanation);
  const [own] = summary.causes ?? [];
  const anchor = own === undefined ? "" : `#${causeAnchor(own.cause)}`;
  const report = link === undefined ? "" : ` · <a href="${escapeHtml(link)}${anchor}">open its report</a>`;
  const seeds = areAtPoints(runs) ? "" : `: ${escapeHtml(seedsText(runs))}`;
  return [
    `<section class="cause" id="entry-${position + 1}">`,
    markupText(verdictHeading(shown, "h3")),
    ...(excuse === undefined
      ? (summary.causes ?? []).map(({ cause }) => warning("New failure signature", shrunkCauseOf(cause, summary)))
      : [warning("Excused", excuse)]),
    own && shrunkCauseOf(own.cause, summary) !== own.cause
      ? `<p class="quiet">Before shrinking: ${escapeHtml(own.cause)}</p>`
      : "",
    ...harms.map((harm) => `<p class="quiet">With it: ${escapeHtml(harm)}</p>`),
    position === 0 ? findingNote(summary) : "",
    likelyNote(summary),
    `<p class="quiet">${amountText(runs.length, "run")}${seeds}${report}</p>`,
    commandBox(["repeat", summary.explanation?.repeat ?? repeatLine(summary)]),
    hasPicture ? markupText(pictureOf(shown, { rowsMax: 18 })) : "",
    "</section>",
  ].join("\n");
}
