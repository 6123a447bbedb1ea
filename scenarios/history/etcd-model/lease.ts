/*
 * The times at which a lease may end, as a sequential specification in milliseconds of one clock. A lease never ends
 * before its time to live has passed since the last renewal. It may end later, because a new leader restarts the time
 * of every lease and adds an election timeout. With checkpoints, a new leader continues from the last recorded
 * remaining time.
 *
 * Source: etcd v3 API, Lease; expiry and leader change.
 */
export interface LeaseWindow {
  readonly ttlMs: number;
  /** The lease must not end before this time. */
  readonly earliestEndMs: number;
  /** The lease has ended by this time if there is a leader. */
  readonly latestEndMs: number;
}
export type LeaseEvent =
  /** An answered grant or renewal. It took effect at some time between call and answer. */
  | { readonly type: "renewed"; readonly calledMs: number; readonly answeredMs: number; readonly ttlMs: number }
  /**
   * A new leader, or another event that may have stopped the clock of the lease. For a new leader, `outageMs` is the
   * time before it during which there may have been no leader. `mayStall`: from now on a leader may stay in office
   * without committing entries, so its checkpoints limit nothing.
   */
  | { readonly type: "restarted"; readonly atMs: number; readonly outageMs?: number; readonly mayStall?: boolean };

export interface LeaseRules {
  readonly electionTimeoutMs: number;
  /** Longest time between two checkpoints of a lease with that much time left. 0: no checkpoints. */
  readonly checkpointMs: number;
}

/** A checkpoint rounds the remaining time up to whole seconds, so each new leader may add this much. */
const checkpointRoundingMs = 1_000;

/** @param events renewals first, ordered by call; then restarts, ordered by time */
export function leaseWindow(events: readonly LeaseEvent[], rules: LeaseRules): LeaseWindow | undefined {
  let window: LeaseWindow | undefined;
  let renewedMs = 0;
  /** With checkpoints, a leader change prolongs a lease by at most the time since the last checkpoint. */
  let checkpointedEndMs = 0;
  for (const event of events) {
    if (event.type === "renewed") {
      const endMs = event.answeredMs + event.ttlMs + rules.electionTimeoutMs;
      window = {
        ttlMs: event.ttlMs,
        earliestEndMs: Math.max(window?.earliestEndMs ?? 0, event.calledMs + event.ttlMs),
        latestEndMs: Math.max(window?.latestEndMs ?? 0, endMs),
      };
      checkpointedEndMs = window.latestEndMs;
      renewedMs = event.calledMs;
    } else if (window !== undefined) {
      const latestEndMs = Math.max(window.latestEndMs, event.atMs + window.ttlMs + rules.electionTimeoutMs);
      window = { ttlMs: window.ttlMs, earliestEndMs: window.earliestEndMs, latestEndMs };
      if (event.mayStall === true) checkpointedEndMs = Number.POSITIVE_INFINITY;
      if (event.outageMs !== undefined && event.atMs >= renewedMs) {
        const extensionMs = rules.electionTimeoutMs + Math.max(rules.electionTimeoutMs, checkpointRoundingMs);
        checkpointedEndMs += event.outageMs + rules.checkpointMs + extensionMs;
      }
    }
  }
  if (window === undefined || rules.checkpointMs === 0) return window;
  return { ...window, latestEndMs: Math.min(window.latestEndMs, checkpointedEndMs) };
}
