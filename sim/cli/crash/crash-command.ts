/*
 * `faultline crash` tests one command on a simulated copy of the user's files. It generates a folder of commands, and
 * searches it as `faultline sim` does.
 */

import { Option } from "commander";
import { fileSystemHelp } from "../../../reports/campaign/flags.ts";
import { newCommand, repeated, runVerb, wholeNumber } from "../../../reports/host/command.ts";
import { addHelp, type HelpText } from "../../../reports/host/help.ts";
import { fileSystemKinds } from "../../../scenarios/plan/hazards.ts";
import { Scope } from "../../targets/folder/copy/scope.ts";
import { addSearchFlags, type SearchFlags, searchFolder } from "../generated/folder-search.ts";
import { type FolderFlags, generateFolder } from "./generated-folder.ts";
import { linesOfDamage, refuseFailure } from "./messages.ts";

const help: HelpText = {
  sections: {
    Files: [
      "The command sees your real project and home. Faultline does not compare ignored files, installed packages and caches.",
    ],
  },
  examples: [
    "faultline crash -- prettier --write .",
    "faultline crash -- yarn remove left-pad",
    "faultline crash --check 'git fsck' -- git commit -am x",
    "faultline crash --except powerLoss -- sh -c 'sort data >new && mv new data'",
  ],
};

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
    .optionsGroup("Checks:")
    .option("--check <command>", "run this shell command after each fault, instead of comparing the files")
    .option("--include <path>", "compare this ignored file, cache or directory too; may be repeated", repeated)
    .option("--ignore <path>", "do not compare this file or directory; may be repeated", repeated)
    .addOption(
      new Option("--command-s <n>", "the simulated seconds within which the command must end")
        .argParser(wholeNumber({ min: 1, max: 86_400 }))
        .default(30)
        .hideHelp(),
    )
    .optionsGroup("Faults:")
    .option(
      "--except <faults>",
      "leave these faults out, as in powerLoss or kill+failedWrite+failedSync+fullDisk",
      repeated,
    )
    .addOption(
      new Option(
        "--read-only <path>",
        "refuse each change of this file or directory, and fail none of its reads; may be repeated",
      )
        .argParser(repeated)
        .hideHelp(),
    )
    .addOption(new Option("--file-system <kind>", `${fileSystemHelp} (default: ext4)`).choices(fileSystemKinds))
    .addOption(
      new Option(
        "--date <day>",
        "the simulated date, as 2027-03-31 or 2027-03-31T14:30 (default: the next minute)",
      ).hideHelp(),
    );
  addSearchFlags(program);
  addHelp(program, argv, help);
  return runVerb(program, argv, async (words: readonly string[], flags: SearchFlags & FolderFlags) => {
    let scope: Scope | undefined;
    return searchFolder(
      () => generateFolder(words, flags),
      // A plan has one command, and its search has tried the milder faults already.
      { ...flags, shrink: false },
      {
        onBaseline({ result }, _obstacle, { copy }) {
          refuseFailure(result);
          scope ??= copy && new Scope(copy);
        },
        view: ({ judgement }) => linesOfDamage(judgement, (path) => scope?.nameOf(path) ?? path),
      },
    );
  });
}
