/*
 * Splits a target into its folder and its settings, and finds the file that names the folder's services.
 */

import { constants, existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import type { NamedValue } from "../../scenarios/secrets/secrets.ts";
import { issueText, type Shape } from "../../scenarios/shape.ts";
import {
  type FolderProject,
  type ProjectSettings,
  projectFileName,
  projectSettings,
} from "../../scenarios/targets/folder/project.ts";
import { UsageError } from "../host/exit-code.ts";
import { isReadable, mayAccess } from "../host/paths.ts";
import { withSecretValues } from "../host/secrets.ts";
import { readJsonFile } from "../host/text-file.ts";
import { readEnvFile } from "./env-file.ts";

/** The output of `docker compose config`, for a machine without that tool. */
export const savedComposeName = "compose.json";

/** Compose prefers them in this order. */
const composeNames = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

/** The name of any compose file, including an override. */
export const composeFileName = /(?:^|[._-])compose(?:[._-].*)?\.ya?ml$/i;

/** What `--target` says. */
export interface FolderTarget {
  /** The folder that has the file of the services. */
  readonly path: string;
  readonly typed: { readonly [name: string]: string };
  /** The compose file in that folder, and whether the target names it. */
  readonly compose?: { readonly name: string; readonly isNamed: boolean; readonly overrides?: readonly string[] };
  /** The commands lie in another folder, whose settings count as typed. */
  readonly project?: FolderProject | undefined;
}

/** @param target a path, and optionally `:name=value,name=value` @throws UsageError */
export function parseFolderTarget(target: string): FolderTarget {
  const [, path = target, list] = existsSync(target) ? [] : (/^(.*?):(.*)$/s.exec(target) ?? []);
  if (/\.ya?ml$|compose[^/]*\.json$/.test(path) && !isFolder(path)) {
    if (!isReadable(path))
      throw new UsageError(`${path} is no readable file: give --target a compose file, or its folder`);
    if (isManifest(path)) throw new UsageError(manifestText(path));
    return { path: dirname(path), typed: typedSettings(path, list), compose: { name: basename(path), isNamed: true } };
  }
  if (!isFolder(path))
    throw new UsageError(
      `${path} is no folder here: give --target a folder of test commands, or a store file that ends in .ts`,
    );
  if (existsSync(join(path, projectFileName))) return targetOfProject(path, typedSettings(path, list));
  const name = existsSync(join(path, "Procfile")) ? undefined : composeNameIn(path);
  if (name !== undefined && isManifest(join(path, name))) throw new UsageError(manifestText(join(path, name)));
  return { path, typed: typedSettings(path, list), ...(name !== undefined && { compose: { name, isNamed: false } }) };
}

function targetOfProject(path: string, ofTarget: FolderTarget["typed"]): FolderTarget {
  const [file, envFile, folder] = [join(path, projectFileName), join(path, ".env"), realpathSync(path)];
  const settings = readGeneratedSettings<ProjectSettings>(file, projectSettings);
  const { from } = settings;
  const files = settings.files.map((name) => resolve(from, name));
  const [first = join(from, composeNameIn(from) ?? "Procfile"), ...overrides] = files;
  const missing = [first, ...overrides].find((it) => !isReadable(it));
  if (missing !== undefined) throw new UsageError(`${file}: ${missing} is no readable file; correct the field "files"`);
  if (isManifest(first)) throw new UsageError(manifestText(first));
  const lines = isReadable(envFile) ? readEnvFile(envFile) : [];
  const pairs = (settings.settings ?? []).map((text): NamedValue => {
    const [, name, given = ""] = /^(\w+)=(.*)$/s.exec(text) ?? [];
    if (name === undefined) throw new UsageError(`${file}: "${text}" is no setting; write NAME=value`);
    return [name, given];
  });
  const typed = {
    ...Object.fromEntries(withSecretValues(pairs)),
    ...Object.fromEntries(lines.map(({ name, value }) => [name, value])),
    ...ofTarget,
  };
  const project = { ...settings, from: realpathSync(from), folder };
  if (isProcfileName(first)) return { path: relative(".", from) || ".", typed, project };
  const compose = { name: basename(first), isNamed: files.length > 0, overrides };
  return { path: relative(".", dirname(first)) || ".", typed, project, compose };
}

/** Reads the JSON file of a generated folder, and makes its field `from` absolute. @throws UsageError */
export function readGeneratedSettings<Settings extends { readonly from: string }>(
  file: string,
  shape: Shape<Settings>,
): Settings {
  const value = readJsonFile(file);
  const issue = shape(value, file);
  if (issue !== undefined) throw new UsageError(issueText(issue));
  const settings = value as Settings;
  const from = resolve(realpathSync(dirname(file)), settings.from);
  if (!isFolder(from)) throw new UsageError(`${file}: the directory ${from} does not exist; correct the field "from"`);
  return { ...settings, from };
}

/** A file of services is a Procfile unless its name ends like that of a compose file. */
export const isProcfileName = (name: string): boolean => !/\.(?:ya?ml|json)$/i.test(name);

const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory();

/** The compose file that a folder has under a usual name. */
export const composeNameIn = (path: string): string | undefined =>
  [...composeNames, savedComposeName].find((name) => existsSync(join(path, name)));

/** A comma belongs to a value unless another setting follows it. */
function typedSettings(path: string, list: string | undefined): FolderTarget["typed"] {
  const pairs = (list?.split(/,(?=[\w-]+=)/) ?? []).map((pair): NamedValue => {
    const [, name, value = ""] = /^([\w-]+)=(.*)$/s.exec(pair) ?? [];
    if (name === undefined)
      throw new UsageError(`${path}: "${pair}" is no setting; write ${path}:NAME=value,NAME=value`);
    return [name, value];
  });
  return Object.fromEntries(withSecretValues(pairs));
}

/** Returns a message if the folder describes its services for Kubernetes. */
export function noteOnManifests(path: string): string | undefined {
  const manifest = ["", "manifests", "k8s", "kubernetes"]
    .map((name) => join(path, name))
    .filter((folder) => isFolder(folder) && mayAccess(folder, constants.R_OK))
    .flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)))
    .find(isManifest);
  return manifest && manifestText(manifest);
}

const isManifest = (file: string): boolean =>
  /\.ya?ml$/.test(file) &&
  isReadable(file) &&
  statSync(file).size < 2 ** 24 &&
  /^apiVersion:/m.test(readFileSync(file, "utf8"));

const manifestText = (file: string): string =>
  `${file} is for Kubernetes, which the simulator does not run; describe the services in compose.yaml, or test a real cluster with faultline drill --target nodes:FILE`;
