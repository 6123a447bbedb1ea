/*
 * The replicated state machine of a run: a hash of all applied entries, and the configuration of the cluster. The state is
 * small and immutable. Commands are numbers. Membership changes are relative ("add n4"), so each applies to the
 * configuration of the moment.
 */

import {
  type Configuration,
  compareIds,
  type Entry,
  type Lineage,
  type LogIndex,
  lineageEndingIn,
  type MemberId,
  noIndex,
  noTerm,
  type Term,
  withTerm,
} from "../../../../core/raft-only.ts";
import { combine32 } from "../../../machine/random.ts";
import type { RaftSetup } from "../plan/setup.ts";
import { changeKinds, type MemberChange } from "../plan/step.ts";
import { idOfSlot, isListed, slotOfName } from "./configuration.ts";

export interface MachineState {
  readonly index: LogIndex;
  readonly term: Term;
  /** Hash of all applied entries in order. */
  readonly hash: number;
  readonly configuration: Configuration;
  /** Removed members, whose ids are never used again. */
  readonly removed: readonly MemberId[];
  /** Members that are or were voters. */
  readonly voted: readonly MemberId[];
  readonly lineage: Lineage;
  /** The last entry, and the state before it. Only the rules read them. */
  readonly entry: Entry | undefined;
  readonly previous: MachineState | undefined;
}

export function initialState(setup: RaftSetup): MachineState {
  const voters: MemberId[] = [];
  const learners: MemberId[] = [];
  for (let slot = 0; slot < setup.voters + setup.learners; slot++)
    (slot < setup.voters ? voters : learners).push(idOfSlot(slot));
  return {
    index: noIndex,
    term: noTerm,
    hash: 0,
    configuration: { voters, outgoing: [], learners },
    removed: [],
    voted: voters,
    lineage: lineageEndingIn([], { index: noIndex, term: noTerm }),
    entry: undefined,
    previous: undefined,
  };
}

/** Encodes a number in 3 bytes. The padding is not zero, because the log takes a sector of zeros for a torn write. */
export function encodeNumber(number: number, sizeBytes: number): Uint8Array {
  const data = new Uint8Array(sizeBytes);
  for (let at = 0; at < sizeBytes; at++) data[at] = at < 3 ? number >>> (8 * at) : 255;
  return data;
}

export const decodeNumber = (data: Uint8Array): number =>
  (data[0] ?? 0) | ((data[1] ?? 0) << 8) | ((data[2] ?? 0) << 16);

/** One byte for each change. Several changes enter a joint configuration, and an empty list leaves it. */
export const encodeChanges = (changes: readonly MemberChange[]): Uint8Array =>
  new Uint8Array(changes.map(({ change, member }) => changeKinds.indexOf(change) * 16 + slotOfName(member)));

export const decodeChanges = (data: Uint8Array): MemberChange[] =>
  [...data].flatMap((byte) => {
    const change = changeKinds[byte >> 4];
    return change === undefined ? [] : [{ change, member: `n${(byte % 16) + 1}` }];
  });

export function applyEntry(state: MachineState, entry: Entry): MachineState {
  const { index, term, kind, data } = entry;
  let { configuration, removed, voted } = state;
  const lineage = term === state.term ? state.lineage : withTerm(state.lineage, entry);
  // 30 bits fit into a small integer of V8.
  const hash = combine32(state.hash ^ decodeNumber(data), index * 31 + term) >>> 2;
  if (kind === "configuration") {
    const { voters, outgoing, learners } = configuration;
    configuration = changedConfiguration(state, data);
    removed = [...removed, ...[...voters, ...outgoing, ...learners].filter((id) => !isListed(configuration, id))];
    voted = [...voted, ...configuration.voters.filter((id) => !voted.includes(id))];
  }
  return { index, term, hash, configuration, removed, voted, lineage, entry, previous: state };
}

/** The last state that both histories have had. */
export function sharedStateOf(one: MachineState, other: MachineState): MachineState {
  let [later, earlier] = one.index < other.index ? [other, one] : [one, other];
  while (later.previous !== undefined && (later.index > earlier.index || later.hash !== earlier.hash)) {
    if (later.index === earlier.index) earlier = earlier.previous ?? earlier;
    later = later.previous;
  }
  return later;
}

/** An impossible change has no effect. */
function changedConfiguration({ configuration, removed }: MachineState, data: Uint8Array): Configuration {
  let { voters, learners } = configuration;
  if (configuration.outgoing.length > 0) return data.length === 0 ? { voters, outgoing: [], learners } : configuration;
  for (const byte of data) {
    const id = idOfSlot(byte % 16);
    const change = changeKinds[byte >> 4];
    if (removed.includes(id) || (voters.length === 1 && voters[0] === id)) continue;
    if (!possibleChanges({ voters, outgoing: [], learners }, id).some((possible) => possible === change)) continue;
    voters = voters.filter((other) => other !== id);
    learners = learners.filter((other) => other !== id);
    if (change === "addVoter" || change === "promote") voters = [...voters, id].sort(compareIds);
    else if (change !== "remove") learners = [...learners, id].sort(compareIds);
  }
  const isJoint = data.length > 1 && voters.join() !== configuration.voters.join();
  return { voters, outgoing: isJoint ? configuration.voters : [], learners };
}

export function possibleChanges(
  { voters, learners }: Configuration,
  id: MemberId,
): readonly [MemberChange["change"], MemberChange["change"]] {
  if (voters.includes(id)) return ["remove", "demote"];
  return learners.includes(id) ? ["promote", "remove"] : ["addVoter", "addLearner"];
}
