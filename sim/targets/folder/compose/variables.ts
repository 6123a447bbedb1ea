/*
 * The settings of a folder with a compose file. Its file .env belongs to Compose too, so it has that tool's syntax.
 */

import { join } from "node:path";
import { UsageError } from "../../../../reports/host/exit-code.ts";
import { isReadable } from "../../../../reports/host/paths.ts";
import { readTextFile } from "../../../../reports/host/text-file.ts";
import { readEnvFile } from "../../../../reports/load/env-file.ts";
import type { Variables } from "../../../../scenarios/history/tested.ts";
import { isSecretName } from "../../../../scenarios/secrets/secrets.ts";
import { similarNames } from "../../../../scenarios/similar-names.ts";
import { isVariableName, settingNames } from "../../../../scenarios/targets/folder/settings.ts";
import { type ComposeTarget, interpolated, type Resolution } from "./resolution.ts";

const composeSettings = ["template", "sharedVolumes"];
const ownNames = [...settingNames, ...composeSettings];

/** As in Compose, the shell overrides a variable of the file .env. The target overrides both. @throws UsageError */
export function givenValuesOf(target: ComposeTarget, isSaved: boolean): Variables {
  const file = join(target.path, ".env");
  const text = isReadable(file) ? readTextFile(file) : "";
  const isPlain = text.split(/\r?\n/).every((line) => /^(?:#.*|\w+=[^$\\#"'`]*|)$/.test(line));
  const pairs =
    isPlain || isSaved
      ? (text === "" ? [] : readEnvFile(file)).map(({ name, value }) => [name, value] as const)
      : Object.entries(interpolated(target, text.match(/(?<=^[ \t]*(?:export +)?)[a-z_]\w*(?= *[=:])/gim) ?? []));
  const values = pairs
    .toSorted(([a], [b]) => Number(a > b) - Number(a < b))
    .map(([name, value]) => [name, name === "PATH" || ownNames.includes(name) ? value : (process.env[name] ?? value)]);
  return { ...Object.fromEntries(values), ...target.typed };
}

/**
 * Leaves out the names in lower case that are only for Compose. A mistyped setting stays, and so gets its error.
 *
 * @param written the text of the compose files
 */
export function settingsAmong(given: Variables, { typed }: ComposeTarget, written: string): Variables {
  const isSetting = (name: string): boolean =>
    isVariableName(name) ||
    settingNames.includes(name) ||
    (!new RegExp(`\\$\\{?${name}\\b`).test(written) &&
      (name in typed ||
        similarNames(name, ownNames).some((it) => it.length > 5 && it.length <= name.length + 2 && it[0] === name[0])));
  return Object.fromEntries(
    Object.entries(given).filter(([name]) => !composeSettings.includes(name) && isSetting(name)),
  );
}

/**
 * A variable in the target that reaches no service would seem to test another configuration.
 *
 * @param uses.written the text of the compose files
 * @param uses.isRead whether a command mentions the name, or a service takes its value as it is
 * @throws UsageError
 */
export function checkTyped(
  { typed, path }: ComposeTarget,
  uses: { readonly isSaved: boolean; readonly written: string; isRead(name: string): boolean },
): void {
  for (const name of Object.keys(typed).filter((it) => !ownNames.includes(it) && it !== "PATH")) {
    const isForCompose = name.startsWith("COMPOSE_") || new RegExp(`\\$\\{?${name}\\b`).test(uses.written);
    if (uses.isSaved && (isForCompose || !uses.isRead(name)))
      throw new UsageError(
        `${path}: the setting ${name} cannot change a saved compose file; save it again with that variable, or list ${name} without a value under environment`,
      );
    if (!isForCompose && !uses.isRead(name) && !uses.written.includes(name))
      process.stderr.write(
        `faultline: the compose file does not mention ${name}; to give it to a service, list it under environment\n`,
      );
    if (isSecretName(name))
      process.stderr.write(
        `faultline: plans and reports repeat --target with the value of ${name}; set a secret in your shell or in .env\n`,
      );
  }
}

/**
 * Refuses a variable of the shell that Compose would have used, but whose value the saved file lacks. A matrix in CI
 * would otherwise test one configuration several times.
 *
 * @throws UsageError
 */
export function checkShell({ file, json }: Resolution, written: string, onNote: (note: string) => void): void {
  const names = written.replace(/^\s*#.*|\$\$/gm, "").match(/(?<=\$\{?)[a-z_]\w*/gi) ?? [];
  const saved = JSON.stringify(json, (_, value) => (typeof value === "boolean" ? undefined : value))
    .split("$$")
    .join("$");
  const isSaved = (value: string): boolean =>
    value
      .split(/[\s,]+/)
      .every((word) =>
        new RegExp(`(?<![a-z\\d])${RegExp.escape(JSON.stringify(word).slice(1, -1))}(?![a-zA-Z\\d])`).test(saved),
      );
  const given = [...new Set([...names, "COMPOSE_PROFILES"])].filter(
    (name) => name in process.env && !/^(?:PWD|HOME|USER|PATH|HOSTNAME)$/.test(name),
  );
  // The saved file may have the same value in another place.
  for (const name of given) onNote(`${name} of your shell has no effect on the values that ${file} has saved`);
  const lost = given.find((name) => !isSaved(process.env[name] ?? ""));
  if (lost !== undefined)
    throw new UsageError(
      `${file} lacks the value that your shell gives ${lost}, and only Compose can insert it; save the file again with that value, or unset ${lost}`,
    );
}
