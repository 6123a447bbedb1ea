import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { type MemberId, memberIdOf } from "../../../core/ids.ts";
import { majorityOf, reachedByMajority, reachedByQuorum, voteOutcome } from "../../../core/raft/quorum.ts";
import { arbitraryConfiguration } from "../../kit/arbitraries.ts";
import { forAll } from "../../kit/for-all.ts";

/** The slow, obvious version: the highest value that a majority has reached. */
function slowReached(values: readonly number[]): number {
  if (values.length === 0) return Number.POSITIVE_INFINITY;
  const sorted = [...values].sort((a, b) => b - a);
  return sorted[Math.floor(values.length / 2)] as number;
}

const values = fc.array(fc.integer({ min: 0, max: 6 }), { maxLength: 7 });
const fewIds = fc.bigInt({ min: 1n, max: 7n }).map(memberIdOf);

describe("quorum", () => {
  forAll([fc.integer({ min: 1, max: 9 })])("two majorities of the same voters always share one", (voters) => {
    expect(2 * majorityOf(voters)).toBeGreaterThan(voters);
    expect(2 * (majorityOf(voters) - 1)).toBeLessThanOrEqual(voters);
  });

  forAll([values])("the value that a majority has reached is the middle of the sorted values", (reached) => {
    expect(reachedByMajority(reached)).toBe(slowReached(reached));
  });

  forAll([values.filter((incoming) => incoming.length > 0), values])(
    "a joint configuration reaches the lower value of its halves, and an empty outgoing half has no effect",
    (incoming, outgoing) => {
      expect(reachedByQuorum(incoming, outgoing)).toBe(Math.min(slowReached(incoming), slowReached(outgoing)));
    },
  );

  test("a quorum without voters is an error", () => {
    expect(() => reachedByQuorum([], [1])).toThrow("a quorum of no voters");
  });

  forAll([arbitraryConfiguration(fewIds), fc.array(fc.tuple(fewIds, fc.boolean()))])(
    "a vote is decided exactly when no further answers can change it",
    (configuration, answers) => {
      const votes = new Map<MemberId, boolean>(answers);
      const wonBy = (isGranted: (id: MemberId) => boolean): boolean =>
        [configuration.voters, configuration.outgoing].every(
          (half) => half.length === 0 || half.filter(isGranted).length > half.length / 2,
        );
      const wonNow = wonBy((id) => votes.get(id) === true);
      const winnable = wonBy((id) => votes.get(id) !== false);
      expect(voteOutcome(configuration, votes)).toBe(wonNow ? "won" : winnable ? "pending" : "lost");
    },
  );

  test("the votes of learners and unknown members do not count", () => {
    const configuration = { voters: [1n, 2n, 3n].map(memberIdOf), outgoing: [], learners: [memberIdOf(4n)] };
    const votes = new Map([1n, 4n, 5n, 6n].map((id) => [memberIdOf(id), true]));
    expect(voteOutcome(configuration, votes)).toBe("pending");
  });
});
