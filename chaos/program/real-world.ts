/*
 * Provides real processes to a program under test. The run is a drill whose fault phase is the program, so it has the
 * faults, the observed roles, the final reads and the checks of any other drill.
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { worstVerdict } from "../../scenarios/check/verdict.ts";
import type { Fault } from "../../scenarios/plan/faults.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { type ProgramCluster, progressClient } from "../../scenarios/program/program-cluster.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { parseTarget } from "../drill/targets/parse-target.ts";
import { probeMachine } from "../drill/targets/target.ts";
import { type DrillStage, runDrill } from "../drill/world/world.ts";
import { seededRandom } from "../member/random.ts";
import { grpcTransport } from "./grpc-transport.ts";
import { RootAccess } from "./root-access.ts";

/** Runs the program. Resolves to false when it has failed. */
type Body = (cluster: ProgramCluster) => Promise<boolean>;

interface RealOptions {
  readonly target: string;
  readonly out: string;
  readonly signal: AbortSignal | undefined;
}

/**
 * Returns a function that runs one seed. The logs of the members stay below `out` unless the run holds.
 *
 * @throws Error when the binary of the target is missing
 */
export async function realWorld(
  options: RealOptions,
): Promise<(plan: Plan, faults: readonly Fault[], body: Body) => Promise<RunResult>> {
  const target = parseTarget(options.target);
  if ("problem" in target) throw new Error(target.problem.replace(/^--target/, "options.target"));
  const machine = await probeMachine(target, "proxy");
  mkdirSync(options.out, { recursive: true });
  return async (plan, prologueFaults, body) => {
    const logs = mkdtempSync(join(options.out, "members-"));
    let hasReturned = false;
    const run = await runDrill({
      ...machine,
      plan,
      target,
      random: seededRandom(String(plan.seed)),
      sink: () => {},
      logFileOf: (member) => join(logs, `${member}.log`),
      signal: options.signal ?? new AbortController().signal,
      prologueFaults,
      prologue: (stage) =>
        runOnStage(stage, plan, async (cluster) => {
          hasReturned = await body(cluster);
        }),
    });
    // A program can end after one skipped fault, for example a fault of a client before it has connected.
    const checks = run.checks.filter(({ name }) => name !== "faults");
    const verdict = worstVerdict(checks.map((check) => check.verdict));
    if (!hasReturned || verdict !== "holds") return { ...run, checks, verdict, memberLogs: logs };
    rmSync(logs, { recursive: true });
    return { ...run, checks, verdict };
  };
}

/** Returns the plan for the rest of the drill: healing, one write, and the final reads. */
async function runOnStage(
  stage: DrillStage,
  plan: Plan,
  body: (cluster: ProgramCluster) => Promise<void>,
): Promise<Plan> {
  const { cluster, recorder, nowMs } = stage;
  const root = new RootAccess();
  const errors: unknown[] = [];
  let faults = Promise.resolve();
  const makeFault = (fault: Fault): void => {
    faults = faults.then(() => stage.makeFault(fault)).catch((error: unknown) => void errors.push(error));
  };
  const programCluster: ProgramCluster = {
    members: cluster.names,
    recorder,
    nowMs,
    servesClients: (member) => cluster.servesClients(member),
    connect: () => root.observing(grpcTransport(cluster.clients)),
    makeFault,
  };
  recorder.record({ type: "phase", atMs: nowMs(), phase: "safety" });
  await body(programCluster);
  makeFault({ fault: "healAll" });
  await faults;
  if (errors.length > 0) throw errors[0];
  await root.disableAuthentication(cluster.clients);
  const clients = [progressClient(programCluster, plan)];
  return { ...plan, faults: [], clients, phases: { ...plan.phases, safetyMs: 0 } };
}
