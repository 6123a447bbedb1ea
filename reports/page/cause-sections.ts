/*
 * One run can show several bugs. The top of its page explains the first violation, and each other cause has a section.
 */

import { createHash } from "node:crypto";
import { type Finding, findingsOf, shrunkCauseOf } from "../../scenarios/verdict/signature/signatures.ts";
import { firstViolationOf } from "../explain/explanation.ts";
import { slipText } from "../explain/repeat-line.ts";
import { escapeHtml } from "../host/html.ts";
import { markupText } from "../host/markup.ts";
import { keptExplanationOf, type PicturedRun, pictureOf, verdictHeading } from "./diagram/picture.ts";
import { quietNote } from "./notes.ts";

/** Further causes have only their sentence. */
const picturesMax = 6;

/** The id of a cause on the page of a run. */
export const causeAnchor = (cause: string): string =>
  `cause-${createHash("sha256").update(cause).digest("hex").slice(0, 8)}`;

export interface CauseParts {
  /** The id for the top of the page. Undefined if its violation is only a consequence of another cause. */
  readonly topAnchor: string | undefined;
  /** For the first screen: the cause of the top, and links to the others. */
  readonly note: string;
  readonly sections: string;
}

/** @param shrunk the run that the top of the page shows in place of this one */
export function causePartsOf(run: PicturedRun, shrunk: PicturedRun | undefined): CauseParts {
  const hasShrunk = shrunk !== undefined;
  const plan = run.plan !== undefined && "watches" in run.plan ? run.plan : undefined;
  const findings = run.history.length === 0 ? [] : findingsOf({ ...run, plan });
  const top = findings.find(({ violation }) => violation === firstViolationOf(run));
  const others = findings.filter((finding) => finding !== top);
  const headlines = new Set([keptExplanationOf(shrunk ?? run)?.name]);
  const sections = others.map((finding, position) => {
    const shown = showingOnly(run, finding);
    const headline = keptExplanationOf(shown)?.name;
    const isRepeated = headlines.has(headline);
    headlines.add(headline);
    return sectionOf(shown, finding.cause, { isRepeated, hasPicture: position < picturesMax });
  });
  const links = others.map(({ cause }) => `<a href="#${causeAnchor(cause)}">${escapeHtml(cause)}</a>`);
  const known = run.causes?.flatMap((it) => (it.known === undefined ? [] : escapeHtml(it.cause))) ?? [];
  const change = (shrunk ?? run).shrinking?.cause;
  return {
    topAnchor: top && causeAnchor(top.cause),
    note: [
      top?.circumstance || top?.violation.identity
        ? quietNote(
            `Signature, by which Faultline groups and accepts failures: ${shrunkCauseOf(top.cause, shrunk ?? run)}`,
          )
        : "",
      change !== undefined && !change.isSameRule
        ? quietNote(`Note: ${slipText("plan.json in the folder of this page")}.`)
        : "",
      known.length === 0 ? "" : `<p class="finding"><b>Known, and so excused:</b> ${known.join(" · ")}</p>`,
      links.length === 0
        ? ""
        : `<p class="finding"><b>${hasShrunk ? "The whole" : "This"} run also shows:</b> ${links.join(" · ")}</p>`,
    ].join(""),
    sections: [hasShrunk && others.length > 0 ? "<h2>Further causes of the whole run</h2>" : "", ...sections].join(
      "\n",
    ),
  };
}

function showingOnly(run: PicturedRun, { check, violation }: Finding): PicturedRun {
  // These three explain the first violation only.
  const { explanation: _explanation, story: _story, lastStep: _lastStep, ...rest } = run;
  const checks = run.checks.filter(({ name }) => name === check).map((it) => ({ ...it, violations: [violation] }));
  return { ...rest, checks };
}

/** A cause with the headline of an earlier one is folded, because it mostly shows the same events. */
function sectionOf(
  shown: PicturedRun,
  cause: string,
  { isRepeated, hasPicture }: { readonly isRepeated: boolean; readonly hasPicture: boolean },
): string {
  const body = [
    markupText(verdictHeading(shown, "h3")),
    quietNote(`Cause: ${cause}`),
    hasPicture ? markupText(pictureOf(shown, { rowsMax: 18 })) : "",
  ].join("\n");
  const folded = `<details><summary>The same kind of harm, found as ${escapeHtml(cause)}</summary>${body}</details>`;
  return `<section class="cause" id="${causeAnchor(cause)}">\n${isRepeated ? folded : body}\n</section>`;
}
