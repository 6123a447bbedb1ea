/*
 * The property that the steps of a failed run are true and complete, and equal in all reports.
 */

import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { expect } from "vitest";
import { explanationOf, firstViolationOf } from "../../reports/explain/explanation.ts";
import { linesOfExplanation } from "../../reports/explain/failure-text.ts";
import { shownHistoryOf } from "../../reports/explain/history/shown-history.ts";
import { readRun } from "../../reports/files/read-run.ts";
import { escapeHtml } from "../../reports/host/html.ts";
import { runEventsOf } from "../../reports/page/diagram/events.ts";
import { selectEvents } from "../../reports/page/diagram/select.ts";
import { pageOf } from "../../reports/page/page.ts";
import type { FaultEvent, HistoryEvent } from "../../scenarios/history/history.ts";
import { unreported } from "../../scenarios/history/operations.ts";
import { isStepPlan } from "../../scenarios/plan/any-plan.ts";
import { type FaultName, isFaultName, isRepairName } from "../../scenarios/plan/faults/faults.ts";
import type { RunResult, StoryStep } from "../../scenarios/verdict/run-result.ts";
import {
  type Finding,
  findingsOf,
  runCauseOf,
  withViolationFirst,
} from "../../scenarios/verdict/signature/signatures.ts";
import {
  answerMistakesOf,
  blameMistakesOf,
  causeMistakesOf,
  eventMistakesOf,
  type LogLine,
  lastStepMistakesOf,
  nodesIn,
  quotationMistakesOf,
  stalenessMistakesOf,
} from "./true-lines.ts";

/**
 * Checks each run that a command has written into this folder.
 *
 * @returns their number
 */
export function expectTrueReportsIn(out: string): number {
  const directories = readdirSync(out, { recursive: true, encoding: "utf8" })
    .filter((path) => basename(path) === "verdict.json")
    .map((path) => join(out, dirname(path)));
  for (const directory of directories) {
    const { run, shrunk, missing } = readRun(directory);
    expect(missing, directory).toEqual([]);
    const { plan, ...told } = shrunk ?? run;
    if (plan === undefined || isStepPlan(plan)) expect.unreachable(`${directory} has no plan of a cluster`);
    expectTrueSteps({ ...told, plan }, directory, told.world === "real" ? logLinesIn(directory) : undefined);
  }
  return directories.length;
}

function logLinesIn(directory: string): LogLine[] {
  return readdirSync(join(directory, "members"))
    .filter((file) => file.endsWith(".log"))
    .flatMap((file) =>
      readFileSync(join(directory, "members", file), "utf8")
        .split("\n")
        .map((text) => ({ lane: basename(file, ".log"), text })),
    );
}

/**
 * Checks the report of each cause of the run. A run without a violation must have no explanation.
 *
 * @param lines all that the nodes have logged
 */
export function expectTrueSteps(
  run: RunResult,
  name: string,
  lines: readonly LogLine[] = run.trace?.filter(({ isLog }) => isLog) ?? [],
): void {
  const isViolated = run.verdict === "violated" || run.checks.some(({ verdict }) => verdict === "violated");
  const findings = findingsOf(run);
  expect(
    [explanationOf(run) !== undefined, findings.length > 0],
    `${name}: only a violated run has an explanation and a cause`,
  ).toEqual([isViolated, isViolated]);
  for (const finding of findings) {
    const checks = withViolationFirst(run.checks, finding.check, runCauseOf(run, finding).position);
    expect.soft(mistakesOf({ ...run, checks }, finding, lines), `${name}: ${finding.cause}`).toEqual([]);
  }
  if (isViolated) expectCompleteSteps(run, name);
}

function mistakesOf(run: RunResult, { cause, violation }: Finding, lines: readonly LogLine[]): string[] {
  const { history, trace = [], plan, lastStep } = run;
  const { name, steps, outputs } = explanationOf(run) ?? expect.unreachable();
  const last = lastStep && steps.at(-1);
  const ofHistory = steps.filter((step) => step !== last);
  const hasRevisions = history.some((event) => event.type === "meta" && event.startRevision !== unreported);
  return [
    ...quotationMistakesOf(steps, lines),
    ...eventMistakesOf(ofHistory, history, violation),
    ...(last === undefined ? [] : lastStepMistakesOf(last, trace)),
    ...faultMistakesOf(steps, history, { isComplete: false }),
    ...causeMistakesOf(cause, steps, plan.members.length),
    ...blameMistakesOf(violation, history),
    ...answerMistakesOf(violation, steps, outputs),
    ...(hasRevisions && name === "stale read" ? stalenessMistakesOf(violation, history) : []),
  ];
}

/** The numbers of the unfolded steps that the diagram lacks. */
function undrawnStepsOf(page: string): string[] {
  const picture = page
    .slice(page.indexOf('<div class="picture">'), page.indexOf("</aside>"))
    .replace(/<details>.*?<\/details>/gs, "");
  const drawn: readonly string[] = picture.match(/(?<=<text [^>]*class="step"[^>]*>)\d+/g) ?? [];
  expect(picture).toContain("What happened");
  return picture.match(/(?<=<span class="number">)\d+/g)?.filter((number) => !drawn.includes(number)) ?? [];
}

/** Takes the run for a shrunk one, of which each fault must be a step. */
function expectCompleteSteps(whole: RunResult, name: string): void {
  const run = { ...whole, shrinking: { parts: 1, partsBefore: 1 } };
  const [explanation, violation] = [explanationOf(run) ?? expect.unreachable(), firstViolationOf(run)];
  const { history } = run;
  const { steps, otherFaults = [] } = explanation;
  expect
    .soft(faultMistakesOf([...steps, ...otherFaults], history), `${name}: the steps have the faults of the history`)
    .toEqual([]);

  const evidence = steps.flatMap(({ call, isEvidence }) => (isEvidence && call) || []);
  const drawn = selectEvents(runEventsOf(shownHistoryOf(history), run.trace), { violation, steps, rowsMax: 30 });
  expect
    .soft(evidence, `${name}: the evidence is a step`)
    .toEqual(expect.arrayContaining(violation?.calls.slice(-1) ?? []));
  expect.soft(drawn.shown, `${name}: the evidence is drawn`).toEqual(expect.arrayContaining([...drawn.evidence]));

  const isPolled = history.some((event) => event.type === "meta" && event.startRevision === unreported);
  for (const { atMs = 0, beliefs = "" } of steps) {
    const lives = history.filter((event) => event.type === "life").filter((event) => event.atMs <= atMs);
    const down = [...new Map(lives.map(({ member, event }) => [member, event]))].filter(
      ([, event]) => event === "ended",
    );
    const told = /([\w ]+): down/.exec(beliefs)?.[1]?.trim().split(" ") ?? [];
    expect
      .soft(told, `${name}: the members that are down at ${atMs} ms`)
      .toEqual(down.map(([member]) => member).sort());
    if (isPolled) expect.soft(beliefs, `${name}: a polled role is no fact`).not.toMatch(/leader|follower/);
  }

  const [terminal, page] = [linesOfExplanation(explanation).join("\n"), pageOf(whole, { shrunk: run })];
  const missing = steps.filter(({ text }) => !terminal.includes(text) || !page.includes(escapeHtml(text)));
  expect.soft(missing, `${name}: the terminal and the page have each step`).toEqual([]);
  expect.soft(undrawnStepsOf(page), `${name}: each step is drawn`).toEqual([]);
}

/** Pairs each step about a fault with an event of its own. Returns the steps and the made faults that are left over. */
export function faultMistakesOf(
  steps: readonly StoryStep[],
  history: readonly HistoryEvent[],
  { isComplete = true } = {},
): string[] {
  const untold = new Set(history.filter((event) => event.type === "fault"));
  const mistakes: string[] = [];
  for (const { atMs, text } of steps.filter(({ kind }) => kind === "fault")) {
    // The step of a fault also tells the interrupt that has triggered it.
    const moment = [...untold].findLast((it) => it.atMs <= (atMs ?? -1) && tellsMoment(text, it));
    const own = moment === undefined ? text : text.replace(`${moment.members}${momentOf(moment)}`, "");
    const event = [...untold].find((it) => it.atMs === atMs && describes(own, it));
    if (moment !== undefined) untold.delete(moment);
    if (event === undefined) mistakes.push(`did not happen at ${atMs} ms: ${text}`);
    else untold.delete(event);
    if (event?.fault === "resume" && !event.members.every((node) => hasPauseBefore(event, node, history)))
      mistakes.push(`names a node that was not paused: ${text}`);
  }
  const missing = isComplete ? [...untold].filter((it) => needsStep(it) && !isReplacedRate(it, history)) : [];
  return [...mistakes, ...missing.map(({ atMs, fault, members }) => `has no step at ${atMs} ms: ${fault} ${members}`)];
}

const momentOf = ({ detail }: FaultEvent): string => detail.replace(/^it\b/, "");

const tellsMoment = (text: string, event: FaultEvent): boolean =>
  event.fault === "interrupt" &&
  event.result === "done" &&
  event.members.length > 0 &&
  !/\ba fault /.test(text) &&
  text.includes(momentOf(event));

const hasPauseBefore = (resume: FaultEvent, node: string, history: readonly HistoryEvent[]): boolean =>
  history
    .slice(0, history.indexOf(resume))
    .some((it) => it.type === "fault" && it.fault === "pause" && it.members.includes(node));

/** A clock rate that lasts no time has no effect. */
const isReplacedRate = (event: FaultEvent, history: readonly HistoryEvent[]): boolean =>
  event.fault === "clockDrift" &&
  history
    .slice(history.indexOf(event) + 1)
    .some(
      (it) =>
        it.type === "fault" &&
        it.fault === "clockDrift" &&
        it.atMs === event.atMs &&
        `${it.members}` === `${event.members}`,
    );

const needsStep = ({ fault, result, members, site }: FaultEvent): boolean =>
  (result === "done" || fault === "operation") && !isRepairName(fault) && members.length > 0 && site === undefined;

/** The words by which a reader knows the usual faults. They are written here again, so that a wrong phrase cannot pass. */
const wordsOfFaults: { readonly [Name in FaultName]?: RegExp } = {
  kill: /is killed|loses power/,
  killAll: /^all members (?:are killed|lose power)/,
  restart: /started again/,
  pause: /is paused/,
  resume: /pause of .* ends/,
  isolate: /cut off/,
  cutOneWay: /messages from .* are lost/,
  partition: /partitioned/,
  healNetwork: /links work again/,
  terminate: /shut down/,
  shutDown: /shut down/,
  fillDisk: /is full/,
  stall: /stalls/,
  interrupt: /\ba fault /,
  healAll: /^all faults end/,
};

/** Whether the text has the kind, the outcome and the nodes of the event. The order of the nodes is that of a link. */
function describes(text: string, { fault, result, members, powerLoss, started = [], detail }: FaultEvent): boolean {
  const named = nodesIn(text);
  const namesFirst = (nodes: readonly string[]): boolean => nodes.every((node, position) => named[position] === node);
  if (named.some((node) => !members.includes(node) && !nodesIn(detail).includes(node))) return false;
  if (result === "skipped") return text.endsWith(`: ${detail}`) && namesFirst(members);
  if (!isFaultName(fault) || wordsOfFaults[fault]?.test(text) === false) return false;
  if (/loses? power/.test(text) !== (powerLoss === true)) return false;
  if (fault === "healAll") return named.join() === started.join();
  if (fault === "partition") return text.endsWith(detail);
  return ["killAll", "healNetwork", "linkLaw", "disarmAlarms"].includes(fault) || namesFirst(members);
}
