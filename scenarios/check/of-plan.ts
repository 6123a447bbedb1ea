/*
 * Creates the checks of a plan, with parameters that fit its members.
 */
import { defaultMemberConfig, type MemberConfig } from "../../core/index.ts";
import type { Plan } from "../plan/plan.ts";
import { type CheckOptions, checksByNames } from "./all.ts";
import type { Check } from "./verdict.ts";

/** @throws if the plan names an unknown check */
export function checksOfPlan(plan: Plan, names: readonly string[] = plan.checks): readonly Check[] {
  const checks = checksByNames(names, checkOptionsOf(plan));
  if (checks === undefined) throw new Error(`the plan names a check that does not exist: ${names.join(" ")}`);
  return checks;
}

/**
 * The checks that the settings of the members call for, and that the plan does not name. Each assumes that the history has
 * all automatic compactions and alarms, and that clients raise no alarm.
 */
export function checksOfSettings({ members, checks, faults }: Plan): readonly string[] {
  const isSet = (field: keyof MemberConfig): boolean => members.some(({ config }) => Boolean(config[field]));
  // Both checks follow the replies to writes, which a flipped bit makes wrong.
  if (!checks.includes("linearizable") || faults.some(({ fault }) => fault.fault === "flipValue")) return [];
  // A fast clock ends a period early.
  const measuresPeriods = members.every(({ clockDriftPpm }) => clockDriftPpm === 0);
  const compacts = isSet("autoCompactionPeriodMs") ? measuresPeriods : isSet("autoCompactionRevisions");
  const compares = isSet("corruptCheckMs") || isSet("compactHashCheckMs");
  const due = [...(compacts ? ["retention"] : []), ...(compares ? ["corruption"] : [])];
  return due.filter((name) => !checks.some((named) => named === name));
}

/** Derives the slowest election timeout, the time limit for progress and the largest clock drift. */
function checkOptionsOf(plan: Plan): CheckOptions {
  let electionTimeoutMs = 0;
  let driftPpm = 0;
  let leaseCheckpointMs = 0;
  let allCheckpoint = true;
  for (const member of plan.members) {
    const config: MemberConfig = { ...defaultMemberConfig, ...member.config };
    const { tickMs, electionTicks } = config;
    allCheckpoint &&= config.leaseCheckpoints;
    if (config.leaseCheckpoints) {
      leaseCheckpointMs = Math.max(leaseCheckpointMs, config.leaseCheckpointMs + config.leaseCheckMs + tickMs);
    }
    electionTimeoutMs = Math.max(electionTimeoutMs, tickMs * electionTicks);
    driftPpm = Math.max(driftPpm, Math.abs(member.clockDriftPpm));
  }
  return {
    electionTimeoutMs,
    progressBoundMs: plan.phases.progressBoundMs,
    // A leader without checkpoints restarts the time of all leases.
    leaseCheckpointMs: allCheckpoint ? leaseCheckpointMs : 0,
    // Leases in a run last at most one minute.
    leaseEarlySlackMs: Math.ceil((driftPpm * 60_000) / 1_000_000),
  };
}
