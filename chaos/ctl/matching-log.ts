/*
 * Opens the log of a Faultline member as its start would, so that a tool uses it only if it is complete and continues
 * the backend. Nothing is written.
 */
import { defaultMemberConfig, type EntryList, indexOf, installedAtName, termOf } from "../../core/index.ts";
import { openLog } from "../../core/raft-only.ts";
import { readIdentity } from "../member/bootstrap/identity.ts";
import type { SegmentFile } from "../member/disk.ts";
import { metaNumber } from "./inspect/source.ts";
import type { Buckets } from "./snapshot-file.ts";

/** Returns the entries that the backend lacks. Read the segments after the backend, because a member may be running. */
export function entriesAfter(
  backend: Buckets,
  { memberDirectory, segments }: { readonly memberDirectory: string; readonly segments: readonly SegmentFile[] },
): EntryList | { readonly problem: string } {
  const identity = readIdentity(memberDirectory) ?? { problem: `${memberDirectory} has no identity.json` };
  if ("problem" in identity) return identity;
  const applied = {
    index: indexOf(metaNumber(backend, "consistent_index")),
    term: termOf(metaNumber(backend, "term")),
  };
  const installedAt = indexOf(metaNumber(backend, installedAtName));
  const log = openLog({ segments, identity, config: defaultMemberConfig, applied, installedAt, canBeFilledUp: false });
  if (!log.ok) return { problem: log.finding ?? log.reason.replace(/\.$/, "") };
  return log.entries.slice(applied.index - log.base.index);
}
