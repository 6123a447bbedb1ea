/*
 * The text of a violation must show the field in which the expected and the actual answer differ.
 */
import { describe, expect, test } from "vitest";
import { checkByName, kv, putEvent, Recorder } from "./history-kit.ts";

const textOf = (check: string, { events }: Recorder): string | undefined =>
  checkByName(check, {})?.check(events, { steps: 100_000 }).violations[0]?.text;

const written = (): Recorder => new Recorder().put(1, "k", "v", 2);
const shown = (field: string): string => `"k" = "v" (mod 2, version 1, ${field})`;

describe.each([
  { wrong: kv("k", "v", 2, { createRevision: 1 }), expected: "create 2", actual: "create 1" },
  { wrong: kv("k", "v", 2, { lease: "7" }), expected: "lease 0", actual: "lease 7" },
])("$actual instead of $expected is named", ({ wrong, expected, actual }) => {
  test("in a read", () => {
    expect(textOf("linearizable", written().get(2, "k", 2, wrong))).toContain(
      `expected ${shown(expected)}, got ${shown(actual)}`,
    );
  });

  test("in a watch event", () => {
    const history = written()
      .watch(1)
      .reply(1, 2, [putEvent(wrong)]);
    expect(textOf("watch", history)).toContain(`${shown(actual)} at revision 2; expected ${shown(expected)}`);
  });

  test("in the previous value of a watch event", () => {
    const event = putEvent(kv("k", "w", 3, { createRevision: 2, version: 2 }), wrong);
    const history = written().put(2, "k", "w", 3).watch(1, { startRevision: 3, prevKv: true }).reply(1, 3, [event]);
    expect(textOf("watch", history)).toContain(`${shown(actual)} at revision 3; expected ${shown(expected)}`);
  });
});

test("a read of one key that returns it twice is reported by its number of keys", () => {
  const kvs = [kv("k", "v", 2), kv("k", "v", 2)];
  const history = written().call(2, { op: "range", key: "k" }).ok(2, 2, { op: "range", kvs, count: 1, more: false });
  expect(textOf("linearizable", history)).toContain("expected at most 1 key, got 2 keys");
});
