/*
 * What a member requires from its clock, simulated or real: whole milliseconds that never decrease, and ticks at
 * approximately the requested interval.
 */
import { describe, expect, test } from "vitest";

export interface ClockSubject {
  nowMs(): number;
  /** Waits for at least this time. */
  pass(ms: number): Promise<void>;
  /** Calls back approximately at this interval until stopped. */
  startTicks(tickMs: number, onTick: () => void): { stop(): void };
  close(): Promise<void>;
}

export interface ClockContract {
  readonly name: string;
  /** Largest error of a measured duration that the clock's own speed causes, as a fraction. */
  readonly slack: number;
  open(): Promise<ClockSubject>;
}

export function clockSuite(contract: ClockContract): void {
  const withClock = async (body: (clock: ClockSubject) => Promise<void>): Promise<void> => {
    const clock = await contract.open();
    try {
      await body(clock);
    } finally {
      await clock.close();
    }
  };

  describe(`clock: ${contract.name}`, () => {
    test("the clock shows whole milliseconds that never decrease", () =>
      withClock(async (clock) => {
        let last = clock.nowMs();
        for (let step = 0; step < 20; step++) {
          await clock.pass(1);
          const now = clock.nowMs();
          expect(Number.isSafeInteger(now)).toBe(true);
          expect(now).toBeGreaterThanOrEqual(last);
          last = now;
        }
      }));

    test("the clock advances at least by the time that passed, within the error of its speed", () =>
      withClock(async (clock) => {
        const before = clock.nowMs();
        await clock.pass(50);
        expect(clock.nowMs() - before).toBeGreaterThanOrEqual(Math.floor(50 * (1 - contract.slack)) - 1);
      }));

    test("ticks come one at a time at approximately the requested interval, and end when stopped", () =>
      withClock(async (clock) => {
        let ticks = 0;
        const ticking = clock.startTicks(10, () => {
          ticks += 1;
        });
        // After a stall of the process, one long wait would end together with the first tick.
        for (let step = 0; step < 10; step++) await clock.pass(10);
        ticking.stop();
        const counted = ticks;
        expect(counted).toBeGreaterThanOrEqual(2);
        await clock.pass(30);
        expect(ticks).toBe(counted);
      }));
  });
}
