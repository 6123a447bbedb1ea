/*
 * faultline check: checks one history, and prints its format, the verdicts, and what the history lacks.
 */

import { existsSync, readdirSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { Option } from "commander";
import { counted } from "../../core/text.ts";
import { runBudget } from "../../scenarios/check/check-run.ts";
import { expectationText, failsAsExpected, verdictForCommand } from "../../scenarios/check/expected-violation.ts";
import { formatNames } from "../../scenarios/check/formats/format.ts";
import { workloadNames } from "../../scenarios/check/jepsen/workload.ts";
import { testedText } from "../../scenarios/history/tested.ts";
import { toolVersion } from "../../scenarios/version.ts";
import { type LevelName, levelNames } from "../../scenarios/workloads/transactions/isolation/levels.ts";
import { flag } from "../campaign/flags.ts";
import { callCountOf, linesOfAccount, linesOfResets } from "../explain/account-text.ts";
import { firstViolationOf, violationOf } from "../explain/explanation.ts";
import { linesOfChecks } from "../explain/failure-text.ts";
import { linesOfHeldInRun } from "../explain/held-text.ts";
import { eventNumbersOf } from "../explain/history/jepsen-events.ts";
import { storyOfJepsen } from "../explain/history/jepsen-steps.ts";
import { ownTimesOf } from "../explain/history/summary.ts";
import { details, firstRows, type Line, linesOfScreen, row, rows } from "../explain/screen.ts";
import { linesOfGaps, untoldOf } from "../explain/untested-text.ts";
import { exitCodeOfVerdict } from "../explain/verdict.ts";
import { checkHistory, type HistoryVerdict, otherFormatsSteps } from "../files/history/check-history.ts";
import { formatOf, type History, readHistory, workloadOf } from "../files/history/read-history.ts";
import { newCommand, runVerb, wholeNumber } from "../host/command.ts";
import { UsageError } from "../host/exit-code.ts";
import { addHelp, type HelpText } from "../host/help.ts";
import { amountText, durationText } from "../host/html.ts";
import { replaceTextFile, requireOutputFile } from "../host/output.ts";
import { printResult, writeResults } from "../host/print.ts";
import { masked, presentMask } from "../host/secrets.ts";

/**
 * Budgets count steps, not time, so that a history has the same verdict on every machine. Users give seconds: one
 * second is this many steps, about what one core of a small machine does.
 */
const stepsPerSecond = 1_000_000;

const help: HelpText = {
  examples: [
    "faultline check reports/out/leader-killed-17",
    "faultline check store/latest/history.edn --json",
    "faultline check list-append.edn --level snapshot-isolation --report page.html",
    "faultline check calls.jsonl --model queue.ts",
  ],
  details: {
    "Histories of Faultline": [
      "Such a history gets the checks and bounds of the plan.json beside it, or all checks if there is none. Checks that need more than the history, such as the one for crashes, are not repeated. Their results are in the run's verdict.json.",
    ],
    "Exit codes": [
      ["0", "all checks hold"],
      ["1", "a check is violated or undecided"],
      ["2", "wrong usage"],
    ],
  },
  moreExamples: [
    "faultline check results/TestRobustnessExploratory/1715157774",
    "ssh control cat history.json.gz | faultline check -",
  ],
};

interface Options {
  readonly format?: string;
  readonly model?: string;
  readonly workload?: string;
  readonly initialValue?: string;
  readonly level?: LevelName;
  readonly allowNegativeBalances?: boolean;
  readonly budgetS?: number;
  readonly report?: string;
  readonly verbose?: true;
  readonly json?: boolean;
}

/** @param argv after the command @returns the exit code of the process */
export function runCheck(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline check")
    .description(
      "Checks whether one order of the operations in a history explains every answer. Exits with 1 when a check is violated or undecided.",
    )
    .argument(
      "[HISTORY]",
      "a history file, the directory of a run or of an etcd robustness report, or - for standard input",
      "-",
    )
    .optionsGroup("Checking:")
    .option("--format <FORMAT>", `${formatNames.join(", ")} (default: recognized by the beginning of the file)`)
    .option("--model <FILE>", "check the calls against your own model: a store file, or a module that exports a model")
    .option(
      "--budget-s <SECONDS>",
      `give up an undecided check after about this many seconds; a second counts as ${stepsPerSecond} steps, so the verdict is the same on every machine (default: ${runBudget.steps / stepsPerSecond} for Faultline's histories, ${otherFormatsSteps / stepsPerSecond} for other formats)`,
      wholeNumber({ min: 1, max: 1_000_000 }),
    )
    .optionsGroup("Histories of Jepsen:")
    .option(
      "--workload <WORKLOAD>",
      `the kind of its calls, such as register or bank; give one of ${workloadNames.join(", ")} (default: recognized by their values)`,
    )
    .addOption(
      new Option(
        "--level <LEVEL>",
        "the isolation of its transactions, such as snapshot-isolation (default: strict-serializable)",
      ).choices(levelNames),
    )
    .option(
      "--initial-value <EDN>",
      "the initial value of every register or counter, or the total of the bank, such as 0",
    )
    .addOption(new Option("--allow-negative-balances", "the bank may overdraw its accounts").hideHelp())
    .optionsGroup("Output:")
    .option("--report <FILE>", "also write a page with the picture and the timeline of the history")
    .addOption(flag("--verbose"))
    .addOption(flag("--json"));
  addHelp(program, argv, help);
  return runVerb(program, argv, (path: string, options: Options) => check(path, options, argv));
}

async function check(path: string, options: Options, argv: readonly string[]): Promise<number> {
  if (path === "-" && process.stdin.isTTY) throw new UsageError("give a history file, or pipe one into this command");
  if (options.report !== undefined)
    requireOutputFile("--report", options.report, inputsOf(path).concat(options.model?.replace(/:\w+=.*/, "") ?? []));
  const model =
    options.model === undefined
      ? undefined
      : await (await import("../files/history/model-file.ts")).loadModel(options.model);
  const history = await readHistory(path, {
    format: formatOf(options.format),
    workload: workloadOf(options.workload),
    forModel: model !== undefined,
  });
  const steps = options.budgetS === undefined ? undefined : options.budgetS * stepsPerSecond;
  const verdict = checkHistory(history, { ...options, steps, model });
  const lines = linesOfHistory(verdict, history);
  // The page can take long, so only the verdict waits for it.
  printResult(lines.slice(0, -1), options);
  const { report } = options;
  const page =
    report &&
    (await writeResults(verdictForCommand(verdict), options, () => writePage(report, history, verdict, argv)));
  if (options.json) process.stdout.write(`${JSON.stringify({ ...masked(verdict), tool: toolVersion })}\n`);
  printResult([...row("report", page), ...lines.slice(-1)], options);
  return exitCodeOfVerdict(verdictForCommand(verdict));
}

/** The files that a page must not replace: all data of a directory, or the history and the plan beside it. */
function inputsOf(path: string): readonly string[] {
  if (path === "-") return ["/dev/stdin"];
  if (!existsSync(path) || !statSync(path).isDirectory()) return [path, join(dirname(path), "plan.json")];
  const names = readdirSync(path, { recursive: true, encoding: "utf8" });
  return names.filter((name) => !name.endsWith(".html")).map((name) => join(path, name));
}

async function writePage(
  path: string,
  history: History,
  verdict: HistoryVerdict,
  argv: readonly string[],
): Promise<string> {
  const { pageOfHistory } = await import("../files/history/history-page.ts");
  replaceTextFile(path, pageOfHistory(history, verdict, argv));
  return path;
}

function linesOfHistory(result: HistoryVerdict, { contents }: History): Line[] {
  const { verdict, checks, account, workload, otherLines = 0 } = result;
  const history = contents.type === "events" ? contents.events : [];
  const told = violationOf({
    checks,
    history,
    ...(contents.type === "jepsen" && {
      story: storyOfJepsen(contents.calls, firstViolationOf(result), presentMask()),
    }),
  });
  // The detail of the check has the whole message, with its remarks about the format.
  const sentence = checks.find(({ name }) => name === told?.check)?.detail;
  const further = checks
    .flatMap(({ violations }) => violations.slice(1))
    .map(({ rule, text }) => `also ${rule}: ${text}`);
  const argument = checks.flatMap(({ violations }) => rows("cause", violations[0]?.argument ?? []));
  const skipped = counted(otherLines, "line that is not an operation was", "lines that are not operations were");
  const remedy = checks.some(({ isOutOfSteps }) => isOutOfSteps) ? "; --budget-s raises the limit of the search" : "";
  const origin = [
    `a history in the format ${result.format}`,
    workload && `workload ${workload}`,
    result.tested && `of ${testedText(result.tested)}`,
  ];
  return linesOfScreen({
    head: row("run", origin.filter(Boolean).join(", ")),
    failures:
      verdict === "holds"
        ? []
        : [
            [
              ...linesOfChecks(
                result,
                told && {
                  ...told,
                  sentence: sentence ?? told.sentence,
                  ownTimes: contents.type === "jepsen" ? eventNumbersOf(contents.calls) : ownTimesOf(history),
                },
              ),
              ...argument,
              ...firstRows("cause", further, 2),
            ],
          ],
    summary: [
      ...details(linesOfHeldInRun(checks, result.operations), verdict === "violated"),
      ...linesOfAccount(account, verdict),
      ...linesOfResets(account),
      ...linesOfGaps({ verdict, account, untested: untoldOf(result) }),
      ...row("untested", otherLines > 0 && `${skipped} passed over`),
      ...details(
        result.missing.flatMap((text) => row("untested", `the history lacks ${text}`)),
        verdict === "violated",
      ),
      ...row("note", expectationText(result)),
      ...row("note", verdict === "unknown" && `unknown is not a pass${remedy}`),
    ],
    verdict: verdictForCommand(result),
    figures: `${result.history}: ${amountText(callCountOf(account, result.operations), "call")}, ${durationText(result.wallMs)}${failsAsExpected(result) ? ", violated as expected" : ""}`,
    page: undefined,
  });
}
