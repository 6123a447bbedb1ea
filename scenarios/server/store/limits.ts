/*
 * The time limits that a store must meet, and the fields of its file that raise them.
 */
import type { Violation } from "../../check/verdict.ts";
import { exitTakesMsMax, stopsWithinMs } from "../../drive/process-exit.ts";
import { callMsOf } from "../../session/final.ts";
import type { StoreFacts } from "./facts.ts";
import { recoveryMsOf } from "./search/store-scenario.ts";

export const startMsOf = ({ startMs = 8_000 }: StoreFacts): number => startMs;

/** What the file's own limits add after the healing: a node may stop and start, and a call may fail at each node. */
export const slownessMsOf = ({ stopMs = 0, startMs = 0, callMs = 0, nodes }: StoreFacts): number =>
  stopMs + startMs + (nodes + 1) * callMs;

/** Time limit for progress after the healing, and for each node's final reads. */
export const progressMsOf = (store: StoreFacts): number => recoveryMsOf(store) + slownessMsOf(store);

/** Returns undefined if the violation depends on no limit of the file. */
export function remedyFor(violation: Violation, store: StoreFacts, file: string): string | undefined {
  const { rule, followsDiskError, isLate } = violation;
  if (rule === "shutdown-late") return `if the server needs longer for an orderly stop, raise stopMs in ${file}`;
  if (rule === "busy-loop") return `if that is periodic work, add worksWhenIdle: true to ${file}`;
  if (followsDiskError) {
    const usual = `${stopsWithinMs} ms, or ${exitTakesMsMax} ms once the disk works again`;
    const limit = store.stopMs === undefined ? usual : `${store.stopMs} ms`;
    return `a node may end after an error of its disk, but only within ${limit}; if it needs longer, raise stopMs in ${file}`;
  }
  if (rule !== "no-progress" && !isLate) return undefined;
  return `if the server is only slow, raise startMs (now ${startMsOf(store)}) or callMs (now ${callMsOf(store)}) in ${file}`;
}
