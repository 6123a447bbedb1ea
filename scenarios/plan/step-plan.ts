/*
 * A run of a small scope as data: a setup and a list of steps. A small scope simulates only a part of a member, without
 * clients and without a timeline. Any step can be removed, and the rest can still run, which makes shrinking possible.
 */

export const stepPlanFormat = "faultline-steps";
export const stepPlanVersion = 1;

export const smallScopeNames = ["raft", "store", "server"] as const;
export type SmallScopeName = (typeof smallScopeNames)[number];

export const scopeNames = [...smallScopeNames, "cluster"] as const;
export type ScopeName = (typeof scopeNames)[number];

/** `Setup` and `Step` are JSON values that the scope defines. */
export interface StepPlan<Setup = unknown, Step = unknown> {
  readonly format: typeof stepPlanFormat;
  readonly version: typeof stepPlanVersion;
  readonly scope: SmallScopeName;
  /** Determines the random numbers that are not part of a step, such as the election timeouts of members. */
  readonly seed: number;
  readonly setup: Setup;
  readonly steps: readonly Step[];
}
