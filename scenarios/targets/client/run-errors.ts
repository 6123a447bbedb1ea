/*
 * The errors that end the run of a program early. Their class says whose failure it is.
 */

/** An instance or a helper has failed. In `faultline run`, no other error is a violation. */
export class CommandFailed extends Error {
  /** The message without the number of the instance and without the values that differ between seeds. */
  readonly kind: string;

  constructor(message: string, kind: string) {
    super(message);
    this.kind = kind;
  }
}

/** An instance has not ended. If that needs no fault, it is a server, and the command line is wrong. */
export class KeepsRunning extends CommandFailed {
  /** The message for a run that had nothing to heal. */
  readonly withoutFaults: string;

  constructor(message: string, kind: string, withoutFaults: string) {
    super(message, kind);
    this.withoutFaults = withoutFaults;
  }
}

/** The run cannot go on, and the program is not to blame. Its verdict is unknown, unless a check of the store objects. */
export class RunStopped extends Error {}

/** The members cannot go on. The checks of the store say why. */
export class MembersFailed extends RunStopped {}

/** Faultline or its machine has failed, or has reached a limit. That says nothing about the code under test. */
export class HostError extends Error {
  /** Commands print such an error without a stack, and exit with 3. */
  override readonly name = "HostError";
}
