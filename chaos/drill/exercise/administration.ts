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
} from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { someOf } from "../../../scenarios/random-values.ts";
import type { MemberApi } from "./member-api.ts";
import {
  bytesOf,
  catchUp,
  type Exercise,
  expectEqual,
  expectRefusal,
  retryMs,
  revisionOf,
  type Story,
  unless,
} from "./story.ts";

export const administration: Exercise = async (story) => {
  for (const task of [alarms, moveLeader, changePeerUrls, compact, downgrade]) if (story.chance(70)) await task(story);
  await retention(story);
};

export const idOf = async (member: MemberApi): Promise<bigint> =>
  (await member.call(Maintenance.method.status, {})).header?.memberId ?? 0n;

export const setAlarm = (story: Story, action: Action, memberID: bigint) =>
  story.read((member) => member.call(Maintenance.method.alarm, { action, memberID, alarm: AlarmType.NOSPACE }));

export const disarmAlarms: Exercise = async (story) => {
  const listed = await story.read((member) => member.call(Maintenance.method.alarm, { action: Action.GET }));
  for (const { memberID, alarm } of listed.alarms)
    if (alarm === AlarmType.NOSPACE) await setAlarm(story, Action.DEACTIVATE, memberID);
};

/** Writes are refused for as long as any member has an alarm. */
async function alarms(story: Story): Promise<void> {
  const ids = await Promise.all(someOf(story.random, story.stage.members(), 2).map(idOf));
  const key = bytesOf(`x/${story.name}`);
  try {
    for (const id of ids) await setAlarm(story, Action.ACTIVATE, id);
    for (const [position, id] of ids.entries()) {
      const member = story.anyMember();
      const listed = await member.call(Maintenance.method.alarm, { action: Action.GET });
      expectEqual(
        "alarms-differ",
        `the members with an alarm at ${member.name}`,
        listed.alarms.map(({ memberID }) => memberID).sort(),
        ids.slice(position).sort(),
      );
      await expectRefusal(
        "alarm-ignored",
        `a put at ${member.name} during an alarm`,
        member.call(KV.method.put, { key }),
        /space exceeded/,
      );
      expectEqual(
        "alarm-ignored",
        `the status of /health at ${member.name} during an alarm`,
        (await member.http("GET", "/health")).status,
        503,
      );
      await setAlarm(story, Action.DEACTIVATE, id);
    }
  } finally {
    for (const id of ids) await setAlarm(story, Action.DEACTIVATE, id);
  }
  await story.write(KV.method.put, { key });
}

async function moveLeader(story: Story): Promise<void> {
  const targetID = await idOf(story.anyMember());
  await story.eventually(async () => {
    const members = story.stage.members();
    await Promise.all(
      members.map((member) => unless(/not leader/, member.call(Maintenance.method.moveLeader, { targetID }))),
    );
    for (const member of members) {
      expectEqual(
        "status-differs",
        `the leader of ${member.name} after a transfer`,
        (await member.call(Maintenance.method.status, {})).leader,
        targetID,
      );
    }
  });
}

/** Adds the same address under another name, so that the other members can still connect. */
async function changePeerUrls(story: Story): Promise<void> {
  const ID = await idOf(story.anyMember());
  const urlsAt = async (member: MemberApi): Promise<string[] | undefined> => {
    await catchUp(member);
    const { members } = await member.call(Cluster.method.memberList, { linearizable: story.chance(50) });
    return members.find((each) => each.ID === ID)?.peerURLs;
  };
  const [url = ""] = (await story.read(urlsAt)) ?? [];
  if (!url.startsWith("http://127.0.0.1:")) return;
  const peerURLs = [url, url.replace("127.0.0.1", "localhost")];
  await story.write(Cluster.method.memberUpdate, { ID, peerURLs });
  for (const member of story.stage.members()) {
    expectEqual("members-differ", `the peer URLs of member ${ID} at ${member.name}`, await urlsAt(member), peerURLs);
  }
}

async function compact(story: Story): Promise<void> {
  const key = bytesOf(`x/${story.name}`);
  const old = revisionOf(await story.write(KV.method.put, { key }));
  // The newest revision is a delete in half of the runs, so the compaction leaves no key with that revision.
  const revision = revisionOf(
    await (story.chance(50) ? story.write(KV.method.deleteRange, { key }) : story.write(KV.method.put, { key })),
  );
  await story.write(KV.method.compact, { revision });
  for (const member of story.stage.members()) {
    await expectRefusal(
      "compaction-ignored",
      `a read of a compacted revision at ${member.name}`,
      member.call(KV.method.range, { key, revision: old }),
      /compacted/,
    );
  }
}

/** Waits for the periodic compaction. A member compacts by revisions only every five minutes, and no run is that long. */
async function retention(story: Story): Promise<void> {
  const { autoCompactionPeriodMs: periodMs } = story.stage.config;
  if (periodMs === 0) return;
  const key = bytesOf(`x/${story.name}`);
  const old = revisionOf(await story.write(KV.method.put, { key }));
  await story.write(KV.method.put, { key });
  const read = () => story.anyMember().call(KV.method.range, { key, revision: old });
  const what = `a read of a revision that is older than the retention of ${periodMs} ms`;
  await story.eventually(() => expectRefusal("retention-ignored", what, read(), /compacted/), retryMs + 3 * periodMs);
}

/** A downgrade of etcd also migrates its files, which the scenarios with two releases cover. */
async function downgrade(story: Story): Promise<void> {
  if (!story.stage.isOwn) return;
  const request = (action: Downgrade, version: string) =>
    story.write(Maintenance.method.downgrade, { action, version });
  // A new cluster decides its version some time after its start.
  const current = await unless(
    /cluster version not found|invalid downgrade target/,
    request(Downgrade.VALIDATE, "3.6"),
  );
  if (current === undefined) return;
  await request(Downgrade.ENABLE, "3.6");
  try {
    const member = story.anyMember();
    await catchUp(member);
    const { downgradeInfo } = await member.call(Maintenance.method.status, {});
    expectEqual(
      "status-differs",
      `the downgrade that ${member.name} reports`,
      [downgradeInfo?.enabled, downgradeInfo?.targetVersion],
      [true, "3.6.0"],
    );
  } finally {
    await request(Downgrade.CANCEL, "");
  }
}
