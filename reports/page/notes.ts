/*
 * The lines between the verdict of a run and its picture. The page of a run and the overview share them.
 */
import { testedByAll, testedText } from "../../scenarios/history/tested.ts";
import { likelyCausesOf, type RecordedDrill } from "../explain/drill-record.ts";
import { findingOf } from "../explain/verdict.ts";
import { escapeHtml } from "../host/html.ts";

/** A line that the reader must not miss. @param title a constant */
export const warning = (title: string, text: string): string =>
  `<p class="finding"><b>${title}:</b> ${escapeHtml(text)}</p>`;

export const quietNote = (text: string | undefined): string =>
  text === undefined ? "" : `<p class="quiet">${escapeHtml(text)}</p>`;

/** Empty unless the run is a violated drill of another program. */
export function findingNote(run: Parameters<typeof findingOf>[0]): string {
  const finding = findingOf(run);
  return finding === undefined ? "" : warning("A finding about the target", `${finding}.`);
}

/** One line for each known bug of etcd that can explain the run. */
export const likelyNote = (run: RecordedDrill): string =>
  likelyCausesOf(run)
    .map(({ text, url }) => warning("Likely cause", `${text}: ${url}`))
    .join("");

/** One line for each program that these runs tested. */
export const testedNote = (runs: Parameters<typeof testedByAll>[0]): string =>
  testedByAll(runs)
    .map((tested) => quietNote(`Tested: ${testedText(tested)}`))
    .join("");

/** A box with commands, each after its purpose. */
export function commandBox(...commands: readonly (readonly [purpose: string, command: string])[]): string {
  const lines = commands.map(
    ([purpose, command]) => `<div><span class="quiet">${purpose}:</span> <code>${escapeHtml(command)}</code></div>`,
  );
  return `<div class="repeat">${lines.join("")}</div>`;
}
