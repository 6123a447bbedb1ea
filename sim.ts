/*
 * The entry point "faultline/sim": runs a program that uses an etcd client under faults (docs/clients.md),
 * a scenario (docs/faults.md), or kept plans (docs/replay.md). This file joins the simulator with real
 * processes and reports, which sim/ does not import. Each is loaded on demand.
 */

import type { ReplayedRun, ReplayOptions, RunScenarioOptions, ScenarioRun } from "./chaos/library/types.ts";
import { currentTest, repeatOf, type TestName } from "./reports/explain/program/current-test.ts";
import type { Scenario } from "./scenarios/plan/scenario.ts";
import type { SimulateOptions } from "./sim/targets/client/options.ts";
import type { Environment, SimulatedRun, SimulatedRuns } from "./sim/targets/client/run-campaign.ts";
import type { Program } from "./sim/targets/client/simulation.ts";

export { at } from "./scenarios/search/authoring/moment.ts";
export type { ClientFault, MessageMoment, ProcessFault, ProgramFault } from "./scenarios/targets/client/faults.ts";
export { MisuseError } from "./scenarios/targets/client/misuse.ts";
export type { ProgramRule } from "./scenarios/targets/client/rules/concern.ts";
export { HostError } from "./scenarios/targets/client/run-errors.ts";
export type { ProgramFaultKind } from "./scenarios/targets/client/seeds/program-faults.ts";
export type { User, Users } from "./scenarios/targets/client/users.ts";
export type { Untested } from "./scenarios/verdict/untested.ts";
export type { ClientOptions } from "./sim/targets/client/client/channel.ts";
export { SimulationFailure } from "./sim/targets/client/errors.ts";
export type { MemberSettings } from "./sim/targets/client/member-settings.ts";
export type { Progress } from "./sim/targets/client/seeds.ts";
export type {
  GoOptions,
  GoProcess,
  ProcessMain,
  ProcessStart,
  ProgramProcess,
  Simulation,
  SpawnOptions,
} from "./sim/targets/client/simulation.ts";
export type {
  Program,
  ReplayedRun,
  ReplayOptions,
  RunScenarioOptions,
  ScenarioRun,
  SimulatedRun,
  SimulatedRuns,
  SimulateOptions,
};

type SimulateAs = (test: TestName) => typeof simulate;

async function load(): Promise<SimulateAs> {
  const [{ simulateIn }, { withServices }, { etcdVersion, storageVersionOf }] = await Promise.all([
    import("./sim/targets/client/simulate.ts"),
    import("./chaos/targets/client/proxy/services.ts"),
    import("./chaos/member/version.ts"),
  ]);
  const reports = () => import("./reports/files/program-failure.ts");
  const environmentOf = (test: TestName): Environment => ({
    release: { version: etcdVersion, storageVersion: storageVersionOf(undefined) },
    withServices,
    async realWorld(settings) {
      const { realWorld, discardLogs } = await import("./chaos/targets/client/real-world.ts");
      return { world: await realWorld(settings), discardLogs };
    },
    async userRequests(users) {
      const { checkUsers, requestsFor } = await import("./chaos/cluster/users.ts");
      checkUsers(users);
      return requestsFor(users);
    },
    explain: async (failure, out) => (await reports()).explain(failure, out, test),
    repeatOf: ({ run, selection }) => repeatOf(run, selection, test),
    writeReport: async (run, place) => (await reports()).writeReport(run, { ...place, test }),
    linesOfUntested: async (untested) => (await import("./reports/explain/untested-text.ts")).linesOfUntested(untested),
  });
  return (test) => (options, program) => simulateIn(environmentOf(test), options, program);
}

let loading: Promise<SimulateAs> | undefined;

/**
 * Runs the program once for each seed against a new cluster, and checks the history of its calls. Time is virtual, and
 * the same seed gives the same run.
 *
 * @example
 * await simulate({ seeds: 100, faults: "all" }, async ({ connect, spawn, sleep, heal }) => {
 *   for (const name of ["w1", "w2"]) spawn(name, () => runWorker(new Etcd3(connect())));
 *   await sleep(30_000);
 *   await heal();
 *   await expectAllJobsDone(new Etcd3(connect()));
 * });
 * @returns the runs, in the order of their seeds
 * @throws SimulationFailure when the program throws, or an invariant or a check does not hold in a seed
 * @throws MisuseError when the options are wrong, when the verdict is unknown, or when the program leaves virtual time even without faults
 * @throws HostError when the simulator cannot run a Go package, for example for lack of memory
 */
export async function simulate<Result, Fixture = unknown>(
  options: SimulateOptions<Fixture>,
  program: Program<Result, Fixture>,
): Promise<SimulatedRuns<Result>> {
  const test = currentTest(options?.signal);
  loading ??= load();
  return (await loading)(test)(options, program);
}

/**
 * Runs a scenario once for each seed, in the simulator or as a drill. It ends after the first run that fails. A failed run
 * is no error, so assert on the result.
 *
 * @example
 * expect(await runScenario("stale-snapshot-restored", { seeds: 10 })).toHold();
 * @param scenario the result of `scenario()`, or the name of a built-in scenario
 * @throws Error when an argument is wrong, or when a drill cannot begin
 */
export async function runScenario(
  scenario: Scenario | string,
  options: RunScenarioOptions = {},
): Promise<ScenarioRun[]> {
  return (await import("./chaos/library/run-scenario.ts")).runScenario(scenario, options);
}

/**
 * Runs a kept plan, as `faultline replay` does. If it shows no failure, further schedules of it follow, because an edit of
 * the program can move the moment of its bug. A failed run is no error, so assert on the result.
 *
 * @example
 * expect(await replayPlan("test/stale-read.json")).toHold();
 * @param path a plan file, or the directory of a run
 * @throws Error when an argument is wrong, or when the plan cannot run
 */
export async function replayPlan(path: string, options: ReplayOptions = {}): Promise<ReplayedRun> {
  return (await import("./chaos/library/replay.ts")).replayPlan(path, options);
}

/**
 * Gives each plan in a directory of `faultline sim --known` to {@link replayPlan}. It does not change the directory.
 *
 * @example
 * expect(await replayKnown("known")).toHold();
 * @returns for each failure, the run of its smallest plan, and then those of its original plans. A smallest plan
 * that tests too little has no run of its own if an original decides for it
 * @throws Error also when the directory has no plan
 */
export async function replayKnown(directory: string, options: ReplayOptions = {}): Promise<ReplayedRun[]> {
  return (await import("./chaos/library/replay.ts")).replayKnown(directory, options);
}
