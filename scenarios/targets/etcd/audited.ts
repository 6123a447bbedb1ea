/*
 * Answers the questions of the audits for etcd and Faultline's member, in the simulator and in drills.
 */

import type { Later } from "../../later.ts";
import type { PlannedMember } from "../../plan/plan.ts";
import type { AuditedServer } from "../../run/audited.ts";
import type { CallResult, MemberClient } from "../../run/clients/member-client.ts";
import { requestOf } from "../../run/session/convert.ts";
import { type Work, within } from "../../run/work.ts";
import { electionMsOfMember } from "./member-settings.ts";

/** What a world knows about the members of a run. */
export interface AuditedMembers extends Pick<AuditedServer, "whyNotReady" | "leader"> {
  readonly planned: readonly PlannedMember[];
  /** One for each member. They act as root. */
  readonly clients: readonly MemberClient[];
  readonly later: Later;
  /** Whether the member at that position belongs to the cluster now, and is no learner. */
  isVoter(position: number): boolean;
}

/** The key does not exist. So the request passes through the log, but changes no revision and reaches no watcher. */
const emptyWrite = requestOf({ op: "deleteRange", key: "\u00ffaudit" });
/**
 * Its put is in the branch that never runs, so it changes no revision either. etcd still admits it as a put: it passes
 * through the log, and the quota and the alarms refuse it.
 */
const emptyPut = requestOf({
  op: "txn",
  compares: [],
  success: [],
  failure: [{ op: "put", key: "\u00ffaudit", value: "" }],
});
const answerMs = 2_000;

/** A cluster with a learner or a spare member gets no write, because its majority may be changing. */
export function auditedEtcdOf({
  planned,
  clients,
  later,
  isVoter,
  whyNotReady,
  leader,
}: AuditedMembers): AuditedServer {
  // After its start, such a member may wait for each peer that is away.
  const awaitsAll = planned.some(
    ({ config: { distrustDisk, initialCorruptCheck } }) => distrustDisk || initialCorruptCheck,
  );
  const writersMin = awaitsAll ? planned.length : (planned.length >> 1) + 1;
  function* send(request: typeof emptyWrite, node: number): Work<string | undefined> {
    const client = clients[node];
    const result = client && (yield* within<CallResult>(later, answerMs, (done) => client.call(request, {}, done)));
    if (result === undefined) return `no answer within ${answerMs} ms`;
    return result.type === "reply" ? undefined : result.type === "status" ? result.text : "no connection";
  }
  return {
    failoverMs: Math.max(...planned.map(electionMsOfMember)),
    needsOnlyMajority: planned.length >= 3,
    survivesKills: true,
    survivesPauses: true,
    writersAmong: (calm) =>
      calm.length >= writersMin && planned.every((_, position) => isVoter(position)) ? calm : [],
    writeAt: (node) => send(emptyWrite, node),
    putAt: (node) => send(emptyPut, node),
    whyNotReady,
    leader,
  };
}
