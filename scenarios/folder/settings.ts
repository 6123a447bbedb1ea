/*
 * The settings of a folder. A name that begins with a capital letter is a variable of its commands and services.
 */

import { budgetRanges, type StatedBudgets } from "../budget/limits.ts";
import { didYouMean } from "../similar-names.ts";
import { exclusions } from "./except.ts";
import { type HistorySettings, historySettingNames, readHistorySettings } from "./history/settings.ts";

/** What `--target FOLDER:name=value` and the folder's file .env say. */
export interface FolderSettings {
  readonly variables: { readonly [name: string]: string };
  /** See except.ts. */
  readonly except: readonly string[];
  /** The time limit of each command. */
  readonly commandMs: number;
  /** The time that the services get for a start. */
  readonly startMs: number;
  readonly budgets?: StatedBudgets;
  readonly history?: HistorySettings;
}

const ownNames = ["except", "commandMs", "startMs", ...historySettingNames, ...Object.keys(budgetRanges)];
const limitMsMax = 86_400_000;

/** @param services their names */
export function readSettings(
  given: { readonly [name: string]: string },
  services: readonly string[],
): FolderSettings | { readonly problem: string } {
  const { except: list, commandMs = "600000", startMs = "5000", ...others } = given;
  const variables = Object.fromEntries(Object.entries(others).filter(([name]) => !ownNames.includes(name)));
  const unknown = Object.keys(variables).find((name) => !/^[A-Z_]\w*$/.test(name));
  if (unknown !== undefined) {
    const remedy = `use ${ownNames.join(", ")}, or a variable in capital letters`;
    return { problem: `${unknown} is no setting; ${didYouMean(unknown, ownNames, remedy)}` };
  }
  for (const [name, text] of Object.entries({ commandMs, startMs })) {
    if (!/^[1-9]\d*$/.test(text) || Number(text) > limitMsMax)
      return { problem: `${name}=${text} is no time; give milliseconds from 1 to ${limitMsMax}` };
  }
  const budgets: Record<string, number> = {};
  for (const [name, { min, max }] of Object.entries(budgetRanges)) {
    const text = given[name];
    if (text === undefined) continue;
    if (!/^\d+$/.test(text) || Number(text) < min || Number(text) > max)
      return { problem: `${name}=${text} is no budget; give an integer from ${min} to ${max}` };
    budgets[name] = Number(text);
  }
  // The hash of a folder without budgets must stay the same.
  const stated = Object.keys(budgets).length > 0 && { budgets };
  const ofHistory = readHistorySettings(given);
  if ("problem" in ofHistory) return ofHistory;
  const except = list ? list.split("+") : [];
  const choices = [...exclusions, ...services];
  const all = [...choices, ...services.flatMap((service) => exclusions.map((kind) => `${service}.${kind}`))];
  const wrong = except.find((name) => !all.includes(name));
  if (wrong === undefined)
    return { variables, except, ...stated, ...ofHistory, commandMs: Number(commandMs), startMs: Number(startMs) };
  const ofOne = services.length > 0 ? `, or name one fault of one service, as in ${services[0]}.kill` : "";
  const remedy = didYouMean(wrong, all, `join some of ${choices.join(", ")} with +${ofOne}`);
  return { problem: `except: "${wrong}" is no fault and no service; ${remedy}` };
}
