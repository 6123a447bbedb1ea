/*
 * Simulates a store file for `runScenario`. Its client and its nodes replace the globals of their thread, so they get one
 * of their own. That thread stays for the next call, and does not keep the process alive.
 */

import { existsSync } from "node:fs";
import { assert } from "../../core/index.ts";
import { UsageError } from "../../reports/host/exit-code.ts";
import { targetWithoutSecrets } from "../../reports/host/secrets.ts";
import { plannedTargetOf } from "../../reports/load/compile-store.ts";
import { isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { isPromised } from "../../scenarios/targets/store/search/repertoire.ts";
import { readStoreName } from "../../scenarios/targets/store/store-name.ts";
import { allowedFaultOf } from "../../scenarios/targets/store/store-plan.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { tryTarget } from "../../sim/cli/simulated-trial.ts";
import { SimulatedWorld } from "../../sim/cli/simulated-world.ts";
import { defaultMode } from "../../sim/scopes/scope.ts";
import { Pool } from "../../sim/search/pool.ts";
import type { GuestKind } from "../../sim/targets/store/store-guests.ts";
import { keptScript } from "../../sim/targets/store/store-script.ts";
import { subjectOf } from "../../sim/targets/subject-of.ts";
import { whyNotInProfile } from "../../sim/world/profile.ts";
import type { PlanSource } from "./plans.ts";

/** A store file after its run without faults. */
export interface SimulatedStore extends PlanSource {
  /** The plan of that run, if it has a violation or a doubt. */
  readonly failedBaseline: Plan | undefined;
  /** The thread that runs its plans. */
  readonly pool: Pool;
  run(plan: Plan): Promise<Omit<RunResult, "plan">>;
}

/** The tests of a process share the thread, so none of them may end it. */
const { signal } = new AbortController();
const pool = new Pool({ jobs: 1, mode: defaultMode, areRunsLong: true, signal });
const stores = new Map<string, Promise<SimulatedStore>>();

interface Loading {
  readonly kind: GuestKind | undefined;
  /** It gets a run without faults that fails. */
  readonly out: string;
  /** That run gets few calls. With its usual load, it would cost more than the first cases of a property test. */
  readonly isLight: boolean;
}

/** Keeps the result for later calls. @throws an error for the user */
export function simulatedStoreOf(target: string, how: Loading): Promise<SimulatedStore> {
  const key = `${process.cwd()} ${how.kind} ${how.isLight} ${target}`;
  const store = stores.get(key) ?? load(targetWithoutSecrets(target), how);
  stores.set(key, store);
  return store;
}

async function load(target: string, { kind, out, isLight }: Loading): Promise<SimulatedStore> {
  const named = readStoreName(target);
  // A replay names its directory after the target of the plan, and a failed run must know that directory.
  const text = "problem" in named || !existsSync(named.name) ? target : plannedTargetOf(target);
  const given = await pool.loadStore(text, kind);
  const world = new SimulatedWorld({ out, mode: defaultMode, signal });
  const { guest, warned } = await tryTarget(given, {
    pool,
    world,
    isLight,
    fallBack: kind === undefined ? (_, need) => pool.loadStore(text, { need }) : undefined,
  });
  if (warned !== undefined) process.stderr.write(`faultline: ${warned.warning}\n`);
  const { planOf, searched, profile } = subjectOf(guest);
  const { facts } = keptScript(given.store).stored;
  return {
    nodes: facts.nodes,
    planOf,
    searched,
    allowed: (fault) => (whyNotInProfile(fault, profile) === undefined ? allowedFaultOf(fault, facts) : undefined),
    admitsWithLeader: (fault) => isPromised(fault, { ...facts, has: [...facts.has, "isLeader"] }),
    failedBaseline: warned?.run.verdict === "holds" ? undefined : warned?.run.plan,
    pool,
    async run(plan) {
      assert(isGuestPlan(plan), "the plan of a simulated store names it");
      const result = await pool.runOnGuests(plan, { keep: true });
      if (result === undefined) throw new UsageError(`the thread of ${target} has ended without a result`);
      return result;
    },
  };
}
