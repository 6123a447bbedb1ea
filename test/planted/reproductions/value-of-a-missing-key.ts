/*
 * A compare of the value of a missing key is false.
 */
import { expect } from "vitest";
import { bytes, TestMachine } from "../../kit/member-kit.ts";
import { compareOf, putOf, txnOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  const compares = [compareOf("k", "equal", { target: "value", value: bytes("old") })];
  expect(member.answer(txnOf({ compares, success: [putOf("k", "new")] }))).toMatchObject({ succeeded: false });
}
