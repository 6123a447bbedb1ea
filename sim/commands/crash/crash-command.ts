/*
 * `faultline crash` tests one command on a simulated copy of the user's files. It generates a folder of commands, and
 * searches it as `faultline sim` does.
 */

import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { isAbsolute, join, normalize } from "node:path";
import { Option } from "commander";
import { newCommand, repeated, runVerb, wholeNumber } from "../../../reports/cli/command.ts";
import { fileSystemHelp, flag } from "../../../reports/cli/flags.ts";
import { UsageError } from "../../../reports/exit-code.ts";
import { hashOfTexts } from "../../../reports/files/hash.ts";
import { createDirectory, isWithin, replaceTextFile, requireWritableDirectory } from "../../../reports/files/output.ts";
import { fileSystemKinds } from "../../../scenarios/plan/hazards.ts";
import { reportsMarker } from "../../guest/servers/folder/copy/scope.ts";
import { type CampaignFlags, chooseCampaign } from "../choose-campaign.ts";
import { simulate } from "../run-campaign.ts";
import { type FolderFlags, type GeneratedFolder, generateFolder, writeFolder } from "./generated-folder.ts";
import { linesOfDamage, refuseFailure } from "./messages.ts";

interface Flags extends CampaignFlags, FolderFlags {
  readonly keep?: string;
}

const help = `
The command sees your real project and home. Ignored files, installed packages and caches are not compared.

Examples:
  faultline crash -- prettier --write .
  faultline crash -- yarn remove left-pad
  faultline crash --check 'git fsck' -- git commit -am x
  faultline crash --except powerLoss -- sh -c 'sort data >sorted && mv sorted data'
`;

export function run(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline crash")
    .usage("[options] -- COMMAND...")
    .description(
      "Runs a command on a simulated copy of your files, with a kill, a power loss or a disk error before each " +
        "change of a file. Each file must then be old or new, and exit code 0 must mean the right result. " +
        "Your real files never change.",
    )
    .argument("[command...]")
    .passThroughOptions()
    .option("--check <command>", "run this shell command after each fault, instead of comparing the files")
    .option(
      "--except <faults>",
      "leave these faults out, as in powerLoss or kill+failedWrite+failedSync+fullDisk",
      repeated,
    )
    .option("--include <path>", "compare this ignored file, cache or directory too; may be repeated", repeated)
    .option("--ignore <path>", "do not compare this file or directory; may be repeated", repeated)
    .option(
      "--read-only <path>",
      "refuse each change of this file or directory, and fail none of its reads; may be repeated",
      repeated,
    )
    .option(
      "--command-s <n>",
      "the simulated seconds within which the command must end",
      wholeNumber({ min: 1, max: 86_400 }),
      30,
    )
    .option("--keep <dir>", "write the generated folder of commands here, for faultline sim --target")
    .option("--exhaustive", "try all points, however long that takes")
    .addOption(new Option("--file-system <kind>", `${fileSystemHelp} (default: ext4)`).choices(fileSystemKinds))
    .addOption(flag("--out", "(default: a new temporary directory)"));
  for (const name of ["--search-s", "--search-runs", "--seed", "--seeds", "--jobs", "--accepted", "--json"] as const)
    program.addOption(flag(name));
  program.addOption(flag("--verbose"));
  for (const name of ["--verify", "--no-shrink"] as const) program.addOption(flag(name).hideHelp());
  return runVerb(program.addHelpText("after", help), argv, async (words: readonly string[], flags: Flags) => {
    const folder = generateFolder(words, flags);
    for (const [name, path] of [
      ["--out", flags.out],
      ["--keep", flags.keep],
    ] as const) {
      if (path === undefined) continue;
      if (isWithin(".", path))
        throw new UsageError(`${name} ${path} contains the files under test: give another directory`);
      requireWritableDirectory(name, path);
    }
    const out = flags.out ?? mkdtempSync(join(tmpdir(), "faultline-"));
    try {
      return await search(folder, { ...flags, out });
    } catch (error) {
      if (flags.out === undefined && !existsSync(join(out, "overview.html"))) rmSync(out, { recursive: true });
      throw error;
    }
  });
}

async function search(folder: GeneratedFolder, flags: Flags & { readonly out: string }): Promise<number> {
  const { out, seed, fileSystem, accepted } = flags;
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
  // A plan has one command, and its search has tried the milder faults already.
  const campaign = await chooseCampaign([], { ...flags, target, shrink: false });
  return simulate(campaign, argv, { onBaseline: ({ result }) => refuseFailure(result), view: linesOfDamage });
}
