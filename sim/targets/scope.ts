/*
 * The scope of simulated servers: runs, explains and shrinks their plans.
 */

import { assert } from "../../core/index.ts";
import { masked } from "../../reports/host/secrets.ts";
import { beliefsText, roleText } from "../../scenarios/history/beliefs.ts";
import type { TraceEvent, TraceKind } from "../../scenarios/history/trace.ts";
import type { Possibilities } from "../../scenarios/plan/faults/counted-faults.ts";
import { buildsIn, type Plan, storeIn, traitsOfTarget } from "../../scenarios/plan/plan.ts";
import { resultsOf } from "../../scenarios/run/checks/conclusion.ts";
import { leaks } from "../../scenarios/run/checks/table.ts";
import { possibilitiesOf } from "../../scenarios/search/generate/recipe.ts";
import { sizeOf } from "../../scenarios/search/shrink/shrink-plan.ts";
import { shrinkFolderPlan, sizeOfFolderPlan } from "../../scenarios/targets/folder/search/plans.ts";
import type { Inquiry } from "../../scenarios/targets/folder/search/points.ts";
import { withOverrun } from "../../scenarios/targets/store/limits.ts";
import type { Overrun, RunResult, Trace } from "../../scenarios/verdict/run-result.ts";
import { withPossibilities } from "../../scenarios/verdict/run-tally.ts";
import { verdictOfRun } from "../../scenarios/verdict/run-verdict.ts";
import { focusedOn } from "../../scenarios/verdict/signature/signatures.ts";
import { releaseProcesses, writeCoreFiles } from "../linux/debuggers.ts";
import { NativeGuest } from "../linux/guest.ts";
import type { GuestProcess } from "../machine/process.ts";
import { defaultMode, type PlanScope, type RunMode, type TraceOptions } from "../scopes/scope.ts";
import { blockedFunctionsOf, blockedText } from "../world/goroutines.ts";
import { growthPart } from "../world/inspection/leaks.ts";
import { keptMessagesOf } from "../world/messages/kept.ts";
import { Repetition } from "../world/repetition.ts";
import { resultOfWorld } from "../world/result.ts";
import { shrinkOnGuests } from "../world/shrink.ts";
import type { GuestWorld, WorldOptions } from "../world/world.ts";
import { baselineBytesMax, keepComparisonRun } from "./folder/comparison-runs.ts";
import { recordOf, withControls } from "./folder/controls.ts";
import { effectOfFaults } from "./folder/effect.ts";
import { keptFolder } from "./folder/subject.ts";
import { requireSoundInvariants } from "./store/guarded-run.ts";
import { keptScript } from "./store/store-script.ts";
import type { GuestSubject } from "./subject.ts";
import { subjectOf } from "./subject-of.ts";

type Observed<Options> = Options & Pick<WorldOptions, "onProgress" | "launch">;

export const guestScope = {
  isSmall: false,
  run: async (plan: Plan, mode?: RunMode): Promise<RunResult> => (await runOnGuests(plan, mode)).result,
  sizeOf: (plan: Plan) => (traitsOfTarget(plan.target).hasClients ? sizeOf(plan) : sizeOfFolderPlan(plan)),
  shrink: (smallest, failedRun) =>
    traitsOfTarget(smallest.plan.target).hasClients
      ? shrinkOnGuests(smallest, failedRun, (store) => keptScript(store).stored.facts)
      : shrinkFolderPlan(smallest),
  explain: async (plan: Plan, mode?: Observed<RunMode>) => withoutSecrets(plan, await explain(plan, mode)),
  trace: async (plan: Plan, options: Observed<TraceOptions>) => withoutSecrets(plan, await traceOf(plan, options)),
  focus: focusedOn,
} satisfies PlanScope<Plan>;

/** @returns also the assertions that the run has met */
export async function runOnGuests(
  plan: Plan,
  { verify, untilMs, isAttempt, onProgress, launch }: Observed<RunMode> = defaultMode,
  inquiry?: Inquiry,
) {
  const repetition = new Repetition();
  const recording = inquiry?.keepsMessages && { isRecorded: true, recordedBytesMax: baselineBytesMax };
  const { result, seen, ownControls } = await checkedRunOf(
    plan,
    {
      untilMs,
      inquiry,
      onProgress,
      launch,
      runsOn: !isAttempt,
      ...recording,
      ...(verify && { onEffect: repetition.addFirst }),
    },
    (world) => {
      if (recording) keepComparisonRun(world);
      return { points: world.assertions.met, survey: inquiry && surveyOf(world) };
    },
  );
  const reached = { ...seen, survey: seen.survey && { ...seen.survey, work: seen.survey.work * (1 + ownControls) } };
  if (!verify) return { result: withoutSecrets(plan, result), reached };
  await checkedRunOf(plan, { untilMs, onEffect: repetition.addSecond }, () => undefined);
  const checks = [...result.checks, repetition.check()];
  return { result: withoutSecrets(plan, { ...result, ...verdictOfRun({ ...result, checks }) }), reached };
}

/** Each result and trace leaves this file through here, so no terminal, page or file gets a secret. */
function withoutSecrets<Value>(plan: Plan, value: Value): Value {
  const { target } = plan;
  const ofFolder = target.kind === "folder" ? [target.folder.target, ...keptFolder(target.folder).commands] : [];
  return masked(value, [...namesOf(plan), ...ofFolder]);
}

const surveyOf = ({ server: { survey, nodes } }: GuestWorld) =>
  survey && {
    ...survey,
    work: nodes.reduce((sum, { machine }) => sum + (machine.meter?.work ?? 0), 0),
  };

async function explain(plan: Plan, { onProgress }: Observed<RunMode> = defaultMode): Promise<RunResult> {
  const { result, seen } = await checkedRunOf(
    plan,
    { isRecorded: true, runsOn: true, onProgress },
    (world, { checks, history }) => {
      const { ending, calm } = world;
      const silent = silentMembersOf(checks, plan);
      const usual = [...calm.values()].flat();
      const awaited = checks.flatMap(({ violations }) => violations.flatMap((it) => it.othersBlockedIn ?? []));
      const stuck = ending.processes.filter(
        (it) => silent.includes(it.name) || blockedFunctionsOf(it, usual).some((name) => awaited.includes(name)),
      );
      const texts = stuck
        .filter(({ goroutines }) => goroutines.length > 0)
        .map((process) => blockedText(process, usual));
      const kept = keptMessagesOf(ending.trace, { checks, history }, namesOf(plan));
      const trace = ending.trace.filter(({ isRoutine, isLog, message }) => isLog ?? (!isRoutine || kept.has(message)));
      const recorder = storeIn(plan) && world.trace;
      return {
        trace,
        whole: ending.trace,
        history: recorder?.withAnsweringNodes(history) ?? history,
        ...(texts.length > 0 && { goroutines: texts.join("\n\n") }),
      };
    },
  );
  const { whole, ...told } = seen;
  const effect = await effectOfFaults(result, whole, (calm, look) =>
    withWorld(calm, { isRecorded: true, onProgress }, look),
  );
  return { ...result, ...told, ...effect };
}

const namesOf = ({ members }: Plan): string[] => members.map(({ name }) => name);

/** If the cluster takes no write, any member may be the reason. */
function silentMembersOf(checks: RunResult["checks"], plan: Plan): readonly string[] {
  const violations = checks.flatMap((check) => check.violations);
  if (violations.some(({ rule }) => rule === "no-progress" || rule === "majority-stuck")) return namesOf(plan);
  return violations.flatMap(
    ({ rule, member }) => (["final-reads", "not-ready", "watch-behind"].includes(rule) && member) || [],
  );
}

async function checkedRunOf<Seen>(
  plan: Plan,
  { runsOn, ...options }: WorldOptions & { readonly runsOn?: boolean },
  look: (world: GuestWorld, result: Pick<RunResult, "checks" | "history">) => Seen,
) {
  const startedMs = performance.now();
  const inspects = options.untilMs === undefined;
  let printed: readonly string[] | undefined;
  const onPrinted = (lines: readonly string[]): void => {
    printed = lines;
  };
  const first = await withWorld(plan, { ...options, inspects, onPrinted }, (world) => {
    const result = {
      ...withPossibilities(resultOfWorld(world), possibilitiesOfPlan(plan)),
      ...(printed && { printed }),
    };
    const broken = result.checks.flatMap(({ violations }) => violations.map(({ rule }) => rule));
    const missedRule = world.missedRules.find((rule) => broken.includes(rule));
    return {
      result,
      record: recordOf(world),
      missedRule,
      seen: look(world, result),
      isUndecided: inspects && world.leaks?.isUndecided,
    };
  });
  if (runsOn || inspects)
    await requireSoundInvariants(plan, first.result, !runsOn, (guard) =>
      withWorld(plan, { untilMs: options.untilMs, guard }, () => undefined),
    );
  const { result: compared, ownControls = 0 } = await withControls(first.result, first.record, (control, see) =>
    withWorld(control, { launch: options.launch }, see),
  );
  const decided = first.isUndecided ? await withLeaksDecided(plan, compared) : compared;
  const result = runsOn ? withOverrun(decided, await overrunOf(plan, first.missedRule)) : decided;
  return { result: { ...result, wallMs: Math.round(performance.now() - startedMs) }, seen: first.seen, ownControls };
}

/** Only the limits of a store file can be raised, so the runs of etcd do not pay for this. */
async function overrunOf(plan: Plan, runsOnAfter: string | undefined): Promise<Overrun | undefined> {
  if (runsOnAfter === undefined || storeIn(plan) === undefined) return undefined;
  return withWorld(plan, { runsOnAfter }, ({ overrun }) => overrun);
}

/** Takes the check `leaks` from a run without the procedures, which is the same run until they begin. */
async function withLeaksDecided(plan: Plan, result: Omit<RunResult, "wallMs">): Promise<typeof result> {
  const shorter = { ...plan, ...(plan.exercises && { exercises: { ...plan.exercises, procedures: [] } }) };
  const conclusion = await withWorld(shorter, { inspects: true }, (world) => world.leaks?.conclude());
  if (conclusion === undefined) return result;
  const decided = resultsOf(leaks.name, conclusion);
  const others = result.untested?.filter(({ name }) => name !== leaks.name && name !== growthPart) ?? [];
  const [checks, untested] = [
    [...result.checks, ...decided.checks],
    [...others, ...decided.untested],
  ];
  return { ...result, ...verdictOfRun({ ...result, plan, checks, untested }) };
}

/** Members can change their release only if the target has several. */
function possibilitiesOfPlan(plan: Plan): Possibilities {
  const { searched, profile } = subjectOfPlan(plan);
  const possible = possibilitiesOf(searched, profile);
  return {
    ...possible,
    faults: possible.faults.filter((kind) => kind !== "changeRelease" || buildsIn(plan).length > 1),
  };
}

function subjectOfPlan({ target }: Plan): GuestSubject {
  assert(target.kind !== "core", "the plan of guests names their programs");
  return subjectOf(target);
}

const withWorld = <Result>(plan: Plan, options: WorldOptions, look: (world: GuestWorld) => Result) =>
  subjectOfPlan(plan).run(plan, options, look);

async function traceOf(
  plan: Plan,
  { untilMs, eventsMax = Infinity, stacksOf, debug, onDisks, onProgress }: Observed<TraceOptions>,
): Promise<Trace> {
  return withWorld(plan, { isRecorded: true, untilMs, onProgress }, ({ trace, server, obstacle, run, nowMs }) => {
    const members = server.nodes;
    const damaged = untilMs === undefined ? server.damagedDisks?.() : undefined;
    onDisks?.(damaged ?? new Map(members.map(({ name, machine }) => [name, machine.disk.tree.root])));
    const events = withoutSendings(trace?.events ?? [])
      .slice(-eventsMax)
      .map(traceLineOf);
    const state = beliefsText(
      members.map(({ name, belief, process }) => [name, belief ? roleText(belief) : process ? "running" : "down"]),
    );
    const stacks = members
      .filter(({ name }) => name === stacksOf)
      .map(({ name, process }) => ({ title: `goroutines of ${name}`, events: stacksOfProcess(process) }));
    const cores = members
      .filter(({ name }) => name === debug?.member)
      .map(({ name, process }) => ({
        title: `to debug ${name}, run:`,
        events: debuggersOf(process, debug?.directory),
      }));
    const isEarly = obstacle !== undefined || (run.isComplete && untilMs !== undefined);
    const end = isEarly ? [`the run ends at ${nowMs()} ms: ${obstacle ?? "its plan is complete"}`] : [];
    return { parts: [{ events: [...events, ...end, state] }, ...stacks, ...cores] };
  });
}

/** A message is printed where it ends. One that has no end is printed where it was sent. */
function withoutSendings(events: readonly TraceEvent[]): TraceEvent[] {
  const ended = new Set(events.flatMap(({ kind, message }) => (kind === "send" ? [] : message)));
  return events.filter(({ kind, message }) => kind !== "send" || !ended.has(message));
}

const fates: { readonly [Kind in TraceKind]?: string } = { send: " (has not arrived)", lose: " (lost)" };

/** An event as `faultline replay --trace` prints it. */
export const traceLineOf = ({ atMs = 0, sinceStartMs, kind, lane, text }: TraceEvent): string =>
  `${sinceStartMs === undefined ? "" : "start+"}${(sinceStartMs ?? atMs).toFixed(3)} ms ${kind === "note" ? `${lane} ` : ""}${text}${fates[kind] ?? ""}`;

/** Returns the commands that debug the node. */
function debuggersOf(process: GuestProcess | undefined, directory: string | undefined): readonly string[] {
  if (!(process instanceof NativeGuest)) return ["nothing, because it is down"];
  return directory === undefined ? releaseProcesses(process.kernel) : writeCoreFiles(process.kernel, directory);
}

function stacksOfProcess(process: GuestProcess | undefined): readonly string[] {
  if (process === undefined) return ["it is down"];
  if (process.stacks === undefined) return ["it runs natively: use --debug instead"];
  return process.isRunning ? ["it was interrupted at the stack above"] : process.stacks();
}
