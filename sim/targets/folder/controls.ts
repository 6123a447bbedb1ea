/*
 * Makes the control runs of a folder's run, and revises its result. A search, a replay and the shrinker all get that result.
 */

import { resultOf } from "../../../scenarios/check/verdict.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { sumExcused } from "../../../scenarios/run/excuses/ledger.ts";
import { commandsCheck } from "../../../scenarios/targets/folder/run/command-check.ts";
import { type EarlyReport, judgeEarlyReports } from "../../../scenarios/targets/folder/run/early-report.ts";
import { FolderRun } from "../../../scenarios/targets/folder/run/folder-run.ts";
import type { Course } from "../../../scenarios/targets/folder/run/long-outages.ts";
import type { SuitePass } from "../../../scenarios/targets/folder/run/suite-pass.ts";
import {
  compareWithControls,
  doubtCopies,
  revised,
  withoutFaults,
} from "../../../scenarios/targets/folder/search/controls.ts";
import { judgeSuite, type SuiteRuling } from "../../../scenarios/targets/folder/suite/judgement.ts";
import type { RunResult, StoryStep } from "../../../scenarios/verdict/run-result.ts";
import { verdictOfRun } from "../../../scenarios/verdict/run-verdict.ts";
import { isFaultless } from "../../world/limits.ts";
import { resultOfWorld } from "../../world/result.ts";
import type { GuestWorld } from "../../world/world.ts";

type Result = Omit<RunResult, "wallMs">;
type RunPlan = <Seen>(plan: Plan, look: (world: GuestWorld) => Seen) => Seen | Promise<Seen>;

/** What the controls need of a run. */
export interface FolderRecord {
  /** Undefined if the run has ended early, or has no services. */
  readonly course?: Course | undefined;
  readonly passes: readonly SuitePass[];
  readonly earlyReports?: readonly EarlyReport[];
  readonly usualLines?: readonly string[] | undefined;
  /** The steps for a report. A result gets them only if it is violated before the control runs. */
  readonly story?: RunResult["story"] | undefined;
}

/** What a control run has shown. */
type Control = Pick<FolderRecord, "passes" | "usualLines"> & Pick<Result, "checks">;

/** Many failed runs need the same controls, and so does the run that explains one of them. Their plans are the keys. */
const known = new Map<string, Control>();
const knownMax = 500;

/** A baseline lacks these fields, which change no run without faults. */
export const keyOfControl = (plan: Plan): string =>
  JSON.stringify(plan, (name, value) =>
    name === "largeBudgets" || (name === "pointsUntilMs" && value === 0) ? undefined : value,
  );

/** Call it at the end of a run. */
export function recordOf({ server, run }: GuestWorld): FolderRecord {
  if (!run.isComplete || !(server.ownLoad instanceof FolderRun)) return { passes: [] };
  const [{ course }, { passes, earlyReports, usualLines }] = [server.ownLoad, server.ownLoad.record];
  const mayFail = passes.some((it) => it.failure) || earlyReports.some((it) => it.violation);
  return {
    course,
    passes,
    earlyReports,
    usualLines,
    story: mayFail ? server.storyOf?.(run.recorder.history) : undefined,
  };
}

/** @returns also the number of controls that no other run shares, which a search must count */
export async function withControls(
  result: Result,
  { course, passes, earlyReports = [], usualLines, story = [] }: FolderRecord,
  run: RunPlan,
): Promise<{ readonly result: Result; readonly ownControls?: number }> {
  const { plan, checks } = result;
  if (plan.target.kind === "folder" && plan.target.commands.passesShared)
    return { result: revised(result, doubtCopies(checks)) };
  if (course === undefined) return { result };
  if (isFaultless(plan)) {
    remember(plan, { passes, usualLines, checks });
    return { result };
  }
  const ownControls = new Set<string>();
  const controlOf = async (control: Plan): Promise<Control> => {
    if (!isFaultless(control)) ownControls.add(keyOfControl(control));
    const look = (world: GuestWorld): Control => {
      const { passes, usualLines } = recordOf(world);
      return { passes, usualLines, checks: resultOfWorld(world).checks };
    };
    return known.get(keyOfControl(control)) ?? remember(control, await run(control, look));
  };
  if (passes.length === 0) {
    const checksOf = async (control: Plan) => (await controlOf(control)).checks;
    let judged = result;
    if (earlyReports.length > 0) {
      const ruling = judgeEarlyReports(earlyReports, (await controlOf(withoutFaults(plan))).usualLines ?? []);
      judged = {
        ...(ruling.violation && { story }),
        ...withRuling(result, { ...ruling, excuses: [], excusedFailures: [] }),
      };
    }
    return { result: revised(judged, await drive(compareWithControls(plan, course, judged.checks), checksOf)) };
  }
  const ruling = await drive(judgeSuite(plan, course, passes), async (control) => (await controlOf(control)).passes);
  const { pass } = ruling;
  const steps = result.story ?? (pass && story.filter(({ atMs = 0 }) => atMs <= pass.toMs));
  const isExcusedOutput = ({ atMs, actor, isEvidence }: StoryStep) =>
    isEvidence && atMs !== pass?.toMs && passes.some(({ name }) => name === actor);
  const told = steps?.filter((step) => !isExcusedOutput(step));
  return {
    result: { ...withRuling(result, ruling), ...(told && { story: told }) },
    ownControls: ownControls.size,
  };
}

/** Call it when the earlier runs of this thread cannot be trusted. */
export const forgetControls = (): void => known.clear();

function remember(plan: Plan, control: Control): Control {
  if (known.size >= knownMax) known.clear();
  known.set(keyOfControl(plan), control);
  return control;
}

async function drive<Seen, Value>(
  steps: Generator<Plan, Value, Seen>,
  run: (plan: Plan) => Seen | Promise<Seen>,
): Promise<Value> {
  let step = steps.next();
  while (!step.done) step = steps.next(await run(step.value));
  return step.value;
}

function withRuling(result: Result, { violation, excuses, excusedFailures, doubts }: SuiteRuling): Result {
  const checks = result.checks.map((check) =>
    violation && check.name === commandsCheck
      ? resultOf(commandsCheck, [violation, ...check.violations], check.judged, "")
      : check,
  );
  const excused = sumExcused([result.excused, ...excuses.map((name) => ({ [name]: 1 }))]);
  const untested = [...(result.untested ?? []), ...doubts];
  return {
    ...result,
    ...verdictOfRun({ ...result, checks, untested }),
    ...(excused && { excused }),
    ...(excusedFailures.length > 0 && { excusedFailures }),
  };
}
