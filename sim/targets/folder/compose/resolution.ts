/*
 * Lets Compose resolve a compose file, or reads its saved output. Neither needs a container engine.
 */

import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { join } from "node:path";
import { shellWord } from "../../../../core/text.ts";
import { UsageError } from "../../../../reports/host/exit-code.ts";
import { isReadable } from "../../../../reports/host/paths.ts";
import { readJsonFile, readTextFile } from "../../../../reports/host/text-file.ts";
import { composeFileName, type FolderTarget, savedComposeName } from "../../../../reports/load/folder-target.ts";
import type { Variables } from "../../../../scenarios/history/tested.ts";
import { parseJson } from "../../../../scenarios/plan/plan-format.ts";
import { isVariableName } from "../../../../scenarios/targets/folder/settings.ts";

/** A target that has a compose file. */
export type ComposeTarget = FolderTarget & Required<Pick<FolderTarget, "compose">>;

/** The output of Compose, unchecked, and the file from which it comes. */
export interface Resolution {
  readonly json: unknown;
  readonly file: string;
  readonly isSaved: boolean;
}

const tools = [["docker", "compose"], ["docker-compose"]] as const;
/** Docker without the plugin, Compose 1, and podman-compose. */
const lacksJson = /is not a docker command|unknown (?:command|(?:shorthand )?flag)|^usage:|compose provider failed/im;
const timeoutMs = 60_000;
/** A checkout or a copy writes its files in any order. */
const copyMs = 2_000;

/** The command that writes compose.json, with paths that stay right when the folder moves. */
export function saveLineOf({ path, compose }: ComposeTarget): string {
  const file = compose.isNamed && !compose.name.endsWith(".json") ? ` -f ${shellWord(compose.name)}` : "";
  return `(cd ${shellWord(path)} && docker compose${file} config --format json --no-path-resolution -o ${savedComposeName})`;
}

/** Prefers the tool, because a saved file can be out of date. @throws UsageError */
export function resolveCompose(target: ComposeTarget): Resolution {
  const { path, compose } = target;
  const [file, saved] = [join(path, compose.name), join(path, savedComposeName)];
  if (file.endsWith(".json")) return { json: readJsonFile(file), file, isSaved: true };
  const flags = compose.isNamed ? [compose.name, ...(compose.overrides ?? [])].flatMap((name) => ["-f", name]) : [];
  const json = askCompose(target, flags);
  if (json !== undefined) {
    const isUsual = !compose.isNamed && !Object.keys(target.typed).some(isVariableName);
    if (isUsual && existsSync(saved) && !hasServicesOf(saved, json))
      process.stderr.write(
        `faultline: ${saved} differs from ${compose.name}; for the machines without Compose, run ${saveLineOf(target)}\n`,
      );
    return { json: withProfileOfTests(json, target, flags), file, isSaved: false };
  }
  const remedy = `install Docker Compose 2 or later, which needs no engine for this, or run this on a machine that has it: ${saveLineOf(target)}`;
  if (compose.isNamed || !existsSync(saved))
    throw new UsageError(
      `${file} needs docker compose; ${remedy}${compose.isNamed ? `, and give --target ${saved}` : ""}`,
    );
  const newer = inputsOf(target).find((name) => statSync(join(path, name)).mtimeMs > statSync(saved).mtimeMs + copyMs);
  if (newer !== undefined)
    throw new UsageError(
      `${saved} is older than ${newer}; to use it as it is, give --target ${saved}; otherwise ${remedy}`,
    );
  return { json: readJsonFile(saved), file: saved, isSaved: true };
}

/** A command that names a service activates its profiles. Source: the Compose specification, "Profiles". */
function withProfileOfTests(json: unknown, target: ComposeTarget, flags: readonly string[]): unknown {
  const service = target.project?.container;
  if (service === undefined || Object(json).services?.[service] !== undefined) return json;
  const own: readonly string[] = Object(askCompose(target, flags, { service })).services?.[service]?.profiles ?? [];
  if (own.length === 0) return json;
  // The flag replaces that variable.
  const chosen = interpolated(target, ["COMPOSE_PROFILES"])["COMPOSE_PROFILES"]?.match(/[^\s,]+/g) ?? [];
  return askCompose(target, [...flags, ...[...chosen, ...own].flatMap((name) => ["--profile", name])]);
}

/** Paths and the defaults of mounts depend on the place and the version of the tool, so they do not count. */
function hasServicesOf(saved: string, json: unknown): boolean {
  const textOf = (value: unknown) =>
    JSON.stringify(Object(value).services, (key, each) =>
      /^(?:source|bind|volume|build|develop|label_file)$/.test(key) ? undefined : (each ?? undefined),
    );
  const parsed = parseJson(readTextFile(saved));
  return parsed.ok && textOf(parsed.value) === textOf(json);
}

/** The files of the folder on which the output of Compose depends. The file .env may have only Faultline's settings. */
function inputsOf({ path, compose }: ComposeTarget): string[] {
  const names = readdirSync(path).filter((name) => isReadable(join(path, name)));
  const files = names.filter(
    (name) => name === compose.name || (composeFileName.test(name) && name.includes(".override.")),
  );
  const text = files.map((name) => readTextFile(join(path, name))).join("\n");
  const words = new Set(text.match(/[\w.-]+(?=["']?\s*[\],]?\s*$)/gm));
  const variables = names.includes(".env") ? readTextFile(join(path, ".env")).match(/\w+(?= *=)/g) : [];
  if (variables?.some((name) => name.startsWith("COMPOSE_") || new RegExp(`\\$\\{?${name}\\b`).test(text)))
    words.add(".env");
  return [...files, ...names.filter((name) => /\.env\b|\.ya?ml$/.test(name) && words.has(name))];
}

/** The values that Compose gives these variables, after the escapes and references in the file .env. */
export function interpolated(target: ComposeTarget, names: readonly string[]): Variables {
  const environment = Object.fromEntries(names.map((name) => [name, `\${${name}-}`]));
  const input = JSON.stringify({ name: "values", services: { values: { image: "none", environment } } });
  const values: Variables = Object(askCompose(target, ["-f", "-"], { input })).services?.values?.environment ?? {};
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, value.split("$$").join("$")]));
}

/** Returns undefined if no tool is installed, or if it does not know the given service. */
function askCompose(
  { path, typed, compose }: ComposeTarget,
  flags: readonly string[],
  { input = "", service = "" } = {},
): unknown {
  const [cwd, file] = [realpathSync(path), join(path, compose.name)];
  // The setting PATH is for the commands, and the shell's COMPOSE_FILE would replace the target.
  const env = { ...process.env, COMPOSE_FILE: undefined, ...typed, PATH: process.env["PATH"], PWD: cwd };
  for (const [program, ...words] of tools) {
    const { error, status, stdout, stderr } = spawnSync(
      program,
      [...words, ...flags, "config", "--format", "json", ...(service ? [service] : [])],
      {
        cwd,
        env,
        input,
        encoding: "utf8",
        timeout: timeoutMs,
        maxBuffer: 2 ** 26,
      },
    );
    if (["ENOENT", "EACCES"].includes(Object(error).code) || (status !== 0 && lacksJson.test(stderr))) continue;
    if (service && status !== 0 && stderr.includes(`no such service: ${service}`)) return undefined;
    const lines = (stderr ?? "").split("\n").filter((line) => line !== "" && !/`version` is obsolete/.test(line));
    const messages = [
      ...new Set(lines.map((line) => /^time=.* msg="(.*)"/.exec(line)?.[1]?.replaceAll('\\"', '"') ?? line)),
    ];
    const [parsed, tool] = [parseJson(stdout ?? ""), [program, ...words, "config"].join(" ")];
    if (status !== 0 || !parsed.ok)
      throw new UsageError(
        `${file}: ${tool} fails: ${messages.join("\n") || (error?.message ?? "it prints no JSON")}; correct the file until that command accepts it`,
      );
    if (input === "" && service === "")
      for (const message of messages) process.stderr.write(`faultline: ${file}: ${message}\n`);
    return parsed.value;
  }
  return undefined;
}
