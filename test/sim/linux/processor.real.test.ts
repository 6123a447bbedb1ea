/*
 * What a native guest does without the kernel: loops that wait, and the processor's random numbers.
 */
import { describe, expect, test } from "vitest";
import { builds, runGuest } from "./builds.ts";
import { whyNotOn } from "./native.ts";

const build = builds();

describe.for(["-O0", "-O2"])("a loop that is compiled with %s", (level) => {
  test.for([
    "counter",
    "narrow",
    "atomic",
    "mutex",
    "trylock",
    "spinlock",
    "ticket",
    "backoff",
    "threshold",
    "copied",
    "checked",
    "queues",
    "allocation",
  ])("lets the other thread run, and counts the same rounds in each run: %s", (shape) => {
    const words = [build("loops", level), shape, "5"];
    const first = runGuest(words);
    expect(first).toMatchObject({ obstacle: undefined, exitCode: 0 });
    expect(runGuest(words)).toEqual(first);
  });

  test.for(["bounded", "countdown"])("keeps its result if it ends by itself: %s", (shape) => {
    expect(runGuest([build("loops", level), shape, "5"]).lines).toEqual(["450000000"]);
  });
});

test.for(["wrap", "overflow", "stride", "sum"])("a loop that an overflow ends makes all its rounds: %s", (shape) => {
  expect(runGuest([build("loops", "-O2"), shape, "5"]).lines).toEqual(["450000000"]);
});

test("a watchdog sees the counter of a sleeping loop rise", () => {
  expect(runGuest([build("loops", "-O2"), "heartbeat", "5"]).lines).toEqual(["6"]);
});

// The sleep after a poll grows by 1 µs up to 1 ms, so a second has 1,000 growing and 500 full sleeps. After readings of
// a clock it grows by only 0.25 µs, because threads that work read clocks too. The readings themselves also take time.
test.for([
  ["yield", 1_500],
  ["poll", 1_500],
  ["clock", 2_650],
  ["lookup", 25_000],
  ["lookup_and_poll", 3_000],
] as const)("a second of polling takes few calls, and ends in time: %s", ([shape, pollsMax]) => {
  const { exitCode, calls, endMs } = runGuest([build("loops", "-O2"), shape, "1000"]);
  expect(exitCode).toBe(0);
  expect(calls - runGuest([build("loops", "-O2"), shape, "0"]).calls).toBeLessThan(pollsMax);
  expect(endMs).toBeLessThan(1_010);
});

test.for(["missing", "no_link", "no_terminal"])("work that repeats a failed lookup does not sleep: %s", (shape) => {
  const { lines, endMs } = runGuest([build("loops", "-O2"), shape, "0"]);
  expect(lines).toEqual(["2000"]);
  expect(endMs).toBeLessThan(50);
});

test.for([
  ["a program", () => [build("random", "-O1")]],
  ["a static and stripped program", () => [build("random", "-O1", "-static", "-s")]],
  ["a library that is loaded later", () => [build("random", "-O1"), build("random", "-shared", "-fPIC", "-s")]],
] as const)("the seed decides rdrand and rdseed in %s, and similar bytes stay as they are", ([, words], { skip }) => {
  const reason = whyNotOn("x86-64");
  skip(reason !== undefined, reason);
  const linesOf = (seed: number) => runGuest(words(), seed).lines;
  const first = linesOf(1);
  expect(linesOf(1)).toEqual(first);
  expect(linesOf(2).filter((line) => first.includes(line))).toEqual([
    "1 0 ffffffffffff f0c70f48f0c70f48 90c3fa73f0c70f48 90c3fa73f8c70f48",
  ]);
});
