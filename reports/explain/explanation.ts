/*
 * Explains a violated run: the broken promise, and the few steps that lead to it. The terminal, the pages, the summaries
 * for CI and the errors of `simulate` all show this one value.
 */

import { firstWords, lastWords } from "../../core/text.ts";
import { firstRuleOf, type Violation } from "../../scenarios/check/verdict.ts";
import { withObservedOnsets } from "../../scenarios/history/fault-impact.ts";
import { listText } from "../../scenarios/history/operation-text.ts";
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { machinesText, neededHazardsOf } from "../../scenarios/plan/hazards.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { readableParts } from "../../scenarios/search/shrink/next-cut.ts";
import { sizeOf } from "../../scenarios/search/shrink/shrink-plan.ts";
import { failedTestsIn } from "../../scenarios/targets/client/go/go-tests.ts";
import { programCheck } from "../../scenarios/targets/client/program-failure.ts";
import { PlanClock } from "../../scenarios/verdict/plan-clock.ts";
import type { RunResult, RunSummary, StoryStep } from "../../scenarios/verdict/run-result.ts";
import { FaultEvidence } from "../../scenarios/verdict/signature/fault-evidence.ts";
import { toldCausesOf, withViolationFirst } from "../../scenarios/verdict/signature/signatures.ts";
import { countText, historyTimeText } from "../host/html.ts";
import { adviceOf } from "./advice.ts";
import { withCommandNames, withEvidenceOfFiles, withoutNode } from "./crash-steps.ts";
import { divergenceText } from "./divergence.ts";
import type { DrillTrial } from "./drill-trial.ts";
import { harmOf } from "./harm.ts";
import { titlesIn } from "./history/node-titles.ts";
import { pairOperations } from "./history/pairs.ts";
import { rewordedLog } from "./history/shown-history.ts";
import { type Background, storyOfHistory } from "./history-story.ts";
import { lossesText } from "./losses.ts";
import { withMessageSteps } from "./messages/shown.ts";
import { laterFaultsText, noFaultText, otherFaultsText } from "./needed-faults.ts";
import { repeatLine } from "./repeat-line.ts";

export interface Explanation {
  /** The first violated check and its rule, for example `linearizable: real-time`. */
  readonly cause: string;
  /** The two parts of `cause`. */
  readonly check: string;
  readonly rule: string;
  /** What a user suffers, for example "stale read". */
  readonly name: string;
  /** What was observed, with the values. */
  readonly sentence: string;
  /** For a wrong answer: the outputs that would have been right, and the one that the call got. */
  readonly outputs?: { readonly expected: string; readonly received: string };
  /**
   * If members disagree: the first revision at which they differ, and the calls that can have written it. For lost
   * writes: when they were acknowledged, and the fault that they belong to. Also the nodes to which a client has turned,
   * and whether the violation needs no fault.
   */
  readonly origin?: string;
  /** What the user can do. */
  readonly advice?: string;
  /** In the order in which they happened. */
  readonly steps: readonly StoryStep[];
  /** The faults that the steps leave out. */
  readonly otherFaults?: readonly StoryStep[];
  /** The command that repeats exactly this run. */
  readonly repeat: string;
}

/** A run in its verdict.json, and in the result of a shard. Only the files of a kept run have an explanation. */
export type ExplainedSummary = RunSummary & {
  /** That of the shrunk plan, if the summary has `shrinking`. */
  readonly explanation?: Explanation;
  /** By cause: those of the other new causes of the run, which can have entries of their own. They are not shrunk. */
  readonly furtherExplanations?: { readonly [cause: string]: Explanation };
  readonly drill?: DrillTrial;
  /** For a drill: the sizes of its plan before and after shrinking, and how many repeats of the result had its cause. */
  readonly reduced?: { readonly from: string; readonly to: string; readonly failed: number; readonly of: number };
};

/** A run or its summary. With its plan, the steps also tell the values of faults, such as the size of a clock's jump. */
export type ExplainableRun = Omit<ExplainedSummary, "tool"> & {
  readonly history?: RunResult["history"];
  readonly plan?: AnyPlan | undefined;
};

/** The plan of a small scope can have hundreds of steps before it is shrunk. */
const stepsMax = 30;
const sentenceLengthMax = 500;
const stepLengthMax = 300;
const valueLengthMax = 40;

/** Undefined if no check is violated. The steps are fewest if the run is that of a shrunk plan. */
export function explanationOf(run: ExplainableRun): Explanation | undefined {
  const stored = storedExplanationOf(run);
  if (stored !== undefined) return stored;
  const told = violationOf(run);
  return told && { ...told, repeat: repeatLine(run) };
}

/** The explanation of the first cause, if it was made while the run still had its history. */
export const storedExplanationOf = ({
  explanation,
  furtherExplanations,
  causes,
}: ExplainableRun): Explanation | undefined => explanation ?? furtherExplanations?.[causes?.[0]?.cause ?? ""];

/** Undefined if the run has one new cause, or one story for all. */
export function furtherExplanationsOf({
  lastStep: _ofFirst,
  ...run
}: ExplainableRun): ExplainedSummary["furtherExplanations"] {
  const { causes = [], story } = run;
  const further = toldCausesOf(causes).flatMap(({ cause, check, position, known }) => {
    if (cause === causes[0]?.cause || known !== undefined || story !== undefined) return [];
    const told = violationOf({ ...run, checks: withViolationFirst(run.checks, check, position) });
    return told === undefined ? [] : [[cause, { ...told, repeat: repeatLine(run) }] as const];
  });
  return further.length === 0 ? undefined : Object.fromEntries(further);
}

/** The violation that reports explain: the first one of the first violated check. */
export const firstViolationOf = ({ checks }: Pick<RunResult, "checks">): Violation | undefined =>
  checks.find(({ verdict }) => verdict === "violated")?.violations[0];

/** Ends the `origin` of an explanation that has marked steps. */
export const extraLegend = "In the steps, a + marks each message and log line that only the run with faults has.";

type CheckedHistory = Pick<
  ExplainableRun,
  "checks" | "history" | "plan" | "story" | "tested" | "lastStep" | "tests" | "trace" | "shrinking" | "impacts"
>;

/** As {@link explanationOf}, for a history that no command can repeat. */
export function violationOf(given: CheckedHistory): Omit<Explanation, "repeat"> | undefined {
  const run = given.history ? { ...given, history: withObservedOnsets(given.history, given.impacts) } : given;
  const check = run.checks.find(({ verdict }) => verdict === "violated");
  const cause = firstRuleOf(run);
  if (check === undefined || cause === undefined) return undefined;
  const [violation = { rule: check.name, text: check.detail, calls: [], watches: [] }] = check.violations;
  const { name: harm, divergence } = harmOf(violation, run.history ?? [], run.checks);
  const { losses } = violation;
  const isOfCommand = run.tested?.command !== undefined;
  const [name, text] = isOfCommand ? [withoutNode(harm), withoutNode(violation.text)] : [harm, violation.text];
  const [test] = check.name === programCheck ? failedTestsIn(run.tests ?? []) : [];
  const place =
    check.name === programCheck && violation.place?.match(/:\d+:\d+$/)
      ? ` (at ${violation.place.replace(/.*\//, "")})`
      : "";
  const loss =
    losses && divergence === undefined ? new FaultEvidence(run.history ?? []).ofLosses(violation) : undefined;
  // Node's assertions give their values below the first line.
  const words = violation.rule === "AssertionError" && /^.*:\n/.test(text) ? text.replace(/\s+/g, " ").trim() : text;
  // A plan does not record that it was shrunk. So a small one counts as shrunk, and its replay has the steps of the search.
  const isShrunk = run.shrinking !== undefined || (isGuestPlan(run.plan) && sizeOf(run.plan) <= readableParts);
  const whole = run.story ?? storyOf(run, violation, { divergence, loss, trace: run.trace, isShrunk });
  const { wrongAnswer, suspects = [] } = violation;
  // Reads that disagree keep their marks, because each of them can be the wrong one.
  const wrong = suspects.length > 1 ? undefined : wrongAnswer;
  const otherFaults = whole.filter(({ isDetail }) => isDetail);
  const story = whole
    .filter(({ isDetail }) => !isDetail)
    .map((step): StoryStep => (wrong && step.call === wrong.call ? { ...step, isWrong: true } : step));
  const steps = lastSteps(isOfCommand ? withCommandNames(withEvidenceOfFiles(story, violation.files ?? [])) : story);
  const { history = [], plan } = run;
  const noFault =
    run.story === undefined &&
    history.length > 0 &&
    isGuestPlan(plan) &&
    noFaultText(violation, history, { ...plan, faults: dueFaultsOf(plan, history) });
  const origin = [
    divergence ? divergenceText(divergence) : losses && loss && lossesText(losses, loss),
    (loss && !isShrunk && laterFaultsText(violation, history, steps)) || otherFaultsText(otherFaults),
    noFault,
    answeringText(violation, history),
    steps.some(({ isExtra }) => isExtra) && extraLegend,
  ]
    .filter(Boolean)
    .join(" ");
  const advice = adviceOf(violation, history);
  return {
    cause,
    check: check.name,
    rule: check.violations[0]?.rule ?? "violated",
    name: test === undefined ? name : `${test.name} failed`,
    sentence: `${suspectsText(violation, history)}${shortened(losses?.isFirst && losses.total > 1 ? `the first: ${words}` : words)}${place}`,
    ...(wrongAnswer && {
      outputs: {
        expected: oneLineOf(wrongAnswer.expected, stepLengthMax),
        received: oneLineOf(wrongAnswer.received, stepLengthMax),
      },
    }),
    ...(origin !== "" && { origin: shortened(origin) }),
    ...(advice !== undefined && { advice }),
    steps: withMessageSteps({ ...run, violation, steps: withShortTexts(steps) }),
    ...(otherFaults.length > 0 && { otherFaults: withShortTexts(otherFaults) }),
  };
}

/** For example "at n2, ": the nodes that have answered the suspected reads. Empty if the history names none. */
function suspectsText({ suspects }: Violation, history: RunResult["history"]): string {
  if (suspects === undefined) return "";
  const nodes = pairOperations(history)
    .filter(({ call }) => suspects.includes(call.id) && call.member !== "")
    .map(({ call, returned }) => returned?.answeredBy ?? call.member);
  return nodes.length === 0 ? "" : `at ${shortened([...new Set(nodes)].map(titlesIn(history)).join(" and "))}, `;
}

/** The checks name the node that a call was meant for. Empty if that node has answered each call of the violation. */
function answeringText({ calls }: Violation, history: RunResult["history"]): string {
  const turned = history.flatMap((event) =>
    event.type === "return" && event.answeredBy !== undefined && calls.includes(event.id)
      ? `${event.answeredBy} answered call ${event.id}`
      : [],
  );
  return turned.length === 0 ? "" : `The client turned to another node: ${listText(turned)}.`;
}

/** The faults of the plan, each with the time of the history at which it was due. */
function dueFaultsOf(plan: Plan, history: RunResult["history"]): Plan["faults"] {
  const clock = new PlanClock(plan, history);
  return plan.faults.map(({ atMs, fault }) => ({ atMs: clock.historyMsOf(atMs), fault }));
}

function storyOf(
  { history = [], plan, lastStep, checks }: CheckedHistory,
  violation: Violation,
  background: Background,
): readonly StoryStep[] {
  const recorded = storyOfHistory(
    history,
    violation,
    plan !== undefined && "faults" in plan ? dueFaultsOf(plan, history) : [],
    background,
  );
  // The request of an exercise may also be the reason for a crash.
  const { endedAtMs = Number.NEGATIVE_INFINITY } = violation;
  const ofExercise =
    checks.flatMap(({ violations }) => violations).find(({ steps }) => steps !== undefined)?.steps ?? [];
  const unrecorded = violation.steps ?? ofExercise.filter(({ atMs }) => atMs <= endedAtMs);
  const steps = [...recorded, ...unrecorded].sort((a, b) => (a.atMs ?? 0) - (b.atMs ?? 0));
  const isSimulated = history[0]?.type === "meta" && history[0].world === "sim";
  const losesPower = history.some((event) => event.type === "fault" && event.powerLoss);
  const machines =
    isSimulated && isGuestPlan(plan)
      ? machinesText({ hazards: neededHazardsOf(plan), fileSystem: losesPower ? plan.fileSystem : undefined })
      : undefined;
  if (machines !== undefined) steps.unshift({ kind: "step", text: `in this run, ${machines}` });
  return lastStep === undefined ? steps : [...steps, lastStep];
}

/** The faults of a history always stay, and so do the calls of its violation, which many faults may follow. The effect on services is already bounded. */
function lastSteps(steps: readonly StoryStep[]): readonly StoryStep[] {
  const stays = ({ kind, atMs, call, isEvidence, message, isExtra }: StoryStep, at: number) =>
    message !== undefined ||
    isExtra ||
    at >= steps.length - stepsMax ||
    (atMs !== undefined && (kind === "fault" || (isEvidence && call !== undefined)));
  const kept = steps.filter(stays);
  const left = steps.length - kept.length;
  return left <= 1 ? steps : [{ kind: "step", text: `… ${countText(left)} earlier steps` }, ...kept];
}

/** In the words of a program, quotation marks need not enclose a value, so only the length of the line counts. */
function withShortTexts(steps: readonly StoryStep[]): StoryStep[] {
  const values = steps.flatMap(({ kind, text }) => (kind === "call" ? quotedValuesIn(text) : []));
  return steps.map((step) => {
    const isFree = step.kind === "log" || step.kind === "send" || step.programEvent !== undefined;
    const text = rewordedLog(step.text);
    return { ...step, text: isFree ? oneLineOf(text, stepLengthMax) : shortened(text, stepLengthMax, values) };
  });
}

const quotedValue = /"([^"\\]*(?:\\.[^"\\]*)*)"/g;

const quotedValuesIn = (text: string): string[] => Array.from(text.matchAll(quotedValue), ([, value = ""]) => value);

/** As {@link oneLineOf}, with long quoted values cut. @param others values of other lines, which must look different */
export function shortened(text: string, lengthMax = sentenceLengthMax, others: readonly string[] = []): string {
  const line = text.replace(/\n.*/s, "");
  const values = [...quotedValuesIn(line), ...others];
  return oneLineOf(
    line.replace(quotedValue, (_whole, value: string) => `"${cutAmong(value, values)}"`),
    lengthMax,
  );
}

/** If another value would look the same, it also keeps the place at which they begin to differ. */
function cutAmong(value: string, others: readonly string[]): string {
  const cut = (whole: string, middle = ""): string =>
    whole.length > valueLengthMax ? `${firstWords(whole, 24)}…${middle}${lastWords(whole, 12)}` : whole;
  const twin = others.find((other) => other !== value && cut(other) === cut(value));
  if (twin === undefined) return cut(value);
  let same = 0;
  while (value[same] === twin[same]) same++;
  return cut(value, `${value.slice(Math.max(0, same - 4), same + 8)}…`);
}

/**
 * Returns the first line. If it is too long it loses its middle, because the result stands at the end. Control characters
 * become spaces, so that no key can send commands to a terminal.
 */
function oneLineOf(text: string, lengthMax: number): string {
  const line = text.replace(/\n.*/s, "").replace(/\p{Cc}/gu, " ");
  return line.length <= lengthMax
    ? line
    : `${firstWords(line, lengthMax * 0.6)} … ${lastWords(line, lengthMax * 0.35)}`;
}

/** The last digits of a lease id are enough to tell the leases of a few steps apart. */
export const withShortLeases = (text: string): string => text.replace(/(?<=lease )\d{8,}(?=\d{4}\b)/g, "…");

/** The two lines that follow a headline. None unless one call has a wrong answer. */
export const linesOfOutputs = (outputs: Explanation["outputs"]): string[] =>
  outputs === undefined ? [] : [`expected ${outputs.expected}`, `received ${outputs.received}`];

export const ownTimesLegend =
  "The history gives no unit of time, so the steps have its own times, or else the numbers of its events.";

/** Steps for a terminal. An arrow marks the wrong call, or else the evidence. The beliefs of the members follow a step if they have changed. */
export function linesOfSteps(steps: readonly StoryStep[], ownTimes?: readonly number[]): string[] {
  let told: string | undefined;
  const hasWrong = steps.some(({ isWrong }) => isWrong);
  return steps.flatMap(({ atMs, planStep, kind, text, beliefs, isEvidence, isWrong, isExtra }) => {
    const moment = atMs === undefined ? `${planStep ?? ""}` : historyTimeText(atMs, ownTimes);
    const line = `${moment.padStart(10)} ${(hasWrong ? isWrong : isEvidence) ? ">" : isExtra ? "+" : " "}${kind.padEnd(6)} ${text}`;
    if (beliefs === undefined || beliefs === told) return [line];
    told = beliefs;
    return [line, `${"".padEnd(19)}(${beliefs})`];
  });
}
