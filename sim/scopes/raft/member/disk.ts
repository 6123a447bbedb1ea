/*
 * The disk of a member: a log, a backend, and unfinished writes, which finish in order. The log always exists as a model.
 * With `logFormat` it also exists as segments that core writes and reads, and each start compares the two.
 */

import {
  clusterIdOf,
  type DiskEvidence,
  type HistoryRecord,
  type LogOperation,
  type MemberConfig,
  type MemberId,
  noIndex,
  type OpenedLog,
  openLog,
  type Term,
  type WriteId,
} from "../../../../core/raft-only.ts";
import { withProbability } from "../../../../scenarios/random-values.ts";
import { SimRandom } from "../../../machine/random.ts";
import { SimDisk } from "../../cluster/machine/disk.ts";
import { survivingOperations } from "../../cluster/machine/torn-writes.ts";
import { fail, type Named } from "../failure.ts";
import type { BackendImage } from "./backend.ts";
import { type LogChange, LogModel } from "./log-model.ts";
import type { MachineState } from "./machine.ts";

export interface DiskWrite {
  readonly writeId: WriteId;
  /** The same change of the log, for the model and for the segments. Repairs do not change the model. */
  readonly change: LogChange | undefined;
  readonly operations: readonly LogOperation[];
  /** Present in a sync of the backend. */
  readonly backend: BackendImage | undefined;
}

export class Disk {
  /** The durable log and backend. */
  log = new LogModel();
  backend: BackendImage;
  /** The last incarnation that started from this disk. */
  incarnation = 0;
  /** What a real member would find out about its files. */
  evidence: DiskEvidence = "unknown";
  /** Durable as soon as it is set. */
  history: HistoryRecord = {};
  unfinished: DiskWrite[] = [];
  #segments: SimDisk | undefined;
  /** Changes that a crash has interrupted. The next start shows how many of them have survived. */
  #interrupted: readonly LogChange[] = [];
  #wasDamaged = false;
  /** A damaged log is being replaced. A crash may leave any part of the new log. */
  #isSalvaging = false;

  constructor(state: MachineState, logFormat: boolean) {
    this.backend = { state, installedAt: noIndex };
    this.#segments = logFormat ? new SimDisk() : undefined;
  }

  /** Last durable index. After an installed snapshot, the backend is ahead until the log restarts. */
  get lastIndex(): number {
    return Math.max(this.log.lastIndex, this.backend.state.index);
  }

  /** Whether that entry is durable. Applied entries count as equal; the rules compare them when they are committed. */
  holds(index: number, term: Term | undefined): boolean {
    return index <= this.backend.state.index || this.log.termAt(index) === term;
  }

  /** Makes the oldest unfinished write durable. */
  finishWrite(): DiskWrite | undefined {
    const write = this.unfinished.shift();
    if (write === undefined) return undefined;
    if (write.backend !== undefined) this.backend = write.backend;
    if (write.change !== undefined) this.log.apply(write.change);
    this.#store(write.operations);
    this.#isSalvaging = false;
    return write;
  }

  /**
   * @param seed decides which unsynced data survives; 0: none
   * @param backend the backend in memory, which a world may commit between any two steps
   */
  losePower(seed: number, backend: BackendImage | undefined): void {
    if (seed > 0) {
      const random = new SimRandom(seed);
      const finished = withProbability(random, 50) ? 0 : random.below(this.unfinished.length + 1);
      for (let count = 0; count < finished; count++) this.finishWrite();
      // A real member has created its log before it can receive a snapshot.
      if (backend !== undefined && this.log.hardState.term > 0 && withProbability(random, 50)) this.backend = backend;
      if (this.#segments !== undefined) {
        this.#interrupted = [...this.#interrupted, ...this.unfinished.flatMap(({ change }) => change ?? [])];
        this.#store(
          survivingOperations(
            this.unfinished.flatMap(({ operations }) => operations),
            random,
          ),
        );
      }
    }
    this.unfinished = [];
  }

  /** Flips one bit of the segments. */
  damage(seed: number): void {
    // A second flip could undo the first, and bring back a log that has been replaced.
    this.#wasDamaged ||= this.#segments?.damage(new SimRandom(seed)) !== undefined;
  }

  /** Whether the model is known to equal the segments. */
  get isCertain(): boolean {
    return this.#interrupted.length === 0;
  }

  copy(): Disk {
    const copy = new Disk(this.backend.state, false);
    copy.log = new LogModel(this.log);
    copy.backend = this.backend;
    copy.incarnation = this.incarnation;
    copy.evidence = this.evidence;
    copy.history = this.history;
    copy.unfinished = [...this.unfinished];
    copy.#segments = this.#segments?.copy();
    copy.#interrupted = this.#interrupted;
    copy.#wasDamaged = this.#wasDamaged;
    copy.#isSalvaging = this.#isSalvaging;
    return copy;
  }

  /**
   * Prepares `log` for a start.
   *
   * @returns what core has read from the segments; undefined without `logFormat`
   */
  open(owner: Named & { readonly id: MemberId }, config: MemberConfig): OpenedLog | undefined {
    const { state, installedAt } = this.backend;
    const applied = { index: state.index, term: state.term };
    if (this.#segments === undefined) {
      this.log.alignWith(applied);
      return undefined;
    }
    const identity = { clusterId: clusterIdOf(1n), memberId: owner.id };
    const opened = openLog({
      segments: this.#segments.open(),
      identity,
      config,
      applied,
      installedAt,
      canBeFilledUp: true,
    });
    if (!opened.ok) fail("log-refused", owner, `cannot start: ${opened.reason}`);
    if (opened.isDamaged && !this.#wasDamaged)
      fail("crash-taken-for-damage", owner, `reports: ${opened.notes.join("; ")}`);
    this.#isSalvaging ||= opened.isDamaged;
    const found = new LogModel(opened);
    if (!this.#isSalvaging || !found.hardState.isRecovering) {
      const outcomes = this.log.outcomesOf(this.#interrupted);
      for (const outcome of outcomes) outcome.alignWith(applied);
      if (!outcomes.some((outcome) => found.matches(outcome))) {
        fail("log-read-differs", owner, `reads ${found.describe()}; it had synced ${this.log.describe()}`);
      }
    }
    this.log = found;
    this.#interrupted = [];
    return opened;
  }

  #store(operations: readonly LogOperation[]): void {
    if (this.#segments === undefined) return;
    for (const operation of operations) this.#segments.carryOut(operation);
    this.#segments.synced(operations.length);
  }
}
