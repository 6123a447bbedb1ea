/*
 * A put with `ignoreLease` leaves its key attached, so the end of the lease deletes the key.
 */
import { expect } from "vitest";
import { leaseIdOf } from "../../../core/ids.ts";
import { TestMachine, texts } from "../../kit/member-kit.ts";
import { putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  const leaseId = leaseIdOf(7n);
  member.answer({ type: "leaseGrant", leaseId, ttlSeconds: 60 });
  member.answer(putOf("k", "1", { lease: leaseId }));
  member.answer(putOf("k", "2", { ignoreLease: true }));
  member.answer({ type: "leaseRevoke", leaseId });
  expect(texts(member.range(rangeOf("k")).keyValues)).toEqual([]);
}
