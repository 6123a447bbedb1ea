/*
 * A transaction is refused if it puts a key with a lease that was revoked.
 */
import { expect } from "vitest";
import { leaseIdOf } from "../../../core/ids.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf, txnOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  const leaseId = leaseIdOf(7n);
  member.answer({ type: "leaseGrant", leaseId, ttlSeconds: 60 });
  member.answer({ type: "leaseRevoke", leaseId });
  expect(member.refusal(txnOf({ success: [putOf("k", "v", { lease: leaseId })] }))).toBe("leaseNotFound");
}
