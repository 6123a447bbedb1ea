/*
 * The budgets that a user can state, and their defaults.
 */

/** A store file has these fields in `limits`, and a folder has them as settings. A demanding target gets larger defaults. */
export interface BudgetLimits {
  /** The system calls of a burst in the simulator. Default: 125,000. */
  readonly events: number;
  /** The log lines of a burst, each counted as at least 200 bytes. Default: 10, and 40 for a folder or in a drill. */
  readonly outputMb: number;
  /** The files of all nodes. Default: 400, and 2,000 in a drill. */
  readonly diskMb: number;
  /** The resident memory of each native node. Default: 600, and 2,000 in a drill. */
  readonly residentMb: number;
  /** The threads of all processes of each native node. Default: 2,000. */
  readonly threads: number;
}

/** The name of a budget is that of its limit. */
export type BudgetName = keyof BudgetLimits;
/** The more specific budgets come first. */
export const budgetNames: readonly BudgetName[] = ["threads", "residentMb", "diskMb", "outputMb", "events"];
/** The limits that replace defaults. */
export type StatedBudgets = { readonly [Name in keyof BudgetLimits]?: number | undefined };

/** Each ends a runaway node within seconds, and before the command has a gigabyte. */
export const simulatedBudgets: BudgetLimits = {
  events: 125_000,
  outputMb: 10,
  diskMb: 400,
  residentMb: 600,
  threads: 2_000,
};

/** The defaults of a run without faults, which shows what the target needs. */
export const largeBudgets: BudgetLimits = {
  events: 650_000,
  outputMb: 40,
  diskMb: 2_000,
  residentMb: 4_500,
  threads: 4_000,
};

/** A real node gets more calls, sizes its heap by the real machine, and needs real blocks to preallocate a file. */
export const drillBudgets: BudgetLimits = { ...simulatedBudgets, outputMb: 40, diskMb: 2_000, residentMb: 2_000 };

/** The values that a user may state. */
export const budgetRanges: { readonly [Name in BudgetName]: { readonly min: number; readonly max: number } } = {
  events: { min: 1_000, max: 1_000_000_000 },
  outputMb: { min: 1, max: 10_000 },
  diskMb: { min: 1, max: 1_000_000 },
  residentMb: { min: 1, max: 1_000_000 },
  threads: { min: 1, max: 100_000 },
};

/** What a target says about its budgets. */
export interface BudgetTerms {
  readonly stated: StatedBudgets;
  /** The machine of a folder's commands. Each of them may print 200,000 lines, and more is a violation. */
  readonly tester?: string;
  /** Tells the user how to state that limit. Absent: the target has no settings. */
  readonly howToState?: (name: BudgetName, value: number) => string;
}

/** @param file the name of the store file */
export const termsOfStore = (limits: StatedBudgets | undefined, file: string): BudgetTerms => ({
  stated: limits ?? {},
  howToState: (name, value) => `write limits: { ${name}: ${value} } in ${file}`,
});

/** @param stated from the settings of the folder @param hasFlags `faultline test` has generated it */
export const termsOfFolder = (tester: string, stated: StatedBudgets = {}, hasFlags = false): BudgetTerms => ({
  stated,
  tester,
  howToState: (name, value) =>
    hasFlags ? `add --set ${name}=${value}` : `write ${name}=${value} in the folder's file .env`,
});
