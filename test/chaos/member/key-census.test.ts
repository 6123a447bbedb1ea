/*
 * The count of keys from which a member estimates the heap that it needs.
 */
import { expect, test } from "vitest";
import { leaseIdOf } from "../../../core/ids.ts";
import { keyCensus } from "../../../core/index.ts";
import { SimBackend } from "../../../sim/scopes/backend/backend.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { deleteOf, putOf } from "../../kit/requests.ts";

test("the census counts each key once, whatever its history", () => {
  const backend = new SimBackend();
  const member = new TestMachine({}, backend);
  const lease = leaseIdOf(7n);
  member.do({ type: "leaseGrant", leaseId: lease, ttlSeconds: 10 });
  member.do(putOf("leased", "", { lease }));
  for (let number = 0; number < 3_000; number++) member.do(putOf(`k${1_000 + (number % 2_000)}`));
  member.do(deleteOf("k1000"));
  expect(keyCensus(backend)).toEqual({
    keys: 2_001,
    keyBytes: 10_006,
    leasedKeys: 1,
    keysWithTwoRevisions: 1_000,
    keysWithMoreRevisions: 1,
    revisions: 3_002,
    leases: 1,
    isInOrder: false,
  });
});
