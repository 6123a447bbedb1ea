/*
 * Short sequences of steps that bring a cluster into a state which single random steps seldom reach, such as a member with
 * a conflicting log or an old disk. Random steps continue from there.
 */
import { oneOf } from "../../../scenarios/random-values.ts";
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
  if (kind < 3) yield { step: "restoreDisk", member, back: choose.below(3) };
  else yield kind === 3 ? { step: "wipeDisk", member } : { step: "damageLog", member, seed: choose.seed() };
  if (choose.below(4) === 0) yield { step: "setClockBack", member };
  yield { step: "start", member };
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
  }
  for (let count = choose.below(3); count > 0; count--) {
    yield { step: "transfer", member: choose.leading(), to: choose.running() };
    yield { step: "settle" };
  }
  yield { step: "restoreDisk", member, back: 0 };
  if (choose.below(2) === 0) yield* elect(choose);
  const isAlone = choose.below(4) > 0;
  if (isAlone) yield { step: "partition", members: [member] };
  yield { step: "start", member };
  if (isAlone) yield* leadAlone(choose, member);
}

function* leadAlone(choose: Choices, member: string): Iterable<RaftStep> {
  for (let count = 0; count < 10 && choose.cluster.members[slotOfName(member)]?.isLeader === false; count++)
    yield { step: "tick", member, ticks: 2 };
  for (let count = choose.below(6); count > 0; count--) {
    yield oneOf<RaftStep>(choose.random, [
      choose.write(member),
      choose.write(member),
      { step: "change", member, changes: [{ change: oneOf(choose.random, ["addLearner", "remove"]), member: "n4" }] },
      { step: "compact", member },
    ]);
    yield { step: "sync", member, writes: 3 };
  }
  for (const { name } of choose.cluster.members.slice(0, 3))
    if (choose.below(name === member ? 2 : 4) === 0) yield* restart(choose, name);
  yield { step: "heal" };
}
