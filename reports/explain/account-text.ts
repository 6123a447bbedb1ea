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
import { details, firstNames, type Line, row, rows } from "./screen.ts";

/** The words for the three outcomes. */
export const outcomeWords = {
  calls: { ok: "ok", failed: "failed", unknown: "unknown" },
  commands: { ok: "passed", failed: "failed", unknown: "killed" },
} as const;

const faultsShownMax = 4;

/** After a violation, the points and the failures of a suite still matter, and the search was not too short to find a bug. */
export function linesOfAccount(account: Account, verdict: VerdictWord): Line[] {
  const isViolated = verdict === "violated";
  const short = isViolated ? undefined : account.short;
  const ofErrors = Object.fromEntries(Object.entries(account.excused).filter(([by]) => !ofSuites.includes(by)));
  const errors = totalOf(ofErrors);
  const suffix = errors > 0 && !isViolated ? `; ${amountText(errors, "error")} excused (see --verbose)` : "";
  const points = linesOfPoints(account, suffix);
  return [
    ...details(linesOfLoad(account, points.length > 0 ? "" : suffix), isViolated || points.length > 0),
    ...points,
    ...details(row("", statesText(account)), isViolated || !hasSampledStates(account)),
    ...details(row("excused", errors > 0 && `${excusedText(ofErrors)}; these do not count as failures`)),
    ...linesOfSuite(account),
    ...linesOfExcusedFailures(account),
    ...row("untested", short && `${shortText(short)}${short.command === null ? "" : `; run: ${short.command}`}`),
  ];
}

/** One line has the calls and the most frequent faults. Their outcomes and all other faults are details. */
function linesOfLoad(account: Account, suffix: string): Line[] {
  const {
    calls: { watch, ...calls },
    commands,
    points = [],
    skipped,
    longestOutageMs,
    never,
    runs,
    uncountedRuns,
  } = account;
  if (runs === 0 && uncountedRuns > 0)
    return row(
      "tried",
      `${amountText(uncountedRuns, "run")} without a history, so their calls and faults are not counted`,
    );
  const { ok = 0, failed = 0, unknown = 0 } = sumCounts(Object.values(calls));
  const [callCount, commandCount] = [ok + failed + unknown, totalOf(sumCounts(Object.values(commands)))];
  const made = madeFaultsOf(account).map(([name, count]) => `${countText(count)} ${name}`);
  const isCut = made.length > faultsShownMax + 1;
  const load = [
    callCount > 0 && `${amountText(callCount, "call")}${ok < callCount ? ` (${countText(ok)} answered)` : ""}`,
    commandCount > 0 && amountText(commandCount, "command"),
  ]
    .filter(Boolean)
    .join(" and ");
  // A recorded history need not have its faults.
  const faults =
    `${firstNames(made, faultsShownMax)}${isCut ? " kinds of faults" : ""}` ||
    (skipped.length > 0 || never !== null ? "no fault" : "");
  // In a search of points, a correct command can fail in every counted run.
  const needsNote = points.some(({ runs }) => runs > 0) && Object.values(commands).some(({ ok }) => ok === 0);
  const lines = rows("tried", [
    [load, faults].filter(Boolean).join(" under ") + suffix,
    failed + unknown > 0 && `${countText(failed)} refused, ${countText(unknown)} with an unknown outcome`,
    outcomeTexts(calls, "calls").join("; "),
    watch && `besides these calls: ${outcomeTexts({ watch }, "calls").join()}`,
    `${outcomeTexts(commands, "commands").join("; ")}${needsNote ? " (under faults; successful runs without faults are not counted)" : ""}`,
    isCut && `further faults: ${made.slice(faultsShownMax).join(", ")}`,
    longestOutageMs > 0 && `longest injected outage ${durationText(longestOutageMs)}`,
    skipped.length > 0 && `${skippedText(account)}:`,
    ...skipped.map(({ text, count }) => `  ${countText(count)} ${shortened(text.replace(/^\w+(?=:)/, kindsTextOf))}`),
    uncountedRuns > 0 && `counted in ${countText(runs)} of ${amountText(runs + uncountedRuns, "run")}`,
  ]);
  return [...lines.slice(0, 1), ...details(lines.slice(1))];
}

const hasSampledStates = ({ points = [] }: Account): boolean =>
  points.some(({ states }) => states !== undefined && states.singlesPoints + states.sampledPoints > 0);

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
    ...row("excused", textOf(Object.values(interruptions), "the suite was interrupted", "by")),
    ...row("excused", textOf(Object.values(lateExcuses), "the suite failed after the recovery", "because of")),
  ];
}

const inRecovery = " in the recovery";

/** One line for the test itself, and one for the recoveries. */
function linesOfPoints(account: Account, suffix: string): Line[] {
  const { points = [] } = account;
  const parts = [...Map.groupBy(points, ({ name }) => (name.endsWith(inRecovery) ? "recoveries" : "test"))];
  const each = points.map(({ name, runs, total }) => `${countText(runs)} of ${countText(total)} with ${name}`);
  return [
    ...parts.flatMap(([part, own], at) =>
      row("tried", `${parts.length > 1 ? `in the ${part}: ` : ""}${pointsText(own)}${at === 0 ? suffix : ""}`),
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
    const names = firstNames(
      rows.map(({ name }) => name.replace(inRecovery, "")),
      faultsShownMax + 1,
    );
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

/** A value of 0 ends these faults. */
const resettable: readonly string[] = ["clockDrift", "slowDisk", "slowLinks"] satisfies CountedKind[];

/** For the account of a history without its plan, which can count more faults than its run did. */
export function linesOfResets(account: Account): readonly Line[] {
  const names = madeFaultsOf(account).flatMap(([name]) => (resettable.includes(name) ? name : []));
  return details(
    row(
      "note",
      names.length > 0 &&
        `a history lacks the values of faults, so each reset of ${names.join(" or ")} to 0 counts too`,
    ),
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
    ? `a search of ${amountText(done / shards, uncounted ? "counted run" : "run")}${shards > 1 ? ` in each of ${shards} shards` : ""} is shorter than the usual ${sufficient}, and misses more bugs`
    : `the search has tried only ${countText(done)} of ${amountText(sufficient, unit === "points" ? "point" : "state")}`;
