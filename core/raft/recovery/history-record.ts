/*
 * What a member keeps beside its log, so that no later start destroys writes that only it may have. The world stores the
 * record with the identity of the member: a snapshot replaces the backend, and a salvage or a forced new cluster the log.
 */

export interface HistoryRecord {
  /** Why the member has stopped for its diverged history, and the remedy. It never starts on this disk again. */
  readonly divergence?: string;
}

/** Returns why the member must not start; undefined if it may. Ask before anything on the disk is changed. */
export const refusalOfStart = ({ divergence }: HistoryRecord): string | undefined => divergence;
