/*
 * Collects the messages and writes of one step. It is the outbox and the log of core's log writer, so that it can attach
 * the change of the log model to each write.
 */

import {
  assert,
  type HardState,
  type LogOperation,
  type LogPlace,
  type Output,
  type RaftMessage,
  type Ready,
  type WritableLog,
} from "../../../../core/raft-only.ts";
import type { StateBackend } from "./backend.ts";
import type { DiskWrite } from "./disk.ts";
import type { LogChange } from "./log-model.ts";
import type { ProcessObserver } from "./observer.ts";

export type ProcessOutput =
  | { readonly message: RaftMessage; readonly write: undefined }
  | { readonly message: undefined; readonly write: DiskWrite };

/** Replaces the operations of a log that exists only as a model. The log writer skips an empty list. */
const placeholder: LogOperation[] = [{ type: "setAside", segment: "model" }];
const noPosition = { sequence: 0, offset: 0 };

export class Outputs implements WritableLog {
  readonly #store: WritableLog | undefined;
  readonly #backend: StateBackend;
  readonly #observer: ProcessObserver;
  #collected: ProcessOutput[] = [];
  #change: LogChange | undefined;

  constructor(store: WritableLog | undefined, backend: StateBackend, observer: ProcessObserver) {
    this.#store = store;
    this.#backend = backend;
    this.#observer = observer;
  }

  take(): readonly ProcessOutput[] {
    const collected = this.#collected;
    if (collected.length > 0) this.#collected = [];
    return collected;
  }

  // ---- outbox

  send(message: RaftMessage): void {
    this.#observer.sent(message);
    this.#collected.push({ message, write: undefined });
  }

  push(output: Output): void {
    assert(
      output.type === "writeLog" || output.type === "syncBackend",
      "Raft alone only sends and writes",
      output.type,
    );
    const { writeId } = output;
    const write =
      output.type === "writeLog"
        ? { writeId, change: this.#change, operations: output.operations, backend: undefined }
        : { writeId, change: undefined, operations: [], backend: this.#backend.image };
    this.#change = undefined;
    this.#collected.push({ message: undefined, write });
  }

  event(): void {
    // Events only inform operators.
  }

  // ---- log

  get end(): WritableLog["end"] {
    return this.#store?.end ?? noPosition;
  }

  persisted(end: WritableLog["end"]): void {
    this.#store?.persisted(end);
  }

  append(write: Pick<Ready, "hardState" | "entries">): LogOperation[] {
    this.#change = { type: "append", hardState: write.hardState, entries: write.entries };
    return this.#store?.append(write) ?? placeholder;
  }

  compact(base: LogPlace): LogOperation[] {
    this.#change = { type: "compact", base };
    return this.#store?.compact(base) ?? placeholder;
  }

  reset(base: LogPlace, hardState: HardState): LogOperation[] {
    this.#change = { type: "reset", base, hardState };
    return this.#store?.reset(base, hardState) ?? placeholder;
  }
}
