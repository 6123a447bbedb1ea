/*
 * Everything a world passes to a member. Every input contains `nowMs`: this member's monotonic time, never compared
 * with another member's.
 */
import type { Credential } from "./auth/identity.ts";
import type { MemberId, RequestId, StreamId, WriteId } from "./ids.ts";
import type { PeerMessage } from "./peer/message.ts";
import type { Request, StreamRequest } from "./request.ts";

export type StreamKind = "watch" | "leaseKeepAlive";

export type Input =
  /**
   * One tickMs has passed. `delivering` names the members to which earlier messages are still on their way over a link
   * that makes progress. Snapshot chunks are not repeated to them.
   */
  | { readonly type: "tick"; readonly nowMs: number; readonly delivering?: readonly MemberId[] }
  | { readonly type: "peerMessage"; readonly nowMs: number; readonly message: PeerMessage }
  /**
   * The connection to that member was established or lost. The checks before a membership change use this, and so do
   * client writes, which wait while the leader is unreachable. A member that is never reported counts as not connected.
   */
  | { readonly type: "peerLink"; readonly nowMs: number; readonly memberId: MemberId; readonly connected: boolean }
  | {
      readonly type: "clientRequest";
      readonly nowMs: number;
      readonly requestId: RequestId;
      readonly request: Request;
      /** Metadata `hasleader`: fail at once when no leader is known, instead of waiting. */
      readonly requireLeader: boolean;
      /** What the client presented to identify itself; absent: nothing. */
      readonly credential?: Credential | undefined;
    }
  /** The client no longer waits for the answer. The request may still take effect. */
  | { readonly type: "clientGone"; readonly nowMs: number; readonly requestId: RequestId }
  | {
      readonly type: "streamOpened";
      readonly nowMs: number;
      readonly streamId: StreamId;
      readonly kind: StreamKind;
      readonly requireLeader: boolean;
      readonly credential?: Credential | undefined;
    }
  | {
      readonly type: "streamRequest";
      readonly nowMs: number;
      readonly streamId: StreamId;
      readonly request: StreamRequest;
    }
  /** The client side has accepted that many more replies of the stream. */
  | { readonly type: "streamDrained"; readonly nowMs: number; readonly streamId: StreamId; readonly replies: number }
  /** The client ended the stream and expects no further replies. */
  | { readonly type: "streamClosed"; readonly nowMs: number; readonly streamId: StreamId }
  /** The hash requested by a `hashPassword` output. */
  | { readonly type: "passwordHashed"; readonly nowMs: number; readonly requestId: RequestId; readonly hash: string }
  /** Whether the password of a `checkPassword` output matches the hash. */
  | {
      readonly type: "passwordChecked";
      readonly nowMs: number;
      readonly requestId: RequestId;
      readonly matches: boolean;
    }
  /**
   * Whether the disk is full, apart from the reserve that was set aside. A member that receives no such input assumes
   * free space. The world repeats it for every incarnation.
   */
  | { readonly type: "diskSpace"; readonly nowMs: number; readonly isFull: boolean }
  /** Whether little memory is left for further keys. The same rules apply as for `diskSpace`. */
  | { readonly type: "memorySpace"; readonly nowMs: number; readonly isFull: boolean }
  /** This write and every earlier one are durable. */
  | { readonly type: "writeDone"; readonly nowMs: number; readonly writeId: WriteId }
  /** The backend is durable as it was at the `syncBackend` output with this id. */
  | { readonly type: "backendSynced"; readonly nowMs: number; readonly writeId: WriteId };
