/*
 * The entry point "faultline/check": checks of recorded histories, and property tests with fast-check and vitest.
 */
export type { HistoryVerdict } from "./reports/files/history/check-history.ts";
export { type CheckOptions, checkHistory } from "./reports/files/history/check-with-page.ts";
export { type History, type ReadOptions, readHistory } from "./reports/files/history/read-history.ts";
export { toHold } from "./reports/files/history/to-hold.ts";
export type { RecordedCall } from "./scenarios/check/formats/model-calls.ts";
export type { CheckResult, Violation } from "./scenarios/check/verdict.ts";
export type { HistoryEvent, KvOperation } from "./scenarios/history/history.ts";
export type { HistoryModel } from "./scenarios/workloads/model/recorded.ts";
export { type FaultPlanOptions, faultPlan } from "./sim/targets/client/properties/fault-plan.ts";
export { type KvHistoryOptions, kvHistory } from "./sim/targets/client/properties/kv-history.ts";
export { type KvRequestOptions, kvRequest } from "./sim/targets/client/properties/kv-request.ts";
export type { PortableArbitrary } from "./sim/targets/client/properties/portable-arbitrary.ts";
