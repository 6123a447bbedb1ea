/*
 * Known differences after which the two stores would have different contents. The generators avoid them. Each entry has
 * a sequence that shows the difference. When an entry no longer differs, remove it and let the generators produce such
 * requests.
 */
import { alone, type Sequence, type Step, stray } from "./steps.ts";

export interface Avoided {
  readonly name: string;
  /** Why Faultline behaves differently. */
  readonly reason: string;
  /** The last step is the one that differs. */
  readonly sequence: Sequence;
  /** Parts of the printed outcome of the last step. */
  readonly ours: string;
  readonly stock: string;
  /** The stock etcd crashes. */
  readonly stockDies?: true;
}

const call = (method: string, request: Extract<Step, { do: "call" }>["request"], as?: string): Step => ({
  do: "call",
  method,
  request,
  ...(as === undefined ? {} : { as }),
});

export const avoided: readonly Avoided[] = [
  {
    name: "negative-watch-start-on-a-shared-stream",
    reason: "3.6 refuses it and assigns no id; 3.4 creates it, so that all later watches of the stream have other ids",
    sequence: [[{ do: "watch", stream: alone, request: { key: "a", startRevision: -1 } }]],
    ours: '"watchId":"-1n","created":true,"canceled":true',
    stock: '"canceled":true,"compactRevision"',
  },
  {
    name: "nested-puts-without-space",
    reason: "etcd's quota ignores puts in nested transactions, also when the store is full; Faultline counts them",
    sequence: [
      [
        call("Alarm", { action: 1, memberID: { self: true }, alarm: 1 }),
        call("Txn", { success: [{ requestTxn: { success: [{ requestPut: { key: "a", value: "v" } }] } }] }),
      ],
    ],
    ours: "etcdserver: mvcc: database space exceeded",
    stock: '"succeeded":true',
  },
  {
    name: "permission-on-no-interval",
    reason: "3.6 refuses a permission with an empty interval or without a key; 3.4 stores it",
    sequence: [
      [call("RoleAdd", { name: "r" }), call("RoleGrantPermission", { name: "r", perm: { key: "c", rangeEnd: "a" } })],
    ],
    ours: "etcdserver: invalid auth management",
    stock: '"outcome":{"header"',
  },
  {
    name: "permission-left-out",
    reason: "3.6 refuses a request without a permission; 3.4 does not check that",
    sequence: [[call("RoleGrantPermission", { name: "r" })]],
    ours: "etcdserver: permission not given",
    stock: "etcdserver: role name not found",
  },
  {
    name: "rights-inside-nested-transactions",
    reason: "operations in nested transactions need permissions too; 3.4 does not check them",
    sequence: [
      [
        call("UserAdd", { name: "root", password: "one" }),
        call("RoleAdd", { name: "root" }),
        call("UserGrantRole", { user: "root", role: "root" }),
        call("UserAdd", { name: "alice", password: "one" }),
        call("AuthEnable", {}),
        call("Authenticate", { name: "root", password: "one" }),
        call("Authenticate", { name: "alice", password: "one" }),
        call("Txn", { success: [{ requestTxn: { success: [{ requestPut: { key: "a" } }] } }] }, "alice"),
      ],
    ],
    ours: "etcdserver: permission denied",
    stock: '"succeeded":true',
  },
  {
    name: "right-to-an-open-ended-watch",
    reason: "a watch without an upper end needs permission for all its keys; 3.4 checks only the first key",
    sequence: [
      [
        call("UserAdd", { name: "root", password: "one" }),
        call("RoleAdd", { name: "root" }),
        call("UserGrantRole", { user: "root", role: "root" }),
        call("UserAdd", { name: "alice", password: "one" }),
        call("RoleAdd", { name: "r" }),
        call("RoleGrantPermission", { name: "r", perm: { key: "a" } }),
        call("UserGrantRole", { user: "alice", role: "r" }),
        call("AuthEnable", {}),
        call("Authenticate", { name: "root", password: "one" }),
        call("Authenticate", { name: "alice", password: "one" }),
        { do: "watch", stream: alone, request: { key: "a", rangeEnd: "\0" }, as: "alice" },
      ],
    ],
    ours: "etcdserver: permission denied",
    stock: '"created":true}]',
  },
  {
    name: "two-permissions-of-one-key",
    reason:
      "Faultline sorts permissions by key and end and keeps each once; etcd sorts by key only and can keep one twice",
    sequence: [
      [
        call("RoleAdd", { name: "r" }),
        call("RoleGrantPermission", { name: "r", perm: { key: "a", rangeEnd: "c" } }),
        call("RoleGrantPermission", { name: "r", perm: { key: "a", rangeEnd: "b" } }),
        call("RoleGet", { role: "r" }),
      ],
    ],
    ours: '[{"key":"a","rangeEnd":"b"},{"key":"a","rangeEnd":"c"}]',
    stock: '[{"key":"a","rangeEnd":"c"},{"key":"a","rangeEnd":"b"}]',
  },
  {
    name: "lease-without-keys-revoked-by-nobody",
    reason: "3.6 requires a user to revoke a lease; 3.4 checks only write permission for its keys, and there are none",
    sequence: [
      [
        call("UserAdd", { name: "root", password: "one" }),
        call("RoleAdd", { name: "root" }),
        call("UserGrantRole", { user: "root", role: "root" }),
        call("LeaseGrant", { ID: 1, TTL: 1_000 }),
        call("AuthEnable", {}),
        call("LeaseRevoke", { ID: 1 }),
      ],
    ],
    ours: "etcdserver: user name is empty",
    stock: '"outcome":{"header"',
  },
  {
    name: "alarm-of-no-kind",
    reason: "3.6 ignores an alarm of type NONE; 3.4 stores and lists it",
    sequence: [[call("Alarm", { action: 1, memberID: 7, alarm: 0 })]],
    ours: '"outcome":{"header":{"clusterId":"cluster","memberId":"member","revision":"+0","raftTerm":"term"}}',
    stock: '"alarms":[{"memberID":"7n"}]',
  },
  {
    name: "token-while-auth-is-off",
    reason: "since 3.5, tokens are ignored while authentication is disabled; 3.4 refuses unknown ones",
    sequence: [[call("RoleGet", { role: "r" }, stray)]],
    ours: "etcdserver: role name not found",
    stock: "etcdserver: invalid auth token",
  },
  {
    name: "unknown-sort-target",
    reason: "3.6 refuses an unknown sort target; 3.4 panics",
    sequence: [[call("Range", { key: "a", sortTarget: 9 })]],
    ours: "etcdserver: invalid sort option",
    stock: "UNAVAILABLE",
    stockDies: true,
  },
];
