/*
 * What a drill concludes from the calls of a store file. A table answers them, and the time is virtual.
 */

import { describe, expect, test } from "vitest";
import { fileBehindEnd } from "../../../../chaos/drill/disk/unsupported-files.ts";
import { BlockWatch, pingEveryMs } from "../../../../chaos/targets/store/block-watch.ts";
import { oneAtATime } from "../../../../chaos/targets/store/one-at-a-time.ts";
import type { Later } from "../../../../scenarios/later.ts";
import { launch, ready } from "../../../../scenarios/run/work.ts";
import type { StoreFacts } from "../../../../scenarios/targets/store/facts.ts";
import { type NotReady, untilReady, type Wait } from "../../../../scenarios/targets/store/readiness.ts";
import type { StoreCall } from "../../../../scenarios/targets/store/store-calls.ts";
import { plainError } from "../../../../scenarios/targets/store/store-error.ts";
import { findStuckCall } from "../../../../scenarios/targets/store/stuck-calls.ts";
import { virtualClock } from "../../../scenarios/run/virtual-clock.ts";

const facts: StoreFacts = {
  nodes: 3,
  ports: ["client"],
  promises: [],
  limits: { startMs: 30_000 },
  has: ["read", "write"],
};

type Works = (method: string, node: unknown, args: readonly unknown[]) => boolean;

const callOf =
  (works: Works, later: Later): StoreCall =>
  (method, node, args, done) => {
    const result = works(method, node, args) ? { value: undefined } : { error: plainError(method, "not the primary") };
    later(0, () => done(result as Parameters<typeof done>[0]));
    return () => undefined;
  };

const onlyAtN2: Works = (method, node) => method === "connect" || node === 1;

describe("the wait for a new cluster", () => {
  function waitFor(store: StoreFacts, works: Works, problem: Wait["problem"] = () => undefined) {
    const { nowMs, later, run } = virtualClock();
    const told: string[] = [];
    const ends: (NotReady | undefined)[] = [];
    const call = callOf(works, later);
    const [file, names] = [{ name: "s.ts", placeOf: () => "" }, ["n1", "n2", "n3"]];
    launch(untilReady({ store, file, names, call, problem, nowMs, later, tell: (text) => told.push(text) }), (late) =>
      ends.push(late),
    );
    run();
    expect(ends).toHaveLength(1);
    return { late: ends[0], told };
  }

  test("prints its last error, and names the remedy if only one node answers reads", () => {
    const { late, told } = waitFor(facts, onlyAtN2);
    expect(late?.problem).toMatch(
      /^n1 is not ready after 30100 ms.*\ns.ts: read: not the primary\n.*add readsAt: "leader"/,
    );
    expect(told.map((text) => text.split("\n")[0])).toEqual(
      [5, 10, 20].map((seconds) => `waiting for n1 since ${seconds} s: s.ts: read: not the primary`),
    );
  });

  test("needs a read at only one node if the file says so", () => {
    expect(waitFor({ ...facts, readsAt: "leader" }, onlyAtN2)).toEqual({ late: undefined, told: [] });
  });

  test("does not suggest readsAt if no node answers reads", () => {
    const { late } = waitFor(facts, (method) => method !== "read");
    expect(late?.problem).toMatch(/^n\d is not ready.*\ns.ts: read: not the primary$/);
  });

  test("repeats no write, which a server may refuse after a slow first attempt", () => {
    const seen: string[] = [];
    const isNew = (request: string): boolean => !seen.includes(request) && seen.push(request) > 1;
    expect(waitFor(facts, (method, _node, args) => method !== "write" || isNew(args.join())).late).toBeUndefined();
  });

  test("makes no call after a node has ended", () => {
    const calls: string[] = [];
    const problem = () => (calls.includes("read") ? "n1 has ended" : undefined);
    expect(waitFor(facts, (method) => calls.push(method) > 0, problem).late?.problem).toBe("n1 has ended");
    expect(calls).toEqual(["connect", "connect", "connect", "read"]);
  });
});

describe("a call that fails at the end of a run", () => {
  function stuckOf(used: Works, fresh: Works, store = facts) {
    const { later, run } = virtualClock();
    const found: (string | undefined)[] = [];
    const calls = { store, nodes: [0, 1, 2], later, call: callOf(used, later) };
    launch(findStuckCall({ ...calls, fresh: ready(callOf(fresh, later)) }), (name) => found.push(name));
    run();
    expect(found).toHaveLength(1);
    return found[0];
  }
  const always = () => true;

  test("is blamed on the file if it works in a new process", () => {
    expect(stuckOf((method, node) => method !== "read" || node !== 2, always)).toBe("read");
    expect(stuckOf((method) => method !== "write", always)).toBe("write");
    expect(stuckOf(() => false, onlyAtN2, { ...facts, readsAt: "leader" })).toBe("read");
  });

  test("is blamed on the store if it fails there too, or if the store recovers meanwhile", () => {
    expect(stuckOf(onlyAtN2, onlyAtN2)).toBeUndefined();
    let calls = 0;
    expect(stuckOf(() => calls++ > 0, always)).toBeUndefined();
  });
});

test.each([
  [["read"], 3_000],
  [["read", "start"], 8_000],
])("a process that runs %j is blocked after %i ms without an answer", (calls, limitMs) => {
  const watch = new BlockWatch(() => undefined);
  const silence = () => Array.from({ length: 1 + limitMs / pingEveryMs }, () => watch.tick(calls)).filter(Boolean);
  expect(silence()).toEqual([]);
  watch.answered();
  expect(silence()).toEqual([]);
  expect(watch.tick(calls)).toEqual({ calls, limitMs });
});

test("a cluster with fixed ports starts when the previous one has closed, or has failed to start", async () => {
  const events: string[] = [];
  const open = oneAtATime(
    () => true,
    async (name: string) => {
      events.push(`open ${name}`);
      if (name === "b") throw new Error("no start");
      return { close: async () => ({ otherRevisions: [events.push(`close ${name}`)] }) };
    },
  );
  await Promise.allSettled(["a", "b", "c"].map(async (name) => (await open(name)).close()));
  expect(events).toEqual(["open a", "close a", "open b", "open c", "close c"]);
});

test("a refused link explains the end of its member, unless the member has done without it before", () => {
  const link = { member: "n1", what: "a link", atMs: 9_000 };
  const explained = (files: (typeof link)[], member: string, atMs: number) =>
    fileBehindEnd(files, { readyMs: 1_000, ends: [{ member, atMs }] });
  expect(explained([link], "n1", 9_100)).toBe(link);
  expect(explained([link], "n2", 9_100)).toBeUndefined();
  expect(explained([link], "n1", 20_000)).toBeUndefined();
  expect(explained([{ ...link, atMs: 500 }, link], "n1", 9_100)).toBeUndefined();
});
