/*
 * A thread of `faultline run` for Go packages. It takes the phases of a run from chaos/targets/client, and the members, the
 * processes and the time from the simulator.
 */

import { SimRandom } from "../../../sim/machine/random.ts";
import { VirtualRunTime } from "../../../sim/targets/client/virtual/run-time.ts";
import { Stage } from "../../../sim/targets/client/virtual/stage.ts";
import { serve } from "../../cluster/thread.ts";
import { etcdVersion, storageVersionOf } from "../../member/version.ts";
import { CommandRun } from "../../targets/client/command-run.ts";
import { confirming } from "../../targets/client/trial-runner.ts";
import { virtualLauncher } from "../../targets/client/virtual/launcher.ts";
import { sendable, type TrialApi } from "../../targets/client/virtual/threads.ts";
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
