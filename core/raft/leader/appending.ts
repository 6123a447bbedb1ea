/*
 * Appends commands and membership changes to the leader's log, or holds them while another member may lead.
 * Source: Raft thesis §3.5, §4.1.
 */

import { reached } from "../../coverage/reached.ts";
import { indexOf } from "../../ids.ts";
import type { Leadership } from "../leadership.ts";
import { entryBytes } from "../log.ts";
import type { EntryKind, ForwardedProposal } from "../message.ts";
import type { RaftState } from "../state.ts";

/**
 * Appends all commands, or drops them all: while proposals are held (see {@link Leadership.holdsProposals}), and when too
 * many bytes are uncommitted.
 */
export function proposeAsLeader(
  state: RaftState,
  leadership: Leadership,
  commands: readonly Uint8Array[],
): "appended" | "dropped" {
  if (leadership.holdsProposals) return "dropped";
  if (leadership.uncommittedBytes > 0) {
    let bytes = leadership.uncommittedBytes;
    for (const command of commands) bytes += command.length;
    reached("proposal/uncommitted-limit-reached", bytes > state.config.uncommittedBytesMax);
    if (bytes > state.config.uncommittedBytesMax) return "dropped";
  }
  for (const command of commands) appendOwn(state, leadership, "command", command);
  return "appended";
}

/** Appends the proposals of other members that were held, once this member certainly continues to lead. */
export function proposeDeferred(state: RaftState, leadership: Leadership): void {
  if (leadership.holdsProposals) return;
  for (const commands of state.forwarding.takeDeferred()) proposeForOthers(state, leadership, commands);
}

/**
 * Handles a proposal that was forwarded to a previous leadership of this member and arrives late. This member did not take
 * it, and no other member has it, so it may be forwarded to the present leader, once. Without this, its client would wait
 * for a whole request timeout, and every planned restart of a leader would cause some such waits.
 */
export function handleLateProposal(state: RaftState, message: ForwardedProposal): void {
  const { forwarding, leadership, leaderId } = state;
  const { previousLeadership } = forwarding;
  if (previousLeadership?.term !== message.term || !previousLeadership.taken.take(message)) return;
  reached("proposal/arrived-after-leadership");
  if (leadership !== undefined && !leadership.holdsProposals) proposeForOthers(state, leadership, message.commands);
  else if (leadership === undefined && leaderId !== undefined) forwarding.forward(leaderId, message.commands);
  else if (!forwarding.defer(message.commands)) forwarding.dropped.push(...message.commands);
}

export function proposeForOthers(state: RaftState, leadership: Leadership, commands: readonly Uint8Array[]): void {
  if (proposeAsLeader(state, leadership, commands) === "dropped") state.forwarding.dropped.push(...commands);
}

/**
 * Proposes a membership change. The leader appends a change only after it has applied the previous one, so that the
 * majorities of any two configurations in use overlap. Until then the change waits; it is lost if leadership ends.
 * Source: Raft thesis §4.1.
 */
export function proposeConfigurationAsLeader(
  state: RaftState,
  leadership: Leadership,
  command: Uint8Array,
): "appended" | "waiting" | "dropped" {
  if (leadership.configurationsWaiting.length >= Math.min(configurationsWaitingMax, state.config.thresholdMax))
    return "dropped";
  leadership.configurationsWaiting.push(command);
  maybeAppendConfiguration(state, leadership);
  reached("membership/change-waited", leadership.configurationsWaiting.length > 0);
  return leadership.configurationsWaiting.length === 0 ? "appended" : "waiting";
}

/** Whether a change waits, or a joint configuration must be left. */
export const hasConfigurationDue = (state: RaftState, leadership: Leadership): boolean =>
  leadership.configurationsWaiting.length > 0 || state.cluster.configuration.outgoing.length > 0;

/** Leaves the joint configuration, or appends the oldest waiting change, once the previous change is applied. */
export function maybeAppendConfiguration(state: RaftState, leadership: Leadership): void {
  if (leadership.holdsProposals || state.log.appliedIndex < leadership.configurationIndex) return;
  const { leaveJoint } = state;
  const { configuration } = state.cluster;
  // The joint configuration must be applied before it is left: until then its majorities do not decide.
  const command =
    configuration.outgoing.length > 0 && leaveJoint !== undefined
      ? leaveJoint(configuration)
      : leadership.configurationsWaiting.shift();
  if (command === undefined) return;
  appendOwn(state, leadership, "configuration", command);
  leadership.configurationIndex = state.log.lastIndex;
  leadership.unappliedChange ??= state.log.lastIndex;
}

/** Limits waiting changes. Operators make them by hand, so more than this at once is a mistake. */
const configurationsWaitingMax = 64;

export function appendOwn(state: RaftState, leadership: Leadership, kind: EntryKind, data: Uint8Array): void {
  const entry = { index: indexOf(state.log.lastIndex + 1), term: state.term, kind, data };
  state.log.append(entry);
  leadership.uncommittedBytes += entryBytes(entry);
  leadership.appendsDue = true;
}
