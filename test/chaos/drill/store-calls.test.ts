/*
 * What a drill concludes from the calls of a store file. A table answers them, and the time is virtual.
 */
import { describe, expect, test } from "vitest";
import { fileBehindEnd } from "../../../chaos/drill/disk/unsupported-files.ts";
import { BlockWatch, pingEveryMs } from "../../../chaos/drill/targets/store/block-watch.ts";
import { oneAtATime } from "../../../chaos/drill/targets/store/one-at-a-time.ts";
import { untilReady, type Wait } from "../../../chaos/drill/targets/store/readiness.ts";
import { stuckCallOf } from "../../../chaos/drill/targets/store/stuck-calls.ts";
import type { StoreFacts } from "../../../scenarios/server/store/facts.ts";

const facts: StoreFacts = { nodes: 3, ports: ["client"], promises: [], startMs: 30_000, has: ["read", "write"] };

type Works = (method: string, node: unknown) => boolean;

function hostOf(works: Works): Wait["host"] {
  const ask = async (_timeoutMs: number, method: string, node?: unknown) =>
    works(method, node) ? { value: undefined } : { error: { in: method, message: "not the primary" } };
  return { ask: ask as Wait["host"]["ask"], textOf: (error) => `${error.in}: ${error.message}`, failure: undefined };
}

const onlyAtN2: Works = (method, node) => method === "connect" || node === 1;

describe("the wait for a new cluster", () => {
  async function waitFor(store: StoreFacts, works: Works, check = (): void => undefined) {
    let nowMs = 0;
    const told: string[] = [];
    const clock = { nowMs: () => nowMs, pause: async (ms: number) => (nowMs += ms), stretch: (ms: number) => ms };
    const tell = (text: string) => void told.push(text);
    const late = await untilReady({
      store,
      names: ["n1", "n2", "n3"],
      host: hostOf(works),
      key: "k",
      check,
      clock,
      tell,
    });
    return { late, told };
  }

  test("prints its last error, and names the remedy if only one node answers reads", async () => {
    const { late, told } = await waitFor(facts, onlyAtN2);
    expect(late?.problem).toMatch(/^read: not the primary\n.*add readsAt: "leader".*\nn1 is not ready after 30100 ms/);
    expect(told.map((text) => text.split("\n")[0])).toEqual(
      [5, 10, 20].map((seconds) => `waiting for n1 since ${seconds} s: read: not the primary`),
    );
  });

  test("needs a read at only one node if the file says so", async () => {
    expect(await waitFor({ ...facts, readsAt: "leader" }, onlyAtN2)).toEqual({ late: undefined, told: [] });
  });

  test("does not suggest readsAt if no node answers reads", async () => {
    const { late } = await waitFor(facts, (method) => method !== "read");
    expect(late?.problem).toMatch(/^read: not the primary\nn\d is not ready/);
  });

  test("makes no call after a node has ended", async () => {
    const calls: string[] = [];
    const check = (): void => {
      if (calls.includes("read")) throw new Error("n1 has ended");
    };
    await expect(waitFor(facts, (method) => calls.push(method) > 0, check)).rejects.toThrow("n1 has ended");
    expect(calls).toEqual(["connect", "connect", "connect", "read"]);
  });
});

describe("a call that fails at the end of a run", () => {
  const stuckOf = (used: Works, fresh: Works, store = facts) =>
    stuckCallOf({
      store,
      nodes: [0, 1, 2],
      key: "k",
      timeoutMs: 1,
      used: hostOf(used),
      fresh: async () => hostOf(fresh),
    });
  const always = () => true;

  test("is blamed on the file if it works in a new process", async () => {
    expect(await stuckOf((method, node) => method !== "read" || node !== 2, always)).toBe("read");
    expect(await stuckOf((method) => method !== "write", always)).toBe("write");
    expect(await stuckOf(() => false, onlyAtN2, { ...facts, readsAt: "leader" })).toBe("read");
  });

  test("is blamed on the store if it fails there too, or if the store recovers meanwhile", async () => {
    expect(await stuckOf(onlyAtN2, onlyAtN2)).toBeUndefined();
    let calls = 0;
    expect(await stuckOf(() => calls++ > 0, always)).toBeUndefined();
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
