/*
 * Enables authentication on the healed cluster. Every interface of every member must then obey the rights of a user, and
 * each way of taking them away must take effect at once.
 */
import { base64Encode } from "../../core/wire/any-message.ts";
import { Permission_Type } from "../../core/wire/gen/authpb/auth_pb.ts";
import { Auth, KV, Lease, Maintenance, Watch } from "../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { Election } from "../../core/wire/gen/v3electionpb/election_pb.ts";
import { Lock } from "../../core/wire/gen/v3lockpb/lock_pb.ts";
import { oneOf } from "../random-values.ts";
import { putOf } from "./keys.ts";
import { grantLasting } from "./leases.ts";
import type { CallOptions, MemberApi } from "./member-api.ts";
import { expectHealthy } from "./monitoring.ts";
import { CallFailed, type EarlyEnd, Mismatch, Mismatches, Unsettled } from "./outcomes.ts";
import { hashedPasswords } from "./records.ts";
import {
  bytesOf,
  catchUp,
  type Exercise,
  earlyEndOf,
  expectEqual,
  expectRefusal,
  prefixRange,
  retryMs,
  type Story,
  unless,
} from "./story.ts";
import { all, type Work } from "./work.ts";

/** With TLS, a call without a token has the name of its certificate, which is no user. */
const denied =
  /permission denied|user name (?:is empty|not found)|invalid auth token|revision of auth store is old|unknown method/;
const wrongPassword = /authentication failed|no password user/;
const root = { name: "root", password: "root" };

/** Makes all further calls as root. A restart ends the token, so call it again then. */
export function* logInAsRoot(story: Story): Work {
  for (const member of story.stage.members()) {
    member.session.token = (yield* member.call(Auth.method.authenticate, root, { token: "" })).token;
  }
}

/** Runs the work with authentication enabled. */
export function* withAuthentication(story: Story, work: () => Work): Work {
  yield* story.eventually(function* () {
    yield* unless(/already exists/, story.write(Auth.method.userAdd, root));
    yield* unless(/already exists/, story.write(Auth.method.roleAdd, { name: "root" }));
    yield* story.write(Auth.method.userGrantRole, { user: "root", role: "root" });
  }, retryMs);
  try {
    yield* story.eventually(function* () {
      // An earlier attempt may have enabled it.
      yield* unless(denied, story.write(Auth.method.authEnable, {}));
      yield* logInAsRoot(story);
    }, retryMs);
    yield* work();
    yield* expectHealthy(story);
  } catch (error) {
    const isWrongAnswer = error instanceof Mismatch || error instanceof Mismatches;
    // Report a wrong answer even if the clean-up fails, because the next attempt may not repeat that answer.
    const later = yield* earlyEndOf(disableAuthentication(story));
    if (later !== undefined && !(isWrongAnswer && later instanceof Unsettled)) throw later;
    throw error;
  }
  yield* disableAuthentication(story);
}

function* disableAuthentication(story: Story): Work {
  yield* story.eventually(function* () {
    yield* unless(/authentication is not enabled/, logInAsRoot(story));
    yield* story.write(Auth.method.authDisable, {});
  }, retryMs);
  for (const member of story.stage.members()) member.session.token = "";
  // A member demands a user until it has applied that change.
  yield* story.eventually(() => all(story.stage.members().map(catchUp)), retryMs);
}

/** Such tokens can expire between two calls of a story. */
export const hasShortTokens = ({ stage }: Story): boolean => stage.config.tokenTtlSeconds < 60;

export const rights: Exercise = (story) => (hasShortTokens(story) ? expiringToken(story) : rightsOfUser(story));

const expiringToken: Exercise = (story) =>
  withAuthentication(story, function* () {
    // etcd looks for expired tokens once a second.
    yield* story.pause(1_000 * story.stage.config.tokenTtlSeconds + 1_500);
    const member = story.anyMember();
    // A busy member may look later. Each accepted call renews the token, so only the next attempt can tell.
    if ((yield* unless(denied, catchUp(member))) !== undefined) {
      throw new Unsettled(
        "token-outlasts",
        `${member.name} accepted a token that was not used for longer than its TTL`,
      );
    }
  });

const rightsOfUser: Exercise = function* (story) {
  const { name } = story;
  const own = `x/${name}/own/`;
  const foreign = `x/${name}/own0`;
  const lease = yield* grantLasting(story);
  yield* story.write(KV.method.put, { key: bytesOf(foreign), lease });
  yield* story.write(Auth.method.roleAdd, { name });
  yield* story.write(Auth.method.roleGrantPermission, {
    name,
    perm: { permType: Permission_Type.READWRITE, ...prefixRange(own) },
  });
  yield* story.write(Auth.method.userAdd, { name, password: "first" });
  yield* story.write(Auth.method.userAdd, { name: `${name}-none`, options: { noPassword: true } });
  yield* story.write(Auth.method.userGrantRole, { user: name, role: name });
  yield* withAuthentication(story, function* () {
    const logIn = (user: string, password: string) =>
      story.anyMember().call(Auth.method.authenticate, { name: user, password }, { token: "" });
    yield* expectRefusal("login-accepted", "a login with a wrong password", logIn(name, "wrong"), wrongPassword);
    yield* expectRefusal(
      "login-accepted",
      "a login of a user without a password",
      logIn(`${name}-none`, ""),
      wrongPassword,
    );
    const as = { token: (yield* logIn(name, "first")).token };
    const use = (member: MemberApi) => member.call(KV.method.put, { key: bytesOf(`${own}key`) }, as);
    // A token of etcd names the entry before the login, so a follower that lags refuses it instead of waiting.
    if (!story.stage.isOwn) yield* all(story.stage.members().map(catchUp));
    // Each member has then decided about this user once, and may remember that.
    yield* all(story.stage.members().map(use));
    const ends: EarlyEnd[] = [];
    const keepEnd = function* (work: Work): Work {
      const end = yield* earlyEndOf(work);
      if (end !== undefined) ends.push(end);
    };
    const tryForbidden = function* (options: typeof as, how: string): Work {
      const member = story.anyMember();
      yield* catchUp(member);
      const calls = Object.entries(forbiddenCalls(member, { own, foreign, lease }, options));
      yield* all(
        calls.map(([what, call]) =>
          keepEnd(expectRefusal("allowed-without-right", `${what} at ${member.name} ${how}`, call(), denied)),
        ),
      );
    };
    yield* keepEnd(tryForbidden(as, "by a user without the right"));
    yield* keepEnd(tryForbidden({ token: "" }, "without a token"));
    // Report each call that was wrongly allowed, so that an excused one hides no other.
    const allowed = ends.filter((end) => end instanceof Mismatch);
    if (ends.length > 0) throw allowed.length > 0 ? new Mismatches(allowed) : ends[0];
    if (story.stage.hasV2) yield* forbiddenInV2(story);
    const [how, takeAway, newPassword] = oneOf<readonly [string, () => Work<unknown>, string?]>(story.random, [
      [
        "its permission was revoked",
        () => story.write(Auth.method.roleRevokePermission, { role: name, ...prefixRange(own) }),
      ],
      ["its role was revoked", () => story.write(Auth.method.userRevokeRole, { name, role: name })],
      ["its role was deleted", () => story.write(Auth.method.roleDelete, { role: name })],
      ["it was deleted", () => story.write(Auth.method.userDelete, { name })],
      [
        "its password changed",
        () =>
          story.write(Auth.method.userChangePassword, {
            name,
            password: "second",
            hashedPassword: hashedPasswords.second,
          }),
        "second",
      ],
    ]);
    yield* takeAway();
    // Every change of rights ends all signed tokens.
    yield* logInAsRoot(story);
    for (const member of story.stage.members()) {
      yield* catchUp(member);
      yield* expectRefusal(
        "allowed-without-right",
        `a put of a user at ${member.name} after ${how}`,
        use(member),
        denied,
      );
    }
    if (newPassword !== undefined) {
      yield* expectRefusal("login-accepted", "a login with the previous password", logIn(name, "first"), wrongPassword);
      yield* logIn(name, newPassword);
    }
  });
};

function forbiddenCalls(
  member: MemberApi,
  { own, foreign, lease }: { own: string; foreign: string; lease: bigint },
  as: CallOptions,
) {
  const key = bytesOf(foreign);
  const across = { key: bytesOf(own), rangeEnd: bytesOf(`${foreign}\0`) };
  const nested = { request: { case: "requestTxn" as const, value: { failure: [putOf(foreign, "")] } } };
  const watch = function* (): Work {
    const { canceled, cancelReason } = yield* member.call(
      Watch.method.watch,
      { requestUnion: { case: "createRequest", value: across } },
      as,
    );
    if (canceled) throw new CallFailed("Watch", cancelReason);
  };
  return {
    "a put": () => member.call(KV.method.put, { key }, as),
    "a put on the lease of another key": () => member.call(KV.method.put, { key: bytesOf(`${own}key`), lease }, as),
    "a range": () => member.call(KV.method.range, { ...across, serializable: true }, as),
    "a RangeStream": () => member.call(KV.method.rangeStream, across, as),
    "a delete": () => member.call(KV.method.deleteRange, across, as),
    "a compare": () => member.call(KV.method.txn, { compare: [across] }, as),
    "a nested put": () => member.call(KV.method.txn, { success: [nested] }, as),
    "a watch": watch,
    "a lease revoke": () => member.call(Lease.method.leaseRevoke, { ID: lease }, as),
    "a lock": () => member.call(Lock.method.lock, { name: key, lease }, as),
    "an unlock": () => member.call(Lock.method.unlock, { key }, as),
    "a query of an election": () => member.call(Election.method.leader, { name: key }, as),
    "a new role": () => member.call(Auth.method.roleAdd, { name: foreign }, as),
    "a list of users": () => member.call(Auth.method.userList, {}, as),
    "a snapshot": () => member.call(Maintenance.method.snapshot, {}, as),
    "a defragmentation": () => member.call(Maintenance.method.defragment, {}, as),
    "a hash": () => member.call(Maintenance.method.hashKV, {}, { ...as, isGrpc: true }),
  };
}

function* forbiddenInV2(story: Story): Work {
  const member = story.anyMember();
  const headers = { authorization: `Basic ${base64Encode(bytesOf(`${story.name}:first`))}` };
  for (const [verb, query] of [
    ["GET", "recursive=true"],
    ["GET", "wait=true"],
    ["PUT", "value=1"],
  ] as const) {
    const { status } = yield* member.http(verb, `/v2/keys/${story.name}?${query}`, { headers });
    expectEqual(
      "allowed-without-right",
      `whether ${verb} ${query} in API v2 at ${member.name} succeeds without the right`,
      status < 400,
      false,
    );
  }
}
