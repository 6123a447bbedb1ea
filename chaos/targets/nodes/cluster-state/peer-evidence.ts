/*
 * Finds out from the serving members whether a voter works that the drill cannot call, for example behind NAT. It works if
 * it leads, or if it answers the leader. A follower sends to the leader alone, whereas a member that hears no leader asks
 * each peer for its vote.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { MemberId } from "../../../../core/index.ts";
import { type AdminClient, CallError, within } from "../../../cluster/admin-client.ts";
import type { Place, Serving } from "./survey.ts";

/** What a serving member has received from its peers during a short time. */
export interface Traffic {
  readonly memberId: MemberId;
  /** Its /metrics at the beginning and at the end. */
  readonly before: string;
  readonly after: string;
}

const answerMs = 5_000;

/** Returns those of the voters that provably work. A member that does not answer proves nothing. */
export async function workingAmong(
  voters: readonly MemberId[],
  serving: readonly Place<Serving>[],
  { admin, electionTimeoutMs }: { readonly admin: AdminClient; readonly electionTimeoutMs: number },
): Promise<MemberId[]> {
  if (voters.length === 0 || serving.length === 0) return [];
  const unanswered = (error: unknown): undefined => {
    if (!(error instanceof CallError)) throw error;
  };
  const trafficAt = async ({ endpoint, answer: { memberId } }: Place<Serving>): Promise<Traffic> => {
    const before = await admin.get(endpoint, "/metrics", answerMs);
    // A member without a leader campaigns at least once in this time.
    await pause(2 * electionTimeoutMs);
    return { memberId, before, after: await admin.get(endpoint, "/metrics", answerMs) };
  };
  const traffic = await Promise.all(serving.map(trafficAt)).catch(unanswered);
  const endpoints = serving.map(({ endpoint }) => endpoint);
  const status = await within({ timeoutMs: answerMs }, (signal) =>
    admin.call({ type: "status" }, { endpoints, signal }),
  ).catch(unanswered);
  return voters.filter((voter) => works(voter, status?.leaderId, traffic ?? []));
}

export function works(voter: MemberId, leaderId: MemberId | undefined, traffic: readonly Traffic[]): boolean {
  const counter = new RegExp(`^etcd_network_peer_received_bytes_total\\{From="${voter.toString(16)}"\\} (\\S+)`, "m");
  const bytesIn = (metrics: string): number => Number(counter.exec(metrics)?.[1] ?? 0);
  const receivers = traffic.filter(({ before, after }) => bytesIn(after) > bytesIn(before));
  return voter === leaderId || (receivers.length === 1 && receivers[0]?.memberId === leaderId);
}
