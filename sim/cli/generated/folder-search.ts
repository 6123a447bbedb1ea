/*
 * Writes the folder that `faultline crash` or `faultline test` has generated, and searches it as `faultline sim` does.
 */

import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { isAbsolute, join, normalize, relative } from "node:path";
import type { Command } from "commander";
import { flag } from "../../../reports/campaign/flags.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { hashOfTexts } from "../../../reports/host/hash.ts";
import { createDirectory, isWithin, replaceTextFile, requireWritableDirectory } from "../../../reports/host/output.ts";
import { whyNoNativeGuests } from "../../linux/support.ts";
import { reportsMarker } from "../../targets/folder/copy/scope.ts";
import { type CampaignFlags, chooseCampaign } from "../choose-campaign.ts";
import { type FolderHooks, simulate } from "../run-campaign.ts";
import { checkCommand } from "./command-words.ts";

/** A folder that is not written yet. */
export interface GeneratedFolder {
  /** Their texts, by their names. */
  readonly files: { readonly [name: string]: string };
  /** The JSON file that marks the folder as generated. It also gets the field `from`, which is the current directory. */
  readonly settings: { readonly name: string; readonly value: object };
}

/** The flags that `addSearchFlags` adds. */
export interface SearchFlags extends CampaignFlags {
  readonly keep?: string;
}

/** Adds the flags that do not change the folder. */
export function addSearchFlags(program: Command): void {
  program
    .optionsGroup("Runs:")
    .option("--exhaustive", "try all points, however long that takes")
    .addOption(flag("--search-s"))
    .addOption(flag("--search-runs").hideHelp())
    .addOption(flag("--seed"))
    .addOption(flag("--seeds", "each seed repeats the whole search").hideHelp())
    .addOption(flag("--jobs"))
    .addOption(flag("--verify").hideHelp())
    .addOption(flag("--accepted"))
    .optionsGroup("Output:")
    .addOption(flag("--out", "(default: a new temporary directory)"))
    .option("--keep <dir>", "write the generated folder of commands here; faultline sim --target runs it")
    .addOption(flag("--shrink-s").hideHelp())
    .addOption(flag("--no-shrink").hideHelp())
    .addOption(flag("--verbose"))
    .addOption(flag("--json"));
}

/** @returns the exit code @throws UsageError */
export async function searchFolder(
  generate: () => GeneratedFolder,
  flags: SearchFlags,
  hooks: FolderHooks,
): Promise<number> {
  // On another system, the paths and programs of the folder would cause misleading errors.
  const lack = whyNoNativeGuests();
  if (lack !== undefined) throw new UsageError(`your command must run as a native guest, but ${lack}`);
  const folder = generate();
  for (const [name, path] of Object.entries({ "--out": flags.out, "--keep": flags.keep })) {
    if (path === undefined) continue;
    if (isWithin(".", path))
      throw new UsageError(`${name} ${path} contains the files under test: give another directory`);
    requireWritableDirectory(name, path);
  }
  const { out = mkdtempSync(join(tmpdir(), "faultline-")), seed, fileSystem, accepted } = flags;
  try {
    createDirectory(out);
    // A directory with other files may be a part of the project.
    if (readdirSync(out).length === 0) replaceTextFile(join(out, reportsMarker), "");
    // The plans of an earlier command in the same directory still need their own folder.
    const path = normalize(
      flags.keep ?? join(out, `test-${hashOfTexts([JSON.stringify([folder, process.cwd()])]).slice(0, 6)}`),
    );
    writeFolder(path, folder);
    const target = isAbsolute(path) ? path : `./${path}`;
    // The arguments of the command can be secret, so reports name only the folder.
    const argv = Object.entries({ target, out, seed, "file-system": fileSystem, accepted }).flatMap(([name, value]) =>
      value === undefined ? [] : [`--${name}`, String(value)],
    );
    return await simulate(await chooseCampaign([], { ...flags, out, target }), argv, hooks);
  } catch (error) {
    if (flags.out === undefined && !existsSync(join(out, "overview.html"))) rmSync(out, { recursive: true });
    throw error;
  }
}

/** Replaces only a folder that it has generated, and no script that the user may have edited. @throws UsageError */
export function writeFolder(path: string, { files, settings }: GeneratedFolder): void {
  createDirectory(path);
  if (readdirSync(path).length > 0 && !existsSync(join(path, settings.name)))
    throw new UsageError(`${path} has other files: give --keep a new or empty directory`);
  const edited = [...Object.keys(files), checkCommand.file].find(
    (name) => existsSync(join(path, name)) && readFileSync(join(path, name), "utf8") !== files[name],
  );
  if (edited !== undefined)
    throw new UsageError(
      `${join(path, edited)} has other contents than this command needs: remove it, or give --keep a new directory`,
    );
  const from = relative(realpathSync(path), process.cwd());
  replaceTextFile(join(path, settings.name), `${JSON.stringify({ ...settings.value, from }, undefined, 2)}\n`);
  for (const [name, text] of Object.entries(files)) {
    replaceTextFile(join(path, name), text);
    if (text.startsWith("#!")) chmodSync(join(path, name), 0o755);
  }
}
