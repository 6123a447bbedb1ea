/*
 * Follows the faults of a run, to find a majority of nodes that no fault disturbs. It errs towards none: the other nodes
 * must be down, paused or isolated, because a slow or half-connected node may legally hold a cluster back.
 */

import { isRole } from "../../plan/faults/fault-fields.ts";
import { type Fault, faultTable, isRepair, repairOf } from "../../plan/faults/faults.ts";
import type { AuditedServer } from "../audited.ts";
import type { Outcome } from "../faults/fault-effect.ts";
import type { AuditWorld } from "./row.ts";

/** Returns the largest group of running nodes that reach each other and no others, if no fault is active in it. */
export function calmNodesOf(outcomes: readonly Outcome[], world: AuditWorld): readonly string[] {
  const { machines, server, nowMs } = world;
  let groups: readonly (readonly string[])[] = [machines.names];
  let active: readonly Outcome[] = [];
  let paused: readonly string[] = [];
  for (const outcome of outcomes) {
    const { fault, result } = outcome;
    // An operation that has failed may have had its effect.
    if (result.skipped === true && fault.fault !== "operation") continue;
    paused = pausedAfter(outcome, paused);
    if (fault.fault === "isolate" || fault.fault === "partition") {
      const sides =
        fault.fault === "partition"
          ? (result.groups ?? fault.groups)
          : [machines.names.filter((it) => !result.members.includes(it))];
      groups = groups.flatMap((group) => sides.map((side) => group.filter((name) => side.includes(name))));
    } else if (fault.fault === "healNetwork" || fault.fault === "healAll") groups = [machines.names];
    // Some servers need a restart after a disk error. The repair of the disk does not restart a paused node.
    const lacksRestart = (earlier: Outcome): boolean =>
      machines.restartsAfterDiskError === true &&
      faultTable[earlier.fault.fault].harm.disk === "errors" &&
      earlier.result.members.some((name) => paused.includes(name));
    active = active.filter((earlier) => !ends(outcome, earlier) || lacksRestart(earlier));
    if (lasts(fault, server)) active = [...active, outcome];
  }
  const isOver = ({ fault, atMs }: Outcome): boolean =>
    fault.fault === "stall" && nowMs() > atMs + fault.forMs + fault.byMs;
  if (!active.every(isOver)) return [];
  const running = groups.map((group) => group.filter((name) => machines.stateOf(name) === "running"));
  return running.sort((a, b) => b.length - a.length)[0] ?? [];
}

function pausedAfter({ fault: { fault }, result: { members } }: Outcome, paused: readonly string[]): readonly string[] {
  const { harm, traits } = faultTable[fault];
  if (harm.node === "paused") return [...paused, ...members];
  const endsPause = fault === "resume" || fault === "healAll" || traits.kind === "kill";
  return endsPause ? paused.filter((name) => !members.includes(name)) : paused;
}

/** Whether the fault goes on disturbing in a way that neither the groups nor the states of the nodes show. */
function lasts(fault: Fault, { failoverMs, hasLastingOperations }: AuditedServer): boolean {
  const isSlight = (ms: number): boolean => ms <= failoverMs / 50;
  switch (fault.fault) {
    case "isolate":
    case "clockJump":
    case "dropClient":
    case "interrupt":
    // These actions of an operator end by themselves.
    case "defragment":
    case "disarmAlarms":
    case "transferLeader":
      return false;
    case "operation":
      return hasLastingOperations === true;
    case "partition":
      // A node in two groups connects them.
      return fault.groups.flat().some((name, at, all) => !isRole(name) && all.indexOf(name) < at);
    case "slowDisk":
    case "slowFile":
    case "lateFileCalls":
      return !isSlight(fault.byMs);
    case "linkLaw":
      return fault.law.lossPpm > 0 || !isSlight(fault.law.maxDelayMs);
    default:
      // Every other fault lasts, unless it only stops a process.
      return (
        !isRepair(fault) &&
        faultTable[fault.fault].harm.node !== "down" &&
        faultTable[fault.fault].harm.node !== "paused"
      );
  }
}

/** A healing leaves damage, and in some worlds the parameters of the links. */
function ends({ fault, result }: Outcome, earlier: Outcome): boolean {
  const repair = repairOf(earlier.fault)?.fault;
  if (fault.fault === "healAll")
    return earlier.fault.fault !== "linkLaw" && faultTable[earlier.fault.fault].traits.blame !== "damage";
  if (fault.fault === "linkLaw") return earlier.fault.fault === "linkLaw";
  const isSameNode = earlier.result.members.every((name) => result.members.includes(name));
  if (fault.fault === "slowDisk") return earlier.fault.fault === "slowDisk" && isSameNode;
  return fault.fault === repair && (repair === "healNetwork" || isSameNode);
}
