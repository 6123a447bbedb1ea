/*
 * Runs a program against a simulated cluster. The program's clock and the cluster's schedule advance together: time
 * moves only while the program waits for a timer or a reply.
 */

import { MisuseError } from "../../../scenarios/targets/client/misuse.ts";
import type { TrialResult } from "../../../scenarios/targets/client/trial.ts";
import { detectEscapes } from "../../node/sandbox/escapes.ts";
import { isInRun } from "../../node/sandbox/run-scope.ts";
import { ThreadPool } from "../../node/sandbox/thread-pool.ts";
import { Turns } from "../../node/sandbox/turns.ts";
import { VirtualTime } from "../../node/sandbox/virtual-time.ts";
import type { Release } from "../../scopes/cluster/clients/simulated-transport.ts";
import { processView } from "./process/incarnation.ts";
import { ownTimers } from "./process/owned-timers.ts";
import { ProgramRun, type Trial } from "./run-program.ts";
import { Stage } from "./virtual/stage.ts";

/** Starts the cluster, runs the program, heals the cluster, and checks the history. Call it in `asOnlyRun`. */
export async function runSimulated<Result>(trial: Trial<Result>, release: Release): Promise<TrialResult<Result>> {
  const stage = new Stage(trial.plan, release);
  const run = await drive(trial, stage);
  return run.resultWith(stage.finish());
}

/** Runs the program to its end in virtual time. */
async function drive<Result>(trial: Trial<Result>, stage: Stage): Promise<ProgramRun<Result>> {
  const run: ProgramRun<Result> = new ProgramRun(trial, stage.cluster, () => [ownTimers(time.timers)], stage);
  const turns = new Turns();
  const pool = new ThreadPool((problem) => run.fail(new MisuseError(problem)));
  await turns.next();
  const time = new VirtualTime(trial.plan.seed, processView, run.fail, isInRun);
  const isProgramRunning = (): boolean => turns.isInTurn() && isInRun();
  const stopDetecting = detectEscapes(run.fail, isProgramRunning, (type, resource) => pool.adopt(type, resource));
  try {
    // Node reports the error of a microtask without its context.
    run.start(() => isInRun() || turns.isInTurn());
    for (;;) {
      await turns.next();
      if (pool.isBusy) {
        await pool.untilIdle();
        continue;
      }
      run.checkInvariants();
      if (run.isOver) return run;
      advance(stage, time, run.fail);
    }
  } finally {
    stopDetecting();
    run.close();
    time.restore();
  }
}

/** Runs the cluster until an event concerns the program, or its next timer is due; then runs that event or timer. */
function advance(stage: Stage, time: VirtualTime, fail: (error: unknown) => void): void {
  const { cluster } = stage;
  const timerUs = time.nextTimerMs * 1_000;
  let deliver: (() => void) | undefined;
  while (deliver === undefined && stage.stop === undefined && stage.nextUs < timerUs) deliver = stage.step();
  const { stop } = stage;
  if (stop !== undefined) fail(stop);
  else if (deliver === undefined) {
    stage.moveTo(timerUs);
    time.runNextTimer();
  } else {
    time.moveTo(Math.floor(cluster.nowMs()) - cluster.startMs);
    deliver();
  }
}
