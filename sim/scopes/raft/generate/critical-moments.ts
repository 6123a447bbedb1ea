/*
 * Faults that directly follow a critical moment of a member, while its messages and writes are still in progress.
 */

import { oneOf } from "../../../../scenarios/random-values.ts";
import type { RaftStep } from "../plan/step.ts";
import type { Moment } from "../rules/history.ts";
import type { Choices } from "./choices.ts";
import { connectAll, deliverAll, deposeInOneStep, restart } from "./episodes.ts";

type Reaction = (choose: Choices, member: string) => Iterable<RaftStep>;

const isolate: Reaction = (_choose, member) => [{ step: "partition", members: [member] }];
const crashSoon: Reaction = (choose, member) => [
  { step: "crashAfter", member, outputs: choose.below(3), seed: choose.seed() },
];
const read: Reaction = (_choose, member) => [{ step: "read", member }];
const batch: Reaction = (choose) => [{ step: "batch", member: choose.leading(), inputs: 8 }];
const compact: Reaction = (choose) => [{ step: "compact", member: choose.leading() }];
const snapshot: Reaction = (choose, to) => [{ step: "sendSnapshot", member: choose.leading(), to }];
const rival: Reaction = (choose, member) => [
  { step: "tick", member: choose.running(member), ticks: 2 * choose.cluster.config.electionTicks },
];
const timeOut: Reaction = (choose, member) => [
  { step: "tick", member, ticks: 2 * choose.cluster.config.electionTicks },
];
const change: Reaction = (choose, member) => (choose.cluster.setup.spares > 0 ? [choose.change(member)] : []);
const restore: Reaction = (choose, member) => [choose.restore(member), { step: "start", member }];

/** The next incarnation makes the same requests, while those of the previous one are still on their way. */
function* repeatRequests(choose: Choices, member: string): Iterable<RaftStep> {
  const leader = choose.leading();
  yield* restart(choose, member);
  yield { step: "tick", member: leader, ticks: 1 };
  yield* deliverAll(choose, member);
  yield { step: "read", member };
  yield choose.write(member);
  if (choose.below(2) === 0) yield { step: "drop", type: "readIndex", from: member, to: leader, skip: 1 };
}

/** Reads copies of the disk during and after its current writes, and in some cases after compactions. */
function* probeDisk(choose: Choices, member: string): Iterable<RaftStep> {
  for (let count = 0; count < 3; count++) yield { step: "probeCrash", member, seed: choose.seed() };
  yield choose.write(choose.leading());
  yield { step: "run", ticks: 1 };
  for (let count = 0; count < 4; count++) yield { step: "probeDamage", member, seed: choose.seed() };
  if (choose.below(2) === 0) return;
  // Segments are removed only once a later write has made the compaction durable.
  for (let count = 0; count < 2; count++) {
    yield { step: "compact", member };
    yield choose.write(choose.leading());
    yield { step: "settle" };
    yield { step: "probeCrash", member, seed: choose.seed() };
  }
}

const reactions: { readonly [Kind in Moment["kind"]]: readonly [Reaction, ...Reaction[]] } = {
  campaign: [rival, snapshot, crashSoon, batch],
  voted: [restart, rival],
  elected: [isolate, read, change, rival, crashSoon],
  appended: [isolate, restart, rival, crashSoon],
  replaced: [restart, crashSoon, rival, snapshot],
  reconfigured: [isolate, restart, change, read, restore],
  snapshot: [restart, crashSoon, rival, compact, snapshot, timeOut, deposeInOneStep],
  recovering: [connectAll, connectAll, rival, restart],
  forwarded: [repeatRequests],
  registered: [restore, restart, rival],
};

/** @param percent probability of a fault */
export function reactTo(choose: Choices, { kind, member }: Moment, percent: number): Iterable<RaftStep> {
  if (kind === "replaced" && choose.cluster.setup.logFormat) return probeDisk(choose, member.name);
  const isRare = kind === "recovering" || kind === "replaced";
  return choose.below(100) < (isRare ? 50 : percent) ? oneOf(choose.random, reactions[kind])(choose, member.name) : [];
}
