/*
 * Identifies the terms in which a member was the sole voter. A sole voter that is restored begins the same terms again, so
 * index and term do not tell two histories apart. The incarnation that led the term does. The replicated state stores it
 * with the term and its end, and answers to `hello` report both. README.md, "A diverged history", has the argument.
 */
import { indexOf, type LogIndex, noTerm, type Term } from "../../ids.ts";
import type { SoleIncarnation } from "../message.ts";

export interface SoleTerm extends SoleIncarnation {
  readonly term: Term;
}

/** Older terms are dropped. A copy that knows only those cannot show that its cluster has its writes. */
export const soleTermsMax = 16;

/** Returns the list after the sole voter's command of that term is applied; the same list if it has the term. */
export function withSoleTerm(terms: readonly SoleTerm[], added: Omit<SoleTerm, "endIndex">): readonly SoleTerm[] {
  const { term, incarnation } = added;
  if (term <= (terms.at(-1)?.term ?? noTerm)) return terms;
  return [...terms.slice(1 - soleTermsMax), { term, incarnation, endIndex: indexOf(0) }];
}

/** Returns the list once a later term follows the entry `last`; the same list if that entry is in no sole term. */
export function withEndOfTerm(
  terms: readonly SoleTerm[],
  last: { readonly term: Term; readonly index: LogIndex },
): readonly SoleTerm[] {
  const ended = terms.at(-1);
  if (ended?.term !== last.term) return terms;
  return [...terms.slice(0, -1), { term: ended.term, incarnation: ended.incarnation, endIndex: last.index }];
}

/** Releases up to 0.5.0 keep the list, but end a term without recording where. Such a term proves nothing. */
export const withKnownEnds = (terms: readonly SoleTerm[], appliedTerm: Term): readonly SoleTerm[] =>
  terms.filter(({ term, endIndex }) => endIndex !== 0 || term === appliedTerm);

/** Another history has a member's entries up to this term, but none of them after this index. */
export interface SharedPart {
  readonly term: Term;
  readonly indexMax: number;
}

/** Finds the last of a member's own terms that another history has too. Without one, the term is 0. */
export function sharedPartOf(own: readonly SoleTerm[], other: readonly SoleIncarnation[]): SharedPart {
  for (const { term, incarnation } of [...own].reverse()) {
    const shared = other.find((each) => each.incarnation === incarnation);
    if (shared !== undefined)
      return { term, indexMax: shared.endIndex === 0 ? Number.POSITIVE_INFINITY : shared.endIndex };
  }
  return { term: noTerm, indexMax: Number.POSITIVE_INFINITY };
}
