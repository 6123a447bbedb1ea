/*
 * Reads flags from the command line and from environment variables, and checks their syntax. flags.ts checks their
 * meaning.
 */
import { unreachable } from "../../../core/index.ts";
import { shownArguments, shownValue } from "../log/redaction.ts";
import { durationMs } from "./durations.ts";
import { FlagError, misuse, refuse } from "./flag-error.ts";
import { helpText, usageText } from "./flag-help.ts";
import { type FlagName, flagTable, formerFlags, goneFlags, isFlagName } from "./flag-table.ts";
import { todaysFlags } from "./replaced-flags.ts";

export type Environment = { readonly [name: string]: string | undefined };

/** Explicitly set flags, as on the command line. */
export type Given = Map<FlagName, string>;

/** Subcommands of etcd's binary that this program does not have. */
const otherPrograms: { readonly [word: string]: string } = {
  gateway: "etcd gateway is not included in this program; give clients the endpoints of all members instead",
  "grpc-proxy": "etcd grpc-proxy is not included in this program; give clients the endpoints of all members instead",
};

/**
 * @param warnings receives one text for each flag that no longer has a meaning
 * @throws FlagError for an unknown flag, an invalid value, --help and --version
 */
export function readCommandLine(argv: readonly string[], version: readonly string[], warnings: string[] = []): Given {
  const given: Given = new Map();
  const writtenAs = new Map<string, string>();
  const shown = shownArguments(argv);
  for (let position = 0; position < argv.length; position++) {
    const word = argv[position] ?? "";
    if (position === 0 && Object.hasOwn(otherPrograms, word)) {
      throw new FlagError({ kind: "print", stdout: "", stderr: `${otherPrograms[word]}\n`, exitCode: 1 });
    }
    // A word after a password may be the rest of it, so no error quotes that word.
    const refuseIfSecret = (): void => {
      if (shown[position - 1] !== argv[position - 1])
        misuse(
          `argument ${position + 1} is not a valid flag; if it belongs to the password before it, put quotes around both`,
        );
    };
    if (!/^--?[^-]/.test(word)) {
      refuseIfSecret();
      throw new FlagError({ kind: "print", stdout: "", stderr: `"${word}" is not a valid flag\n`, exitCode: 1 });
    }
    const body = word.replace(/^--?/, "");
    const equals = body.indexOf("=");
    const written = equals < 0 ? body : body.slice(0, equals);
    const name = presentName(written, writtenAs);
    if (name === "help" || name === "h") {
      throw new FlagError({ kind: "print", stdout: helpText(argv[position + 1]), stderr: "", exitCode: 0 });
    }
    if (name === "version") {
      throw new FlagError({ kind: "print", stdout: `${version.join("\n")}\n`, stderr: "", exitCode: 0 });
    }
    if (!isFlagName(name)) {
      const kind = Object.hasOwn(goneFlags, name) ? goneFlags[name]?.kind : undefined;
      if (kind === undefined) {
        refuseIfSecret();
        const today = todaysFlags(name, equals < 0 ? argv[position + 1] : body.slice(equals + 1));
        const help = today === undefined ? usageText : `This is a flag of an older etcd; use: ${today}`;
        return misuse(`flag provided but not defined: -${name}\n${help}`);
      }
      if (equals < 0 && kind !== "switch") position += 1;
      warnings.push(goneWarning(name, equals < 0 ? argv[position] : body.slice(equals + 1)));
      continue;
    }
    if (equals >= 0) given.set(name, body.slice(equals + 1));
    else if (flagTable[name].kind === "switch") given.set(name, "true");
    else {
      position += 1;
      const value = argv[position];
      if (value === undefined) return misuse(`flag needs an argument: -${name}\n${usageText}`);
      given.set(name, value);
    }
    checkForm(name, given.get(name) ?? "");
  }
  return given;
}

/**
 * Returns the warning for a flag in `goneFlags`.
 *
 * @throws FlagError for a proxy, because a member would start instead
 */
export function goneWarning(name: string, value: string | undefined): string {
  const why = goneFlags[name]?.why ?? "";
  if (name === "proxy" && value !== "off") refuse(`--proxy=${value} is not supported by this member: ${why}`);
  return `--${name} has no effect: ${why}`;
}

/** Returns the current name of a flag. Refuses a flag that is set by both its old and its new name. */
function presentName(written: string, writtenAs: Map<string, string>): string {
  const name = Object.hasOwn(formerFlags, written) ? (formerFlags[written] ?? written) : written;
  const other = writtenAs.get(name);
  if (other !== undefined && other !== written) {
    refuse(
      `cannot set --${other === name ? written : other} and --${name} at the same time, please use --${name} only`,
    );
  }
  writtenAs.set(name, written);
  return name;
}

/**
 * Adds flags from environment variables. Refuses a flag that is set on the command line too.
 *
 * @returns warnings
 * @throws FlagError
 */
export function readEnvironment(given: Given, environment: Environment): string[] {
  const warnings: string[] = [];
  const known = new Map(Object.keys(flagTable).map((name) => [variableOf(name), name as FlagName]));
  for (const [former, name] of Object.entries(formerFlags)) known.set(variableOf(former), name);
  for (const variable of Object.keys(environment).sort((a, b) => (a < b ? -1 : 1))) {
    const value = environment[variable];
    if (!variable.startsWith("ETCD_") || value === undefined || value === "") continue;
    const name = known.get(variable);
    if (name === undefined) {
      const today = todaysFlags(variable.slice("ETCD_".length).toLowerCase().replaceAll("_", "-"), value);
      // The value may be a secret of another program, as in ETCD_ROOT_PASSWORD.
      warnings.push(`unrecognized environment variable: ${variable}${today ? `; use: ${today}` : ""}`);
      continue;
    }
    if (given.has(name)) {
      refuse(
        `conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag)): ${variable}=${shownValue(name, value)}`,
      );
    }
    const problem = formProblem(name, value);
    if (problem !== undefined) refuse(`invalid value "${value}" for ${variable}: ${problem}`);
    given.set(name, value);
  }
  return warnings;
}

/** Whether the command line or the environment contains a flag by exactly this name. */
export const isWritten = (name: string, argv: readonly string[], environment: Environment): boolean =>
  argv.some((word) => /^--?([^=]+)/.exec(word)?.[1] === name) || (environment[variableOf(name)] ?? "") !== "";

const variableOf = (flag: string): string => `ETCD_${flag.toUpperCase().replaceAll("-", "_")}`;

function checkForm(name: FlagName, value: string): void {
  const problem = formProblem(name, value);
  if (problem !== undefined) misuse(`invalid value "${value}" for flag -${name}: ${problem}\n${usageText}`);
}

/** Numbers that may be negative. */
const signedFlags: ReadonlySet<FlagName> = new Set([
  "quota-backend-bytes",
  "backend-batch-limit",
  "compaction-batch-limit",
  "max-learners",
  "distributed-tracing-sampling-rate",
]);

/** Returns the syntax error of a value, if any. */
export function formProblem(name: FlagName, value: string): string | undefined {
  switch (flagTable[name].kind) {
    case "switch":
      return switchOf(value) === undefined ? "parse error" : undefined;
    case "whole": {
      const isWhole = /^-?\d+$/.test(value) && Number.isSafeInteger(Number(value));
      return isWhole && (Number(value) >= 0 || signedFlags.has(name)) ? undefined : "parse error";
    }
    case "duration":
      return value === "" || durationMs(value) !== undefined ? undefined : "parse error";
    case "list":
    case "text":
      break;
    default:
      return unreachable(flagTable[name].kind);
  }
  if (name === "initial-cluster-state" && value !== "new" && value !== "existing") return `invalid value "${value}"`;
  return undefined;
}

/** @returns undefined for an invalid value */
export function switchOf(value: string): boolean | undefined {
  if (["1", "t", "T", "true", "TRUE", "True"].includes(value)) return true;
  if (["0", "f", "F", "false", "FALSE", "False"].includes(value)) return false;
  return undefined;
}
