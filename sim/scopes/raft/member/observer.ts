/*
 * The moments at which a process lets the rules check it.
 */

import type { MemberId, RaftMessage, Ready } from "../../../../core/raft-only.ts";

export interface ProcessObserver {
  /** @param isAlone the next Ready will contain only the results of this input */
  beforeInput(isAlone: boolean): void;
  /** These five follow the call to Raft, and precede `changed`. */
  received(message: RaftMessage): void;
  ticked(): void;
  connected(to: MemberId): void;
  readAccepted(readContext: number): void;
  appended(commands: readonly Uint8Array[]): void;
  /** The state of Raft may have changed. Newly committed entries are not applied yet. */
  changed(): void;
  /** Precedes the processing of a Ready. */
  ready(ready: Ready): void;
  /** A message no longer waits for any write. */
  sent(message: RaftMessage): void;
  /** A step has ended, and all its Readys are processed. */
  stepped(): void;
}
