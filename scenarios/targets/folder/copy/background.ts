/*
 * A command can end before its children have written their files, as in `tee >(sort -o a)`. Their steps need faults too.
 */

import { printable } from "../../../history/logs/identity.ts";
import type { Later } from "../../../later.ts";
import { sleep, type Work } from "../../../run/work.ts";
import type { Untested } from "../../../verdict/untested.ts";
import type { Compared } from "./old-or-new.ts";

/** A daemon never ends, and each run pays for its work during this time. */
const waitMsMax = 5_000;
const pollMs = 10;
const stillRuns = `still runs ${waitMsMax / 1_000} s after the command`;

/** What the user's own check misses beside a daemon. */
export const workOfDaemons = (names: readonly string[]): Untested => ({
  kind: "point",
  name: `${listOf(names)} in the background`,
  reason: `it ${stillRuns}; if it changes files later, let the command wait for it`,
  isLasting: true,
});

/** A daemon's half-written file would count as new, and its later versions as damage. So no file is compared. */
export const comparedBesideDaemons = (names: readonly string[]): Compared => ({
  damages: [],
  untested: [],
  obstacle: `background work (${listOf(names)}) ${stillRuns}, so the new contents of the files are unknown; let the command wait for that work or stop it, or give --check`,
});

/** Returns the names of the processes that have outlasted the wait. */
export function* waitForBackground(later: Later, running: () => readonly string[]): Work<readonly string[]> {
  for (let waitedMs = 0; waitedMs < waitMsMax && running().length > 0; waitedMs += pollMs) yield* sleep(later, pollMs);
  return running();
}

const listOf = (names: readonly string[]): string => printable([...new Set(names)].join(", "));
