/*
 * Authentication with complete members: passwords, tokens, streams, restarts and snapshots.
 */
import { describe, expect, test } from "vitest";
import type { Credential } from "../../../core/auth/identity.ts";
import { type LeaseId, leaseIdOf, watchIdOf } from "../../../core/ids.ts";
import type { Permission, Reply, Request } from "../../../core/request.ts";
import { callsOf, keyRange, permission, usersAndRoles } from "../../kit/auth.ts";
import { TestCluster, type TestMember } from "../../kit/cluster.ts";
import { putOf, rangeOf, watchFrom } from "../../kit/requests.ts";

type Users = { readonly [user: string]: readonly Permission[] };

function authCluster(users: Users, size = 3, config: ConstructorParameters<typeof TestCluster>[0]["config"] = {}) {
  const cluster = new TestCluster({ size, config });
  cluster.elect();
  for (const call of callsOf(usersAndRoles(users))) {
    const reply = cluster.call(cluster.leader, call);
    if (!reply.ok) throw new Error(`${call.type} was refused: ${reply.refusal}`);
  }
  cluster.pass(300);
  return cluster;
}

const login = (name: string, password = `pw of ${name}`): Request => ({ type: "authenticate", name, password });

function tokenOf(reply: Reply): Credential {
  if (!reply.ok || reply.answer.type !== "authenticate") throw new Error(`no token: ${JSON.stringify(reply)}`);
  return { type: "token", token: reply.answer.token };
}

/** A token issued by that member and known to all. */
function authenticated(cluster: TestCluster, each: TestMember, name: string): Credential {
  const token = tokenOf(cluster.call(each, login(name)));
  cluster.pass(300);
  return token;
}

const refusalOf = (reply: Reply): string | undefined => (reply.ok ? undefined : reply.refusal);

describe("authenticate", () => {
  test("returns a token that every member knows and that contains the index of its entry", () => {
    const cluster = authCluster({ u: [permission("readWrite", "k")] });
    const [follower] = cluster.followers;
    const token = authenticated(cluster, follower as TestMember, "u");
    expect(token).toMatchObject({ token: expect.stringMatching(/^[a-zA-Z]{16}\.\d+$/) });
    for (const each of cluster.members) {
      expect(cluster.call(each, putOf("k", "v"), token)).toMatchObject({ ok: true });
      expect(refusalOf(cluster.call(each, putOf("other", "v"), token))).toBe("permissionDenied");
      expect(refusalOf(cluster.call(each, putOf("k", "v")))).toBe("userEmpty");
    }
  });

  test("fails alike for a wrong password and an unknown user, and needs authentication to be enabled", () => {
    const cluster = authCluster({ u: [] });
    expect(refusalOf(cluster.call(cluster.leader, login("u", "wrong")))).toBe("authFailed");
    expect(refusalOf(cluster.call(cluster.leader, login("nobody")))).toBe("authFailed");
    const root = authenticated(cluster, cluster.leader, "root");
    cluster.call(cluster.leader, { type: "userAdd", name: "free", password: "", noPassword: true }, root);
    expect(refusalOf(cluster.call(cluster.leader, login("free", "")))).toBe("authNoPassword");
    expect(cluster.call(cluster.leader, { type: "authDisable" }, root)).toMatchObject({ ok: true });
    expect(refusalOf(cluster.call(cluster.leader, login("u")))).toBe("authNotEnabled");
  });

  test("repeats the check if the password changes during it", () => {
    const cluster = authCluster({ u: [] });
    const { leader } = cluster;
    const root = authenticated(cluster, leader, "root");
    leader.holdsPasswords = true;
    const thief = cluster.submit(leader, login("u"));
    const owner = cluster.submit(leader, login("u", "new"));
    expect(leader.passwords.length).toBe(2);
    const [follower] = cluster.followers;
    const changed = { type: "userChangePassword", name: "u", password: "new" } as const;
    expect(cluster.call(follower as TestMember, changed, root)).toMatchObject({ ok: true });
    cluster.pass(200);
    cluster.finishPasswords(leader);
    expect(cluster.reply(leader, thief)).toBeUndefined();
    cluster.finishPasswords(leader);
    expect(cluster.reply(leader, thief)).toEqual({ ok: false, refusal: "authFailed" });
    expect(cluster.reply(leader, owner)).toMatchObject({ ok: true });
  });

  test("repeats the check if a change is committed between the check and the token", () => {
    const cluster = authCluster({ u: [] });
    const [slow] = cluster.followers;
    if (slow === undefined) throw new Error("no follower");
    slow.holdsPasswords = true;
    const root = authenticated(cluster, cluster.leader, "root");
    const request = cluster.submit(slow, login("u"));
    slow.isCutOff = true;
    cluster.call(cluster.leader, { type: "userChangePassword", name: "u", password: "new" }, root);
    // Long enough to lose the leader, so that the next token must wait for a new one.
    cluster.pass(2_500);
    expect(slow.running.raft.leaderId).toBeUndefined();
    cluster.finishPasswords(slow);
    slow.isCutOff = false;
    cluster.pass(2_000);
    expect(cluster.reply(slow, request)).toBeUndefined();
    cluster.finishPasswords(slow);
    expect(cluster.reply(slow, request)).toEqual({ ok: false, refusal: "authFailed" });
  });

  test("has a password hashed only if the caller may store it", () => {
    const cluster = authCluster({ u: [] });
    cluster.leader.holdsPasswords = true;
    const add = { type: "userAdd", name: "x", password: "x", noPassword: false } as const;
    expect(refusalOf(cluster.call(cluster.leader, add))).toBe("userEmpty");
    expect(cluster.leader.passwords).toEqual([]);
    expect(refusalOf(cluster.call(cluster.leader, { ...add, password: "x".repeat(73) }))).toBe("passwordTooLong");
  });

  test("refuses passwords above the limit, and times out when a check takes too long", () => {
    const cluster = authCluster({ u: [] }, 3, { passwordCallsMax: 1 });
    cluster.leader.holdsPasswords = true;
    const first = cluster.submit(cluster.leader, login("u"));
    expect(refusalOf(cluster.call(cluster.leader, login("u")))).toBe("tooManyRequests");
    cluster.pass(7_100);
    expect(cluster.reply(cluster.leader, first)).toEqual({ ok: false, refusal: "timedOut" });
    cluster.finishPasswords(cluster.leader);
    cluster.leader.holdsPasswords = false;
    expect(cluster.call(cluster.leader, login("u"))).toMatchObject({ ok: true });
  });
});

test("a member raises its alarm and revokes leases while authentication is enabled", () => {
  const cluster = authCluster({ u: [permission("readWrite", "k")] }, 3, { quotaBytes: 100_000 });
  const token = authenticated(cluster, cluster.leader, "u");
  const leaseId = leaseIdOf(6n);
  const { leader } = cluster;
  expect(cluster.call(leader, { type: "leaseGrant", leaseId, ttlSeconds: 2 }, token)).toMatchObject({ ok: true });
  expect(cluster.call(leader, { ...putOf("k", "x".repeat(60_000)), lease: leaseId }, token)).toMatchObject({
    ok: true,
  });
  cluster.pass(100);
  expect(refusalOf(cluster.call(leader, putOf("k", "x".repeat(60_000)), token))).toBe("noSpace");
  expect(refusalOf(cluster.call(leader, putOf("k", "small"), token))).toBe("noSpace");
  cluster.pass(5_000);
  const found = cluster.call(leader, rangeOf("k"), token);
  expect(found.ok && found.answer.type === "range" && found.answer.count).toBe(0);
});

test("every member returns the keys of a lease only to a caller who may read them", () => {
  const cluster = authCluster({ u: [permission("readWrite", "k")] });
  const token = authenticated(cluster, cluster.leader, "u");
  const leaseId = leaseIdOf(8n);
  const root: Credential = { type: "member" };
  cluster.call(cluster.leader, { type: "leaseGrant", leaseId, ttlSeconds: 50 }, token);
  cluster.call(cluster.leader, { ...putOf("k", "v"), lease: leaseId }, token);
  cluster.pass(200);
  const ask = { type: "leaseTimeToLive", leaseId, keys: true } as const;
  const [stale] = cluster.followers;
  if (stale === undefined) throw new Error("no follower");
  for (const each of cluster.members) expect(cluster.call(each, ask, token)).toMatchObject({ ok: true });
  // The follower allows the query by its own state; the leader's answer contains a key that the caller may not read.
  stale.isCutOff = true;
  cluster.call(cluster.leader, { ...putOf("secret", "v"), lease: leaseId }, root);
  const asked = cluster.submit(stale, ask, false, token);
  stale.isCutOff = false;
  cluster.pass(3_000);
  expect(cluster.reply(stale, asked)).toEqual({ ok: false, refusal: "permissionDenied" });
});

test("an old token does not prevent a client from authenticating", () => {
  const cluster = authCluster({ u: [] });
  const old: Credential = { type: "token", token: "abc.1" };
  expect(cluster.call(cluster.leader, login("u"), old)).toMatchObject({ ok: true });
});

describe("tokens", () => {
  test("that are unknown or malformed are refused, and ignored while authentication is disabled", () => {
    const cluster = authCluster({});
    const bad: Credential[] = [
      { type: "token", token: "abc.1" },
      { type: "token", token: "abc" },
      { type: "token", token: "" },
      { type: "invalid" },
    ];
    for (const credential of bad) {
      expect(refusalOf(cluster.call(cluster.leader, putOf("k", "v"), credential))).toBe("invalidAuthToken");
      expect(refusalOf(cluster.call(cluster.leader, rangeOf("k"), credential))).toBe("invalidAuthToken");
    }
    const off = new TestCluster({ size: 1 });
    off.elect();
    for (const credential of bad) expect(off.call(off.leader, putOf("k", "v"), credential)).toMatchObject({ ok: true });
  });

  test("make a member wait until it has applied their entry", () => {
    const cluster = authCluster({ u: [permission("read", "k")] });
    const [slow] = cluster.followers;
    if (slow === undefined) throw new Error("no follower");
    slow.isCutOff = true;
    const token = tokenOf(cluster.call(cluster.leader, login("u")));
    const read = cluster.submit(slow, { ...rangeOf("k"), serializable: true }, false, token);
    const { id, stream } = cluster.openStream(slow, "watch", false, token);
    cluster.send(slow, id, watchFrom("k"));
    expect(cluster.reply(slow, read)).toBeUndefined();
    expect(stream.replies).toEqual([]);
    slow.isCutOff = false;
    cluster.pass(3_000);
    expect(cluster.reply(slow, read)).toMatchObject({ ok: true });
    expect(stream.replies).toMatchObject([{ created: true, canceled: false }]);
  });

  test("are refused at the timeout when their entry never arrives", () => {
    const cluster = authCluster({});
    const read = cluster.submit(cluster.leader, putOf("k", "v"), false, { type: "token", token: "abc.999999" });
    cluster.pass(6_900);
    expect(cluster.reply(cluster.leader, read)).toBeUndefined();
    cluster.pass(200);
    expect(cluster.reply(cluster.leader, read)).toEqual({ ok: false, refusal: "invalidAuthToken" });
  });

  test("are lost when a member restarts, but only on that member", () => {
    const cluster = authCluster({});
    const token = authenticated(cluster, cluster.leader, "root");
    const [each] = cluster.followers;
    if (each === undefined) throw new Error("no follower");
    cluster.stop(each);
    cluster.start(each);
    cluster.pass(3_000);
    expect(cluster.call(cluster.leader, putOf("k", "v"), token)).toMatchObject({ ok: true });
    expect(refusalOf(cluster.call(each, putOf("k", "v"), token))).toBe("invalidAuthToken");
  });

  test("signed by the world have the auth revision of their creation", () => {
    const cluster = authCluster({ u: [permission("readWrite", "k")] }, 1, { simpleTokens: false });
    const reply = cluster.call(cluster.leader, login("u"));
    if (!reply.ok || reply.answer.type !== "authenticate") throw new Error("no answer");
    const { token, user, authRevision } = reply.answer;
    expect({ token, user }).toEqual({ token: "", user: "u" });
    const signed: Credential = { type: "signed", user, authRevision };
    expect(cluster.call(cluster.leader, putOf("k", "v"), signed)).toMatchObject({ ok: true });
    cluster.call(cluster.leader, { type: "roleAdd", role: "r" }, { type: "member" });
    expect(refusalOf(cluster.call(cluster.leader, putOf("k", "v"), signed))).toBe("authOldRevision");
    expect(refusalOf(cluster.call(cluster.leader, rangeOf("k"), signed))).toBe("authOldRevision");
    const simple: Credential = { type: "token", token: "abc.1" };
    expect(refusalOf(cluster.call(cluster.leader, rangeOf("k"), simple))).toBe("invalidAuthToken");
  });
});

describe("a signed token from before a change of users or roles", () => {
  const [bare, keyed] = [leaseIdOf(1n), leaseIdOf(2n)];
  const grant = (leaseId: LeaseId): Request => ({ type: "leaseGrant", leaseId, ttlSeconds: 600 });
  const makeRoot: Request = { type: "userGrantRole", name: "u", role: "root" };
  const unrelated: Request = { type: "roleAdd", role: "later" };
  const deletion: Request = { type: "userDelete", name: "u" };
  const calls: { readonly [name: string]: Request } = {
    put: putOf("k", "v"),
    range: rangeOf("k"),
    status: { type: "status" },
    grant: grant(leaseIdOf(3n)),
    ttl: { type: "leaseTimeToLive", leaseId: keyed, keys: false },
    keys: { type: "leaseTimeToLive", leaseId: keyed, keys: true },
    list: { type: "leaseLeases" },
    revokeBare: { type: "leaseRevoke", leaseId: bare },
    revokeKeyed: { type: "leaseRevoke", leaseId: keyed },
    manage: { type: "roleAdd", role: "own" },
  };

  /** The names of the accepted calls. The member restarts before them, so that only its stored state decides. */
  function accepted(before: readonly Request[], after: readonly Request[], { hasStamp = true } = {}): string {
    const cluster = authCluster({ u: [permission("readWrite", "k")] }, 1, { simpleTokens: false });
    const { leader } = cluster;
    const make = (request: Request) => expect(cluster.call(leader, request, { type: "member" }).ok).toBe(true);
    for (const request of [grant(bare), grant(keyed), { ...putOf("k", "v"), lease: keyed }, ...before]) make(request);
    const reply = cluster.call(leader, login("u"));
    if (!reply.ok || reply.answer.type !== "authenticate") throw new Error("no answer");
    const token: Credential = { ...reply.answer, type: "signed", ...(!hasStamp && { passwordStamp: undefined }) };
    for (const request of after) make(request);
    cluster.stop(leader);
    cluster.start(leader);
    cluster.pass(5_000);
    const renewed = Object.entries({ renewBare: bare, renewKeyed: keyed }).filter(([, leaseId]) => {
      const { id, stream } = cluster.openStream(leader, "leaseKeepAlive", false, token);
      cluster.send(leader, id, { type: "leaseKeepAlive", leaseId });
      cluster.pass(300);
      return stream.replies.length > 0;
    });
    const made = Object.entries(calls).filter(([, request]) => cluster.call(leader, request, token).ok);
    return [...renewed, ...made].map(([name]) => name).join(" ");
  }

  const withoutKeys = "renewBare status grant ttl revokeBare";

  test("serves the calls that look up no permission for a key", () => {
    expect(accepted([], [unrelated])).toBe(withoutKeys);
    expect(accepted([makeRoot], [unrelated])).toBe(
      "renewBare renewKeyed status grant ttl keys list revokeBare revokeKeyed manage",
    );
  });

  test("loses the rights of a revoked or deleted role", () => {
    expect(accepted([makeRoot], [{ type: "userRevokeRole", name: "u", role: "root" }])).toBe(withoutKeys);
    expect(accepted([], [{ type: "roleDelete", role: "u" }])).toBe(withoutKeys);
  });

  test.each<[string, Request[]]>([
    ["deleted", [deletion]],
    ["created again", [deletion, { type: "userAdd", name: "u", password: "new", noPassword: false }, makeRoot]],
    ["given a new password", [{ type: "userChangePassword", name: "u", password: "new" }]],
  ])("serves no call after its user was %s", (_, changes) => expect(accepted([makeRoot], changes)).toBe(""));

  test("serves no lease without a stamp", () => {
    expect(accepted([makeRoot], [unrelated], { hasStamp: false })).toBe("manage");
  });
});

const newPassword = (password: string): Request => ({ type: "userChangePassword", name: "u", password });

/** A cluster in which the user u has the role root, and one follower is cut off. */
function withLaggingMember(simpleTokens: boolean) {
  const cluster = authCluster({ u: [] }, 3, { simpleTokens });
  const [slow] = cluster.followers;
  if (slow === undefined) throw new Error("no follower");
  const make = (request: Request) => expect(cluster.call(cluster.leader, request, { type: "member" }).ok).toBe(true);
  /** A token from before a restore can be some revisions ahead of the whole cluster. */
  const logIn = (password?: string, revisionsAhead = 0): Credential => {
    const reply = cluster.call(cluster.leader, login("u", password));
    if (simpleTokens || !reply.ok || reply.answer.type !== "authenticate") return tokenOf(reply);
    return { ...reply.answer, type: "signed", authRevision: reply.answer.authRevision + revisionsAhead };
  };
  /** The follower is connected again, but gets the call before the entries that it lacks. */
  const outcomeAtSlow = (request: Request, credential: Credential): string | undefined => {
    slow.isCutOff = false;
    const requestId = cluster.submit(slow, request, false, credential);
    cluster.pass(2_000);
    const reply = cluster.reply(slow, requestId);
    return reply?.ok === true ? "accepted" : reply?.refusal;
  };
  make({ type: "userGrantRole", name: "u", role: "root" });
  const token = logIn();
  cluster.pass(6_000);
  slow.isCutOff = true;
  return { cluster, slow, token, make, logIn, outcomeAtSlow };
}

describe.each([
  ["simple", true, "invalidAuthToken"],
  ["signed", false, "authOldRevision"],
])("a %s token of an administrator", (_, isSimple, refusal) => {
  test.each<(member: TestMember) => Request>([
    () => newPassword("mine"),
    () => ({ type: "authDisable" }),
    ({ running }) => ({ type: "alarm", action: "activate", memberId: running.raft.id, alarm: "noSpace" }),
    ({ running }) => ({ type: "memberUpdate", memberId: running.raft.id, peerUrls: ["http://127.0.0.1:1"] }),
  ])("makes change %# at a lagging member only while its password is valid", (requestFor) => {
    const outcomeAfter = (missed: Request) => {
      const { slow, token, make, outcomeAtSlow } = withLaggingMember(isSimple);
      make(missed);
      return outcomeAtSlow(requestFor(slow), token);
    };
    expect(outcomeAfter({ type: "roleAdd", role: "unrelated" })).toBe("accepted");
    expect(outcomeAfter(newPassword("new"))).toBe(refusal);
  });

  test("changes no member at a lagging member after the loss of its role", () => {
    const { slow, token, make, outcomeAtSlow } = withLaggingMember(isSimple);
    make({ type: "userRevokeRole", name: "u", role: "root" });
    const update: Request = { type: "memberUpdate", memberId: slow.running.raft.id, peerUrls: ["http://127.0.0.1:1"] };
    expect(outcomeAtSlow(update, token)).toBe("permissionDenied");
  });

  test("is refused if it ends while the member hashes a password", () => {
    const { cluster, slow, token, make, outcomeAtSlow } = withLaggingMember(isSimple);
    expect(outcomeAtSlow(rangeOf("k"), token)).toBe("accepted");
    slow.holdsPasswords = true;
    const requestId = cluster.submit(slow, newPassword("mine"), false, token);
    expect(slow.passwords.length).toBe(1);
    make(newPassword("new"));
    cluster.pass(300);
    cluster.finishPasswords(slow);
    expect(cluster.reply(slow, requestId)).toEqual({ ok: false, refusal });
  });

  test("serves local calls without a quorum, and gets an error for changes", () => {
    const { cluster, slow, token } = withLaggingMember(isSimple);
    const change = cluster.submit(slow, { type: "authDisable" }, false, token);
    cluster.pass(7_100);
    expect(cluster.reply(slow, change)).toEqual({ ok: false, refusal: "timedOut" });
    expect(refusalOf(cluster.call(slow, { type: "memberPromote", memberId: slow.running.raft.id }, token))).toBe(
      "noLeader",
    );
    const move: Request = { type: "moveLeader", targetId: slow.running.raft.id };
    expect(refusalOf(cluster.call(slow, move, token))).toBe("notLeader");
    expect(cluster.call(slow, { type: "status" }, token).ok).toBe(true);
    expect(cluster.call(slow, { ...rangeOf("k"), serializable: true }, token).ok).toBe(true);
    expect(slow.running.refusalOfOperator(token, cluster.nowMs)).toBeUndefined();
  });
});

describe("a signed token that is ahead of the member", () => {
  test.each([1, 50])("by %i revisions after a restore ends with its password", (revisionsAhead) => {
    const { cluster, make, logIn, outcomeAtSlow } = withLaggingMember(false);
    const { leader } = cluster;
    const token = logIn(undefined, revisionsAhead);
    expect(cluster.call(leader, putOf("k", "v"), token).ok).toBe(true);
    make(newPassword("new"));
    expect(outcomeAtSlow(putOf("k", "v"), token)).toBe("authOldRevision");
    expect(refusalOf(cluster.call(leader, { type: "userList" }, token))).toBe("authOldRevision");
    expect(leader.running.refusalOfOperator(token, cluster.nowMs)).toBe("authOldRevision");
    const { id, stream } = cluster.openStream(leader, "watch", false, token);
    cluster.send(leader, id, watchFrom("k"));
    expect(stream.replies).toMatchObject([{ canceled: true }]);
  });

  test.each<[Request, string | undefined]>([
    [newPassword("new"), "new"],
    [{ type: "roleAdd", role: "unrelated" }, undefined],
  ])("is accepted if the member has only missed %j", (missed, password) => {
    const { cluster, slow, make, logIn, outcomeAtSlow } = withLaggingMember(false);
    make(missed);
    const token = logIn(password);
    const { id, stream } = cluster.openStream(slow, "watch", false, token);
    cluster.send(slow, id, watchFrom("other"));
    expect(outcomeAtSlow(putOf("k", "v"), token)).toBe("accepted");
    expect(stream.replies).toMatchObject([{ created: true, canceled: false }]);
  });
});

describe("streams", () => {
  const reasons = (cluster: TestCluster, credential: Credential | undefined): unknown => {
    const { id, stream } = cluster.openStream(cluster.leader, "watch", false, credential);
    cluster.send(cluster.leader, id, watchFrom("k"));
    return stream.replies.map((reply) => reply.type === "watch" && [reply.created, reply.watchId, reply.cancelReason]);
  };

  test("stay open when a watch is refused; the reason has the form of a gRPC status", () => {
    const cluster = authCluster({ u: [permission("read", "k")], v: [] });
    const refused = (text: string) => [[true, watchIdOf(-1n), `rpc error: code = ${text}`]];
    expect(reasons(cluster, undefined)).toEqual(refused("InvalidArgument desc = etcdserver: user name is empty"));
    expect(reasons(cluster, { type: "invalid" })).toEqual(
      refused("Unauthenticated desc = etcdserver: invalid auth token"),
    );
    expect(reasons(cluster, authenticated(cluster, cluster.leader, "v"))).toEqual(
      refused("PermissionDenied desc = etcdserver: permission denied"),
    );
    expect(reasons(cluster, { type: "signed", user: "u", authRevision: 1 })).toEqual(
      refused("InvalidArgument desc = etcdserver: revision of auth store is old"),
    );
    expect(reasons(cluster, authenticated(cluster, cluster.leader, "u"))).toEqual([[true, watchIdOf(0n), ""]]);
  });

  const asMember: Credential = { type: "member" };
  const lostRight = { canceled: true, cancelReason: expect.stringMatching(/PermissionDenied .* permission denied$/) };
  const oneEvent = { canceled: false, events: [expect.anything()] };

  /** Watches the keys, and returns a function that gives the replies after the confirmations. */
  function watching(cluster: TestCluster, each: TestMember, credential: Credential | undefined, keys = ["k"]) {
    const { id, stream } = cluster.openStream(each, "watch", false, credential);
    for (const key of keys) cluster.send(each, id, watchFrom(key));
    return () => stream.replies.slice(keys.length);
  }

  test.each<Request>([
    { type: "roleDelete", role: "u" },
    { type: "roleRevokePermission", role: "u", ...keyRange("k") },
    { type: "userRevokeRole", name: "u", role: "u" },
    { type: "userDelete", name: "u" },
    { type: "userChangePassword", name: "u", password: "other" },
  ])("cancel a watch at $type, before the next event", (change) => {
    const cluster = authCluster({ u: [permission("read", "k")] });
    const token = authenticated(cluster, cluster.leader, "u");
    const watches = cluster.members.map((each) => watching(cluster, each, token));
    for (const request of [putOf("k", "before"), change, putOf("k", "after")])
      cluster.call(cluster.leader, request, asMember);
    cluster.pass(300);
    for (const replies of watches) expect(replies()).toMatchObject([oneEvent, lostRight]);
  });

  test("keep the watches that are still allowed, even with an expired token", () => {
    const cluster = authCluster({ u: [permission("read", "k"), permission("read", "l")] }, 1, { tokenTtlSeconds: 1 });
    const replies = watching(cluster, cluster.leader, authenticated(cluster, cluster.leader, "u"), ["k", "l"]);
    cluster.pass(3_000);
    cluster.call(cluster.leader, { type: "roleRevokePermission", role: "u", ...keyRange("k") }, asMember);
    for (const key of "kl") cluster.call(cluster.leader, putOf(key), asMember);
    expect(replies()).toMatchObject([
      { ...lostRight, watchId: 0n },
      { ...oneEvent, watchId: 1n },
    ]);
  });

  test("cancel an anonymous watch when authentication is enabled, and keep that of a certificate", () => {
    const cluster = authCluster({ u: [permission("read", "k")] });
    cluster.call(cluster.leader, { type: "authDisable" }, asMember);
    const anonymous = watching(cluster, cluster.leader, undefined);
    const certified = watching(cluster, cluster.leader, { type: "certificate", user: "u" });
    for (const request of [{ type: "authEnable" } as const, putOf("k")])
      cluster.call(cluster.leader, request, asMember);
    expect([anonymous(), certified()]).toMatchObject([[lostRight], [oneEvent]]);
  });

  test("cancel a watch whose user was replaced within a snapshot", () => {
    const cluster = authCluster({ u: [permission("read", "k")] }, 3, {
      snapshotEntries: 5,
      snapshotCatchUpEntries: 0,
      catchUpBytesMax: 0,
    });
    const follower = cluster.followers[0] as TestMember;
    const replies = watching(cluster, follower, authenticated(cluster, follower, "u"));
    follower.isCutOff = true;
    const requests: Request[] = [
      { type: "userDelete", name: "u" },
      { type: "userAdd", name: "u", password: "other", noPassword: false },
      { type: "userGrantRole", name: "u", role: "u" },
      ...Array.from({ length: 20 }, () => putOf("k")),
    ];
    for (const request of requests) cluster.call(cluster.leader, request, asMember);
    follower.isCutOff = false;
    cluster.pass(3_000);
    expect(follower.running.counts.snapshotsReceived.size).toBe(1);
    expect(replies()).toMatchObject([lostRight]);
  });

  test("end when a keep-alive lacks permission", () => {
    const cluster = authCluster({ u: [permission("write", "mine")] });
    const leaseId = leaseIdOf(5n);
    const token = authenticated(cluster, cluster.leader, "u");
    expect(cluster.call(cluster.leader, { type: "leaseGrant", leaseId, ttlSeconds: 50 }, token)).toMatchObject({
      ok: true,
    });
    const { id, stream } = cluster.openStream(cluster.leader, "leaseKeepAlive", false, token);
    cluster.send(cluster.leader, id, { type: "leaseKeepAlive", leaseId });
    expect(stream.replies).toMatchObject([{ ttlSeconds: 50 }]);
    cluster.call(cluster.leader, { ...putOf("foreign", "v"), lease: leaseId }, { type: "member" });
    cluster.send(cluster.leader, id, { type: "leaseKeepAlive", leaseId });
    expect(stream.ended).toBe("permissionDenied");
    const anonymous = cluster.openStream(cluster.leader, "leaseKeepAlive");
    cluster.send(cluster.leader, anonymous.id, { type: "leaseKeepAlive", leaseId });
    expect(anonymous.stream.ended).toBe("userEmpty");
  });
});

describe("state", () => {
  const hashes = (cluster: TestCluster): readonly (readonly [number, number, number])[] =>
    cluster.members.map(({ running }) => [running.appliedIndex, running.authHash(), running.runningHash().hash]);

  test("is the same on every member, also after a restart", () => {
    const cluster = authCluster({ u: [permission("readWrite", "a", "c")], v: [] });
    const [first, ...others] = hashes(cluster);
    for (const other of others) expect(other).toEqual(first);
    const [each] = cluster.followers;
    if (each === undefined) throw new Error("no follower");
    cluster.stop(each);
    cluster.start(each);
    cluster.pass(3_000);
    const member: Credential = { type: "member" };
    cluster.call(cluster.leader, { type: "roleRevokePermission", role: "u", ...keyRange("a", "c") }, member);
    cluster.pass(300);
    const after = cluster.members.map(({ running }) => running.authHash());
    expect(new Set(after).size).toBe(1);
    expect(after[0]).not.toBe(first?.[1]);
    // Every member checks it with the permissions that were just revoked.
    const signed: Credential = { type: "signed", user: "u", authRevision: 99 };
    for (const member of cluster.members) {
      expect(refusalOf(cluster.call(member, putOf("b", "v"), signed))).toBe("permissionDenied");
    }
  });

  test("arrives with a snapshot, and earlier tokens are dropped", () => {
    const cluster = authCluster({ u: [permission("readWrite", "k")] }, 3, {
      snapshotEntries: 20,
      snapshotCatchUpEntries: 2,
    });
    const token = authenticated(cluster, cluster.leader, "u");
    const [slow] = cluster.followers;
    if (slow === undefined) throw new Error("no follower");
    expect(cluster.call(slow, putOf("k", "1"), token)).toMatchObject({ ok: true });
    slow.isCutOff = true;
    const root: Credential = { type: "member" };
    cluster.call(cluster.leader, { type: "userChangePassword", name: "u", password: "new" }, root);
    for (let count = 0; count < 60; count++) cluster.call(cluster.leader, putOf("other", `${count}`), root);
    slow.isCutOff = false;
    cluster.pass(5_000);
    expect(slow.events.some((event) => event.type === "snapshotInstalled")).toBe(true);
    expect(slow.running.authHash()).toBe(cluster.leader.running.authHash());
    expect(refusalOf(cluster.call(slow, putOf("k", "2"), token))).toBe("invalidAuthToken");
    expect(cluster.call(slow, login("u", "new"))).toMatchObject({ ok: true });
  });
});

test("users and roles are listed in byte order with their roles and permissions", () => {
  const cluster = authCluster({ b: [permission("read", "k")], a: [] });
  const root: Credential = { type: "member" };
  const ask = (request: Request): unknown => {
    const reply = cluster.call(cluster.leader, request, root);
    return reply.ok ? reply.answer : reply.refusal;
  };
  expect(ask({ type: "userList" })).toEqual({ type: "userList", names: ["a", "b", "root"] });
  expect(ask({ type: "roleList" })).toEqual({ type: "roleList", names: ["a", "b"] });
  expect(ask({ type: "userGet", name: "root" })).toEqual({ type: "userGet", roles: ["root"] });
  expect(ask({ type: "userGet", name: "x" })).toBe("userNotFound");
  expect(ask({ type: "roleGet", role: "b" })).toEqual({ type: "roleGet", permissions: [permission("read", "k")] });
  expect(ask({ type: "roleGet", role: "root" })).toBe("roleNotFound");
  expect(ask({ type: "authStatus" })).toEqual({ type: "authStatus", enabled: true, authRevision: 10 });
});
