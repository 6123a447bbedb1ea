/*
 * The version of a key continues after a reload of the backend, although a compaction removed earlier revisions.
 */
import { expect } from "vitest";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  for (const value of "123") member.answer(putOf("k", value));
  member.answer({ type: "compact", revision: 4, physical: false });
  for (let count = 0; count < 5; count++) member.machine.store.compaction.advance(Number.POSITIVE_INFINITY);
  member.machine.reload();
  member.answer(putOf("k", "4"));
  expect(member.range(rangeOf("k")).keyValues).toMatchObject([{ createRevision: 2, version: 4 }]);
}
