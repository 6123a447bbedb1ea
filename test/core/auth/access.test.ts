/*
 * Permissions, as the state machine checks them when it applies entries.
 */
import { describe, expect, test } from "vitest";
import { refusalOfCall, refusalOfKeepAlive, refusalOfShownKeys, refusalOfWatch } from "../../../core/auth/access.ts";
import { anonymous, type Identity, memberItself } from "../../../core/auth/identity.ts";
import { bytesOfText } from "../../../core/bytes/bytes.ts";
import { leaseIdOf, memberIdOf } from "../../../core/ids.ts";
import type { Permission, Request, TxnOperation, TxnRequest } from "../../../core/request.ts";
import { as, change, keyRange, permission, userAdd, usersAndRoles } from "../../kit/auth.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { compareOf, deleteOf, putOf, rangeOf, txnOf } from "../../kit/requests.ts";

const lease = leaseIdOf(9n);

class AuthMachine extends TestMachine {
  constructor(users: { readonly [user: string]: readonly Permission[] }) {
    super();
    for (const each of usersAndRoles(users)) this.do(change(each));
  }

  /** The identity that a simple token has at present. */
  as(name: string): Identity {
    return as(name, this.machine.auth.revision);
  }

  /** Returns why a call that is not replicated is refused. */
  readRefusal(identity: Identity, request: Request): string | undefined {
    return refusalOfCall(this.machine.auth, this.machine.lessor, identity, request);
  }
}

const readA = permission("read", "a");
const writeA = permission("write", "a");

describe("the caller", () => {
  test("must be a user to write while authentication is enabled; otherwise anyone may write", () => {
    const machine = new AuthMachine({});
    expect(machine.refusal(putOf("k"))).toBe("userEmpty");
    machine.do(change({ type: "authDisable" }), 0, machine.as("root"));
    expect(machine.refusal(putOf("k"))).toBeUndefined();
  });

  test("may, without a credential, query the user with the empty name and run a transaction without keys", () => {
    const machine = new AuthMachine({});
    expect(machine.readRefusal(anonymous, { type: "userGet", name: "" })).toBeUndefined();
    expect(machine.readRefusal(anonymous, { type: "userGet", name: "root" })).toBe("userEmpty");
    expect(machine.readRefusal(anonymous, txnOf({}))).toBeUndefined();
    expect(machine.readRefusal(anonymous, txnOf({ success: [txnOf({})] }))).toBeUndefined();
    expect(machine.readRefusal(anonymous, txnOf({ failure: [txnOf({ success: [rangeOf("a")] })] }))).toBe("userEmpty");
    const compares = [compareOf("a", "equal", { target: "version", number: 0 })];
    expect(machine.readRefusal(anonymous, txnOf({ compares }))).toBe("userEmpty");
  });

  test("is refused after any later change of users and roles", () => {
    const machine = new AuthMachine({ u: [writeA] });
    const identity = machine.as("u");
    expect(machine.refusal(putOf("a"), identity)).toBeUndefined();
    machine.do(change({ type: "roleAdd", role: "other" }), 0, machine.as("root"));
    expect(machine.refusal(putOf("a"), identity)).toBe("authOldRevision");
    expect(machine.refusal(putOf("a"), machine.as("u"))).toBeUndefined();
  });

  test("of an operator's call needs only the root role; the age of the identity does not matter", () => {
    const machine = new AuthMachine({ u: [] });
    const old = as("root", 1);
    expect(machine.refusal(change({ type: "roleAdd", role: "r" }), old)).toBeUndefined();
    expect(machine.refusal(change({ type: "roleAdd", role: "s" }), machine.as("u"))).toBe("permissionDenied");
    expect(machine.refusal(change({ type: "roleAdd", role: "s" }), as("gone", 99))).toBe("userNotFound");
    expect(machine.refusal(change({ type: "roleAdd", role: "s" }))).toBe("userEmpty");
  });

  test("has no permissions after its user was deleted", () => {
    const machine = new AuthMachine({ u: [writeA] });
    machine.do(change({ type: "userDelete", name: "u" }), 0, machine.as("root"));
    expect(machine.refusal(putOf("a"), machine.as("u"))).toBe("permissionDenied");
  });

  test("has all permissions with the root role, and so has a member acting for itself", () => {
    const machine = new AuthMachine({});
    for (const identity of [machine.as("root"), memberItself]) {
      expect(machine.refusal(putOf("k", "v", { prevKv: true }), identity)).toBeUndefined();
      expect(machine.refusal(deleteOf("\0", "\0", true), identity)).toBeUndefined();
    }
  });

  test("alarms are checked before permissions", () => {
    const machine = new AuthMachine({});
    const alarm = { type: "alarm", action: "activate", memberId: memberIdOf(1n), alarm: "noSpace" } as const;
    expect(machine.refusal(alarm)).toBe("userEmpty");
    expect(machine.refusal(alarm, memberItself)).toBeUndefined();
    expect(machine.refusal(putOf("k"))).toBe("noSpace");
  });

  test("a member revokes an expired lease while authentication is enabled", () => {
    const machine = new AuthMachine({});
    machine.do({ type: "leaseGrant", leaseId: lease, ttlSeconds: 5 }, 0, machine.as("root"));
    machine.do(putOf("secret", "", { lease }), 0, machine.as("root"));
    expect(machine.refusal({ type: "leaseRevoke", leaseId: lease }, memberItself)).toBeUndefined();
    expect(machine.machine.lessor.has(lease)).toBe(false);
  });
});

describe("keys", () => {
  test("a put needs write permission for its key, and read permission to return the previous value", () => {
    const machine = new AuthMachine({ writer: [writeA], both: [readA, permission("readWrite", "a")], reader: [readA] });
    expect(machine.refusal(putOf("a"), machine.as("writer"))).toBeUndefined();
    expect(machine.refusal(putOf("b"), machine.as("writer"))).toBe("permissionDenied");
    expect(machine.refusal(putOf("a"), machine.as("reader"))).toBe("permissionDenied");
    expect(machine.refusal(putOf("a", "", { prevKv: true }), machine.as("writer"))).toBe("permissionDenied");
    expect(machine.refusal(putOf("a", "", { prevKv: true }), machine.as("both"))).toBeUndefined();
  });

  test("a delete needs write permission for its range, and read permission to return the previous values", () => {
    const machine = new AuthMachine({
      writer: [permission("write", "a", "c")],
      both: [permission("write", "a", "c"), permission("read", "a", "b"), permission("read", "b", "c")],
    });
    expect(machine.refusal(deleteOf("a", "c"), machine.as("writer"))).toBeUndefined();
    expect(machine.refusal(deleteOf("a", "c\0"), machine.as("writer"))).toBe("permissionDenied");
    expect(machine.refusal(deleteOf("a", "\0"), machine.as("writer"))).toBe("permissionDenied");
    expect(machine.refusal(deleteOf("a", "c", true), machine.as("writer"))).toBe("permissionDenied");
    expect(machine.refusal(deleteOf("a", "c", true), machine.as("both"))).toBeUndefined();
  });

  test("a put with a lease needs write permission for every key attached to that lease", () => {
    const machine = new AuthMachine({ u: [writeA], v: [writeA, permission("write", "b")] });
    machine.do({ type: "leaseGrant", leaseId: lease, ttlSeconds: 5 }, 0, machine.as("root"));
    expect(machine.refusal(putOf("a", "", { lease }), machine.as("u"))).toBeUndefined();
    machine.do(putOf("b", "", { lease }), 0, machine.as("root"));
    expect(machine.refusal(putOf("a", "", { lease }), machine.as("u"))).toBe("permissionDenied");
    expect(machine.refusal(txnOf({ success: [putOf("a", "", { lease })] }), machine.as("u"))).toBe("permissionDenied");
    expect(machine.refusal(putOf("a", "", { lease }), machine.as("v"))).toBeUndefined();
    expect(machine.refusal({ type: "leaseRevoke", leaseId: lease }, machine.as("u"))).toBe("permissionDenied");
    expect(machine.refusal({ type: "leaseRevoke", leaseId: lease }, machine.as("v"))).toBeUndefined();
  });

  test("a transaction needs permission for its compares and for both branches, including nested ones", () => {
    const machine = new AuthMachine({ u: [permission("readWrite", "a"), permission("write", "w")] });
    const compare = (key: string) => compareOf(key, "equal", { target: "version", number: 0 });
    const nested = (...operations: TxnOperation[]): TxnRequest => txnOf({ failure: [txnOf({ success: operations })] });
    const allowed = txnOf({ compares: [compare("a")], success: [putOf("w")], failure: [rangeOf("a"), deleteOf("w")] });
    expect(machine.refusal(allowed, machine.as("u"))).toBeUndefined();
    const denied: TxnRequest[] = [
      txnOf({ compares: [compare("w")], success: [putOf("a")] }),
      txnOf({ success: [putOf("a")], failure: [rangeOf("w")] }),
      txnOf({ success: [putOf("x")], failure: [putOf("a")] }),
      txnOf({ success: [putOf("w", "", { prevKv: true })] }),
      txnOf({ success: [deleteOf("w", undefined, true)] }),
      nested(putOf("x")),
      nested(putOf("w"), rangeOf("w")),
      txnOf({ success: [putOf("a"), { ...txnOf({}), compares: [compare("w")] }] }),
    ];
    for (const each of denied) expect(machine.refusal(each, machine.as("u"))).toBe("permissionDenied");
    expect(machine.refusal(nested(putOf("w"), rangeOf("a")), machine.as("u"))).toBeUndefined();
  });

  test("a refused write changes nothing and creates no revision", () => {
    const machine = new AuthMachine({ u: [] });
    const before = machine.revision;
    machine.do(putOf("a"), 0, machine.as("u"));
    expect(machine.revision).toBe(before);
    expect(machine.range(rangeOf("a")).count).toBe(0);
  });
});

describe("other calls", () => {
  const machine = new AuthMachine({ u: [readA], w: [writeA] });
  machine.do({ type: "leaseGrant", leaseId: lease, ttlSeconds: 5 }, 0, machine.as("root"));
  machine.do(putOf("a", "", { lease }), 0, machine.as("root"));
  const list = { type: "memberList", linearizable: true } as const;

  test("every user may list members and alarms, read the status, and grant a lease", () => {
    const grant = { type: "leaseGrant", leaseId: leaseIdOf(3n), ttlSeconds: 5 } as const;
    const alarms = { type: "alarm", action: "get", memberId: memberIdOf(0n), alarm: "none" } as const;
    for (const request of [list, { type: "status" } as const, alarms, grant]) {
      expect(machine.readRefusal(machine.as("u"), request)).toBeUndefined();
      expect(machine.readRefusal(anonymous, request)).toBe("userEmpty");
    }
  });

  test("only operators may compact, move the leader, hash, and change members", () => {
    const requests: Request[] = [
      { type: "compact", revision: 1, physical: false },
      { type: "hashKv", revision: 0 },
      { type: "moveLeader", targetId: memberIdOf(2n) },
      { type: "memberRemove", memberId: memberIdOf(2n) },
      { type: "userList" },
      { type: "roleList" },
      { type: "authDisable" },
    ];
    for (const request of requests) {
      expect(machine.readRefusal(machine.as("u"), request)).toBe("permissionDenied");
      expect(machine.readRefusal(anonymous, request)).toBe("userEmpty");
      expect(machine.readRefusal(machine.as("root"), request)).toBeUndefined();
    }
  });

  test("any caller may ask whether authentication is enabled", () => {
    expect(machine.readRefusal(anonymous, { type: "authStatus" })).toBeUndefined();
  });

  test("a user may read its own record and its roles", () => {
    expect(machine.readRefusal(machine.as("u"), { type: "userGet", name: "u" })).toBeUndefined();
    expect(machine.readRefusal(machine.as("u"), { type: "userGet", name: "w" })).toBe("permissionDenied");
    expect(machine.readRefusal(machine.as("u"), { type: "roleGet", role: "u" })).toBeUndefined();
    expect(machine.readRefusal(machine.as("u"), { type: "roleGet", role: "w" })).toBe("permissionDenied");
    expect(machine.readRefusal(anonymous, { type: "authenticate", name: "u", password: "" })).toBeUndefined();
  });

  test("listing the keys of a lease needs read permission for them, and keeping it alive write permission", () => {
    const { auth, lessor } = machine.machine;
    const ask = (keys: boolean) => ({ type: "leaseTimeToLive", leaseId: lease, keys }) as const;
    expect(machine.readRefusal(machine.as("w"), ask(false))).toBeUndefined();
    expect(machine.readRefusal(machine.as("w"), ask(true))).toBe("permissionDenied");
    expect(machine.readRefusal(machine.as("u"), ask(true))).toBeUndefined();
    expect(machine.readRefusal(machine.as("w"), { type: "leaseLeases" })).toBe("permissionDenied");
    expect(machine.readRefusal(machine.as("u"), { type: "leaseLeases" })).toBeUndefined();
    expect(refusalOfShownKeys(auth, machine.as("w"), [bytesOfText("a")])).toBe("permissionDenied");
    expect(refusalOfShownKeys(auth, machine.as("u"), [bytesOfText("a")])).toBeUndefined();
    expect(refusalOfKeepAlive(auth, lessor, machine.as("w"), lease)).toBeUndefined();
    expect(refusalOfKeepAlive(auth, lessor, machine.as("u"), lease)).toBe("permissionDenied");
  });

  test("a watch needs read permission for its range", () => {
    const { auth } = machine.machine;
    expect(refusalOfWatch(auth, machine.as("u"), keyRange("a"))).toBeUndefined();
    expect(refusalOfWatch(auth, machine.as("u"), keyRange("a", "b"))).toBe("permissionDenied");
    expect(refusalOfWatch(auth, machine.as("w"), keyRange("a"))).toBe("permissionDenied");
    expect(refusalOfWatch(auth, anonymous, keyRange("a"))).toBe("userEmpty");
  });
});

test("a member that applies lost commits again makes the same permission decisions", () => {
  const machine = new AuthMachine({ u: [writeA] });
  machine.backend.synced(machine.backend.commit());
  machine.do(putOf("a"), 0, machine.as("u"));
  machine.do(change(userAdd("late")), 0, machine.as("root"));
  machine.do(putOf("b"), 0, machine.as("u"));
  machine.do(change({ type: "roleDelete", role: "u" }), 0, machine.as("root"));
  machine.do(putOf("a", "again"), 0, machine.as("u"));
  const before = [machine.revision, machine.machine.auth.hash(), machine.machine.runningHash()];
  machine.crash(0);
  expect([machine.revision, machine.machine.auth.hash(), machine.machine.runningHash()]).toEqual(before);
  expect(machine.range(rangeOf("a")).keyValues.map(({ version }) => version)).toEqual([1]);
});
