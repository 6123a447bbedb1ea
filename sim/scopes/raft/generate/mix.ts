/*
 * The frequency of each action in a run. Each mix switches half of the faults off, because a cluster that suffers all of
 * them at once makes little progress. Source: Groce et al., Swarm Testing (ISSTA 2012).
 */

import { oneOf } from "../../../../scenarios/random-values.ts";
import type { Member } from "../member/member.ts";
import type { RaftStep } from "../plan/step.ts";
import type { Choices } from "./choices.ts";

/** Returns one step, or undefined if it is impossible now. */
type Action = (choose: Choices) => RaftStep | undefined;

export interface Weighted<Item> {
  readonly weight: number;
  readonly item: Item;
}

export function generateActions({ random, cluster: { setup } }: Choices): Weighted<Action>[] {
  const always = (item: Action, ...weights: [number, ...number[]]) => ({ weight: oneOf(random, weights), item });
  const maybe = (item: Action, ...weights: [number, ...number[]]) => ({
    weight: random.below(2) * oneOf(random, weights),
    item,
  });
  return [
    always((choose) => choose.message("deliver"), 100, 200),
    always(sync, 15, 60),
    setup.clocks ? always(tick, 30, 60) : always(tick, 6, 15, 30),
    always((choose) => choose.write(choose.oftenLeading()), 3, 8),
    always(start, 5),
    always(() => ({ step: "heal" }), 1, 2),
    always(read, setup.config.leaseReads ? 15 : 0),
    maybe(read, 3, 10),
    maybe(timeout, 1, 3),
    maybe(() => ({ step: "run", ticks: 1 }), 1, 2),
    maybe((choose) => choose.message("drop"), 3, 10, 30),
    maybe((choose) => choose.message("duplicate"), 3, 10),
    maybe((choose) => choose.message("redeliver"), 2, 6),
    maybe((choose) => ({ step: "batch", member: choose.oftenLeading(), inputs: 2 + choose.below(6) }), 3, 12),
    maybe(compact, 2, 10),
    maybe(sendEntries, 1, 4),
    maybe((choose) => toOther(choose, "sendSnapshot", choose.leading()), 1, 3),
    maybe((choose) => toOther(choose, "transfer", choose.leading()), 1, 3),
    maybe((choose) => ({ step: "pause", member: choose.leading(), ticks: 1 + choose.below(10) }), 0, 1),
    maybe(crash, 1, 3),
    maybe(cut, 1, 2),
    ...(setup.spares > 0 ? [always((choose) => choose.change(choose.oftenLeading()), 1, 4)] : []),
    ...(setup.recovery
      ? [maybe(connect, 2, 8), always((choose) => ({ step: "copyDisk", member: choose.running() }), 1)]
      : []),
    ...(setup.logFormat ? [always(probe, 3, 8), maybe(compact, 6)] : []),
  ].filter(({ weight }) => weight > 0);
}

/** @param position below the sum of the weights */
export function itemAt<Item>(items: readonly Weighted<Item>[], position: number): Item | undefined {
  let rest = position;
  for (let at = 0; at < items.length; at++) {
    const { weight, item } = items[at] as Weighted<Item>;
    rest -= weight;
    if (rest < 0) return item;
  }
  return undefined;
}

const isWriting = ({ disk }: Member): boolean => disk.unfinished.length > 0;

const sync: Action = (choose) => {
  const member = choose.find(isWriting);
  return member && { step: "sync", member: member.name, writes: 1 + choose.below(2) };
};

const tick: Action = (choose) => {
  const { setup, clocks } = choose.cluster;
  return { step: "tick", member: setup.clocks ? clocks.next.name : choose.oftenLeading(), ticks: 1 };
};

const timeout: Action = (choose) => ({
  step: "tick",
  member: choose.running(),
  ticks: choose.cluster.config.electionTicks,
});

const compact: Action = (choose) => ({ step: "compact", member: choose.oftenLeading() });

const read: Action = (choose) => ({ step: "read", member: choose.oftenLeading() });

const start: Action = (choose) => {
  const member = choose.find((one) => choose.cluster.canStart(one));
  return member && { step: "start", member: member.name };
};

const crash: Action = (choose) => {
  const member = choose.oftenLeading();
  const seed = choose.seed();
  return choose.below(2) === 0
    ? { step: "crash", member, seed }
    : { step: "crashAfter", member, outputs: choose.below(5), seed };
};

const cut: Action = (choose) => {
  const member = choose.oftenLeading();
  const kind = choose.below(3);
  return kind === 0
    ? toOther(choose, "cut", member)
    : { step: "partition", members: kind === 1 ? [member] : [member, choose.running(member)] };
};

const connect: Action = (choose) => {
  const member = choose.find(
    ({ raft }) => raft !== undefined && (raft.recoveryStatus !== "normal" || raft.configuration.voters.length === 1),
  );
  return member && toOther(choose, "connect", member.name);
};

const sendEntries: Action = (choose) => {
  const member = choose.leading();
  return { step: "sendEntries", member, to: choose.running(member), back: choose.below(12), entries: choose.below(4) };
};

const probe: Action = (choose) => {
  const writing = choose.find(isWriting);
  const seed = choose.seed();
  return writing === undefined
    ? { step: "probeDamage", member: choose.running(), seed }
    : { step: "probeCrash", member: writing.name, seed };
};

const toOther = (choose: Choices, step: "cut" | "connect" | "transfer" | "sendSnapshot", member: string): RaftStep => ({
  step,
  member,
  to: choose.running(member),
});
