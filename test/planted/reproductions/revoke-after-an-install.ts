/*
 * A revoke deletes the keys of its lease after the member has read its backend again, as it does for a snapshot.
 */
import { expect } from "vitest";
import { leaseIdOf } from "../../../core/ids.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  const leaseId = leaseIdOf(7n);
  member.answer({ type: "leaseGrant", leaseId, ttlSeconds: 60 });
  member.answer(putOf("k", "1", { lease: leaseId }));
  member.machine.reload();
  member.answer({ type: "leaseRevoke", leaseId });
  expect(member.range(rangeOf("k")).keyValues).toEqual([]);
}
