import { expect, test } from "vitest";
import type { Interrupt } from "../../../scenarios/plan/faults/faults.ts";
import { Interrupts } from "../../../scenarios/run/faults/interrupts.ts";
import { virtualClock } from "./virtual-clock.ts";

const kill: Interrupt = {
  fault: "interrupt",
  after: "logSynced",
  count: 1,
  by: "kill",
  target: "self",
  delayMs: 0,
  forMs: 100,
};

/** Begins the interrupt at n1 at time 0, and returns what happens. Each fault takes 30 ms. */
function eventsOf(changes: Partial<Interrupt>, cancelAtMs?: number): string[] {
  const { nowMs, later, run } = virtualClock();
  const events: string[] = [];
  const note = (text: string): void => void events.push(`${nowMs()} ${text}`);
  const interrupts = new Interrupts({
    ...{ nowMs, later },
    nameOf: (_target, answer) => answer(undefined),
    record: (_interrupt, { skipped }) => skipped && note("skipped"),
    makeFault: ({ fault }, done) => {
      note(fault);
      later(30, done);
    },
  });
  let isHeld = true;
  const release = (): void => {
    if (isHeld) note("released");
    isHeld = false;
  };
  interrupts.arm({ ...kill, ...changes })({ member: "n1", release });
  if (cancelAtMs !== undefined) later(cancelAtMs, () => interrupts.cancel());
  run();
  return events;
}

test("a member stays in its call until the fault is complete, and the repair counts from then", () => {
  expect(eventsOf({})).toEqual(["0 kill", "30 released", "130 restart"]);
});

test("a fault that needs a running member, a delay or another target releases the member first", () => {
  expect(eventsOf({ by: "pause" })).toEqual(["0 released", "0 pause", "130 resume"]);
  expect(eventsOf({ delayMs: 5 })).toEqual(["0 released", "5 kill", "135 restart"]);
  expect(eventsOf({ target: "leader" })).toEqual(["0 released", "0 skipped"]);
});

test("healing drops faults and repairs, but not the repair of a slow disk", () => {
  expect(eventsOf({ delayMs: 60 }, 50)).toEqual(["0 released"]);
  expect(eventsOf({}, 50)).toEqual(["0 kill", "30 released"]);
  expect(eventsOf({ by: "stallDisk" }, 50)).toEqual(["0 slowFile", "30 released", "130 mendDisk"]);
});

test("an interrupt is due at its counted moment, and one that is never due is reported", () => {
  const unused = (): void => expect.fail("nothing begins");
  const interrupts = new Interrupts({ ...virtualClock(), nameOf: unused, record: unused, makeFault: unused });
  const [second, never] = [
    { ...kill, count: 2 },
    { ...kill, count: 3, after: "renamed" as const },
  ];
  interrupts.arm(second);
  interrupts.arm(never);
  const due = (["logSynced", "logSyncStarted", "logSynced", "logSynced"] as const).map((it) => interrupts.count(it));
  expect(due).toEqual([undefined, undefined, second, undefined]);
  expect(interrupts.cancel()).toEqual([{ interrupt: never, detail: expect.stringMatching(/in vain.* 3 times$/) }]);
});
