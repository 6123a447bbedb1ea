/*
 * The protocol of a connection between two members. The sender never waits for an answer, so a link that is cut in one
 * direction still works in the other.
 *
 *     dialler → acceptor   preface, cluster id, from, to (8 bytes each), text (preceded by its length in 2 bytes) with the
 *                          dialler's release and URLs, one per line, then frames: length (4 bytes), messages, each preceded
 *                          by its length (4 bytes); an empty frame is a probe. Little-endian.
 *     acceptor → dialler   1: answer to a probe; 1 3: more bytes have arrived; 2 and a text up to the end: refused
 *
 * The preface names the version of the messages. Release 0.6.0 refuses the present one, and the dialler then uses the
 * earlier one for its next connection.
 *
 * The first releases send no report of progress. They look only at the first byte of a read, and take it for an answer.
 */
import { type ClusterId, clusterIdOf, type MemberId, memberIdOf, type PeerCodecVersion } from "../../../core/index.ts";
import { etcdVersion } from "../version.ts";

/** What a member tells every other member about itself. */
export interface PeerSelf {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  /** Release of this member; absent: that of this program. */
  readonly release?: string;
  /** URLs of this member, for members that do not know it yet. */
  readonly peerUrls?: readonly string[];
}

/** Identifies a connection between members, in all versions of the greeting. */
export const peerName = Buffer.from("FAULTLINE-PEER ");
const prefaceOf = (number: number): Buffer => Buffer.concat([peerName, Buffer.from(`${number}\r\n`)]);
const prefaces: { readonly [Version in PeerCodecVersion]: Buffer } = { 9: prefaceOf(3), 10: prefaceOf(4) };
const prefaceBytes = prefaces[10].length;
/** The refusal of a preface. */
export const otherGreeting = "unknown format of the greeting; run the same release of this program on all members";
/** Three ids and the length of the text. */
const greetingBytes = 26;
/** Minimum length of a greeting. */
export const greetingBytesMin = prefaceBytes + greetingBytes;

export const probeAnswer = 1;
export const refused = 2;
export const progressMark = 3;
/** This refusal ends the member that receives it. */
export const removedText = "the member has been permanently removed from the cluster";

/** A probe. */
export const probeFrame = Buffer.alloc(4);
export const progressReport = Buffer.of(probeAnswer, progressMark);

export const releaseIn = ({ release = etcdVersion }: PeerSelf): string => release;

export const refusalOf = (problem: string): Buffer => Buffer.concat([Buffer.from([refused]), Buffer.from(problem)]);

export function greetingOf(self: PeerSelf, to: MemberId, version: PeerCodecVersion): Buffer {
  const bytes = Buffer.alloc(greetingBytes);
  bytes.writeBigUInt64LE(self.clusterId, 0);
  bytes.writeBigUInt64LE(self.memberId, 8);
  bytes.writeBigUInt64LE(to, 16);
  const text = Buffer.from([releaseIn(self), ...(self.peerUrls ?? [])].join("\n"));
  bytes.writeUInt16LE(text.length, 24);
  return Buffer.concat([prefaces[version], bytes, text]);
}

export interface Greeting {
  readonly clusterId: ClusterId;
  readonly from: MemberId;
  readonly to: MemberId;
  readonly release: string;
  readonly peerUrls: readonly string[];
}

/**
 * @param bytes at least {@link greetingBytesMin}
 * @returns the greeting and its end; only the end if bytes are missing; undefined if the format is unknown
 */
export function readGreeting(bytes: Buffer): { readonly end: number; readonly greeting?: Greeting } | undefined {
  if (!Object.values(prefaces).some((preface) => bytes.subarray(0, prefaceBytes).equals(preface))) return undefined;
  const end = greetingBytesMin + bytes.readUInt16LE(greetingBytesMin - 2);
  if (bytes.length < end) return { end };
  const own = bytes.subarray(prefaceBytes, end);
  const [release = "", ...peerUrls] = own.subarray(greetingBytes).toString("utf8").split("\n");
  const clusterId = clusterIdOf(own.readBigUInt64LE(0));
  const [from, to] = [memberIdOf(own.readBigUInt64LE(8)), memberIdOf(own.readBigUInt64LE(16))];
  return { end, greeting: { clusterId, from, to, release, peerUrls } };
}

/** A frame of one message of this size refers to the message instead of copying it. */
const uncopiedBytesMin = 16 * 1024;

/**
 * @param sizeBytes total size of the messages
 * @returns the pieces of the frame
 */
export function frameOf(messages: readonly Uint8Array[], sizeBytes: number): readonly Uint8Array[] {
  if (messages.length === 1 && sizeBytes >= uncopiedBytesMin) {
    const lengths = Buffer.allocUnsafe(8);
    lengths.writeUInt32LE(4 + sizeBytes, 0);
    lengths.writeUInt32LE(sizeBytes, 4);
    return [lengths, ...messages];
  }
  const frame = Buffer.allocUnsafe(4 + 4 * messages.length + sizeBytes);
  frame.writeUInt32LE(frame.length - 4, 0);
  let position = 4;
  for (const bytes of messages) {
    frame.writeUInt32LE(bytes.length, position);
    frame.set(bytes, position + 4);
    position += 4 + bytes.length;
  }
  return [frame];
}
