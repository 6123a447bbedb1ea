/*
 * `faultline test` runs an ordinary test suite while faults hit the services of a compose file or a Procfile.
 */

import { Option } from "commander";
import { flag } from "../../../reports/campaign/flags.ts";
import { newCommand, repeated, runVerb, wholeNumber } from "../../../reports/host/command.ts";
import { addHelp, type HelpText } from "../../../reports/host/help.ts";
import { addSearchFlags, type SearchFlags, searchFolder } from "../generated/folder-search.ts";
import { checkBaseline } from "./messages.ts";
import { generateSuiteFolder, type SuiteFlags } from "./suite-folder.ts";

const help: HelpText = {
  examples: [
    "faultline test -- pytest tests/e2e",
    "faultline test --allow-error 'ConnectionError|Timeout' -- pytest tests/db",
    "faultline test --in api -- npm test",
    "faultline test --file compose.test.yaml --as tests -- npm test",
  ],
};

export function run(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline test")
    .usage("[options] -- COMMAND...")
    .description(
      "Runs your tests in the simulator, while faults hit the services of your compose file or Procfile. A test may fail " +
        "after a broken request, or after a status of 500 or more. Any other failure is a finding, unless control runs " +
        "explain it. After the recovery, all tests must pass. Your real files never change.",
    )
    .argument("[command...]")
    .passThroughOptions()
    .optionsGroup("Services:")
    .option("-f, --file <file>", "take the services from this compose file or Procfile; may be repeated", repeated)
    .option("--in <service>", "run the tests in that service's container, as docker compose exec does")
    .addOption(
      new Option(
        "--as <service>",
        "run the tests as this service, instead of its command; use it for a service that only runs tests",
      ).conflicts("in"),
    )
    .addOption(
      new Option("--set <name=value>", "a variable for the services and the tests, or a setting; may be repeated")
        .argParser(repeated)
        .hideHelp(),
    )
    .optionsGroup("Checks:")
    .option(
      "--excuse-error <regex>",
      "treat a matching error of an interrupted test as harmless; may be repeated",
      repeated,
    )
    .option("--allow-error <regex>", "an interrupted test must fail with a matching error; may be repeated", repeated)
    .addOption(
      new Option("--check <command>", "run this shell command after the recovery, instead of the tests").hideHelp(),
    )
    .addOption(
      new Option("--command-s <n>", "the simulated seconds within which the tests must end")
        .argParser(wholeNumber({ min: 1, max: 86_400 }))
        .default(120)
        .hideHelp(),
    )
    .optionsGroup("Faults:")
    .option("--except <faults>", "leave these faults or services out, as in longOutage+mail+redis.kill", repeated)
    .option("--disks <services>", "also test the disks of these services, as in api+db or all", repeated)
    .optionsGroup("Runs:")
    .addOption(flag("--no-keep-going").hideHelp());
  addSearchFlags(program);
  addHelp(program, argv, help);
  return runVerb(program, argv, (words: readonly string[], flags: SuiteFlags & SearchFlags) =>
    searchFolder(() => generateSuiteFolder(words, flags), flags, { onBaseline: checkBaseline }),
  );
}
