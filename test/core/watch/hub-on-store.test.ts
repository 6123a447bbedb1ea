/*
 * The hub with the store of a member: what watches that are behind receive, and how much is read for them.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { textOfBytes } from "../../../core/bytes/bytes.ts";
import { defaultMemberConfig } from "../../../core/config.ts";
import { streamIdOf } from "../../../core/ids.ts";
import type { History, HistorySource } from "../../../core/mvcc/change.ts";
import { TestHub } from "../../kit/hub.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { repetitions } from "../../kit/repetitions.ts";
import { deleteOf, putOf, txnOf } from "../../kit/requests.ts";
import { create, stream } from "./hub-kit.ts";

const other = streamIdOf(2);

/** A hub with two streams whose clients read on request, and a record of what was read for them. */
function beside(member: TestMachine) {
  const { store } = member.machine;
  const read = { looks: 0, changes: 0, bytes: 0 };
  const count = <Part extends History | undefined>(part: Part): Part => {
    read.looks += 1;
    for (const { keyValue } of part?.changes ?? []) {
      read.changes += 1;
      read.bytes += keyValue.value.length;
    }
    return part;
  };
  const source: HistorySource = {
    get currentRevision() {
      return store.currentRevision;
    },
    get compactRevision() {
      return store.compactRevision;
    },
    changesFrom: (from, revisionsMax, bytesMax) => count(store.changesFrom(from, revisionsMax, bytesMax)),
    changesAt: (revision) => store.changesAt(revision),
    changesOf: (keys, from, revisionsMax, bytesMax) => count(store.changesOf(keys, from, revisionsMax, bytesMax)),
    valueAt: (key, revision) => store.valueAt(key, revision),
  };
  const untaken = new Map([stream, other].map((id) => [id, 0]));
  const hub = new TestHub({
    source,
    config: defaultMemberConfig,
    emit: (id) => untaken.set(id, (untaken.get(id) ?? 0) + 1),
  });
  hub.open(stream);
  hub.open(other);
  /** @returns the replies received */
  const take = (id = stream): number => {
    const replies = untaken.get(id) ?? 0;
    untaken.set(id, 0);
    if (replies > 0) hub.drained(id, replies);
    return replies;
  };
  return { hub, read, take };
}

function filled(revisions: number, keyOf: (number: number) => string, value = "x"): TestMachine {
  const member = new TestMachine();
  for (let number = 0; number < revisions; number++) member.do(putOf(keyOf(number), value));
  return member;
}

const everything = ["", "\0"] as const;
const deletesOnly = { startRevision: 1, noPut: true };

describe("history read for watches", () => {
  test("without finding events is limited in bytes for each step", () => {
    const member = filled(150, (number) => `k${number}`, "x".repeat(100_000));
    const { hub, read } = beside(member);
    hub.request(stream, create(...everything, deletesOnly));
    hub.step();
    expect(read.bytes).toBeGreaterThan(1_000_000);
    expect(read.bytes).toBeLessThan(2_500_000);
  });

  test("of a few keys is read once for all watches of these keys", () => {
    const { hub, read } = beside(filled(5_000, (number) => `k${number % 10}`));
    for (let watch = 0; watch < 100; watch++) hub.request(stream, create("k", "l", { startRevision: 2 }));
    for (let steps = 0; steps < 10; steps++) hub.step();
    expect(hub.counts.events).toBeGreaterThan(10 * 1_000);
    expect(read).toMatchObject({ looks: 1, changes: 1_000 });
  });

  test("of many keys with one frequent change is read in parts of a thousand changes", () => {
    const member = filled(20_999, (number) => (number < 999 ? `cold${number}` : "hot"));
    for (let number = 0; number < 999; number++) member.do(putOf(`cold${number}`, "y"));
    const { hub, read, take } = beside(member);
    hub.request(stream, create("c", "z", { startRevision: 1_001 }));
    hub.tick(100);
    while (take() > 0);
    expect(hub.counts.behind).toBe(0);
    expect(read.looks).toBeLessThan(30);
  });
});

test("a watch that is only slightly behind waits for one round of those that are far behind", () => {
  const member = filled(20_000, (number) => `k${number % 2_000}`);
  const { hub } = beside(member);
  for (let watch = 0; watch < 10; watch++)
    hub.request(stream, create(...everything, { ...deletesOnly, startRevision: 1 + watch * 1_500 }));
  hub.step();
  hub.request(other, create(...everything, { startRevision: member.revision }));
  for (let steps = 0; steps < 20; steps++) hub.step();
  expect(hub.counts).toMatchObject({ events: 1, behind: 10 });
});

test("every watch receives its changes once and in order, despite compactions and clients that do not read", async () => {
  const ranges: readonly (readonly [string, string | undefined])[] = [
    ...([["a", undefined], ["b", "c"], everything, ["a", "d"], ["w", "x"]] as const),
  ];
  const write = fc.record({ key: fc.constantFrom("a", "b", "ba", "c", "w0500"), deletes: fc.boolean() });
  const on = fc.nat(1);
  const step = fc.oneof(
    {
      weight: 6,
      arbitrary: fc.record({
        type: fc.constant("write" as const),
        writes: fc.uniqueArray(write, { minLength: 1, maxLength: 3, selector: ({ key }) => key }),
      }),
    },
    {
      weight: 3,
      arbitrary: fc.record({
        type: fc.constant("watch" as const),
        on,
        range: fc.constantFrom(...ranges),
        back: fc.nat(25),
        filter: fc.constantFrom("none", "noPut", "noDelete"),
      }),
    },
    {
      weight: 3,
      arbitrary: fc.record({ type: fc.constant("drain" as const), on, count: fc.integer({ min: 1, max: 4 }) }),
    },
    { weight: 4, arbitrary: fc.record({ type: fc.constant("tick" as const) }) },
    { weight: 1, arbitrary: fc.record({ type: fc.constant("compact" as const), back: fc.nat(12) }) },
    { weight: 1, arbitrary: fc.record({ type: fc.constant("piece" as const) }) },
    { weight: 1, arbitrary: fc.record({ type: fc.constant("reload" as const) }) },
  );
  const limits = fc.record({
    watchRepliesMax: fc.integer({ min: 1, max: 6 }),
    watchRevisionsPerReplyMax: fc.integer({ min: 1, max: 4 }),
    watchersPerCatchUpMax: fc.integer({ min: 1, max: 3 }),
    watchStreamBytesMax: fc.integer({ min: 1, max: 30 }),
  });
  interface Owed {
    readonly start: number;
    readonly range: readonly [string, string | undefined];
    readonly filter: string;
    readonly got: string[];
    isOver: boolean;
  }
  let events = 0;
  await fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 80 }), limits, fc.boolean(), (steps, limit, isWide) => {
      const member = new TestMachine({ compactionEntriesPerTickMax: 1 });
      const history: { readonly key: string; readonly main: number; readonly type: string }[] = [];
      const watches = new Map<string, Owed>();
      const untaken = [0, 0];
      const hub = new TestHub({
        source: member.machine.store,
        config: { ...defaultMemberConfig, ...limit },
        emit: (streamId, reply) => {
          untaken[streamId - 1] = (untaken[streamId - 1] ?? 0) + 1;
          const watch = watches.get(`${streamId}/${reply.watchId}`);
          if (watch === undefined) return;
          if (reply.canceled) watch.isOver = true;
          for (const { type, keyValue } of reply.events)
            watch.got.push(`${keyValue.modRevision} ${type} ${textOfBytes(keyValue.key)}`);
        },
      });
      hub.open(stream);
      hub.open(other);
      const apply = (request: Parameters<TestMachine["do"]>[0]): void => {
        const { changes } = member.do(request);
        for (const { type, keyValue } of changes)
          history.push({ key: textOfBytes(keyValue.key), main: keyValue.modRevision, type });
        hub.notify(changes, member.machine.store.currentRevision);
      };
      // More keys than a part with selected keys may have.
      for (let part = 0; isWide && part < 11; part++) {
        const keys = Array.from({ length: 100 }, (_none, number) => `w${String(100 * part + number).padStart(4, "0")}`);
        apply(txnOf({ success: keys.map((key) => putOf(key, "x")) }));
      }
      let nowMs = 0;
      const tick = (): void => {
        nowMs += 100;
        hub.tick(nowMs);
      };
      const drain = (at: number, count: number): void => {
        const replies = Math.min(count, untaken[at] ?? 0);
        if (replies === 0) return;
        untaken[at] = (untaken[at] ?? 0) - replies;
        hub.drained(streamIdOf(at + 1), replies);
      };
      const counts = [0, 0];
      for (const each of steps) {
        switch (each.type) {
          case "write":
            apply(
              txnOf({ success: each.writes.map(({ key, deletes }) => (deletes ? deleteOf(key) : putOf(key, "v"))) }),
            );
            break;
          case "watch": {
            const { range, filter } = each;
            const start = Math.max(1, member.revision - each.back, member.machine.store.compactRevision);
            watches.set(`${each.on + 1}/${counts[each.on]}`, { start, range, filter, got: [], isOver: false });
            counts[each.on] = (counts[each.on] ?? 0) + 1;
            const filters = { noPut: filter === "noPut", noDelete: filter === "noDelete" };
            hub.request(streamIdOf(each.on + 1), create(...range, { startRevision: start, ...filters }));
            break;
          }
          case "drain":
            drain(each.on, each.count);
            break;
          case "tick":
            tick();
            break;
          case "compact": {
            const revision = member.revision - each.back;
            if (revision > member.machine.store.compactRevision)
              member.do({ type: "compact", revision, physical: false });
            break;
          }
          case "piece":
            for (let piece = 0; piece < 5; piece++) member.machine.store.compaction.advance(Number.POSITIVE_INFINITY);
            break;
          case "reload":
            member.machine.reload();
            break;
        }
      }
      for (let round = 0; round < 3_000 && (round < 3 || hub.counts.behind > 0); round++) {
        for (const at of [0, 1]) drain(at, Number.POSITIVE_INFINITY);
        tick();
      }
      expect(hub.counts.behind).toBe(0);
      for (const { start, range, filter, got, isOver } of watches.values()) {
        const [from, to] = range;
        const isIn = (key: string): boolean =>
          to === undefined ? key === from : to === "\0" || (key >= from && key < to);
        const owed = history
          .filter(
            ({ key, main, type }) => main >= start && isIn(key) && filter !== (type === "put" ? "noPut" : "noDelete"),
          )
          .map(({ key, main, type }) => `${main} ${type} ${key}`);
        expect(got).toEqual(isOver ? owed.slice(0, got.length) : owed);
        events += got.length;
      }
    }),
    { numRuns: repetitions({ short: 80, full: 300 }) },
  );
  // Ensures that the test has read something.
  expect(events).toBeGreaterThan(1_000);
});
