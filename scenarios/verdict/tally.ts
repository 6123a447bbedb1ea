/*
 * What runs have tried, as numbers that add up. A tally stays with a run whose history is dropped, and travels in the
 * result of a shard. run-tally.ts counts one run, and account.ts turns the sum into the account of a result.
 */
import type { Possibilities } from "../plan/faults/counted-faults.ts";
import { type ExcusedFailure, sumExcusedFailures } from "./excused-failures.ts";

export type Counts = { readonly [name: string]: number };

/** How the calls of one kind have ended. For a command, "unknown" means that a fault has killed it. */
export type Outcomes = { readonly [Outcome in "ok" | "failed" | "unknown"]: number };
export type OutcomesByKind = { readonly [kind: string]: Outcomes };

/** Of one run, or the sum of many. */
export interface Tally {
  /** The runs that it counts. */
  readonly runs: number;
  /** The faults that had an effect, by kind. */
  readonly faults: Counts;
  /** The same faults, by the names that a scenario has for them. Absent: these are their kinds, as for a folder. */
  readonly faultsByName?: Counts;
  /** How often the moment of an `interrupt` came. */
  readonly triggers: number;
  /** The faults that were skipped or had no effect, by {@link skipText}. */
  readonly skipped: Counts;
  /** The longest time for which one fault kept a node down, paused or partitioned. */
  readonly longestOutageMs: number;
  readonly calls: OutcomesByKind;
  /** Those of a folder, by name. */
  readonly commands: OutcomesByKind;
  /** The errors that a fault explains, by that explanation. */
  readonly excused: Counts;
  /** The distinct ones of a test suite. Absent: none. */
  readonly excusedFailures?: readonly ExcusedFailure[];
  /** Absent: the run does not know what its target can have. */
  readonly possible?: Possibilities | undefined;
}

export const emptyTally: Tally = {
  ...{ runs: 0, faults: {}, triggers: 0, skipped: {}, longestOutageMs: 0 },
  ...{ calls: {}, commands: {}, excused: {} },
};

/** For example "kill: it is down already". */
export const skipText = ({ name, reason }: { readonly name: string; readonly reason: string }): string =>
  `${name}: ${reason}`;

export const totalOf = (counts: Counts): number => Object.values(counts).reduce((sum, count) => sum + count, 0);

/** How often each name occurs. */
export function countsOf(names: readonly string[]): Counts {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return Object.fromEntries(counts);
}

/** Counts the outcomes of calls by their kind. */
export class OutcomeCounter {
  readonly #kinds = new Map<string, Record<keyof Outcomes, number>>();

  add(kind: string, outcome: keyof Outcomes): void {
    const outcomes = this.#kinds.get(kind) ?? { ok: 0, failed: 0, unknown: 0 };
    outcomes[outcome] += 1;
    this.#kinds.set(kind, outcomes);
  }

  get byKind(): OutcomesByKind {
    return Object.fromEntries(this.#kinds);
  }
}

function merged<Value>(all: readonly { readonly [name: string]: Value }[], add: (a: Value, b: Value) => Value) {
  const sums = new Map<string, Value>();
  for (const [name, value] of all.flatMap((it) => Object.entries(it))) {
    const sum = sums.get(name);
    sums.set(name, sum === undefined ? value : add(sum, value));
  }
  return Object.fromEntries(sums);
}

export const sumCounts = (all: readonly Counts[]): Counts => merged(all, (a, b) => a + b);

const sumOutcomes = (all: readonly OutcomesByKind[]): OutcomesByKind =>
  merged(all, (a, b) => ({ ok: a.ok + b.ok, failed: a.failed + b.failed, unknown: a.unknown + b.unknown }));

/** A kind is possible in the sum if it is possible in one of the runs. */
export function sumTallies(all: readonly Tally[]): Tally {
  const possible = all.flatMap((it) => it.possible ?? []);
  const unionOf = (field: keyof Possibilities): string[] => [...new Set(possible.flatMap((it) => it[field] ?? []))];
  return {
    runs: all.reduce((sum, it) => sum + it.runs, 0),
    faults: sumCounts(all.map((it) => it.faults)),
    ...(all.some((it) => it.faultsByName) && {
      faultsByName: sumCounts(all.map((it) => it.faultsByName ?? it.faults)),
    }),
    triggers: all.reduce((sum, it) => sum + it.triggers, 0),
    skipped: sumCounts(all.map((it) => it.skipped)),
    longestOutageMs: all.reduce((most, it) => Math.max(most, it.longestOutageMs), 0),
    calls: sumOutcomes(all.map((it) => it.calls)),
    commands: sumOutcomes(all.map((it) => it.commands)),
    excused: sumCounts(all.map((it) => it.excused)),
    ...(all.some((it) => it.excusedFailures) && {
      excusedFailures: sumExcusedFailures(all.flatMap((it) => it.excusedFailures ?? [])),
    }),
    ...(possible.length > 0 && { possible: { faults: unionOf("faults"), calls: unionOf("calls") } }),
  };
}
