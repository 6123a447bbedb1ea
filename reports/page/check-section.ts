/*
 * The checks of a run, each told once: violated ones with their evidence, undecided ones grouped by their reason, and
 * those that hold in one table.
 */

import { counted } from "../../core/text.ts";
import { allChecks } from "../../scenarios/check/all.ts";
import { type CheckResult, hasEvidence, type Violation } from "../../scenarios/check/verdict.ts";
import { returnText, watchText } from "../../scenarios/history/operation-text.ts";
import { linesOfOutputs } from "../explain/explanation.ts";
import { evidenceCallsOf } from "../explain/history/evidence-calls.ts";
import { pairOperations } from "../explain/history/pairs.ts";
import { callerOf, type ShownEvent, watcherOf } from "../explain/history/shown-history.ts";
import { ownTimesOf } from "../explain/history/summary.ts";
import { amountText, countText, escapeHtml, historyTimeText, htmlTable } from "../host/html.ts";

/** The page says how many it leaves out. */
const violationsShownMax = 20;
const evidenceShownMax = 40;

/**
 * @param page.told the violation whose text stands at the top of the page already
 * @param page.label says which run the heading is about, if the page has two
 */
export function checkSection(
  checks: readonly CheckResult[],
  history: readonly ShownEvent[],
  { told, label }: { readonly told: string | undefined; readonly label: string },
): string {
  const withVerdict = (word: CheckResult["verdict"]) => checks.filter(({ verdict }) => verdict === word);
  const isCutShort = checks.length === 1 && withVerdict("violated").length === 1 && history.length > 0;
  return [
    `<h2 id="verdicts">Checks${label}</h2>`,
    checks.length === 0 ? "<p>No check has a result, so this run proves nothing.</p>" : "",
    ...withVerdict("violated").map((check) => violatedBlock(check, history, told)),
    isCutShort && /^(?:invariants|crashes)$/.test(checks[0]?.name ?? "")
      ? '<p class="quiet">The run ended at this violation, so no other check ran. The timeline ends there too.</p>'
      : "",
    ...undecidedBlocks(withVerdict("unknown"), withVerdict("violated").length > 0),
    holdingTable(withVerdict("holds").filter(hasEvidence)),
  ].join("\n");
}

function violatedBlock(
  { name, detail, violations }: CheckResult,
  history: readonly ShownEvent[],
  told?: string,
): string {
  const meaning = allChecks().find((check) => check.name === name)?.meaning;
  const [first = `<p>${escapeHtml(detail)}</p>`, ...further] = violations
    .slice(0, violationsShownMax)
    .map((violation) => violationBlock(violation, history, violation.text === told));
  const left = violations.length - violationsShownMax;
  const more = amountText(violations.length - 1, "more violation");
  return [
    `<div class="violation"><span class="word violated">✗ ${escapeHtml(name)}</span>`,
    meaning === undefined ? "" : `<span class="quiet">requires: ${escapeHtml(meaning)}</span>`,
    first,
    further.length === 0 ? "" : `<details><summary>${more}</summary>${further.join("\n")}</details>`,
    left > 0 ? `<p class="quiet">${countText(left)} of them are only in the JSON result.</p>` : "",
    "</div>",
  ].join("\n");
}

const evidenceColumns = {
  evidence: "name",
  client: "name",
  member: "name",
  called: "number",
  returned: "number",
  request: "mono",
  answer: "mono",
} as const;

function violationBlock(violation: Violation, history: readonly ShownEvent[], isTold: boolean) {
  const [{ rule, text, watches, wrongAnswer }, calls] = [violation, evidenceCallsOf(violation)];
  const [callIds, watchIds] = [new Set(calls.slice(0, evidenceShownMax)), new Set(watches.slice(0, evidenceShownMax))];
  const pairs = pairOperations(history.filter((event) => "id" in event && callIds.has(event.id)));
  const opens = history.filter((event) => event.type === "watchOpen").filter(({ watch }) => watchIds.has(watch));
  const rows = [
    ...pairs.map(({ call, returned }) => [
      linkTo(`call-${call.id}`, `call ${call.id}`),
      escapeHtml(callerOf(call)),
      escapeHtml(call.member),
      historyTimeText(call.atMs, ownTimesOf(history)),
      returned === undefined ? "–" : historyTimeText(returned.atMs, ownTimesOf(history)),
      escapeHtml(call.request()),
      escapeHtml(returned?.answer() ?? returnText(undefined)),
    ]),
    ...opens.map((open) => [
      linkTo(`watch-${open.watch}`, `watch ${open.watch}`),
      escapeHtml(watcherOf(open)),
      escapeHtml(open.member),
      historyTimeText(open.atMs, ownTimesOf(history)),
      "",
      escapeHtml(watchText(open)),
      "",
    ]),
  ];
  const left = Math.max(0, calls.length - evidenceShownMax) + Math.max(0, watches.length - evidenceShownMax);
  const [sentence = "", ...details] = [text, ...linesOfOutputs(isTold ? undefined : wrongAnswer)]
    .join("\n")
    .split("\n");
  return [
    `<p><b>${escapeHtml(rule)}</b>: ${isTold ? "see the top of this page" : escapeHtml(sentence)}</p>`,
    details.length === 0 ? "" : `<pre>${escapeHtml(details.join("\n"))}</pre>`,
    rows.length === 0 ? "" : htmlTable(evidenceColumns, rows),
    pairs.length > 1 ? `<p>${linkTo(`calls-${[...callIds].join(",")}`, "Show these calls on the timeline")}</p>` : "",
    left > 0
      ? `<p class="quiet">${counted(left, "more call or watch is", "more calls and watches are")} in the JSON result.</p>`
      : "",
  ].join("\n");
}

/** `browser/timeline/links.ts` follows it. */
const linkTo = (hash: string, text: string): string =>
  `<a href="#${escapeHtml(hash)}" data-follow>${escapeHtml(text)}</a>`;

const namesOf = (checks: readonly CheckResult[]): string => escapeHtml(checks.map(({ name }) => name).join(", "));

/** A violation leaves other checks without the order of writes that they need, which is no further failure. */
function undecidedBlocks(checks: readonly CheckResult[], isViolated: boolean): string[] {
  return [...Map.groupBy(checks, ({ detail }) => detail)].map(([reason, group]) =>
    isViolated && group.every(({ needs }) => needs !== undefined)
      ? `<p class="quiet">The violation leaves ${namesOf(group)} undecided: ${escapeHtml(reason)}</p>`
      : `<div class="violation unknown"><span class="word unknown">? ${namesOf(group)}</span> <span class="quiet">undecided, which counts as failed</span><p>${escapeHtml(reason)}</p></div>`,
  );
}

function holdingTable(checks: readonly CheckResult[]): string {
  const columns = { holds: "name", checked: "number", result: "text" } as const;
  const rows = checks.map(({ name, judged, detail }) => [
    `<span class="word holds">✓ ${escapeHtml(name)}</span>`,
    countText(judged),
    escapeHtml(detail),
  ]);
  return rows.length === 0 ? "" : htmlTable(columns, rows);
}
