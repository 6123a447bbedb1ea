/*
 * The steps of a plan. A step names members and types of messages, not positions in a queue, so it mostly keeps its
 * meaning when other steps are removed. ../README.md describes each step.
 */

import type { RaftMessage } from "../../../../core/raft-only.ts";
import {
  byTag,
  listOf,
  objectOf,
  oneOfTexts,
  type Shape,
  type ValuesOf,
  wholeNumber,
} from "../../../../scenarios/shape.ts";
import { memberNames } from "./setup.ts";

export const changeKinds = ["addLearner", "addVoter", "remove", "promote", "demote"] as const;
export interface MemberChange {
  readonly change: (typeof changeKinds)[number];
  readonly member: string;
}

export interface MessageStep {
  readonly step: "deliver" | "drop" | "duplicate" | "redeliver";
  readonly type: RaftMessage["type"];
  readonly from: string;
  readonly to: string;
  /** Number of older messages of this type on this link to pass over. If there are too few, the newest is meant. */
  readonly skip: number;
}

type Name = keyof typeof stepFields;
type StepOf<Names extends Name> = {
  [Each in Names]: ValuesOf<{ step: Shape<Each> } & (typeof stepFields)[Each]>;
}[Names];
export type RaftStep = MessageStep | StepOf<Exclude<Name, MessageStep["step"]>>;
export type MemberStep = Extract<RaftStep, { readonly member: string }>;

const messageTypes: { readonly [Type in RaftMessage["type"]]: true } = {
  preVote: true,
  preVoteReply: true,
  vote: true,
  voteReply: true,
  append: true,
  appendAccepted: true,
  appendRejected: true,
  heartbeat: true,
  heartbeatReply: true,
  readIndex: true,
  readIndexReply: true,
  propose: true,
  proposeConfiguration: true,
  timeoutNow: true,
  snapshotChunk: true,
  snapshotChunkReply: true,
  hello: true,
  helloReply: true,
  register: true,
  registerReply: true,
};

const member = oneOfTexts(memberNames);
const count = wholeNumber({ min: 1, max: 100 });
const position = wholeNumber({ min: 0, max: 1_000_000 });
const message = { type: oneOfTexts(Object.keys(messageTypes)), from: member, to: member, skip: position };

const stepFields = {
  deliver: message,
  drop: message,
  duplicate: message,
  redeliver: message,
  start: { member },
  read: { member },
  compact: { member },
  copyDisk: { member },
  wipeDisk: { member },
  setClockBack: { member },
  tick: { member, ticks: count },
  pause: { member, ticks: count },
  sync: { member, writes: count },
  batch: { member, inputs: count },
  write: { member, commands: count, sizeBytes: wholeNumber({ min: 4, max: 10_000 }) },
  change: { member, changes: listOf(objectOf({ change: oneOfTexts(changeKinds), member })) },
  transfer: { member, to: member },
  connect: { member, to: member },
  cut: { member, to: member },
  sendSnapshot: { member, to: member },
  sendEntries: { member, to: member, back: position, entries: position },
  crash: { member, seed: position },
  damageLog: { member, seed: position },
  probeCrash: { member, seed: position },
  probeDamage: { member, seed: position },
  crashAfter: { member, outputs: position, seed: position },
  restoreDisk: { member, back: position },
  restoreFiles: { member, back: position },
  partition: { members: listOf(member) },
  run: { ticks: count },
  heal: {},
  settle: {},
};

export const stepShape: Shape = byTag(
  "step",
  Object.fromEntries(
    Object.entries(stepFields).map(([step, fields]) => [step, objectOf({ step: oneOfTexts([step]), ...fields })]),
  ),
);
