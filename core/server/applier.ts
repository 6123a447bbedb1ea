/*
 * Applies committed entries in order, within the budget of each step. A delete of 300,000 keys takes seconds.
 * Between its slices the member sends heartbeats, appends to its log and serves reads of the state before the delete.
 * The keys of a received snapshot are loaded in the same way, before the entries after it.
 */
import type { Applied, RoomOf, StateMachine } from "../apply/state-machine.ts";
import type { MemberConfig } from "../config.ts";
import type { Entry } from "../raft/message.ts";
import { costOf, type Sliced } from "../sliced.ts";
import type { StepBudget } from "../step-budget.ts";
import type { WatchHub } from "../watch/hub.ts";

interface ApplierOptions {
  readonly machine: StateMachine;
  readonly hub: Pick<WatchHub, "acceptsRevision" | "reset">;
  readonly budget: StepBudget;
  readonly config: Pick<MemberConfig, "keysPerStepMax">;
  readonly roomOf: RoomOf;
  readonly onApplied: (entry: Entry, applied: Applied) => void;
}

/** `applyLagEntriesMax` bounds the entries that wait, because writes are refused above it. */
export class Applier {
  readonly #options: ApplierOptions;
  readonly #costMax: number;
  /** Committed entries in batches, and the position of the next entry in the first batch. */
  readonly #batches: (readonly Entry[])[] = [];
  #position = 0;
  /** The rest of the next entry, if an earlier step began it. */
  #suspended: Sliced<Applied> | undefined;
  /** The rest of the load of a snapshot. */
  #loading: Sliced<void> | undefined;

  constructor(options: ApplierOptions) {
    this.#options = options;
    this.#costMax = options.config.keysPerStepMax;
  }

  /** True while committed entries or a load wait for a later step. */
  get isBusy(): boolean {
    return this.#batches.length > 0 || this.#loading !== undefined;
  }

  /** True while keys and leases must not be used. */
  get isLoading(): boolean {
    return this.#loading !== undefined;
  }

  /** A snapshot has replaced the backend. A small one is loaded when this returns. */
  beginLoad(): void {
    this.#loading = this.#options.machine.load(this.#costMax);
    this.continueLoad(this.#costMax);
  }

  continueLoad(costMax: number): void {
    for (let cost = 0; this.#loading !== undefined && cost < costMax;) {
      const piece = this.#loading.next();
      if (piece.done !== true) cost += piece.value;
      else {
        this.#loading = undefined;
        this.#options.hub.reset();
      }
    }
  }

  /** @param committed at least one entry */
  add(committed: readonly Entry[]): void {
    this.#batches.push(committed);
  }

  /** Applies entries until this step has done enough. Returns true when it completed at least one. */
  advance(nowMs: number): boolean {
    const { machine, hub, budget, roomOf, onApplied } = this.#options;
    const before = machine.appliedIndex;
    while (budget.mayWrite && hub.acceptsRevision && !this.isLoading) {
      const batch = this.#batches[0];
      const entry = batch?.[this.#position];
      if (batch === undefined || entry === undefined) break;
      const begun = this.#suspended ?? machine.begin(entry, nowMs, roomOf);
      const applied = "changes" in begun ? begun : this.#run(begun);
      if (applied === undefined) break;
      budget.noteWrite(costOf(1, entry.data.length));
      this.#position += 1;
      if (this.#position === batch.length) {
        this.#batches.shift();
        this.#position = 0;
      }
      onApplied(entry, applied);
    }
    return machine.appliedIndex > before;
  }

  #run(work: Sliced<Applied>): Applied | undefined {
    const { budget, machine } = this.#options;
    while (budget.mayWrite) {
      const piece = work.next();
      if (piece.done === true) {
        // The step ends between two entries. Otherwise work that waits for that moment might never see it.
        if (this.#suspended !== undefined) budget.endWrites();
        this.#suspended = undefined;
        return piece.value;
      }
      budget.noteWrite(piece.value);
    }
    this.#suspended = work;
    machine.store.suspend();
    return undefined;
  }
}
