/*
 * The result of trying the failure of a simulated etcd on real processes, and its text for the terminal and the page.
 */

export type DrillTrial =
  | {
      /** The drills that gave a result. They end with the first one that shows the failure. */
      readonly attempts: number;
      /** The last drill broke the same rule as the simulation. */
      readonly isShown: boolean;
      /** The directory of the last drill, below that of the simulated run. */
      readonly directory: string;
      /** The kinds of faults that the last drill skipped. */
      readonly skipped: readonly string[];
    }
  | { readonly problem: string };

export function drillTrialText(trial: DrillTrial): string {
  if ("problem" in trial) return `not tried on real processes: ${trial.problem}`;
  const { attempts, isShown, skipped } = trial;
  const without = skipped.length === 0 ? "" : `, in which faults of these kinds were skipped: ${skipped.join(", ")}`;
  if (isShown) return `real processes broke the same rule in drill ${attempts}${without}`;
  const drills = attempts === 1 ? "1 drill" : `${attempts} drills`;
  const reason = skipped.length === 0 ? "their timing differs" : "the failure may need those faults";
  return `real processes did not break this rule in ${drills}${without}; ${reason}, so this refutes nothing`;
}
