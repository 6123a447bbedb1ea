/*
 * The jobs that etcd runs every five minutes: checkpoints of leases, and the compaction by revisions. No run lasts that
 * long, so the clocks skip the time.
 */
import { KV, Lease, Maintenance } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import type { Work } from "../../../run/work.ts";
import { moveLeader } from "./administration.ts";
import { hasRecentRules } from "./calls.ts";
import { grantLasting } from "./leases.ts";
import { bytesOf, catchUp, expectEqual, expectRefusal, revisionOf, type Story } from "./story/story.ts";

const keptRevisions = 2n;
export const slowTimerFlags = [
  "--feature-gates=LeaseCheckpoint=true,LeaseCheckpointPersist=true",
  "--auto-compaction-mode=revision",
  `--auto-compaction-retention=${keptRevisions}`,
];

const periodMs = 310_000;
/** The leader looks for due checkpoints twice a second, and the skip has ended the connections of its peers. */
const workMs = 1_200;
/** More than a restart and an election take, and far less than a period. */
const toleranceSeconds = 100n;

interface Controls {
  skipTime(byMs: number): void;
  /** Restarts all members with {@link slowTimerFlags}, and waits until they serve. */
  restart(): Work;
}

/** Undefined if the world or the release cannot reach these jobs. */
export function* timeSkipperOf(story: Story): Work<Controls["skipTime"] | undefined> {
  const { skipTime } = story.stage.cluster;
  if (skipTime === undefined) story.stage.skip("only the simulator can skip minutes");
  return (yield* hasRecentRules(story)) ? skipTime : undefined;
}

export function* outlastSlowTimers(story: Story, { skipTime, restart }: Controls): Work {
  const key = bytesOf(`x/${story.name}/old`);
  const ID = yield* story.read(() => grantLasting(story));
  const timeLeft = () => story.read((member) => member.call(Lease.method.leaseTimeToLive, { ID }));
  const status = () =>
    story.read(function* (member) {
      yield* catchUp(member);
      return yield* member.call(Maintenance.method.status, {});
    });
  for (let round = 0; round < 2; round++) {
    const { raftTerm } = yield* status();
    const put = () => story.read((member) => member.call(KV.method.put, { key }));
    const old = revisionOf(yield* put());
    for (let count = 0n; count <= keptRevisions; count++) yield* put();
    story.stage.journal.add("fault", `all clocks skip ${periodMs / 1_000} s`);
    skipTime(periodMs);
    yield* story.pause(workMs);
    // A new leader begins the periods again.
    if ((yield* status()).raftTerm !== raftTerm) {
      story.stage.skip("an election has interrupted one of its periods");
      continue;
    }
    yield* story.eventually(() => {
      const read = story.anyMember().call(KV.method.range, { key, revision: old });
      return expectRefusal("retention-ignored", "a read of a revision before the retention", read, /compacted/);
    });
    if (story.chance(30)) yield* story.read((it) => it.call(Lease.method.leaseKeepAlive, { ID }, { isGrpc: true }));
    const { TTL: before } = yield* timeLeft();
    yield* story.chance(50) ? restart() : moveLeader(story);
    const { TTL: after } = yield* timeLeft();
    const isKept = after > before - toleranceSeconds && after < before + toleranceSeconds;
    const what = `whether a new leader keeps the time of a lease, which was ${before} s and is ${after} s`;
    expectEqual("checkpoint-ignored", what, isKept, true);
  }
}
