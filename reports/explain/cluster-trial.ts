/*
 * The result of trying the failure of a small scope in whole clusters, and its text for the terminal and the page.
 */

export interface ClusterTrial {
  /** The maximum number of runs with similar faults, and with random faults. */
  readonly attempts: number;
  readonly randomAttempts?: number;
  /** The violated check of the run in the subdirectory `cluster`; absent: no attempt failed. */
  readonly failure?: string;
  /** The failed run had random faults. */
  readonly isRandom?: boolean;
}

export function clusterTrialText({ attempts, randomAttempts = 0, failure, isRandom }: ClusterTrial): string {
  if (failure === undefined)
    return `${attempts} clusters with similar faults and ${randomAttempts} with random faults did not fail`;
  return `with ${isRandom ? "random faults (the cause may differ)" : "similar faults"}, a cluster fails the check ${failure}`;
}
