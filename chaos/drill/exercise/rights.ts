/*
 * Enables authentication on the healed cluster. Every interface of every member must then obey the rights of a user, and
 * each way of taking them away must take effect at once.
 */
import { Permission_Type } from "../../../core/wire/gen/authpb/auth_pb.ts";
import { Auth, KV, Lease, Maintenance, Watch } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { Election } from "../../../core/wire/gen/v3electionpb/election_pb.ts";
import { Lock } from "../../../core/wire/gen/v3lockpb/lock_pb.ts";
import { oneOf } from "../../../scenarios/random-values.ts";
import { putOf } from "./keys.ts";
import { grantLasting } from "./leases.ts";
import type { CallOptions, MemberApi } from "./member-api.ts";
import { expectHealthy } from "./monitoring.ts";
import { CallFailed, EarlyEnd, Mismatch, Mismatches, Unsettled } from "./outcomes.ts";
import { hashedPasswordOf } from "./records.ts";
import {
  bytesOf,
  catchUp,
  type Exercise,
  expectEqual,
  expectRefusal,
  prefixRange,
  retryMs,
  type Story,
  unless,
} from "./story.ts";

/** With TLS, a call without a token has the name of its certificate, which is no user. */
const denied =
  /permission denied|user name (?:is empty|not found)|invalid auth token|revision of auth store is old|unknown method/;
const wrongPassword = /authentication failed|no password user/;
const root = { name: "root", password: "root" };

/** Makes all further calls as root. A restart ends the token, so call it again then. */
export async function logInAsRoot(story: Story): Promise<void> {
  for (const member of story.stage.members()) {
    member.session.token = (await member.call(Auth.method.authenticate, root, { token: "" })).token;
  }
}

/** Runs the work with authentication enabled. */
export async function withAuthentication(story: Story, work: () => Promise<void>): Promise<void> {
  await story.eventually(async () => {
    await unless(/already exists/, story.write(Auth.method.userAdd, root));
    await unless(/already exists/, story.write(Auth.method.roleAdd, { name: "root" }));
    await story.write(Auth.method.userGrantRole, { user: "root", role: "root" });
  }, retryMs);
  try {
    await story.eventually(async () => {
      // An earlier attempt may have enabled it.
      await unless(denied, story.write(Auth.method.authEnable, {}));
      await logInAsRoot(story);
    }, retryMs);
    await work();
    await expectHealthy(story);
  } catch (error) {
    const isWrongAnswer = error instanceof Mismatch || error instanceof Mismatches;
    // Report a wrong answer even if the clean-up fails, because the next attempt may not repeat that answer.
    await disableAuthentication(story).catch((later: unknown) => {
      if (!(isWrongAnswer && later instanceof Unsettled)) throw later;
    });
    throw error;
  }
  await disableAuthentication(story);
}

async function disableAuthentication(story: Story): Promise<void> {
  await story.eventually(async () => {
    await unless(/authentication is not enabled/, logInAsRoot(story));
    await story.write(Auth.method.authDisable, {});
  }, retryMs);
  for (const member of story.stage.members()) member.session.token = "";
  // A member demands a user until it has applied that change.
  await story.eventually(() => Promise.all(story.stage.members().map(catchUp)), retryMs);
}

/** Such tokens can expire between two calls of a story. */
export const hasShortTokens = ({ stage }: Story): boolean => stage.config.tokenTtlSeconds < 60;

export const rights: Exercise = (story) => (hasShortTokens(story) ? expiringToken(story) : rightsOfUser(story));

const expiringToken: Exercise = (story) =>
  withAuthentication(story, async () => {
    // etcd looks for expired tokens once a second.
    await story.pause(1_000 * story.stage.config.tokenTtlSeconds + 1_500);
    const member = story.anyMember();
    // A busy member may look later. Each accepted call renews the token, so only the next attempt can tell.
    if ((await unless(denied, catchUp(member))) !== undefined) {
      throw new Unsettled(
        "token-outlasts",
        `${member.name} accepted a token that was not used for longer than its TTL`,
      );
    }
  });

const rightsOfUser: Exercise = async (story) => {
  const { name } = story;
  const own = `x/${name}/own/`;
  const foreign = `x/${name}/own0`;
  const lease = await grantLasting(story);
  await story.write(KV.method.put, { key: bytesOf(foreign), lease });
  await story.write(Auth.method.roleAdd, { name });
  await story.write(Auth.method.roleGrantPermission, {
    name,
    perm: { permType: Permission_Type.READWRITE, ...prefixRange(own) },
  });
  await story.write(Auth.method.userAdd, { name, password: "first" });
  await story.write(Auth.method.userAdd, { name: `${name}-none`, options: { noPassword: true } });
  await story.write(Auth.method.userGrantRole, { user: name, role: name });
  await withAuthentication(story, async () => {
    const logIn = (user: string, password: string) =>
      story.anyMember().call(Auth.method.authenticate, { name: user, password }, { token: "" });
    await expectRefusal("login-accepted", "a login with a wrong password", logIn(name, "wrong"), wrongPassword);
    await expectRefusal(
      "login-accepted",
      "a login of a user without a password",
      logIn(`${name}-none`, ""),
      wrongPassword,
    );
    const as = { token: (await logIn(name, "first")).token };
    const use = (member: MemberApi) => member.call(KV.method.put, { key: bytesOf(`${own}key`) }, as);
    // Each member has then decided about this user once, and may remember that.
    await Promise.all(story.stage.members().map(use));
    const ends: EarlyEnd[] = [];
    const keep = (error: unknown): void => {
      if (!(error instanceof EarlyEnd)) throw error;
      ends.push(error);
    };
    const tryForbidden = async (options: typeof as, how: string): Promise<void> => {
      const member = story.anyMember();
      await catchUp(member);
      const calls = Object.entries(forbiddenCalls(member, { own, foreign, lease }, options));
      await Promise.all(
        calls.map(([what, call]) =>
          expectRefusal("allowed-without-right", `${what} at ${member.name} ${how}`, call(), denied).catch(keep),
        ),
      );
    };
    await tryForbidden(as, "by a user without the right").catch(keep);
    await tryForbidden({ token: "" }, "without a token").catch(keep);
    // Report each call that was wrongly allowed, so that an excused one hides no other.
    const allowed = ends.filter((end) => end instanceof Mismatch);
    if (ends.length > 0) throw allowed.length > 0 ? new Mismatches(allowed) : ends[0];
    if (story.stage.hasV2) await forbiddenInV2(story);
    const [how, takeAway, newPassword] = oneOf<readonly [string, () => Promise<unknown>, string?]>(story.random, [
      [
        "its permission was revoked",
        () => story.write(Auth.method.roleRevokePermission, { role: name, ...prefixRange(own) }),
      ],
      ["its role was revoked", () => story.write(Auth.method.userRevokeRole, { name, role: name })],
      ["its role was deleted", () => story.write(Auth.method.roleDelete, { role: name })],
      ["it was deleted", () => story.write(Auth.method.userDelete, { name })],
      [
        "its password changed",
        async () =>
          story.write(Auth.method.userChangePassword, {
            name,
            password: "second",
            hashedPassword: await hashedPasswordOf("second"),
          }),
        "second",
      ],
    ]);
    await takeAway();
    // Every change of rights ends all signed tokens.
    await logInAsRoot(story);
    for (const member of story.stage.members()) {
      await catchUp(member);
      await expectRefusal(
        "allowed-without-right",
        `a put of a user at ${member.name} after ${how}`,
        use(member),
        denied,
      );
    }
    if (newPassword !== undefined) {
      await expectRefusal("login-accepted", "a login with the previous password", logIn(name, "first"), wrongPassword);
      await logIn(name, newPassword);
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
  const watch = async (): Promise<void> => {
    const { canceled, cancelReason } = await member.call(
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

async function forbiddenInV2(story: Story): Promise<void> {
  const member = story.anyMember();
  const headers = { authorization: `Basic ${Buffer.from(`${story.name}:first`).toString("base64")}` };
  for (const [verb, query] of [
    ["GET", "recursive=true"],
    ["GET", "wait=true"],
    ["PUT", "value=1"],
  ] as const) {
    const { status } = await member.http(verb, `/v2/keys/${story.name}?${query}`, { headers });
    expectEqual(
      "allowed-without-right",
      `whether ${verb} ${query} in API v2 at ${member.name} succeeds without the right`,
      status < 400,
      false,
    );
  }
}
