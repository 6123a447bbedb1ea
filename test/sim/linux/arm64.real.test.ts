/*
 * What only a guest on arm64 can see or do.
 */
import { beforeEach, expect, test } from "vitest";
import { builds, runGuest } from "./builds.ts";
import { whyNotOn } from "./native.ts";

const [build, reason] = [builds(), whyNotOn("arm64")];
beforeEach(({ skip }) => skip(reason !== undefined, reason));

test.for([
  ["the counter of the processor shows virtual time", "counter", "30"],
  ["no random key signs a return address", "signature", "4096"],
  ["a call and a handler leave x7 alone", "x7", "77 77"],
] as const)("%s", ([, name, line]) => {
  expect(runGuest([build("arm64"), name])).toMatchObject({ exitCode: 0, lines: [line] });
});

test.for(["exclusive", "tagged", "negative"])("a loop that counts up to a limit in memory never sleeps: %s", (name) => {
  const { lines, endMs } = runGuest([build("arm64"), name]);
  expect(lines).toEqual(["40000000"]);
  // The shortest sleep of a loop takes half a millisecond.
  expect(endMs - runGuest([build("arm64"), "signature"]).endMs).toBeLessThan(0.25);
});
