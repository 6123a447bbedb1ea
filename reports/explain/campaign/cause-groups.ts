/*
 * Decides which causes a campaign reports as one bug. Each cause gets the best traits that any run has for it, and then joins
 * the simplest traits that fit. The groups change no verdict, and each cause needs its own excuse.
 */
import { harmsOf, shrunkCauseOf, toldCausesOf } from "../../../scenarios/findings/causes.ts";
import { addsNothingTo, countOf, isCoreOf, type Traits, traitsOfText } from "../../../scenarios/findings/traits.ts";
import { compareText } from "../../../scenarios/history/operations.ts";
import type { RunCause, RunSummary } from "../../../scenarios/run.ts";
import { conditions } from "../../../scenarios/workload/conditions/conditions.ts";

type Run = Pick<RunSummary, "seed" | "causes" | "shrinking">;
type TraitsOf = (cause: RunCause) => Traits;

/** A larger shrunk plan still has faults that its bug does not need, so its class of fault may be wrong. */
const reliablePartsMax = 100;

/** Returns the group of each cause of these runs. */
export function groupsOfCauses(runs: readonly Run[]): (cause: RunCause) => string {
  const sorted = runs.toSorted((a, b) => a.seed - b.seed);
  const traitsOf = withDisagreementsJoined(sorted, bestTraitsIn(sorted));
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
  return (cause) => groups.get(nameOf(traitsOf(cause))) ?? cause.cause;
}

/** A large run names the nearest fault, which its bug may not need. So all runs of a cause get the traits of its shrunk run. */
function bestTraitsIn(runs: readonly Run[]): TraitsOf {
  const ofRuns = runs.map(newCausesOf);
  const results = runs.flatMap(shrunkTraitsOf);
  const reliable = results.filter(({ parts }) => parts <= reliablePartsMax).map(({ traits }) => traits);
  const shrunk = new Map(results.map((it) => [it.cause, { ...it, traits: closestTo(it.traits, reliable) }]));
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
  const ofShrunkKeys = new Map(best);
  // A campaign shrinks only the first cause of a run, which is its rarest one.
  for (const [first] of ofRuns) if (first) offer(keyOf(first), first.traits);
  for (const [first, ...further] of ofRuns) {
    for (const cause of further)
      if (first && explains(first, cause)) offer(keyOf(cause), ofShrunkKeys.get(keyOf(first)));
  }
  for (const cause of ofRuns.flat())
    offer(keyOf(cause), cause.traits && closestTo(cause.traits, [...ofShrunkKeys.values()]));
  return (cause) => shrunk.get(cause)?.traits ?? best.get(keyOf(cause)) ?? traitsOfText(keyOf(cause));
}

/** Only some runs read the data in which nodes disagree. If one has done so, the others join the entry of its wrong read. */
function withDisagreementsJoined(runs: readonly Run[], traitsOf: TraitsOf): TraitsOf {
  const joined = new Map<string, Traits>();
  for (const run of runs) {
    const { causes = [] } = run;
    for (const { cause, traits } of causes.filter(({ check }) => check === conditions.name)) {
      const origin = newCausesOf(run).find((it) => harmsOf(it.cause, [causes]).includes(cause));
      if (traits && origin) joined.set(nameOf(traits), traitsOf(origin));
    }
  }
  return (cause) => joined.get(nameOf(traitsOf(cause))) ?? traitsOf(cause);
}

/** Returns the traits of a shrunk run. Drills and the shards of earlier releases store none, so their cause supplies them. */
function shrunkTraitsOf(run: Run) {
  const [cause] = newCausesOf(run);
  if (cause === undefined || run.shrinking === undefined) return [];
  const after = shrunkCauseOf(cause.cause, run);
  const { parts, traits = cause.traits ?? traitsOfText(after) } = run.shrinking;
  return { cause, after, parts, traits };
}

/**
 * Whether the first cause of a run explains a further one. One bug can lose a write in each round, and each loss names
 * another fault. A wrong read does not explain a loss.
 */
function explains({ check, traits: first }: RunCause, { traits: further }: RunCause): boolean {
  if (first === undefined || further === undefined) return false;
  if (further.family !== "data") return addsNothingTo(further, first);
  return further.kind === first.kind || (check === "durable" && addsNothingTo(further, first));
}

/** A large run may name the wrong class of fault, so it joins a shrunk run of its rule if there is one. */
function closestTo(own: Traits, shrunk: readonly Traits[]): Traits {
  if (own.family !== "data") return own;
  return shrunk.find((it) => isCoreOf(it, own)) ?? shrunk.find(({ kind }) => kind === own.kind) ?? own;
}

/** Leaves out the excused causes, so that their traits have no effect on the groups of the new ones. */
const newCausesOf = ({ causes = [] }: Run): RunCause[] =>
  toldCausesOf(causes).filter(({ known }) => known === undefined);

const nameOf = ({ kind, signs, blocked }: Traits): string => JSON.stringify([kind, signs, blocked]);
