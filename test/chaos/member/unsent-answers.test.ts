/*
 * Which answers are dropped when another one needs their memory.
 */
import { Writable } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { stalledMs, UnsentAnswers } from "../../../chaos/member/calls/unsent-answers.ts";
import { holdUntilClosed } from "../../../chaos/member/http/json/messages.ts";

test("only stalled answers are dropped, and only as many as needed", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const unsent = new UnsentAnswers(0);
  // The first is still being encoded, the second is read slowly, and the others are not read.
  const responses = Array.from({ length: 4 }, () => new Writable());
  const [, slow, ...stalled] = responses.map((to) => holdUntilClosed(to, new Uint8Array(500_000), unsent));
  for (const held of [slow, ...stalled]) held?.noteProgress();
  vi.advanceTimersByTime(stalledMs - 1);
  expect(unsent.shrinkTo(0)).toBe(4_000_000);
  slow?.noteProgress();
  vi.advanceTimersByTime(1);
  expect([4_000_000, 3_000_000, 0].map((bytes) => unsent.shrinkTo(bytes))).toEqual([4_000_000, 3_000_000, 2_000_000]);
  await new Promise((resolve) => setImmediate(resolve));
  expect(responses.map((to) => to.destroyed)).toEqual([false, false, true, true]);
  expect(unsent.shrinkTo(0)).toBe(2_000_000);
});
