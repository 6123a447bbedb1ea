/*
 * What is known about each key: the values that answered reads returned, the answered writes that overwrite it, and the
 * number of its puts. This decides whether a write with an unknown outcome must, may or cannot be at a revision.
 *
 * Watches and serializable reads are hints. They may be wrong, so they exclude nothing. They only determine which
 * possibility is tried first.
 */
import { unreachable } from "../../../../core/index.ts";
import { firstIndex } from "../../../binary-search.ts";
import type { HistoryKeyValue } from "../../../history/history.ts";
import { type CompactHistory, type Op, unreported } from "../../../history/operations.ts";
import { type Constraint, collectKeyFacts, type KeyFacts, type KeyValueNumbers } from "./key-facts.ts";

/** How well a change of a key at some revision fits what is known about the key. */
export interface PlacementPriority {
  /**
   * 0: needed before `due`. 1: irrelevant, because a later write replaces it. 2: nothing is known. 3: contradicted by a
   * hint or an uncertain fact.
   */
  readonly priority: number;
  readonly due: number;
}
export const openEnd = 0x7fff_ffff;
const open: PlacementPriority = { priority: 2, due: openEnd };

export class KeyConstraints {
  /** The operation whose answer determined the last result. */
  basis: Op | undefined;
  /**
   * If the last result excluded a put, every other put of the key up to this revision is excluded for the same reason.
   */
  ruledOutUpTo = 0;
  readonly facts: readonly KeyFacts[];
  readonly #creations = new Map<number, number>();

  constructor(history: CompactHistory) {
    this.facts = collectKeyFacts(history);
    for (const [key, { observations }] of this.facts.entries()) {
      for (const { createRevision } of observations) this.#creations.set(createRevision, key);
    }
  }

  /** Returns a key that was created at this revision, according to an answer. */
  createdAt(revision: number): number | undefined {
    return this.#creations.get(revision);
  }

  /** Returns the revision of the last answered write of the key up to `revision`, or 0 if there is none. */
  lastWrite(key: number, revision: number): number {
    const constraints = this.facts[key]?.constraints ?? [];
    let at = firstIndex(constraints, (constraint) => constraint.revision > revision);
    while (at > 0 && constraints[at - 1]?.kind !== "write") at--;
    return constraints[at - 1]?.revision ?? 0;
  }

  /**
   * @param after the key-value after the change; undefined: deleted
   * @returns undefined if an answer excludes the change, whatever the other unknown writes did
   */
  priorityOf(key: number, revision: number, after: HistoryKeyValue | undefined): PlacementPriority | undefined {
    const facts = this.facts[key];
    if (facts === undefined) return open;
    const observation = facts.observations[firstIndex(facts.observations, (other) => other.modRevision >= revision)];
    let counted: PlacementPriority | undefined;
    if (observation !== undefined) {
      this.basis = observation.op;
      // At the revision of the observation itself, the put is the one that was observed.
      this.ruledOutUpTo = observation.createRevision > revision ? revision : observation.modRevision - 1;
      counted =
        after === undefined
          ? priorityOfDelete(facts, observation, revision)
          : priorityOfPut(facts, observation, revision, after);
      if (counted === undefined) return undefined;
    }
    const constraint = facts.constraints[firstIndex(facts.constraints, (other) => other.revision >= revision)];
    const constrained = constraint === undefined ? open : this.#fromConstraint(constraint, revision, after);
    if (constrained === undefined) return undefined;
    // An answer that shows the key decides before the next count of its puts does. A later write of the key decides
    // nothing.
    const certain =
      counted !== undefined && isDecisive(counted) && !(isDecisive(constrained) && constrained.due <= counted.due)
        ? counted
        : constrained;
    const hint = hintedPriority(facts, revision, after);
    return hint === undefined || (isDecisive(certain) && certain.due <= hint.due) ? certain : hint;
  }

  #fromConstraint(
    constraint: Constraint,
    revision: number,
    after: HistoryKeyValue | undefined,
  ): PlacementPriority | undefined {
    this.basis = constraint.op;
    this.ruledOutUpTo = constraint.revision;
    const due = constraint.revision;
    switch (constraint.kind) {
      case "write":
        return { priority: 1, due };
      case "absent":
        return { priority: after === undefined ? 0 : 3, due };
      case "present":
        if (constraint.modRevision !== unreported) {
          if (constraint.modRevision < revision) return undefined;
          if (constraint.modRevision > revision) return { priority: 2, due };
          return after === undefined ? undefined : { priority: 0, due };
        }
        // The key must exist, with any value. This put is needed if it creates the key.
        if (constraint.value === undefined)
          return { priority: after === undefined ? 3 : after.version === 1 ? 0 : 1, due };
        return { priority: constraint.value === after?.value ? 0 : 3, due };
      default:
        return unreachable(constraint.kind);
    }
  }
}

/** True if the fact supports or contradicts the change. */
const isDecisive = (result: PlacementPriority): boolean => result.priority === 0 || result.priority === 3;

/** Returns what the next hint about the key says of the change. undefined: nothing. */
function hintedPriority(
  facts: KeyFacts,
  revision: number,
  after: HistoryKeyValue | undefined,
): PlacementPriority | undefined {
  const { hints, hintedAbsences } = facts;
  const hint = hints[firstIndex(hints, (other) => other.at >= revision)];
  const absentAt = hintedAbsences[firstIndex(hintedAbsences, (other) => other >= revision)];
  if (absentAt !== undefined && (hint === undefined || absentAt < hint.at))
    return priorityBeforeAbsence(facts, revision, after, absentAt);
  if (hint === undefined) return undefined;
  const { at: due, modRevision } = hint;
  if (modRevision < revision) return { priority: 3, due };
  const result =
    after === undefined ? priorityOfDelete(facts, hint, revision) : priorityOfPut(facts, hint, revision, after);
  if (result === undefined) return { priority: 3, due };
  return isDecisive(result) ? result : undefined;
}

/** The key does not exist at `absentAt`. Either a known delete removed it, or this change must be the delete. */
function priorityBeforeAbsence(
  facts: KeyFacts,
  revision: number,
  after: HistoryKeyValue | undefined,
  absentAt: number,
): PlacementPriority | undefined {
  if (countBetween(facts.deletes, revision + 1, absentAt) > 0) return undefined;
  if (after !== undefined) return { priority: 3, due: absentAt };
  return countBetween(facts.puts, revision + 1, absentAt) > 0 ? undefined : { priority: 0, due: absentAt };
}

/**
 * The next observation contains the number of puts since the creation of the key. Exactly that many must have happened
 * by then.
 */
function priorityOfPut(
  facts: KeyFacts,
  observation: KeyValueNumbers,
  revision: number,
  after: HistoryKeyValue,
): PlacementPriority | undefined {
  if (observation.createRevision > revision) {
    // The key was created again later, so it was deleted in between. Without a known delete, this put is one too many.
    const ended = countBetween(facts.deletes, revision + 1, observation.createRevision) > 0;
    return { priority: ended ? 1 : 3, due: observation.createRevision };
  }
  if (after.createRevision !== observation.createRevision) return undefined;
  const known = countBetween(facts.puts, revision + 1, observation.modRevision);
  if (after.version + known > observation.version) return undefined;
  return { priority: 0, due: observation.createRevision === revision ? revision : observation.modRevision };
}

/**
 * A key cannot be deleted here if the next observation shows that it was created earlier. If it was created later, a
 * delete is needed.
 */
function priorityOfDelete(
  facts: KeyFacts,
  observation: KeyValueNumbers,
  revision: number,
): PlacementPriority | undefined {
  if (observation.createRevision <= revision) return undefined;
  const known = countBetween(facts.deletes, revision + 1, observation.createRevision);
  return known > 0
    ? { priority: 1, due: observation.createRevision }
    : { priority: 0, due: observation.createRevision };
}

export function countBetween(sorted: readonly number[], from: number, upTo: number): number {
  return firstIndex(sorted, (value) => value > upTo) - firstIndex(sorted, (value) => value >= from);
}
