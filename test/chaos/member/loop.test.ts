/*
 * The loop that connects a member with disk, network and clients.
 */
import { expect, test } from "vitest";
import { Loop, type LoopOptions, type UntimedInput } from "../../../chaos/member/loop.ts";

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(() => setImmediate(resolve)));

/** Returns a loop whose member has `postponed` additional steps to do. */
function loopOf(postponed: number, reserve = { checkSpace: (): boolean => true }) {
  let left = postponed;
  const steps: number[] = [];
  const member = {
    stepAll(inputs: readonly unknown[]) {
      steps.push(inputs.length);
      if (inputs.length === 0) left -= 1;
      return [];
    },
    get hasPostponed() {
      return left > 0;
    },
  };
  const world = { clock: { nowMs: () => 0 }, backend: { pendingWrites: 0 }, commitWrites: 1, reserve };
  return { loop: new Loop(member, world as unknown as LoopOptions), steps };
}

test("inputs of one turn are one step", async () => {
  const { loop, steps } = loopOf(0);
  loop.step({ type: "tick" });
  loop.step({ type: "tick" });
  await turn();
  loop.step({ type: "tick" });
  await turn();
  expect(steps).toEqual([2, 1]);
});

test("a chunk of a snapshot reaches the member only while its disk has space", async () => {
  let hasSpace = false;
  const { loop, steps } = loopOf(0, { checkSpace: () => hasSpace });
  const chunk = { type: "peerMessage", message: { type: "snapshotChunk" } } as UntimedInput;
  for (hasSpace of [false, true]) {
    loop.step(chunk);
    loop.step({ type: "tick" });
    await turn();
  }
  expect(steps).toEqual([1, 2]);
});

test("a member with postponed work gets further steps, and inputs that arrive meanwhile", async () => {
  const { loop, steps } = loopOf(3);
  loop.step({ type: "tick" });
  while (steps.length < 2) await new Promise((resolve) => setImmediate(resolve));
  loop.step({ type: "tick" });
  for (let turns = 0; turns < 10; turns++) await turn();
  expect(steps.filter((inputs) => inputs === 0)).toHaveLength(3);
  expect(steps.filter((inputs) => inputs > 0)).toHaveLength(2);
  loop.stop();
});
