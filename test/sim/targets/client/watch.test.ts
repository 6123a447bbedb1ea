import { Etcd3 } from "etcd3";
import { expect, test } from "vitest";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { simulate } from "../../../../sim.ts";

test("a watch whose member crashes continues at another member and delivers every change in order", async () => {
  const faults = [at(5_000).kill("leader"), at(12_000).restart("all")];
  const runs = await simulate({ seeds: 6, members: 3, faults }, async ({ connect, sleep }) => {
    const [reader, writer] = [new Etcd3(connect()), new Etcd3(connect())];
    const seen: string[] = [];
    let disconnects = 0;
    const watcher = await reader.watch().key("counter").create();
    watcher.on("put", (pair) => void seen.push(`${pair.value}`));
    watcher.on("disconnected", () => {
      disconnects += 1;
    });
    const put = (value: number): Promise<boolean> =>
      writer
        .put("counter")
        .value(value)
        .exec()
        .then(
          () => true,
          () => false,
        );
    const written: string[] = [];
    for (let value = 1; value <= 40; value++) {
      // A put with an unknown outcome is repeated, so the watch may show the same value twice.
      while (!(await put(value))) await sleep(100);
      written.push(`${value}`);
      await sleep(250);
    }
    await sleep(2_000);
    expect([...new Set(seen)]).toEqual(written);
    return disconnects;
  });
  expect(runs.filter(({ result }) => Number(result) > 0).length, "runs whose watch lost its member").toBeGreaterThan(0);
});
