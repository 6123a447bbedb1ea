/*
 * The part of the simulator that the tests bundle. A bundle can contain a planted bug, and runs faster than single modules.
 */
export { raftScope } from "../../../sim/raft/scope.ts";
export { runSeed, runSteps } from "../../../sim/steps/run-steps.ts";
