/*
 * Explains the failure of a program. The message contains, in this order: what broke, the shortest plan found, the
 * command that repeats it, and the path of the report.
 */

import { createHash } from "node:crypto";
import { cpSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { messageOf } from "../../core/text.ts";
import { testedOf, testedText } from "../../scenarios/history/tested.ts";
import { originOf } from "../../scenarios/targets/client/program-checks.ts";
import { type ProgramFailure, programCheck } from "../../scenarios/targets/client/program-failure.ts";
import type { RunResult, StoryStep } from "../../scenarios/verdict/run-result.ts";
import { linesOfSteps, withShortLeases } from "../explain/explanation.ts";
import { repeatOf, type TestName } from "../explain/program/current-test.ts";
import { eventSteps, nearbySteps, untilQuoted } from "../explain/program/event-steps.ts";
import { faultSteps } from "../explain/program/fault-steps.ts";
import { concernSteps, operationSteps } from "../explain/program/operation-steps.ts";
import { slowCallsText } from "../explain/program/slow-calls.ts";
import { beside, row, rows } from "../explain/screen.ts";
import { UsageError } from "../host/exit-code.ts";
import { masked } from "../host/secrets.ts";
import { fileNameOf, RunDirectory } from "./run-directory.ts";

/** Events and operations fill the story up to this number of steps, before the error. Faults are never left out. */
const stepsMax = 9;
const operationsMin = 3;
/** The directories that this process has written. Two programs of one test can have the same repeat command. */
const written = new Set<string>();
/** The page of each failed property. Each attempt replaces it, and the last failed one is fast-check's counterexample. */
const pagesOfProperties = new Map<string, string>();
/** The command alone would let fast-check generate other cases. */
const propertyAdvice = "first pass the seed and the path that fast-check prints to fc.assert";

export type { TestName };

/**
 * Writes the directory of the run below `out`. If that fails, the message gives the reason in place of the path.
 *
 * @param replaced the page of the same failure before it was shrunk
 */
export function explain(
  found: ProgramFailure,
  out: string,
  given: TestName,
  replaced?: string,
): { readonly message: string; readonly report: string | undefined } {
  const failure = masked(found);
  const { run, selection, text } = failure;
  const test = failure.property === undefined ? given : { ...given, command: `${given.command}  # ${propertyAdvice}` };
  const story = storyOf(failure);
  const lines = [
    ...rows("failure", [beside(text), headingOf(failure)]),
    ...linesOfSteps(story),
    ...notesOf(failure).flatMap((note) => row("note", note)),
    ...row(
      "note",
      run.world === "real" && "the repeat makes the same faults, but timing is real, so the result can differ",
    ),
    ...row("run", testedText(testedOf(run))),
    ...row("repeat", repeatOf(run, selection, test)),
  ];
  try {
    const key = JSON.stringify([resolve(out), test.command, run.seed, failure.property]);
    const report = writeReport(
      { ...run, story },
      { selection, out, test, replaced: replaced ?? pagesOfProperties.get(key) },
    );
    if (failure.property !== undefined) pagesOfProperties.set(key, report);
    return { message: [...lines, ...row("report", report)].join("\n"), report };
  } catch (error) {
    const reason = messageOf(error instanceof UsageError ? (error.cause ?? error) : error);
    const remedy = "free some space, or choose another directory with --out, or with the option out in a test";
    return { message: [...lines, ...row("report", `not written: ${reason}; ${remedy}`)].join("\n"), report: undefined };
  }
}

interface ReportPlace {
  readonly selection: string;
  readonly out: string;
  readonly test: TestName;
  readonly replaced?: string | undefined;
}

/** Writes the directory of a run below `out`, and returns the path of its page. */
export function writeReport(run: RunResult, { selection, out, test, replaced }: ReportPlace): string {
  const command = repeatOf(run, selection, test);
  const first = reportPathOf(out, { name: test.name, command }, selection.replace(/:.*/, ""));
  let path = replaced === undefined ? first : dirname(replaced);
  for (let copy = 2; replaced === undefined && written.has(path); copy++) path = `${first}-${copy}`;
  written.add(path);
  writeRun(path, namedRun(run, selection, test));
  return join(path, "report.html");
}

/** The run as reports name it, without secrets. */
export const namedRun = (run: RunResult, selection: string, test: TestName): RunResult =>
  masked({ ...run, ...originOf(selection), scenario: test.name, repeat: repeatOf(run, selection, test) });

/** The hash separates tests of the same name in different files, and different plans of one seed. */
export function reportPathOf(out: string, { name, command }: TestName, last: string): string {
  const hash = createHash("sha256").update(command).digest("hex").slice(0, 4);
  return resolve(out, fileNameOf(`${masked(name).slice(0, 60)} ${hash} ${last}`));
}

/** The concern of a failure is its own rule, or a likely cause of the program's error. */
const breaksRule = ({ run, concern }: ProgramFailure): boolean =>
  concern !== undefined && run.checks[0]?.violations[0]?.rule === concern.rule;

function notesOf(failure: ProgramFailure): string[] {
  const { run, concern } = failure;
  const slow = run.world === "real" && !breaksRule(failure) ? slowCallsText(run.history) : undefined;
  const likely = concern === undefined || breaksRule(failure) ? [] : [`${concern.text} (${concern.rule})`];
  return [...likely, ...(slow === undefined ? [] : [slow])];
}

const markOfStep = ({ call, watch }: StoryStep): string | undefined =>
  call !== undefined ? `call ${call}` : watch === undefined ? undefined : `watch ${watch}`;

/** The calls and watches that the explanation marks, as the keys of `places`. */
export const marksOf = (failure: ProgramFailure): readonly string[] =>
  storyOf(failure).flatMap((step) => markOfStep(step) ?? []);

/** Only the first step of a watch gets its place. */
function withPlaces(steps: readonly StoryStep[], places: ProgramFailure["places"]): StoryStep[] {
  const untold = new Map(places);
  return steps.map((step) => {
    const mark = markOfStep(step) ?? "";
    const place = untold.get(mark);
    return untold.delete(mark) ? { ...step, text: `${step.text} · in ${place}` } : step;
  });
}

function storyOf(failure: ProgramFailure): readonly StoryStep[] {
  const { run, made, endedMs, text, concern } = failure;
  const evidence = concern === undefined ? [] : concernSteps(run, concern);
  const room = Math.max(operationsMin, stepsMax - made.length);
  // With a concern, the calls and lines of other instances would only distract.
  const timesMs = evidence.flatMap(({ atMs }) => atMs ?? []);
  const events =
    concern === undefined
      ? eventSteps(run.history, text).slice(0, room >> 1)
      : breaksRule(failure)
        ? nearbySteps(run.history, { instance: concern.instance, timesMs, endedMs })
        : eventSteps(run.history, text).slice(0, 1);
  events.sort((a, b) => (a.programEvent ?? 0) - (b.programEvent ?? 0));
  const before = run.tests === undefined ? run : { ...run, history: untilQuoted(run.history, text) };
  const operations = concern === undefined ? operationSteps(before, endedMs).slice(0, room - events.length) : evidence;
  const steps = [
    ...faultSteps(made, run.history, failure.property !== undefined),
    ...events,
    ...withPlaces(operations, failure.places),
  ];
  if (run.checks[0]?.name === programCheck) {
    const error = breaksRule(failure) ? concern?.text : undefined;
    steps.push({ atMs: endedMs, kind: "error", text: error ?? text.replace(/\n.*/s, " …") });
  }
  const ofProgram = run.history.filter((event) => event.type === "program");
  // Steps of the same time have the order of the diagram. The expiry of a lease has no event, and comes first.
  const positionOf = ({ kind, atMs, call, watch, programEvent = -1 }: StoryStep): number =>
    kind === "error"
      ? run.history.length
      : run.history.findIndex((event) => {
          if (event.type === "meta" || event.atMs !== atMs) return false;
          if (event.type === "fault") return kind === "fault";
          return event.type === "call"
            ? event.id === call
            : "watch" in event
              ? event.watch === watch
              : event === ofProgram[programEvent];
        });
  return steps
    .map((step) => ({ ...step, text: withShortLeases(step.text) }))
    .sort((a, b) => (a.atMs ?? 0) - (b.atMs ?? 0) || positionOf(a) - positionOf(b));
}

function headingOf({ run, faults, made, faultsBefore, shrinking, aimed }: ProgramFailure): string {
  const origin = aimed === undefined ? `Seed ${run.seed}` : `The ${originOf(aimed).origin}`;
  const seed = `${origin}${run.world === "real" ? ` on real ${run.target} processes` : ""}`;
  const { length } = aimed === undefined ? faults : made;
  const count = length === 1 ? "1 fault" : `${length} faults`;
  if (shrinking === "unrepeatable") {
    return `${seed} failed once with ${count}, but not again. The program keeps state between runs; create all state inside it.`;
  }
  if (faults.length === 0)
    return `${seed} fails ${made.length === 0 ? "without any fault" : "with only its own faults"}:`;
  if (shrinking === "off") return `${seed} fails with ${count}:`;
  return `${seed} fails. The shortest plan found has ${count} of ${faultsBefore}:`;
}

/** Marks the operations of the story as the evidence of the program's error, so that the timeline shows them. */
function writeRun(path: string, { memberLogs, ...run }: RunResult): void {
  const calls = run.story?.flatMap(({ call }) => call ?? []) ?? [];
  const watches = run.story?.flatMap(({ watch }) => watch ?? []) ?? [];
  const checks = run.checks.map((check) =>
    check.name === programCheck
      ? { ...check, violations: check.violations.map((violation) => ({ ...violation, calls, watches })) }
      : check,
  );
  const directory = RunDirectory.create(path, run.plan);
  directory.writeHistory(run.history);
  directory.writeVerdict({ ...run, checks });
  if (memberLogs === undefined) return;
  cpSync(memberLogs, join(path, "members"), { recursive: true });
  directory.maskLogs();
}
