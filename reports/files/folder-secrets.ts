/*
 * Collects the values that the results of a folder must not show.
 */

import { constants, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { TestFolder } from "../../scenarios/folder/folder.ts";
import { type NamedValue, secretsOf } from "../../scenarios/folder/secrets.ts";
import { isReadable, mayAccess } from "../paths.ts";
import { assignmentsIn } from "./env-file.ts";

/** As in `A=b`, `A='b c'` and `'A=b c'`. A value with $ is not known before the run. */
const assignment = /'(\w+)=([^']+)'|\b(\w+)=(?:'([^']+)'|"([^"$]+)"|([^\s"'$;&|()]+))/g;

/**
 * A folder without containers or a project has only the settings of a test. The accepted signatures of a copy of format 1
 * may quote its project.
 *
 * @param servicesPath the folder of its Procfile or compose file
 */
export function secretsOfFolder(folder: TestFolder, servicesPath: string, scripts: readonly string[]): string[] {
  const { services, project, copy } = folder;
  const containers = services.flatMap(({ container }) => container ?? []);
  const from = copy?.format === 1 ? undefined : (project ?? copy)?.from;
  if (from === undefined && containers.length === 0) return [];
  const assigned = (from === undefined ? [] : scripts).flatMap((script) =>
    Array.from(script.matchAll(assignment), (match): NamedValue => {
      const [name = "", value = ""] = match.slice(1).filter(Boolean);
      return [name, value];
    }),
  );
  return secretsOf({
    variables: [...[folder, ...containers].flatMap(({ variables }) => Object.entries(variables)), ...assigned],
    ofFiles: [servicesPath, from ?? []].flat().flatMap(valuesOfEnvFiles),
    publicTexts: [...scripts, ...services.map(({ name }) => name), ...containers.map(({ image }) => image.name)],
  });
}

/** Programs also read files such as .env.local. Those may have any syntax, so a wrong line gets no warning. */
const valuesOfEnvFiles = (folder: string): NamedValue[] =>
  (mayAccess(folder, constants.R_OK) ? readdirSync(folder) : [])
    .filter((name) => /^\.env(?:\.|$)/.test(name))
    .map((name) => join(folder, name))
    .filter(isReadable)
    .flatMap((path) => assignmentsIn(readFileSync(path, "utf8"), path))
    .map(({ name, value }) => [name, value]);
