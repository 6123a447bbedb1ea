/*
 * The entry point "faultline/sim": runs a program that uses an etcd client under faults (sim/program/README.md). This
 * file joins the simulator with real processes and reports, which sim/ does not import. Each is loaded on demand.
 */
import type { SimulateOptions } from "./sim/program/options.ts";
import type { Program } from "./sim/program/run-program.ts";
import type { Environment, SimulatedRun } from "./sim/program/simulate.ts";

export type { ProgramFault, ProgramFaultKind } from "./scenarios/generate/program-faults.ts";
export { at } from "./scenarios/plan/timeline.ts";
export type { ClientOptions } from "./sim/program/client/channel.ts";
export { MisuseError, SimulationFailure } from "./sim/program/errors.ts";
export type { Simulation } from "./sim/program/run-program.ts";
export type { Program, SimulatedRun, SimulateOptions };

async function load(): Promise<typeof simulate> {
  const [{ simulateIn }, { withServices }, { etcdVersion, storageVersionOf }] = await Promise.all([
    import("./sim/program/simulate.ts"),
    import("./chaos/drill/program/services.ts"),
    import("./chaos/member/version.ts"),
  ]);
  const environment: Environment = {
    release: { version: etcdVersion, storageVersion: storageVersionOf(undefined) },
    withServices,
    realWorld: async (settings) => (await import("./chaos/drill/program/real-world.ts")).realWorld(settings),
    explain: async (failure, out) => (await import("./reports/files/program-failure.ts")).explain(failure, out),
  };
  return (options, program) => simulateIn(environment, options, program);
}

let loading: Promise<typeof simulate> | undefined;

/**
 * Runs the program once for each seed against a new cluster, and checks the history of its calls.
 *
 * @throws SimulationFailure when the program throws or a check does not hold in a seed
 * @throws MisuseError when the options are wrong, or when the program leaves virtual time
 */
export async function simulate<Result>(
  options: SimulateOptions,
  program: Program<Result>,
): Promise<readonly SimulatedRun<Result>[]> {
  loading ??= load();
  return (await loading)(options, program);
}
