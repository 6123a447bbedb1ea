/*
 * The conditions under which a procedure runs: one for each part of the replicated state. A member must act on each of
 * them, whether it has learned it from the log, from a snapshot, or from its own disk.
 */
import { Permission_Type } from "../../../../core/wire/gen/authpb/auth_pb.ts";
import {
  AlarmRequest_AlarmAction as Action,
  Auth,
  Cluster,
  KV,
  Lease,
} from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import type { Work } from "../../../run/work.ts";
import { idOf, setAlarm } from "./administration.ts";
import { denied, disableAuthentication, enableAuthentication, logInAsRoot } from "./authentication.ts";
import { hasRecentRules } from "./calls.ts";
import { grantLasting } from "./leases.ts";
import { expectHealthy } from "./monitoring.ts";
import type { MemberApi } from "./story/member-api.ts";
import { Mismatch } from "./story/outcomes.ts";
import { bytesOf, type Condition, catchUp, expectEqual, expectRefusal, type Story, unless } from "./story/story.ts";

function* expectSuccess(rule: string, what: string, call: Work<unknown>, succeeds: boolean): Work {
  if (((yield* call) !== undefined) === succeeds) return;
  throw new Mismatch(rule, succeeds ? `${what} was refused` : `${what} was accepted, but must be refused`);
}

export const authentication = (story: Story): Condition => ({
  begin: () => enableAuthentication(story),
  *end() {
    yield* expectHealthy(story);
    yield* disableAuthentication(story);
  },
  verify(member, isOn) {
    const read = unless(denied, member.call(KV.method.range, { key: bytesOf("x") }, { token: "" }));
    return expectSuccess("rights-differ", `a read without a token at ${member.name}`, read, !isOn);
  },
});

/** Needs authentication. */
export function permission(story: Story): Condition {
  const { name } = story;
  const [key, user] = [bytesOf(`x/${name}/permitted`), { name, password: name }];
  /** Every change of rights ends all signed tokens. */
  function* change(write: Work<unknown>): Work {
    yield* logInAsRoot(story);
    yield* unless(/already exists|not granted/, write);
  }
  return {
    *begin() {
      const perm = { permType: Permission_Type.READ, key };
      yield* change(story.write(Auth.method.userAdd, user));
      yield* change(story.write(Auth.method.roleAdd, { name }));
      yield* change(story.write(Auth.method.userGrantRole, { user: name, role: name }));
      yield* change(story.write(Auth.method.roleGrantPermission, { name, perm }));
    },
    end: () => change(story.write(Auth.method.roleRevokePermission, { role: name, key })),
    *verify(member, isOn) {
      const { token } = yield* member.call(Auth.method.authenticate, user, { token: "" });
      const read = unless(denied, member.call(KV.method.range, { key }, { token }));
      yield* expectSuccess("rights-differ", `a read of a user at ${member.name}`, read, isOn);
    },
  };
}

export function leasedKey(story: Story): Condition {
  const key = bytesOf(`x/${story.name}/leased`);
  let ID = 0n;
  return {
    *begin() {
      // The key moves from one lease to another.
      const earlier = yield* grantLasting(story);
      ID = yield* grantLasting(story);
      for (const lease of [earlier, ID]) yield* story.write(KV.method.put, { key, lease });
    },
    end: () => unless(/lease not found/, story.write(Lease.method.leaseRevoke, { ID })),
    *verify(member, isOn) {
      const { kvs } = yield* member.call(KV.method.range, { key });
      const leases = kvs.map(({ lease }) => lease);
      expectEqual("leased-keys-differ", `the lease of a key at ${member.name}`, leases, isOn ? [ID] : []);
    },
  };
}

/** A learner that never starts. A cluster may refuse it if it has another one, or no voter to spare. */
export function learner(story: Story): Condition {
  let url: string | undefined;
  let isAdded = false;
  function* listedAt(member: MemberApi) {
    yield* catchUp(member);
    const { members } = yield* member.call(Cluster.method.memberList, {});
    return members.find(({ peerURLs }) => peerURLs[0] === url);
  }
  return {
    *begin() {
      url ??= yield* story.stage.cluster.movedPeerUrl(story.anyMember().name);
      if (url === undefined) return;
      const add = story.write(Cluster.method.memberAdd, { peerURLs: [url], isLearner: true });
      const adding = unless(/too many learner|already exists/, add);
      yield* (yield* mustAcceptMember(story)) ? adding : unless(/unhealthy cluster/, adding);
      const added = yield* story.read(listedAt);
      isAdded = added !== undefined;
      if (!isAdded) story.stage.skip("it ran without a new learner, which the cluster has refused");
      if (added !== undefined && story.chance(50))
        yield* story.write(Cluster.method.memberUpdate, { ID: added.ID, peerURLs: [url] });
    },
    *end() {
      const added = yield* story.read(listedAt);
      if (added !== undefined) yield* story.write(Cluster.method.memberRemove, { ID: added.ID });
    },
    *verify(member, isOn) {
      const listed = yield* listedAt(member);
      const what = `whether ${member.name} lists ${url} as a learner`;
      expectEqual("members-differ", what, listed?.isLearner, isOn && isAdded ? true : undefined);
      if (listed === undefined) return;
      const promotion = member.call(Cluster.method.memberPromote, { ID: listed.ID });
      const reason = /in sync with leader|not enough started/;
      yield* expectRefusal("members-differ", "a promotion of a learner that has never started", promotion, reason);
    },
  };
}

/** Whether the running voters would still be a majority if the cluster had one more voter. */
function* mustAcceptMember(story: Story): Work<boolean> {
  if (!story.stage.config.strictReconfig) return true;
  // A voter counts only after five seconds with a connection. The pause saves attempts until then.
  yield* story.pause(1_000);
  const { members } = yield* story.read((member) => member.call(Cluster.method.memberList, {}));
  const voters = members.filter(({ isLearner }) => !isLearner).length;
  return 2 * story.stage.members().length > voters + 1 && (yield* hasRecentRules(story));
}

export function alarm(story: Story): Condition {
  let id = 0n;
  return {
    *begin() {
      id ||= yield* story.read(idOf);
      yield* setAlarm(story, Action.ACTIVATE, id);
    },
    end: () => setAlarm(story, Action.DEACTIVATE, id),
    verify(member, isOn) {
      const put = unless(/space exceeded/, member.call(KV.method.put, { key: bytesOf("x") }));
      return expectSuccess(
        "alarm-ignored",
        `a put at ${member.name} ${isOn ? "during" : "after"} an alarm`,
        put,
        !isOn,
      );
    },
  };
}
