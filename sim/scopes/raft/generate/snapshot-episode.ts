/*
 * An episode in which a follower needs a snapshot and the transfer is disturbed. Random steps seldom keep one leader in
 * office until a transfer times out or its snapshot is out of date.
 */

import { oneOf } from "../../../../scenarios/random-values.ts";
import type { Member } from "../member/member.ts";
import type { RaftStep } from "../plan/step.ts";
import type { Choices } from "./choices.ts";
import { deliverAll, deposeInOneStep, elect, restart } from "./episodes.ts";

interface Transfer {
  readonly leader: Member;
  readonly follower: Member;
}

/** Election timeouts of an outage. A sender gives up a silent receiver before it ends. */
const outageTimeouts = 12;
const exchangesMax = 8;

export function* disturbSnapshot(choose: Choices): Iterable<RaftStep> {
  yield { step: "heal" };
  yield* elect(choose);
  const { leader, config } = choose.cluster;
  const follower = choose.find((one) => one !== leader && one.process !== undefined);
  if (leader === undefined || follower === undefined) return;
  const transfer = { leader, follower };
  const isSending = (): boolean => leader.raft?.progressOf(follower.id)?.state === "snapshot";
  yield* compactWithoutFollower(choose, transfer);
  yield* exchangeUntil(choose, transfer, isSending);
  if (!isSending()) return;
  const disturbance = oneOf(choose.random, ["outage", "restart", "compaction", "compaction"]);
  if (disturbance === "restart") yield* restart(choose, follower.name);
  else if (disturbance === "outage") {
    yield { step: "partition", members: [follower.name] };
    for (let count = 0; count < outageTimeouts; count++) yield { step: "run", ticks: config.electionTicks };
    yield { step: "heal" };
  } else {
    const { index } = follower.state;
    yield* compactWithoutFollower(choose, transfer);
    yield* exchangeUntil(choose, transfer, () => follower.state.index > index);
    yield { step: "sync", member: follower.name, writes: 3 };
    if (choose.below(2) === 0) yield* deposeInOneStep(choose);
  }
}

function* compactWithoutFollower(choose: Choices, { leader, follower }: Transfer): Iterable<RaftStep> {
  yield { step: "partition", members: [follower.name] };
  for (let count = 0; count <= choose.cluster.config.snapshotCatchUpEntries; count++) yield choose.write(leader.name);
  yield* [{ step: "settle" }, { step: "compact", member: leader.name }, { step: "settle" }, { step: "heal" }] as const;
}

/** Lets the two members take turns. The messages of the last turn stay in flight. */
function* exchangeUntil(choose: Choices, { leader, follower }: Transfer, isDone: () => boolean): Iterable<RaftStep> {
  for (let count = 0; count < exchangesMax && leader.isLeader; count++) {
    if (deliverAll(choose, follower.name).length === 0) yield { step: "tick", member: leader.name, ticks: 1 };
    for (const { name } of [follower, leader]) {
      yield* deliverAll(choose, name);
      yield { step: "sync", member: name, writes: 3 };
      if (isDone()) return;
    }
  }
}
