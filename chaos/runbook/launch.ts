/*
 * Reads the command line of a member from the files that the steps of a runbook wrote, as systemd or the kubelet would.
 * It supports only what decides the command line and the environment: users, limits and volumes have no effect.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parse } from "yaml";
import { unreachable } from "../../core/index.ts";
import type { Launch, Variables } from "../../scenarios/catalog/runbooks/runbook.ts";

export interface LaunchCommand {
  /** For a shell. */
  readonly line: string;
  readonly variables: Variables;
}

/** @param directory base of relative paths @throws if a file is missing or names no command */
export function commandOfLaunch(launch: Launch, directory: string): LaunchCommand {
  switch (launch.type) {
    case "command":
      return { line: launch.line, variables: {} };
    case "unit":
      return commandOfUnit(resolve(directory, launch.file), directory);
    case "manifest":
      return commandOfPod(resolve(directory, launch.file));
    default:
      return unreachable(launch);
  }
}

function commandOfUnit(file: string, directory: string): LaunchCommand {
  const dropIns = existsSync(`${file}.d`) ? readdirSync(`${file}.d`).sort() : [];
  const entries = [file, ...dropIns.map((name) => join(`${file}.d`, name))].map(textOf).flatMap(assignmentsOf);
  const valuesOf = (key: string): string[] => entries.filter(([name]) => name === key).map(([, value]) => value);
  const line = valuesOf("ExecStart").at(-1) ?? "";
  if (line === "") throw new Error(`${file} has no ExecStart`);
  const files = valuesOf("EnvironmentFile").map((path) => textOf(resolve(directory, path.replace(/^-/, ""))));
  return { line, variables: Object.fromEntries([...valuesOf("Environment"), ...files].flatMap(assignmentsOf)) };
}

function commandOfPod(file: string): LaunchCommand {
  const command: unknown = parse(textOf(file))?.spec?.containers?.[0]?.command;
  if (!Array.isArray(command)) throw new Error(`${file} has no container with a command`);
  return { line: command.join(" "), variables: {} };
}

const textOf = (file: string): string => readFileSync(file, "utf8");

const assignmentsOf = (text: string): [string, string][] =>
  [...text.matchAll(/^(\w+)=("?)(.*)\2$/gm)].map(([, name = "", , value = ""]) => [name, value]);
