/*
 * A valid request for each call of the API, with the rights and the space that it needs. Exercises cross this table with
 * callers and alarms. Each operation on keys occurs in each place that accepts it.
 */
import type { DescMessage, MessageInitShape } from "../../../../core/wire/any-message.ts";
import {
  AlarmRequest_AlarmAction as Action,
  Auth,
  Cluster,
  KV,
  Lease,
  Maintenance,
  type RequestOpSchema,
  type TxnRequestSchema,
  Watch,
} from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { Election } from "../../../../core/wire/gen/v3electionpb/election_pb.ts";
import { Lock } from "../../../../core/wire/gen/v3lockpb/lock_pb.ts";
import type { Work } from "../../../run/work.ts";
import type { CallOptions, MemberApi, Method } from "./story/member-api.ts";
import { CallFailed } from "./story/outcomes.ts";
import { bytesOf, type Story, unless } from "./story/story.ts";

export type Operation = MessageInitShape<typeof RequestOpSchema>;
export type Send = (member: MemberApi, options?: CallOptions) => Work<unknown>;

/** "read" and "write" are rights for the foreign keys. */
export type Need = "login" | "read" | "write" | "root" | "space";

export interface Call {
  /** For example "a put". */
  readonly name: string;
  readonly place?: Place;
  readonly needs: readonly Need[];
  readonly send: Send;
  /** Its success would change the answers of other calls, so it is sent only where it must be refused. */
  readonly isHarmful?: true;
  /** Releases before 3.7 have other rules for it. */
  readonly isRecent?: true;
}

/** The keys that the calls of one story use. Every user may read and write the own ones, which the foreign ones adjoin. */
export const prefixesOf = ({ name }: Story) => ({ own: `x/${name}/own/`, foreign: `x/${name}/own0` });

export const txnOf = (value: MessageInitShape<typeof TxnRequestSchema>): Operation => ({
  request: { case: "requestTxn", value },
});

/** A member checks a whole transaction before it knows the branch. The simpler places come first. */
export const places = {
  "": (operation: Operation) => operation,
  transactional: (operation: Operation) => txnOf({ success: [operation] }),
  unreached: (operation: Operation) => txnOf({ failure: [operation] }),
  nested: (operation: Operation) => txnOf({ success: [txnOf({ failure: [operation] })] }),
};
type Place = keyof typeof places;
export const placeNames = ["", "transactional", "unreached", "nested"] as const satisfies readonly Place[];

/** For example "a nested put". */
export const textOfCall = ({ name, place }: Pick<Call, "name" | "place">): string =>
  place ? name.replace(/^an? /, `${place === "unreached" ? "an" : "a"} ${place} `) : name;

export const sending =
  <In extends DescMessage, Out extends DescMessage>(method: Method<In, Out>, init: MessageInitShape<In>): Send =>
  (member, options) =>
    member.call(method, init, options);

export function sendingOperation({ request }: Operation): Send {
  if (request?.case === "requestPut") return sending(KV.method.put, request.value);
  if (request?.case === "requestRange") return sending(KV.method.range, request.value);
  if (request?.case === "requestDeleteRange") return sending(KV.method.deleteRange, request.value);
  return sending(KV.method.txn, request?.value ?? {});
}

/** A member refuses a watch in a response, and keeps the stream open. */
export const watching = (value: { key: Uint8Array; rangeEnd?: Uint8Array; startRevision?: bigint }): Send =>
  function* (member, options) {
    const request = { requestUnion: { case: "createRequest", value } } as const;
    const { canceled, cancelReason } = yield* member.call(Watch.method.watch, request, options);
    if (canceled) throw new CallFailed("Watch", cancelReason);
  };

/** The member looks for the subject of such a call only after it has checked the caller. */
const withoutEffect =
  (send: Send): Send =>
  (member, options) =>
    unless(
      /(?:member|role name) not found|already exists|not granted|future revision|election: no leader|not leader|transferee|version format/,
      send(member, options),
    );

/** No member has this id. */
export const unknownId = 12_345n;

/** @param lease holds a foreign key that no call changes */
export function callsOnKeys(story: Story, lease: bigint): Call[] {
  const { key, own, across, endless } = rangesOf(story);
  const operations: readonly (readonly [string, readonly Need[], NonNullable<Operation["request"]>])[] = [
    ["a put", ["write", "space"], { case: "requestPut", value: { key } }],
    ["a put with prev_kv", ["read", "write", "space"], { case: "requestPut", value: { key, prevKv: true } }],
    ["a put on the lease of another key", ["write", "space"], { case: "requestPut", value: { key: own, lease } }],
    ["a range", ["read"], { case: "requestRange", value: { ...across, serializable: true } }],
    ["a count without an end", ["root"], { case: "requestRange", value: { ...endless, countOnly: true } }],
    ["a delete", ["write"], { case: "requestDeleteRange", value: across }],
    ["a delete with prev_kv", ["read", "write"], { case: "requestDeleteRange", value: { ...across, prevKv: true } }],
    ["a compare", ["read"], { case: "requestTxn", value: { compare: [across] } }],
  ];
  return placeNames.flatMap((place) =>
    operations.flatMap(([name, needs, request]) =>
      // A compare inside a transaction is always nested.
      request.case === "requestTxn" && place !== "" && place !== "nested"
        ? []
        : { name, place, needs, send: sendingOperation(places[place]({ request })) },
    ),
  );
}

function rangesOf(story: Story) {
  const prefixes = prefixesOf(story);
  const [own, key] = [bytesOf(prefixes.own), bytesOf(prefixes.foreign)];
  const across = { key: own, rangeEnd: bytesOf(`${prefixes.foreign}\0`) };
  return { own, key, across, endless: { key: own, rangeEnd: bytesOf("\0") } };
}

/** The user root and the role of the story exist. */
export function otherCalls(story: Story, lease: bigint): Call[] {
  const { key, across, endless } = rangesOf(story);
  const [name, none, ID] = [story.name, `${story.name}-missing`, unknownId];
  const leader = { name: key, key, rev: 1n, lease };
  const peerURLs = ["http://127.0.0.1:1"];
  const ofRoot = (calls: { readonly [name: string]: Send }, more?: Partial<Call>): Call[] =>
    Object.entries(calls).map(([name, send]) => ({ name, needs: ["root"], send: withoutEffect(send), ...more }));
  const recent = (name: string, need: Need, send: Send): Call => ({ name, needs: [need], send, isRecent: true });
  const harmful = (name: string, need: Need, send: Send): Call => ({ name, needs: [need], send, isHarmful: true });
  const overGrpc =
    (send: Send): Send =>
    (member, options) =>
      send(member, { ...options, isGrpc: true });
  return [
    { name: "a RangeStream", needs: ["read"], send: sending(KV.method.rangeStream, across) },
    { name: "a watch", needs: ["read"], send: watching(across) },
    recent("a watch without an end", "root", watching(endless)),
    harmful("a lease revoke", "write", sending(Lease.method.leaseRevoke, { ID: lease })),
    harmful("a lock", "write", sending(Lock.method.lock, { name: key, lease })),
    harmful("a campaign", "write", sending(Election.method.campaign, { name: key, lease })),
    harmful("a proclamation", "write", sending(Election.method.proclaim, { leader })),
    harmful("a resignation", "write", sending(Election.method.resign, { leader })),
    { name: "an unlock", needs: ["write"], send: sending(Lock.method.unlock, { key }) },
    {
      name: "a query of an election",
      needs: ["read"],
      send: withoutEffect(sending(Election.method.leader, { name: key })),
    },
    recent("a lease grant", "login", sending(Lease.method.leaseGrant, { TTL: 60n })),
    recent("a keep-alive", "write", overGrpc(sending(Lease.method.leaseKeepAlive, { ID: lease }))),
    recent("a query of a lease", "login", sending(Lease.method.leaseTimeToLive, { ID: lease })),
    recent("a query of a lease's keys", "read", sending(Lease.method.leaseTimeToLive, { ID: lease, keys: true })),
    // The leases of other stories hold further keys.
    { ...recent("a list of leases", "read", sending(Lease.method.leaseLeases, {})), isHarmful: true },
    recent("a status", "login", sending(Maintenance.method.status, {})),
    recent("a list of alarms", "login", sending(Maintenance.method.alarm, { action: Action.GET })),
    recent("a list of members", "login", sending(Cluster.method.memberList, {})),
    { name: "a query of authentication", needs: [], send: sending(Auth.method.authStatus, {}), isRecent: true },
    recent("a query of the own role", "login", sending(Auth.method.roleGet, { role: name })),
    harmful("an end of authentication", "root", sending(Auth.method.authDisable, {})),
    harmful("a new password", "root", sending(Auth.method.userChangePassword, { name, password: "first" })),
    harmful("a deletion of a user", "root", sending(Auth.method.userDelete, { name })),
    harmful("a new member", "root", sending(Cluster.method.memberAdd, { peerURLs, isLearner: true })),
    // Raft would drop it beside the removal below.
    harmful("a change of a member", "root", withoutEffect(sending(Cluster.method.memberUpdate, { ID, peerURLs }))),
    ...ofRoot({
      "a start of authentication": sending(Auth.method.authEnable, {}),
      "a new role": sending(Auth.method.roleAdd, { name }),
      "a new user": sending(Auth.method.userAdd, { name: "root", password: "root" }),
      "a list of users": sending(Auth.method.userList, {}),
      "a list of roles": sending(Auth.method.roleList, {}),
      "a query of a user": sending(Auth.method.userGet, { name: "root" }),
      "a query of a role": sending(Auth.method.roleGet, { role: none }),
      "a grant of a role": sending(Auth.method.userGrantRole, { user: name, role: none }),
      "a revoke of a role": sending(Auth.method.userRevokeRole, { name, role: none }),
      "a grant of a permission": sending(Auth.method.roleGrantPermission, { name: none, perm: { key } }),
      "a revoke of a permission": sending(Auth.method.roleRevokePermission, { role: none, key }),
      "a deletion of a role": sending(Auth.method.roleDelete, { role: none }),
      "a snapshot": sending(Maintenance.method.snapshot, {}),
      "a defragmentation": sending(Maintenance.method.defragment, {}),
      "a hash": overGrpc(sending(Maintenance.method.hashKV, {})),
      "a hash of the backend": overGrpc(sending(Maintenance.method.hash, {})),
    }),
    ...ofRoot(
      {
        "a compaction": sending(KV.method.compact, { revision: 2n ** 40n }),
        "a disarming": sending(Maintenance.method.alarm, { action: Action.DEACTIVATE, memberID: ID }),
        "a transfer": sending(Maintenance.method.moveLeader, { targetID: ID }),
        "a downgrade": sending(Maintenance.method.downgrade, { version: "none" }),
        "a removal of a member": sending(Cluster.method.memberRemove, { ID }),
        "a promotion": sending(Cluster.method.memberPromote, { ID }),
      },
      { isRecent: true },
    ),
  ];
}

/** Whether all members follow the rules of etcd 3.7. If not, the exercise is listed as not tested. */
export function* hasRecentRules(story: Story): Work<boolean> {
  for (const member of story.stage.members()) {
    const { version } = yield* story.read(() => member.call(Maintenance.method.status, {}));
    if (!/^3\.[0-6]\./.test(version)) continue;
    story.stage.skip(`some of its rules apply only from etcd 3.7 on, and a member runs ${version}`);
    return false;
  }
  return true;
}
