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
  termsHelp,
} from "../../reports/campaign/flags.ts";
import { asksFullHelp, newCommand, runVerb, wholeNumber } from "../../reports/host/command.ts";
import { UsageError } from "../../reports/host/exit-code.ts";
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
  withDefaultSearch,
} from "./choose-campaign.ts";
import { exhaust, smallScenarioHelp, statesMaxDefault } from "./exhaustive-command.ts";
import { simulate } from "./run-campaign.ts";
import { shortSimHelp, simExamples } from "./sim-help.ts";
import { shrinkRunsNote, shrinkSDefault } from "./write-run-command.ts";

interface Flags extends CampaignFlags {
  readonly depth?: number;
  readonly statesMax?: number;
  readonly budgetS?: number;
}

export function run(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline sim")
    .description(
      "Tests a folder of commands, your server, a stock etcd or Faultline's own core in the deterministic simulator, where a seed repeats " +
        "exactly. --target chooses the server. Exits with 1 when a check is violated.\n" +
        "With a range of seeds and several scenarios, the seeds take the scenarios in turn.",
    )
    .argument(
      "[scenario...]",
      "scenarios to run, as listed by `faultline list scenarios` (default: all, or a search for a store file)",
    )
    .addOption(
      new Option(
        "--scope <scope>",
        `simulate one part of Faultline's core: Raft, the store without Raft, the server's API, or whole clusters; the first three run ${smallSeedsDefault} seeds by default (default without a scenario: all four)`,
      )
        .choices(scopeNames)
        .hideHelp(),
    )
    .addOption(
      flag(
        "--search-s",
        "--shrink-s adds to that time; the search takes the named scenarios in turn; without names, or after --seeds, it combines loads and faults itself; the time begins after the runs of --seeds",
      ),
    )
    .addOption(
      flag("--search-runs", `(default for a store file without a scenario, a seed or --search-s: ${sufficientRuns})`),
    )
    .addOption(flag("--keep-going", "(default in the search of a store or etcd)"))
    .addOption(flag("--no-keep-going", "(default in the search of Faultline's core)"))
    .addOption(targetFlag(simulatedTargets, "(default: faultline)"))
    .addOption(new Option("--points", "list all coverage points, with the number of runs that reached each").hideHelp())
    .addOption(flag("--from"))
    .addOption(flag("--seed", "every chosen scenario runs with it (default: 1)"))
    .addOption(flag("--seeds", "with a folder, each seed repeats the search"))
    .addOption(flag("--jobs", "(default: one for each core, within a container's limits)"))
    .addOption(flag("--shard"))
    .option(
      "--blob <file>",
      "write the shard's results here, for faultline merge (default: shard-i-of-n.json in --out)",
    )
    .addOption(flag("--known", "these plans run first, and new failures are added"))
    .addOption(flag("--excuse", "a new signature fails the command once, and is added").conflicts("known"))
    .addOption(flag("--accepted"))
    .addOption(
      flag(
        "--shrink-s",
        `the time applies to each failure signature (default: ${shrinkSDefault}), and with --known to all together (default: ${knownShrinkSDefault})`,
      ),
    )
    .addOption(flag("--shrink-runs", shrinkRunsNote))
    .addOption(flag("--no-shrink"))
    .addOption(
      new Option(
        "--guest <kind>",
        "run the nodes of a store file only as WebAssembly, in this process, or as native Linux programs (default: wasm for Go packages, process for a file with inProcess, and native if the nodes cannot run that way); native also turns --target faultline into faultline-native",
      ).choices(guestKinds),
    )
    .addOption(
      new Option(
        "--file-system <kind>",
        `${fileSystemHelp}; not for Faultline's core (default: ext4, or posix for faultline-native)`,
      ).choices(fileSystemKinds),
    )
    .option(
      "--drills <n>",
      `try each shrunk failure of a store or etcd up to this many times on real processes (default: ${drillsDefault}, or 0 with --known)`,
      wholeNumber({ min: 0, max: 100 }),
    )
    .addOption(flag("--verify", "Faultline's core then also encodes and decodes every message"))
    .addOption(flag("--without-invariants").hideHelp())
    .addOption(
      flag(
        "--out",
        `it gets the first runs of each failure signature; with this option, a single run is kept even if it holds (default: ${defaultOut})`,
      ),
    )
    .addOption(flag("--verbose"))
    .addOption(
      flag(
        "--json",
        'one object for each seed, and for each other run that fails; the last object has the overall result in its field "command"',
      ),
    )
    .addOption(
      new Option(
        "--exhaustive",
        "with a folder of commands: try each fault at each point; without --target: explore all interleavings of small scenarios of Faultline's core",
      ),
    )
    .addOption(exhaustiveLimit("--depth", "maximum number of steps of a path", 1_000_000))
    .addOption(
      exhaustiveLimit(
        "--states-max",
        `maximum number of states, about 60 bytes each (default: ${statesMaxDefault})`,
        1_000_000_000,
      ),
    )
    .addOption(exhaustiveLimit("--budget-s", "time limit for each scenario, in seconds", 1_000_000))
    .addHelpText("after", () => (asksFullHelp(argv) ? exhaustiveHelp() + termsHelp : "") + simExamples);
  if (!asksFullHelp(argv)) program.configureHelp({ formatHelp: () => shortSimHelp });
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
  new Option(`${name} <n>`, `with --exhaustive: ${meaning}`).argParser(wholeNumber({ min: 1, max })).hideHelp();

const exhaustiveHelp = (): string =>
  `\nSmall scenarios, as in faultline sim --exhaustive new-leader-reads:\n${smallScenarioHelp()}` +
  "An exploration that reaches a limit from the command line passes; one that reaches the default limit of states fails.\n";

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
