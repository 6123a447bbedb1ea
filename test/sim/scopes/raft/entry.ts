/*
 * The part of the simulator that the tests bundle. A bundle can contain a planted bug, and runs faster than single modules.
 */
export { raftScope } from "../../../../sim/scopes/raft/scope.ts";
export { runSeed, runSteps } from "../../../../sim/scopes/steps/run-steps.ts";
