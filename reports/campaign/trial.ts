/*
 * Makes the run without faults that a store demands before all others. A mistake in the store file ends the command. A
 * violation or a doubt becomes the first run of the campaign.
 */
import { join } from "node:path";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { Trial, TrialFinding } from "../../scenarios/targets/store/trial/trial.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { shortened } from "../explain/explanation.ts";
import { linesOfDebug } from "../explain/failure-text.ts";
import { row } from "../explain/screen.ts";
import { Progress, roughTimeText } from "../host/command.ts";
import { faultlineLine } from "../host/command-line.ts";
import { UsageError } from "../host/exit-code.ts";
import { amountText } from "../host/html.ts";
import type { FinishedRun, Stage, World } from "./world.ts";

/** A run of a trial, and what it shows. */
export interface TriedRun extends FinishedRun<Plan> {
  readonly run: RunResult;
  readonly found: TrialFinding | undefined;
}

/** How a world makes a trial. */
export interface TrialWorld {
  /** For example "./kv.ts without faults". */
  readonly title: string;
  /** Returns undefined after Ctrl-C. */
  run(plan: Plan): Promise<TriedRun | undefined>;
  /** Says where the run is, if the world knows that. */
  activity?(): string | undefined;
  /** The class of the error for a trial without a verdict. */
  readonly Undecided: new (
    message: string,
  ) => Error;
}

/** A trial with a warning. Its run has no directory yet. */
export type WarnedTrial = TriedRun & { readonly warning: string };

const printedLinesMax = 10;
const slowMs = 15_000;

function slowText({ clients }: Plan): string {
  const calls = amountText(clients.flatMap((client) => client.calls).length, "call");
  return `the baseline run of up to ${calls} has taken ${slowMs / 1_000} s so far; the usual reasons are a slow start of the server, and a function of the file that sends many requests`;
}

/** @throws UsageError if the store file is to blame */
export async function runTrial({ plans: [short, long] }: Trial, world: TrialWorld): Promise<WarnedTrial | undefined> {
  const progress = new Progress();
  const attempt = (plan: Plan, text: string): Promise<TriedRun | undefined> => {
    progress.print([text]);
    const beganMs = performance.now();
    const showTime = (): void =>
      progress.show(
        `${world.activity?.() ?? `still trying ${world.title}`}, after ${roughTimeText(performance.now() - beganMs)}`,
      );
    const timers = [setInterval(showTime, 1_000), setTimeout(() => progress.print([slowText(plan)]), slowMs)];
    return world.run(plan).finally(() => {
      for (const timer of timers) clearTimeout(timer);
      progress.clear();
    });
  };
  let tried = await attempt(short, `trying ${world.title}`);
  if (tried?.found !== undefined && ("undecided" in tried.found || "needsTime" in tried.found)) {
    await tried.discard(tried.run);
    tried = await attempt(
      long,
      `trying again for ${long.phases.safetyMs / 1_000} s, because that run showed too little`,
    );
  }
  const found = tried?.found;
  if (tried === undefined || found === undefined) return void (await tried?.discard(tried.run));
  if ("warning" in found) return { ...tried, warning: found.warning };
  const printed = tried.run.printed?.slice(-printedLinesMax).map((line) => `  | ${shortened(line)}`) ?? [];
  const report = [
    ...(printed.length === 0 ? [] : ["the file has printed:", ...printed]),
    await reportLineOf(tried),
  ].join("\n");
  throw "problem" in found
    ? new UsageError(`${found.problem}\n${report}`)
    : new world.Undecided(`${found.undecided}\n${report}`);
}

/** Writes the directory of the run, and returns the lines that repeat it and name its page. */
export async function reportLineOf(tried: TriedRun): Promise<string> {
  const { run } = tried;
  const { directory = "" } = await tried.keep(run);
  const repeats = run.world === "sim" && run.verdict !== "holds";
  return [
    ...row("repeat", repeats && faultlineLine(["replay", join(directory, "plan.json")])),
    ...linesOfDebug(run, directory),
    ...row("report", join(directory, "report.html")),
  ].join("\n");
}

/** Prints the warning of a trial, and returns the stage that adds its run to a campaign unless it holds. */
export function trialStages(warned: WarnedTrial | undefined, world: World<Plan>): Stage<Plan>[] {
  if (warned === undefined) return [];
  process.stderr.write(`faultline: ${warned.warning}\n`);
  if (warned.run.verdict !== "holds")
    return [
      { world, extent: 1, hasRun: true, run: async (sink) => void (await sink.add({ ...warned, isWanted: true })) },
    ];
  return [{ world, extent: 0, run: async () => void (await warned.discard(warned.run)) }];
}
