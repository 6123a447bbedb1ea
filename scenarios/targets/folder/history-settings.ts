/*
 * The settings of a folder that say how its history is checked. They mean what the flags of `faultline check` mean.
 */

import { type Workload, workloadNames } from "../../check/jepsen/workload.ts";
import { didYouMean } from "../../similar-names.ts";
import { type LevelName, levelNames } from "../../workloads/transactions/isolation/levels.ts";

/** A folder that has any of them must write a history, unless its workload is "none". */
export interface HistorySettings {
  readonly workload?: Workload | "none" | undefined;
  readonly level?: LevelName | undefined;
  readonly initialValue?: string | undefined;
  readonly allowNegativeBalances?: boolean;
}

/** The names of the settings. */
export const historySettingNames = ["workload", "level", "initialValue", "allowNegativeBalances"];

const choices = {
  workload: [...workloadNames, "none" as const],
  level: levelNames,
  allowNegativeBalances: ["true", "false"],
};

/** Returns no field if none of them is given, because the hash of such a folder must stay the same. */
export function readHistorySettings(given: {
  readonly [name: string]: string;
}): { readonly history?: HistorySettings } | { readonly problem: string } {
  if (!historySettingNames.some((name) => name in given)) return {};
  for (const [name, values] of Object.entries<readonly string[]>(choices)) {
    const text = given[name];
    if (text !== undefined && !values.includes(text))
      return {
        problem: `${name}=${text} is not known; ${didYouMean(text, values, `use one of ${values.join(", ")}`)}`,
      };
  }
  const history = {
    workload: choices.workload.find((name) => name === given["workload"]),
    level: choices.level.find((name): name is LevelName => name === given["level"]),
    initialValue: given["initialValue"],
    allowNegativeBalances: given["allowNegativeBalances"] === "true",
  };
  const problem = history.workload && history.workload !== "none" && misfitOfSettings(history, history.workload);
  return problem ? { problem } : { history };
}

/** Names a setting that this workload cannot have, with the remedy. */
export function misfitOfSettings(settings: HistorySettings, workload: Workload): string | undefined {
  if (settings.level !== undefined && workload !== "list-append" && workload !== "rw-register")
    return `the workload ${workload} has no transactions; leave out the setting level`;
  return settings.allowNegativeBalances && workload !== "bank"
    ? `the workload ${workload} is no bank; leave out the setting allowNegativeBalances`
    : undefined;
}

/** The checkers advise flags of `faultline check`. A folder has settings in their place. */
export const withSettingsForFlags = (text: string): string =>
  text
    .replace(/--initial-value/g, "--initialValue")
    .replace(/--allow-negative-balances/g, "allowNegativeBalances=true")
    .replace(/--(workload|level|initialValue)( ?)/g, (_, name, space) => `${name}${space && "="}`);
