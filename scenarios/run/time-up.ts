/*
 * Tells the end of a command's time from Ctrl-C. Both abort the same signal, but a user can wait for an orderly end.
 */

/** The reason of an abort after which only seconds remain. */
export class TimeIsUp extends Error {}

/** False after Ctrl-C. It also applies to a signal that combines several. */
export const isTimeUp = (signal: { readonly reason: unknown } | undefined): boolean =>
  signal?.reason instanceof TimeIsUp;
