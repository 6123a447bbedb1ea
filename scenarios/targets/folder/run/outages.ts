/*
 * What a fault at a point does: a row of the table of faults, its repair, and their times.
 */

import { unreachable } from "../../../../core/index.ts";
import { type Fault, repairOf } from "../../../plan/faults/faults.ts";
import type { PointFault } from "../../../plan/folder-plan.ts";
import { clientsOf, machinesOf, type TestFolder } from "../folder.ts";
import type { Step } from "./port.ts";

/** A machine or a service is down for this time, unless the fault has another length. */
export const restartMs = 1_000;
/** The same for each other fault. */
export const shortOutageMs = 10_000;
/** The usual time between SIGTERM and SIGKILL, as in Kubernetes. */
const graceMs = 30_000;

/** The time until the repair. */
export const lengthMsOf = ({ by, forMs }: PointFault): number =>
  forMs ?? (by === "kill" || by === "powerLoss" || by === "shutDown" ? restartMs : shortOutageMs);

/**
 * The time for which correct services may still be late after the repair. The pauses between retries grow during a long
 * outage, and a deadline from a wrong clock is wrong by the size of the jump.
 */
export const aftermathMsOf = ({ forMs = 0, jumpMs = 0 }: PointFault): number =>
  Math.max(Math.abs(jumpMs), forMs > shortOutageMs ? forMs : 0);

/** Whether the outage, or the jump of a clock, exceeds a short outage. */
export const isLong = (fault: PointFault): boolean => aftermathMsOf(fault) > shortOutageMs;

/** The longest time by which the fault delays a run. */
export const delayMsOf = (fault: PointFault): number =>
  (fault.by === "shutDown" ? graceMs : 0) + lengthMsOf(fault) + aftermathMsOf(fault);

/** A wrong clock is set right, so that the checks meet a healthy system. */
export const endOf = (fault: Fault): Fault | undefined =>
  fault.fault === "clockJump" ? { ...fault, byMs: -fault.byMs } : repairOf(fault);

/** A folder or a container can have its own time for a shutdown. */
export function withOwnGrace(fault: Fault, { services, stopMs }: TestFolder): Fault {
  if (fault.fault !== "terminate") return fault;
  const withinMs = stopMs ?? services.find(({ name }) => name === fault.target)?.container?.stop.graceMs;
  return withinMs === undefined ? fault : { ...fault, withinMs };
}

/** Returns undefined if the fault needs a connection, and a change of the folder has given its point another step. */
export function faultOf(planned: PointFault, step: Step, folder: TestFolder): Fault | undefined {
  const { by, node: target, jumpMs = shortOutageMs } = planned;
  switch (by) {
    case "kill":
    case "powerLoss":
      return { fault: "kill", target, powerLoss: by === "powerLoss" };
    case "failedWrite":
      return { fault: "failFile", target, call: "any", file: "any", error: "EIO", persistent: false };
    case "failedSync":
      return { fault: "failSync", target, persistent: false };
    case "failedRead":
      return { fault: "failRead", target };
    case "fullDisk":
      return { fault: "fillDisk", target };
    case "partition":
      return { fault: "isolate", target };
    case "pause":
      return { fault: "pause", target };
    case "peerPartition":
      return {
        fault: "partition",
        groups: [[target, ...clientsOf(folder)], machinesOf(folder).filter((name) => name !== target)],
      };
    case "shutDown":
      return withOwnGrace({ fault: "terminate", target, withinMs: graceMs }, folder);
    case "clockJump":
      return { fault: "clockJump", target, byMs: jumpMs };
    case "lostReply":
    case "lateRequest": {
      const { receiver, connection } = step;
      if (receiver === undefined || connection === undefined) return undefined;
      const [client, server] = connection.isReply ? [receiver, target] : [target, receiver];
      const { clientPort } = connection;
      return by === "lostReply"
        ? { fault: "dropReply", from: server, to: client, clientPort }
        : { fault: "delayRequest", from: client, to: server, clientPort };
    }
    default:
      return unreachable(by);
  }
}
