/*
 * Recognises events in the log of a member: moments, roles and alarming lines. etcd 3.4 to 3.7 and Faultline's member
 * use the same messages.
 */

import { cutText } from "../../../core/text.ts";
import type { Violation } from "../../check/verdict.ts";
import type { Belief } from "../../history/trace.ts";
import type { LogMoment } from "../../plan/faults/moments.ts";
import { logMessageOf, shortened } from "../../run/logs/crash-log.ts";

/**
 * Alternatives are the messages of different releases. etcd 3.6 and 3.7 log the compaction of their log only at the
 * level debug, directly after the snapshot.
 */
const momentMessages: { readonly [Moment in LogMoment]: RegExp } = {
  voteRequested: /became candidate at term/,
  leaderElected: /became leader at term/,
  logCompacted: /"(compacted Raft logs|saved snapshot(?: to disk)?)"/,
  snapshotChunkSent: /"sending database snapshot"/,
  snapshotChunkReceived: /"receiving database snapshot"/,
  snapshotInstalled: /"applied snapshot"/,
  membersChanged: /"(?:added|removed|promote) member"/,
  compactionStarted: /"(compact tree index|starting scheduled compaction)"/,
  compactionFinished: /"finished scheduled compaction"/,
};

export const logMomentNames = Object.keys(momentMessages) as readonly LogMoment[];

/** Returns a function that takes the lines of one member in order, and tells which of them show the moment. */
export function momentFinder(moment: LogMoment): (line: string) => boolean {
  let previous: string | undefined;
  return (line) => {
    const match = momentMessages[moment].exec(line);
    if (match === null) return false;
    // A release that logs both alternatives has still only one such moment.
    const isEcho = previous !== undefined && match[1] !== previous;
    previous = isEcho ? undefined : match[1];
    return !isEcho;
  };
}

const roleLine = /\b([0-9a-f]+) became (follower|pre-candidate|candidate|leader) at term (\d+)(?=\D)/g;
const loggedRoles: { readonly [word: string]: Belief["role"] } = {
  follower: "follower",
  "pre-candidate": "preCandidate",
  candidate: "candidate",
  leader: "leader",
};

/** The changes of role that the Raft library has logged, in order. */
export const rolesIn = (text: string): { readonly memberId: bigint; readonly belief: Belief }[] =>
  [...text.matchAll(roleLine)].flatMap(([, id, word = "", term]) => {
    const role = loggedRoles[word];
    return role === undefined ? [] : [{ memberId: BigInt(`0x${id}`), belief: { role, term: Number(term) } }];
  });

/** Whether the line says that the member begins to serve clients. etcd 3.4 logs only the second message. */
export const showsServing = (line: string): boolean =>
  line.includes('"ready to serve client requests"') || line.includes('"serving client traffic');

/** Whether Faultline's member says that it has recognized its files as copies. */
export const showsCopy = (line: string): boolean => line.includes('"msg":"the data directory is a copy');

/** The member whose removal the line reports. */
export function removedPeerIn(line: string): { readonly memberId: bigint; readonly peerUrl: string } | undefined {
  const [, id, peerUrl] = removalLine.exec(line) ?? [];
  return peerUrl === undefined ? undefined : { memberId: BigInt(`0x${id}`), peerUrl };
}

const removalLine =
  /"msg":"removed member".*"removed-remote-peer-id":"([0-9a-f]+)".*"removed-remote-peer-urls":\["([^"]+)"/;

const rejectedFrame =
  /"msg":"(?:closed connection from a peer"(?!.*permanently removed)|failed to unmarshal Raft message)/;
/** Faultline's member recovers lost state from the others, so no client notices that its log was not durable. */
const ownLoss = '"msg":"this member lost state that';
/** A loss at either side makes a message impossible. */
const impossibleMessage = '"msg":"dropped a message from a peer that';

/**
 * Returns the violation of a line that reports an error which no client sees. `NodeLogs` finds the panics.
 *
 * @param mayHaveLost returns the members whose disks may have lost synced data so far, by a fault or a flag
 */
export function alarmIn(member: string, line: string, mayHaveLost: () => readonly string[]): Violation | undefined {
  const isUnexplained =
    (line.includes(ownLoss) && !mayHaveLost().includes(member)) ||
    (line.includes(impossibleMessage) && mayHaveLost().length === 0);
  const rule = rejectedFrame.test(line) ? "peer-frame-rejected" : isUnexplained && "state-lost";
  if (rule === false) return undefined;
  const message = cutText(logMessageOf(line), 400);
  return { rule, text: `${member} logged ${shortened(line)}`, calls: [], watches: [], member, message };
}
