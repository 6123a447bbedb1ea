/*
 * Reads everything that members replicate: keys, leases, users, roles, alarms and the membership. All members must agree
 * on it at the end of a run.
 */
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  Auth,
  Cluster,
  Lease,
  Maintenance,
} from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import type { MemberApi } from "./member-api.ts";
import { Unsettled } from "./outcomes.ts";
import { permissionsOf, rolesOf } from "./records.ts";
import { catchUp, expectEqual, type Story, textOf, unknownMethod, unless } from "./story.ts";

/** Its lists are sorted. */
export type ReplicatedState = Awaited<ReturnType<typeof stateOf>>;
export const parts = ["leases", "users", "roles", "authentication", "alarms", "members", "downgrade"] as const;

/** Shorter leases may expire while the members are compared. */
const lastingTtlMin = 100n;

/** Returns the state on which all members agree. @throws Unsettled if they do not */
export function agreedState(story: Story): Promise<ReplicatedState> {
  return story.eventually(async () => {
    const members = story.stage.members();
    const [first, ...others] = await Promise.all(members.map(stateOf));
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

async function stateOf(member: MemberApi) {
  await catchUp(member);
  const [{ leases }, { users }, { roles }, authStatus, { alarms }, { members }, { downgradeInfo }] = await Promise.all([
    member.call(Lease.method.leaseLeases, {}),
    member.call(Auth.method.userList, {}),
    member.call(Auth.method.roleList, {}),
    unless(unknownMethod, member.call(Auth.method.authStatus, {})),
    member.call(Maintenance.method.alarm, { action: AlarmRequest_AlarmAction.GET }),
    member.call(Cluster.method.memberList, {}),
    member.call(Maintenance.method.status, {}),
  ]);
  const granted = await Promise.all(
    byId(leases).map(async ({ ID }) => {
      const request = { ID, keys: true };
      const { grantedTTL, keys } = await member.call(Lease.method.leaseTimeToLive, request, { isGrpc: true });
      return { ID, grantedTTL, keys: keys.map(textOf).sort() };
    }),
  );
  return {
    leases: granted.filter(({ grantedTTL }) => grantedTTL <= 0n || grantedTTL >= lastingTtlMin),
    users: await Promise.all(users.toSorted().map(async (name) => `${name}: ${await rolesOf(member, name)}`)),
    roles: await Promise.all(roles.toSorted().map(async (name) => `${name}: ${await permissionsOf(member, name)}`)),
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
