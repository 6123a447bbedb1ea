/*
 * Compares the state of a member with the model. This finds a wrong state before a request depends on it.
 */
import { compareBytes, emptyBytes, type Permission, textOfBytes, utf8Encode } from "../../../../core/index.ts";
import { allKeys, contents } from "../../../../scenarios/history/etcd-model/kv.ts";
import { intervalOf } from "../../../../scenarios/history/etcd-model/rights.ts";
import { requestOf } from "../../../../scenarios/run/session/convert.ts";
import type { MemberView } from "../context.ts";
import { hasRight } from "../model/access.ts";
import { incoming, isDowngradeOver, nextVersion } from "../model/cluster.ts";
import type { Grant } from "../model/users.ts";
import { idOfMember, recordOf, releaseOfMinor } from "../requests.ts";
import { checkRead } from "./answers.ts";
import { expectSame, expectSameHash } from "./expect.ts";

export function checkState(member: MemberView): void {
  checkKeys(member);
  checkUsers(member);
  checkRights(member);
  checkAlarms(member);
  checkCluster(member);
}

const readAll = requestOf({ op: "range", ...allKeys });

function checkKeys(member: MemberView): void {
  const { machine, run, state } = member;
  const { store, lessor } = machine;
  const { kv } = state;
  const kvs = contents(kv, allKeys);
  const read = readAll.type === "range" ? store.range(readAll) : undefined;
  expectSame(member, "wrong-state", {
    of: "the key space",
    expected: { revision: kv.revision, compactRevision: kv.compactRevision, kvs, liveKeys: kvs.length },
    actual: {
      revision: store.currentRevision,
      compactRevision: store.compactRevision,
      kvs: read?.ok && run.keyValues.ofAll(read.answer.keyValues),
      liveKeys: store.liveKeyCount,
    },
  });
  const answer = { type: "hashKv", ...machine.runningHash() } as const;
  checkRead(member, { op: "hashKv", revision: 0 }, kv, { ok: true, revision: kv.revision, answer });
  for (const { revision, hash } of store.compactionHashes)
    expectSameHash(member, `the compaction at ${revision}`, hash);
  // A write in progress has attached or detached only some of its keys.
  if (machine.isApplying) return;
  const keysOf = (lease: string): string[] => kvs.filter((each) => each.lease === lease).map(({ key }) => key);
  expectSame(member, "wrong-state", {
    of: "the keys of each lease",
    expected: Object.fromEntries(kv.leases.map((lease) => [lease, keysOf(lease)])),
    actual: Object.fromEntries(lessor.leaseIds.map((id) => [id, lessor.keysOf(id).sort()])),
  });
}

export const inByteOrder = (names: Iterable<string>): string[] =>
  [...names].sort((a, b) => compareBytes(utf8Encode(a), utf8Encode(b)));
export const byRange = (a: Grant, b: Grant): number =>
  (a.key === b.key ? a.rangeEnd < b.rangeEnd : a.key < b.key) ? -1 : 1;
export const grantsOfRoot: readonly Grant[] = [{ right: "readWrite", key: "", rangeEnd: "\0" }];

export const grantsOf = (permissions: readonly Permission[] | undefined): readonly Grant[] | undefined =>
  permissions?.map(({ type, key, rangeEnd = emptyBytes }) => ({
    right: type,
    key: textOfBytes(key),
    rangeEnd: textOfBytes(rangeEnd),
  }));

function checkUsers(member: MemberView): void {
  const { auth } = member.machine;
  const { enabled, revision, users, roles } = member.state.auth;
  const expectedUser = (name: string) => {
    const { password, roles: own = [] } = users.get(name) ?? {};
    return { name, passwordHash: password, noPassword: password === "", roles: inByteOrder(own) };
  };
  const expectedRole = (name: string) => ({
    name,
    grants: name === "root" ? grantsOfRoot : roles.get(name)?.toSorted(byRange),
  });
  const actualRole = (name: string) => ({
    name,
    grants: grantsOf(auth.permissionsOf(name)),
  });
  expectSame(member, "wrong-state", {
    of: "users and roles",
    expected: {
      enabled,
      revision,
      users: inByteOrder(users.keys()).map(expectedUser),
      roles: inByteOrder(roles.keys()).map(expectedRole),
    },
    actual: {
      enabled: auth.enabled,
      revision: auth.revision,
      users: auth.userNames.map((name) => auth.user(name)),
      roles: auth.roleNames.map(actualRole),
    },
  });
  expectSameHash(member, `users and roles at index ${member.machine.appliedIndex}`, auth.hash());
}

/** Compares the rights of each user for the keys at which any grant begins or ends. Rights cannot change elsewhere. */
export function checkRights(member: MemberView): void {
  const { auth } = member.state;
  if (!auth.enabled) return;
  const intervals = [...auth.roles.values()].flat().map(intervalOf);
  const borders = [...new Set(["\0", ...intervals.flatMap(({ from, to = from }) => [from, to])])];
  for (const user of auth.users.keys()) {
    const rights = member.machine.auth.rightsOf(user);
    for (const bit of ["read", "write"] as const) {
      expectSame(member, "wrong-permission", {
        of: `the keys that ${user} may ${bit}`,
        expected: borders.filter((key) => hasRight(auth, user, { bit, from: key, to: `${key}\0` })),
        actual: borders.filter((key) => rights?.[bit].coversKey(key)),
      });
    }
  }
}

function checkAlarms(member: MemberView): void {
  const expected = member.state.alarms
    .toSorted((a, b) => a.id - b.id || (a.alarm === "noSpace" ? -1 : 1))
    .map(({ id, alarm }) => ({ memberId: idOfMember(id), alarm }));
  expectSame(member, "wrong-state", { of: "the alarms", expected, actual: member.machine.alarms.records });
}

export function checkCluster(member: MemberView): void {
  const { membership, cluster } = member.machine;
  const model = member.state.cluster;
  const { voters, learners, outgoing } = membership.configuration;
  expectSame(member, "wrong-state", {
    of: "the member list",
    expected: {
      ...incoming(model),
      outgoing: model.outgoing,
      removed: model.removed,
      members: model.members.map(recordOf),
    },
    actual: {
      voters: voters.map(Number),
      learners: learners.map(Number),
      outgoing: outgoing.map(Number),
      removed: model.removed.filter((id) => membership.isRemoved(idOfMember(id))),
      members: membership.records,
    },
  });
  const ids = membership.records.map(({ memberId }) => memberId);
  expectSame(member, "wrong-state", {
    of: "the minor versions",
    expected: {
      cluster: model.version,
      members: model.members.map(({ id }) => model.memberVersions.get(id)),
      next: nextVersion(model),
      downgrade: model.downgradeTo !== undefined && releaseOfMinor(model.downgradeTo),
      isDowngradeOver: isDowngradeOver(model),
    },
    actual: {
      cluster: cluster.version?.minor,
      members: ids.map((id) => cluster.memberVersion(id)?.minor),
      next: cluster.decide(ids)?.minor,
      downgrade: cluster.downgrade.enabled && cluster.downgrade.targetVersion,
      isDowngradeOver: cluster.isDowngradeOver(ids),
    },
  });
}
