/*
 * One incarnation of a member: core's Raft machine, log writer and snapshots around a trivial state machine. It connects
 * them in the order of core/member.ts. A step consists of one or more inputs, followed by `endStep`.
 */

import {
  assert,
  type Entry,
  LogWriter,
  type MemberConfig,
  type MemberId,
  type OpenedLog,
  type Raft,
  type RaftMessage,
  type Ready,
  Snapshots,
  unreachable,
} from "../../../../core/raft-only.ts";
import type { MemberChange } from "../plan/step.ts";
import type { StateBackend } from "./backend.ts";
import type { DiskWrite } from "./disk.ts";
import { applyEntry, encodeChanges } from "./machine.ts";
import type { ProcessObserver } from "./observer.ts";
import { Outputs, type ProcessOutput } from "./outputs.ts";

export type Request =
  | { readonly type: "write"; readonly commands: readonly Uint8Array[] }
  | { readonly type: "read"; readonly readContext: number }
  | { readonly type: "change"; readonly changes: readonly MemberChange[] }
  | { readonly type: "transfer" | "connect" | "sendSnapshot"; readonly to: MemberId }
  | { readonly type: "compact" };

export interface ProcessParts {
  readonly raft: Raft;
  readonly backend: StateBackend;
  readonly config: MemberConfig;
  readonly log: OpenedLog | undefined;
  readonly observer: ProcessObserver;
}

const refusedFromRemoved: readonly RaftMessage["type"][] = ["hello", "helloReply", "register", "preVote", "vote"];

export class Process {
  readonly raft: Raft;
  readonly backend: StateBackend;
  /** Contexts of reads start again in each incarnation. */
  lastReadContext = 0;
  readonly #observer: ProcessObserver;
  readonly #outputs: Outputs;
  readonly #writer: LogWriter;
  readonly #snapshots: Snapshots;
  #isInStep = false;
  #role: Raft["role"] = "follower";
  #leaderId: MemberId | undefined;

  constructor({ raft, backend, config, log, observer }: ProcessParts) {
    this.raft = raft;
    this.backend = backend;
    this.#observer = observer;
    const outbox = new Outputs(log?.store, backend, observer);
    const writer = new LogWriter({ raft, log: outbox, outbox });
    this.#outputs = outbox;
    this.#writer = writer;
    this.#snapshots = new Snapshots({
      id: raft.id,
      raft,
      machine: backend,
      backend,
      config,
      outbox,
      writer,
      surroundings: { backendBytes: () => 0, isShortOfSpace: () => false, isLost: () => false },
      hub: { isNotifying: false },
      applier: { isBusy: false, beginLoad: () => backend.reload() },
    });
    if (log !== undefined) writer.writeHousekeeping(log.operations);
    observer.changed();
  }

  get isInstalling(): boolean {
    return this.#snapshots.isInstalling;
  }

  beginInput(nowMs: number): void {
    this.#observer.beforeInput(!this.#isInStep && !this.isInstalling);
    this.#isInStep = true;
    this.raft.noteNow(nowMs);
  }

  endInput(): void {
    this.#observer.changed();
    if (this.raft.role !== this.#role || this.raft.leaderId !== this.#leaderId) this.#advance();
  }

  endStep(): readonly ProcessOutput[] {
    this.#advance();
    this.#isInStep = false;
    if (!this.isInstalling) this.#observer.stepped();
    return this.#outputs.take();
  }

  // ---- inputs

  tick(): void {
    this.raft.tick();
    this.#observer.ticked();
    this.#snapshots.tick();
  }

  receive(message: RaftMessage): void {
    const { type } = message;
    if (type === "append" ? this.isInstalling : this.#isFromRemoved(message)) return;
    if (type === "snapshotChunk") {
      this.#advance();
      this.#snapshots.receive(message);
    } else if (type === "snapshotChunkReply") this.#snapshots.handleReply(message);
    else this.raft.step(message);
    if (type === "appendAccepted") this.#snapshots.acknowledged(message.from);
    this.#observer.received(message);
  }

  written({ writeId, backend }: DiskWrite): void {
    if (backend === undefined) this.#writer.done(writeId);
    else this.#snapshots.backendSynced(writeId);
  }

  /** @returns false if Raft refuses a read, a write or a transfer */
  request(request: Request): boolean {
    const { raft } = this;
    switch (request.type) {
      case "write": {
        const outcome = raft.propose(request.commands);
        if (outcome === "appended") this.#observer.appended(request.commands);
        return outcome === "appended" || outcome === "forwarded";
      }
      case "read":
        if (raft.requestRead(request.readContext) !== "waiting") return false;
        this.#observer.readAccepted(request.readContext);
        return true;
      case "change":
        raft.proposeConfiguration(encodeChanges(request.changes));
        return true;
      case "transfer":
        return raft.transferLeadership(request.to);
      case "connect":
        raft.connected(request.to);
        this.#observer.connected(request.to);
        return true;
      case "sendSnapshot":
        this.#snapshots.start(request.to);
        return true;
      case "compact":
        this.#snapshots.maybeCompactLog();
        return true;
      default:
        return unreachable(request);
    }
  }

  #isFromRemoved(message: RaftMessage): boolean {
    const { removed } = this.backend.state;
    return removed.length > 0 && refusedFromRemoved.includes(message.type) && removed.includes(message.from);
  }

  // ---- results of Raft

  #advance(): void {
    const { raft } = this;
    while (!this.isInstalling && raft.hasReady()) this.#carryOut(raft.takeReady());
    if (this.#role === "leader" && raft.role !== "leader") this.#snapshots.stop();
    this.#role = raft.role;
    this.#leaderId = raft.leaderId;
  }

  #carryOut(ready: Ready): void {
    this.#observer.ready(ready);
    const { messages } = ready;
    for (let position = 0; position < messages.length; position++)
      this.#outputs.send(messages[position] as RaftMessage);
    this.#writer.write(ready);
    if (ready.committed.length > 0) this.#apply(ready.committed);
    if (ready.snapshotsWanted.length > 0) for (const to of ready.snapshotsWanted) this.#snapshots.start(to);
  }

  #apply(entries: readonly Entry[]): void {
    const { raft, backend } = this;
    for (const entry of entries) {
      const { index, configuration } = backend.state;
      assert(entry.index === index + 1, "entries are applied in order, each once", entry.index);
      backend.state = applyEntry(backend.state, entry);
      if (backend.state.configuration !== configuration) raft.applyConfiguration(backend.state.configuration);
    }
    raft.appliedTo(backend.state.index);
    this.#observer.changed();
  }
}
