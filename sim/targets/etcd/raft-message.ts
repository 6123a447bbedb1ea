/*
 * Decodes the messages of etcd's Raft, and describes them for diagrams. Log positions are written as term/index.
 * Source: raftpb/raft.proto of etcd-io/raft.
 */
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";

/** By their numbers. The missing ones never leave a member. */
const typeNames = {
  2: "MsgProp",
  3: "MsgApp",
  4: "MsgAppResp",
  5: "MsgVote",
  6: "MsgVoteResp",
  7: "MsgSnap",
  8: "MsgHeartbeat",
  9: "MsgHeartbeatResp",
  13: "MsgTransferLeader",
  14: "MsgTimeoutNow",
  15: "MsgReadIndex",
  16: "MsgReadIndexResp",
  17: "MsgPreVote",
  18: "MsgPreVoteResp",
} as const;
type TypeName = (typeof typeNames)[keyof typeof typeNames];

export interface RaftMessage {
  readonly type: TypeName;
  readonly term: number;
  /** The position of the previous entry, of the last entry of a candidate, or of a snapshot. */
  readonly logTerm: number;
  readonly index: number;
  readonly entries: number;
  readonly commit: number;
  readonly isRejection: boolean;
  /** The end of the id of a linearizable read, in hex. Empty: the message serves no read. */
  readonly read: string;
}

/** The fields of one protobuf message, by number. Ids lose precision, and are not used. */
interface Fields {
  readonly numbers: readonly (number | undefined)[];
  readonly parts: readonly (readonly Uint8Array[] | undefined)[];
}

function fieldsOf(bytes: Uint8Array = new Uint8Array()): Fields {
  const reader = new BinaryReader(bytes);
  const numbers: number[] = [];
  const parts: Uint8Array[][] = [];
  while (reader.pos < reader.len) {
    const [field, type] = reader.tag();
    if (type === WireType.Varint) numbers[field] = Number(reader.uint64());
    else if (type !== WireType.LengthDelimited) reader.skip(type);
    else if (parts[field] === undefined) parts[field] = [reader.bytes()];
    else parts[field].push(reader.bytes());
  }
  return { numbers, parts };
}

/** Returns undefined for the heartbeat of a stream, which has no sender. */
export function decodeRaftMessage(bytes: Uint8Array): RaftMessage | undefined {
  const { numbers, parts } = fieldsOf(bytes);
  const [, number = 0, , from = 0, term = 0, logTerm = 0, index = 0, , commit = 0, , reject = 0] = numbers;
  const type: TypeName | undefined = typeNames[number as keyof typeof typeNames];
  if (type === undefined || (type === "MsgHeartbeat" && from === 0)) return undefined;
  const entries = parts[7] ?? [];
  const context = type.startsWith("MsgReadIndex") ? fieldsOf(entries[0]).parts[4]?.[0] : parts[12]?.[0];
  const read = type.includes("Vote") || context === undefined ? "" : Buffer.from(context.subarray(-3)).toString("hex");
  const message = { type, term, logTerm, index, entries: entries.length, commit, isRejection: reject !== 0, read };
  if (type !== "MsgSnap") return message;
  const position = fieldsOf(fieldsOf(parts[9]?.[0]).parts[2]?.[0]).numbers;
  return { ...message, index: position[2] ?? 0, logTerm: position[3] ?? 0 };
}

/** Heartbeats and empty appends seldom explain anything, unless they confirm a read. */
export const isRoutine = ({ type, read, entries }: RaftMessage): boolean =>
  (type.startsWith("MsgHeartbeat") && read === "") || (type === "MsgApp" && entries === 0);

/** Begins with etcd's own name of the message, which its maintainers know. */
export function raftMessageLabel(message: RaftMessage): string {
  const { type, term, read } = message;
  const details = [detailOf(message), term === 0 ? "" : `term ${term}`, read === "" ? "" : `read ${read}`];
  return `${type} ${details.filter((detail) => detail !== "").join(", ")}`.trim();
}

function detailOf({ type, logTerm, index, entries, commit, isRejection }: RaftMessage): string {
  switch (type) {
    case "MsgApp":
      return `${entries === 0 ? "nothing" : entries === 1 ? index + 1 : `${index + 1}..${index + entries}`} after ${logTerm}/${index}, commit ${commit}`;
    case "MsgAppResp":
      return `${isRejection ? "rejects" : "has"} ${index}`;
    case "MsgVote":
    case "MsgPreVote":
      return `last ${logTerm}/${index}`;
    case "MsgVoteResp":
    case "MsgPreVoteResp":
      return isRejection ? "refused" : "granted";
    case "MsgSnap":
      return `at ${logTerm}/${index}`;
    case "MsgHeartbeat":
      return `commit ${commit}`;
    case "MsgReadIndexResp":
      return `index ${index}`;
    default:
      // All other messages have only a term and a read.
      return "";
  }
}
