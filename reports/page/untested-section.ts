/*
 * The list of what was not tested, for the page of a run and for an overview.
 */
import type { Untested } from "../../scenarios/verdict/untested.ts";
import { untestedText } from "../explain/untested-text.ts";
import { countText, escapeHtml } from "../host/html.ts";

/** Further entries are folded. */
const shownMax = 20;

/** Empty if everything was tested. The required entries come first. */
export function untestedSection(untested: readonly Untested[] = [], label = ""): string {
  if (untested.length === 0) return "";
  const items = untested
    .toSorted((a, b) => Number(b.isRequired === true) - Number(a.isRequired === true))
    .map((entry) => {
      const mark = entry.isRequired ? '<span class="word unknown">required</span> ' : "";
      return `<li>${mark}${escapeHtml(untestedText(entry))}</li>`;
    });
  const more = items.slice(shownMax);
  return [
    `<h2 id="untested">Not tested${label}</h2><ul>${items.slice(0, shownMax).join("")}</ul>`,
    more.length === 0
      ? ""
      : `<details><summary>${countText(more.length)} more</summary><ul>${more.join("")}</ul></details>`,
  ].join("");
}
