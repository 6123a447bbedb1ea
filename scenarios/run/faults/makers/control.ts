/*
 * Arms interrupts, and heals the cluster.
 */

import type { controlFaults } from "../../../plan/faults/control.ts";
import type { Work } from "../../work.ts";
import { type FaultResult, skipped } from "../fault-effect.ts";
import { killIfStuck } from "./disk.ts";
import type { Makers, Run } from "./maker.ts";
import { noneOf, resumed, startDown } from "./processes.ts";

export const controlMakers: Makers<keyof typeof controlFaults> = {
  *interrupt(fault, { machines, interrupts, elections, world }) {
    const begin = interrupts.arm(fault);
    if (fault.after === "leaderElected" && elections !== undefined) world.launch(elections.follow());
    else yield* machines.watch(fault, begin);
    return undefined;
  },
  // A damaged member may refuse to start, so the planned members may be no quorum. All members are healed then.
  healCore: ({ members }, run) =>
    heal(
      run.machines.names.filter((name) => members.includes(name) || run.damaged.size > 0),
      run,
    ),
  healAll: (_, run) => heal(run.machines.names, run),
};

/** Every disk gets space, because one full disk stops the writes of all members. */
function* heal(members: readonly string[], run: Run): Work<FaultResult> {
  const { machines } = run;
  yield* cancel(run);
  yield* machines.healLinks(members);
  if (members.length === machines.names.length) run.isCut = false;
  for (const name of machines.names) yield* machines.freeDisk(name);
  for (const [name, byMs] of run.wrongClocksMs) machines.jumpClock(name, -byMs);
  const clocks = run.wrongClocksMs.size > 0 ? "clocks set right; " : "";
  run.wrongClocksMs.clear();
  const woken: string[] = [];
  for (const name of members) {
    yield* machines.repairDisk(name);
    run.healed.add(name);
    machines.restorePace(name);
    if (machines.resume(name)) woken.push(name);
    yield* killIfStuck(name, run);
  }
  const started = yield* startDown(members, machines, { isHealing: true });
  machines.operator?.disarm({ isHealing: true });
  const detail = `links healed; ${clocks}${resumed(woken, noneOf(members, machines)).detail}; ${started.detail}`;
  return { members, detail, ...(started.members.length > 0 && { started: started.members }) };
}

export function* cancel({ machines, interrupts, log }: Run): Work {
  for (const { interrupt, detail } of interrupts.cancel()) log.record(interrupt, skipped(detail));
  yield* machines.endWaits();
}
