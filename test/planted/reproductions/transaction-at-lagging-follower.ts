/*
 * A read-only transaction with a linearizable range sees all acknowledged writes, even if its other branch is empty.
 */
import { expect } from "vitest";
import { accepted, rangeOf, txnOf } from "../../kit/requests.ts";
import { readAtLaggingFollower } from "./read-at-lagging-follower.ts";

export function reproduce(): void {
  expect(accepted(readAtLaggingFollower(txnOf({ success: [rangeOf("k")] })))).toMatchObject({
    responses: [{ answer: { keyValues: [{ version: 2 }] } }],
  });
}
