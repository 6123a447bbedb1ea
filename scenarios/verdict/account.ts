/*
 * The one account of what a run or a command has tried. The terminal, the pages and JSON all show this value. It also
 * decides which of the things that runs have left out are real gaps: a skipped kill is no gap if other kills took place.
 */
import { counted } from "../../core/text.ts";
import { compareText } from "../history/operations.ts";
import { kindsOfFault } from "../plan/faults/counted-faults.ts";
import { isFaultName } from "../plan/faults/faults.ts";
import { type CountedKind, kindTable } from "../plan/faults/kinds.ts";
import { countsAsFault } from "./fault-tally.ts";
import type { RunResult } from "./run-result.ts";
import { type TalliedRun, tallyOfRun } from "./run-tally.ts";
import { type Outcomes, skipText, sumTallies, type Tally, totalOf } from "./tally.ts";
import type { Skipped, Untested } from "./untested.ts";

/** A search of this length meets each pattern of faults several times. The manual asks for it. */
export const sufficientRuns = 150;

/** The points of a folder that can get one kind of fault. `runs` of them have had it. */
export interface TriedPoints {
  readonly name: string;
  readonly runs: number;
  readonly total: number;
  /** For the power losses of a folder without services. */
  readonly states?: TriedStates;
}

/** The states that power losses can leave at the tried points. */
export interface TriedStates {
  readonly tried: number;
  readonly total: number;
  /** The tried states on which the checks ran. They cannot tell each other one from an earlier state. */
  readonly runs: number;
  /** The tried states on which the checks do not pass. Only the first ones of each signature are reported as runs. */
  readonly failed: number;
  /** The points with too many states. `total` has each single loss of the first kind, and a sample of the second. */
  readonly singlesPoints: number;
  readonly sampledPoints: number;
}

/** A missing count is 0. */
export function sumOfStates(all: readonly (Partial<TriedStates> | undefined)[]): TriedStates {
  const sumOf = (field: keyof TriedStates): number => all.reduce((sum, each) => sum + (each?.[field] ?? 0), 0);
  return {
    tried: sumOf("tried"),
    total: sumOf("total"),
    runs: sumOf("runs"),
    failed: sumOf("failed"),
    singlesPoints: sumOf("singlesPoints"),
    sampledPoints: sumOf("sampledPoints"),
  };
}

/** A search that has made too few runs, or has not tried all points of a folder. */
export interface Shortfall {
  readonly unit: "runs" | "points" | "states";
  readonly done: number;
  readonly sufficient: number;
  /** In the result of one shard, `done` assumes that this many shards are equally long. */
  readonly shards?: number;
  /** `done` leaves out this many runs, such as those of small scopes. */
  readonly uncounted?: number;
  /** The command for a sufficient search. Null: the shards of an earlier release do not have it. */
  readonly command: string | null;
}

/** What was tried. This is the JSON field `account`. */
export interface Account extends Omit<Tally, "possible" | "skipped"> {
  /** The runs that the numbers leave out: those of small scopes, and those that an earlier release has recorded. */
  readonly uncountedRuns: number;
  /** The kinds that the target can have, and that no run had. Null: that is not known. */
  readonly never: readonly string[] | null;
  /** The most frequent first. */
  readonly skipped: readonly Skipped[];
  readonly points?: readonly TriedPoints[];
  readonly short?: Shortfall;
}

/** What a command knows besides the tallies of its runs. */
export interface Extent {
  /** Only the search of a folder has them. */
  readonly points?: readonly TriedPoints[] | undefined;
  /** The kinds of faults that the user has asked for. */
  readonly possibleFaults?: readonly string[] | undefined;
  /** The drill of a folder needs one run for each fault at each point. Default: {@link sufficientRuns}, or none beside `points`. */
  readonly neededRuns?: number | undefined;
  /** For one shard: the number of all. Its search is short only if that many of its length are. */
  readonly shardCount?: number | undefined;
  /** The command for a sufficient search. */
  readonly longerSearch?: string | undefined;
}

interface Attempts extends Extent {
  /** Undefined for runs whose release has recorded none. */
  readonly tallies: readonly (Tally | undefined)[];
  readonly runs: number;
  /** The length of the search. Undefined: the user has asked for certain runs. */
  readonly searchedRuns?: number | undefined;
  /** All that the runs have left out. */
  readonly untested: readonly Untested[];
}

/** What was tried, and the real gaps. */
export interface Accounted {
  readonly account: Account;
  readonly untested: readonly Untested[];
}

/** For a result that has only this run. */
export const accountOfRun = (run: TalliedRun & Pick<RunResult, "untested">): Accounted =>
  accountOf({ tallies: [tallyOfRun(run)], runs: 1, untested: run.untested ?? [] });

/** Adds up the tallies. The account names kinds that never occurred only if each run has a tally. */
export function accountOf(attempts: Attempts): Accounted {
  const { tallies, runs, points = [], possibleFaults, untested } = attempts;
  const sum = sumTallies(tallies.filter((it) => it !== undefined));
  const tally = possibleFaults === undefined ? sum : { ...sum, possible: { faults: possibleFaults } };
  const isComplete = !tallies.includes(undefined);
  const { possible: _, ...figures } = tally;
  const short = shortfallOf(attempts, isComplete && attempts.points === undefined ? runs - tally.runs : 0);
  const account: Account = {
    ...figures,
    faults: sorted(tally.faults, byKind),
    calls: sorted(tally.calls, compareText),
    commands: sorted(tally.commands, compareText),
    uncountedRuns: runs - tally.runs,
    never: isComplete ? neverOf(tally, points) : null,
    skipped: Object.entries(tally.skipped)
      .filter(([text]) => countsAsFault(text.slice(0, text.indexOf(":")), true))
      .map(([text, count]) => ({ text, count }))
      .sort((a, b) => b.count - a.count || compareText(a.text, b.text)),
    ...(points.length > 0 && { points }),
    ...(short && { short }),
  };
  const ofCalls = isComplete ? Object.entries(account.calls).flatMap(gapOfCall) : [];
  return { account, untested: [...ofCalls, ...realGapsOf(untested, tally), ...points.flatMap(gapOfPoints)] };
}

const kinds = Object.keys(kindTable);
/** The order of the table. A name without a row comes first. */
const byKind = (a: string, b: string): number => kinds.indexOf(a) - kinds.indexOf(b) || compareText(a, b);

const sorted = <Value>(values: { readonly [name: string]: Value }, compare: typeof compareText) =>
  Object.fromEntries(Object.entries(values).sort(([a], [b]) => compare(a, b)));

function neverOf({ possible, faults, calls, skipped, longestOutageMs }: Tally, points: readonly TriedPoints[]) {
  if (possible === undefined) return null;
  const hasEmptyLoss = Object.keys(skipped).some((text) => text.startsWith("powerLoss:"));
  // A power loss needs no run of its own if it leaves the same files as a kill. That of a service has no `states`, and
  // empties its memory even if no file changes.
  const isForeseen = (kind: string): boolean =>
    kind === "powerLoss" &&
    points.some(({ name, runs, states }) => name === kind && runs > 0 && (states === undefined || !hasEmptyLoss));
  const hasOccurred = (kind: string): boolean =>
    kind === "longOutage" ? longestOutageMs > 60_000 : Object.hasOwn(faults, kind) || isForeseen(kind);
  const operations = (possible.calls ?? []).filter((kind) => !Object.hasOwn(calls, kind));
  const missing = [...new Set(possible.faults)].filter((kind) => !hasOccurred(kind)).sort(byKind);
  return [...missing.filter((kind) => kind !== "operation" || operations.length === 0), ...operations];
}

function shortfallOf(attempts: Attempts, uncounted: number): Shortfall | undefined {
  const { searchedRuns, points, shardCount: shards = 1, longerSearch: command = null } = attempts;
  if (searchedRuns === undefined) return undefined;
  const sumOf = (field: "runs" | "total") => points?.reduce((sum, row) => sum + row[field], 0) ?? 0;
  if (sumOf("runs") < sumOf("total"))
    return { unit: "points", done: sumOf("runs"), sufficient: sumOf("total"), command };
  const states = sumOfStates(points?.map((row) => row.states) ?? []);
  if (states.tried < states.total) return { unit: "states", done: states.tried, sufficient: states.total, command };
  const done = Math.max(0, searchedRuns - uncounted) * shards;
  const sufficient = attempts.neededRuns ?? (points === undefined ? sufficientRuns : 0);
  if (done >= sufficient) return undefined;
  return {
    unit: "runs",
    done,
    sufficient,
    command,
    ...(shards > 1 && { shards }),
    ...(uncounted > 0 && { uncounted }),
  };
}

/** These checks do not apply to a target that cannot get that kind of fault. */
const faultsOfChecks = new Map<string, CountedKind>([
  ["shutdowns", "shutDown"],
  ["restarts", "kill"],
  ["corruption", "damageDisk"],
]);

function applies({ kind, name, doesNotApply, isLasting }: Untested, possible: readonly string[] | undefined): boolean {
  const needed = kind === "check" && !isLasting ? faultsOfChecks.get(name) : undefined;
  return !doesNotApply && (needed === undefined || possible === undefined || possible.includes(needed));
}

/** Keeps a skipped fault only if no fault of its kind had an effect, and then only with its first reason. */
export function realGapsOf(untested: readonly Untested[], { skipped, faults, triggers, possible }: Tally): Untested[] {
  const hasOccurred = (name: string): boolean =>
    name === "interrupt"
      ? triggers > 0
      : [name, ...(isFaultName(name) ? kindsOfFault(name) : [])].some((kind) => Object.hasOwn(faults, kind));
  const listed = new Set(untested.filter(({ isWarning }) => isWarning).map(({ name }) => name));
  return untested.filter((entry) => {
    if (entry.isRequired) return true;
    // A page can get the gaps of an earlier account. Those of calls follow from the tally again.
    if (entry.kind === "call") return entry.isLasting === true;
    if (entry.kind !== "fault" || !Object.hasOwn(skipped, skipText(entry))) return applies(entry, possible?.faults);
    const isGap = countsAsFault(entry.name, true) && !hasOccurred(entry.name) && !listed.has(entry.name);
    listed.add(entry.name);
    return isGap;
  });
}

function gapOfCall([name, outcomes]: readonly [string, Outcomes]): Untested[] {
  const { ok, failed, unknown } = outcomes;
  if (ok > 0) return [];
  const ends = [
    ...(failed > 0 ? [`${failed} failed`] : []),
    ...(unknown > 0 ? [`${unknown} got no definite answer`] : []),
  ];
  return [
    {
      kind: "call",
      name,
      reason: `it never succeeded in ${counted(totalOf(outcomes), "call")}: ${ends.join(", and ")}`,
    },
  ];
}

const gapOfPoints = ({ name, runs, total }: TriedPoints): Untested[] =>
  runs < total ? [{ kind: "point", name, reason: "the search ended earlier", count: total - runs }] : [];
