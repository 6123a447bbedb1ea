/*
 * The part of "faultline" that scenario files import.
 */

export type { PlannedFault } from "../../plan/faults/faults.ts";
export type { GenerationContext, Scenario } from "../../plan/scenario.ts";
export type { OperationSource } from "../generate/workload/source.ts";
export { type ScenarioOptions, scenario } from "./define-scenario.ts";
export { type FaultKind, faults } from "./fault-kinds.ts";
export { at } from "./moment.ts";
export { type WorkloadOptions, workload } from "./workload.ts";
