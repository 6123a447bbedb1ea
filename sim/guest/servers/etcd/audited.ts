/*
 * Answers the questions of the audits for a simulated etcd.
 */
import type { AuditedServer } from "../../../../scenarios/drive/audits/audited.ts";
import type { CallResult, MemberClient } from "../../../../scenarios/drive/clients/member-client.ts";
import { ready, within } from "../../../../scenarios/drive/work.ts";
import { electionMsOfMember } from "../../../../scenarios/server/etcd/member-settings.ts";
import { requestOf } from "../../../../scenarios/session/convert.ts";
import type { Stage } from "../../world/stage.ts";
import type { EtcdMember } from "./member.ts";

/** The key does not exist. So the request passes through the log, but changes no revision and reaches no watcher. */
const emptyWrite = requestOf({ op: "deleteRange", key: "\u00ffaudit" });
const answerMs = 2_000;

/** @param clients one for each member */
export function auditedOf(stage: Stage, nodes: readonly EtcdMember[], clients: readonly MemberClient[]): AuditedServer {
  const isUnchanged = (): boolean => nodes.every((node) => node.membership === "now" && !node.isLearner);
  return {
    failoverMs: Math.max(...stage.plan.members.map(electionMsOfMember)),
    needsOnlyMajority: nodes.length >= 3,
    survivesKills: true,
    survivesPauses: true,
    writersAmong: (calm) => (isUnchanged() && 2 * calm.length > nodes.length ? calm : []),
    *writeAt(node) {
      const client = clients[node];
      const result =
        client &&
        (yield* within<CallResult>(stage.timeline.later, answerMs, (done) => client.call(emptyWrite, {}, done)));
      if (result === undefined) return `no answer within ${answerMs} ms`;
      return result.type === "reply" ? undefined : result.type === "status" ? result.text : "no connection";
    },
    whyNotReady: (node) => ready(nodes[node]?.isServing ? undefined : "it does not serve clients"),
    leader() {
      const position = nodes.findIndex(({ isRunning, belief }) => isRunning && belief?.role === "leader");
      return ready(position < 0 ? undefined : position);
    },
  };
}
