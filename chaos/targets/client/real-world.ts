/*
 * Provides real processes to a program under test. The run is a drill whose fault phase is the program, so it has the
 * faults, the observed roles, the final reads and the checks of any other drill.
 */

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Fault } from "../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { MisuseError } from "../../../scenarios/targets/client/misuse.ts";
import { type ProgramCluster, progressClient } from "../../../scenarios/targets/client/program-cluster.ts";
import { whyFaultsAreRefused } from "../../../scenarios/targets/client/seeds/named-faults.ts";
import type { PlanSettings } from "../../../scenarios/targets/client/seeds/seed-plans.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { faultsCheck } from "../../../scenarios/verdict/run-verdict.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { whyNotPossible } from "../../drill/machine/abilities.ts";
import { probeMachine } from "../../drill/target.ts";
import { type DrillStage, runDrill } from "../../drill/world/world.ts";
import { seededRandom } from "../../member/random.ts";
import { parseTarget } from "../parse-target.ts";
import { grpcTransport } from "./grpc-transport.ts";
import { RootAccess } from "./root-access.ts";

export interface RealCluster extends ProgramCluster {
  readonly clientUrls: readonly string[];
  isPaused(member: number): boolean;
}

/** Runs the program. Resolves to false if the logs of the members are needed even if all checks hold. */
type Body = (cluster: RealCluster) => Promise<boolean>;

/** Starts the members, calls `body`, heals the cluster, and checks the history. */
export type RealWorld = (
  plan: Plan,
  faults: readonly Fault[],
  body: Body,
  onEvent?: (event: HistoryEvent) => void,
) => Promise<RunResult>;

export function discardLogs({ memberLogs }: RunResult): void {
  if (memberLogs !== undefined) rmSync(memberLogs, { recursive: true, force: true });
}

const listTimeoutMs = 30_000;

interface RealOptions extends PlanSettings {
  readonly target: string;
  /** Of the target "etcd". Default: the installed one. */
  readonly binary?: string | undefined;
  readonly out: string;
  readonly signal: AbortSignal | undefined;
}

/**
 * Returns a function that runs one seed. The logs of the members stay below `out` unless the run holds.
 *
 * @throws Error when the binary of the target is missing, or its members cannot have a fault that the user has named
 */
export async function realWorld(options: RealOptions): Promise<RealWorld> {
  const target = parseTarget(options.target, { optionName: "options.target", binary: options.binary });
  if ("problem" in target) throw new Error(target.problem);
  const machine = await probeMachine(target, "proxy");
  const refusal = whyFaultsAreRefused(options, (fault) => whyNotPossible(fault, machine.capabilities));
  if (refusal !== undefined) throw new MisuseError(refusal);
  mkdirSync(options.out, { recursive: true });
  return async (plan, prologueFaults, body, onEvent) => {
    const logs = mkdtempSync(join(options.out, "members-"));
    let hasReturned = false;
    const run = await runDrill({
      ...machine,
      plan,
      target,
      random: seededRandom(String(plan.seed)),
      sink: (event) => onEvent?.(event),
      logFileOf: (member) => join(logs, `${member}.log`),
      signal: options.signal ?? new AbortController().signal,
      prologueFaults,
      prologue: (stage) =>
        runOnStage(stage, plan, async (cluster) => {
          hasReturned = await body(cluster);
        }),
    }).catch((error: unknown) => {
      // After any other error, the logs may show its cause.
      if (options.signal?.aborted) rmSync(logs, { recursive: true });
      throw error;
    });
    // `judgeTrial` drops the check of the faults.
    const isFine = run.checks.every(({ name, verdict }) => verdict === "holds" || name === faultsCheck);
    if (!hasReturned || !isFine) return { ...run, memberLogs: logs };
    rmSync(logs, { recursive: true });
    return run;
  };
}

/** Returns the plan for the rest of the drill: healing, one write, and the final reads. */
async function runOnStage(stage: DrillStage, plan: Plan, body: (cluster: RealCluster) => Promise<void>): Promise<Plan> {
  const { cluster, recorder, nowMs } = stage;
  const root = new RootAccess();
  const errors: unknown[] = [];
  let faults = Promise.resolve();
  const makeFault = (fault: Fault): void => {
    faults = faults.then(() => stage.makeFault(fault)).catch((error: unknown) => void errors.push(error));
  };
  const programCluster: RealCluster = {
    clientUrls: await clientUrlsOf(cluster),
    isPaused: (member) => cluster.stateOf(cluster.names[member] ?? "") === "paused",
    members: cluster.names,
    recorder,
    nowMs,
    servesClients: (member) => cluster.servesClients(member),
    connect(caller) {
      const transport = root.observing(grpcTransport(cluster.clients));
      return caller === "operator" ? root.asRoot(transport, cluster.clients) : transport;
    },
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

/** @throws ClusterError */
async function clientUrlsOf({ clients, names }: DrillStage["cluster"]): Promise<readonly string[]> {
  const answer = await clients[0]?.ask({ type: "memberList", linearizable: false }, { timeoutMs: listTimeoutMs });
  if (answer === undefined) throw new ClusterError(`${names[0]} did not answer which members the cluster has`);
  return names.map((name) => answer.members.find((member) => member.name === name)?.clientUrls[0] ?? "");
}
