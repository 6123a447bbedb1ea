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
  firstViolationOf,
  linesOfOutputs,
  linesOfSteps,
  ownTimesLegend,
  shortened,
} from "./explanation.ts";
import { repeatLine, slipText } from "./repeat-line.ts";
import { beside, details, firstRows, type Line, row, rows } from "./screen.ts";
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
    ...linesOfSignatures(run),
    ...likelyCausesOf(run).flatMap(({ text, url }) => row("cause", `probably ${text}: ${url}`)),
    ...others,
    ...row("note", findingOf(run)),
    ...row("note", keptText(run)),
    ...row("note", run.drill && drillTrialText(run.drill)),
    ...row("note", of > 0 && `the shrunk plan failed again in ${failed} of ${amountText(of, "drill")}`),
    ...linesOfDebug(run, directory),
    ...linesOfCommands(run, explanation, directory),
  ];
}

/** Undefined unless the plan of the run is from `--known`. */
export const keptText = ({ known }: Pick<ExplainableRun, "known">): string | undefined =>
  known && `this is the kept plan ${known}`;

/** The command for `loopRemedy`, if the run has such a loop and was kept. */
export function linesOfDebug({ checks }: Pick<ExplainableRun, "checks">, directory: string | undefined): string[] {
  if (directory === undefined || !checks.some(({ detail }) => detail.includes(loopRemedy))) return [];
  return row("advice", `for a debugger, run: ${faultlineLine(["replay", `${directory}/plan.json`, "--debug"])}`);
}

/** The heading, the explanation of the first violation, and a line for each other check that does not hold. */
export function linesOfChecks(
  run: Pick<ExplainableRun, "verdict" | "checks" | "shrinking" | "causes"> & OfScenario,
  told: Told | undefined,
  hidesSteps = false,
): Line[] {
  const [checks, { shrinking, causes = [] }] = [shownChecksOf(run), run];
  const [, ...also] = checks.filter(({ verdict }) => verdict === "violated");
  const alsoNames = also.map(({ name }) => name).join(", ");
  const undecided = checks.filter(({ verdict }) => verdict === "unknown");
  // A violation leaves other checks without the order of writes that they need.
  const isConsequence = ({ needs }: CheckResult): boolean => told !== undefined && needs !== undefined;
  return [
    ...(told === undefined
      ? row("untested", testedTooLittle(run) ? "too little was tested for a verdict" : "a check could not be decided")
      : [
          ...row(failsAsExpected(run) ? "excused" : "failure", told.name),
          ...(hidesSteps ? withHiddenSteps(told) : linesOfExplanation(told, run)),
          ...details(linesOfOtherFaults(told)),
        ]),
    // The faults of the whole run would mislead beside the steps of the shrunk one.
    ...row("note", shrinking && also.length > 0 && `the run before shrinking also violates ${alsoNames}`),
    ...also.flatMap(({ name, detail }) =>
      details(
        row("cause", `also violates ${name}${shrinking ? " before shrinking" : ""}: ${shortened(detail)}`),
        // Its signature has a line.
        shrinking !== undefined || causes.some(({ check }) => check === name),
      ),
    ),
    ...[...Map.groupBy(undecided, ({ detail }) => detail)].flatMap(([reason, group]) => {
      const text = `${group.map(({ name }) => name).join(", ")}: ${reasonText(reason)}`;
      return details(told ? row("note", `undecided ${text}`) : row("", text), group.every(isConsequence));
    }),
  ];
}

/** The lines below the name of a failure: its message and its steps. */
export const linesOfExplanation = (
  { check, rule, sentence, outputs, origin, advice, steps, ownTimes }: Told,
  run: OfScenario = {},
): string[] => [
  ...row("", `violates ${shownCheckName(check, run)}${rule === check ? "" : ` (${rule})`}: ${beside(sentence)}`),
  ...rows("", [...linesOfOutputs(outputs), origin, ownTimes && steps.length > 0 && ownTimesLegend]),
  ...linesOfSteps(steps, ownTimes),
  ...row("advice", advice),
];

const linesOfOtherFaults = ({ otherFaults, ownTimes }: Told): string[] =>
  otherFaults === undefined ? [] : [...row("note", "the steps leave out:"), ...linesOfSteps(otherFaults, ownTimes)];

function withHiddenSteps(told: Told): Line[] {
  const lines = linesOfExplanation(told);
  const hint = `fix the first failure, which may be the same bug; --verbose lists the ${amountText(told.steps.length, "step")} of this one`;
  return [...lines.slice(0, 1), ...details(lines.slice(1)), ...row("advice", hint)];
}

const reasonLinesMax = 12;

/** The first line of a reason can be a client's error. The next ones then say which node was not ready, and the remedy. */
const reasonText = (reason: string): string =>
  beside(
    reason
      .split("\n", reasonLinesMax)
      .map((line) => shortened(line))
      .join("\n"),
  );

/** The further signatures of a failure. Each can be a second bug. */
export const linesOfHarms = (harms: readonly string[], max = 3): readonly Line[] =>
  firstRows(
    "cause",
    harms.map((harm) => `also violates ${harm}`),
    max,
  );

function linesOfSignatures(run: ExplainableRun): Line[] {
  const { causes = [] } = run;
  const { trigger, signature, identity, text = "" } = firstViolationOf(run) ?? {};
  const quotesMessage = (trigger ?? signature) !== undefined || (identity !== undefined && text.includes(identity));
  return toldCausesOf(causes).flatMap(({ cause, known }, at) => {
    const told = shrunkCauseOf(cause, run);
    return [
      ...(known === undefined
        ? details(row("cause", `signature: ${told}`), at === 0 && quotesMessage)
        : row("excused", `known cause: ${told}`)),
      ...details(row("", told !== cause && `before shrinking: ${cause}`)),
      ...details(linesOfHarms(harmsOf(cause, [causes])), run.shrinking !== undefined),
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
  const { parts, partsBefore, cause, continuation } = run.shrinking;
  const change =
    parts === partsBefore
      ? "shrinking removed no part"
      : `shrunk from ${countText(partsBefore)} to ${amountText(parts, "part")}`;
  const found = directory === undefined ? original : faultlineLine(["replay", `${directory}/plan.json`]);
  return [
    ...details(row("note", change), parts === partsBefore),
    ...details(row("note", `the run before shrinking: ${original}`)),
    ...row("advice", continuation && `shrinking stopped at its limit; to continue, run: ${continuation}`),
    ...details(row("advice", cause && slipText(`the found plan: ${found}`)), cause?.isSameRule === true),
    ...row("repeat", explanation.repeat),
  ];
}
