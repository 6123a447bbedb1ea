/*
 * The ways in which a story of an exercise can end early.
 */

export abstract class EarlyEnd extends Error {
  readonly rule: string;
  /** The call that went wrong, where one rule covers many calls. It becomes part of the cause. */
  readonly call: string | undefined;

  constructor(rule: string, text: string, call?: string) {
    super(text);
    this.rule = rule;
    this.call = call;
  }
}

/** An answer that no correct member gives, whatever the faults are. */
export class Mismatch extends EarlyEnd {}

/** A call that must be refused has succeeded. */
export class NotRefused extends Mismatch {
  readonly kind: string;

  constructor(rule: string, text: string, call: { readonly text: string; readonly kind: string }) {
    super(rule, text, call.text);
    this.kind = call.kind;
  }
}

/** Wrong answers to calls that do not depend on each other. */
export class Mismatches extends Error {
  readonly all: readonly Mismatch[];

  constructor(all: readonly Mismatch[]) {
    super(all.map(({ message }) => message).join("; "));
    this.all = all;
  }
}

/** Something that a healthy cluster does soon has not happened. A fault or an election may explain that. */
export class Unsettled extends EarlyEnd {}

/** The rule of a story whose revision a compaction has removed. */
export const lostRevision = "revision-compacted";

/** A call was refused or not answered. It may still take effect, so its story must not go on. */
export class CallFailed extends Unsettled {
  /** The message of the member or of the connection. */
  readonly reason: string;

  constructor(call: string, reason: string) {
    // API v2 calls a compacted history cleared.
    super(/compacted|cleared/.test(reason) ? lostRevision : "call-fails", `${call} failed: ${reason}`, call);
    this.reason = reason;
  }
}
