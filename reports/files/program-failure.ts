/*
 * Explains the failure of a program. The message contains, in this order: what broke, the shortest plan found, the
 * command that repeats it, and the path of the report.
 */

import { createHash } from "node:crypto";
import { cpSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { messageOf } from "../../core/text.ts";
import { testedOf, testedText } from "../../scenarios/history/tested.ts";
import { type ProgramFailure, programCheck, seedVariable } from "../../scenarios/program/program-failure.ts";
import type { RunResult, StoryStep } from "../../scenarios/run.ts";
import { assignments } from "../command-line.ts";
import { UsageError } from "../exit-code.ts";
import { currentTest } from "../explain/current-test.ts";
import { eventSteps } from "../explain/event-steps.ts";
import { linesOfSteps } from "../explain/explanation.ts";
import { faultSteps } from "../explain/fault-steps.ts";
import { operationSteps } from "../explain/operation-steps.ts";
import { fileNameOf, RunDirectory } from "./run-directory.ts";

/** Events and operations fill the story up to this number of steps, before the error. Faults are never left out. */
const stepsMax = 9;
const operationsMin = 3;
/** The directories that this process has written. Two programs of one test can have the same repeat command. */
const written = new Set<string>();

/** Writes the directory of the run below `out`. If that fails, the message gives the reason in place of the path. */
export function explain(
  failure: ProgramFailure,
  out: string,
  { name, command } = currentTest(),
): { readonly message: string; readonly report: string | undefined } {
  const repeat = `${assignments({ [seedVariable]: failure.selection, ...failure.run.tested?.environment })}${command}`;
  const story = storyOf(failure);
  const lines = [
    failure.text,
    "",
    headingOf(failure),
    ...linesOfSteps(story),
    "",
    `tested  ${testedText(testedOf(failure.run))}`,
    `repeat  ${repeat}`,
  ].join("\n");
  // The hash separates tests of the same name in different files, and different plans of one seed.
  const hash = createHash("sha256").update(repeat).digest("hex").slice(0, 4);
  const first = resolve(out, fileNameOf(`${name.slice(0, 60)} ${hash} ${failure.run.seed}`));
  let path = first;
  for (let copy = 2; written.has(path); copy++) path = `${first}-${copy}`;
  written.add(path);
  try {
    writeRun(path, { ...failure.run, scenario: name, repeat, story });
  } catch (error) {
    const reason = messageOf(error instanceof UsageError ? (error.cause ?? error) : error);
    return { message: `${lines}\nreport  not written: ${reason}; set the option out`, report: undefined };
  }
  const report = join(path, "report.html");
  return { message: `${lines}\nreport  ${report}`, report };
}

function storyOf({ run, made, endedMs, text }: ProgramFailure): readonly StoryStep[] {
  const room = Math.max(operationsMin, stepsMax - made.length);
  const events = eventSteps(run.history, text).slice(0, room >> 1);
  const operations = operationSteps(run, endedMs).slice(0, room - events.length);
  const steps = [...events, ...faultSteps(made, run.history), ...operations];
  if (run.checks[0]?.name === programCheck)
    steps.push({ atMs: endedMs, kind: "error", text: text.replace(/\n.*/s, " …") });
  // The last digits of a lease id are enough to tell the leases of a few steps apart.
  return steps
    .map((step) => ({ ...step, text: step.text.replace(/(?<=lease )\d{8,}(?=\d{4}\b)/g, "…") }))
    .sort((a, b) => (a.atMs ?? 0) - (b.atMs ?? 0));
}

function headingOf({ run, faults, made, faultsBefore, shrinking }: ProgramFailure): string {
  const seed = `Seed ${run.seed}${run.world === "real" ? ` on real ${run.target} processes` : ""}`;
  const count = faults.length === 1 ? "1 fault" : `${faults.length} faults`;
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
  rmSync(memberLogs, { recursive: true });
}
