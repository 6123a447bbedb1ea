/*
 * A command can end before its children have written their files, as in `tee >(sort -o a)`. Their steps need faults too.
 */

import { sleep, type Work } from "../../drive/work.ts";
import type { Untested } from "../../findings/untested.ts";
import type { Later } from "../../later.ts";

/** A daemon never ends, and each run pays for its work during this time. */
const waitMsMax = 5_000;
const pollMs = 10;

const laterWork: Untested = {
  kind: "point",
  name: "a process in the background",
  reason: `it still ran ${waitMsMax / 1_000} s after the command; if it changes files later, let the command wait for it`,
  isLasting: true,
};

/** Returns what stays untested because a process has outlasted the wait. */
export function* awaitBackground(later: Later, isRunning: () => boolean): Work<readonly Untested[]> {
  for (let waitedMs = 0; waitedMs < waitMsMax && isRunning(); waitedMs += pollMs) yield* sleep(later, pollMs);
  return isRunning() ? [laterWork] : [];
}
