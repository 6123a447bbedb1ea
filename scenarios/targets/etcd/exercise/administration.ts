/*
 * What an operator does with a healthy cluster: it raises and disarms alarms, moves the leadership, changes a peer URL,
 * compacts, and begins and cancels a downgrade.
 */
import {
  AlarmRequest_AlarmAction as Action,
  AlarmType,
  Cluster,
  DowngradeRequest_DowngradeAction as Downgrade,
  KV,
  Maintenance,
} from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { someOf } from "../../../random-values.ts";
import { all, atOnce, type Work } from "../../../run/work.ts";
import { callsOnKeys, hasRecentRules, textOfCall } from "./calls.ts";
import type { MemberApi } from "./story/member-api.ts";
import {
  asTexts,
  bytesOf,
  type Condition,
  catchUp,
  type Exercise,
  expectEqual,
  expectRefusal,
  retryMs,
  revisionOf,
  type Story,
  unless,
} from "./story/story.ts";

export const administration: Exercise = function* (story) {
  for (const task of [alarms, moveLeader, changePeerUrls, compact, downgrade]) if (story.chance(70)) yield* task(story);
  yield* retention(story);
};

export function* idOf(member: MemberApi): Work<bigint> {
  return (yield* member.call(Maintenance.method.status, {})).header?.memberId ?? 0n;
}

export const setAlarm = (story: Story, action: Action, memberID: bigint) =>
  story.read((member) => member.call(Maintenance.method.alarm, { action, memberID, alarm: AlarmType.NOSPACE }));

export const disarmAlarms: Exercise = function* (story) {
  const listed = yield* story.read((member) => member.call(Maintenance.method.alarm, { action: Action.GET }));
  for (const { memberID, alarm } of listed.alarms)
    if (alarm === AlarmType.NOSPACE) yield* setAlarm(story, Action.DEACTIVATE, memberID);
};

/** Writes are refused for as long as any member has an alarm. */
function* alarms(story: Story): Work {
  const ids = yield* all(someOf(story.random, story.stage.members(), 2).map(idOf));
  const key = bytesOf(`x/${story.name}`);
  try {
    for (const id of ids) yield* setAlarm(story, Action.ACTIVATE, id);
    yield* callsWithoutSpace(story);
    for (const [position, id] of ids.entries()) {
      const member = story.anyMember();
      const listed = yield* member.call(Maintenance.method.alarm, { action: Action.GET });
      expectEqual(
        "alarms-differ",
        `the members with an alarm at ${member.name}`,
        listed.alarms.map(({ memberID }) => memberID).toSorted(asTexts),
        ids.slice(position).toSorted(asTexts),
      );
      yield* expectRefusal(
        "alarm-ignored",
        `a put at ${member.name} during an alarm`,
        member.call(KV.method.put, { key }),
        /space exceeded/,
      );
      expectEqual(
        "alarm-ignored",
        `the status of /health at ${member.name} during an alarm`,
        (yield* member.http("GET", "/health")).status,
        503,
      );
      yield* setAlarm(story, Action.DEACTIVATE, id);
    }
  } finally {
    for (const id of ids) yield* setAlarm(story, Action.DEACTIVATE, id);
  }
  yield* story.write(KV.method.put, { key });
}

/** An operator must still be able to read and to delete. */
export function* callsWithoutSpace(story: Story): Work {
  if (!(yield* hasRecentRules(story))) return;
  for (const call of callsOnKeys(story, 0n).filter(() => story.chance(50))) {
    const [what, sent] = [`${textOfCall(call)} during an alarm`, call.send(story.anyMember())];
    yield* call.needs.includes("space") ? expectRefusal("alarm-ignored", what, sent, /space exceeded/) : sent;
  }
}

export function* moveLeader(story: Story, target = story.anyMember()): Work {
  const targetID = yield* story.read(() => idOf(target));
  yield* story.eventually(function* () {
    const members = story.stage.members();
    yield* all(members.map((member) => unless(/not leader/, member.call(Maintenance.method.moveLeader, { targetID }))));
    for (const member of members) {
      expectEqual(
        "status-differs",
        `the leader of ${member.name} after a transfer`,
        (yield* member.call(Maintenance.method.status, {})).leader,
        targetID,
      );
    }
  });
}

/** Adds the same address under another name, so that the other members can still connect. */
function* changePeerUrls(story: Story): Work {
  const ID = yield* idOf(story.anyMember());
  const urlsAt = function* (member: MemberApi): Work<string[] | undefined> {
    yield* catchUp(member);
    const { members } = yield* member.call(Cluster.method.memberList, { linearizable: story.chance(50) });
    return members.find((each) => each.ID === ID)?.peerURLs;
  };
  const [url = ""] = (yield* story.read(urlsAt)) ?? [];
  const alias = story.stage.cluster.aliasOf(url);
  if (alias === undefined) return;
  const peerURLs = [url, alias];
  yield* story.write(Cluster.method.memberUpdate, { ID, peerURLs });
  for (const member of story.stage.members()) {
    expectEqual("members-differ", `the peer URLs of member ${ID} at ${member.name}`, yield* urlsAt(member), peerURLs);
  }
}

export function compaction(story: Story): Condition {
  const key = bytesOf(`x/${story.name}/compacted`);
  let old = 0n;
  return {
    *begin() {
      old = revisionOf(yield* story.write(KV.method.put, { key }));
      // After a delete, the compaction leaves no key with the newest revision.
      const last = story.chance(50) ? story.write(KV.method.deleteRange, { key }) : story.write(KV.method.put, { key });
      yield* story.write(KV.method.compact, { revision: revisionOf(yield* last) });
    },
    end: atOnce,
    verify(member) {
      const read = member.call(KV.method.range, { key, revision: old });
      return expectRefusal("compaction-ignored", `a read of a compacted revision at ${member.name}`, read, /compacted/);
    },
  };
}

function* compact(story: Story): Work {
  const { begin, verify } = compaction(story);
  yield* begin();
  for (const member of story.stage.members()) yield* verify(member, true);
}

/** Waits for the periodic compaction. slow-timers.ts has the one by revisions. */
function* retention(story: Story): Work {
  const { autoCompactionPeriodMs: periodMs } = story.stage.config;
  if (periodMs === 0) return;
  const key = bytesOf(`x/${story.name}`);
  const old = revisionOf(yield* story.write(KV.method.put, { key }));
  yield* story.write(KV.method.put, { key });
  const read = () => story.anyMember().call(KV.method.range, { key, revision: old });
  const what = `a read of a revision that is older than the retention of ${periodMs} ms`;
  yield* story.eventually(() => expectRefusal("retention-ignored", what, read(), /compacted/), retryMs + 3 * periodMs);
}

/** A downgrade of etcd also migrates its files, which the scenarios with two releases cover. */
function* downgrade(story: Story): Work {
  if (!story.stage.isOwn) return;
  const request = (action: Downgrade, version: string) =>
    story.write(Maintenance.method.downgrade, { action, version });
  // A new cluster decides its version some time after its start.
  const current = yield* unless(
    /cluster version not found|invalid downgrade target/,
    request(Downgrade.VALIDATE, "3.6"),
  );
  if (current === undefined) return;
  yield* request(Downgrade.ENABLE, "3.6");
  try {
    const member = story.anyMember();
    yield* catchUp(member);
    const { downgradeInfo } = yield* member.call(Maintenance.method.status, {});
    expectEqual(
      "status-differs",
      `the downgrade that ${member.name} reports`,
      [downgradeInfo?.enabled, downgradeInfo?.targetVersion],
      [true, "3.6.0"],
    );
  } finally {
    yield* request(Downgrade.CANCEL, "");
  }
}
