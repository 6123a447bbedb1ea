/*
 * The state of a member as a replay shows it.
 */
import type { MemberSnapshot } from "../../../../scenarios/history/trace.ts";
import type { EntryText } from "../../recording/message-label.ts";
import { logOf, raftFacts, storedLogFacts } from "../../recording/snapshots.ts";
import { decodeChanges, decodeNumber } from "../member/machine.ts";
import type { Member } from "../member/member.ts";

export function snapshotOf({ name, raft, disk, state }: Member): MemberSnapshot {
  const durable = [
    ...storedLogFacts(disk.log),
    ["applied", String(disk.backend.state.index)] as const,
    ["unsynced writes", String(disk.unfinished.length)] as const,
  ];
  if (raft === undefined) return { name, role: "down", facts: [], log: [], durable };
  return {
    name,
    role: raft.role,
    facts: raftFacts(raft, state.index),
    log: logOf(raft, state.index, entryText),
    durable,
  };
}

export const entryText: EntryText = ({ kind, data }) => {
  if (kind === "empty") return "new term";
  if (kind === "command") return `command ${decodeNumber(data)}`;
  const changes = decodeChanges(data).map(({ change, member }) => `${change} ${member}`);
  return changes.join(", ") || "leave joint";
};
