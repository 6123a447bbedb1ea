/*
 * Everything a member requests from its world. The world carries out the outputs of one step in order.
 */

import type { RefusalName } from "./errors.ts";
import type { LogIndex, MemberId, RequestId, Revision, StreamId, Term, WriteId } from "./ids.ts";
import type { PeerMessage } from "./peer/message.ts";
import type { Role } from "./raft/ready.ts";
import type { AlarmRecord, Reply, StreamReply } from "./request.ts";

/** One change of the log on disk. Segments are named files. */
export type LogOperation =
  /**
   * Creates an empty segment. No later operation survives a crash without it. `expectedBytes` is its expected maximum
   * size, for preallocation.
   */
  | { readonly type: "create"; readonly segment: string; readonly expectedBytes: number }
  /** Appends bytes to the segment. `offset` is its present end. */
  | { readonly type: "append"; readonly segment: string; readonly offset: number; readonly bytes: Uint8Array }
  /** Truncates the segment to that size. */
  | { readonly type: "truncate"; readonly segment: string; readonly sizeBytes: number }
  | { readonly type: "remove"; readonly segment: string }
  /** Keeps a copy of the segment outside the log, so that an operator can examine damaged data. */
  | { readonly type: "setAside"; readonly segment: string };

/** What automatic compaction keeps: the newest revisions, by number or by age. */
export type Retention =
  { readonly mode: "revision"; readonly revisions: number } | { readonly mode: "periodic"; readonly periodMs: number };

/** Information for operators and metrics. The member does not depend on how the world uses it. */
export type MemberEvent =
  | { readonly type: "roleChanged"; readonly role: Role; readonly term: Term }
  | { readonly type: "leaderChanged"; readonly leaderId: MemberId | undefined; readonly term: Term }
  /** The replicated member list contains this member's attributes, so it may serve clients. */
  | { readonly type: "published" }
  /** Members were added or removed, or their addresses have changed. */
  | { readonly type: "membersChanged" }
  | { readonly type: "snapshotInstalled"; readonly index: LogIndex }
  | { readonly type: "logCompacted"; readonly firstIndex: LogIndex }
  /** A member sent a message that no correct member sends; it was ignored. That member's disk or program is faulty. */
  | { readonly type: "protocolViolation"; readonly from: MemberId; readonly what: string }
  /** The active alarms have changed. Sorted by member, then kind. */
  | { readonly type: "alarmsChanged"; readonly alarms: readonly AlarmRecord[] }
  /** This member, as the leader, proposes an automatic compaction. `retention` is the setting that it follows. */
  | { readonly type: "autoCompaction"; readonly revision: Revision; readonly retention: Retention }
  | {
      readonly type: "log";
      readonly level: "debug" | "info" | "warn" | "error";
      readonly text: string;
      readonly fields: { readonly [field: string]: string | number | boolean };
    };

export type Output =
  | { readonly type: "sendMessage"; readonly message: PeerMessage }
  /**
   * Carry out the operations in order. With `sync`, make them and all earlier ones durable, then answer `writeDone`.
   */
  | {
      readonly type: "writeLog";
      readonly writeId: WriteId;
      readonly operations: readonly LogOperation[];
      readonly sync: boolean;
    }
  /** Commit the backend in its present state, make it durable, then answer `backendSynced`. */
  | { readonly type: "syncBackend"; readonly writeId: WriteId }
  | { readonly type: "reply"; readonly requestId: RequestId; readonly reply: Reply }
  | { readonly type: "streamReply"; readonly streamId: StreamId; readonly reply: StreamReply }
  /** Ends the stream. Without a refusal its status is OK. */
  | { readonly type: "streamEnded"; readonly streamId: StreamId; readonly refusal: RefusalName | undefined }
  /** Hash the password with a new salt, then answer `passwordHashed`. */
  | { readonly type: "hashPassword"; readonly requestId: RequestId; readonly password: string }
  /** Compare the password with the hash, then answer `passwordChecked`. */
  | { readonly type: "checkPassword"; readonly requestId: RequestId; readonly password: string; readonly hash: string }
  | { readonly type: "event"; readonly event: MemberEvent }
  /**
   * Other members have registered a later incarnation of this member: its disk is an old copy and its clock is wrong.
   * The world stops the member and starts it again with an incarnation above this one. This is the last output.
   */
  | { readonly type: "staleIncarnation"; readonly incarnation: number }
  /**
   * The member cannot continue. The world stops it and does not step it again. If the cause is `diverged`, the world first
   * makes the reason durable, as `divergence` of the member's history record.
   */
  | { readonly type: "stop"; readonly reason: string; readonly cause: StopCause };

/**
 * `removed`: the member was removed from the cluster. `diverged`: its history differs from its cluster's.
 * `inconsistent`: its data differ from the other members'. `rolledBack`: a running member was set back in time.
 */
export type StopCause = "removed" | "diverged" | "inconsistent" | "rolledBack";
