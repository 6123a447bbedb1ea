/*
 * Faults that directly follow a critical moment of a member, while its messages and writes are still in progress.
 */
import { oneOf } from "../../../scenarios/random-values.ts";
import type { RaftStep } from "../plan/step.ts";
import type { Moment } from "../rules/history.ts";
import type { Choices } from "./choices.ts";
import { restart } from "./episodes.ts";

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
const change: Reaction = (choose, member) => (choose.cluster.setup.spares > 0 ? [choose.change(member)] : []);
const restore: Reaction = (_choose, member) => [
  { step: "restoreDisk", member, back: 0 },
  { step: "start", member },
];

const reactions: { readonly [Kind in Moment["kind"]]: readonly [Reaction, ...Reaction[]] } = {
  campaign: [rival, snapshot, crashSoon, batch],
  voted: [restart, rival],
  elected: [isolate, read, change, rival, crashSoon],
  appended: [isolate, restart, rival, crashSoon],
  replaced: [restart, crashSoon, rival, snapshot],
  reconfigured: [isolate, restart, change, read],
  snapshot: [restart, crashSoon, rival, compact, snapshot],
  registered: [restore, restart, rival],
};

export const reactTo = (choose: Choices, { kind, member }: Moment): Iterable<RaftStep> =>
  oneOf(choose.random, reactions[kind])(choose, member.name);
