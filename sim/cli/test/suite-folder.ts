/*
 * Generates the folder of commands that `faultline test` searches.
 */

import { existsSync, readdirSync } from "node:fs";
import { basename, relative } from "node:path";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { isReadable } from "../../../reports/host/paths.ts";
import { settingWithoutSecrets } from "../../../reports/host/secrets.ts";
import {
  composeFileName,
  composeNameIn,
  isProcfileName,
  noteOnManifests,
} from "../../../reports/load/folder-target.ts";
import { type ProjectSettings, projectFileName } from "../../../scenarios/targets/folder/project.ts";
import { problemOfErrorPattern } from "../../../scenarios/targets/folder/settings.ts";
import { checkCommand, commandOfWords, filesOfCheck, pathOfProgram } from "../generated/command-words.ts";
import type { GeneratedFolder } from "../generated/folder-search.ts";

/** The flags that enter the folder. */
export interface SuiteFlags {
  readonly in?: string;
  readonly as?: string;
  readonly file?: readonly string[];
  readonly disks?: readonly string[];
  readonly except?: readonly string[];
  readonly set?: readonly string[];
  readonly allowError?: readonly string[];
  readonly excuseError?: readonly string[];
  readonly check?: string;
  readonly commandS: number;
}

const driverName = "singleton_driver_tests";

const joined = (lists: readonly string[]): string => lists.flatMap((list) => list.split(/[+,]/)).join("+");

/** @param words the command @throws UsageError */
export function generateSuiteFolder(words: readonly string[], flags: SuiteFlags): GeneratedFolder {
  const { file = [], disks = ["none"], except = [], set = [], allowError = [], excuseError = [], commandS } = flags;
  for (const [flag, patterns] of Object.entries({ "--allow-error": allowError, "--excuse-error": excuseError }))
    for (const pattern of patterns) {
      const problem = problemOfErrorPattern(pattern);
      if (problem !== undefined) throw new UsageError(`${flag} '${pattern}' ${problem}`);
    }
  const { program, title, script } = commandOfWords(words, "faultline test -- pytest tests/e2e");
  const container = flags.in ?? flags.as;
  if (/^(?:docker|podman)(?:-compose)?$/.test(basename(program)))
    throw new UsageError(
      `Faultline starts the services itself, and has no ${basename(program)}: give only the command of your tests, after --in SERVICE for "exec", or after --as SERVICE for "run"`,
    );
  const files = filesOfServices(file, container !== undefined);
  if (container === undefined) pathOfProgram(program);
  if (title === "go")
    process.stderr.write(
      "faultline: go builds the tests in each run, which is slow; build them once with go test -c, and give that program\n",
    );
  // Ordinary tests compare the times of a service with their own clock.
  const { except: usual = "clockJump", ...given } = Object.fromEntries(set.map(pairOf));
  const settings = {
    driver: "suite",
    disks: joined(disks),
    except: joined([usual, ...except].filter(Boolean)),
    commandMs: String(commandS * 1_000),
    ...(files.some(isProcfileName) && { localhost: "shared" }),
    ...(allowError.length > 0 && { allowError: allowError.join("|") }),
    ...(excuseError.length > 0 && { excuseError: excuseError.join("|") }),
    ...given,
  };
  const value: Omit<ProjectSettings, "from"> = {
    format: 1,
    files,
    settings: Object.entries(settings).map((pair) => settingWithoutSecrets(...pair)),
    titles: [{ file: driverName, title }, checkCommand],
    ...(container !== undefined && { container, replacesCommand: flags.as !== undefined }),
  };
  return {
    files: {
      [driverName]: script,
      ...filesOfCheck(flags.check),
    },
    settings: { name: projectFileName, value },
  };
}

/** An empty list lets Compose find its files, including an override. */
function filesOfServices(given: readonly string[], needsContainers: boolean): readonly string[] {
  const missing = given.find((file) => !isReadable(file));
  if (missing !== undefined)
    throw new UsageError(`--file ${missing} is no readable file: give a compose file or a Procfile`);
  const [compose, hasProcfile] = [composeNameIn("."), existsSync("Procfile")];
  if (given.length === 0 && compose === undefined && !hasProcfile) throw new UsageError(noServices());
  if (given.length === 0 && compose !== undefined && hasProcfile && !needsContainers)
    throw new UsageError(`both ${compose} and Procfile describe services: choose one, as in --file ${compose}`);
  const files = given.length === 0 && compose === undefined ? ["Procfile"] : given.map((file) => relative(".", file));
  const procfile = files.find(isProcfileName);
  if (procfile !== undefined && files.length > 1)
    throw new UsageError(`${procfile} is a Procfile, which no other file extends: give --file once`);
  if (procfile !== undefined && needsContainers)
    throw new UsageError(`the services of ${procfile} have no containers: leave --in and --as out`);
  return files;
}

function noServices(): string {
  const [other] = readdirSync(".")
    .filter((name) => composeFileName.test(name) || /^procfile/i.test(name))
    .sort();
  const remedy = other
    ? `name the file of your services, as in --file ${other}`
    : 'change to the folder that has one, name one with --file, or write a Procfile with a line "NAME: COMMAND" for each service';
  return (!other && noteOnManifests(".")) || `${process.cwd()} has no compose.yaml and no Procfile: ${remedy}`;
}

function pairOf(text: string): [string, string] {
  const [, name, value] = /^(\w+)=(.*)$/s.exec(text) ?? [];
  if (name === undefined || value === undefined)
    throw new UsageError(`--set ${text} has no value: write --set NAME=value`);
  return [name, value];
}
