import * as fc from "fast-check";
import { expect, test } from "vitest";
import { KeyIndex } from "../../../core/mvcc/key-index.ts";
import { inOrder } from "../../../core/mvcc/key-order.ts";
import { finish } from "../../../core/sliced.ts";

const textsOf = (keys: readonly KeyIndex[]): string[] => keys.map(({ text }) => text);
const byBytes = (a: string, b: string): number => (a < b ? -1 : 1);

/** One character per byte, from a small set, so that many keys share a prefix. Includes the lowest and highest byte. */
const byte = fc.constantFrom(0, 1, 97, 98, 254, 255).map((code) => String.fromCharCode(code));
const tail = fc.string({ unit: byte, maxLength: 14 });
const beginning = fc.constantFrom(
  "",
  "a",
  "a\0",
  "/registry/pods/",
  "/registry/pods/default/",
  "\xff\xff\xff\xff\xff\xff",
);

test("any number of keys is sorted by bytes, whatever prefixes they share", async () => {
  const texts = fc.uniqueArray(
    fc.tuple(beginning, tail).map(([a, b]) => a + b),
    { minLength: 1_200, maxLength: 3_000 },
  );
  await fc.assert(
    fc.property(texts, (names) => {
      const sorted = finish(inOrder(names.map((name) => new KeyIndex(name))));
      expect(textsOf(sorted)).toEqual([...names].sort(byBytes));
    }),
    { numRuns: 20 },
  );
});

test.each(["ab", "\0", "\xff\0"])("keys that are prefixes of each other are sorted", (unit) => {
  const names = Array.from({ length: 1_500 }, (_none, number) => unit.repeat(1 + number).slice(0, number + 1));
  const mixed = [...names].sort((a, b) => ((a.length * 7_919) % 1_511) - ((b.length * 7_919) % 1_511));
  expect(textsOf(finish(inOrder(mixed.map((name) => new KeyIndex(name)))))).toEqual(names);
});

test("very many keys that are equal in the bytes of one round are sorted", () => {
  const names = Array.from({ length: 300_000 }, (_none, number) => {
    const pair = ((number >> 1) * 7_919) % 150_001;
    return `${(pair * 397).toString(36).padStart(5, "0")}${number % 2 === 0 ? "b" : "a"}`;
  });
  expect(textsOf(finish(inOrder(names.map((name) => new KeyIndex(name)))))).toEqual([...names].sort(byBytes));
});

test("a duplicate key is a broken invariant", () => {
  const keys = Array.from({ length: 600 }, () => new KeyIndex("twice"));
  expect(() => finish(inOrder([new KeyIndex("z"), ...keys]))).toThrow("twice");
});

test("keys in ascending order are returned unchanged", () => {
  const keys = ["a", "a\0", "b"].map((name) => new KeyIndex(name));
  expect(finish(inOrder(keys))).toBe(keys);
  expect(finish(inOrder([]))).toEqual([]);
});
