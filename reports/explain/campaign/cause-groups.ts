/*
 * Decides which causes a campaign reports as one bug. Each cause gets the best traits that any run has for it, and then joins
 * the simplest traits that fit. The groups change no verdict, and each cause needs its own excuse.
 */
import { entryOf } from "../../../scenarios/check/triggers.ts";
import { compareText } from "../../../scenarios/history/operations.ts";
import type { RunCause, RunSummary } from "../../../scenarios/verdict/run-result.ts";
import { shrunkCauseOf, toldCausesOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { countOf, isCoreOf, type Traits, traitsOfText } from "../../../scenarios/verdict/signature/traits.ts";

type Run = Pick<RunSummary, "seed" | "causes" | "shrinking">;
type TraitsOf = (cause: RunCause) => Traits;

/** Returns the group of each cause of these runs. */
export function groupsOfCauses(runs: readonly Run[]): (cause: RunCause) => string {
  const traitsOf = bestTraitsIn(runs.toSorted((a, b) => a.seed - b.seed));
  const distinct = new Map(
    runs
      .flatMap(newCausesOf)
      .map(traitsOf)
      .map((it) => [nameOf(it), it]),
  );
  const simplestFirst = [...distinct].sort(([a, x], [b, y]) => countOf(x) - countOf(y) || compareText(a, b));
  const groups = new Map<string, string>();
  for (const [name, traits] of simplestFirst) {
    const [core = name] = simplestFirst.find(([, other]) => isCoreOf(other, traits)) ?? [];
    groups.set(name, groups.get(core) ?? name);
  }
  const groupOf = (cause: RunCause): string => groups.get(nameOf(traitsOf(cause))) ?? cause.cause;
  const triggers = new Map(
    [...Map.groupBy(runs.flatMap(newCausesOf), groupOf)].map(([group, all]) => [group, all.map((it) => it.trigger)]),
  );
  return (cause) => groupOf(cause) + entryOf(cause.trigger, triggers.get(groupOf(cause)) ?? []);
}

/** A large run has incidental signs, and may show a loss only as a stale read. So a cause gets the traits of its shrunk run. */
function bestTraitsIn(runs: readonly Run[]): TraitsOf {
  const ofRuns = runs.map(newCausesOf);
  const shrunk = new Map(runs.flatMap(shrunkTraitsOf).map((it) => [it.cause, it]));
  // Only some runs of a cause may show its mechanism.
  const mechanisms = new Map(ofRuns.flat().flatMap(({ cause, mechanism }) => (mechanism ? [[cause, mechanism]] : [])));
  const keyOf = ({ cause, mechanism }: Pick<RunCause, "cause" | "mechanism">) =>
    mechanism ?? mechanisms.get(cause) ?? cause;

  // A key keeps the first traits that it is offered, so the more reliable offers come first.
  const best = new Map<string, Traits>();
  const offer = (key: string, traits: Traits | undefined): void => {
    if (traits !== undefined && !best.has(key)) best.set(key, traits);
  };
  for (const { cause, traits } of shrunk.values()) offer(keyOf(cause), traits);
  for (const { after, traits } of shrunk.values()) offer(keyOf({ cause: after }), traits);
  // A campaign shrinks only the first cause of a run, which is its rarest one.
  for (const [first] of ofRuns) if (first) offer(keyOf(first), first.traits);
  for (const cause of ofRuns.flat()) offer(keyOf(cause), cause.traits);
  return (cause) => shrunk.get(cause)?.traits ?? best.get(keyOf(cause)) ?? cause.traits ?? traitsOfText(keyOf(cause));
}

/** Returns the traits of a shrunk run. Drills and the shards of earlier releases store none, so their cause supplies them. */
function shrunkTraitsOf(run: Run) {
  const [cause] = newCausesOf(run);
  if (cause === undefined || run.shrinking === undefined) return [];
  // The fault in its signature must not part it from the other signatures of its mechanism.
  if (cause.trigger !== undefined) return [];
  const after = shrunkCauseOf(cause.cause, run);
  const { traits = cause.traits ?? traitsOfText(after) } = run.shrinking;
  return { cause, after, traits };
}

/** Leaves out the excused causes, so that their traits have no effect on the groups of the new ones. */
const newCausesOf = ({ causes = [] }: Run): RunCause[] =>
  toldCausesOf(causes).filter(({ known }) => known === undefined);

const nameOf = ({ kind, signs, blocked }: Traits): string => JSON.stringify([kind, signs, blocked]);
