/*
 * Converts the values of a configuration file to the form of the command line. Each scalar arrives as its text, and the
 * kind of the flag decides what that means: `no` is false for a switch, as in etcd's YAML 1.1, and a text for `name`.
 */

import { unreachable } from "../../../core/index.ts";
import { durationMs } from "./durations.ts";
import { type FlagName, flagTable } from "./flag-table.ts";

/** Flags that are lists in the file too. All others are one string with commas. */
const listedFlags: readonly string[] = [
  "log-outputs",
  "cipher-suites",
  "client-cert-allowed-hostname",
  "peer-cert-allowed-cn",
  "peer-cert-allowed-hostname",
];

export function flagTextOf(name: FlagName, value: unknown): string | { readonly problem: string } {
  const must = (what: string) => ({ problem: `must be ${what}, not ${described(value)}` });
  const text = typeof value === "string" ? value : undefined;
  const { kind } = flagTable[name];
  // etcd reads such a number as octal, which its writer rarely means.
  if ((kind === "whole" || kind === "duration") && /^[-+]?0[\d_]+$/.test(text ?? "")) {
    return must("written without a leading zero");
  }
  switch (kind) {
    case "switch":
      if (/^(true|yes|y|on)$/i.test(text ?? "")) return "true";
      return /^(false|no|n|off)$/i.test(text ?? "") ? "false" : must("true or false");
    case "whole":
      return integerOf(text) ?? must("an integer");
    case "duration": {
      // etcd accepts only nanoseconds here.
      const nanoseconds = integerOf(text);
      if (nanoseconds !== undefined) return `${nanoseconds}ns`;
      return text !== undefined && durationMs(text) !== undefined
        ? text
        : must("an integer number of nanoseconds or a duration such as 10s");
    }
    case "list":
      if (Array.isArray(value) && listedFlags.includes(name)) {
        return value.every((item) => typeof item === "string") ? value.join(",") : must("a list of strings");
      }
      return text ?? must("one string with comma-separated items");
    case "text":
      return text ?? must("a string");
    default:
      return unreachable(kind);
  }
}

/** Reads the forms of YAML, such as 8_589_934_592, 0x400 and 1e9. */
function integerOf(text: string | undefined): string | undefined {
  // In many languages, 10.000 means ten thousand.
  if (text === undefined || !/^[-+]?\d/.test(text) || /\.\d{3}$/.test(text)) return undefined;
  const number = Number(text.replaceAll("_", ""));
  return Number.isSafeInteger(number) ? String(number) : undefined;
}

export function described(value: unknown): string {
  if (Array.isArray(value)) return "a list";
  return typeof value === "string" ? JSON.stringify(value) : "a map";
}
