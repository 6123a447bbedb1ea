/*
 * The part of "faultline" that scenario files import.
 */
export type { PlannedFault } from "../faults.ts";
export type { GenerationContext, Scenario } from "../scenario.ts";
export { at } from "../timeline.ts";
export type { OperationSource } from "../workload/source.ts";
export { type ScenarioOptions, scenario } from "./define-scenario.ts";
export { type FaultKind, faults } from "./fault-kinds.ts";
export { type WorkloadOptions, workload } from "./workload.ts";
