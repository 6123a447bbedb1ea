/*
 * A server under comparison: calls and streams of encoded messages, passing time, and a restart. There are three kinds:
 * a simulated cluster, a Faultline process and a stock etcd.
 */

/** The result of a call: the encoded answer, or the final status. */
export type Outcome =
  | { readonly type: "answer"; readonly bytes: Uint8Array }
  | { readonly type: "status"; readonly code: string; readonly text: string };

export interface Caller {
  /** The member to call; a cluster of one ignores it. */
  readonly member: number;
  readonly token: string | undefined;
}

export interface PendingCall {
  readonly result: Promise<Outcome>;
  /** Cancels the call; its result has no meaning then. */
  cancel(): void;
}

export interface OpenStream {
  /** Replies so far, oldest first. */
  readonly replies: readonly Uint8Array[];
  /** How it ended; undefined while it is open. */
  readonly ended: { readonly code: string; readonly text: string } | undefined;
  send(bytes: Uint8Array): void;
  halfClose(): void;
  cancel(): void;
}

export interface Target {
  readonly name: string;
  /** False if this kind of target does not support the method. */
  serves(method: string): boolean;
  /** Ids of the server's members, for requests and answers that contain them. */
  readonly memberIds: readonly bigint[];
  call(path: string, request: Uint8Array, caller: Caller): PendingCall;
  open(path: string, caller: Caller): OpenStream;
  /**
   * Lets the server run until the condition holds.
   *
   * @returns false if the condition did not hold within the time
   */
  until(condition: () => boolean, limitMs: number): Promise<boolean>;
  /** Restarts with an empty store at revision 1. */
  restart(): Promise<void>;
  close(): Promise<void>;
}

/** The status of a successful stream or call. */
export const okStatus = { code: "OK", text: "" } as const;
