/*
 * Decides which causes a campaign reports as one bug. Each cause gets the best traits that any run has for it, and then joins
 * the simplest traits that fit. The groups change no verdict, and each cause needs its own excuse.
 */
import { groupOfCause, shrunkCauseOf, toldCausesOf } from "../../../scenarios/findings/causes.ts";
import { addsNothingTo, countOf, isCoreOf, type Traits, traitsOfText } from "../../../scenarios/findings/traits.ts";
import { compareText } from "../../../scenarios/history/operations.ts";
import type { RunCause, RunSummary } from "../../../scenarios/run.ts";

type Run = Pick<RunSummary, "causes" | "shrinking">;

/** Returns the group of each cause of these runs. */
export function groupsOfCauses(runs: readonly Run[]): (cause: RunCause) => string {
  const traitsOf = bestTraitsIn(runs);
  const distinct = new Map(runs.flatMap(newCausesOf).map((cause) => [nameOf(traitsOf(cause)), traitsOf(cause)]));
  const simplestFirst = [...distinct].sort(([a, x], [b, y]) => countOf(x) - countOf(y) || compareText(a, b));
  const groups = new Map<string, string>();
  for (const [name, traits] of simplestFirst) {
    const [core = name] = simplestFirst.find(([, other]) => isCoreOf(other, traits)) ?? [];
    groups.set(name, groups.get(core) ?? name);
  }
  return (cause) => groups.get(nameOf(traitsOf(cause))) ?? cause.cause;
}

/**
 * A large run names the nearest fault, which its bug may not need. So a shrunk run speaks for all runs of its cause, and for
 * the further causes that no run has first, which are never shrunk.
 */
function bestTraitsIn(runs: readonly Run[]): (cause: RunCause) => Traits {
  const all = runs.flatMap(newCausesOf);
  // Only some runs of a cause may show its mechanism.
  const mechanisms = new Map(all.filter((it) => it.mechanism).map((it) => [it.cause, it.mechanism]));
  const keyOf = ({ cause, mechanism }: RunCause): string => mechanism ?? mechanisms.get(cause) ?? cause;
  const ownOf = (cause: RunCause): Traits => cause.traits ?? traitsOfText(keyOf(cause));

  const ofShrunkRun = new Map<RunCause, Traits>();
  const ofShrunkCause = new Map<string, Traits>();
  for (const run of runs) {
    const [first] = newCausesOf(run);
    if (first === undefined || run.shrinking === undefined) continue;
    const after = shrunkCauseOf(first.cause, run);
    const traits = run.shrinking.traits ?? (after === first.cause ? first.traits : undefined) ?? traitsOfText(after);
    ofShrunkRun.set(first, traits);
    ofShrunkCause.set(groupOfCause(first), traits);
    if (!ofShrunkCause.has(after)) ofShrunkCause.set(after, traits);
  }
  const shrunkOf = (cause: RunCause): Traits | undefined =>
    ofShrunkRun.get(cause) ?? ofShrunkCause.get(groupOfCause(cause)) ?? ofShrunkCause.get(cause.cause);

  /** One bug can lose a write in each round, and each loss names another fault. A loss never stands under a lesser harm. */
  function borrowedBy(further: RunCause, first: RunCause): Traits | undefined {
    const own = ownOf(further);
    const candidates = own.family === "data" ? [shrunkOf(first), ...ofShrunkRun.values()] : [];
    const isExplained = own.family === "halt" || first.check === "durable";
    return (
      candidates.find((it) => it?.kind === own.kind) ??
      (isExplained && addsNothingTo(own, ownOf(first)) ? shrunkOf(first) : undefined)
    );
  }

  const byKey = new Map<string, Traits>();
  const offer = (cause: RunCause, traits: Traits | undefined): void => {
    if (traits !== undefined && !byKey.has(keyOf(cause))) byKey.set(keyOf(cause), traits);
  };
  for (const cause of all) offer(cause, shrunkOf(cause));
  for (const [first] of runs.map(newCausesOf)) if (first) offer(first, ownOf(first));
  for (const [first, ...further] of runs.map(newCausesOf))
    for (const cause of further) offer(cause, first && borrowedBy(cause, first));
  for (const cause of all) offer(cause, ownOf(cause));
  return (cause) => shrunkOf(cause) ?? byKey.get(keyOf(cause)) ?? ownOf(cause);
}

/** An excused cause has a line of its own, so it must not join two others. */
const newCausesOf = ({ causes = [] }: Run): RunCause[] =>
  toldCausesOf(causes).filter(({ known }) => known === undefined);

const nameOf = ({ kind, signs, blocked }: Traits): string => JSON.stringify([kind, signs, blocked]);
