/*
 * The account of what was tried, in words.
 */

import type { VerdictWord } from "../../scenarios/check/verdict.ts";
import { kindsTextOf, shownNameOf } from "../../scenarios/plan/faults/fault-names.ts";
import type { CountedKind } from "../../scenarios/plan/faults/kinds.ts";
import { interruptions, lateExcuses } from "../../scenarios/targets/folder/suite/excuses.ts";
import { type Account, type Shortfall, sumOfStates, type TriedPoints } from "../../scenarios/verdict/account.ts";
import type { RunSummary } from "../../scenarios/verdict/run-result.ts";
import { type TalliedRun, tallyOfRun } from "../../scenarios/verdict/run-tally.ts";
import { type Counts, type OutcomesByKind, sumCounts, sumTallies, totalOf } from "../../scenarios/verdict/tally.ts";
import { amountText, countText, durationText } from "../host/html.ts";
import { linesOfExcusedFailures } from "./excused-text.ts";
import { shortened } from "./explanation.ts";
import { details, firstNames, type Line, row } from "./screen.ts";

/** The words for the three outcomes. */
export const outcomeWords = {
  calls: { ok: "ok", failed: "failed", unknown: "unknown" },
  commands: { ok: "passed", failed: "failed", unknown: "killed" },
} as const;

const faultsShownMax = 8;
const commandsShownMax = 4;

/** After a violation, all but the faults and the points are details, and the search was not too short to find a bug. */
export function linesOfAccount(account: Account, verdict: VerdictWord): Line[] {
  const isViolated = verdict === "violated";
  const short = isViolated ? undefined : account.short;
  const excused = excusedText(
    Object.fromEntries(Object.entries(account.excused).filter(([by]) => !ofSuites.includes(by))),
  );
  const load = [
    ...linesOfCalls(account),
    ...linesOfCommands(account),
    ...row("excused", excused && `${excused}; these do not count as failures`),
  ];
  return [
    ...details(load, isViolated),
    ...linesOfSuite(account),
    ...linesOfExcusedFailures(account),
    ...linesOfFaults(account),
    ...linesOfPoints(account),
    ...details(row("states", statesText(account)), isViolated),
    ...row("short", short && `${shortText(short)}${short.command === null ? "" : `; run: ${short.command}`}`),
  ];
}

const ofSuites: readonly string[] = [interruptions, lateExcuses].flatMap(Object.values);

function linesOfSuite({ excused }: Account): Line[] {
  const textOf = (names: readonly string[], what: string, link: string): string | undefined => {
    const counts = Object.entries(excused).filter(([by]) => names.includes(by));
    const parts = counts.map(([by, count]) => `${countText(count)} ${link} ${by}`).join(", ");
    return (
      parts && `${what} in ${amountText(totalOf(Object.fromEntries(counts)), "run")}, which is no finding: ${parts}`
    );
  };
  return [
    ...row("suite", textOf(Object.values(interruptions), "interrupted", "by")),
    ...row("suite", textOf(Object.values(lateExcuses), "failed after the recovery", "because of")),
  ];
}

const inRecovery = " in the recovery";

/** One line for the test itself, and one for the recoveries. */
function linesOfPoints(account: Account): Line[] {
  const { points = [] } = account;
  const parts = [...Map.groupBy(points, ({ name }) => (name.endsWith(inRecovery) ? "recoveries" : "test"))];
  const each = points.map(({ name, runs, total }) => `${countText(runs)} of ${countText(total)} with ${name}`);
  return [
    ...parts.flatMap(([part, rows]) =>
      row("tried", `${parts.length > 1 ? `in the ${part}: ` : ""}${pointsText(rows)}`),
    ),
    ...details(
      row("", `${each.join(", ")}${sharesRuns(account) ? "; points with the same outcome can share one run" : ""}`),
    ),
  ];
}

/** For example "kill, powerLoss at each possible point (12); fullDisk at 3 of 40 points". */
function pointsText(points: readonly TriedPoints[]): string {
  const groups = [...Map.groupBy(points, ({ runs, total }) => (runs === total ? "all" : runs === 0 ? "none" : "some"))];
  const texts = groups.map(([share, rows]) => {
    const sumOf = (field: "runs" | "total"): number => rows.reduce((sum, it) => sum + it[field], 0);
    const names = rows.map(({ name }) => name.replace(inRecovery, "")).join(", ");
    return share === "all"
      ? `${names} at each possible point (${countText(sumOf("total"))})`
      : `${names} at ${countText(sumOf("runs"))} of ${amountText(sumOf("total"), "point")}`;
  });
  return texts.join("; ");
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

/** The kinds of faults that had an effect, the most frequent first. */
export const madeFaultsOf = ({ faults }: Pick<Account, "faults">): [kind: string, count: number][] =>
  Object.entries(faults)
    .map(([name, count]): [string, number] => [shownNameOf(name), count])
    .sort(([, a], [, b]) => b - a);

/** For example "4 kill, 1 pause and 3 more". */
export function madeFaultsText(runs: readonly RunSummary[]): string {
  const made = madeFaultsOf(sumTallies(runs.flatMap((run) => tallyOfRun(run) ?? [])));
  const texts = made.map(([kind, count]) => `${countText(count)} ${kind}`);
  return firstNames(texts, 3) || "no fault";
}

function linesOfFaults(account: Account): Line[] {
  const { skipped, longestOutageMs, never, runs, uncountedRuns } = account;
  const made = madeFaultsOf(account).map(([name, count]) => `${countText(count)} ${name}`);
  if (runs === 0 && uncountedRuns > 0)
    return row(
      "faults",
      `not counted in ${amountText(uncountedRuns, "run")}; only runs with a history count, and small scopes have none`,
    );
  if (made.length + skipped.length === 0 && never === null) return [];
  const rest = made.length > faultsShownMax + 1 ? made.slice(faultsShownMax) : [];
  const texts = [
    `${firstNames(made, faultsShownMax) || "none"}${rest.length > 0 ? " kinds" : ""}`,
    ...(longestOutageMs > 0 ? [`longest injected outage ${durationText(longestOutageMs)}`] : []),
    ...(skipped.length > 0 ? [skippedText(account)] : []),
    ...(uncountedRuns > 0 ? [`counted in ${countText(runs)} of ${amountText(runs + uncountedRuns, "run")}`] : []),
  ];
  const reasons = skipped.flatMap(({ text, count }) =>
    row("skipped", `${countText(count)} ${shortened(text.replace(/^\w+(?=:)/, kindsTextOf))}`),
  );
  return [...row("faults", texts.join("; ")), ...details([...row("", rest.join(", ")), ...reasons])];
}

/** A value of 0 ends these faults. */
const resettable: readonly string[] = ["clockDrift", "slowDisk", "slowLinks"] satisfies CountedKind[];

/** For the account of a history without its plan, which can count more faults than its run did. */
export function linesOfResets(account: Account): Line[] {
  const names = madeFaultsOf(account).flatMap(([name]) => (resettable.includes(name) ? name : []));
  return row(
    "",
    names.length > 0 && `a history lacks the values of faults, so each reset of ${names.join(" or ")} to 0 counts too`,
  );
}

/** For example "3 skipped or without effect". */
export const skippedText = ({ skipped }: Account): string =>
  `${countText(skipped.reduce((sum, { count }) => sum + count, 0))} skipped or without effect`;

/** The one total of a result. A watch is no call. @param recorded applies if the calls were not counted by kind */
export function callCountOf(counted: Pick<Account, "calls"> | undefined, recorded: number): number {
  const { watch: _, ...calls } = counted?.calls ?? {};
  return totalOf(sumCounts(Object.values(calls))) || recorded;
}

/** The same for runs or their totals. A run of a small scope counts its steps. */
export const callsOfRuns = (runs: readonly (TalliedRun & { readonly operations: number })[]): number =>
  runs.reduce((sum, run) => sum + callCountOf(tallyOfRun(run), run.operations), 0);

/** A kind without any success also has an entry among the gaps. */
function linesOfCalls({ calls: { watch, ...calls } }: Account): Line[] {
  const all = Object.values(calls);
  if (all.length === 0 && watch === undefined) return [];
  const { ok = 0, failed = 0, unknown = 0 } = sumCounts(all);
  const sums = [
    `${countText(ok)} answered`,
    ...(failed > 0 ? [`${countText(failed)} refused`] : []),
    ...(unknown > 0 ? [`${countText(unknown)} with an unknown outcome`] : []),
  ];
  return [
    ...row("calls", `${countText(ok + failed + unknown)} in all: ${sums.join(", ")}`),
    ...details(row("", outcomeTexts(calls, "calls").join("; "))),
    ...details(row("", watch && `besides these calls: ${outcomeTexts({ watch }, "calls").join()}`)),
  ];
}

/** In a search of points, a correct command can fail in every counted run. */
function linesOfCommands({ commands, points = [] }: Account): Line[] {
  const needsNote = points.some(({ runs }) => runs > 0) && Object.values(commands).some(({ ok }) => ok === 0);
  const note = needsNote ? " (under faults; successful runs without faults are not counted)" : "";
  const texts = outcomeTexts(commands, "commands");
  const rest = texts.splice(commandsShownMax);
  const more = rest.length > 0 ? `; ${amountText(rest.length, "more command")}` : "";
  return [...row("commands", `${texts.join("; ")}${more}${note}`), ...details(row("", rest.join("; ")))];
}

/** The most frequent kinds come first. */
const outcomeTexts = (byKind: OutcomesByKind, load: keyof typeof outcomeWords): string[] =>
  Object.entries(byKind)
    .sort(([, a], [, b]) => totalOf(b) - totalOf(a))
    .map(([kind, outcomes]) => {
      const shown = (["ok", "failed", "unknown"] as const).filter((it) => it === "ok" || outcomes[it] > 0);
      return `${shortened(kind)} ${shown.map((it) => `${countText(outcomes[it])} ${outcomeWords[load][it]}`).join(", ")}`;
    });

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
