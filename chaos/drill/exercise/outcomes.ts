/*
 * The three ways in which a story of an exercise can end early.
 */

/** An answer that no correct member gives, whatever the faults are. */
export class Mismatch extends Error {
  readonly rule: string;

  constructor(rule: string, text: string) {
    super(text);
    this.rule = rule;
  }
}

/** Something that a healthy cluster does soon has not happened. A fault or an election may explain that. */
export class Unsettled extends Error {
  readonly rule: string;

  constructor(rule: string, text: string) {
    super(text);
    this.rule = rule;
  }
}

/** A call was refused or not answered. It may still take effect, so its story must not go on. */
export class CallFailed extends Unsettled {
  /** The message of the member or of the connection. */
  readonly reason: string;

  constructor(what: string, reason: string) {
    super("call-fails", `${what} failed: ${reason}`);
    this.reason = reason;
  }
}
