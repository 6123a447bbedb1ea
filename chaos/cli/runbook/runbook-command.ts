/*
 * `faultline runbook`: lists the runbooks, prints one as a page, or runs one. For a run it starts itself again as a
 * background process, and shows that process's output.
 */

import { spawn } from "node:child_process";
import { existsSync, rmdirSync } from "node:fs";
import { resolve } from "node:path";
import { Option } from "commander";
import { tableLines } from "../../../core/text.ts";
import {
  defaultOut,
  flag,
  localTargets,
  namesEtcdBuild,
  targetFlag,
  targetsHelp,
} from "../../../reports/campaign/flags.ts";
import { newCommand, runVerb, wholeNumber } from "../../../reports/host/command.ts";
import { exitCodes, UsageError } from "../../../reports/host/exit-code.ts";
import { addHelp, type HelpText } from "../../../reports/host/help.ts";
import { requireWritableDirectory } from "../../../reports/host/output.ts";
import { runbookNamed, runbooks } from "../../../scenarios/catalog/runbooks/index.ts";
import { type Runbook, stepSDefault } from "../../../scenarios/catalog/runbooks/runbook.ts";
import type { Program } from "../../../scenarios/catalog/runbooks/site.ts";
import { standardSize } from "../../../scenarios/catalog/runbooks/site.ts";
import { didYouMean } from "../../../scenarios/similar-names.ts";
import { OptionError } from "../../cluster/cluster-error.ts";
import type { MemberProgram } from "../../cluster/member-program.ts";
import { ownProgram } from "../../cluster/own-program.ts";
import { Interruption } from "../../cluster/process/interruption.ts";
import { createTemporaryDirectory } from "../../cluster/process/temporary-directory.ts";
import { faultlineCommand, programNamed } from "../../cluster/programs.ts";
import { type CompileEtcd, etcdAt, findEtcd } from "../../cluster/stock-etcd.ts";
import { attach, socketIn, type TerminalRequest } from "../../runbook/terminal.ts";
import type { Job, Started } from "./background-command.ts";
import { type PageFlags, pageFor } from "./print-command.ts";

interface RunbookFlags extends PageFlags {
  readonly target?: string;
  readonly tls?: boolean;
  readonly print?: boolean;
  readonly etcdctl?: string;
  readonly seed?: number;
  readonly stepTimeout: number;
  readonly keep: number;
  readonly out: string;
  readonly json?: boolean;
  readonly continue?: string;
  readonly skip?: boolean;
  readonly stop?: string;
  readonly background?: boolean;
}

/** @param argv the arguments after `runbook` @returns the exit code */
export function run(argv: readonly string[], compileEtcd: CompileEtcd): Promise<number> {
  const ofRun = ["etcdctl", "seed", "stepTimeout", "keep", "out", "json"];
  const ofStart = [...ofRun, "target", "tls", "print"];
  const program = newCommand("faultline runbook")
    .description("Runs an operator's task on local members under load, or prints it as a page.")
    .argument("[runbook]", "the task to run (default: list all tasks)")
    .optionsGroup("Cluster:")
    .addOption(targetFlag(localTargets, "(default: faultline)"))
    .addOption(flag("--tls"))
    .optionsGroup("Page:")
    .addOption(new Option("--print", "print the steps as Markdown, and run nothing").conflicts(ofRun))
    .option("--members <list>", "your members as NAME=HOST[:CLIENT_PORT:PEER_PORT],…")
    .option("--data-dir <path>", "their data directory (default: /var/lib/<service>/default)")
    .option("--service <name>", "their systemd service and user (default: the name of the program)")
    .optionsGroup("After an unexpected answer:")
    .option(
      "--keep <minutes>",
      "keep the cluster this long; 0 removes it at once",
      wholeNumber({ min: 0, max: 720 }),
      60,
    )
    .addOption(new Option("--continue <dir>", "repeat the step, and continue").conflicts([...ofStart, "stop"]))
    .option("--skip", "with --continue: skip the step")
    .addOption(new Option("--stop <dir>", "end the members and delete their files").conflicts(ofStart))
    .addOption(new Option("--background").hideHelp())
    .optionsGroup("Run:")
    .addOption(new Option("--etcdctl <path>", "etcdctl for the steps (default: that of the target)").hideHelp())
    .addOption(flag("--seed", "(default: derived from the current time)"))
    .addOption(
      new Option("--step-timeout <seconds>", "time limit of one step")
        .argParser(wholeNumber({ min: 1, max: 3_600 }))
        .default(stepSDefault)
        .hideHelp(),
    )
    .addOption(flag("--out").default(defaultOut))
    .addOption(flag("--json", "the result, or the list"));
  addHelp(program, argv, help);
  return runVerb(program, argv, (name: string | undefined, flags: RunbookFlags) => act(name, flags, argv, compileEtcd));
}

const help: HelpText = {
  sections: { Targets: targetsHelp(localTargets) },
  examples: [
    "faultline runbook replace-member",
    "faultline runbook restore-snapshot --target etcd --tls",
    "faultline runbook rolling-restart --print --members a=host1,b=host2,c=host3",
  ],
};

async function act(
  name: string | undefined,
  flags: RunbookFlags,
  argv: readonly string[],
  compileEtcd: CompileEtcd,
): Promise<number> {
  if (flags.skip === true && flags.continue === undefined) throw new UsageError("--skip needs --continue");
  if (flags.print !== true && (flags.members ?? flags.dataDir ?? flags.service) !== undefined) {
    throw new UsageError("--members, --data-dir and --service need --print: a run uses only new local members");
  }
  const waiting = flags.continue ?? flags.stop;
  if (waiting !== undefined) {
    if (!existsSync(socketIn(waiting)))
      throw new UsageError(`no runbook waits in ${waiting}; if its time (--keep) is over, start it again`);
    return follow(
      async () => ({ directory: waiting }),
      flags.stop !== undefined ? "stop" : flags.skip === true ? "skip" : "continue",
    );
  }
  if (name === undefined) return list(flags);
  const { runbook, program, tls } = select(name, flags);
  if (flags.print === true) {
    process.stdout.write(pageFor(runbook, flags, { program, tls }));
    return exitCodes.passed;
  }
  const settings = settingsOf(flags);
  const selection = namesEtcdBuild(flags.target ?? "") && program === "etcd" ? (flags.target ?? program) : program;
  // The background process finds the programs in the cache.
  const target = selection === program ? targetOf(program) : await compiledTargetOf(selection, compileEtcd);
  if (flags.background !== true) {
    process.stderr.write(`running the steps on real processes of ${selection}, with seed ${settings.seed}\n`);
    return follow(() => startBackground(["--seed", String(settings.seed), ...argv]), "continue");
  }
  const job = { runbook, tls, target, selection, ...settings };
  const { runInBackground } = await import("./background-command.ts");
  await runInBackground(job, (started) => process.connected && process.send?.(started));
  return exitCodes.passed;
}

function list({ print, json }: RunbookFlags): number {
  if (print === true) throw new UsageError("--print needs the name of a runbook; faultline runbook lists them");
  const lines =
    json === true
      ? runbooks.map(({ name, purpose, roles, ownMembersWhy }) =>
          JSON.stringify({ name, purpose, roles: roles(standardSize), ownMembersWhy }),
        )
      : tableLines(
          runbooks.map(({ name, purpose, ownMembersWhy }) => [
            name,
            `${purpose}${ownMembersWhy === undefined ? "" : " (Faultline only)"}`,
          ]),
        );
  process.stdout.write(`${lines.join("\n")}\n`);
  return exitCodes.passed;
}

function select(name: string, flags: RunbookFlags): { runbook: Runbook; program: Program; tls: boolean } {
  const runbook = runbookNamed(name);
  if (runbook === undefined) {
    const known = runbooks.map((each) => each.name);
    throw new UsageError(`no runbook is named "${name}"; ${didYouMean(name, known, "faultline runbook lists them")}`);
  }
  const program = runbook.program ?? ((flags.target ?? "faultline") === "faultline" ? "faultline" : "etcd");
  if (program === "etcd" && runbook.ownMembersWhy !== undefined) {
    throw new UsageError(`runbook ${name} works with --target faultline only: ${runbook.ownMembersWhy}`);
  }
  if (flags.tls === true && runbook.tls === false)
    throw new UsageError(`runbook ${name} starts without TLS; remove --tls`);
  return { runbook, program, tls: runbook.tls ?? flags.tls === true };
}

function targetOf(program: Program): MemberProgram {
  try {
    return program === "etcd" ? etcdAt(resolve(findEtcd())) : ownProgram;
  } catch (error) {
    throw error instanceof OptionError ? new UsageError(`this run needs a stock etcd: ${error.message}`) : error;
  }
}

/** The tools of another release may lack commands of the steps, or write data that the members refuse. */
async function compiledTargetOf(text: string, compile: CompileEtcd): Promise<MemberProgram> {
  const etcd = await compile(text, "etcd");
  const tools = { etcd, etcdctl: await compile(text, "etcdctl"), etcdutl: await compile(text, "etcdutl") };
  return { ...etcdAt(etcd), tools: () => tools };
}

function settingsOf(flags: RunbookFlags): Omit<Job, "runbook" | "tls" | "target" | "selection"> {
  const etcdctl = flags.etcdctl === undefined ? undefined : resolve(flags.etcdctl);
  if (etcdctl !== undefined && !existsSync(etcdctl))
    throw new UsageError(`--etcdctl ${etcdctl} does not exist; give the path of the program`);
  if (programNamed("bash") === undefined) throw new UsageError("the steps of a runbook need bash; install it");
  requireWritableDirectory("--out", flags.out);
  // The background process could report an unusable TMPDIR only as a failure of its own.
  rmdirSync(createTemporaryDirectory("faultline-runbook-"));
  const seed = flags.seed ?? Math.floor(Date.now() / 1_000) % 1_000_000;
  return {
    etcdctl,
    seed,
    stepMs: flags.stepTimeout * 1_000,
    keepMinutes: flags.keep,
    out: flags.out,
    json: flags.json === true,
  };
}

/** The process inherits no output: a pipe of the user would stay open for as long as the cluster is kept. */
function startBackground(argv: readonly string[]): Promise<Started> {
  const { command, args } = faultlineCommand("runbook", "--background", ...argv);
  const child = spawn(command, args, { detached: true, stdio: ["ignore", "ignore", "ignore", "ipc"] });
  return new Promise((done, fail) => {
    child.once("error", fail);
    child.once("close", (code, signal) =>
      done({ problem: `the runbook's background process ended with ${signal ?? code}` }),
    );
    child.once("message", (started: Started) => {
      if (child.connected) child.disconnect();
      child.unref();
      done(started);
    });
  });
}

/** Shows the output of a run until it ends or waits. Ctrl-C ends the run. */
async function follow(find: () => Promise<Started>, request: TerminalRequest): Promise<number> {
  const interruption = new Interruption();
  try {
    const started = await find();
    const exitCode = "directory" in started ? await attach(started.directory, request, interruption.signal) : undefined;
    if (exitCode !== undefined) return exitCode;
    process.stderr.write(
      `faultline: ${"problem" in started ? started.problem : "the runbook's background process ended unexpectedly"}\n`,
    );
    return exitCodes.broken;
  } finally {
    interruption.close();
  }
}
