/*
 * Runs a program that uses an etcd client once for each seed, and explains the first failure.
 */

import { messageOf } from "../../../core/text.ts";
import { hideSecretsAmong } from "../../../reports/host/secrets.ts";
import { MisuseError } from "../../../scenarios/targets/client/misuse.ts";
import { isInRun } from "../../node/sandbox/run-scope.ts";
import { assertRealTimers } from "../../node/sandbox/virtual-time.ts";
import { redirectGrpcChannels } from "./client/channel.ts";
import { compileEtcd } from "./go/packages.ts";
import { onBuilds, requireSimulatedFaults, type SimulateOptions, settingsOf } from "./options.ts";
import { hasNamedKinds, isGenerated } from "./properties/generated.ts";
import { type Environment, type SimulatedRuns, SimulationRunner } from "./run-campaign.ts";
import type { Trial } from "./run-program.ts";
import type { Program, Simulation } from "./simulation.ts";

/** Further runs lose their history, unless the option `seeds` asks for them. A long search would fill the memory. */
const historiesMax = 1_000;

export async function simulateIn<Result, Fixture>(
  environment: Environment,
  options: SimulateOptions<Fixture>,
  program: Program<Result, Fixture>,
): Promise<SimulatedRuns<Result>> {
  if (typeof program !== "function") {
    throw new MisuseError("the program is missing; write simulate({ seeds: 100 }, async ({ connect }) => { … })");
  }
  const given = settingsOf(options);
  if (isInRun()) {
    throw new MisuseError("simulate() is called inside a simulated program; call it before or after that simulation");
  }
  assertRealTimers();
  redirectGrpcChannels();
  const { users, seeds = 0, signal } = options;
  const { etcdSource } = given;
  const settings = etcdSource === undefined ? given : onBuilds(given, [await compileEtcd(etcdSource, signal)]);
  const userRequests = users === undefined ? [] : await environment.userRequests(users).catch(refuseUsers);
  hideSecretsAmong(Object.values(users ?? {}).map(({ password = "" }) => ["PASSWORD", password]));
  const histories = Math.max(historiesMax, typeof seeds === "number" ? seeds : seeds.length);
  // `faultPlan` cannot know the target, so a run skips those of its faults that the members lack.
  const named = isGenerated(options.faults) && !hasNamedKinds(options.faults) ? { ...settings, planned: [] } : settings;
  if (settings.isSimulated) requireSimulatedFaults(named);
  const real = settings.isSimulated ? undefined : await environment.realWorld(named);
  const code = { userRequests, prepare: preparationOf(options, program) };
  const property = isGenerated(options.faults) ? String(program) : undefined;
  return await new SimulationRunner({ environment, settings, code, real, histories, property }).run();
}

function refuseUsers(error: unknown): never {
  throw new MisuseError(`options.${messageOf(error)}`);
}

function preparationOf<Result, Fixture>(
  { setup }: SimulateOptions<Fixture>,
  program: Program<Result, Fixture>,
): Trial<Result>["prepare"] {
  // Without `setup`, nothing determines the type of the fixture, and the program gets none.
  if (setup === undefined) return (simulation: Simulation) => () => Reflect.apply(program, undefined, [simulation]);
  return async (simulation) => {
    const fixture = await setup(simulation);
    return () => program(simulation, fixture);
  };
}
