/*
 * Messages that a correct member should never receive: from unknown members, for other members, or of past terms. It
 * must neither stop nor change its state. One exception is tested elsewhere: a leader or candidate of a cluster that
 * the member does not know yet (raft.ts, isForMe).
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { memberIdOf, type Term, termOf } from "../../../core/ids.ts";
import type { PeerMessage } from "../../../core/peer/message.ts";
import { TestCluster, type TestMember } from "../../kit/cluster.ts";
import { NarrowLinks } from "../../kit/narrow-links.ts";
import { arbitraries } from "../../kit/peer-arbitraries.ts";
import { accepted, pairs, putOf, rangeOf } from "../../kit/requests.ts";

type Kind = PeerMessage["type"];

/** Messages that an unknown member may send without effect. */
const unheard: readonly Kind[] = [
  "preVoteReply",
  "voteReply",
  "appendAccepted",
  "appendRejected",
  "heartbeatReply",
  "readIndex",
  "readIndexReply",
  "propose",
  "timeoutNow",
  "snapshotChunkReply",
  "leaseRenew",
  "leaseRenewReply",
  "leaseQueryReply",
  "hello",
  "helloReply",
  "register",
  "registerReply",
];
/** Messages of a leader or candidate. From a past term they must be dropped from every sender. */
const ofTerms: readonly Kind[] = [...unheard, "append", "heartbeat", "preVote", "vote"].filter(
  (type): type is Kind => !["hello", "helloReply", "register", "registerReply"].includes(type) && !/^lease/.test(type),
) as readonly Kind[];

function cluster(): TestCluster {
  const made = new TestCluster({ size: 3 });
  made.elect();
  accepted(made.call(made.leader, putOf("k", "before")));
  return made;
}

const stateOf = (made: TestCluster): readonly unknown[] =>
  made.members.map(({ running: { raft } }) => [raft.role, raft.term, raft.votedFor, raft.leaderId, raft.lastIndex]);

function expectUnmoved(made: TestCluster, before: readonly unknown[]): void {
  expect(stateOf(made)).toEqual(before);
  accepted(made.call(made.leader, putOf("k", "after")));
  for (const each of made.members) expect(pairs(made.call(each, rangeOf("k")))).toEqual(["k=after"]);
}

const oneOf = (kinds: readonly Kind[]): fc.Arbitrary<PeerMessage> =>
  fc.oneof(...kinds.map((type) => arbitraries[type] as fc.Arbitrary<PeerMessage>));

test("messages of unknown members are ignored, whatever their type and term", async () => {
  await fc.assert(
    fc.property(fc.array(oneOf(unheard), { minLength: 1, maxLength: 30 }), fc.nat(2), (messages, to) => {
      const made = cluster();
      const before = stateOf(made);
      const each = made.member(to + 1);
      for (const message of messages) {
        made.receive(each, { ...message, from: memberIdOf(99n), to: each.running.raft.id });
      }
      expectUnmoved(made, before);
    }),
    { numRuns: 60 },
  );
});

test("messages addressed to another member are dropped, even from a known member", async () => {
  await fc.assert(
    fc.property(
      fc.array(oneOf(unheard.filter((type) => !/^lease/.test(type))), { minLength: 1, maxLength: 30 }),
      (messages) => {
        const made = cluster();
        const before = stateOf(made);
        for (const message of messages)
          made.receive(made.member(1), { ...message, from: memberIdOf(2n), to: memberIdOf(3n) });
        expectUnmoved(made, before);
      },
    ),
    { numRuns: 60 },
  );
});

test("messages of a past term change nothing, from any sender", async () => {
  await fc.assert(
    fc.property(fc.array(oneOf(ofTerms), { minLength: 1, maxLength: 30 }), fc.nat(2), (messages, to) => {
      const made = cluster();
      // A second election, so that there is a past term.
      const old = made.leader;
      old.isCutOff = true;
      made.pass(4_000);
      old.isCutOff = false;
      made.pass(4_000);
      const before = stateOf(made);
      const each = made.member(to + 1);
      const over: Term = termOf(1);
      expect(each.running.raft.term).toBeGreaterThan(1);
      for (const message of messages) {
        // A late proposal to the leader of a past term may continue; raft/testdata/forwarding.txt covers this.
        if (each === old && message.type === "propose") continue;
        const from = memberIdOf(BigInt(((to + 1) % 3) + 1));
        made.receive(each, { ...message, term: over, from, to: each.running.raft.id } as PeerMessage);
      }
      expectUnmoved(made, before);
    }),
    { numRuns: 60 },
  );
});

test("a leader ignores the confirmation of a read round that it never began", () => {
  const made = cluster();
  const [follower] = made.members.filter((each) => each !== made.leader);
  if (follower === undefined) throw new Error("there are three members");
  const before = stateOf(made);
  const { raft } = made.leader.running;
  const common = {
    from: follower.running.identity.memberId,
    to: made.leader.running.identity.memberId,
    term: raft.term,
    incarnation: 1,
    isRecovering: false,
  };
  const message: PeerMessage = { ...common, type: "heartbeatReply", readRound: 1_000_000, promisedMs: 0 };
  expect(made.leader.running.step({ type: "peerMessage", message, nowMs: made.nowMs })).toEqual([
    { type: "event", event: { type: "protocolViolation", from: common.from, what: expect.stringMatching(/never/) } },
  ]);
  expectUnmoved(made, before);
});

/** A follower receives a snapshot over slow links, so that the transfer takes a while. */
function clusterAmidSnapshot(preVote = true): { readonly made: TestCluster; readonly behind: TestMember } {
  const config = { snapshotEntries: 20, snapshotCatchUpEntries: 5, snapshotChunkBytes: 200, preVote };
  const made = new TestCluster({ size: 3, config });
  made.elect();
  const [behind] = made.followers;
  if (behind === undefined) throw new Error("there are three members");
  behind.isCutOff = true;
  for (let key = 0; key < 40; key++) accepted(made.call(made.leader, putOf(`k${key}`, "v".repeat(100))));
  behind.isCutOff = false;
  made.links = new NarrowLinks({ bytesPerTick: 400 });
  for (let waited = 0; behind.running.counts.snapshotFrom === undefined; waited++) {
    if (waited > 100) throw new Error("no snapshot is sent");
    made.pass(made.config.tickMs);
  }
  return { made, behind };
}

test("a member drops the part of a snapshot that a leader of a past term has sent", () => {
  const { made, behind } = clusterAmidSnapshot(false);
  const { term } = behind.running.raft;
  made.links = undefined;
  behind.isCutOff = true;
  made.pass(3_000);
  expect(behind.running.raft.term).toBeGreaterThan(term);
  expect(behind.running.counts.snapshotFrom).toBeUndefined();
});

test("a forwarded proposal that is not a command is dropped and reported, and enters no log", () => {
  const made = cluster();
  const [follower] = made.members.filter((each) => each !== made.leader);
  if (follower === undefined) throw new Error("there are three members");
  const before = stateOf(made);
  const { raft, identity } = made.leader.running;
  const from = follower.running.identity.memberId;
  const common = { from, to: identity.memberId, term: raft.term, incarnation: 2 ** 52 };
  for (const [sequence, command] of [Uint8Array.of(), Uint8Array.of(7, 7), Uint8Array.of(1, 2, 3)].entries()) {
    const said: readonly PeerMessage[] = [
      { ...common, type: "propose", sequence: 2 * sequence + 1, commands: [command] },
      { ...common, type: "proposeConfiguration", sequence: 2 * sequence + 2, command },
    ];
    for (const message of said) {
      const outputs = made.leader.running.step({ type: "peerMessage", message, nowMs: made.nowMs });
      const event = { type: "protocolViolation", from, what: "forwards what is no command" };
      expect(outputs).toEqual([{ type: "event", event }]);
    }
  }
  expectUnmoved(made, before);
});

test("an acknowledgement from a past term or a previous incarnation does not end a snapshot transfer", () => {
  for (const ofEarlierLife of [false, true]) {
    const { made, behind } = clusterAmidSnapshot();
    const { leader } = made;
    const { raft } = leader.running;
    made.receive(leader, {
      type: "appendAccepted",
      from: behind.running.raft.id,
      to: raft.id,
      term: ofEarlierLife ? raft.term : termOf(raft.term - 1),
      matchIndex: raft.lastIndex,
      incarnation: ofEarlierLife ? behind.incarnation - 1 : behind.incarnation,
      isRecovering: false,
      registrations: [],
    });
    made.pass(20_000);
    expect(made.leader).toBe(leader);
    expect(behind.running.appliedIndex).toBe(leader.running.appliedIndex);
  }
});
