/*
 * Short sequences of steps that bring a cluster into a state which single random steps seldom reach, such as a member with
 * a conflicting log or an old disk. Random steps continue from there.
 */

import { oneOf, someOf } from "../../../../scenarios/random-values.ts";
import { slotOfName } from "../member/configuration.ts";
import type { RaftStep } from "../plan/step.ts";
import type { Choices } from "./choices.ts";

export type Episode = (choose: Choices) => Iterable<RaftStep>;

/** Runs until a member other than that one leads, but not for long. */
export function* elect({ cluster }: Choices, except?: string): Iterable<RaftStep> {
  for (let round = 0; round < 4 * cluster.config.electionTicks; round++) {
    const { leader } = cluster;
    if (leader !== undefined && leader.name !== except) return;
    yield { step: "run", ticks: 1 };
  }
}

export function* restart(choose: Choices, member = choose.oftenLeading()): Iterable<RaftStep> {
  yield { step: "crash", member, seed: choose.seed() };
  yield { step: "start", member };
}

/**
 * A member begins several writes, which span segments, and loses power before any of them is durable. Half of these
 * writes are the first of their incarnation, so that only the opened log says what is durable.
 */
export function* crashAmongSegments(choose: Choices): Iterable<RaftStep> {
  yield* elect(choose);
  const member = choose.oftenLeading();
  if (choose.below(2) === 0) {
    yield* restart(choose, member);
    yield* connectAll(choose, member);
    // Stops as soon as the member takes entries again, because a further round would finish its first write.
    for (let rounds = 0; rounds < 3 && choose.cluster.leader !== undefined; rounds++) {
      if (choose.find(({ name, raft }) => name === member && raft?.leaderId !== undefined)) break;
      yield { step: "run", ticks: 1 };
    }
  }
  for (let writes = 2 + choose.below(4); writes > 0; writes--) {
    yield choose.below(6) === 0 ? { step: "compact", member } : choose.write(choose.leading());
    yield* deliverAll(choose, member);
  }
  for (let probes = 0; probes < 3; probes++) yield { step: "probeCrash", member, seed: choose.seed() };
  if (choose.below(2) === 0) yield* restart(choose, member);
}

/**
 * A leader that is cut off fills segments with entries, and its successor replaces them. The member then compacts after
 * each write, so that the beginning of its log passes each segment. A copy of its disk is read before and after each sync.
 */
export function* replaceAmongSegments(choose: Choices): Iterable<RaftStep> {
  const { cluster } = choose;
  yield* elect(choose);
  const member = choose.leading();
  yield { step: "partition", members: [member] };
  for (let writes = 1 + choose.below(4); writes > 0; writes--) yield choose.write(member);
  yield* elect(choose, member);
  if (choose.below(2) === 0) yield choose.write(cluster.leader?.name ?? member);
  yield { step: "heal" };
  yield { step: "run", ticks: 1 };
  // The log store learns what its segments contain in one way from writes, and in another from a start.
  if (choose.below(4) === 0) yield* restart(choose, member);
  for (let rounds = 2 + choose.below(4); rounds > 0; rounds--) {
    yield { step: "compact", member };
    yield { step: "sync", member, writes: 1 };
    yield { ...choose.write(choose.leading()), commands: 1 };
    yield* deliverAll(choose, member);
    yield { step: "probeCrash", member, seed: choose.seed() };
    yield { step: "settle" };
    yield { step: "probeCrash", member, seed: 0 };
  }
}

/** The member connects to the others, as a real one does when it starts. */
export function* connectAll({ cluster }: Choices, member: string): Iterable<RaftStep> {
  for (const { name, process } of cluster.members)
    if (process !== undefined && name !== member) yield { step: "connect", member, to: name };
}

export const deliverAll = ({ cluster }: Choices, member: string): RaftStep[] =>
  cluster.network.inFlight
    .filter(({ to }) => to.name === member)
    .map(({ type, from }) => ({ step: "deliver", type, from: from.name, to: member, skip: 0 }));

/** A leader handles its messages and then loses its quorum, all in one step. */
export function* deposeInOneStep(choose: Choices): Iterable<RaftStep> {
  if (!choose.cluster.config.checkQuorum) return;
  const member = choose.leading();
  const deliveries = deliverAll(choose, member);
  const ticks = 2 * choose.cluster.config.electionTicks;
  yield { step: "batch", member, inputs: deliveries.length + ticks };
  yield* deliveries;
  yield { step: "tick", member, ticks };
}

/** Members join and leave. Then a member starts from a disk that may not know it, next to new members that know nothing. */
export function* missChanges(choose: Choices): Iterable<RaftStep> {
  const { cluster } = choose;
  yield* elect(choose);
  const member = choose.running(cluster.leader?.name);
  const losesState = cluster.setup.recovery && choose.below(3) > 0;
  if (losesState) {
    yield { step: "copyDisk", member };
    yield choose.write(choose.leading());
    yield { step: "run", ticks: 2 + choose.below(3) };
  }
  if (choose.below(2) === 0) yield { step: "partition", members: [choose.running(cluster.leader?.name)] };
  const spare = choose.find(({ incarnations }) => incarnations.length === 0)?.name;
  if (spare !== undefined)
    yield { step: "change", member: choose.leading(), changes: [{ change: "addVoter", member: spare }] };
  if (choose.below(2) === 0) yield choose.change(choose.leading());
  yield { step: "settle" };
  yield losesState ? choose.restore(member) : { step: "crash", member, seed: 0 };
  yield { step: "heal" };
  yield* startAll(choose);
  if (cluster.setup.recovery) yield* connectAll(choose, member);
}

/** A member is cut off while the others continue. If it leads, it gets entries that will be replaced. */
export function* fallBehind(choose: Choices, member = choose.oftenLeading()): Iterable<RaftStep> {
  yield { step: "partition", members: choose.below(4) === 0 ? [member, choose.running(member)] : [member] };
  yield choose.write(member);
  yield* elect(choose, member);
  yield* advance(choose);
  yield { step: "heal" };
}

/** The leader commits writes, and may change the members and compact its log. */
function* advance(choose: Choices): Iterable<RaftStep> {
  const { cluster } = choose;
  const member = cluster.leader?.name;
  if (member === undefined) return;
  yield choose.write(member);
  if (cluster.setup.spares > 0 && choose.below(2) === 0) yield choose.change(member);
  yield { step: "settle" };
  yield* startAll(choose);
  yield { step: "run", ticks: 1 };
  if (choose.below(2) === 0) yield { step: "compact", member };
}

function* startAll({ cluster }: Choices): Iterable<RaftStep> {
  for (const member of cluster.members) if (cluster.canStart(member)) yield { step: "start", member: member.name };
}

/** A member starts from an older, empty or damaged disk. */
export function* loseState(choose: Choices, member = choose.oftenLeading()): Iterable<RaftStep> {
  const kind = choose.below(choose.cluster.setup.logFormat ? 6 : 4);
  if (kind < 2) {
    yield { step: "copyDisk", member };
    if (choose.below(3) === 0) yield* restart(choose, member);
    yield* elect(choose);
    yield* advance(choose);
  }
  if (kind < 3) yield choose.restore(member, choose.below(3));
  else yield kind === 3 ? { step: "wipeDisk", member } : { step: "damageLog", member, seed: choose.seed() };
  if (choose.below(4) === 0) yield { step: "setClockBack", member };
  yield { step: "start", member };
}

/**
 * Some members are away while the others commit entries. Those restart, so they no longer know what each of them has
 * acknowledged, and the whole disk of one is rolled back. They return in any order, some only after an election.
 */
export function* rollBackUnseen(choose: Choices): Iterable<RaftStep> {
  const { cluster, random } = choose;
  yield* elect(choose);
  const voters = cluster.members.slice(0, cluster.setup.voters).map(({ name }) => name);
  const away = someOf(random, voters, (voters.length - 1) >> 1);
  const present = voters.filter((name) => !away.includes(name));
  const restored = someOf(random, present, oneOf(random, [1, 1, 2]));
  yield { step: "run", ticks: 1 };
  for (const member of restored) yield { step: "copyDisk", member };
  if (choose.below(3) === 0) yield { step: "partition", members: away };
  else for (const member of away) yield { step: "crash", member, seed: 0 };
  yield* elect(choose, away[0]);
  yield* advance(choose);
  for (const member of present) yield { step: "crash", member, seed: choose.seed() };
  for (const member of restored) yield { step: "restoreDisk", member, back: 0 };
  yield { step: "heal" };
  const late = choose.below(2) === 0 ? present.filter((name) => !restored.includes(name)) : [];
  for (const member of voters) if (!late.includes(member)) yield { step: "start", member };
  yield* elect(choose);
  for (let count = choose.below(3); count > 0; count--) yield* advanceWithout(choose, late);
  for (const member of late) yield { step: "start", member };
}

const advanceWithout = (choose: Choices, absent: readonly string[]): Iterable<RaftStep> =>
  Iterator.from(advance(choose)).filter((step) => step.step !== "start" || !absent.includes(step.member));

/** A leader loses its disk when only one other member, if possible a learner, has its last entries. */
export function* loseStateAheadOfQuorum(choose: Choices): Iterable<RaftStep> {
  yield* elect(choose);
  const member = choose.leading();
  const { learners } = choose.cluster.history.state.configuration;
  const holder = choose.find(({ id }) => learners.includes(id))?.name ?? choose.running(member);
  yield { step: "partition", members: [member, holder] };
  yield choose.write(member);
  yield { step: "settle" };
  yield { step: "wipeDisk", member };
  yield { step: "start", member };
  // The holder answers first: it reveals the loss, and then registers the member.
  for (let count = 0; count < 2; count++) {
    yield* connectAll(choose, member);
    yield { step: "settle" };
  }
  yield { step: "heal" };
}

/** A member loses its disk while a candidate that has its vote waits for further votes. */
export function* loseStateDuringCampaign(choose: Choices): Iterable<RaftStep> {
  const { cluster } = choose;
  yield* elect(choose);
  yield { step: "settle" };
  const candidate = choose.running(cluster.leader?.name);
  const voter = choose.find(({ name, isLeader, process }) => name !== candidate && !isLeader && process !== undefined);
  if (voter === undefined) return;
  const pair = [candidate, voter.name];
  // A transfer begins a campaign at once, and no voter ignores it for the sake of its leader.
  yield { step: "transfer", member: choose.leading(), to: candidate };
  yield* exchangeWithin(choose, pair);
  yield { step: "wipeDisk", member: voter.name };
  yield { step: "start", member: voter.name };
  yield* exchangeWithin(choose, pair);
  // The other votes arrive one by one, so that each may be the one that decides.
  for (const { name } of cluster.members) if (!pair.includes(name)) yield* exchangeWithin(choose, [name, candidate]);
}

/** Only these members write and receive, twice each. Messages to the others stay in flight. */
function* exchangeWithin(choose: Choices, members: readonly string[]): Iterable<RaftStep> {
  for (const member of [...members, ...members]) {
    yield* deliverAll(choose, member);
    yield { step: "sync", member, writes: 3 };
  }
}

/** n1 grows its cluster to three voters. Then it gets back its first disk, and may lead alone next to the others. */
export function* restoreSoleVoter(choose: Choices): Iterable<RaftStep> {
  const { cluster } = choose;
  const member = "n1";
  yield* elect(choose);
  yield { step: "copyDisk", member };
  if (choose.below(2) === 0) yield* restart(choose, member);
  yield* elect(choose);
  for (const { name, slot } of cluster.members.slice(1, 3)) {
    yield {
      step: "change",
      member,
      changes: [{ change: slot <= cluster.setup.learners ? "promote" : "addVoter", member: name }],
    };
    yield { step: "settle" };
    yield* startAll(choose);
    yield { step: "run", ticks: 1 };
    if (choose.below(8) === 0) {
      yield* restart(choose, member);
      yield* connectAll(choose, member);
      yield* elect(choose);
    }
  }
  for (let count = oneOf(choose.random, [0, 0, 1, 2]); count > 0; count--) {
    yield { step: "transfer", member: choose.leading(), to: choose.running() };
    yield { step: "settle" };
  }
  yield choose.restore(member);
  if (choose.below(2) === 0) yield* elect(choose);
  const isAlone = choose.below(4) > 0;
  if (isAlone) yield { step: "partition", members: [member] };
  yield { step: "start", member };
  if (isAlone) yield* leadAlone(choose, member);
}

function* leadAlone(choose: Choices, member: string): Iterable<RaftStep> {
  for (let count = 0; count < 10 && choose.cluster.members[slotOfName(member)]?.isLeader === false; count++)
    yield { step: "tick", member, ticks: 2 };
  for (let count = oneOf(choose.random, [0, 1, 1, 2, 4, 6]); count > 0; count--) {
    yield oneOf<RaftStep>(choose.random, [
      choose.write(member),
      choose.write(member),
      { step: "change", member, changes: [{ change: oneOf(choose.random, ["addLearner", "remove"]), member: "n4" }] },
      { step: "compact", member },
    ]);
    yield { step: "sync", member, writes: 3 };
  }
  const { members } = choose.cluster;
  // Members that restart no longer know what n1 has acknowledged.
  for (const { name } of members.slice(0, oneOf(choose.random, [0, 0, 1, 1, 1, 2, 3]))) yield* restart(choose, name);
  yield { step: "heal" };
  yield { step: "read", member: choose.running(member) };
  if (choose.below(2) === 0) yield* connectAll(choose, member);
}
