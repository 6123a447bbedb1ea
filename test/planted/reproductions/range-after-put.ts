/*
 * A range in a transaction sees the put that precedes it.
 */
import { expect } from "vitest";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf, rangeOf, txnOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  const answer = member.answer(txnOf({ success: [putOf("k", "v"), rangeOf("k")] }));
  expect(answer).toMatchObject({ responses: [{}, { answer: { keyValues: [{ modRevision: 2 }] } }] });
}
