/*
 * The account of what was tried, in words. A terminal gets at most seven lines, one for each part that has something to say.
 */
import { type Account, type Shortfall, sumOfStates } from "../../scenarios/findings/account.ts";
import { type Counts, type OutcomesByKind, totalOf } from "../../scenarios/findings/tally.ts";
import { amountText, countText, durationText } from "../html.ts";
import { shortened } from "./explanation.ts";

/** The words for the three outcomes. */
export const outcomeWords = {
  calls: { ok: "ok", failed: "failed", unknown: "unknown" },
  commands: { ok: "passed", failed: "failed", unknown: "killed" },
} as const;

/** The page and JSON have all kinds of calls. */
const kindsShownMax = 6;

/** Each line begins with a label of eight columns, as the other lines of a result do. */
export function linesOfAccount(account: Account): string[] {
  const { never, short, points = [] } = account;
  const tried = points.map(
    ({ name, runs, total }, at) =>
      `${countText(runs)} of ${at === 0 ? amountText(total, "point") : countText(total)} with ${name}`,
  );
  const texts = {
    faults: faultsText(account),
    never: never?.join(", "),
    commands: commandsText(account),
    calls: outcomesText(account.calls, "calls"),
    tried: `${tried.join(", ")}${sharesRuns(account) ? "; points with the same outcome can share one run" : ""}`,
    states: statesText(account),
    excused: excusedText(account.excused),
    short: short && `${shortText(short)}${short.command === null ? "" : `; run: ${short.command}`}`,
  };
  return Object.entries(texts).flatMap(([label, text]) => (text ? `${label.padEnd(8)} ${text}` : []));
}

/** Whether more points have had a crash than the faults of the runs suggest. */
export const sharesRuns = ({ points = [], faults }: Account): boolean =>
  points.some(({ name, runs }) => (name === "kill" || name === "powerLoss") && runs > (faults[name] ?? 0));

/** Counts the states of power losses, and says where they are only a sample. Empty if none was listed. */
export function statesText({ points = [] }: Account): string {
  const { tried, total, failed, singlesPoints, sampledPoints } = sumOfStates(points.map(({ states }) => states));
  if (total === 0) return "";
  const limits = [
    ...(singlesPoints > 0
      ? [`each single loss but not each combination at ${amountText(singlesPoints, "point")}`]
      : []),
    ...(sampledPoints > 0 ? [`only a sample at ${amountText(sampledPoints, "point")}`] : []),
  ];
  return [
    `${countText(tried)} of ${amountText(total, "state")} that a power loss can leave at the tried points`,
    ...(failed > 0 ? [`${countText(failed)} failed${failed > 1 ? " (equal failures can share one run)" : ""}`] : []),
    ...(limits.length > 0 ? [`the total has ${limits.join(", and ")}`] : []),
  ].join("; ");
}

function faultsText(account: Account): string {
  const { faults, skipped, longestOutageMs, never, runs, uncountedRuns } = account;
  const kinds = Object.entries(faults).map(([kind, count]) => `${countText(count)} ${kind}`);
  if (runs === 0 && uncountedRuns > 0)
    return `not counted in ${amountText(uncountedRuns, "run")}; only runs with a history count, and small scopes have none`;
  if (kinds.length + skipped.length === 0 && never === null) return "";
  const reason = skipped.length === 1 ? skipped.map(({ text }) => ` (${shortened(text)})`) : "";
  return [
    kinds.join(", ") || "none",
    ...(longestOutageMs > 0 ? [`longest outage ${durationText(longestOutageMs)}`] : []),
    ...(skipped.length > 0 ? [`${skippedText(account)}${reason}`] : []),
    ...(uncountedRuns > 0 ? [`counted in ${countText(runs)} of ${amountText(runs + uncountedRuns, "run")}`] : []),
  ].join("; ");
}

/** For example "3 skipped or without effect". */
export const skippedText = ({ skipped }: Account): string =>
  `${countText(skipped.reduce((sum, { count }) => sum + count, 0))} skipped or without effect`;

/** In a search of points, a correct command can fail in every counted run. */
function commandsText({ commands, points = [] }: Account): string {
  const needsNote = points.some(({ runs }) => runs > 0) && Object.values(commands).some(({ ok }) => ok === 0);
  const note = needsNote
    ? " (not counted: successful runs without faults, and drivers whose crash states come from such a run)"
    : "";
  return `${outcomesText(commands, "commands")}${note}`;
}

/** The most frequent kinds come first. A kind without any success also has an entry among the gaps. */
function outcomesText(byKind: OutcomesByKind, load: keyof typeof outcomeWords): string {
  const texts = Object.entries(byKind)
    .sort(([, a], [, b]) => totalOf(b) - totalOf(a))
    .map(([kind, outcomes]) => {
      const shown = (["ok", "failed", "unknown"] as const).filter((it) => it === "ok" || outcomes[it] > 0);
      return `${shortened(kind)} ${shown.map((it) => `${countText(outcomes[it])} ${outcomeWords[load][it]}`).join(", ")}`;
    });
  const more = texts.length - kindsShownMax;
  return (more > 1 ? [...texts.slice(0, kindsShownMax), `${more} more kinds`] : texts).join("; ");
}

/** For example "4 errors: broken connection (3), disk error (1)". Empty if there were none. */
export function excusedText(excused: Counts): string {
  const reasons = Object.entries(excused).map(([reason, count]) => `${reason} (${countText(count)})`);
  return reasons.length === 0 ? "" : `${amountText(totalOf(excused), "error")}: ${reasons.join(", ")}`;
}

/** It begins in lower case, and lacks the command. */
export const shortText = ({ unit, done, sufficient, shards = 1, uncounted }: Shortfall): string =>
  unit === "runs"
    ? `a search of ${amountText(done / shards, uncounted ? "counted run" : "run")}${shards > 1 ? ` in each of ${shards} shards` : ""} misses many bugs that ${sufficient} runs find`
    : `the search has tried only ${countText(done)} of ${amountText(sufficient, unit === "points" ? "point" : "state")}`;
