import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { LinkParameters } from "../../../scenarios/plan/faults/faults.ts";
import { deliveryOf } from "../../../scenarios/plan/message-delivery.ts";
import { forAll } from "../../kit/for-all.ts";

const parametersArbitrary: fc.Arbitrary<LinkParameters> = fc
  .record({
    minDelayMs: fc.nat(200),
    more: fc.nat(2_000),
    lossPpm: fc.nat(1_000_000),
    duplicatePpm: fc.nat(1_000_000),
    reorderPpm: fc.nat(1_000_000),
  })
  .map(({ more, ...parameters }) => ({ ...parameters, maxDelayMs: parameters.minDelayMs + more }));
const message = fc.record({
  seed: fc.maxSafeNat(),
  from: fc.nat(8),
  to: fc.nat(8),
  count: fc.nat(0xffff_ffff),
  parameters: parametersArbitrary,
});

forAll([message], { numRuns: 300 })(
  "a message is delivered at most twice, with whole milliseconds of delay within the link parameters",
  (of) => {
    const delaysMs = deliveryOf(of);
    expect(deliveryOf(of)).toEqual(delaysMs);
    expect(delaysMs.length).toBeLessThanOrEqual(2);
    const { minDelayMs, maxDelayMs, reorderPpm, lossPpm, duplicatePpm } = of.parameters;
    for (const delayMs of delaysMs) {
      expect(Number.isInteger(delayMs)).toBe(true);
      expect(delayMs).toBeGreaterThanOrEqual(minDelayMs);
      expect(delayMs).toBeLessThanOrEqual(reorderPpm === 0 ? maxDelayMs : 10 * maxDelayMs);
    }
    if (lossPpm === 0) expect(delaysMs).not.toEqual([]);
    if (lossPpm === 1_000_000) expect(delaysMs).toEqual([]);
    if (duplicatePpm === 0) expect(delaysMs.length).toBeLessThan(2);
  },
);

const parameters: LinkParameters = {
  minDelayMs: 2,
  maxDelayMs: 11,
  lossPpm: 100_000,
  duplicatePpm: 50_000,
  reorderPpm: 20_000,
};

test("over many messages the frequencies match the link parameters, on any link", () => {
  const messages = 100_000;
  for (const link of [
    { from: 0, to: 1 },
    { from: 1, to: 0 },
    { from: 2, to: 1 },
  ]) {
    let lost = 0;
    let twice = 0;
    let late = 0;
    const delays = new Map<number, number>();
    for (let count = 0; count < messages; count++) {
      const delaysMs = deliveryOf({ seed: 5, ...link, count, parameters: parameters });
      if (delaysMs.length === 0) lost += 1;
      if (delaysMs.length === 2) twice += 1;
      const first = delaysMs[0];
      if (first === undefined) continue;
      if (first > parameters.maxDelayMs) late += 1;
      else delays.set(first, (delays.get(first) ?? 0) + 1);
    }
    expect(lost / messages).toBeCloseTo(0.1, 1.9);
    expect(twice / (messages - lost)).toBeCloseTo(0.05, 1.9);
    // Of the reordered messages, 99 in 109 are later than any normal one.
    expect(late / (messages - lost)).toBeCloseTo(0.02 * (99 / 109), 2);
    expect([...delays.keys()].toSorted((a, b) => a - b)).toEqual([2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
    for (const times of delays.values()) expect(times / (messages - lost)).toBeCloseTo(0.098, 1.9);
  }
});

test("each direction, seed and message has a delivery of its own", () => {
  const delaysOf = (of: { seed: number; from: number; to: number }): string =>
    Array.from({ length: 200 }, (_, count) => deliveryOf({ ...of, count, parameters: parameters }).join("+")).join(" ");
  const all = [
    { seed: 1, from: 0, to: 1 },
    { seed: 1, from: 1, to: 0 },
    { seed: 1, from: 0, to: 2 },
    { seed: 2, from: 0, to: 1 },
    { seed: 1 + 2 ** 40, from: 0, to: 1 },
  ].map(delaysOf);
  expect(new Set(all).size).toBe(all.length);
});

test("deliveries never change, because saved plans depend on them", () => {
  const first = Array.from({ length: 8 }, (_, count) =>
    deliveryOf({ seed: 42, from: 0, to: 1, count, parameters: parameters }),
  );
  expect(first).toMatchInlineSnapshot(`
    [
      [
        4,
      ],
      [
        7,
      ],
      [],
      [],
      [
        6,
      ],
      [
        4,
      ],
      [
        8,
      ],
      [
        5,
      ],
    ]
  `);
});
