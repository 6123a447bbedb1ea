/*
 * The one list of the fields of peer messages. Their bytes (codec.ts), their printed form (describe.ts) and the digest of
 * a simulated run all visit the fields here, so none of them can miss one. The order is that of the encoding: a change
 * of it needs a new `peerCodecVersion`.
 */
import { unreachable } from "../assert.ts";
import type { LogIndex, Term } from "../ids.ts";
import type { CompactionHash } from "../mvcc/hash.ts";
import type {
  AppliedConfiguration,
  Committed,
  Configuration,
  Entry,
  KnownMatch,
  Lineage,
  Registration,
} from "../raft/message.ts";
import type { PeerMessage } from "./message.ts";

/**
 * Flags of `register` and `registerReply`, encoded as high bits of the round. Earlier releases do not know them, and
 * return the whole number in their replies, so they can still register a member in doubt.
 */
export const roundFlags = { recovering: 2 ** 32, "in-doubt": 2 ** 33 } as const;
export type RoundFlag = keyof typeof roundFlags;

/** Receives each field of a message. The name is for printing only. */
export interface FieldVisitor {
  /** 0 ≤ value < 2^53. */
  count(name: string, value: number): void;
  signed(name: string, value: number): void;
  maybeSigned(name: string, value: number | undefined): void;
  /** `otherwise` is the printed name of false; without it, false is not printed. */
  flag(name: string, value: boolean, otherwise?: string): void;
  id(name: string, value: bigint): void;
  text(name: string, value: string): void;
  position(name: string, index: LogIndex, term: Term): void;
  entries(entries: readonly Entry[]): void;
  configuration(name: string, configuration: Configuration): void;
  registrations(registrations: readonly Registration[]): void;
  round(round: number, flag: RoundFlag | undefined): void;
  knownMatch(match: KnownMatch | undefined): void;
  /** Keys or commands. */
  byteStrings(name: string, values: readonly Uint8Array[]): void;
  byteString(name: string, value: Uint8Array): void;
  /** Bytes without a readable form. */
  chunk(bytes: Uint8Array): void;
  compactions(compactions: readonly CompactionHash[]): void;
  /** Undefined is encoded as an empty list. */
  lineage(lineage: Lineage | undefined): void;
}

/** Visits every field except `type`, `from` and `to`. */
export function visitFields(visitor: FieldVisitor, message: PeerMessage): void {
  visitFieldsOfVersion9(visitor, message);
  switch (message.type) {
    case "preVote":
    case "vote":
    case "append":
    case "heartbeat":
    case "readIndexReply":
    case "snapshotChunk":
      visitor.lineage(message.lineage);
      return;
    case "helloReply": {
      const { log } = message;
      visitor.lineage(log?.lineage);
      if (log === undefined) return;
      visitor.position("last", log.lastIndex, log.lastTerm);
      visitor.count("commit", log.commitIndex);
      visitor.flag("can-lead", log.canLead);
      return;
    }
    default:
      // All other messages have no further fields.
      return;
  }
}

/** Visits the fields that release 0.6.0 knows. The later ones follow them. */
export function visitFieldsOfVersion9(visitor: FieldVisitor, message: PeerMessage): void {
  switch (message.type) {
    case "preVote":
      visitor.count("term", message.term);
      visitor.position("last", message.lastIndex, message.lastTerm);
      return;
    case "vote":
      visitor.count("term", message.term);
      visitor.position("last", message.lastIndex, message.lastTerm);
      visitor.flag("transfer", message.transfer);
      return;
    case "preVoteReply":
      visitor.count("term", message.term);
      visitor.flag("granted", message.granted, "refused");
      visitCommitted(visitor, message.committed);
      return;
    case "voteReply":
      visitor.count("term", message.term);
      visitor.flag("granted", message.granted, "refused");
      visitCommitted(visitor, message.committed);
      visitor.count("incarnation", message.incarnation);
      visitor.registrations(message.registrations);
      return;
    case "append":
      visitor.count("term", message.term);
      visitor.position("prev", message.prevIndex, message.prevTerm);
      visitor.count("commit", message.commitIndex);
      visitor.count("to-incarnation", message.toIncarnation);
      visitor.entries(message.entries);
      return;
    case "appendAccepted":
      visitor.count("term", message.term);
      visitor.count("match", message.matchIndex);
      visitor.count("incarnation", message.incarnation);
      visitor.flag("recovering", message.isRecovering);
      visitor.registrations(message.registrations);
      return;
    case "appendRejected":
      visitor.count("term", message.term);
      visitor.count("rejected", message.rejectedIndex);
      visitor.position("hint", message.hintIndex, message.hintTerm);
      visitor.count("incarnation", message.incarnation);
      return;
    case "heartbeat":
      visitor.count("term", message.term);
      visitor.count("commit", message.commitIndex);
      visitor.count("to-incarnation", message.toIncarnation);
      visitor.count("round", message.readRound);
      visitor.knownMatch(message.knownMatch);
      return;
    case "heartbeatReply":
      visitor.count("term", message.term);
      visitor.count("round", message.readRound);
      visitor.count("incarnation", message.incarnation);
      visitor.flag("recovering", message.isRecovering);
      visitor.count("promised-ms", message.promisedMs);
      return;
    case "readIndex":
      visitor.count("term", message.term);
      visitor.count("context", message.readContext);
      visitor.count("incarnation", message.incarnation);
      return;
    case "readIndexReply":
      visitor.count("term", message.term);
      visitor.count("context", message.readContext);
      visitor.count("incarnation", message.incarnation);
      visitor.count("index", message.readIndex);
      return;
    case "propose":
      visitor.count("term", message.term);
      visitor.count("incarnation", message.incarnation);
      visitor.count("sequence", message.sequence);
      visitor.byteStrings("commands", message.commands);
      return;
    case "proposeConfiguration":
      visitor.count("term", message.term);
      visitor.count("incarnation", message.incarnation);
      visitor.count("sequence", message.sequence);
      visitor.byteString("command", message.command);
      return;
    case "timeoutNow":
      visitor.count("term", message.term);
      visitCommitted(visitor, message.committed);
      return;
    case "snapshotChunk":
      visitor.count("term", message.term);
      visitor.count("transfer", message.transferId);
      visitor.position("snapshot", message.snapshotIndex, message.snapshotTerm);
      visitor.configuration("configuration", message.configuration);
      visitor.count("chunk", message.chunk);
      visitor.flag("last", message.last);
      visitor.chunk(message.bytes);
      return;
    case "snapshotChunkReply":
      visitor.count("term", message.term);
      visitor.count("transfer", message.transferId);
      visitor.count("next", message.nextChunk);
      return;
    case "hello":
      visitor.count("term", message.term);
      visitor.count("incarnation", message.incarnation);
      return;
    case "helloReply":
      visitor.count("term", message.term);
      visitor.count("incarnation", message.incarnation);
      visitor.count("seen-term", message.seenTerm);
      visitor.position("match", message.matchIndex, message.matchTerm);
      visitor.flag("has-served", message.hasServed);
      visitor.flag("leads", message.leads);
      visitApplied(visitor, message.applied);
      visitor.registrations(message.registrations);
      return;
    case "register":
      visitor.count("term", message.term);
      visitor.count("incarnation", message.incarnation);
      visitor.round(message.round, message.isInDoubt ? "in-doubt" : undefined);
      return;
    case "registerReply":
      visitor.count("term", message.term);
      visitor.count("incarnation", message.incarnation);
      visitor.round(message.round, message.isRecovering ? "recovering" : undefined);
      visitor.position("last", message.lastIndex, message.lastTerm);
      visitApplied(visitor, message.applied);
      visitor.registrations(message.registrations);
      return;
    case "memberRemoved":
      return;
    case "proposalRefused":
      visitor.count("incarnation", message.incarnation);
      visitor.count("proposal", message.proposal);
      visitor.text("refusal", message.refusal);
      return;
    case "leaseRenew":
      visitCall(visitor, message);
      visitor.id("lease", message.leaseId);
      return;
    case "leaseRenewReply":
      visitCall(visitor, message);
      visitor.maybeSigned("ttl", message.ttlSeconds);
      return;
    case "leaseQuery":
      visitCall(visitor, message);
      visitor.id("lease", message.leaseId);
      visitor.flag("keys", message.keys);
      return;
    case "leaseQueryReply":
      visitCall(visitor, message);
      visitor.maybeSigned("ttl", message.ttlSeconds);
      visitor.signed("granted-ttl", message.grantedTtlSeconds);
      visitor.byteStrings("keys", message.keys);
      return;
    case "hashQuery":
      visitCall(visitor, message);
      visitor.count("index", message.index);
      visitor.count("revision", message.revision);
      return;
    case "hashReply":
      visitCall(visitor, message);
      visitor.count("applied", message.appliedIndex);
      visitor.count("revision", message.currentRevision);
      visitor.signed("compact-revision", message.compactRevision);
      visitor.maybeSigned("hash", message.hash);
      visitor.compactions(message.compactions);
      return;
    default:
      unreachable(message);
  }
}

const visitCommitted = (visitor: FieldVisitor, { index, term }: Committed): void =>
  visitor.position("committed", index, term);

function visitApplied(visitor: FieldVisitor, { index, configuration }: AppliedConfiguration): void {
  visitor.count("applied", index);
  visitor.configuration("configuration", configuration);
}

function visitCall(
  visitor: FieldVisitor,
  { callId, incarnation }: { readonly callId: number; readonly incarnation: number },
): void {
  visitor.count("call", callId);
  visitor.count("incarnation", incarnation);
}
