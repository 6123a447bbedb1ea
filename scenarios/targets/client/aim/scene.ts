/*
 * What a situation sees of a run, and what it asks of it.
 */
import type { ProgramFault } from "../faults.ts";
import type { Operator } from "../operator.ts";
import type { Activity } from "../rules/activity.ts";
import type { Instance } from "../rules/records.ts";

/** The run, as a situation sees it. */
export interface Scene {
  readonly activity: Activity;
  readonly nowMs: () => number;
  /** The instances that run, and the names of those that are processes. */
  readonly instances: () => readonly Instance[];
  readonly isProcess: (name: string) => boolean;
  readonly members: readonly string[];
  readonly operator: Operator;
  /** Whether a client has logged in. The operator has no user. */
  readonly usesTokens: () => boolean;
  readonly make: (fault: Omit<ProgramFault, "atMs">) => void;
  /** No situation waits for a lease with a longer time to live. */
  readonly ttlMsMax: number;
  /** The duration of an outage that waits for nothing. */
  readonly outageMs: number;
}

/** A situation that can be made now. */
export interface Opening {
  readonly faults: readonly Omit<ProgramFault, "atMs">[];
  /** Called periodically after the faults, with the calls and further faults that the situation needs. */
  readonly proceed?: () => void;
  readonly isReached: () => boolean;
  /** Called before the healing. Returns a weakness of the program that breaks no rule. */
  readonly warning?: () => string | undefined;
  /** The longest wait for `isReached`. */
  readonly waitMs: number;
  /** Returns the time of the healing. */
  readonly healsAt: (reachedMs: number) => number;
}

/** Returns a test whether such a fault has been made from now on. An earlier situation may have made one too. */
export function awaitFault({ activity: { faults } }: Scene, name: string): () => boolean {
  const { length } = faults;
  return () => faults.slice(length).some(({ fault }) => fault === name);
}

/** The time for a successor to act after a lease has expired. */
export const successionMs = 3_000;
/** The longest wait for a call of Faultline or of the program, beyond the time that it needs without load. */
export const patienceMs = 20_000;
