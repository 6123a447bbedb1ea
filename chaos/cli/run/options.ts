/*
 * The options of `faultline run`.
 */

import { type Command, InvalidArgumentError, Option } from "commander";
import { defaultOut, flag, localTargets, targetFlag, targetsHelp } from "../../../reports/campaign/flags.ts";
import type { SeedRange } from "../../../reports/campaign/seeds.ts";
import { newCommand, repeated, wholeNumber } from "../../../reports/host/command.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { addHelp, type HelpText } from "../../../reports/host/help.ts";
import { faultNameShape, kindsNamed } from "../../../scenarios/plan/faults/fault-names.ts";
import { memberFlag } from "../../../scenarios/plan/plan-shape.ts";
import { situations } from "../../../scenarios/targets/client/aim/situations.ts";
import { ignorableNames } from "../../../scenarios/targets/client/program-checks.ts";
import { type ProgramRule, programRuleNames, programRules } from "../../../scenarios/targets/client/rules/concern.ts";
import {
  type ProgramFaultKind,
  programFaultKinds,
  programMenu,
  selectorsOf,
} from "../../../scenarios/targets/client/seeds/program-faults.ts";
import type { Job } from "../../targets/client/processes/job.ts";

export interface RunFlags {
  readonly seeds?: SeedRange;
  readonly seed?: number;
  readonly keepGoing?: boolean;
  readonly faults: readonly ProgramFaultKind[];
  readonly checks?: readonly ProgramRule[];
  readonly ignore?: readonly string[];
  readonly pairs?: number;
  readonly instances: number;
  readonly members: number;
  readonly target: string;
  readonly memberFlag?: readonly string[];
  readonly tls?: true;
  readonly user?: Job["user"];
  readonly server?: true;
  readonly restart?: true;
  readonly freePorts?: readonly string[];
  readonly setup?: string;
  readonly ready?: string;
  readonly beside?: readonly string[];
  readonly during?: string;
  readonly then?: string;
  readonly faultsS: number;
  readonly waitS?: number;
  readonly recoverS?: number;
  readonly shrinkS: number;
  readonly jobs?: number;
  readonly out: string;
  readonly reportAll?: true;
  readonly verbose?: true;
  readonly json?: true;
}

export const seedsDefault = 5;
export const waitSDefault = 20;
/** All tests of a package share this time, and virtual time is cheap. */
export const waitSOfTests = 120;
export const pairsDefault = 49;

/** Faultline controls neither the clock nor the threads of a real process. */
const virtualKinds: readonly ProgramFaultKind[] = ["clockJumps", "clockAhead", "clockBack", "stallProcess"];
const isVirtual = (name: ProgramFaultKind): boolean => selectorsOf([name]).some((it) => virtualKinds.includes(it));

/** Where a value of `--target` can run. */
interface RunTarget {
  /** The program of real members. */
  readonly real: "faultline" | "etcd";
  /** The settings of its members in virtual time. Absent: they exist only as real processes. */
  readonly virtual?: { readonly takesUser: boolean; readonly takesFlags: boolean };
}

const namedTargets = new Map<string, RunTarget>([
  ["faultline", { real: "faultline", virtual: { takesUser: true, takesFlags: false } }],
  ["etcd", { real: "etcd" }],
]);

/** Any other text that the flag accepts names a release or a checkout of etcd. */
export const runTargetOf = (text: string): RunTarget =>
  namedTargets.get(text) ?? { real: "etcd", virtual: { takesUser: false, takesFlags: true } };

/** The parts that depend on whether a command runs in real or in virtual time. */
export interface WorldOptions {
  readonly target: RunTarget["real"] | "sim";
  readonly faults: readonly ProgramFaultKind[];
}

/** For a command in real time. @throws UsageError if an option needs virtual time */
export function realOptionsOf({ faults, target }: RunFlags): WorldOptions {
  const needsGo = "works only in virtual time, for which the command must be the folder of a Go package";
  const virtual = faults === programFaultKinds ? undefined : faults.find(isVirtual);
  if (virtual !== undefined) throw new UsageError(`--faults: "${virtual}" ${needsGo}; leave it out`);
  return { target: runTargetOf(target).real, faults: faults.filter((kind) => !isVirtual(kind)) };
}

const meanings = (table: { readonly [name: string]: { readonly meaning: string } }) =>
  Object.entries(table).map(([name, { meaning }]) => [name, meaning] as const);

const help: HelpText = {
  examples: [
    'faultline run --checks all --then "python verify.py" -- python worker.py',
    "faultline run --checks all --server --instances 3 -- ./api --etcd {endpoints}",
    "faultline run --checks all --seeds 100 -- ./cmd/worker --etcd {endpoints}",
  ],
  details: {
    Targets: targetsHelp(localTargets),
    Placeholders: [
      "Each instance finds its endpoints in ETCD_ENDPOINTS and ETCDCTL_ENDPOINTS. In the arguments, Faultline replaces {endpoints}, {endpoint}, {host}, {port}, {instance} and {dir}. {dir} (FAULTLINE_DIR) is empty at the start of each seed. It gets the standard output of each instance as instance-1.out, instance-2.out, and so on.",
    ],
    "Go packages": [
      "If you give the folder of a Go package as the command, it runs in virtual time: sleeps take no real time, and a failure repeats exactly. If it is not a main package, its tests run, and the arguments are flags of go test. ./... runs the tests of all packages.",
    ],
    Rules: [
      "A seed fails if a check does not hold, or if an instance or a shell command (--beside, --during or --then) has an exit code other than 0. It also fails if the program breaks one of these rules, unless --ignore names it:",
      ...meanings(programRules),
    ],
    Situations: [
      "With --checks, Faultline also creates these situations, each in a run of its own. A baseline run without faults shows which of them apply to your program:",
      ...meanings(situations),
    ],
  },
};

export function runCommand(argv: readonly string[]): Command {
  const seconds = (min: number) => wholeNumber({ min, max: 36_000 });
  const program = newCommand("faultline run")
    .description(
      "Runs your client of etcd, in any language, against a cluster under faults, and checks the history of its calls. Each run ends with the healing, which repairs all faults.",
    )
    .usage("[options] -- COMMAND...")
    .argument("<COMMAND...>", "the program or a Go package, and its arguments")
    .passThroughOptions()
    .optionsGroup("Your program:")
    .option("--instances <N>", "copies of the command that run at once", wholeNumber({ min: 1, max: 64 }), 1)
    .option("--server", "the command runs until it gets SIGTERM; that comes after the healing and --then")
    .addOption(new Option("--restart", "start an instance again after it has failed, as a supervisor does").hideHelp())
    .addOption(
      new Option("--free-ports <NAMES>", "a list such as http,sql: each instance gets {http-port} and {sql-port}")
        .argParser(portNamesOf)
        .hideHelp(),
    )
    .optionsGroup("Shell commands around it:")
    .option("--setup <COMMAND>", "runs before the instances", shellCommandOf)
    .option(
      "--ready <COMMAND>",
      "succeeds when {instance} is ready; faults begin when all instances are ready",
      shellCommandOf,
    )
    .addOption(
      new Option("--beside <COMMAND>", "runs beside the instances, for example as a writer; may be repeated")
        .argParser(shellCommandsOf)
        .hideHelp(),
    )
    .addOption(
      new Option("--during <COMMAND>", "checks the instances once a second during the faults")
        .argParser(shellCommandOf)
        .hideHelp(),
    )
    .option("--then <COMMAND>", "runs after the healing, and checks the result", shellCommandOf)
    .optionsGroup("Checks:")
    .option(
      "--checks <RULES>",
      'check "all" rules for clients, or those in this list; each run then waits for the recovery of the program, and the situations below must be tested',
      rulesOf,
    )
    .option(
      "--ignore <NAMES>",
      'leave these rules, situations or checks out of the verdict; "situations" means all situations, and "files" lets a Go package pass although some of its source files for Linux are left out in virtual time',
      ignoredOf,
    )
    .addOption(
      new Option(
        "--pairs <N>",
        `with --checks: the maximum number of runs that combine two situations (default: ${pairsDefault} in virtual time, 0 in real time)`,
      )
        .argParser(wholeNumber({ min: 0, max: 1_000 }))
        .hideHelp(),
    )
    .addOption(
      new Option(
        "--wait-s <S>",
        `seconds to wait for the program's first call, for its exit after healing, and for each shell command (default: ${waitSDefault}, or ${waitSOfTests} for Go tests in virtual time)`,
      )
        .argParser(seconds(1))
        .hideHelp(),
    )
    .addOption(
      new Option(
        "--recover-s <S>",
        "seconds after healing within which the program must obey the rules again (default: 30, or the TTL of its leases if that is longer)",
      )
        .argParser(seconds(1))
        .hideHelp(),
    )
    .optionsGroup("Cluster:")
    .addOption(targetFlag(localTargets).default("faultline"))
    .addOption(
      new Option("--members <N>", "size of the cluster")
        .argParser(wholeNumber({ min: 1, max: 9 }))
        .default(3)
        .hideHelp(),
    )
    .addOption(flag("--member-flag").argParser(memberFlagsOf).hideHelp())
    .addOption(flag("--tls", "commands get {cacert}, {cert} and {key}").hideHelp())
    .addOption(
      new Option("--user <NAME:PASSWORD>", "enable authentication, with this user for all keys")
        .argParser(userOf)
        .hideHelp(),
    )
    .optionsGroup("Runs:")
    .addOption(flag("--seeds", `(default: ${seedsDefault})`))
    .addOption(flag("--seed", "without --seeds, Faultline makes only this run, and creates no situations"))
    .addOption(
      new Option(
        "--faults <KINDS>",
        "all, none, or a list of kinds such as kill,partition,lostReply; faultline list faults has them",
      )
        .argParser(kindsOf)
        .default(programFaultKinds, "all"),
    )
    .addOption(
      new Option("--faults-s <S>", "seconds from the start of a seed's faults to the healing")
        .argParser(seconds(1))
        .default(10)
        .hideHelp(),
    )
    .addOption(flag("--keep-going", "only the first failure is shrunk").hideHelp())
    .addOption(flag("--no-keep-going", "(default)").hideHelp())
    .addOption(
      flag(
        "--jobs",
        "(default: with --checks or --free-ports one for each core, up to 8, unless runs would share a port or file)",
      ).hideHelp(),
    )
    .optionsGroup("Output:")
    .addOption(flag("--out").default(defaultOut))
    .addOption(flag("--shrink-s", "a failed seed is repeated with fewer faults").default(120).hideHelp())
    .addOption(flag("--no-shrink").hideHelp())
    .addOption(new Option("--report-all", "write a report of each run, also if it passes").hideHelp())
    .addOption(flag("--verbose"))
    .addOption(
      flag(
        "--json",
        'one object for each run that affects the verdict; the last object has the overall result in its field "command"',
      ),
    );
  addHelp(program, argv, help);
  return program;
}

function listOf<Name extends string>(text: string, known: readonly Name[], remedy: string): Name[] {
  return text.split(",").map((item) => {
    const name = known.find((each) => each === item.trim());
    if (name !== undefined) return name;
    throw new InvalidArgumentError(`"${item}" is unknown; ${remedy}: ${known.join(", ")}`);
  });
}

function kindsOf(text: string): readonly ProgramFaultKind[] {
  if (text === "all" || text === "none") return text === "all" ? programFaultKinds : [];
  const names = text.split(",").map((name) => name.trim());
  const [issue] = names.flatMap((name) => faultNameShape(programMenu)(name, "--faults") ?? []);
  if (issue !== undefined) throw new InvalidArgumentError(`${issue.problem}; ${issue.remedy}`);
  return names.filter((name): name is ProgramFaultKind => kindsNamed(name, "program").length > 0);
}

const rulesOf = (text: string): readonly ProgramRule[] =>
  text === "all" ? programRuleNames : listOf(text, programRuleNames, "give all, or a list of");

const ignoredOf = (text: string, earlier: readonly string[] = []): readonly string[] => [
  ...earlier,
  ...listOf(text, ignorableNames, "give a list of"),
];

/** An unset variable of a CI script gives an empty command, and a second command would replace the first. */
function shellCommandOf(line: string, earlier?: string): string {
  if (line.trim() === "") throw new InvalidArgumentError("the command is empty; give one, or leave out the option");
  if (earlier !== undefined) throw new InvalidArgumentError("the option is given twice; join its commands with &&");
  return line;
}

const shellCommandsOf = (line: string, earlier?: readonly string[]): readonly string[] =>
  repeated(shellCommandOf(line), earlier);

function portNamesOf(text: string): readonly string[] {
  if (/^[a-z]+(?:,[a-z]+)*$/.test(text)) return [...new Set(text.split(","))];
  throw new InvalidArgumentError("give names of small letters, separated by commas, such as http,sql");
}

function userOf(text: string): Job["user"] {
  const [, name, password] = /^([^:]+):(.+)$/s.exec(text) ?? [];
  if (name === undefined || password === undefined) throw new InvalidArgumentError("write NAME:PASSWORD");
  return { name, password };
}

function memberFlagsOf(text: string, earlier: readonly string[] = []): readonly string[] {
  const issue = memberFlag(text, "--member-flag");
  if (issue !== undefined) throw new InvalidArgumentError(`${issue.problem}; ${issue.remedy}`);
  return [...earlier, text];
}
