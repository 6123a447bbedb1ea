/*
 * The place of a page where runs are replayed, and the buttons that open a run there. `browser/replay/` fills it.
 */
import type { CheckResult } from "../../scenarios/check/verdict.ts";
import type { OfferedRun, ReplayOrder } from "../../scenarios/verdict/replay-messages.ts";
import { escapeHtml } from "../host/html.ts";
import { pack } from "./document.ts";

/** @param buttons shown at its top. Without any, the section is hidden until a button elsewhere opens a run. */
export function replaySection(buttons: readonly string[] = []): string {
  return [
    `<section id="replay" tabindex="-1"${buttons.length === 0 ? " hidden" : ""}><h2>Time travel</h2>`,
    `<div class="tools">${buttons.join("")}<span id="replay-status" role="status"></span></div>`,
    "<noscript><p>The replay needs a browser with scripts.</p></noscript>",
    '<div id="replay-view"></div></section>',
  ].join("\n");
}

/** A button that opens the run in the page's {@link replaySection}. */
export function replayButton({ label, ...offer }: OfferedRun & { readonly label: string }): string {
  const pictured = offer.isPictured === true ? " data-pictured" : "";
  return `<button type="button" data-replay="${pack(offer)}"${pictured}>${escapeHtml(label)}</button>`;
}

/** The options with which a run was made, as far as they change it. Its checks tell them. */
export const modeOfChecks = (checks: readonly Pick<CheckResult, "name">[]): Omit<ReplayOrder, "source"> => ({
  invariants: !checks.some(({ name }) => name === "crashes"),
  verify: checks.some(({ name }) => name === "repeatable"),
});
