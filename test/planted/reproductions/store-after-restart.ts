/*
 * A member restarts during a compaction and between two slices of a delete. It must load the state after its last
 * complete entry.
 */
import { expect } from "vitest";
import { leaseIdOf } from "../../../core/ids.ts";
import { TestMachine, texts } from "../../kit/member-kit.ts";
import { putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  const leaseId = leaseIdOf(7n);
  member.answer({ type: "leaseGrant", leaseId, ttlSeconds: 60 });
  member.answer(putOf("a", "1", { lease: leaseId }));
  member.answer(putOf("a", "2"));
  member.answer(putOf("b", "3"));
  member.answer({ type: "compact", revision: 3, physical: false });
  member.machine.store.deleteKey("b");
  member.machine.store.suspend();

  const restarted = new TestMachine({}, member.backend);
  expect(texts(restarted.range(rangeOf("a", "z")).keyValues)).toEqual(["a=2", "b=3"]);
  expect(restarted.machine.store.refusalAt(2)).toBe("compacted");
  expect(restarted.machine.lessor.keysOf(leaseId)).toEqual([]);
}
