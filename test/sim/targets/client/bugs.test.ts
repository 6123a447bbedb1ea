/*
 * `simulate` repeats two bugs of the package etcd3. bugs.long.test.ts and searches.long.test.ts run the programs in bugs/.
 */
import { Etcd3 } from "etcd3";
import { expect, test } from "vitest";
import { type ProgramFault, simulate } from "../../../../sim.ts";

const faults: ProgramFault[] = [
  { atMs: 0, fault: { fault: "loseReply", client: "self" }, when: { before: "reply", call: "txn" } },
];

test("etcd3 applies a software transaction twice", () =>
  simulate({ faults }, async ({ connect }) => {
    const etcd = new Etcd3(connect());
    await etcd.stm().transact(async (tx) => tx.put("count").value(Number(await tx.get("count")) + 1));
    expect(await etcd.get("count")).toBe("2");
  }));

test("etcd3 reports a free lock as taken", () =>
  simulate({ faults }, async ({ connect }) => {
    await expect(new Etcd3(connect()).lock("free").acquire()).rejects.toThrow("Failed to acquire a lock");
  }));
