import { expect, test } from "vitest";
import { prematureJoin } from "../../../scenarios/run/faults/join-rules.ts";

test("a new member is started again if the cluster has no version yet, but not if it is of another kind", () => {
  const message = "discovery failed: incompatible with current running cluster";
  expect(message).toMatch(prematureJoin);
  expect(`${message}: http://n1:2380 does not report the initial members of its cluster`).not.toMatch(prematureJoin);
});
