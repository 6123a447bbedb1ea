/*
 * Tries the failure of a simulated Go server on real processes of the same source, to show whether it needs the simulation.
 * The drill is a command of its own, because the simulator knows nothing of real processes.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join, relative } from "node:path";
import { text } from "node:stream/consumers";
import type { DrillTrial } from "../../reports/explain/drill-trial.ts";
import { readRun } from "../../reports/files/read-run.ts";
import { readShrunk } from "../../reports/files/run-directory.ts";
import { commandFile } from "../../reports/host/bundles.ts";
import type { Progress } from "../../reports/host/command.ts";
import { faultlineLine } from "../../reports/host/command-line.ts";
import { UsageError } from "../../reports/host/exit-code.ts";
import { replaceTextFile } from "../../reports/host/output.ts";
import { withoutColour } from "../../reports/host/print.ts";
import { knownSecrets } from "../../reports/host/secrets.ts";
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { needsSimulator } from "../../scenarios/plan/faults/interrupt-faults.ts";
import type { EtcdTarget, Plan, PlannedBuild, StoreTarget } from "../../scenarios/plan/plan.ts";
import { storeIn } from "../../scenarios/plan/plan.ts";
import { serialisePlan } from "../../scenarios/plan/plan-format.ts";
import { isOnlySimulated } from "../../scenarios/run/checks/table.ts";
import { isTimeUp } from "../../scenarios/run/time-up.ts";
import { causeOf, symptomsOf } from "../../scenarios/verdict/signature/signatures.ts";
import { isCommandOf } from "../go/compile/build-command.ts";
import { isSourceOf } from "../go/compile/build-etcd.ts";
import { buildObservers } from "../go/compile/compiling.ts";
import { BuildError } from "../go/compile/go/build-error.ts";
import { type EtcdSource, etcdSourceOf } from "../go/compile/sources/etcd-source.ts";
import { areOwn } from "../targets/etcd/builds.ts";
import { buildNativeEtcds } from "../targets/etcd/etcd-builds.ts";
import { presentBuildOf } from "../targets/etcd/native-members.ts";
import { goCommandsOf } from "../targets/store/store-builds.ts";
import { subjectOf } from "../targets/subject-of.ts";
import { nativeOf } from "../world/target.ts";

export interface DrillOrder {
  /** The directory of the simulated run. */
  readonly path: string;
  readonly attemptsMax: number;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

const isOfServer = (plan: AnyPlan | undefined): plan is Plan & { readonly target: EtcdTarget | StoreTarget } =>
  isGuestPlan(plan) && { etcd: true, store: true, folder: false }[plan.target.kind] && !storeIn(plan)?.isCore;

/** Returns undefined unless a drill is wanted, and the directory has a shrunk run of a Go server. */
export async function tryAsDrill(order: DrillOrder): Promise<DrillTrial | undefined> {
  const failed = order.attemptsMax === 0 || order.signal.aborted ? undefined : readShrunk(order.path);
  if (failed === undefined || !isOfServer(failed.plan)) return undefined;
  const { plan } = failed;
  if (plan.target.kind === "etcd" && plan.target.builds.filter(({ members }) => members.length > 0).length > 1) {
    return { problem: "a drill starts all members with one release" };
  }
  const check = failed.checks.find(({ verdict }) => verdict === "violated")?.name;
  if (isOnlySimulated(check)) return { problem: `a drill lacks the check ${check}` };
  try {
    return await drill(causeOf(failed), plan, await binariesOf(plan.target, order), order);
  } catch (error) {
    if (isTimeUp(order.signal)) return { problem: "the time limit of --search-s ended it" };
    if (order.signal.aborted) return { problem: "the command was interrupted" };
    if (error instanceof BuildError || error instanceof UsageError) return { problem: error.message };
    throw error;
  } finally {
    order.progress.clear();
  }
}

/** The command that drills the shrunk plan in a directory. Undefined unless that is the plan of a server. */
export function drillLineOf(path: string): string | undefined {
  const plan = readShrunk(path)?.plan;
  if (!isOfServer(plan)) return undefined;
  const isDefault = plan.target.kind === "store" || areOwn(plan.target.builds);
  const target = isDefault ? [] : ["--target", subjectOf(plan.target).name];
  return faultlineLine(["drill", "--plan", planFileFor(plan, path), ...target]);
}

/**
 * A drill refuses a fault that only the simulator has, although real timing can take the place of a stalled thread. For
 * such a plan, this writes a copy without those faults.
 */
function planFileFor(plan: Plan, path: string): string {
  const faults = plan.faults.filter(({ fault }) => !needsSimulator(fault));
  if (faults.length === plan.faults.length) return join(path, "shrunk.json");
  const file = join(path, "drill-plan.json");
  replaceTextFile(file, serialisePlan({ ...plan, faults }));
  return file;
}

/** The binaries of etcd for the drill. Empty for a store and for Faultline's member. @throws BuildError */
async function binariesOf(
  target: EtcdTarget | StoreTarget,
  { progress, signal }: DrillOrder,
): Promise<readonly string[]> {
  const { builds } = target;
  if (target.kind === "store") {
    requireSameCode(target.store.target, builds);
    return [];
  }
  if (nativeOf(target) === undefined)
    return buildNativeEtcds(builds.map(sameSourceOf), buildObservers(progress, signal));
  const changed = builds.find((build) => presentBuildOf(build).hash !== build.hash);
  if (changed !== undefined) throw new BuildError(`${changed.source} has changed since the simulation`);
  return areOwn(builds) ? [] : builds.map(({ source }) => source);
}

/** The drill compiles the present code, in which the user may have repaired the bug. @throws BuildError */
function requireSameCode(target: string, builds: readonly PlannedBuild[]): void {
  for (const { command = "", source, hash } of builds) {
    if (goCommandsOf(target, { [command]: source }).every((each) => isCommandOf(each, hash))) continue;
    throw new BuildError(`the code of ${command} has changed since the simulation`);
  }
}

/** A maintainer may have repaired the bug while the search ran. @throws BuildError */
function sameSourceOf({ source: name, hash }: PlannedBuild): EtcdSource {
  const source = etcdSourceOf(name);
  if (isSourceOf(source, hash)) return source;
  throw new BuildError(`etcd@${name} has changed since the simulation`);
}

async function drill(
  symptom: string | undefined,
  plan: Plan,
  binaries: readonly string[],
  order: DrillOrder,
): Promise<DrillTrial> {
  const { path, attemptsMax, progress } = order;
  const planFile = planFileFor(plan, path);
  const leftOut = plan.faults.flatMap(({ fault }) => (needsSimulator(fault) ? fault.fault : []));
  for (let attempts = 1; ; attempts++) {
    progress.show(`trying the failure of seed ${plan.seed} on real processes: drill ${attempts} of ${attemptsMax}`);
    const outcome = await runDrill(binaries, { ...order, planFile });
    if ("problem" in outcome) return outcome;
    const { run } = readRun(outcome.directory);
    const isShown = symptom !== undefined && symptomsOf(run).includes(symptom);
    const skipped = run.history.flatMap((event) =>
      event.type === "fault" && event.result === "skipped" && event.fault !== "setting" ? event.fault : [],
    );
    // Further drills would lack the same faults.
    if (!isShown && attempts < attemptsMax && leftOut.length === 0) continue;
    return {
      attempts,
      isShown,
      directory: relative(path, outcome.directory),
      skipped: [...new Set([...leftOut, ...skipped])],
    };
  }
}

/** An interrupted drill ends its current step, which can take minutes. It gets a second signal after this time. */
const orderlyEndMs = 10_000;

/** Runs `faultline drill` with that plan. The members begin with the first binary of etcd. Without one, they are the plan's store, or Faultline's. */
export async function runDrill(
  [first, ...others]: readonly string[],
  { path, planFile, signal }: Pick<DrillOrder, "path" | "signal"> & { readonly planFile: string },
): Promise<{ readonly directory: string } | { readonly problem: string }> {
  const target = first === undefined ? [] : ["--target", "etcd"];
  const flags = ["--plan", planFile, ...target, "--out", join(path, "drill"), "--json"];
  const releases = others.flatMap((binary) => ["--release", binary]);
  signal.throwIfAborted();
  const child = spawn(process.execPath, [commandFile, "drill", ...flags, ...releases], {
    // The summary of a CI job must not show a drill that holds as its result.
    env: {
      ...process.env,
      ...knownSecrets().variables,
      FAULTLINE_ETCD: first,
      GITHUB_STEP_SUMMARY: undefined,
      ...withoutColour,
    },
    stdio: ["ignore", "pipe", "pipe"],
    // Ctrl-C must reach the drill only once, because it skips its cleaning up at a second signal.
    detached: true,
  });
  // Wait for the drill after an interruption too, because it must still end its members.
  const interrupt = (): void => {
    child.kill("SIGTERM");
    setTimeout(() => child.kill("SIGTERM"), orderlyEndMs).unref();
  };
  signal.addEventListener("abort", interrupt);
  const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  signal.removeEventListener("abort", interrupt);
  signal.throwIfAborted();
  // A second line is that of the trial.
  const { run: directory }: { readonly run?: string } = JSON.parse(output.split("\n")[0] || "{}");
  if (directory !== undefined && existsSync(directory)) return { directory };
  if (child.signalCode !== null) return { problem: `it was ended by ${child.signalCode}` };
  const lines = errors.trimEnd().split("\n");
  // An error may go on with the lines of a log or of the compiler.
  const error = lines.findLast((line) => line.startsWith("faultline: ")) ?? lines.at(-1) ?? "";
  return { problem: error.replace(/^faultline: /, "") };
}
