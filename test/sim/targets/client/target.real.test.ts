/*
 * `simulate` on real members.
 */
import { Etcd3 } from "etcd3";
import { expect, test } from "vitest";
import { simulate } from "../../../../sim.ts";
import { temporaryOut } from "./kit.ts";

test("the option target runs a program on real processes, and its end removes its timers", async () => {
  const timers = () => process.getActiveResourcesInfo().filter((name) => name === "Timeout").length;
  const faults = [{ atMs: 0, fault: { fault: "loseReply", client: 0 } }] as const;
  const runs = await simulate({ target: "faultline", members: 1, faults, out: temporaryOut() }, async ({ connect }) => {
    const { header } = await new Etcd3(connect()).put("key").value("sent twice");
    for (let count = 0; count < 100; count++) setInterval(() => {}, 60_000);
    return header.revision;
  });
  expect(runs).toMatchObject([{ world: "real", verdict: "holds", result: "3" }]);
  expect(timers()).toBeLessThan(100);
});
