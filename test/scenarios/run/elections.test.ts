import { expect, test } from "vitest";
import { ElectionWatch } from "../../../scenarios/run/elections.ts";
import { launch, ready } from "../../../scenarios/run/work.ts";
import { virtualClock } from "./virtual-clock.ts";

test.each([
  ["a node that leads already", [true, true], 0],
  ["a leader that is silent for a while", [true, undefined, true], 0],
  ["a follower that is silent during its election", [false, undefined, true, true], 1],
  ["a node that is elected twice", [false, true, false, true], 2],
])("%s answers %j, which counts as %i elections for two interrupts", (_, answers, count) => {
  const { later, run } = virtualClock();
  const [left, elected]: [(boolean | undefined)[], string[]] = [[...answers], []];
  const watch = new ElectionWatch({
    ...{ names: ["n1"], failoverMs: 1_000, later },
    leads: () => ready(left.shift()),
    isAwaited: () => left.length > 0,
    onElected: (name) => elected.push(name),
  });
  launch(watch.follow());
  launch(watch.follow());
  run();
  expect(elected).toHaveLength(count);
});
