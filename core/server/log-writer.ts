/*
 * Writes to the log, and holds back messages until the writes they depend on are durable. Everything that Raft wants
 * stored leaves as one write. Votes, append replies and the leader's own match index wait here until the world reports
 * that write as durable. Writes complete in the order in which they started.
 */

import { assert } from "../assert.ts";
import { reached } from "../coverage/reached.ts";
import type { LogIndex, Term, WriteId } from "../ids.ts";
import { writeIdOf } from "../ids.ts";
import type { LogOperation } from "../output.ts";
import type { HardState, RaftMessage } from "../raft/message.ts";
import type { Raft } from "../raft/raft.ts";
import type { Ready } from "../raft/ready.ts";
import type { LogPosition, LogStore } from "../storage/log-store.ts";
import { type LogPlace, noPlace } from "../storage/open-log.ts";
import type { Outbox } from "./outbox.ts";

export type WritableLog = Pick<LogStore, "append" | "compact" | "reset" | "persisted" | "end">;

/** A write that is not durable yet, and the messages that wait for it. */
interface PendingWrite {
  readonly writeId: WriteId;
  /** Last entry written; index 0 when there is none. */
  readonly index: LogIndex;
  readonly term: Term;
  /** End of the log after this write. */
  readonly end: LogPosition;
  readonly messages: RaftMessage[];
}

export class LogWriter {
  readonly #raft: Raft;
  readonly #log: WritableLog;
  readonly #outbox: Pick<Outbox, "push" | "send">;
  #lastWriteId = 0;
  /** In order of writeId. */
  readonly #pending: PendingWrite[] = [];
  /** Differs from the stored hard state only in its commit index. */
  #unwritten: HardState | undefined;

  constructor(options: {
    readonly raft: Raft;
    readonly log: WritableLog;
    readonly outbox: Pick<Outbox, "push" | "send">;
  }) {
    this.#raft = options.raft;
    this.#log = options.log;
    this.#outbox = options.outbox;
  }

  nextWriteId(): WriteId {
    this.#lastWriteId += 1;
    return writeIdOf(this.#lastWriteId);
  }

  /**
   * Stores new entries and hard state. A new commit index alone is written together with the next write that must be
   * synced: a lost commit index is learned again from the leader, and recovery does not need it.
   */
  write({ hardState, entries, mustSync, messagesAfterPersist }: Ready): void {
    if (mustSync) {
      const operations = this.#log.append({ hardState: hardState ?? this.#unwritten, entries });
      this.#unwritten = undefined;
      this.#begin(operations, entries.at(-1) ?? noPlace, messagesAfterPersist.slice());
      return;
    }
    if (hardState !== undefined) this.#unwritten = hardState;
    if (messagesAfterPersist.length === 0) return;
    // Nothing to sync. These messages depend on the newest write in progress, if there is one.
    const newest = this.#pending.at(-1);
    for (const message of messagesAfterPersist) {
      reached("disk/message-waited-for-earlier-write", newest !== undefined);
      if (newest === undefined) this.#outbox.send(message);
      else newest.messages.push(message);
    }
  }

  /** Starts a write that contains no entry. Does nothing without operations. */
  writeHousekeeping(operations: readonly LogOperation[]): void {
    if (operations.length > 0) this.#begin(operations, noPlace, []);
  }

  /** Drops log entries up to `base`; they are durable in the backend. */
  compact(base: LogPlace): void {
    this.writeHousekeeping(this.#log.compact(base));
  }

  /** Replaces the whole log after a snapshot has become durable in the backend. */
  restartBehind(base: LogPlace): void {
    this.#unwritten = undefined;
    this.writeHousekeeping(this.#log.reset(base, this.#raft.hardState));
  }

  /** Sends every message that waited for this write or an earlier one. */
  done(writeId: WriteId): void {
    assert(writeId <= this.#lastWriteId, "only a write that was started can complete", writeId, this.#lastWriteId);
    for (let write = this.#pending[0]; write !== undefined; write = this.#pending[0]) {
      if (write.writeId > writeId) break;
      this.#pending.shift();
      this.#log.persisted(write.end);
      if (write.index > 0) this.#raft.persisted(write.index, write.term);
      for (const message of write.messages) this.#outbox.send(message);
    }
  }

  #begin(operations: readonly LogOperation[], last: LogPlace, messages: RaftMessage[]): void {
    const writeId = this.nextWriteId();
    this.#outbox.push({ type: "writeLog", writeId, operations, sync: true });
    this.#pending.push({ writeId, index: last.index, term: last.term, end: this.#log.end, messages });
  }
}
