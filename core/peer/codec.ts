/*
 * Encodes and decodes peer messages: a version, a kind, the fields in the order of their types, and a checksum. The
 * decoder validates all of its input. For invalid bytes or impossible values it returns `malformed`; it never throws and
 * never returns a part of a message.
 *
 * TCP's checksum has only 16 bits, and a proxy computes it again. Without our own checksum, one member would store a bit
 * that flipped on the way, and its log would look intact.
 */
import { unreachable } from "../assert.ts";
import type { ByteSlab } from "../bytes/byte-slab.ts";
import { crc32cBy } from "../bytes/crc32c.ts";
import { UntrustedReader } from "../bytes/untrusted-reader.ts";
import type { MemberId, Term } from "../ids.ts";
import type { CompactionHash } from "../mvcc/hash.ts";
import type { Checksum } from "../ports.ts";
import { readLineage } from "../raft/lineage.ts";
import type { HeldLog, Lineage, RaftMessage } from "../raft/message.ts";
import { type RoundFlag, roundFlags, visitFields, visitFieldsOfVersion9 } from "./fields.ts";
import type { PeerMessage } from "./message.ts";
import {
  readAppliedConfiguration,
  readByteStrings,
  readCommitted,
  readConfiguration,
  readEntries,
  readIndex,
  readKnownMatch,
  readLease,
  readMaybeSigned,
  readMember,
  readRefusal,
  readRegistrations,
  readTerm,
} from "./parts.ts";
import { MessageWriter } from "./writer.ts";

/** Increase this when the encoding of a message changes. */
export const peerCodecVersion = 10;
/** A member also speaks version 9, which has no lineage, so that a cluster of release 0.6.0 can upgrade member by member. */
export type PeerCodecVersion = typeof peerCodecVersion | 9;

const sumBytes = 4;

/** A kind's position here is its byte: only append to it. */
const kinds = [
  "preVote",
  "preVoteReply",
  "vote",
  "voteReply",
  "append",
  "appendAccepted",
  "appendRejected",
  "heartbeat",
  "heartbeatReply",
  "readIndex",
  "readIndexReply",
  "propose",
  "timeoutNow",
  "snapshotChunk",
  "snapshotChunkReply",
  "leaseRenew",
  "leaseRenewReply",
  "leaseQuery",
  "leaseQueryReply",
  "proposeConfiguration",
  "memberRemoved",
  "proposalRefused",
  "hello",
  "helloReply",
  "register",
  "registerReply",
  "hashQuery",
  "hashReply",
] as const satisfies readonly PeerMessage["type"][];
type ListedKind = (typeof kinds)[number];
/** Fails to compile when a message kind is missing above. */
const kindBytes: { readonly [Kind in PeerMessage["type"]]: number } = Object.fromEntries(
  kinds.map((kind, position) => [kind, position]),
) as { [Kind in ListedKind]: number };

/** A slab, kept by the caller for all its messages, saves an allocation for each of them. */
export function encodePeerMessage(
  message: PeerMessage,
  version: PeerCodecVersion = peerCodecVersion,
  slab?: ByteSlab,
  checksum?: Checksum,
): Uint8Array {
  const sizeBytes = sizeGuess(message);
  const writer = new MessageWriter(slab?.take(sizeBytes) ?? new Uint8Array(sizeBytes));
  writer.byte(version);
  writer.byte(kindBytes[message.type]);
  writer.id("from", message.from);
  writer.id("to", message.to);
  if (version === peerCodecVersion) visitFields(writer, message);
  else visitFieldsOfVersion9(writer, message);
  const end = writer.length;
  for (let left = sumBytes; left > 0; left--) writer.byte(0);
  const bytes = writer.finish();
  const sum = crc32cBy(checksum, bytes, { from: 0, to: end });
  for (let position = 0; position < sumBytes; position++) bytes[end + position] = sum >>> (24 - 8 * position);
  return bytes;
}

/** Whether the last bytes are the checksum of those before. */
function isWhole(bytes: Uint8Array, end: number, checksum: Checksum | undefined): boolean {
  if (end < 2) return false;
  const sum = crc32cBy(checksum, bytes, { from: 0, to: end });
  for (let position = 0; position < sumBytes; position++) {
    if (bytes[end + position] !== ((sum >>> (24 - 8 * position)) & 255)) return false;
  }
  return true;
}

/**
 * Decodes a message. Its byte strings are copies, so the caller may reuse the input. One slab for all messages of a
 * connection saves an allocation for each of them.
 */
export function decodePeerMessage(
  bytes: Uint8Array,
  slab?: ByteSlab,
  checksum?: Checksum,
): PeerMessage | { readonly malformed: string } {
  const version = bytes[0];
  if (version === undefined) return { malformed: "peer message is empty" };
  if (version !== peerCodecVersion && version !== 9) {
    return { malformed: `peer message has format version ${version}, expected ${peerCodecVersion}` };
  }
  const end = bytes.length - sumBytes;
  if (!isWhole(bytes, end, checksum))
    return { malformed: "peer message was changed on its way: its checksum is wrong" };
  const reader = new UntrustedReader(bytes, { from: 1, to: end }, slab);
  const kindByte = reader.byte();
  const kind = kinds[kindByte];
  if (kind === undefined) return { malformed: `peer message has unknown kind ${kindByte}` };
  const message = readMessage(reader, kind, version === peerCodecVersion ? readLineage : readNoLineage);
  if (reader.failed) return { malformed: `peer message of kind ${kind} is cut short or has an impossible field` };
  if (!reader.complete) return { malformed: `peer message of kind ${kind} has bytes after its end` };
  return message;
}

type LineageReader = (reader: UntrustedReader) => Lineage | undefined;
const readNoLineage: LineageReader = () => undefined;

function sizeGuess(message: PeerMessage): number {
  let size = 96;
  if (message.type === "append") {
    for (const entry of message.entries) size += entry.data.length + 24;
  } else if (message.type === "propose") {
    for (const command of message.commands) size += command.length + 8;
  } else if (message.type === "snapshotChunk") size += message.bytes.length + 128;
  return size;
}

/**
 * Reads the fields in the order of the object literals. The result is invalid if the reader has failed. A spread would
 * cost more than the rest of the decoding.
 */
function readMessage(reader: UntrustedReader, type: ListedKind, lineageOf: LineageReader): PeerMessage {
  const from = readMember(reader);
  const to = readMember(reader);
  switch (type) {
    case "leaseRenew":
    case "leaseRenewReply":
    case "leaseQuery":
    case "leaseQueryReply":
    case "hashQuery":
    case "hashReply":
      return readCall(reader, type, { from, to });
    case "memberRemoved":
      return { type, from, to };
    case "proposalRefused": {
      const incarnation = reader.varint();
      return { type, from, to, incarnation, proposal: reader.varint(), refusal: readRefusal(reader) };
    }
    default:
      // All other messages belong to Raft and carry a term.
      return readRaftMessage(reader, type, { from, to, term: readTerm(reader) }, lineageOf);
  }
}

type RaftKind = Exclude<ListedKind, Exclude<PeerMessage, RaftMessage>["type"]>;

function readRaftMessage(
  reader: UntrustedReader,
  type: RaftKind,
  { from, to, term }: { readonly from: MemberId; readonly to: MemberId; readonly term: Term },
  lineageOf: LineageReader,
): PeerMessage {
  switch (type) {
    case "preVote":
      return {
        type,
        from,
        to,
        term,
        lastIndex: readIndex(reader),
        lastTerm: readTerm(reader),
        lineage: lineageOf(reader),
      };
    case "vote": {
      const lastIndex = readIndex(reader);
      return {
        type,
        from,
        to,
        term,
        lastIndex,
        lastTerm: readTerm(reader),
        transfer: reader.flag(),
        lineage: lineageOf(reader),
      };
    }
    case "preVoteReply":
      return { type, from, to, term, granted: reader.flag(), committed: readCommitted(reader) };
    case "voteReply": {
      const granted = reader.flag();
      const committed = readCommitted(reader);
      return {
        type,
        from,
        to,
        term,
        granted,
        committed,
        incarnation: reader.varint(),
        registrations: readRegistrations(reader),
      };
    }
    case "append": {
      const prevIndex = readIndex(reader);
      const prevTerm = readTerm(reader);
      const commitIndex = readIndex(reader);
      const toIncarnation = reader.varint();
      const entries = readEntries(reader, { prevIndex, prevTerm, term });
      return {
        type,
        from,
        to,
        term,
        prevIndex,
        prevTerm,
        entries,
        commitIndex,
        toIncarnation,
        lineage: lineageOf(reader),
      };
    }
    case "appendAccepted": {
      const matchIndex = readIndex(reader);
      const incarnation = reader.varint();
      const isRecovering = reader.flag();
      return { type, from, to, term, matchIndex, incarnation, isRecovering, registrations: readRegistrations(reader) };
    }
    case "appendRejected": {
      const rejectedIndex = readIndex(reader);
      const hintIndex = readIndex(reader);
      const hintTerm = readTerm(reader);
      return { type, from, to, term, rejectedIndex, hintIndex, hintTerm, incarnation: reader.varint() };
    }
    case "heartbeat": {
      const commitIndex = readIndex(reader);
      const toIncarnation = reader.varint();
      return {
        type,
        from,
        to,
        term,
        commitIndex,
        toIncarnation,
        readRound: reader.varint(),
        knownMatch: readKnownMatch(reader),
        lineage: lineageOf(reader),
      };
    }
    case "heartbeatReply": {
      const readRound = reader.varint();
      const incarnation = reader.varint();
      const isRecovering = reader.flag();
      return { type, from, to, term, readRound, incarnation, isRecovering, promisedMs: reader.varint() };
    }
    case "readIndex":
      return { type, from, to, term, readContext: reader.varint(), incarnation: reader.varint() };
    case "readIndexReply": {
      const readContext = reader.varint();
      return {
        type,
        from,
        to,
        term,
        readContext,
        incarnation: reader.varint(),
        readIndex: readIndex(reader),
        lineage: lineageOf(reader),
      };
    }
    case "propose": {
      const incarnation = reader.varint();
      const sequence = reader.varint();
      return { type, from, to, term, incarnation, sequence, commands: readByteStrings(reader) };
    }
    case "proposeConfiguration": {
      const incarnation = reader.varint();
      return { type, from, to, term, incarnation, sequence: reader.varint(), command: reader.byteString() };
    }
    case "timeoutNow":
      return { type, from, to, term, committed: readCommitted(reader) };
    case "snapshotChunk": {
      const transferId = reader.varint();
      const snapshotIndex = readIndex(reader);
      const snapshotTerm = readTerm(reader);
      const configuration = readConfiguration(reader);
      const chunk = reader.varint();
      const last = reader.flag();
      return {
        type,
        from,
        to,
        term,
        transferId,
        snapshotIndex,
        snapshotTerm,
        configuration,
        chunk,
        last,
        bytes: reader.byteString(),
        lineage: lineageOf(reader),
      };
    }
    case "snapshotChunkReply":
      return { type, from, to, term, transferId: reader.varint(), nextChunk: reader.varint() };
    case "hello":
      return { type, from, to, term, incarnation: reader.varint() };
    case "register": {
      const incarnation = reader.varint();
      const round = reader.varint();
      const isInDoubt = hasFlag(round, "in-doubt");
      return { type, from, to, term, incarnation, round: round % roundFlags.recovering, isInDoubt };
    }
    case "registerReply": {
      const incarnation = reader.varint();
      const round = reader.varint();
      const lastIndex = readIndex(reader);
      const lastTerm = readTerm(reader);
      const applied = readAppliedConfiguration(reader);
      return {
        type,
        from,
        to,
        term,
        incarnation,
        round: round % roundFlags.recovering,
        isRecovering: hasFlag(round, "recovering"),
        lastIndex,
        lastTerm,
        applied,
        registrations: readRegistrations(reader),
      };
    }
    case "helloReply": {
      const incarnation = reader.varint();
      const seenTerm = readTerm(reader);
      const matchIndex = readIndex(reader);
      const matchTerm = readTerm(reader);
      const hasServed = reader.flag();
      const leads = reader.flag();
      const applied = readAppliedConfiguration(reader);
      return {
        type,
        from,
        to,
        term,
        incarnation,
        seenTerm,
        matchIndex,
        matchTerm,
        hasServed,
        leads,
        applied,
        registrations: readRegistrations(reader),
        log: readHeldLog(reader, lineageOf(reader)),
      };
    }
    default:
      return unreachable(type);
  }
}

function readHeldLog(reader: UntrustedReader, lineage: Lineage | undefined): HeldLog | undefined {
  if (lineage === undefined) return undefined;
  const lastIndex = readIndex(reader);
  return { lineage, lastIndex, lastTerm: readTerm(reader), commitIndex: readIndex(reader), canLead: reader.flag() };
}

function readCall(
  reader: UntrustedReader,
  type: Extract<PeerMessage, { callId: number }>["type"],
  { from, to }: { readonly from: MemberId; readonly to: MemberId },
): PeerMessage {
  const callId = reader.varint();
  const incarnation = reader.varint();
  switch (type) {
    case "leaseRenew":
      return { type, from, to, callId, incarnation, leaseId: readLease(reader) };
    case "leaseRenewReply":
      return { type, from, to, callId, incarnation, ttlSeconds: readMaybeSigned(reader) };
    case "leaseQuery":
      return { type, from, to, callId, incarnation, leaseId: readLease(reader), keys: reader.flag() };
    case "leaseQueryReply": {
      const ttlSeconds = readMaybeSigned(reader);
      const grantedTtlSeconds = reader.signed();
      return { type, from, to, callId, incarnation, ttlSeconds, grantedTtlSeconds, keys: readByteStrings(reader) };
    }
    case "hashQuery":
      return { type, from, to, callId, incarnation, index: readIndex(reader), revision: reader.varint() };
    case "hashReply": {
      const appliedIndex = readIndex(reader);
      const currentRevision = reader.varint();
      const compactRevision = reader.signed();
      const hash = readMaybeSigned(reader);
      const compactions: CompactionHash[] = [];
      for (let left = reader.count(); left > 0 && !reader.failed; left--) {
        compactions.push({ revision: reader.varint(), hash: reader.varint() });
      }
      return { type, from, to, callId, incarnation, appliedIndex, currentRevision, compactRevision, hash, compactions };
    }
    default:
      return unreachable(type);
  }
}

const hasFlag = (round: number, flag: RoundFlag): boolean => Math.floor(round / roundFlags[flag]) % 2 === 1;
