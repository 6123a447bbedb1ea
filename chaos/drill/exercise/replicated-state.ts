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

/** Each part is a sorted list of lines. */
export type ReplicatedState = { readonly [Part in (typeof parts)[number]]: readonly string[] };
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
      first.alarms.filter((line) => line.startsWith("CORRUPT")),
      [],
    );
    expectEqual(
      "leases-disagree",
      "the leases that the leader does not know",
      first.leases.filter((line) => line.includes(" of 0 s")),
      [],
    );
    return first;
  });
}

async function stateOf(member: MemberApi): Promise<ReplicatedState> {
  await catchUp(member);
  const linesOf = async <Item>(items: readonly Item[], lineOf: (item: Item) => Promise<string | string[]>) =>
    (await Promise.all(items.map(lineOf))).flat().sort();
  const [{ leases }, { users }, { roles }, authStatus, { alarms }, { members }, { downgradeInfo }] = await Promise.all([
    member.call(Lease.method.leaseLeases, {}),
    member.call(Auth.method.userList, {}),
    member.call(Auth.method.roleList, {}),
    unless(unknownMethod, member.call(Auth.method.authStatus, {})),
    member.call(Maintenance.method.alarm, { action: AlarmRequest_AlarmAction.GET }),
    member.call(Cluster.method.memberList, {}),
    member.call(Maintenance.method.status, {}),
  ]);
  return {
    leases: await linesOf(leases, async ({ ID }) => {
      const { grantedTTL, keys } = await member.call(
        Lease.method.leaseTimeToLive,
        { ID, keys: true },
        { isGrpc: true },
      );
      return grantedTTL > 0n && grantedTTL < lastingTtlMin
        ? []
        : `${ID} of ${grantedTTL} s: ${keys.map(textOf).sort()}`;
    }),
    users: await linesOf(users, async (name) => `${name}: ${await rolesOf(member, name)}`),
    roles: await linesOf(roles, async (name) => `${name}: ${await permissionsOf(member, name)}`),
    authentication:
      authStatus === undefined ? [] : [`enabled ${authStatus.enabled}, revision ${authStatus.authRevision}`],
    alarms: alarms
      .map(({ alarm, memberID }) => `${alarm === AlarmType.CORRUPT ? "CORRUPT" : "NOSPACE"} of ${memberID}`)
      .sort(),
    members: members
      .map(
        (each) => `${each.name} ${each.ID} ${each.peerURLs} ${each.clientURLs} ${each.isLearner ? "learner" : "voter"}`,
      )
      .sort(),
    downgrade: downgradeInfo?.enabled === true ? [downgradeInfo.targetVersion] : [],
  };
}
