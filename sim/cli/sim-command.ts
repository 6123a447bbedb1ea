/*
 * `faultline sim` runs scenarios with many seeds in the simulator. It explains each cause of failure once.
 */

import { Option } from "commander";
import {
  defaultOut,
  fileSystemHelp,
  flag,
  simulatedTargets,
  targetFlag,
  targetsHelp,
  termsHelp,
} from "../../reports/campaign/flags.ts";
import { newCommand, runVerb, wholeNumber } from "../../reports/host/command.ts";
import { UsageError } from "../../reports/host/exit-code.ts";
import { addHelp, type HelpText } from "../../reports/host/help.ts";
import { requireWritableDirectory } from "../../reports/host/output.ts";
import { refuseOwnCommand } from "../../reports/load/built-in.ts";
import { fileSystemKinds } from "../../scenarios/plan/hazards.ts";
import { scopeNames } from "../../scenarios/plan/step-plan.ts";
import { sufficientRuns } from "../../scenarios/verdict/account.ts";
import { targetWithGuest } from "../targets/etcd/etcd-builds.ts";
import { guestKinds } from "../targets/store/store-guests.ts";
import {
  type CampaignFlags,
  chooseCampaign,
  drillsDefault,
  isOfFolder,
  knownShrinkSDefault,
  smallSeedsDefault,
  sufficientRunsOfCore,
  withDefaultSearch,
} from "./choose-campaign.ts";
import { exhaust, smallScenariosHelp, statesMaxDefault } from "./exhaustive-command.ts";
import { simulate } from "./run-campaign.ts";
import { shrinkRunsNote, shrinkSDefault } from "./write-run-command.ts";

interface Flags extends CampaignFlags {
  readonly depth?: number;
  readonly statesMax?: number;
  readonly budgetS?: number;
}

const help: HelpText = {
  sections: { Targets: targetsHelp(simulatedTargets) },
  examples: [
    "faultline sim leader-killed --seed 17",
    "faultline sim --target ./test --no-keep-going",
    "faultline sim --target ./kv.ts --search-runs 100",
  ],
  details: {
    "Small scenarios for --exhaustive": [
      ...smallScenariosHelp,
      "An exploration that reaches a limit from the command line passes. One that reaches the default limit of states fails.",
    ],
    Terms: termsHelp,
  },
  moreExamples: [
    "faultline sim --target ./kv.ts --from ./my-scenario.ts --seeds 200",
    "faultline sim --exhaustive new-leader-reads",
  ],
};

export function run(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline sim")
    .description(
      "Tests a target under faults in the deterministic simulator, where a seed repeats exactly. Exits with 1 when a check is violated.",
    )
    .argument(
      "[scenario...]",
      "scenarios to run, from faultline list scenarios; without names, all of them run, or a store file gets a search",
    )
    .optionsGroup("What to run:")
    .addOption(targetFlag(simulatedTargets, "(default: faultline)"))
    .addOption(flag("--from"))
    .addOption(
      new Option(
        "--exhaustive",
        "with a folder: try each fault at each point; without --target: explore all interleavings of small scenarios of Faultline's core",
      ),
    )
    .addOption(
      new Option(
        "--guest <kind>",
        "run the nodes of a store file only as WebAssembly, in this process, or as native Linux programs (default: wasm for Go packages, process for a file with inProcess, and native if the nodes cannot run that way); native also turns --target faultline into faultline-native",
      )
        .choices(guestKinds)
        .hideHelp(),
    )
    .addOption(
      new Option(
        "--file-system <kind>",
        `${fileSystemHelp}; not for Faultline's core (default: ext4, or posix for faultline-native)`,
      )
        .choices(fileSystemKinds)
        .hideHelp(),
    )
    .addOption(
      new Option(
        "--scope <scope>",
        `simulate one part of Faultline's core: Raft, the store without Raft, the server's API, or whole clusters; the first three run ${smallSeedsDefault} seeds by default (default without a scenario: all four)`,
      )
        .choices(scopeNames)
        .hideHelp(),
    )
    .optionsGroup("Runs:")
    .addOption(
      flag(
        "--search-s",
        "--shrink-s adds to that time; the search takes the named scenarios in turn; without names, or after --seeds, it combines loads and faults itself; the time begins after the runs of --seeds",
      ),
    )
    .addOption(
      flag(
        "--search-runs",
        `a scenario, a seed or --search-s replaces the default (default: ${sufficientRuns} for a store file, ${sufficientRunsOfCore} for a core)`,
      ),
    )
    .addOption(flag("--keep-going", "(default in the search of a store or etcd)").hideHelp())
    .addOption(flag("--no-keep-going", "this is the default in the search of Faultline's core"))
    .addOption(flag("--seed", "every chosen scenario runs with it (default: 1)"))
    .addOption(flag("--seeds", "the seeds take the scenarios in turn; with a folder, each seed repeats the search"))
    .addOption(flag("--jobs", "by default one for each processor core, within a container's limits"))
    .addOption(flag("--verify", "Faultline's core then also encodes and decodes every message").hideHelp())
    .addOption(flag("--without-invariants").hideHelp())
    .optionsGroup("In CI:")
    .addOption(flag("--shard"))
    .addOption(
      new Option(
        "--blob <file>",
        "write the shard's results here, for faultline merge (default: shard-i-of-n.json in --out)",
      ).hideHelp(),
    )
    .addOption(flag("--known", "these plans run first, and new failures are added"))
    .addOption(flag("--excuse", "a new signature fails the command once, and is added").conflicts("known").hideHelp())
    .addOption(flag("--accepted"))
    .optionsGroup("Exploration with --exhaustive:")
    .addOption(exhaustiveLimit("--depth", "maximum number of steps of a path", 1_000_000))
    .addOption(
      exhaustiveLimit(
        "--states-max",
        `maximum number of states, about 60 bytes each (default: ${statesMaxDefault})`,
        1_000_000_000,
      ),
    )
    .addOption(exhaustiveLimit("--budget-s", "time limit for each scenario, in seconds", 1_000_000))
    .optionsGroup("Output:")
    .addOption(
      flag(
        "--out",
        `it gets the first runs of each failure signature; with this option, a single run is kept even if it holds (default: ${defaultOut})`,
      ),
    )
    .addOption(
      flag(
        "--shrink-s",
        `the time applies to each failure signature (default: ${shrinkSDefault}), and with --known to all together (default: ${knownShrinkSDefault})`,
      ).hideHelp(),
    )
    .addOption(flag("--shrink-runs", shrinkRunsNote).hideHelp())
    .addOption(flag("--no-shrink"))
    .addOption(
      new Option(
        "--drills <n>",
        `also try a failure of a store or etcd up to n times on real processes (default: ${drillsDefault}, or 0 with --known)`,
      ).argParser(wholeNumber({ min: 0, max: 100 })),
    )
    .addOption(new Option("--points", "list all coverage points, with the number of runs that reached each").hideHelp())
    .addOption(flag("--verbose"))
    .addOption(
      flag(
        "--json",
        'one object for each seed, and for each other run that fails; the last object has the overall result in its field "command"',
      ),
    );
  addHelp(program, argv, help);
  return runVerb(program, argv, (names: readonly string[], flags: Flags) => {
    const explores = flags.exhaustive && !isOfFolder(flags);
    if (!explores) refuseOwnCommand(argv);
    if (flags.out !== undefined) requireWritableDirectory("--out", flags.out);
    if (explores) return exhaustive(names, flags);
    // `flags` lacks `--search-s 0`, which also turns the default search off.
    return campaign(names, "searchS" in program.opts() ? flags : withDefaultSearch(names, flags), argv);
  });
}

const exhaustiveLimit = (name: string, meaning: string, max: number): Option =>
  new Option(`${name} <n>`, meaning).argParser(wholeNumber({ min: 1, max })).hideHelp();

const exhaustiveFlags = ["depth", "statesMax", "budgetS"];
/** All other flags apply only to random seeds. */
const flagsOfBoth = ["exhaustive", "out", "json", "shrink"];

/** The first of the given flags with such a name, as the user writes it. */
function givenFlag(flags: Flags, matches: (name: string) => boolean): string | undefined {
  const name = Object.keys(flags).find(matches);
  return name && `--${name.replace(/[A-Z]/g, "-$&").toLowerCase()}`;
}

function exhaustive(names: readonly string[], flags: Flags): Promise<number> {
  const given = givenFlag(flags, (name) => !exhaustiveFlags.includes(name) && !flagsOfBoth.includes(name));
  if (given === undefined) return exhaust(names, { ...flags, out: flags.out ?? defaultOut });
  throw new UsageError(
    `${given} applies to random seeds and cannot be combined with --exhaustive: leave one of them out`,
  );
}

async function campaign(names: readonly string[], flags: Flags, argv: readonly string[]): Promise<number> {
  const given = givenFlag(flags, (name) => exhaustiveFlags.includes(name));
  if (given === undefined)
    return simulate(
      await chooseCampaign(names, { ...flags, target: targetWithGuest(flags.target, flags.guest) }),
      argv,
    );
  const other = given === "--budget-s" ? "use --search-s" : `leave ${given} out`;
  if (isOfFolder(flags)) throw new UsageError(`${given} does not apply to a folder of commands: ${other}`);
  throw new UsageError(`${given} needs --exhaustive: add it, or ${other}`);
}
