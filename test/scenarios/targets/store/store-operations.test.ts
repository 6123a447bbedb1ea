/*
 * The operations and the damage that a store file names.
 */
import { expect, test } from "vitest";
import { launch } from "../../../../scenarios/run/work.ts";
import { factsOf, validStore } from "../../../../scenarios/targets/store/facts.ts";
import { storeOperations } from "../../../../scenarios/targets/store/operations.ts";
import { Settings } from "../../../../scenarios/targets/store/settings.ts";
import type { Store } from "../../../../scenarios/targets/store/store.ts";
import { type CallWorld, StoreCalls } from "../../../../scenarios/targets/store/store-calls.ts";
import { virtualClock } from "../../run/virtual-clock.ts";

const plain: Store = {
  ...{ nodes: 3, ports: ["client"], promises: ["durable"] },
  ...{ connect: ({ name }) => `client of ${name}`, read: () => undefined, write: () => undefined },
};
const never = Symbol("never returns");
const nodeOf = (id: number) => ({ name: `n${id}`, id, host: "", ports: {}, directory: "" });

/** Runs each operation at n2, and then heals. */
function operate(more: Pick<Store, "operations" | "restore" | "isNotDone">) {
  const [store, clock] = [{ ...plain, ...more }, virtualClock()];
  const settle: CallWorld["settle"] = (work, done) =>
    clock.later(1, () => {
      try {
        const value = work();
        if (value !== never) clock.later(1, () => done({ value }));
      } catch (thrown) {
        done({ thrown });
      }
    });
  const { call } = new StoreCalls(store, [nodeOf(1), nodeOf(2), nodeOf(3)], { settle, failed: () => undefined });
  const unrestored: string[][] = [];
  const operations =
    storeOperations(factsOf(store), { names: ["n1", "n2", "n3"], call, ...clock }, (...it) => unrestored.push(it)) ??
    expect.fail("the store has operations");
  const results: unknown[] = [];
  for (const name of Object.keys(more.operations ?? {})) {
    launch(operations.run(name, "n2"), (result) => results.push(result));
    while (clock.step());
  }
  let healingMs = -clock.nowMs();
  launch(
    operations.afterHealing((_, result) => results.push(result)),
    () => {
      healingMs += clock.nowMs();
    },
  );
  while (clock.step());
  return { results, healingMs, unrestored };
}

const fail = (message: string) => (): never => {
  throw new Error(message);
};

test("an operation counts only if it succeeds, and a failure says whether it may have had an effect", () => {
  const seen: unknown[] = [];
  const { results } = operate({
    operations: {
      works: (client, { name }, nodes) => void seen.push(client, name, nodes.length),
      refused: fail("no leader"),
      broken: fail("reset"),
      hangs: () => never,
    },
    isNotDone: ({ message }) => message === "no leader",
  });
  const unknown = "has failed, and may have had an effect";
  expect(seen).toEqual(["client of n2", "n2", 3]);
  expect(results).toEqual([
    { members: ["n2"], detail: "works has succeeded" },
    { members: ["n2"], skipped: true, detail: "refused has failed: no leader" },
    { members: ["n2"], skipped: true, detail: `broken ${unknown}: reset` },
    { members: ["n2"], skipped: true, detail: `hangs ${unknown}: it did not return within 5000 ms` },
  ]);
});

test("restore runs only where an operation was tried, until it succeeds or the time of the recovery is over", () => {
  const operations = { leave: fail("reset") };
  const restored: string[] = [];
  operate({ operations, restore: (_, { name }) => restored.push(name) === 3 });
  expect(restored).toEqual(["n2", "n2", "n2"]);
  const { healingMs, results, unrestored } = operate({ operations, restore: fail("unknown command") });
  expect(unrestored).toEqual([["n2", "unknown command"]]);
  expect(healingMs / 1_000).toBeCloseTo(20, 0);
  expect(results.at(-1)).toMatchObject({
    skipped: true,
    detail: expect.stringMatching(/^restore never.*unknown command/),
  });
});

test.each<[object, RegExp]>([
  [{ operations: {} }, /store\.operations.*names no function/],
  [{ operations: { snapshot: "now" } }, /store\.operations\.snapshot/],
  [{ restore: () => true }, /no operation needs it/],
  [{ survivesDamage: ["fire"] }, /survivesDamage.*flippedBit/],
  [{ survivesDamage: ["cutFile"], nodes: 2 }, /needs three nodes/],
  [{ survivesDamage: ["cutFile"], promises: [] }, /also promise "durable"/],
  [{ survivesDamage: ["cutFile"], except: { kill: "a reason" } }, /remove "kill"/],
])("a file with %j is refused", (more, message) => {
  expect(() => validStore({ default: { ...plain, ...more } }, new Settings([]))).toThrow(message);
});
