/*
 * Runs a program in real time against a cluster of processes. As in virtual time, the end of the program removes its
 * timers. Otherwise its keep-alives and loops would run into the next seed, and keep the process alive.
 */

import { AsyncLocalStorage, createHook } from "node:async_hooks";
import timersModule from "node:timers";
import { setImmediate } from "node:timers/promises";
import { assert } from "../../../core/index.ts";
import type { Fault } from "../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { Transport } from "../../../scenarios/targets/client/calls/transport.ts";
import { isMemberFault } from "../../../scenarios/targets/client/faults.ts";
import type { ProgramCluster } from "../../../scenarios/targets/client/program-cluster.ts";
import type { TrialResult } from "../../../scenarios/targets/client/trial.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { replaceWallClock } from "../../node/sandbox/wall-clock.ts";
import { processView } from "./process/incarnation.ts";
import { ownTimers } from "./process/owned-timers.ts";
import { ProgramRun, type Trial } from "./run-program.ts";

/** Starts the processes, calls `body`, heals the cluster, and checks the history. `body` tells whether it passed. */
export type RealWorld = (
  plan: Plan,
  faults: readonly Fault[],
  body: (cluster: ProgramCluster) => Promise<boolean>,
) => Promise<RunResult>;

const invariantsEveryMs = 5;

/** True in the program's code, false in the cluster's. */
type Scope = AsyncLocalStorage<boolean>;

export async function runReal<Result>(trial: Trial<Result>, world: RealWorld): Promise<TrialResult<Result>> {
  const scope: Scope = new AsyncLocalStorage();
  let run: ProgramRun<Result> | undefined;
  const faults = trial.faults.map(({ fault }) => fault).filter(isMemberFault);
  const result = await world(trial.plan, faults, (cluster) => {
    run = new ProgramRun(
      trial,
      {
        ...cluster,
        connect: (caller) => scoped(cluster.connect(caller), scope),
        makeFault: (fault, salt) => scope.run(false, cluster.makeFault, fault, salt),
      },
      ownRealTime,
    );
    return drive(run, scope);
  });
  assert(run !== undefined, "a world that returns a result has run the program");
  return run.resultWith(result);
}

function ownRealTime(): readonly (() => void)[] {
  const { now } = Date;
  return [
    ownTimers(globalThis),
    ownTimers(timersModule),
    ...replaceWallClock(() => now() + processView.clockOffsetMs()),
  ];
}

async function drive<Result>(run: ProgramRun<Result>, scope: Scope): Promise<boolean> {
  const timers = new Map<number, NodeJS.Timeout>();
  const hook = createHook({
    init(id, type, _trigger, resource: NodeJS.Timeout) {
      if (type === "Timeout" && scope.getStore() === true) timers.set(id, resource);
    },
  }).enable();
  try {
    scope.run(true, () => {
      setInterval(() => run.checkInvariants(), invariantsEveryMs);
      run.start();
    });
    await run.ended;
    // Pending promise jobs of the program may still set timers.
    await setImmediate();
    run.checkInvariants();
    return run.hasReturned;
  } finally {
    hook.disable();
    for (const timer of timers.values()) clearTimeout(timer);
    scope.disable();
    run.close();
  }
}

function scoped(transport: Transport, scope: Scope): Transport {
  return (head, listener) => {
    const call = scope.run(false, transport, head, {
      message: (bytes, taken) => scope.run(true, listener.message, bytes, () => scope.run(false, taken)),
      end: (status) => scope.run(true, listener.end, status),
    });
    return {
      send: (bytes) => scope.run(false, call.send, bytes),
      halfClose: () => scope.run(false, call.halfClose),
      cancel: (reason) => scope.run(false, call.cancel, reason),
    };
  };
}
