/*
 * The timer that a world gives to pure code.
 */

/** Calls `work` after that time; with 0, after the event that is being handled. It never calls `work` at once. */
export type Later = (delayMs: number, work: () => void) => void;
