/*
 * Finds the failures that are probably side effects of another. One bug can lose a write and also stall a node, and their
 * traits have nothing in common. A campaign still shows the link, because the stall never occurs without the loss.
 */
import type { RunCause } from "../../../scenarios/run.ts";

/** One cause in one run. */
export interface Occurrence {
  /** Undefined if the run is undecided, or has no list of causes. */
  readonly cause?: RunCause;
  /** The position of the run in its campaign. */
  readonly position: number;
}

/** A failure with an independent trigger is mistaken for a side effect of a given group with at most this probability. */
const coincidenceMax = 0.25;

/**
 * Returns the groups that remain, in their order, each with the occurrences that it has taken from the others.
 *
 * @param runsTotal includes the passed runs
 */
export function withSideEffects<Item extends Occurrence>(groups: readonly (readonly Item[])[], runsTotal: number) {
  const entries = groups.map((own) => ({
    own,
    runs: new Set(own.map(({ position }) => position)),
    isNew: own.every(({ cause }) => cause !== undefined && cause.known === undefined),
    isWeak: own.every(isWeak),
    sideEffects: Array.of<Item>(),
  }));
  const remaining: typeof entries = [];
  for (const entry of entries.toSorted((a, b) => b.runs.size - a.runs.size || Number(a.isWeak) - Number(b.isWeak))) {
    const candidates = entry.isNew && entry.isWeak ? remaining : [];
    const origin = candidates.find(
      ({ isNew, runs }) =>
        isNew &&
        entry.own.every(({ position }) => runs.has(position)) &&
        (runs.size / runsTotal) ** entry.runs.size <= coincidenceMax,
    );
    if (origin !== undefined) origin.sideEffects = origin.sideEffects.concat(entry.own);
    else remaining.push(entry);
  }
  return entries.filter((it) => remaining.includes(it));
}

/**
 * Whether the cause is a wrong read, a disagreement or a halt about which the nodes show nothing. One fault can trigger
 * two bugs in the same runs, so a failure with evidence of its own keeps its entry. So do a busy loop and a loss.
 */
const isWeak = ({ cause }: Occurrence): boolean =>
  cause?.traits?.family !== undefined && cause.mechanism === undefined && !["durable", "idle"].includes(cause.check);
