import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { seededRandom } from "../../chaos/member/random.ts";
import { incarnationMax, nextIncarnation } from "../../core/raft/recovery/next-incarnation.ts";

const randomOf = (name: string) => seededRandom(`count/${name}`);

/** Starts that many members with the same disk and clock; returns the number of different incarnations. */
function numbersOf(count: number, start: { readonly previous: number; readonly wallClockMs: number }): number {
  const numbers = Array.from({ length: count }, (_, attempt) =>
    nextIncarnation({ ...start, random: randomOf(`${attempt}`) }),
  );
  return new Set(numbers).size;
}

describe("the incarnation of a member", () => {
  test("increases with every start, whatever the clock shows", async () => {
    const anyMs = fc.oneof(fc.integer(), fc.double({ noNaN: true }));
    await fc.assert(
      fc.property(fc.nat(incarnationMax), anyMs, fc.string(), (previous, wallClockMs, seed) => {
        const next = nextIncarnation({ previous, wallClockMs, random: randomOf(seed) });
        expect(next).toBeGreaterThan(previous);
        expect(Number.isSafeInteger(next)).toBe(true);
      }),
    );
  });

  test("is above those that an old copy of the disk does not know, if the clock is right", () => {
    const wallClockMs = Date.UTC(2026, 10, 29);
    let previous = 0;
    for (let attempt = 0; attempt < 1_000; attempt++) {
      // The copy was made before the first incarnation.
      const next = nextIncarnation({
        previous: 0,
        wallClockMs: wallClockMs + 250 * attempt,
        random: randomOf(`${attempt}`),
      });
      expect(next).toBeGreaterThan(previous);
      previous = next;
    }
  });

  test("differs from earlier ones, even when the disk is an old copy and the clock was set back", () => {
    const count = 100;
    expect(numbersOf(count, { previous: 7_000, wallClockMs: Date.UTC(2026, 10, 29) })).toBe(count);
    expect(numbersOf(count, { previous: 2 ** 52, wallClockMs: 0 })).toBe(count);
    expect(numbersOf(count, { previous: 0, wallClockMs: 0 })).toBe(count);
  });

  test("never reaches its maximum in practice, whatever time the clock once showed", () => {
    const random = randomOf("far");
    let previous = nextIncarnation({ previous: 0, wallClockMs: Number.MAX_VALUE, random });
    for (let attempt = 0; attempt < 100_000; attempt++)
      previous = nextIncarnation({ previous, wallClockMs: 0, random });
    expect(previous).toBeLessThan(incarnationMax);
  });
});
