/*
 * faultline report writes the report of one run again.
 */

import { verdictForCommand } from "../../scenarios/check/expected-violation.ts";
import { exitCodeOfVerdict, linesOfRun } from "../explain/verdict.ts";
import { rewriteReport } from "../files/rewrite-report.ts";
import { simulatorScript } from "../page/scripts.ts";
import { newCommand, runVerb } from "./command.ts";

/** @param argv after the command @returns the exit code of the process */
export function runReport(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline report")
    .description("Writes report.html and junit.xml of a run again, from its plan, history and verdict.")
    .argument("<RUN>", "directory of the run")
    .addHelpText(
      "after",
      "\nIf files are missing or cut off, the page says so, and a run that had passed is unknown.\n\nExample:\n  faultline report reports/out/leader-killed-7-etcd\n",
    );
  return runVerb(program, argv, (path: string) => {
    const { run, missing } = rewriteReport(path, simulatorScript());
    process.stdout.write(`${[...linesOfRun(run, path), ...missing.map((text) => `  missing  ${text}`)].join("\n")}\n`);
    return exitCodeOfVerdict(verdictForCommand(run));
  });
}
