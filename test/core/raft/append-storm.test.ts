/*
 * Counts what a leader sends to a follower that is far behind, when appends overtake each other, or heartbeats
 * overtake appends.
 */
import { expect, test } from "vitest";
import { indexOf, memberIdOf } from "../../../core/ids.ts";
import type { Append } from "../../../core/raft/message.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { Cluster } from "./cluster.ts";

const missing = 300;
const [leaderId, followerId, thirdId] = [memberIdOf(1n), memberIdOf(2n), memberIdOf(3n)];

const clusterOf = (seed: number): Cluster =>
  new Cluster({
    configuration: { voters: [leaderId, followerId, thirdId], outgoing: [], learners: [] },
    // One entry in each append.
    config: { appendBytesMax: 0 },
    random: (id) => new SimRandom(seed, Number(id)),
    isDiskSlow: false,
  });

/** Delivers all messages in random order. Returns the number of appends and rejections between leader and follower. */
function catchUp(seed: number): { readonly appends: number; readonly rejections: number } {
  const random = new SimRandom(seed);
  const cluster = clusterOf(seed);
  const leader = cluster.node(leaderId);
  const follower = cluster.node(followerId);
  let appends = 0;
  let rejections = 0;
  const run = (isFollowerOnline: boolean): void => {
    while (cluster.inFlight.length > 0) {
      const [message] = cluster.inFlight.splice(random.below(cluster.inFlight.length), 1);
      if (message === undefined || (!isFollowerOnline && message.to === followerId)) continue;
      if (message.type === "append" && message.to === followerId) appends += 1;
      if (message.type === "appendRejected" && message.from === followerId) rejections += 1;
      cluster.deliver(message);
    }
  };
  cluster.act(leader, (raft) => raft.campaign());
  run(true);
  for (let count = 0; count < missing; count++) {
    cluster.act(leader, (raft) => raft.propose([Uint8Array.of(count)]));
    run(false);
  }
  appends = 0;
  for (let tick = 0; tick < 100 && follower.raft.lastIndex < leader.raft.lastIndex; tick++) {
    cluster.act(leader, (raft) => raft.tick());
    run(true);
  }
  expect(follower.raft.lastIndex).toBe(indexOf(leader.raft.lastIndex));
  return { appends, rejections };
}

test("a leader resends a bounded number of appends when they overtake each other", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { appends, rejections } = catchUp(seed);
    expect(appends, `appends of seed ${seed}`).toBeLessThan(3 * missing);
    expect(rejections, `rejections of seed ${seed}`).toBeLessThan(missing);
  }
});

test("a leader sends each large entry once, although heartbeats overtake its probes", () => {
  const cluster = clusterOf(1);
  const leader = cluster.node(leaderId);
  /** Appends to the follower that are still on their way. */
  const delayed: Append[] = [];
  const deliverOthers = (): void => {
    for (let message = cluster.inFlight.shift(); message !== undefined; message = cluster.inFlight.shift()) {
      if (message.type === "append" && message.to === followerId) delayed.push(message);
      else cluster.deliver(message);
    }
  };
  cluster.act(leader, (raft) => raft.campaign());
  for (let count = 0; count < 5; count++) {
    deliverOthers();
    cluster.act(leader, (raft) => raft.propose([new Uint8Array(100_000)]));
  }
  deliverOthers();
  // The follower receives only the first entry of the term. It will reject the next append.
  for (const append of delayed.splice(0).slice(0, 1)) cluster.deliver(append);
  deliverOthers();
  delayed.length = 0;
  const sent: number[] = [];
  for (let round = 0; round < 10; round++) {
    for (let tick = 0; tick < 3; tick++) {
      cluster.act(leader, (raft) => raft.tick());
      deliverOthers();
    }
    for (const append of delayed.splice(0)) {
      sent.push(...append.entries.map(({ index }) => index));
      cluster.deliver(append);
    }
  }
  expect(sent).toEqual([2, 3, 4, 5, 6]);
});
