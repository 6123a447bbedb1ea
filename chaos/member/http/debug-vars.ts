/*
 * Values of /debug/vars, with etcd's names. Statistics of Go's allocator are missing.
 */
import { hexOf, type Member, type MemberId } from "../../../core/index.ts";
import { shownArguments } from "../log/redaction.ts";
import { descriptorLimit } from "../ports/file-descriptors.ts";

export const stateNames = {
  follower: "StateFollower",
  preCandidate: "StatePreCandidate",
  candidate: "StateCandidate",
  leader: "StateLeader",
} as const;

/** All sizes are in bytes. */
export function variablesOf(member: Pick<Member, "raft" | "appliedIndex">): { readonly [name: string]: unknown } {
  const { raft } = member;
  const memory = process.memoryUsage();
  const idText = (id: MemberId | undefined): string => (id === undefined ? "0" : hexOf(id));
  return {
    cmdline: shownArguments(process.argv),
    file_descriptor_limit: descriptorLimit() ?? 0,
    memstats: { Sys: memory.rss, HeapSys: memory.heapTotal, HeapAlloc: memory.heapUsed },
    "raft.status": {
      id: hexOf(raft.id),
      term: raft.term,
      vote: idText(raft.votedFor),
      commit: raft.commitIndex,
      lead: idText(raft.leaderId),
      raftState: stateNames[raft.role],
      applied: member.appliedIndex,
    },
  };
}
