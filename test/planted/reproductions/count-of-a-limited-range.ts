/*
 * The count of a range includes the keys beyond its limit.
 */
import { expect } from "vitest";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  for (const key of "abcde") member.answer(putOf(key));
  expect(member.range(rangeOf("a", "z", { limit: 1 }))).toMatchObject({ count: 5, more: true });
}
