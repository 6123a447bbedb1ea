/*
 * Collects the values that the results of a folder must not show.
 */

import { constants, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { valuesInScript } from "../../scenarios/secrets/command-values.ts";
import { type NamedValue, secretsOf } from "../../scenarios/secrets/secrets.ts";
import type { TestFolder } from "../../scenarios/targets/folder/folder.ts";
import { isReadable, mayAccess } from "../host/paths.ts";
import { assignmentsIn } from "./env-file.ts";

/** @param servicesPath the folder of its Procfile or compose file */
export function secretsOfFolder(folder: TestFolder, servicesPath: string, scripts: readonly string[]): NamedValue[] {
  const { services, project, copy } = folder;
  const containers = services.flatMap(({ container }) => container ?? []);
  return secretsOf({
    variables: [
      ...[folder, ...containers].flatMap(({ variables }) => Object.entries(variables)),
      ...scripts.flatMap(valuesInScript),
    ],
    ofFiles: [servicesPath, (project ?? copy)?.from ?? []].flat().flatMap(valuesOfEnvFiles),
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
