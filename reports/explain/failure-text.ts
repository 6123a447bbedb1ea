/*
 * One failure in a terminal: its name, its message, its steps, and the command that repeats those steps.
 */
import { failsAsExpected } from "../../scenarios/check/expected-violation.ts";
import type { CheckResult } from "../../scenarios/check/verdict.ts";
import { loopRemedy } from "../../scenarios/targets/store/node-script.ts";
import { testedTooLittle } from "../../scenarios/verdict/command-verdict.ts";
import { harmsOf, shrunkCauseOf, toldCausesOf } from "../../scenarios/verdict/signature/signatures.ts";
import { faultlineLine } from "../host/command-line.ts";
import { amountText, countText } from "../host/html.ts";
import { type OfScenario, shownCheckName, shownChecksOf } from "./check-names.ts";
import { likelyCausesOf } from "./drill-record.ts";
import { drillTrialText } from "./drill-trial.ts";
import {
  type ExplainableRun,
  type Explanation,
  explanationOf,
  extraLegend,
  firstViolationOf,
  linesOfOutputs,
  linesOfSteps,
  shortened,
} from "./explanation.ts";
import { repeatLine, slipText } from "./repeat-line.ts";
import { details, firstRows, indented, type Line, row } from "./screen.ts";
import { findingOf } from "./verdict.ts";

type Told = Omit<Explanation, "repeat"> & {
  /** Those of a file whose times have no unit. */
  readonly ownTimes?: readonly number[] | undefined;
};

/** For a run that does not hold. @param others lines about the other runs with this failure */
export function linesOfFinding(
  run: ExplainableRun,
  directory: string | undefined,
  others: readonly Line[] = [],
  { hidesSteps = false } = {},
): Line[] {
  const explanation = explanationOf(run);
  const { failed, of = 0 } = run.reduced ?? {};
  return [
    ...linesOfChecks(run, explanation, hidesSteps),
    ...indented([
      ...row("finding", findingOf(run)),
      ...likelyCausesOf(run).flatMap(({ text, url }) => row("likely", `${text}: ${url}`)),
      ...row("known", run.known),
      ...linesOfSignatures(run),
      ...others,
      ...row("drill", run.drill && drillTrialText(run.drill)),
      ...row("repeats", of > 0 && `${failed} of ${amountText(of, "time")}`),
      ...linesOfCommands(run, explanation, directory),
      ...linesOfDebug(run, directory),
    ]),
  ];
}

/** The command for `loopRemedy`, if the run has such a loop and was kept. */
export function linesOfDebug({ checks }: Pick<ExplainableRun, "checks">, directory: string | undefined): string[] {
  if (directory === undefined || !checks.some(({ detail }) => detail.includes(loopRemedy))) return [];
  return row("debug", faultlineLine(["replay", `${directory}/plan.json`, "--debug"]));
}

/** The heading, the explanation of the first violation, and a line for each other check that does not hold. */
export function linesOfChecks(
  run: Pick<ExplainableRun, "verdict" | "checks" | "shrinking"> & OfScenario,
  told: Told | undefined,
  hidesSteps = false,
): Line[] {
  const [checks, { shrinking }] = [shownChecksOf(run), run];
  const [, ...also] = checks.filter(({ verdict }) => verdict === "violated");
  const undecided = checks.filter(({ verdict }) => verdict === "unknown");
  // A violation leaves other checks without the order of writes that they need.
  const isConsequence = ({ needs }: CheckResult): boolean => told !== undefined && needs !== undefined;
  return [
    ...(told === undefined
      ? row("problem", testedTooLittle(run) ? "too little was tested for a verdict" : "a check could not be decided")
      : [
          ...row(failsAsExpected(run) ? "caught" : "failure", told.name),
          ...(hidesSteps ? withHiddenSteps(told) : linesOfExplanation(told, run)),
          ...details(linesOfOtherFaults(told)),
        ]),
    ...indented([
      ...also.flatMap(({ name, detail }) =>
        row("violated", `${name}: ${shortened(detail)}${shrinking ? " (before shrinking)" : ""}`),
      ),
      ...[...Map.groupBy(undecided, ({ detail }) => detail)].flatMap(([reason, group]) =>
        details(
          row("unknown", `${group.map(({ name }) => name).join(", ")}: ${reasonText(reason)}`),
          group.every(isConsequence),
        ),
      ),
    ]),
  ];
}

/** The message and the steps, indented. */
export const linesOfExplanation = (
  { check, rule, sentence, outputs, origin, advice, steps, ownTimes }: Told,
  run: OfScenario = {},
): string[] => [
  `  violated ${shownCheckName(check, run)}${rule === check ? "" : ` (${rule})`}: ${sentence}`,
  ...linesOfOutputs(outputs).map((line) => `    ${line}`),
  ...row(origin === extraLegend ? "" : "origin", origin).map((line) => `  ${line}`),
  ...linesOfSteps(steps, ownTimes),
  ...row("advice", advice).map((line) => `  ${line}`),
];

const linesOfOtherFaults = ({ otherFaults, ownTimes }: Told): string[] =>
  otherFaults === undefined ? [] : ["  The steps leave out:", ...linesOfSteps(otherFaults, ownTimes)];

function withHiddenSteps(told: Told): Line[] {
  const lines = linesOfExplanation(told);
  const hint = `${countText(told.steps.length)}, which --verbose lists; fix the first failure, which may be the same bug`;
  return [...lines.slice(0, 1), ...indented(row("steps", hint)), ...details(lines.slice(1))];
}

const reasonLinesMax = 12;

/** The first line of a reason can be a client's error. The next ones then say which node was not ready, and the remedy. */
const reasonText = (reason: string): string =>
  reason
    .split("\n", reasonLinesMax)
    .map((line) => shortened(line))
    .join("\n    ");

/** The further signatures of a failure. Each can be a second bug. */
export const linesOfHarms = (harms: readonly string[]): readonly Line[] => firstRows("with", harms, 3);

function linesOfSignatures(run: ExplainableRun): Line[] {
  const { causes = [] } = run;
  const { trigger, signature, identity, text = "" } = firstViolationOf(run) ?? {};
  const quotesMessage = (trigger ?? signature) !== undefined || (identity !== undefined && text.includes(identity));
  return toldCausesOf(causes).flatMap(({ cause, known }, at) => {
    const told = shrunkCauseOf(cause, run);
    return [
      ...(known === undefined ? details(row("cause", told), at === 0 && quotesMessage) : row("known", told)),
      ...details(row("was", told !== cause && `${cause} (before shrinking)`)),
      ...linesOfHarms(harmsOf(cause, [causes])),
    ];
  });
}

function linesOfCommands(
  run: ExplainableRun,
  explanation: Explanation | undefined,
  directory: string | undefined,
): Line[] {
  const original = repeatLine(run);
  if (run.shrinking === undefined || explanation === undefined) return row("repeat", original);
  const { parts, partsBefore, cause } = run.shrinking;
  const change =
    parts === partsBefore ? "no part was removed" : `from ${countText(partsBefore)} to ${amountText(parts, "part")}`;
  const found = directory === undefined ? original : faultlineLine(["replay", `${directory}/plan.json`]);
  return [
    ...details(row("shrunk", change), parts === partsBefore),
    ...details(row("original", original)),
    ...row("confirm", cause && slipText(`the found plan: ${found}`)),
    ...row("repeat", explanation.repeat),
  ];
}
