/*
 * Many seeds of the example programs, and the same programs on real processes.
 */
import { readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { Etcd3 } from "etcd3";
import { describe, expect, test } from "vitest";
import { simulate } from "../../../../sim.ts";
import { apiPrograms } from "./api-programs.ts";
import { cache } from "./cache.ts";
import { election, StaleLeader } from "./election.ts";
import { failureOf, stepsOf, temporaryOut } from "./kit.ts";

describe("simulated", () => {
  test.each([100, 200, 300, 400])("both bugs are also caught within 100 seeds from %i on", async (first) => {
    const seeds = Array.from({ length: 100 }, (_none, position) => first + position);
    for (const program of [election({ isFenced: false }), cache({ reloads: false })]) {
      const failure = await failureOf({ seeds, faults: "all" }, program);
      expect(failure.message).toMatch(/^failure {2}(?:\w+ wrote revision|unfenced-write: |the cache misses)/);
      expect(stepsOf(failure).length).toBeLessThanOrEqual(10);
    }
  });

  test("the corrected programs hold in 100 seeds, which change leaders and compact watches", async () => {
    const elections = await simulate({ seeds: 100, faults: "all" }, election({ isFenced: true }));
    expect(elections.filter(({ result }) => result > 1).length).toBeGreaterThan(5);
    const caches = await simulate({ seeds: 100, faults: "all" }, cache({ reloads: true }));
    expect(caches.filter(({ result }) => result > 0).length).toBeGreaterThan(5);
  });

  test.each([1, 3, 5])("the checks hold for random calls with equal values on %i members", async (members) => {
    const runs = await simulate({ seeds: 60, members, faults: "all" }, ({ connect, sleep }) => {
      const work = async (etcd: Etcd3): Promise<void> => {
        for (let round = 0; round < 25; round++) {
          const key = `key/${Math.floor(Math.random() * 3)}`;
          const calls = [
            () => etcd.put(key).value(1),
            () => etcd.put(key).touch(),
            () => etcd.put(key).value(2).ignoreLease(),
            () => etcd.lease(2, { autoKeepAlive: false }).put(key).value(1),
            () => etcd.delete().key(key),
            () => etcd.getAll().minModRevision(5).keys(),
            () => etcd.get(key).serializable(true),
            () =>
              etcd
                .lock("lock/a/b")
                .ttl(3)
                .do(() => sleep(200)),
            () => etcd.stm().transact(async (tx) => tx.put(key).value(Number(await tx.get(key)) + 1)),
          ];
          await Promise.allSettled([calls[Math.floor(Math.random() * calls.length)]?.(), sleep(300)]);
        }
      };
      return Promise.all([1, 2, 3].map(() => work(new Etcd3(connect()))));
    });
    expect(runs).toHaveLength(60);
  });
});

describe.each(["faultline", "etcd"] as const)("real %s", (target) => {
  test.each(apiPrograms.map((one) => [one.rule, one] as const))("%s", async (_rule, { faults, program }) => {
    const runs = await simulate({ target, members: 1, faults, out: temporaryOut() }, program);
    expect(runs).toMatchObject([{ world: "real", target, verdict: "holds" }]);
  });

  test("the fenced election holds under generated crashes", async () => {
    const options = { target, seeds: [8], faults: ["crashes"], out: temporaryOut() } as const;
    const [run] = await simulate(options, election({ isFenced: true, forMs: 15_000 }));
    expect(run?.history).toContainEqual(expect.objectContaining({ fault: "restart", result: "done" }));
  });

  test("the election without a fence fails, and the report has the logs of the members", async () => {
    const faults = [
      { atMs: 0, fault: { fault: "cutOff", client: "bob" }, forMs: 3_000 },
      { atMs: 4_000, fault: { fault: "cutOff", client: "alice" }, forMs: 12_000 },
    ] as const;
    const { cause, report = "" } = await failureOf({ target, faults }, election({ isFenced: false, forMs: 20_000 }));
    expect(cause).toBeInstanceOf(StaleLeader);
    expect(readdirSync(join(dirname(report), "members"))).toEqual(["n1.log", "n2.log", "n3.log"]);
  });
});
