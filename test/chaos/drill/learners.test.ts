/*
 * The check that learners catch up, on a cluster that exists only here.
 */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Cluster } from "../../../chaos/drill/members/cluster.ts";
import { checkLearners } from "../../../chaos/drill/observe/learners.ts";

beforeEach(() => vi.useFakeTimers({ toFake: ["performance"] }));
afterEach(() => vi.useRealTimers());

/** n2 is a learner. It reports these revisions, five seconds apart. */
function checkWith(...revisions: (number | undefined)[]) {
  const cluster = {
    names: ["n1", "n2"],
    isLearner: (name: string) => name === "n2",
    stateOf: () => "running",
    status: async () => {
      vi.advanceTimersByTime(5_000);
      const revision = revisions.shift();
      return revision === undefined ? undefined : { revision };
    },
  };
  return checkLearners(cluster as unknown as Cluster, 9, new AbortController().signal);
}

test("a learner may need some time to catch up", async () => {
  expect(await checkWith(undefined, 9)).toMatchObject([{ verdict: "holds", judged: 1 }]);
});

test("a learner that stays behind is a violation", async () => {
  const text = "the learner n2 is at revision 1; expected revision 9 within 15000 ms";
  expect(await checkWith(1, 1, 1)).toMatchObject([{ violations: [{ rule: "learner-behind", text }] }]);
});
