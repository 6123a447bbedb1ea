/*
 * The puts of one request share a revision but have different sub-revisions. All of them exist afterwards, and also
 * after a restart.
 */
import { expect } from "vitest";
import { TestMachine, texts } from "../../kit/member-kit.ts";
import { putOf, rangeOf, txnOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  member.answer(txnOf({ success: [putOf("a", "1"), putOf("b", "2"), putOf("c", "3")] }));
  expect(texts(member.range(rangeOf("a", "\0")).keyValues)).toEqual(["a=1", "b=2", "c=3"]);
  member.backend.synced(member.backend.commit());
  member.crash(0);
  expect(texts(member.range(rangeOf("a", "\0")).keyValues)).toEqual(["a=1", "b=2", "c=3"]);
}
