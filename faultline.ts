#!/usr/bin/env node
/*
 * The program `faultline`: the table of its commands. Each command is loaded only when it is used, so that
 * `faultline etcd` does not load the simulator.
 */
import { runWithDescriptors } from "./chaos/member/ports/file-descriptors.ts";
import { tableLines } from "./core/text.ts";
import { loadBundled } from "./reports/host/bundles.ts";
import { exitCodes, runProgram } from "./reports/host/exit-code.ts";
import { escapeControls } from "./reports/host/terminal.ts";

interface Command {
  readonly name: string;
  readonly group:
    | "Simulate, replay, drill and check"
    | "Test your own software"
    | "Work with results"
    | "Run Faultline's etcd-compatible store";
  readonly purpose: string;
  /** Only the full help lists it, because it tests Faultline itself. */
  readonly isRare?: true;
  /** Takes the arguments after the name, and returns the exit code. */
  readonly run: (argv: readonly string[]) => Promise<number>;
}

const realBundle = () => loadBundled("real", () => import("./chaos/cli/index.ts"));
const simulator = () => withMask(loadBundled("sim", () => import("./sim/cli/index.ts")));
const real = () => withMask(realBundle());
const results = () => withMask(loadBundled("reports", () => import("./reports/cli/index.ts")));

/** Hides secrets in all that the command prints. The mask comes from the bundle, because its modules would load slowly. */
async function withMask<Bundle extends { maskTerminal(): void }>(loading: Promise<Bundle>): Promise<Bundle> {
  const bundle = await loading;
  bundle.maskTerminal();
  return bundle;
}

async function member() {
  const { run } = await loadBundled("etcd", () => import("./chaos/cli/etcd/etcd.ts"));
  return { run: (argv: readonly string[]) => run(argv, async (...what) => (await realBundle()).compileEtcd(...what)) };
}

const commands: readonly Command[] = [
  {
    name: "sim",
    group: "Simulate, replay, drill and check",
    purpose: "run property tests in the simulator, where a seed repeats exactly",
    run: async (argv) => (await simulator()).sim(argv),
  },
  {
    name: "replay",
    group: "Simulate, replay, drill and check",
    purpose: "run the plan of an earlier run again",
    run: async (argv) => (await simulator()).replay(argv),
  },
  {
    name: "drill",
    group: "Simulate, replay, drill and check",
    purpose: "inject faults into real processes or your own nodes: etcd, any other server, or services",
    run: async (argv) => (await real()).drill(argv),
  },
  {
    name: "check",
    group: "Simulate, replay, drill and check",
    purpose: "check a recorded history for linearizability, and write a report",
    run: async (argv) => (await results()).check(argv),
  },
  {
    name: "all",
    group: "Simulate, replay, drill and check",
    purpose: "simulate every scenario, drill three on real processes, and write one report",
    isRare: true,
    run: async (argv) => (await real()).all(argv),
  },
  {
    name: "bugs",
    group: "Simulate, replay, drill and check",
    purpose: "plant known bugs and test whether the search finds them",
    isRare: true,
    run: async (argv) => (await simulator()).bugs(argv),
  },
  {
    name: "init",
    group: "Test your own software",
    purpose: "write a first test of TypeScript nodes, a server, services or a program, a nodes file, or a pipeline",
    run: async (argv) => (await real()).init(argv),
  },
  {
    name: "run",
    group: "Test your own software",
    purpose: "test your client of etcd under faults: a Go package, or a command in any language",
    run: async (argv) => (await real()).run(argv),
  },
  {
    name: "crash",
    group: "Test your own software",
    purpose: "test whether a crash or a disk error lets one command damage your files",
    run: async (argv) => (await simulator()).crash(argv),
  },
  {
    name: "test",
    group: "Test your own software",
    purpose: "run your integration tests while faults hit the services of a compose file or a Procfile",
    run: async (argv) => (await simulator()).test(argv),
  },
  {
    name: "shrink",
    group: "Work with results",
    purpose: "find a smaller plan that fails in the same way",
    run: async (argv) => (await simulator()).shrink(argv),
  },
  {
    name: "report",
    group: "Work with results",
    purpose: "write the report of a run again",
    run: async (argv) => (await results()).report(argv),
  },
  {
    name: "merge",
    group: "Work with results",
    purpose: "merge the results of several machines into one report",
    run: async (argv) => (await results()).merge(argv),
  },
  {
    name: "list",
    group: "Work with results",
    purpose: "list scenarios, faults, checks and planted bugs",
    run: async (argv) => (await simulator()).list(argv),
  },
  {
    name: "etcd",
    group: "Run Faultline's etcd-compatible store",
    purpose: "run a member or a temporary cluster, which any etcd client can use",
    run: (argv) => runWithDescriptors("etcd", member, argv),
  },
  {
    name: "etcdctl",
    group: "Run Faultline's etcd-compatible store",
    purpose: "read and write keys and manage a cluster, as etcd's etcdctl does",
    run: (argv) =>
      runWithDescriptors("etcdctl", () => loadBundled("etcdctl", () => import("./chaos/ctl/etcdctl.ts")), argv),
  },
  {
    name: "etcdutl",
    group: "Run Faultline's etcd-compatible store",
    purpose: "work on data directories and snapshots, as etcd's etcdutl does",
    run: (argv) =>
      runWithDescriptors("etcdutl", () => loadBundled("etcdutl", () => import("./chaos/ctl/etcdutl.ts")), argv),
  },
  {
    name: "runbook",
    group: "Run Faultline's etcd-compatible store",
    purpose: "try an operator's task on local members, or print it as a page",
    run: async (argv) => (await real()).runbook(argv),
  },
];

/** The README has the same order. */
const firstExamples = [
  ["faultline init --in-process register", "write a property test of your own nodes"],
  ["faultline init --ci register/kv.ts", "run such tests in CI"],
  ["faultline sim leader-killed --seed 17", "replay a seed"],
  ["faultline drill leader-killed", "drill real processes on this machine"],
  ["faultline init --nodes admin@etcd1 staging.yaml", "describe your own cluster for a drill"],
  ["faultline check history.jsonl --report page.html", "write a linearizability report"],
];

const furtherExamples = [
  ["faultline sim --seeds 100", "test Faultline's own store with 100 seeds"],
  ["faultline sim --search-s 300 --target ./kv.ts", "search for bugs in the server that this file describes"],
  ["faultline drill --search-s 300 --target redis", "search for bugs in an installed server"],
  ["faultline run --checks all -- ./cmd/worker", "test a Go program that uses etcd"],
  ["faultline crash -- prettier --write .", "crash-test a command on a copy of your files"],
  ["faultline test -- pytest tests/e2e", "run a test suite while faults hit its services"],
  ["faultline sim --target ./test", "test services or a compose file with your own scripts"],
  ["faultline etcd", "start a member on localhost:2379"],
];

function usage(isFull = false): string {
  const shown = commands.filter(({ isRare }) => isFull || !isRare);
  const lines = tableLines(shown.map(({ name, purpose }) => [name, purpose])).flatMap((line, position) => {
    const group = shown[position]?.group;
    return [...(group === shown[position - 1]?.group ? [] : ["", `${group}:`]), `  ${line}`];
  });
  return [
    "Usage: faultline COMMAND [options]",
    "",
    "Faultline finds bugs in distributed systems with a deterministic simulator and chaos drills.",
    "It tests your own service, or the etcd-compatible store that comes with it.",
    "",
    "Start here:",
    ...tableLines(firstExamples).map((line) => `  ${line}`),
    ...lines,
    "",
    "Further examples:",
    ...tableLines(furtherExamples).map((line) => `  ${line}`),
    "",
    "faultline COMMAND --help shows the common options of a command, and faultline --version the version.",
    "--help-all shows all commands, or all options and details of one command.",
    "Exit codes: 0 passed, 1 a check failed or is undecided, 2 wrong usage, 3 no verdict: the machine was too",
    "busy, the nodes did not start, a search on real processes is undecided, or Faultline itself failed.",
    "",
  ].join("\n");
}

async function version(): Promise<string> {
  const { etcdVersion } = await import("./chaos/member/version.ts");
  const { readFileSync } = process.getBuiltinModule("node:fs");
  const manifest: { version: string } = JSON.parse(readFileSync(new URL("../package.json", import.meta.url), "utf8"));
  return `faultline ${manifest.version} (API of etcd ${etcdVersion}, Node ${process.versions.node})\n`;
}

async function main([name, ...argv]: readonly string[]): Promise<number> {
  if (name === undefined) {
    process.stderr.write(usage());
    return exitCodes.usage;
  }
  const command = commands.find((other) => other.name === name);
  // The programs of etcd print stored values exactly as their originals do.
  if (!command?.name.startsWith("etcd")) for (const stream of [process.stdout, process.stderr]) escapeControls(stream);
  if (command !== undefined) return command.run(argv);
  if (["--help", "-h", "help", "--help-all"].includes(name)) {
    process.stdout.write(usage(name === "--help-all" || argv[0] === "all"));
  } else if (["--version", "-V", "-v", "version"].includes(name)) process.stdout.write(await version());
  else {
    process.stderr.write(`faultline: unknown command "${name}"; faultline --help lists the commands\n`);
    return exitCodes.usage;
  }
  return exitCodes.passed;
}

await runProgram(main, { endsWithReader: process.argv[2] === "etcdctl" });
