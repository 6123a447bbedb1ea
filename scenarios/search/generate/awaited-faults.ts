/*
 * Fits the faults of a drill to the time that real processes need for them. The drill makes them one after the other,
 * and its load must last as long. See `phases.faultsMs` of a plan.
 */
import { type Fault, type FaultName, faultTable, isRepair, type PlannedFault } from "../../plan/faults/faults.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { electionMsOf } from "./sequence.ts";

/** The fault phase lasts at most this many times its planned length. */
const lengthFactorMax = 3;
/** The faults that usually delay the next one. */
const usualMs: { readonly [Name in FaultName]?: number } = {
  terminate: 1_200,
  shutDown: 1_500,
  transferLeader: 1_000,
};
/** The load lasts this much longer for each fault or repair, because any of them can be slow on a busy machine. */
const reserveMs = 600;

const otherFaultsOfPeers: readonly FaultName[] = ["healNetwork", "silenceConnections", "transferLeader"];

const needsPeer = ({ fault }: Fault): boolean =>
  faultTable[fault].repair === "healNetwork" || otherFaultsOfPeers.includes(fault);

/**
 * Leaves out the faults that have no effect on a sole member, and the last ones if their turn would come too late.
 *
 * @param planned sorted by time, and before `plannedMs`
 */
export function awaitedFaults(
  planned: readonly PlannedFault[],
  run: Pick<GenerationContext, "config"> & { plannedMs: number; members: number },
) {
  // The members must serve again, which can take two elections.
  const restartMs = Math.max(600, 2 * electionMsOf(run));
  const limitMs = lengthFactorMax * run.plannedMs;
  const faults: PlannedFault[] = [];
  let [faultsMs, lateMs] = [run.plannedMs, 0];
  for (const each of planned.filter(({ fault }) => run.members > 1 || !needsPeer(fault))) {
    if (each.atMs + lateMs >= limitMs && !isRepair(each.fault)) {
      faultsMs = each.atMs;
      break;
    }
    faults.push(each);
    lateMs += each.fault.fault === "restart" ? restartMs : (usualMs[each.fault.fault] ?? 0);
  }
  return { faults, faultsMs, safetyMs: Math.min(limitMs, faultsMs + lateMs + reserveMs * faults.length) };
}
