/*
 * Identifies the terms in which a member was the sole voter. A sole voter that is restored begins the same terms again, so
 * index and term do not tell two histories apart. The incarnation that led the term does. The replicated state stores it
 * with the term, and answers to `hello` report it. README.md, "A diverged history", has the argument.
 */
import { noTerm, type Term } from "../../ids.ts";

export interface SoleTerm {
  readonly term: Term;
  /** The incarnation of the sole voter that proposed a command in that term. */
  readonly incarnation: number;
}

/** Older terms are dropped. A copy that knows only those cannot show that its cluster has its writes. */
export const soleTermsMax = 16;

/** Returns the list after the sole voter's command of that term is applied; the same list if it has the term. */
export function withSoleTerm(terms: readonly SoleTerm[], added: SoleTerm): readonly SoleTerm[] {
  return added.term > (terms.at(-1)?.term ?? noTerm) ? [...terms.slice(1 - soleTermsMax), added] : terms;
}

/** The last of a member's own terms that another history has too; 0: none. */
export const lastSharedTerm = (own: readonly SoleTerm[], incarnations: readonly number[]): Term =>
  own.findLast(({ incarnation }) => incarnations.includes(incarnation))?.term ?? noTerm;
