/*
 * A thread of `faultline run` for Go packages. It takes the phases of a run from chaos/program, and the members, the
 * processes and the time from the simulator.
 */
import { serve } from "../../chaos/cluster/thread.ts";
import { etcdVersion, storageVersionOf } from "../../chaos/member/version.ts";
import { CommandRun } from "../../chaos/program/command-run.ts";
import { confirming } from "../../chaos/program/trial-runner.ts";
import { virtualLauncher } from "../../chaos/program/virtual/launcher.ts";
import { sendable, type TrialApi } from "../../chaos/program/virtual/threads.ts";
import { VirtualRunTime } from "../../sim/program/virtual/run-time.ts";
import { Stage } from "../../sim/program/virtual/stage.ts";
import { SimRandom } from "../../sim/random.ts";
import type { Packages } from "./run-go.ts";

const release = { version: etcdVersion, storageVersion: storageVersionOf(undefined) };
/** The main thread ends this one instead. */
const { signal } = new AbortController();
let packages: Packages = new Map();

/** The comparison runs here, so that results keep the order of their requests. */
const runner = confirming(async (request) => {
  const stage = new Stage(request.plan, release);
  const { cluster, guests } = stage;
  const world = { members: cluster.members, packages, guests, time: new VirtualRunTime(stage) };
  const trial = { ...request, signal, random: new SimRandom(request.plan.seed) };
  const run = new CommandRun(trial, cluster, virtualLauncher(world, request.directory));
  await run.run();
  return run.resultWith(stage.finish(), cluster.startMs);
});

await serve({
  prepare(built) {
    packages = built;
  },
  run: async (request) => sendable(await runner(request, signal)),
} satisfies TrialApi<Packages>);
