/*
 * The errors of a test that is wrong, whatever the program does.
 */

/** The options are wrong, or the program cannot be tested. The message names the remedy. */
export class MisuseError extends Error {
  override readonly name = "MisuseError";
}

/** The Go tests of a package have ended without a failure and without a call. */
export class NoCallError extends MisuseError {}

/** A fault names a client or process that does not exist, or a command cannot be run. No seed can make that right. */
export class PlanError extends MisuseError {}
