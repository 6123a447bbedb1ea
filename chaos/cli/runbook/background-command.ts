/*
 * The background process of `faultline runbook`. It owns the members, the proxies and the history, so that they outlive
 * a command that stops at an unexpected answer. It writes the report and all texts that the user sees.
 */

import { join, resolve } from "node:path";
import { shellWord } from "../../../core/text.ts";
import { linesOfRun } from "../../../reports/explain/run-text.ts";
import { rows, shown } from "../../../reports/explain/screen.ts";
import { exitCodeOfVerdict, jsonOfRun } from "../../../reports/explain/verdict.ts";
import { fileNameOf, RunDirectory } from "../../../reports/files/run-directory.ts";
import { pathBesideFailures } from "../../../reports/files/run-path.ts";
import { faultlineLine } from "../../../reports/host/command-line.ts";
import { exitCodes, UsageError } from "../../../reports/host/exit-code.ts";
import { loadPlan } from "../../../scenarios/catalog/runbooks/load.ts";
import { type Runbook, stepSDefault, typedCommand } from "../../../scenarios/catalog/runbooks/runbook.ts";
import { type CheckResult, verdictForCommand } from "../../../scenarios/check/verdict.ts";
import type { Tested } from "../../../scenarios/history/tested.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { verdictOfRun } from "../../../scenarios/verdict/run-verdict.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { Interruption } from "../../cluster/process/interruption.ts";
import { seededRandom } from "../../member/random.ts";
import { type Mismatch, RunbookRun } from "../../runbook/run.ts";
import type { Programs } from "../../runbook/shell.ts";
import { Terminal } from "../../runbook/terminal.ts";

export interface Job extends Programs {
  readonly runbook: Runbook;
  /** The value of `--target`. */
  readonly selection: string;
  readonly tls: boolean;
  readonly seed: number;
  readonly stepMs: number;
  /** Time for which the run waits after an unexpected answer. */
  readonly keepMinutes: number;
  readonly out: string;
  readonly json: boolean;
}

/** The message to the parent process: where the run accepts commands, or why it did not start. */
export type Started = { readonly directory: string } | { readonly problem: string };

interface OpenRun {
  readonly job: Job;
  readonly run: RunbookRun;
  /** Without the calls, of which a run makes only the first few. */
  readonly plan: Plan;
  readonly tested: Tested;
  readonly report: RunDirectory;
  readonly terminal: Terminal;
  readonly signal: AbortSignal;
}

/** Time for the first command to connect. */
const attachMs = 120_000;

export async function runInBackground(job: Job, announce: (started: Started) => void): Promise<void> {
  const interruption = new Interruption();
  const terminal = new Terminal(interruption.interrupt);
  let exitCode: number = exitCodes.broken;
  let open: OpenRun | undefined;
  try {
    open = await openRun(job, terminal, interruption.signal);
    await terminal.listen(open.run.directory);
    announce({ directory: open.run.directory });
    exitCode = await serve(open);
  } catch (error) {
    const problem = problemOf(error);
    announce({ problem });
    terminal.print("stderr", [`faultline: ${problem}`]);
  } finally {
    terminal.close();
    await open?.run.close();
    terminal.exit(exitCode);
    interruption.close();
  }
}

function problemOf(error: unknown): string {
  if (error instanceof UsageError || error instanceof ClusterError) return error.message;
  if (error instanceof Error && !("syscall" in error)) return `internal error\n${error.stack}`;
  return `${error}; --out and TMPDIR must be writable directories with free space`;
}

async function openRun(job: Job, terminal: Terminal, signal: AbortSignal): Promise<OpenRun> {
  const { runbook, seed, target } = job;
  const random = seededRandom(String(seed));
  const complete = loadPlan(runbook, { seed, random });
  const plan = { ...complete, clients: complete.clients.map((client) => ({ ...client, calls: [] })) };
  const path = join(job.out, fileNameOf(`${plan.scenario}-${seed}-${target.name}`));
  const report = RunDirectory.create(pathBesideFailures(path, target.name), plan);
  // The steps of the runbook give the flags.
  const tested = await target.tested();
  const run = await RunbookRun.open({
    ...{ ...job, plan: complete, tested, random, signal },
    logFileOf: (member) => resolve(report.memberLog(member)),
    onStep: ({ title }, number) =>
      terminal.print("stderr", [number === undefined ? `     (${title})` : `${String(number).padStart(3)}. ${title}`]),
  });
  return { job, run, plan, tested, report, terminal, signal };
}

/** Serves commands until the run is over. @returns the exit code of the last one */
async function serve(open: OpenRun): Promise<number> {
  const { job, run, terminal, signal } = open;
  for (let waitMs = attachMs; ; waitMs = job.keepMinutes * 60_000) {
    const request = await terminal.next(waitMs, signal);
    if (request === "stop") return exitCodes.passed;
    if (request === "skip") run.skip();
    const mismatch = await run.proceed();
    if (mismatch !== undefined)
      terminal.print("stderr", [...mismatchLines(mismatch), ...run.crashes.map(({ text }) => text), ""]);
    const result = writeReport(open, await run.check(mismatch));
    const verdict = verdictForCommand(result);
    const stays = mismatch !== undefined && job.keepMinutes > 0 && !signal.aborted;
    const { path } = open.report;
    if (job.json) terminal.print("stdout", [JSON.stringify(jsonOfRun(result, path))]);
    terminal.print(
      job.json ? "stderr" : "stdout",
      shown(linesOfRun(result, path, { notes: stays ? linesOfStay(open) : [] })),
    );
    if (signal.aborted && verdict === "unknown") return exitCodes.interrupted;
    if (!stays) return exitCodeOfVerdict(verdict);
    terminal.exit(exitCodes.failed);
  }
}

const linesOfStay = ({ job, run }: OpenRun): string[] =>
  rows("advice", [
    `The cluster stays as it is for ${job.keepMinutes} minutes, without load.`,
    `to inspect it: source ${shellWord(run.writeProfile())}`,
    `to continue:   ${faultlineLine(["runbook", "--continue", run.directory])}    # --skip passes over this step`,
    `to clean up:   ${faultlineLine(["runbook", "--stop", run.directory])}`,
  ]);

function mismatchLines({ step, answer }: Mismatch): string[] {
  const indented = (text: string): string[] => (text === "" ? [] : text.split("\n").map((line) => `    ${line}`));
  return [
    "",
    `Unexpected answer: ${step.title}`,
    ...indented(typedCommand(step) ?? ""),
    `  expected: ${step.fails === true ? "an error" : "exit code 0"}${step.saves === undefined ? "" : " and a value"}`,
    ...indented(step.answer?.join("\n") ?? ""),
    `  received: ${answer.exitCode === undefined ? "no end within --step-timeout" : `exit code ${answer.exitCode}`}`,
    ...indented(answer.output),
  ];
}

/** The arguments that run the same steps under the same load. */
const argumentsOf = ({ runbook, seed, selection, tls, etcdctl, stepMs }: Job): string[] => [
  ...["runbook", runbook.name, "--target", selection, "--seed", String(seed)],
  ...(tls ? ["--tls"] : []),
  ...(etcdctl === undefined ? [] : ["--etcdctl", etcdctl]),
  ...(stepMs === stepSDefault * 1_000 ? [] : ["--step-timeout", String(stepMs / 1_000)]),
];

function writeReport(
  { job, run: { history }, plan, tested, report }: OpenRun,
  checks: readonly CheckResult[],
): RunResult {
  const { seed, target } = job;
  const result: RunResult = {
    ...{ scenario: plan.scenario, seed, target: target.name, tested, plan, history },
    world: "real",
    ...verdictOfRun({ checks, history }),
    wallMs: Math.round(performance.now()),
    operations: history.filter(({ type }) => type === "call").length,
    repeat: faultlineLine(argumentsOf(job), tested.environment),
  };
  report.writeHistory(history);
  report.writeVerdict(result);
  return result;
}
