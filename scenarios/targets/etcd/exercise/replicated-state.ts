/*
 * Reads everything that members replicate: keys, leases, users, roles, alarms and the membership. All members must agree
 * on it at the end of a run.
 */
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  Auth,
  Cluster,
  KV,
  Lease,
  Maintenance,
} from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { all, type Work } from "../../../run/work.ts";
import { permissionsOf, rolesOf } from "./records.ts";
import type { MemberApi } from "./story/member-api.ts";
import { Unsettled } from "./story/outcomes.ts";
import {
  allKeys,
  asTexts,
  catchUp,
  expectEqual,
  plainOf,
  revisionOf,
  type Story,
  textOf,
  unknownMethod,
  unless,
} from "./story/story.ts";

/** Its lists are sorted. */
export type ReplicatedState = ReturnType<typeof stateOf> extends Work<infer State> ? State : never;
export const parts = ["leases", "users", "roles", "authentication", "alarms", "members", "downgrade"] as const;

/** Shorter leases may expire while the members are compared. */
const lastingTtlMin = 100n;

/** Returns the state on which all members agree. @throws Unsettled if they do not */
export function agreedState(story: Story): Work<ReplicatedState> {
  return story.eventually(function* () {
    const members = story.stage.members();
    const [first, ...others] = yield* all(members.map(stateOf));
    if (first === undefined) throw new Unsettled("call-fails", "no member runs");
    for (const [position, other] of others.entries()) {
      for (const part of parts) {
        expectEqual(
          `${part}-disagree`,
          `the ${part} of ${members[position + 1]?.name}, compared with ${members[0]?.name}`,
          other[part],
          first[part],
        );
      }
    }
    // No fault of a combined run changes stored data.
    expectEqual(
      "corruption-alarm",
      "the CORRUPT alarms",
      first.alarms.filter(({ alarm }) => alarm === AlarmType.CORRUPT),
      [],
    );
    expectEqual(
      "leases-disagree",
      "the leases that the leader does not know",
      first.leases.filter(({ grantedTTL }) => grantedTTL === 0n),
      [],
    );
    return first;
  });
}

/** @throws Unsettled if the members have different revisions or keys. An expiry can separate them only for a moment. */
export function agreedKeys(story: Story): Work {
  return story.eventually(function* () {
    const [first, ...others] = yield* all(
      story.stage.members().map(function* (member) {
        const listed = yield* member.call(KV.method.range, { ...allKeys, keysOnly: true }, { isGrpc: true });
        return { name: member.name, state: [revisionOf(listed), ...listed.kvs.map(plainOf)] };
      }),
    );
    for (const { name, state } of others)
      expectEqual(
        "keys-disagree",
        `the revision and keys of ${name}, compared with ${first?.name}`,
        state,
        first?.state,
      );
  });
}

function* stateOf(member: MemberApi) {
  yield* catchUp(member);
  const [{ leases }, { users }, { roles }, authStatus, { alarms }, { members }, { downgradeInfo }] = yield* all([
    member.call(Lease.method.leaseLeases, {}),
    member.call(Auth.method.userList, {}),
    member.call(Auth.method.roleList, {}),
    unless(unknownMethod, member.call(Auth.method.authStatus, {})),
    member.call(Maintenance.method.alarm, { action: AlarmRequest_AlarmAction.GET }),
    member.call(Cluster.method.memberList, {}),
    member.call(Maintenance.method.status, {}),
  ]);
  const granted = yield* all(
    byId(leases).map(function* ({ ID }) {
      const request = { ID, keys: true };
      const { grantedTTL, keys } = yield* member.call(Lease.method.leaseTimeToLive, request, { isGrpc: true });
      return { ID, grantedTTL, keys: keys.map(textOf).toSorted(asTexts) };
    }),
  );
  const described = (names: readonly string[], read: typeof rolesOf) =>
    all(
      names.toSorted(asTexts).map(function* (name) {
        return `${name}: ${yield* read(member, name)}`;
      }),
    );
  return {
    leases: granted.filter(({ grantedTTL }) => grantedTTL <= 0n || grantedTTL >= lastingTtlMin),
    users: yield* described(users, rolesOf),
    roles: yield* described(roles, permissionsOf),
    authentication: authStatus && { enabled: authStatus.enabled, revision: authStatus.authRevision },
    alarms: byId(alarms.toSorted((a, b) => a.alarm - b.alarm).map(({ memberID: ID, alarm }) => ({ ID, alarm }))),
    members: byId(members).map(({ ID, name, peerURLs, clientURLs, isLearner }) => ({
      ID,
      name,
      peerURLs,
      clientURLs,
      isLearner,
    })),
    downgrade: downgradeInfo?.enabled === true ? downgradeInfo.targetVersion : undefined,
  };
}

const byId = <Item extends { readonly ID: bigint }>(items: readonly Item[]): Item[] =>
  items.toSorted((a, b) => Number(a.ID - b.ID));
