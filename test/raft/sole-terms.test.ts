/*
 * How much of a former sole voter's history its cluster is known to have.
 */
import { expect, test } from "vitest";
import { indexOf, termOf } from "../../core/ids.ts";
import { sharedPartOf, withEndOfTerm, withKnownEnds, withSoleTerm } from "../../core/raft/recovery/sole-terms.ts";

const first = withSoleTerm([], { term: termOf(1), incarnation: 7 });

test("a term that goes on is shared completely", () => {
  const reported = withKnownEnds(first, termOf(1));
  expect(sharedPartOf(first, reported)).toEqual({ term: 1, indexMax: Number.POSITIVE_INFINITY });
});

test("a term that has ended is shared up to its end", () => {
  const ended = withEndOfTerm(first, { term: termOf(1), index: indexOf(6) });
  expect(sharedPartOf(first, withKnownEnds(ended, termOf(2)))).toEqual({ term: 1, indexMax: 6 });
});

test("a term that an earlier release has ended is not shared", () => {
  const upgraded = withSoleTerm(first, { term: termOf(3), incarnation: 9 });
  expect(sharedPartOf(first, withKnownEnds(upgraded, termOf(3))).term).toBe(0);
});
