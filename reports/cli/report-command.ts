/*
 * faultline report writes the report of one run again.
 */

import { verdictForCommand } from "../../scenarios/check/expected-violation.ts";
import { flag } from "../campaign/flags.ts";
import { linesOfCluster } from "../explain/cluster-text.ts";
import { linesOfRun } from "../explain/run-text.ts";
import { row } from "../explain/screen.ts";
import { exitCodeOfVerdict } from "../explain/verdict.ts";
import { rewriteReport } from "../files/rewrite-report.ts";
import { newCommand, runVerb } from "../host/command.ts";
import { addHelp, type HelpText } from "../host/help.ts";
import { printResult } from "../host/print.ts";
import { simulatorScript } from "../page/scripts.ts";

const help: HelpText = { examples: ["faultline report reports/out/leader-killed-7-etcd"] };

/** @param argv after the command @returns the exit code of the process */
export function runReport(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline report")
    .description(
      "Writes report.html and junit.xml of a run again, from its plan, history and verdict. If files are missing or cut off, the page says so, and a run that had passed is unknown.",
    )
    .argument("<RUN>", "directory of the run")
    .optionsGroup("Output:")
    .addOption(flag("--verbose"));
  addHelp(program, argv, help);
  return runVerb(program, argv, (path: string, { verbose }: { readonly verbose?: true }) => {
    const { run, missing } = rewriteReport(path, simulatorScript());
    const notes = [
      ...(run.cluster ? linesOfCluster(run.cluster) : []),
      ...missing.flatMap((text) => row("note", text)),
    ];
    printResult(linesOfRun(run, path, { notes }), { verbose });
    return exitCodeOfVerdict(verdictForCommand(run));
  });
}
