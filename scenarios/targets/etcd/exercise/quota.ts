/*
 * Exceeds the quota of the backend, and follows etcd's steps for getting the space back: delete, compact, defragment,
 * disarm.
 */
import { AlarmRequest_AlarmAction, KV, Maintenance } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { all, type Work } from "../../../run/work.ts";
import { callsWithoutSpace, disarmAlarms } from "./administration.ts";
import { Mismatch } from "./story/outcomes.ts";
import { bytesOf, type Exercise, expectEqual, prefixRange, revisionOf, type Story, unless } from "./story/story.ts";

/** The space that is left below the quota. */
export const quotaMarginBytes = 2_000_000n;
const valueBytes = 30_000;
/** Several times the margin, because a file grows in steps. */
const putsMax = 400;
const burst = 10;

/** Returns the size of the largest backend afterwards. */
export function* defragmentAll(story: Story): Work<bigint> {
  const sizes = yield* story.eventually(() =>
    all(
      story.stage.members().map(function* (member) {
        yield* member.call(Maintenance.method.defragment, {}, { timeoutMs: 15_000 });
        return (yield* member.call(Maintenance.method.status, {})).dbSize;
      }),
    ),
  );
  return sizes.reduce((largest, size) => (size > largest ? size : largest), 0n);
}

export const exceedQuota: Exercise = function* (story) {
  // A learner refuses a defragmentation, so it would raise the alarm again and again.
  if (story.stage.cluster.running().length > story.stage.members().length)
    return story.stage.skip("the cluster has a learner");
  const prefix = "x/quota/";
  const value = bytesOf("q".repeat(valueBytes));
  const put = (number: number) => story.anyMember().call(KV.method.put, { key: bytesOf(prefix + number), value });
  // A member admits concurrent puts before it knows their size, so the backend also grows beyond its quota.
  const burstFrom = (first: number) =>
    all(Array.from({ length: burst }, (_none, position) => unless(/space exceeded/, put(first + position))));
  for (let number = 0; !(yield* burstFrom(number)).includes(undefined); number += burst) {
    if (number >= putsMax) {
      throw new Mismatch("quota-ignored", `${putsMax * valueBytes} bytes fit into ${quotaMarginBytes} below the quota`);
    }
  }
  yield* story.eventually(function* () {
    const { alarms } = yield* story
      .anyMember()
      .call(Maintenance.method.alarm, { action: AlarmRequest_AlarmAction.GET });
    expectEqual("alarms-differ", "whether an alarm is raised after a refused put", alarms.length > 0, true);
  });
  yield* callsWithoutSpace(story);
  const revision = revisionOf(yield* story.write(KV.method.deleteRange, prefixRange(prefix)));
  yield* unless(/compacted/, story.write(KV.method.compact, { revision, physical: true }, { timeoutMs: 15_000 }));
  // Only the member that answered has certainly finished the compaction.
  yield* story.eventually(function* () {
    yield* defragmentAll(story);
    yield* disarmAlarms(story);
    for (const member of story.stage.members()) yield* member.call(KV.method.put, { key: bytesOf(prefix), value });
  }, 15_000);
};
