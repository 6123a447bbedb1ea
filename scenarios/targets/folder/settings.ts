/*
 * The settings of a folder. A name that begins with a capital letter is a variable of its commands and services.
 */

import { budgetRanges, type StatedBudgets } from "../../plan/budget-limits.ts";
import { issueText } from "../../shape.ts";
import { didYouMean } from "../../similar-names.ts";
import { issueOfEntry } from "./except.ts";
import { type HistorySettings, historySettingNames, readHistorySettings } from "./history-settings.ts";

/** What `--target FOLDER:name=value` and the folder's file .env say. */
export interface FolderSettings {
  readonly variables: { readonly [name: string]: string };
  /** See except.ts. */
  readonly except: readonly string[];
  /** The drivers are ordinary tests, which expect success. See suite/. */
  readonly isSuite?: true;
  /** A regular expression for the errors with which an interrupted test of a suite may fail. Absent: see suite/errors.ts. */
  readonly allowError?: string | undefined;
  /** A regular expression for the errors that are no doubt. See allowed-errors.ts. */
  readonly excuseError?: string | undefined;
  /** The services whose disks get faults. Absent: all. */
  readonly disks?: readonly string[];
  /** Whether each final check gets its own copy of the files. Absent: the runs without faults decide. */
  readonly checks?: string;
  /** A TCP connection to localhost reaches the machine that listens on its port. */
  readonly sharesLocalhost?: true;
  /** The time limit of each command. */
  readonly commandMs: number;
  /** The time that the services get for a start. */
  readonly startMs: number;
  /** The time between SIGTERM and SIGKILL. */
  readonly stopMs?: number;
  /** The simulated time at the start of a run, since 1970. */
  readonly dateMs?: number;
  /** Further lengths of outages. */
  readonly outageMs?: readonly number[];
  readonly budgets?: StatedBudgets;
  readonly history?: HistorySettings;
}

const choices = {
  driver: ["suite"],
  checks: ["shared", "separate"],
  localhost: ["shared", "separate"],
};

/** The settings that are no variables. */
export const settingNames = [
  "except",
  "disks",
  "allowError",
  "excuseError",
  ...Object.keys(choices),
  "commandMs",
  "startMs",
  "stopMs",
  "outageMs",
  "date",
  ...historySettingNames,
  ...Object.keys(budgetRanges),
];
const limitMsMax = 86_400_000;

/** Whether a setting of this name is a variable. */
export const isVariableName = (name: string): boolean => /^[A-Z_]\w*$/.test(name);

/** @param services their names */
export function readSettings(
  given: { readonly [name: string]: string },
  services: readonly string[],
): FolderSettings | { readonly problem: string } {
  // The folders that `init` and `test --keep` have stored up to 0.6.0 have strict=true.
  const { except: list, commandMs = "600000", startMs = "5000", stopMs, strict = "true", ...others } = given;
  if (strict !== "true")
    return { problem: `strict=${strict} is not possible, because a doubt never holds; remove that setting` };
  const variables = Object.fromEntries(Object.entries(others).filter(([name]) => !settingNames.includes(name)));
  const unknown = Object.keys(variables).find((name) => !isVariableName(name));
  if (unknown !== undefined) {
    const remedy = `use ${settingNames.join(", ")}, or a variable in capital letters`;
    return { problem: `${unknown} is no setting; ${didYouMean(unknown, settingNames, remedy)}` };
  }
  for (const [name, values] of Object.entries(choices))
    if (name in given && !values.some((it) => it === given[name]))
      return { problem: `${name}=${given[name]} is not known; write ${name}=${values.join(` or ${name}=`)}` };
  const lengths = given["outageMs"]?.split("+");
  const times = [
    ...Object.entries({ commandMs, startMs, ...(stopMs !== undefined && { stopMs }) }),
    ...(lengths ?? []).map((it) => ["outageMs", it] as const),
  ];
  for (const [name, text] of times) {
    if (!/^[1-9]\d*$/.test(text) || Number(text) > limitMsMax)
      return { problem: `${name}=${text} is no time; give milliseconds from 1 to ${limitMsMax}` };
  }
  const { date, allowError, excuseError } = given;
  for (const [name, pattern] of Object.entries({ allowError, excuseError })) {
    const ofPattern = pattern && problemOfErrorPattern(pattern);
    if (ofPattern) return { problem: `${name}=${pattern} ${ofPattern}` };
  }
  const dateMs = date === undefined ? undefined : dateMsOf(date);
  if (date !== undefined && dateMs === undefined)
    return {
      problem: `date=${date} is no date from 2026 to 2099; write it as 2027-03-31, or as 2027-03-31T14:30 in UTC`,
    };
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
  const { driver, disks: written = "all" } = given;
  if (services.length === 0 && (driver !== undefined || written !== "all"))
    return { problem: `the setting ${driver ? "driver" : "disks"} needs services; add a Procfile, or leave it out` };
  const disks = written === "all" ? undefined : written === "none" ? [] : written.split("+");
  const stranger = disks?.find((name) => !services.includes(name));
  if (stranger !== undefined) {
    const remedy = didYouMean(stranger, services, `write all or none, or join some of ${services.join(", ")} with +`);
    return { problem: `disks: "${stranger}" is no service; ${remedy}` };
  }
  const except = list ? list.split("+") : [];
  const [issue] = except.flatMap((entry) => issueOfEntry(entry, services) ?? []);
  if (issue !== undefined) return { problem: issueText(issue) };
  return {
    variables,
    except,
    ...stated,
    ...(driver && { isSuite: true }),
    ...(allowError && { allowError }),
    ...(excuseError && { excuseError }),
    ...(disks && { disks }),
    ...(given["checks"] && { checks: given["checks"] }),
    ...(given["localhost"] === "shared" && { sharesLocalhost: true }),
    ...(lengths && { outageMs: lengths.map(Number) }),
    ...(dateMs !== undefined && { dateMs }),
    ...(stopMs && { stopMs: Number(stopMs) }),
    ...ofHistory,
    commandMs: Number(commandMs),
    startMs: Number(startMs),
  };
}

/** Says why a value of `allowError` or `excuseError` cannot be used, with the remedy. */
export function problemOfErrorPattern(pattern: string): string | undefined {
  try {
    return new RegExp(pattern).test("")
      ? "matches even an empty error; name the honest errors, as in 'ConnectionError|503'"
      : undefined;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return `is no regular expression of JavaScript (${error.message.replace(/.*: /s, "")}); write \\ before a sign such as ( or [ to match it`;
  }
}

function dateMsOf(text: string): number | undefined {
  const match = /^(20\d\d)-(\d\d)-(\d\d)(?:T([01]\d|2[0-3]):([0-5]\d))?$/.exec(text);
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0] = match?.slice(1).map((it) => Number(it ?? 0)) ?? [];
  const lengths = [31, year % 4 === 0 ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
  if (year < 2026 || day < 1 || day > (lengths[month - 1] ?? 0)) return undefined;
  const daysBeforeYear = 365 * (year - 1970) + Math.floor((year - 1969) / 4);
  const days = lengths.slice(0, month - 1).reduce((sum, length) => sum + length, daysBeforeYear + day - 1);
  return ((24 * days + hour) * 60 + minute) * 60_000;
}
