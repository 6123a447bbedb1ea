/*
 * The reports of a missed event and of a failed property.
 */
import { readdirSync, readFileSync } from "node:fs";
import { Etcd3 } from "etcd3";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { faultPlan } from "../../../../check.ts";
import { simulate } from "../../../../sim.ts";
import { runProperty } from "../../../kit/run-property.ts";
import { failureOf, temporaryOut } from "./kit.ts";

test("an event that arrives with the late confirmation of its watch is a step, and the request is not drawn late", async () => {
  const options = { seeds: 50, faults: "all", out: temporaryOut() } as const;
  const { message, report = expect.unreachable() } = await failureOf(options, async ({ connect, sleep }) => {
    const [reader, writer] = [new Etcd3(connect()), new Etcd3(connect())];
    const written = sleep(500).then(() =>
      writer
        .put("k")
        .value("new")
        .then(
          () => true,
          () => false,
        ),
    );
    let copy = "";
    const watcher = await reader.watch().key("k").startRevision("1").create();
    watcher.on("put", ({ value }) => {
      copy = String(value);
    });
    await sleep(60_000);
    if (await written) expect(copy).toBe("new");
  });
  expect(message).toMatch(/client 1 receives put "k" = "new" @2, together with the confirmation of its watch/);
  expect(readFileSync(report, "utf8")).not.toMatch(/sends watch \d/);
});

test("a failed property keeps one directory, and its steps name the client of the counterexample", async () => {
  const out = temporaryOut();
  const plans = faultPlan({ members: 1, kinds: ["lostReply"], durationMs: 100 });
  const property = fc.property(plans, async (faults) => {
    await simulate({ members: 1, seeds: 1, faults, shrink: false, out }, async ({ connect, sleep }) => {
      const client = new Etcd3(connect());
      await client.get("k");
      await sleep(200);
      expect(faults.filter(({ atMs }) => atMs > 0)).toEqual([]);
    });
  });
  const { numShrinks, counterexample, errorInstance } = await runProperty(property, { seed: 1 });
  expect(numShrinks).toBeGreaterThan(1);
  expect(readdirSync(out)).toHaveLength(1);
  expect(String(errorInstance)).toMatch(/^repeat .* # first pass the seed and the path/m);
  const selection = /"client":\d+/.exec(JSON.stringify(counterexample));
  expect(String(errorInstance)).toContain(`client 1 loses its next reply (${selection} in the counterexample`);
});
