/*
 * The account of what was tried, for the page of a run and for an overview.
 */

import { shownNameOf } from "../../scenarios/plan/faults/fault-names.ts";
import { kindTable } from "../../scenarios/plan/faults/kinds.ts";
import type { Account } from "../../scenarios/verdict/account.ts";
import { totalOf } from "../../scenarios/verdict/tally.ts";
import {
  excusedText,
  madeFaultsOf,
  outcomeWords,
  sharesRuns,
  shortText,
  skippedText,
  statesText,
} from "../explain/account-text.ts";
import { amountText, countText, durationText, escapeHtml, htmlTable, numberColumns } from "../host/html.ts";
import { quietNote } from "./notes.ts";

/** A figure and its caption. A figure of 0 is left out. */
export type Tile = readonly [figure: number | string, caption: string];

/**
 * Empty if there is nothing to show.
 *
 * @param tiles they precede those of the account
 * @param page.showsShrunk folds the section, because the failure needs few of these faults, or none
 */
export function accountSection(account: Account, tiles: readonly Tile[] = [], { showsShrunk = false } = {}): string {
  const { faults, longestOutageMs, excused, runs } = account;
  if (runs === 0 && tiles.length === 0) return "";
  const own: Tile[] = [
    [totalOf(faults), `${totalOf(faults) === 1 ? "fault" : "faults"} with an effect`],
    [longestOutageMs && durationText(longestOutageMs), "longest injected outage"],
  ];
  const body = [
    `<div class="tiles">${[...tiles, ...own].map(tileOf).join("")}</div>`,
    quietNote(uncountedText(account)),
    faultsOf(account),
    outcomeTable(account, "calls"),
    outcomeTable(account, "commands"),
    pointTable(account),
    sharesRuns(account) ? quietNote("Points with the same outcome can share one run, which counts as one fault.") : "",
    totalOf(excused) === 0
      ? ""
      : `<p>Faultline has excused ${escapeHtml(excusedText(excused))}.</p>${excusedTable(account)}`,
  ].join("\n");
  return showsShrunk
    ? `<h2 id="tested">What was tested in the whole run</h2><details><summary>The calls and faults before shrinking</summary>${body}</details>`
    : `<h2 id="tested">What was tested</h2>${body}`;
}

function excusedTable({ excusedFailures = [] }: Account): string {
  const rows = excusedFailures.map(({ test, location, error, fault, by, runs, replay }) => [
    countText(runs),
    `<b>${escapeHtml(test)}</b>${location ? ` at ${escapeHtml(location)}` : ""}: ${escapeHtml(error)}${replay ? `<br><code>${escapeHtml(replay)}</code>` : ""}`,
    `${escapeHtml(by)}${fault ? `<br>${runs > 1 ? "for example " : ""}${escapeHtml(fault)}` : ""}`,
  ]);
  return rows.length === 0
    ? ""
    : `<h3>Excused failures</h3>${htmlTable({ runs: "number", failure: "text", excuse: "text" }, rows)}`;
}

/** The notice of a short search, for the top of its page. */
export function shortNote({ short }: Account): string {
  if (short === undefined) return "";
  const advice = short.command === null ? "" : ` Run <code>${escapeHtml(short.command)}</code>`;
  return `<p><span class="word unknown">Short search:</span> ${shortText(short)}.${advice}</p>`;
}

const tileOf = ([figure, caption]: Tile): string =>
  figure === 0 ? "" : `<div><b>${typeof figure === "number" ? countText(figure) : figure}</b>${caption}</div>`;

const uncountedText = ({ uncountedRuns }: Account): string | undefined =>
  uncountedRuns === 0
    ? undefined
    : `The faults and calls of ${amountText(uncountedRuns, "run")} are not counted. Small scopes, runs without a history and the shards of earlier releases do not record them.`;

const meanings = new Map<string, string>(Object.entries(kindTable).map(([kind, { meaning }]) => [kind, meaning]));

function faultsOf(account: Account): string {
  const { never, skipped, triggers } = account;
  const counts = madeFaultsOf(account);
  const most = counts[0]?.[1] ?? 1;
  const bars = counts.map(
    ([kind, count]) =>
      `<div title="${escapeHtml(meanings.get(kind) ?? kind)}"><span>${escapeHtml(kind)}</span><i style="width: ${Math.round((100 * count) / most)}%"></i><span>${countText(count)}</span></div>`,
  );
  const absent = (never ?? [])
    .map(shownNameOf)
    .map((kind) => `<b>${escapeHtml(kind)}</b>${meanings.has(kind) ? ` (${meanings.get(kind)})` : ""}`);
  if (bars.length + absent.length + skipped.length === 0) return "";
  const reasons = skipped.map(({ text, count }) => [countText(count), escapeHtml(text)]);
  return [
    `<h3>Faults by kind</h3><div class="bars">${bars.join("")}</div>`,
    absent.length === 0 ? "" : `<p><span class="word unknown">Never occurred:</span> ${absent.join(", ")}.</p>`,
    never?.length === 0 ? quietNote("Each kind that this target can get has occurred.") : "",
    triggers === 0
      ? ""
      : quietNote(`Critical moments, such as a sync, have triggered ${amountText(triggers, "fault")}.`),
    reasons.length === 0
      ? ""
      : `<details><summary>${skippedText(account)}</summary>${htmlTable({ faults: "number", reason: "text" }, reasons)}</details>`,
  ].join("");
}

function outcomeTable(account: Account, load: keyof typeof outcomeWords): string {
  const [title, column] = load === "calls" ? ["Calls by kind", "call"] : ["Commands", "command"];
  const rows = Object.entries(account[load]).map(([kind, { ok, failed, unknown }]) => [
    escapeHtml(kind),
    ok === 0 ? '<span class="word unknown">0</span>' : countText(ok),
    ...[failed, unknown].map(countText),
  ]);
  const columns = { [column]: "name", ...numberColumns(...Object.values(outcomeWords[load])) } as const;
  if (rows.length === 0) return "";
  return `<details${load === "calls" ? "" : " open"}><summary>${title}</summary>${htmlTable(columns, rows)}</details>`;
}

function pointTable(account: Account): string {
  const [{ points = [] }, states] = [account, statesText(account)];
  const rows = points.map(({ name, runs, total }) => [escapeHtml(name), countText(runs), countText(total)]);
  return rows.length === 0
    ? ""
    : `<h3>Points</h3>${htmlTable({ fault: "name", tried: "number", points: "number" }, rows)}${states && `<p>The search has tried ${states}.</p>`}`;
}
