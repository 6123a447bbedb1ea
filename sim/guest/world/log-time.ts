/*
 * Gives a line of a log the time of the history. A node's own clock began before the history, and faults move it.
 */

/** With or without a date, as zap, slog, logrus, klog and Go's package log write it. */
const timestamp = /(?:\d{4}[-/]\d\d[-/]\d\d[T ])?\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?/;
/** A later time belongs to the message. */
const startMax = 48;

/** A line without a time of its own stays as it is. */
export const withHistoryTime = (line: string, atMs: number): string =>
  line.replace(timestamp, (own: string, start: number) =>
    start > startMax ? own : `${(Math.floor(atMs) / 1_000).toFixed(3)} s`,
  );
