/*
 * Reads the plan that a command gets as an argument: a plan file, or the directory of a run.
 */

import { existsSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { firstNames } from "../../reports/explain/screen.ts";
import { originalsIn } from "../../reports/files/known-failures.ts";
import { readPlanFile } from "../../reports/files/plan-file.ts";
import { UsageError } from "../../reports/host/exit-code.ts";
import { readJsonFile } from "../../reports/host/text-file.ts";
import { isOwnTarget, nativeMemberTarget } from "../../scenarios/history/tested.ts";
import { type AnyPlan, isGuestPlan, isStepPlan } from "../../scenarios/plan/any-plan.ts";
import {
  type HashedFile,
  missingWorkloadOf,
  type Plan,
  type RecordedRun,
  traitsOfTarget,
} from "../../scenarios/plan/plan.ts";
import { isSimulated } from "../../scenarios/plan/plan-format.ts";
import { issueText } from "../../scenarios/shape.ts";
import { testedTooLittle } from "../../scenarios/verdict/command-verdict.ts";
import type { RunResult, RunSummary } from "../../scenarios/verdict/run-result.ts";
import { toolVersion } from "../../scenarios/version.ts";
import { changeOfArchitecture } from "../targets/other-system.ts";
import { scopeOf } from "../targets/scope-of-plan.ts";

const changesMax = 8;

/** @throws UsageError when there is no plan, or when it cannot run */
export function readPlan(path: string): AnyPlan {
  const { plan, file } = readPlanFile(path);
  if (!isStepPlan(plan) && traitsOfTarget(plan.target).hasEtcdApi && missingWorkloadOf(plan) !== undefined) {
    throw new UsageError(`${file}: its calls need its store file; run: faultline drill --plan ${path} --target FILE`);
  }
  const issue = scopeOf(plan).issueOf?.(plan);
  if (issue !== undefined) throw new UsageError(`${file}: ${issueText(issue)}`);
  return plan;
}

/** The digest in the verdict.json of a run directory; undefined for a plan file or a drill. */
export function recordedDigest(path: string): string | undefined {
  const { digest } = statSync(path).isDirectory() ? verdictIn(path) : {};
  return digest === undefined ? undefined : String(digest);
}

/** The digest of the run that wrote this plan file or directory, if it has left one. */
export const digestAt = (path: string): string | undefined =>
  readPlanFile(path).recorded.digest ?? recordedDigest(path);

/** Returns undefined if the replay equals the run that wrote this path, or if that has left no digest. */
export function noteOnDigest(path: string, replayed: RecordedRun & { readonly plan?: AnyPlan }): string | undefined {
  // Each later release records itself beside a digest.
  const { plan, recorded, node, otherMachine, tool = "faultline 0.1.0" } = readPlanFile(path);
  const [digest, { projectFiles = [] }] = [digestAt(path), recorded];
  if (digest === undefined) return undefined;
  const present = new Map(replayed.projectFiles?.map((file) => [file.name, file]));
  const changeOf = ({ name, hash, modifiedMs }: HashedFile): string[] => {
    const now = present.get(name);
    if (now?.hash !== hash) return [`${name} ${now ? "has changed since" : "was not read now"}`];
    return now.modifiedMs === modifiedMs ? [] : [`${name} was written since`];
  };
  if (digest === replayed.digest) {
    // The old contents of a file decide the verdict of `crash`, even if no step depends on them.
    const changes = projectFiles.filter(({ modifiedMs }) => modifiedMs !== undefined).flatMap(changeOf);
    return changes.length === 0 ? undefined : `${firstNames(changes, changesMax)}; a replay uses the present files`;
  }
  const change =
    changeOfArchitecture(plan) ||
    firstNames(projectFiles.flatMap(changeOf), changesMax) ||
    changeOfFolder(plan, replayed.plan);
  const guess =
    otherMachine === undefined
      ? "the code has changed since, or the plan, or what the nodes read"
      : "the simulated machine has changed since";
  const otherNode = changeOfNode(node);
  const reason =
    otherNode === undefined
      ? (change ?? guess)
      : change
        ? `${change}; ${otherNode}`
        : `${otherNode}; if it differs there too, ${guess}`;
  const releases = tool === toolVersion ? `${tool} made both` : `${tool} recorded it, and this is ${toolVersion}`;
  return `the recorded run has digest ${digest}, this one ${replayed.digest}: ${reason}; ${releases}`;
}

/** A clause with a remedy. Undefined if the recorded release of Node is this one, or unknown. */
export function changeOfNode(recorded: string | undefined): string | undefined {
  const { node } = process.versions;
  if (recorded === undefined || recorded === node) return undefined;
  return `the plan ran on Node ${recorded}, and this is Node ${node}, so try it on ${recorded}`;
}

function changeOfFolder(recorded: AnyPlan, replayed = recorded): string | undefined {
  const [before, now] = [recorded, replayed].map((plan) =>
    isGuestPlan(plan) && plan.target.kind === "folder" ? plan.target.folder : undefined,
  );
  if (now === undefined || before?.hash === now.hash) return undefined;
  return `the commands or settings of ${now.target} have changed since`;
}

/** Returns the plan at this path as the simulator has recorded it. Undefined for the plan of a drill. */
export function simulatedPlanAt(path: string): Plan | undefined {
  const { plan } = readPlanFile(path);
  return isStepPlan(plan) || verdictBeside(path).world === "real" || !isSimulated(plan) ? undefined : plan;
}

/** A simulation does not repeat a run on real processes, so it must say so. Undefined for any other path. */
export function noteOnDrill(path: string, simulated: AnyPlan): string | undefined {
  const { world, target, repeatPlan = "use the command in its report.html" } = verdictBeside(path);
  if (world !== "real") return undefined;
  const members = isOwnTarget(target) ? `--target ${nativeMemberTarget}` : "--target";
  const onCore = isGuestPlan(simulated) ? "" : `, on Faultline's core; to simulate its own members, add ${members}`;
  return `this only simulated the plan of a run on real processes${onCore}; to repeat that run: ${repeatPlan}`;
}

/** Returns the files in the same directory that have this plan as it was before shrinking. */
export function plansBeforeShrinking(path: string): string[] {
  const { file, plan } = readPlanFile(path);
  const [name, directory] = [basename(file), dirname(file)];
  if (name.startsWith("original-")) return [];
  const whole = join(directory, "plan.json");
  // `faultline shrink FILE` can write shrunk.json beside the plan.json of another run.
  const hasWhole = name === "shrunk.json" && existsSync(whole) && originOf(readPlanFile(whole).plan) === originOf(plan);
  return [...(hasWhole ? [whole] : []), ...originalsIn(directory)];
}

const originOf = (plan: AnyPlan): string => `${isStepPlan(plan) ? plan.scope : plan.scenario} ${plan.seed}`;

/** Says that another plan gave the verdict, or why a shrunk plan gives none. @param ran the path of the plan that gave the run */
export function noteOnShrunk(given: string, ran: string, run: RunResult<AnyPlan>): string | undefined {
  if (ran !== given) return `the shrunk plan shows no failure, so this is the run of ${ran}, from before shrinking`;
  if (basename(given) !== "shrunk.json" || !testedTooLittle(run) || plansBeforeShrinking(given).length > 0)
    return undefined;
  return "no check is violated now, but this shrunk plan has too few calls for a verdict; keep the plan.json of its run beside it";
}

/** If the run has several findings, puts the one first that the report in or beside this path explains. */
export function withRecordedCause(run: RunResult<AnyPlan>, path: string): RunResult<AnyPlan> {
  const rankOf = (cause: string): number => {
    const { causes } = verdictBeside(path);
    return cause === causes?.[0]?.cause ? 0 : 1;
  };
  return scopeOf(run.plan).focus?.(run, rankOf) ?? run;
}

const verdictBeside = (path: string): Partial<RunSummary> =>
  verdictIn(statSync(path).isDirectory() ? path : dirname(path));

function verdictIn(directory: string): Partial<RunSummary> {
  const file = join(directory, "verdict.json");
  return (existsSync(file) ? (readJsonFile(file) as Partial<RunSummary> | null) : undefined) ?? {};
}
