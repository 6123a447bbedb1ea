/*
 * Decides which scenarios run on simulated etcd members.
 */
import { scenarios } from "../../../../scenarios/catalog/index.ts";
import type { Scenario } from "../../../../scenarios/plan/scenario.ts";
import { whyNotSimulated } from "../../world/profile.ts";
import { etcdPlanOf } from "./builds.ts";

/** Returns undefined if it runs. Some of its faults may still be skipped. */
export const whyNotOnEtcd = ({ worlds, worldsWhy }: Scenario): string | undefined =>
  worlds.includes("real") ? undefined : (worldsWhy ?? "it needs Faultline's own core");

/** The built-in scenarios whose faults can all be made, without a second release. */
export const scenariosOfEtcd = (): readonly Scenario[] =>
  scenarios.filter((scenario) => {
    if (whyNotOnEtcd(scenario) !== undefined) return false;
    const { faults } = etcdPlanOf(scenario, 1, []);
    return faults.every(({ fault }) => whyNotSimulated(fault) === undefined && fault.fault !== "changeRelease");
  });
