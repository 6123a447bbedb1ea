/*
 * The part of a cause that mostly stays the same in all runs of one bug. A cause must be narrow, because its excuse must not
 * cover another bug. So one bug has many causes, and reports group them by their traits.
 */

export interface Traits {
  /** Failures of one family often accompany each other. Absent: the failure is never the side effect of another. */
  readonly family?: "data" | "halt";
  /** Failures of different kinds share an entry only if one is a side effect of the other. */
  readonly kind: string;
  /** The logged errors of a halt. */
  readonly signs: readonly string[];
  /** The functions in which a node is blocked. */
  readonly blocked: readonly string[];
}

/** The traits of a failure that one text identifies, such as the signature of a crash or the rule of a wrong read. */
export const traitsOfText = (kind: string): Traits => ({ kind, signs: [], blocked: [] });

export const countOf = ({ signs, blocked }: Traits): number => signs.length + blocked.length;

/**
 * Whether the second failure is probably the first one with further, incidental signs. Two different deadlocks can block
 * the same caller, so one shared function is not enough: most must be the same. A retry loop has only its error, and
 * sometimes the functions that wait for its present attempt.
 */
export const isCoreOf = (core: Traits, other: Traits): boolean =>
  core.kind === other.kind &&
  isWithin(core, other) &&
  (core.blocked.length === 0 || 2 * core.blocked.length > other.blocked.length);

const isWithin = (part: Traits, whole: Traits): boolean =>
  part.signs.every((it) => whole.signs.includes(it)) && part.blocked.every((it) => whole.blocked.includes(it));
