/*
 * Errors that are shown to the operator. They are separate from the code that throws them, so that the program can report
 * an error without loading all of it.
 */

/** The member cannot start. `message` is the log message; `error` is the cause, with etcd's text where etcd has one. */
export class StartError extends Error {
  override readonly name = "StartError";
  readonly error: string;
  constructor(message: string, error: string) {
    super(message);
    this.error = error;
  }
}

/** An earlier process of the member has stopped for its diverged history. */
export class DivergedError extends StartError {
  constructor(error: string) {
    super("refusing to start: the history of this member differs from its cluster's", error);
  }
}

/** An invalid backend. The message names the file. */
export class BackendError extends Error {
  override readonly name = "BackendError";
}

/** A record or a page of the backend is proven to be damaged. A member repairs that; the message is for tools and clients. */
export class DamagedBackend extends BackendError {
  /** The place and the problem, without a remedy. */
  readonly finding: string;
  constructor(finding: string) {
    super(
      `${finding}; use another member, or an earlier snapshot. A member repairs this only while another member is intact`,
    );
    this.finding = finding;
  }
}

/** An invalid file in the directory of a log. The message names it. */
export class LogError extends Error {
  override readonly name = "LogError";
}

/** What an operator can do about files that are proven damaged or missing. They may still be the only copy of some writes. */
export const replacementRemedy =
  "move the data directory aside, then restore it from an exact copy, or remove this member from the cluster and add it again";
