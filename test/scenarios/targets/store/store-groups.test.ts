/*
 * A store with several groups of nodes, of which only some serve clients.
 */

import { expect, test } from "vitest";
import { launch } from "../../../../scenarios/run/work.ts";
import { factsOf, identityAt, validStore } from "../../../../scenarios/targets/store/facts.ts";
import { Settings } from "../../../../scenarios/targets/store/settings.ts";
import type { Store } from "../../../../scenarios/targets/store/store.ts";
import type { StoreCall } from "../../../../scenarios/targets/store/store-calls.ts";
import { editableFileOf } from "../../../../scenarios/targets/store/store-name.ts";
import { StoreServer } from "../../../../scenarios/targets/store/store-server.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { virtualClock } from "../../run/virtual-clock.ts";

const works = () => true;
const file: Store = {
  ...{ nodes: { storage: 3, proxy: 1 }, clientsAt: ["proxy"], ports: ["client"], promises: ["durable"] },
  ...{ connect: works, setUp: works, isLeader: works, read: () => "", write: works },
};
const factsWith = (parts: Partial<Store>) => factsOf(validStore({ default: { ...file, ...parts } }, new Settings([])));

function serverWith(parts: Partial<Store> = {}) {
  const clock = virtualClock();
  const called = new Map<string, Set<number>>();
  const call: StoreCall = (method, node, _args, done) => {
    called.set(method, (called.get(method) ?? new Set<number>()).add(node));
    clock.later(0, () => Reflect.apply(done, undefined, [{ value: true }]));
    return works;
  };
  const world = { ...clock, call, names: ["n1", "n2", "n3", "n4"], random: new SimRandom(1), isRunning: works };
  const server = new StoreServer(factsWith(parts), { ...world, file: { name: "s.ts", placeOf: () => "" } });
  return { server, clock, called };
}

test("the nodes are numbered through the groups", () => {
  expect([2, 3].map((position) => identityAt(factsWith({}), position))).toEqual([
    { id: 3, group: "storage" },
    { id: 4, group: "proxy" },
  ]);
});

test("a long pause between questions leaves time to ask each node whether it leads", () => {
  const clock = virtualClock();
  const call: StoreCall = (method, node, _args, done) => {
    const value = method !== "isLeader" || (node === 3 && clock.nowMs() > 1_000);
    clock.later(0, () => Reflect.apply(done, undefined, [{ value }]));
    return works;
  };
  const world = { ...clock, call, names: ["n1", "n2", "n3", "n4"], random: new SimRandom(1), isRunning: works };
  const server = new StoreServer(factsWith({}), { ...world, file: { name: "s.ts", placeOf: () => "" } });
  const results: unknown[] = [];
  launch(server.untilReady({ problem: () => undefined, pauseMs: 15_000 }), (late) => results.push(late));
  clock.run();
  expect(results).toEqual([undefined]);
});

test("only the named groups get setUp, reads and writes, but each node is asked whether it serves", () => {
  const { server, clock, called } = serverWith();
  launch(server.untilReady({ problem: () => undefined }));
  launch(server.allServe());
  clock.run();
  const nodes = ["setUp", "read", "write", "connect"].map((method) => [...(called.get(method) ?? [])].sort());
  expect([server.calledNames, ...nodes]).toEqual([["n4"], [3], [3], [3], [0, 1, 2, 3]]);
});

test.for<[string, Partial<Store>, string]>([
  ["n1 n2 n4", {}, "n4"],
  ["n1 n2 n3", {}, ""],
  ["n1 n4", {}, ""],
  ["n1 n2 n4", { except: { failover: "a reason" } }, ""],
  ["n1 n2 n3 n4", { except: { failover: "a reason" } }, "n4"],
  ["n1 n2 n4", { clientsAt: ["storage"] }, "n1 n2"],
])("a write needs a majority of each group: %s with %j", ([calm, parts, writers]) => {
  expect(serverWith(parts).server.audited.writersAmong(calm.split(" ")).join(" ")).toBe(writers);
});

test.for<[Partial<Store>, string]>([
  [{ nodes: { storage: 0 } }, "store.nodes.storage: "],
  [{ nodes: { storage: 5, proxy: 5 } }, "store.nodes: its groups have 10 nodes; give at most 9"],
  [{ nodes: 3 }, "store.clientsAt: the file has no groups"],
  [{ clientsAt: [] }, "store.clientsAt: it names no group; use some of storage, proxy"],
  [{ clientsAt: ["proxies"] }, 'store.clientsAt: nodes has no group "proxies"; use some of storage, proxy'],
  [{ survivesDamage: ["cutFile"] }, "it needs three nodes in each group"],
])("%j is refused", ([parts, message]) => {
  expect(() => factsWith(parts)).toThrow(message);
});

test("a remedy names a file that the user can change", () => {
  expect(editableFileOf("redis")).toMatch(/^your own copy of .*examples\/redis\.ts$/);
  expect(editableFileOf("./redis.ts")).toBe("./redis.ts");
});
