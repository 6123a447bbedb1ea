/*
 * Checks that a whole member enforces its quota. The store scope checks the exact size at which it must do so. This is
 * the last thing that a run does, because the full members refuse all further puts.
 */
import { accomplish, type EndedRun, runningOf } from "./ended-run.ts";
import { fail } from "./rules/failure.ts";

const putsForQuota = 4;

export function checkQuotaIsEnforced(run: EndedRun, quotaBytes: number): void {
  const { cluster, log } = run;
  const value = "q".repeat(Math.ceil(quotaBytes / putsForQuota));
  log.allowedAlarm = "noSpace";
  for (let puts = 0; log.lastState.alarms.length === 0; puts++) {
    // A member may lack the last put, or not have measured it yet.
    if (puts > 2 * putsForQuota) fail("the cluster", "quota-ignored", `it has stored twice its ${quotaBytes} bytes`);
    accomplish(
      run,
      () => ({ op: "put", key: `quota${puts}`, value }),
      ({ isDecided }) => isDecided,
    );
    cluster.wait(Math.max(...runningOf(run).map(({ config }) => config.tickMs)));
  }
}
