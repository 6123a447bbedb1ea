import { expect, test } from "vitest";
import { refusals } from "../../../../core/index.ts";
import { unaryCalls } from "../../../../core/wire/calls.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { silentCall, type Transport } from "../../../../scenarios/targets/client/calls/transport.ts";
import { Operator } from "../../../../scenarios/targets/client/operator.ts";

/** Heals a full disk at a member that refuses each list of alarms with this text, and counts those calls. */
function looksUntilHealed(text: string): number {
  const timers: { atMs: number; work: () => void }[] = [];
  let [nowMs, looks, isHealed] = [0, 0, false];
  const later = (delayMs: number, work: () => void) => void timers.push({ atMs: nowMs + delayMs, work });
  const transport: Transport = ({ path }, listener) => {
    const isLook = path === unaryCalls.alarm.path;
    if (isLook) looks++;
    later(1, () => listener.end({ code: 14, text: isLook ? text : refusals.userEmpty.text }));
    return silentCall;
  };
  const made = [at(0).fillDisk("n1")];
  new Operator(transport, ["n1"], later).untilServing(
    () => true,
    made,
    () => (isHealed = true),
  );
  while (!isHealed) {
    const next = timers.sort((a, b) => a.atMs - b.atMs).shift();
    if (next === undefined) throw new Error("the operator waits for nothing");
    nowMs = next.atMs;
    next.work();
  }
  return looks;
}

test("a failed list of alarms does not show that the alarms have ended", () => {
  expect(looksUntilHealed("etcdserver: no leader")).toBe(120);
});

test("the healing does not wait for alarms that only a user may list", () => {
  expect(looksUntilHealed(refusals.userEmpty.text)).toBe(15);
});
