/*
 * Which faults a point gets.
 */

import { killedLengthsOf } from "../../../disk/killed-write.ts";
import type { PointFault, PointFaultKind } from "../../../plan/folder-plan.ts";
import { lossKinds } from "../../../plan/hazards.ts";
import { hasDiskFaults, isExcepted } from "../except.ts";
import { clientsOf, comparesFiles, hostOfSuite, type TestFolder, testMachine, victimsOf } from "../folder.ts";
import { pointFaultsWith, pointFaultTable } from "../point-fault-table.ts";
import { shortOutageMs } from "../run/outages.ts";
import type { Point } from "../run/port.ts";

/** They outlast the usual timeouts and leases: those of up to a minute, and those of five minutes. */
export const longOutagesMs = [75_000, 330_000] as const;

/** In the order of their kinds. One kind can have several forms, such as lengths. */
export const faultsAt = (place: Point, folder: TestFolder): PointFault[] =>
  folder.services.length === 0 || place.call === "read"
    ? faultsOfMachine(place, folder)
    : faultsOfServices(place, folder);

/** The commands get only the faults of their connections. */
function faultsOfServices(place: Point, folder: TestFolder): PointFault[] {
  const { node, during, point, call, receiver, isInMemory } = place;
  const losses = isInMemory ? [] : (place.losses ?? []);
  const at = { node, during, point };
  const ofConnection = kindsOfConnection(place, folder).map((by) => ({ by, ...at }));
  const clients = clientsOf(folder);
  if (clients.includes(node) || place.isOfSuite) return ofConnection.flatMap((fault) => withLengths(fault, folder));
  // A power loss also empties the memory, and closes no connection. So the last point gets one in any case, and so does a
  // reply for which another service waits.
  const isAwaited = place.connection?.isReply === true && receiver !== undefined && !clients.includes(receiver);
  // No suite outlasts the power loss of its own machine.
  const mayLose = place.losses === undefined && (node !== hostOfSuite(folder) || hasDiskFaults(folder, node));
  const needsLoss =
    losses.length === 0 && !isInMemory && (mayLose || call === "end" || isAwaited || isExcepted(folder, "kill", node));
  const kinds: PointFaultKind[] = ["shutDown"];
  if (receiver !== undefined) kinds.push("clockJump");
  const peers = folder.services.filter(({ name, isTask }) => name !== node && !isTask);
  if (receiver !== undefined && peers.some(({ name }) => !clients.includes(name))) kinds.push("peerPartition");
  const faults: PointFault[] = [
    ...faultsOfMachine(place, folder).filter(({ by }) => by !== "powerLoss"),
    ...(needsLoss ? [{ by: "powerLoss", ...at, loss: "all" } as const] : []),
    ...losses.map((state) => ({ by: "powerLoss", ...at, state }) as const),
    ...ofConnection,
    ...faultsBeforeRequest(place, folder),
    ...kinds.map((by) => ({ by, ...at })),
  ];
  const usesLinks = receiver !== undefined || peers.length > 0 || folder.places === undefined;
  const allowed = faults.filter(({ by }) => !isExcepted(folder, by, node) && (usesLinks || by !== "partition"));
  return call === "send" ? allowed.flatMap((fault) => withLengths(fault, folder)) : allowed;
}

/** All points of a server follow a request. Without this fault, a first attempt would always find it running. */
function faultsBeforeRequest({ node, during, point, idleAtMs }: Point, folder: TestFolder): PointFault[] {
  if (idleAtMs === undefined) return [];
  const by = isExcepted(folder, "kill", node) ? "partition" : "kill";
  return [{ by, node, during, point, atUs: Math.floor(1_000 * idleAtMs) + 1, forMs: shortOutageMs }];
}

/** A service without faults has no points, so its reply is lost at the point of the request. */
function kindsOfConnection({ node, receiver, connection }: Point, folder: TestFolder): PointFaultKind[] {
  if (receiver === undefined || connection === undefined) return [];
  const hasPoints = victimsOf(folder).includes(receiver);
  if (!hasPoints && clientsOf(folder).includes(node)) return [];
  const ofRequest: PointFaultKind[] = hasPoints ? ["lateRequest"] : ["lostReply", "lateRequest"];
  const kinds: PointFaultKind[] = connection.isReply ? ["lostReply"] : ofRequest;
  return kinds.filter((by) => !isExcepted(folder, by, node) && !isExcepted(folder, by, receiver));
}

function withLengths(fault: PointFault, folder: TestFolder): PointFault[] {
  const usual = isExcepted(folder, "longOutage", fault.node) ? [] : longOutagesMs;
  const stated = folder.outageMs ?? [];
  if (fault.by === "clockJump") {
    const jumpsBy = (ms: number) => [ms, -ms].map((jumpMs) => ({ ...fault, jumpMs }));
    const jumps = jumpsBy(usual[0] ?? shortOutageMs);
    // A service that sleeps for minutes does not see a clock that is wrong for seconds.
    const lasting = [...usual.slice(-1), ...stated].flatMap((forMs) => jumps.map((it) => ({ ...it, forMs })));
    return [...jumps, ...stated.flatMap(jumpsBy), ...lasting];
  }
  if (!pointFaultTable[fault.by].mayBeLong) return [fault];
  return [fault, ...[...new Set([...usual, ...stated])].map((forMs) => ({ ...fault, forMs }))];
}

/** A change in memory gets only a kill: it cannot fail, and a power loss leaves the same files as at the next other point. */
function faultsOfMachine(place: Point, folder: TestFolder): PointFault[] {
  const { node, during, point, call, isInMemory, newBlocks = 1 } = place;
  const formsOf = (fault: PointFault): PointFault[] => {
    if (fault.by === "powerLoss") return lossKinds.map((loss) => ({ ...fault, loss }));
    if (fault.by === "kill") return [fault, ...cutsOf(place).map((writtenBytes) => ({ ...fault, writtenBytes }))];
    if (fault.by === "fullDisk" && newBlocks === 0) return [];
    if (fault.by === "fullDisk" && newBlocks > 1) return [fault, { ...fault, freeBlocks: 1 }];
    // A service restarts on its cache by itself.
    if (fault.by === "failedSync" && call === "sync" && node === testMachine && during === "drivers")
      return isExcepted(folder, "recovery") || comparesFiles(folder)
        ? [fault]
        : [fault, { ...fault, keepsCache: true }];
    // Only a power loss shows that a name has not reached the disk.
    const isOfName = fault.by === "failedSync" && call === "directorySync" && !isExcepted(folder, "powerLoss", node);
    return isOfName ? [fault, { ...fault, loss: "all" }] : [fault];
  };
  const ofCall = pointFaultsWith(({ effect, calls }) => (effect === "crash" ? call !== "read" : calls?.includes(call)));
  const kinds: readonly PointFaultKind[] = isInMemory ? ["kill"] : ofCall;
  return kinds.filter((by) => !isExcepted(folder, by, node)).flatMap((by) => formsOf({ by, node, during, point }));
}

/** The most kills inside one write. Each kill of a service costs a whole run. */
const cutsMax = { ofCommands: 16, ofService: 1 };

function cutsOf({ node, isDivisible, offset = 0, lengthBytes = 0 }: Point): number[] {
  const countMax = node === testMachine ? cutsMax.ofCommands : cutsMax.ofService;
  return isDivisible ? killedLengthsOf({ start: offset, end: offset + lengthBytes }, countMax) : [];
}
