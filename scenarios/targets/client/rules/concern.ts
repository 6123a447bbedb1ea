/*
 * The rules for a program, which need no knowledge of its purpose, and the form of their results.
 */
import type { Activity } from "./activity.ts";
import type { Instance } from "./records.ts";

export const programRules = {
  "leased-key-lost": {
    meaning: "if an instance loses a key whose lease it kept alive, it writes the key again after the healing",
    repair:
      "when the keep-alive ends, grant a new lease and write the key again; end each wait that needs the old lease",
  },
  "expired-lease-renewed": {
    meaning: "an instance stops renewing a lease after the reply that it has expired",
    repair: "treat a keep-alive reply without a TTL as the loss of the lease, and of all its keys and locks",
  },
  "watch-lost": {
    meaning: "if a fault or a compaction ends a watch, the instance has opened it again after the healing",
    repair: "open the watch again whenever it ends; after a compaction, read the range first",
  },
  "watch-skips-changes": {
    meaning: "a watch that is opened again skips no change, unless the instance reads the range",
    repair: "start the new watch at the revision after the last event, or read the range and watch from there",
  },
  "endless-retry": {
    meaning: "after the healing, an instance does not repeat a refused call without end",
    repair: "a retry cannot end this error; first replace the lease, the revision or the token that the call uses",
  },
  "unfenced-write": {
    meaning: "once the next holder of a lock has written, the former holder makes no unconditional write",
    repair: "write in a transaction that compares the create revision of the lock's key",
  },
} as const;
export type ProgramRule = keyof typeof programRules;

export const isProgramRule = (name: string): name is ProgramRule => Object.hasOwn(programRules, name);
export const programRuleNames = Object.keys(programRules).filter(isProgramRule);

export interface Subject {
  /** "lock": the leased key of a lock. "restart": a watch that is opened again. "refusal": a request and its error. */
  readonly kind: "key" | "lock" | "watch" | "restart" | "refusal";
  readonly key: string;
  /** The instance has lacked it since then. */
  readonly sinceMs: number;
}

/** A rule that an instance does not keep at the moment. It becomes a finding if it lasts until `dueMs`. */
export interface Concern {
  readonly rule: ProgramRule;
  readonly instance: string;
  /** One sentence that begins with the instance. */
  readonly text: string;
  readonly dueMs: number;
  /** The ids of the calls and watches that show it. */
  readonly calls: readonly number[];
  readonly watches: readonly number[];
  /** What a run without faults must also end, or be refused, to show that the program means to. */
  readonly subject?: Subject;
  /** The expiry of the lease that it is about. */
  readonly expiry?: { readonly atMs: number; readonly text: string };
}

/** What a rule judges. */
export interface Evidence {
  readonly activity: Activity;
  /** The instances that run. */
  readonly instances: readonly Instance[];
  readonly nowMs: number;
  /** The time that an instance has to recover. Undefined: {@link recoveryMs}, or the TTL of its lease if that is longer. */
  readonly recoverMs: number | undefined;
}

/** Longer than the backoff of gRPC after an outage of a minute. */
export const recoveryMs = 30_000;

export const secondsText = (ms: number): string => `${Math.round(ms / 1_000)} s`;
