/*
 * `simulate` finds the bugs of the programs in bugs/, and repeats two bugs of the package etcd3. bugs.long.test.ts runs
 * the repaired programs, and the bugs that take longer to find.
 */
import { Etcd3 } from "etcd3";
import { expect, test } from "vitest";
import { type ProgramFault, simulate } from "../../../sim.ts";
import { lostJob } from "./bugs/lost-job.ts";
import { failureOf, stepsOf } from "./kit.ts";

test("a queue that loses a job is caught and explained, and its repair survives the same faults", async () => {
  const failure = await failureOf({ ...lostJob.options, seeds: 100, faults: "all" }, lostJob.program(false));
  expect(failure.message).toMatch(lostJob.error);
  expect(stepsOf(failure)).toContainEqual(expect.stringContaining("is killed"));
  expect(stepsOf(failure).length).toBeLessThan(10);
  await simulate({ ...lostJob.options, seeds: [failure.seed], faults: failure.faults }, lostJob.program(true));
});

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
