/*
 * What the model answers to a read in one state, and the same part of a member's answer.
 */
import { type Answer, type RefusalName, textOfBytes } from "../../../../core/index.ts";
import { applyKv, type KvResult, keysOfLease } from "../../../../scenarios/history/etcd-model/kv.ts";
import { isKv, type StatusTopic } from "../../../../scenarios/history/history.ts";
import { answerOf, type UnaryOperation } from "../../../../scenarios/run/session/convert.ts";
import { HistoryKeyValues } from "../../../../scenarios/run/session/history-key-values.ts";
import { applyClusterChange } from "../../store/model/cluster.ts";
import type { ModelState } from "../../store/model/state.ts";
import { idOfMember, recordOf } from "../../store/requests.ts";
import { readFiltered, withoutUnreadLeases } from "../../store/rules/answers.ts";
import { byRange, grantsOf, grantsOfRoot, inByteOrder } from "../../store/rules/state.ts";
import type { Sent } from "../requests.ts";

/** A refusal, or the fields that an answer must have. */
export type Expected = RefusalName | { readonly [field: string]: unknown };

export function expectedOfRead(read: Sent, state: ModelState): Expected {
  const { kv, auth, cluster } = state;
  switch (read.op) {
    case "range":
    case "txn":
      return expectedOfKeys(read, applyKv(kv, read));
    case "filteredRange":
    case "loggedRange":
      return expectedOfKeys(read.range, readFiltered(kv, { ...read, op: "filteredRange" }));
    case "hashKv": {
      const readable = applyKv(kv, { op: "range", key: "\0", revision: read.revision });
      const hashRevision = read.revision || kv.revision;
      return readable.ok ? { hashRevision, compactRevision: kv.compactRevision || -1 } : readable.refusal;
    }
    case "look":
      return expectedOfLook(read.at, state);
    case "listAlarms":
      return { alarms: alarmsOf(state).filter(({ alarm }) => alarm === read.alarm) };
    case "userGet": {
      const user = auth.users.get(read.user);
      return user === undefined ? "userNotFound" : { roles: inByteOrder(user.roles) };
    }
    case "roleGet": {
      const grants = auth.roles.get(read.role)?.toSorted(byRange);
      return grants === undefined ? "roleNotFound" : { grants: read.role === "root" ? grantsOfRoot : grants };
    }
    case "leaseTimeToLive": {
      const lease = state.leases.get(read.lease);
      if (lease === undefined) return { ttlSeconds: -1, keys: [] };
      const keys = read.keys === true ? keysOfLease(kv, read.lease) : [];
      return { grantedTtlSeconds: lease.grant.ttlSeconds, isWithinGrant: true, keys };
    }
    case "validateDowngrade": {
      const after = applyClusterChange(cluster, { op: "downgrade", minor: read.minor });
      return typeof after === "string" ? after : { version: `3.${cluster.version}` };
    }
    default:
      // The answer to a leadership transfer has no fields.
      return {};
  }
}

export const expectedOfKeys = (operation: UnaryOperation, result: KvResult): Expected =>
  result.ok ? { revision: result.state.revision, body: withoutUnreadLeases(operation, result.answer) } : result.refusal;

function expectedOfLook(topic: StatusTopic, state: ModelState): Expected {
  const { kv, auth, cluster } = state;
  const { revision } = kv;
  const byTopic: { readonly [Topic in StatusTopic]: () => Expected } = {
    status: () => ({ revision, alarmErrors: state.alarms.length, isDowngrading: cluster.downgradeTo !== undefined }),
    members: () => ({ members: cluster.members.map(recordOf) }),
    membersNow: () => ({ members: cluster.members.map(recordOf) }),
    leases: () => ({ leases: kv.leases.toSorted() }),
    alarms: () => ({ revision, alarms: alarmsOf(state) }),
    auth: () => ({ revision, enabled: auth.enabled, authRevision: auth.revision }),
    users: () => ({ revision, names: inByteOrder(auth.users.keys()) }),
    roles: () => ({ revision, names: inByteOrder(auth.roles.keys()) }),
  };
  return byTopic[topic]();
}

const alarmsOf = ({ alarms }: ModelState) =>
  alarms
    .toSorted((a, b) => a.id - b.id || (a.alarm === "noSpace" ? -1 : 1))
    .map(({ id, alarm }) => ({ memberId: idOfMember(id), alarm }));

/** The fields of an answer, and further ones in the form that the model has. */
export function fieldsOf(sent: Sent, revision: number, answer: Answer): { readonly [field: string]: unknown } {
  const bodyOf = (operation: UnaryOperation, of: Answer | undefined) => ({
    revision,
    body: of && answerOf(operation, of, new HistoryKeyValues()),
  });
  const firstOf = (txn: Answer | undefined) => (txn?.type === "txn" ? txn.responses[0]?.answer : undefined);
  if (sent.op === "filteredRange") return bodyOf(sent.range, answer);
  if (sent.op === "loggedRange") return bodyOf(sent.range, firstOf(firstOf(answer)));
  if (isKv(sent)) return bodyOf(sent, answer);
  const fields = { ...answer, revision };
  switch (answer.type) {
    case "status": {
      const alarmErrors = answer.errors.filter((error) => error.includes("alarm:")).length;
      return { ...fields, alarmErrors, isDowngrading: answer.downgrade?.enabled === true };
    }
    case "leaseLeases":
      return { leases: answer.leaseIds.map(String).sort() };
    case "roleGet":
      return { grants: grantsOf(answer.permissions) };
    case "leaseTimeToLive": {
      // A new leader adds an election timeout, which is less than a second.
      const isWithinGrant = answer.ttlSeconds <= answer.grantedTtlSeconds;
      return { ...fields, isWithinGrant, keys: answer.keys.map((key) => textOfBytes(key)) };
    }
    default:
      // All other answers are compared as they are.
      return fields;
  }
}
