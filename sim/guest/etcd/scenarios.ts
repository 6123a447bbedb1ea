/*
 * Decides which scenarios run on simulated etcd members.
 */
import { scenarios } from "../../../scenarios/catalog/index.ts";
import type { Scenario } from "../../../scenarios/plan/scenario.ts";
import { whyNotRun, whyNotSimulated } from "./profile.ts";
import { etcdPlanOf } from "./target.ts";

/** Returns undefined if it runs. Some of its faults may still be skipped. */
export function whyNotOnEtcd(scenario: Scenario): string | undefined {
  if (!scenario.worlds.includes("real")) return scenario.worldsWhy ?? "it needs Faultline's own core";
  return whyNotRun(etcdPlanOf(scenario, 1, []));
}

/** The built-in scenarios whose faults can all be made, without a second release. */
export const scenariosOfEtcd = (): readonly Scenario[] =>
  scenarios.filter((scenario) => {
    if (whyNotOnEtcd(scenario) !== undefined) return false;
    const { faults } = etcdPlanOf(scenario, 1, []);
    return faults.every(({ fault }) => whyNotSimulated(fault) === undefined && fault.fault !== "changeRelease");
  });
