/*
 * Crosses the table of calls with each kind of caller. Every interface of every member must allow exactly the calls for
 * which the caller has the rights, and each way of taking them away must take effect at once.
 */
import { base64Encode } from "../../../../core/wire/any-message.ts";
import { Permission_Type } from "../../../../core/wire/gen/authpb/auth_pb.ts";
import { Auth, KV, Watch } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { oneOf, someOf } from "../../../random-values.ts";
import { all, readUntil, type Work } from "../../../run/work.ts";
import { denied, hasShortTokens, logInAsRoot, withAuthentication } from "./authentication.ts";
import { type Call, callsOnKeys, hasRecentRules, type Need, otherCalls, prefixesOf, textOfCall } from "./calls.ts";
import { grantLasting } from "./leases.ts";
import { hashedPasswords } from "./records.ts";
import { Journal } from "./story/journal.ts";
import type { MemberApi } from "./story/member-api.ts";
import { type EarlyEnd, Mismatch, Mismatches, Unsettled } from "./story/outcomes.ts";
import {
  bytesOf,
  catchUp,
  type Exercise,
  earlyEndOf,
  expectEqual,
  expectRefusal,
  prefixRange,
  type Story,
  unknownMethod,
  unless,
} from "./story/story.ts";

const wrongPassword = /authentication failed|no password user/;

/** By the words with which a report names them. */
const callers = {
  "by a user without the right": { has: ["login"] },
  "without a token": { has: [] },
  "by a reader": { has: ["login", "read"], right: Permission_Type.READ },
  "by a writer": { has: ["login", "write"], right: Permission_Type.WRITE },
  "by an owner": { has: ["login", "read", "write"], right: Permission_Type.READWRITE },
  "by a user with the role root": { has: ["login", "read", "write", "root"] },
} as const;

interface Caller {
  readonly how: string;
  readonly user: string;
  readonly has: readonly Need[];
  /** For the foreign keys. */
  readonly right?: Permission_Type;
}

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
  const { name, stage } = story;
  const { own, foreign } = prefixesOf(story);
  const lease = yield* grantLasting(story);
  yield* story.write(KV.method.put, { key: bytesOf(`${foreign}-leased`), lease });
  yield* story.write(Auth.method.roleAdd, { name });
  yield* story.write(Auth.method.roleGrantPermission, {
    name,
    perm: { permType: Permission_Type.READWRITE, ...prefixRange(own) },
  });
  yield* story.write(Auth.method.userAdd, { name: `${name}-none`, options: { noPassword: true } });
  const every = Object.entries(callers).map(([how, it], at) => ({
    ...it,
    how,
    user: at === 0 ? name : `${name}-${at}`,
  }));
  const chosen = [...every.slice(0, 1), ...someOf(story.random, every.slice(1), stage.isSmall ? 2 : every.length)];
  for (const caller of chosen) yield* addUser(story, caller);
  const isRecent = yield* hasRecentRules(story);
  const calls = [...callsOnKeys(story, lease), ...otherCalls(story, lease)].filter((it) => isRecent || !it.isRecent);
  yield* withAuthentication(story, function* () {
    const wrong = logIn(story, name, "wrong");
    yield* expectRefusal("login-accepted", "a login with a wrong password", wrong, wrongPassword);
    const empty = logIn(story, `${name}-none`, "");
    yield* expectRefusal("login-accepted", "a login of a user without a password", empty, wrongPassword);
    yield* tryCalls(story, calls, chosen);
    if (stage.hasV2) yield* forbiddenInV2(story);
    const as = yield* logIn(story, name, "first");
    const lockOut = story.anyMember().call(Auth.method.userRevokeRole, { name: "root", role: "root" });
    yield* expectRefusal("invalid-request-accepted", "a revoke of root's own role", lockOut, /invalid auth management/);
    if (isRecent) yield* deniedOnSharedStream(story, as);
    yield* takeRightsAway(story, as);
  });
};

function* addUser(story: Story, { user, has, right }: Caller): Work {
  if (has.length === 0) return;
  yield* story.write(Auth.method.userAdd, { name: user, password: "first" });
  yield* story.write(Auth.method.userGrantRole, { user, role: story.name });
  if (has.includes("root")) yield* story.write(Auth.method.userGrantRole, { user, role: "root" });
  if (right === undefined) return;
  const perm = { permType: right, ...prefixRange(prefixesOf(story).foreign) };
  yield* story.write(Auth.method.roleAdd, { name: user });
  yield* story.write(Auth.method.roleGrantPermission, { name: user, perm });
  yield* story.write(Auth.method.userGrantRole, { user, role: user });
}

interface Login {
  readonly token: string;
}

function* logIn(story: Story, name: string, password: string): Work<Login> {
  const { token } = yield* story.anyMember().call(Auth.method.authenticate, { name, password }, { token: "" });
  // A token of etcd names the entry before the login, so a follower that lags refuses it instead of waiting.
  if (!story.stage.isOwn) yield* all(story.stage.members().map(catchUp));
  return { token };
}

/** Reports each call that was wrongly allowed, so that an excused one hides no other. */
function* tryCalls(story: Story, calls: readonly Call[], chosen: readonly Caller[]): Work {
  const failures: EarlyEnd[] = [];
  const allowed: Mismatch[] = [];
  for (const caller of chosen) {
    const as = caller.has.length === 0 ? { token: "" } : yield* logIn(story, caller.user, "first");
    const member = story.anyMember();
    yield* catchUp(member);
    const ends = yield* all(calls.map((call) => tryCall(story, call, { ...caller, ...as }, member)));
    const told: Call[] = [];
    for (const [position, call] of calls.entries()) {
      const end = ends[position];
      if (end === undefined || told.some((it) => explains(it, call))) continue;
      if (end instanceof Mismatch) told.push(call);
      (end instanceof Mismatch ? allowed : failures).push(end);
    }
  }
  if (allowed.length > 0) throw new Mismatches(allowed);
  if (failures.length > 0) throw failures[0];
}

/** For one caller: the same call in a simpler place explains a later one, and so does a plain put in the same place. */
const explains = (earlier: Call, later: Call): boolean =>
  earlier.name === later.name || (earlier.name === "a put" && earlier.place !== "" && earlier.place === later.place);

/** Only a call that goes wrong becomes a step of the story. */
function* tryCall(
  { stage }: Story,
  call: Call,
  { has, how, token }: Caller & Login,
  member: MemberApi,
): Work<EarlyEnd | undefined> {
  const lacking = call.needs.filter((need) => need !== "space" && !has.includes(need));
  // A certificate counts as a login, although it names no user.
  if (lacking.includes("login") && stage.cluster.hasCertificates) return undefined;
  if (lacking.length === 0 && call.isHarmful) return undefined;
  const journal = new Journal(stage.cluster.nowMs);
  const [what, sent] = [`${textOfCall(call)} at ${member.name} ${how}`, call.send(member, { token, journal })];
  // A member that does not look into inner transactions lets every operation pass there.
  const kind = call.place === "nested" ? "a nested call" : textOfCall(call);
  const end = yield* earlyEndOf(
    lacking.length > 0 ? expectRefusal("allowed-without-right", what, sent, denied, kind) : unless(unknownMethod, sent),
  );
  if (end !== undefined) stage.journal.append(journal);
  return end;
}

/** The refusal of one watch must leave the other watches of its stream alone. */
function* deniedOnSharedStream(story: Story, as: Login): Work {
  const { own, foreign } = prefixesOf(story);
  const requests = [own, foreign, own].map(
    (key) => ({ requestUnion: { case: "createRequest", value: { key: bytesOf(key) } } }) as const,
  );
  const ids: bigint[] = [];
  const responses = story.anyMember().stream(Watch.method.watch, requests, { ...as, isGrpc: true });
  yield* readUntil(responses, ({ watchId, created }) => created && ids.push(watchId) === requests.length);
  expectEqual("watch-id", "the ids of an allowed, a denied and an allowed watch", ids, [0n, -1n, 1n]);
}

function* takeRightsAway(story: Story, as: Login): Work {
  const { name } = story;
  const { own } = prefixesOf(story);
  const use = (member: MemberApi) => member.call(KV.method.put, { key: bytesOf(`${own}key`) }, as);
  // Each member has then decided about this user once, and may remember that.
  yield* all(story.stage.members().map(use));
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
      `a put of a user after ${how}`,
    );
  }
  if (newPassword !== undefined) {
    yield* expectRefusal(
      "login-accepted",
      "a login with the previous password",
      logIn(story, name, "first"),
      wrongPassword,
    );
    yield* logIn(story, name, newPassword);
  }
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
