/*
 * Checks that one step stays within its budget. It counts what the step has done to the backend and to streams, not the
 * costs that the member has noted, so it also sees work that the member does not charge. core/step-budget.ts has the
 * shares; each may be exceeded by one piece of each kind of work.
 */
import type { MemberConfig } from "../../core/index.ts";

export interface StepSize {
  /** Replies with events, and periodic progress notices. Answers to requests are bounded by the inputs instead. */
  readonly watchReplies: number;
  /** Entries of the history that were stored, and that were removed. */
  readonly stored: number;
  readonly removed: number;
}

/** Whether a reply counts for {@link StepSize.watchReplies}. */
export const isUnasked = (reply: {
  readonly watchId: bigint;
  readonly created: boolean;
  readonly canceled: boolean;
}): boolean => !reply.created && !reply.canceled && reply.watchId !== -1n;

/** The largest background share, in entries or replies. */
export const backgroundMax = ({ keysPerStepMax }: MemberConfig): number => Math.ceil(1.25 * keysPerStepMax);

/** Returns a text that continues the member's name; undefined when the step is within its budget. */
export function excessOf({ watchReplies, stored, removed }: StepSize, config: MemberConfig): string | undefined {
  const { keysPerStepMax, compactionEntriesPerTickMax } = config;
  // Half of the writes' share, and the background's. Synced watches, those behind and notices each round up their part.
  const repliesMax = Math.ceil(keysPerStepMax / 2) + backgroundMax(config) + 2;
  if (watchReplies > repliesMax)
    return `it sent ${watchReplies} watch replies in one step; its budget allows ${repliesMax}`;
  if (stored > keysPerStepMax + 1)
    return `it changed ${stored} keys in one step; its budget allows ${keysPerStepMax + 1}`;
  const removedMax = Math.min(compactionEntriesPerTickMax, backgroundMax(config));
  if (removed > removedMax) return `it removed ${removed} revisions in one step; its budget allows ${removedMax}`;
  return undefined;
}
