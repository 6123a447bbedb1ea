/*
 * Data that all checks of a history share: the compact history, the linearizability decision and the revision log. Each
 * is derived at most once.
 */

import { compileHistory } from "../history/compile-history.ts";
import type { HistoryEvent } from "../history/history.ts";
import type { ClusterEvent, CompactHistory } from "../history/operations.ts";
import { type Fit, fitOrder } from "./order/fit-order.ts";
import { type Decision, decideLinearizable } from "./order/linearizable.ts";
import type { RevisionLog } from "./revision-log.ts";
import type { CheckBudget } from "./verdict.ts";

/** Parameters of the checks. The defaults suit members with default settings. */
export interface CheckOptions {
  /** Election timeout of the members. Default 1,000. */
  readonly electionTimeoutMs?: number;
  /** Time limit for the first acknowledged write in the liveness phase. Default 20,000. */
  readonly progressBoundMs?: number;
  /**
   * How much earlier than its time to live a lease may appear to end, because of clock drift and the resolution of
   * timestamps. Default 0. With 0, early ends are not checked after a clock drift. They are never checked after a clock
   * jump.
   */
  readonly leaseEarlySlackMs?: number;
  /**
   * How much later a lease may end than the time to live and an election timeout after its last renewal, leader change
   * or fault. Default 3,000.
   */
  readonly leaseLateSlackMs?: number;
  /**
   * Longest time between two checkpoints of a lease. 0: no checkpoints, so that a new leader restarts the time of all
   * leases. Default 0.
   */
  readonly leaseCheckpointMs?: number;
  /**
   * An open watch must have delivered every change that was acknowledged this long before the end of the final phase.
   * Default 3,000.
   */
  readonly watchDelayMs?: number;
  /** Prefix of the keys that are locks: "prefix/name/holder". Default "lock/". */
  readonly lockPrefix?: string;
}
export const defaultCheckOptions: Required<CheckOptions> = {
  electionTimeoutMs: 1_000,
  progressBoundMs: 20_000,
  leaseEarlySlackMs: 0,
  leaseLateSlackMs: 3_000,
  leaseCheckpointMs: 0,
  watchDelayMs: 3_000,
  lockPrefix: "lock/",
};

export interface Compaction {
  readonly revision: number;
  /** Position in the history of the event that requested it. */
  readonly at: number;
}

function compactionsOf(history: CompactHistory): Compaction[] {
  const found: Compaction[] = [];
  for (const op of history.ops) {
    if (op.step.kind === "compact" && op.outcome !== "failed") found.push({ revision: op.step.revision, at: op.call });
  }
  for (const { at, event } of history.clusterEvents) {
    if (event.type === "autoCompaction") found.push({ revision: event.revision, at });
  }
  return found;
}

/** What the checks of one history share. Each part is computed once, when a check first needs it. */
export class CheckContext {
  readonly events: readonly HistoryEvent[];
  readonly options: Required<CheckOptions>;
  readonly budget: CheckBudget;
  #quiet: ClusterEvent | undefined;
  #history: CompactHistory | undefined;
  #decision: Decision | undefined;
  #fit: Fit | undefined;
  #compactions: readonly Compaction[] | undefined;

  constructor(events: readonly HistoryEvent[], options: Required<CheckOptions>, budget: CheckBudget) {
    this.events = events;
    this.options = options;
    this.budget = budget;
  }

  get history(): CompactHistory {
    this.#history ??= compileHistory(this.events);
    return this.#history;
  }

  /** The time since which nothing is broken: when everything was last healed, or the start of the final phase. */
  get quietMs(): number | undefined {
    const { clusterEvents } = this.history;
    this.#quiet ??=
      clusterEvents.findLast(({ event }) => event.type === "fault" && event.fault === "healAll") ??
      clusterEvents.find(({ event }) => event.type === "phase" && event.phase === "final");
    return this.#quiet?.event.atMs;
  }

  get decision(): Decision {
    this.#decision ??= decideLinearizable(this.history, this.budget.steps);
    return this.#decision;
  }

  /** Several orders can be legal. This is the one that agrees best with the watches and the serializable reads. */
  get fit(): Fit {
    this.#fit ??= fitOrder(this, this.decision, this.budget.steps);
    return this.#fit;
  }

  /** Every compaction that may have happened: requested by a client whose call did not fail, or started by a member. */
  get compactions(): readonly Compaction[] {
    this.#compactions ??= compactionsOf(this.history);
    return this.#compactions;
  }

  get log(): RevisionLog {
    return this.fit.log;
  }
}
