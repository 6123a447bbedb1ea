#!/usr/bin/env node
/*
 * The program `faultline`: finds the command and runs it. Each command is loaded only when it is used, so that
 * `faultline etcd` does not load the simulator.
 */
import { loadBundled } from "./reports/cli/bundles.ts";
import { exitCodes, runProgram } from "./reports/exit-code.ts";

interface CommandGroup {
  readonly title: string;
  readonly commands: { readonly [command: string]: string };
}

const groups: readonly CommandGroup[] = [
  {
    title: "Run a member",
    commands: {
      etcd: "run a member or a temporary cluster, which any etcd client can use",
      etcdctl: "read and write keys and manage a cluster, as etcd's etcdctl does",
      etcdutl: "work on data directories and snapshots, as etcd's etcdutl does",
      runbook: "try an operator's procedure on local members, or print it as a page",
    },
  },
  {
    title: "Test",
    commands: {
      all: "simulate every scenario, drill three on real processes, and write one report",
      sim: "run scenarios in the simulator, where the same seed always gives the same run",
      drill: "run scenarios on real processes, of Faultline or of a stock etcd",
      replay: "run the plan of an earlier run again",
      shrink: "find a smaller plan that fails in the same way",
      bugs: "plant known bugs and test whether the simulator finds them",
    },
  },
  {
    title: "Look at results",
    commands: {
      check: "check a recorded history, for example for linearizability",
      report: "write the report of a run again",
      merge: "merge the results of several machines into one report",
      list: "list scenarios, faults, checks and planted bugs",
    },
  },
];

function usage(): string {
  const linesOf = ({ title, commands }: CommandGroup): string[] => [
    `${title}:`,
    ...Object.entries(commands).map(([command, purpose]) => `  ${command.padEnd(9)} ${purpose}`),
    "",
  ];
  return [
    "Usage: faultline COMMAND [options]",
    "",
    "Faultline is an etcd-compatible key-value store, built for fault testing.",
    "",
    ...groups.flatMap(linesOf),
    "Examples:",
    "  faultline etcd                          start a member on localhost:2379",
    "  faultline etcdctl put greeting hello    write a key",
    "  faultline sim leader-killed --seed 17   simulate a cluster whose leaders crash",
    "",
    "faultline COMMAND --help shows the options of a command.",
    "Exit codes: 0 passed, 1 a check failed, 2 wrong usage, 3 internal error.",
    "",
  ].join("\n");
}

async function main(argv: readonly string[]): Promise<number> {
  const [command, ...rest] = argv;
  switch (command) {
    case undefined:
      process.stderr.write(usage());
      return exitCodes.usage;
    case "--help":
    case "-h":
    case "help":
      process.stdout.write(usage());
      return exitCodes.passed;
    case "all":
      return (await import("./main-job.ts")).run(rest);
    case "sim":
    case "replay":
    case "shrink":
    case "bugs":
      return (await loadBundled("sim", () => import("./sim/cli.ts"))).run(argv);
    case "drill":
    case "etcd":
    case "etcdctl":
    case "etcdutl":
      return (await import("./chaos/cli.ts")).run(argv);
    case "runbook":
      return (await import("./chaos/runbook/runbook-command.ts")).run(rest);
    case "check":
    case "report":
    case "merge":
    case "list":
      return (await loadBundled("reports", () => import("./reports/cli/cli.ts"))).run(argv);
    default:
      process.stderr.write(`faultline: unknown command "${command}"; faultline --help lists the commands\n`);
      return exitCodes.usage;
  }
}

await runProgram(main);
