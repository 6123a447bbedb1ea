/*
 * Guesses from the names of their files when the nodes of a store take snapshots. Only shrinking uses the guess, so a wrong
 * one costs attempts, but changes no verdict.
 */
import { snapshotNames } from "../../../scenarios/disk/call-faults.ts";
import type { Snapshot } from "../../../scenarios/verdict/run-result.ts";
import type { GuestNode } from "../../world/node.ts";

/** The files of one snapshot appear within about this time. */
const snapshotMs = 100;

/** Returns a list that grows during the run. @param nowMs the time of the history, which is 0 while the nodes start */
export function watchSnapshots(nodes: readonly GuestNode[], nowMs: () => number): readonly Snapshot[] {
  const snapshots: Snapshot[] = [];
  for (const { name: member, machine } of nodes) {
    let quietUntilMs = 0;
    machine.disk.onChange = ({ call, path }) => {
      if (call === "create" && nowMs() > quietUntilMs && snapshotNames.test(path)) {
        snapshots.push({ member, atMs: nowMs() });
        quietUntilMs = nowMs() + snapshotMs;
      }
      return ignoreResult;
    };
  }
  return snapshots;
}

const ignoreResult = (): void => undefined;
