/*
 * Groups the steps of services into kinds, so that a search can try each kind before it repeats one.
 */

import { testMachine } from "../folder.ts";
import type { Point } from "../run/port.ts";
import { kindOfStep } from "./points.ts";
import { type Exchange, exchangesOf } from "./request-roles.ts";

/** The first send of a request or of a reply has its exchange. */
export interface KnownPoint extends Point {
  readonly exchange?: Exchange | undefined;
}

/** The points of one run whose steps differ only in numbers and generated names. */
export interface StepKind {
  readonly name: string;
  /** Those that can get a fault, in their order. */
  readonly points: readonly KnownPoint[];
  /** Those that follow the phase with faults. */
  readonly late: readonly KnownPoint[];
  /** It goes on without any load, as a heartbeat does. */
  readonly isRoutine: boolean;
}

/** A routine occurs in at least this many different seconds. */
const routineSeconds = 4;
/** A server sends a long reply in parts of at least this size. The first words of a later part mean nothing. */
const partBytesMin = 4_096;
/** With more types than this for one topic between two machines, that byte is a counter or a random value. */
const frameTypesMax = 12;
/** A short outage that begins so long before a request still lasts when the request comes. */
const leadMsMax = 5_000;

/** In the order of their first steps. Many replies look alike, so the request belongs to the kind of a reply. */
export function stepKindsOf(all: readonly Point[]): StepKind[] {
  const requests = new Map<string, string>();
  const groups = new Map<string, KnownPoint[]>();
  const topicOf = topicsIn(all);
  /** The kind of each reply that may go on, by its connection. */
  const unfinished = new Map<string, string | undefined>();
  const timed = withIdleTimes(withRepliesToSuite(all));
  const exchanges = exchangesOf(timed);
  for (const point of timed) {
    const { node, receiver = node, connection, lengthBytes = 0 } = point;
    const topic = topicOf(point);
    const key = `${connection?.isReply ? receiver : node}:${connection?.clientPort}`;
    let name = topic === undefined ? kindOfStep(point) : `${node} sends "${topic}" to ${receiver}`;
    if (point.isWithClient) name += " for the commands";
    if (connection?.isReply) name = unfinished.get(key) ?? `${name} in reply to "${requests.get(key) ?? ""}"`;
    else if (connection !== undefined) requests.set(key, topic ?? "");
    unfinished.set(key, connection?.isReply && lengthBytes >= partBytesMin ? name : undefined);
    const group = groups.get(name) ?? [];
    group.push({ ...point, exchange: exchanges.get(point) });
    groups.set(name, group);
  }
  return [...groups].map(([name, group]) => {
    const late = group.filter((it) => it.during === "recovery" && it.call !== "end" && !isWithCommands(it));
    const seconds = new Set(group.map(({ atMs }) => Math.floor(atMs / 1_000)));
    const points = group.filter(({ during }) => during === "drivers");
    return { name, points, late, isRoutine: late.length > 1 && seconds.size >= routineSeconds };
  });
}

/** Only the request shows whether a connection belongs to a service, or to the suite in its container. */
function withRepliesToSuite(all: readonly Point[]): Point[] {
  const ofSuite = new Set(all.flatMap((it) => (it.isOfSuite ? `${it.node}:${it.connection?.clientPort}` : [])));
  return all.map((it) =>
    it.connection?.isReply && ofSuite.has(`${it.receiver}:${it.connection.clientPort}`)
      ? { ...it, isWithClient: true }
      : it,
  );
}

/** A service without faults has no points, so its request may have come at any time after the previous reply. */
function withIdleTimes(all: readonly Point[]): Point[] {
  const [stepsMs, repliesMs] = [new Map<string, number>(), new Map<string, number>()];
  const requests = new Map<string, number>();
  return all.map((point) => {
    const { node, receiver = node, connection, atMs } = point;
    stepsMs.set(node, atMs);
    if (connection === undefined) return point;
    if (!connection.isReply) {
      requests.set(`${node}:${connection.clientPort}`, Math.max(atMs - leadMsMax, stepsMs.get(receiver) ?? 0));
      return point;
    }
    const key = `${receiver}:${connection.clientPort}`;
    const idleAtMs = requests.get(key) ?? Math.max(atMs - leadMsMax, repliesMs.get(node) ?? 0);
    requests.delete(key);
    repliesMs.set(node, atMs);
    return { ...point, idleAtMs };
  });
}

/** Returns the function that adds the type of a binary frame to its topic. */
function topicsIn(all: readonly Point[]): (point: Point) => string | undefined {
  const types = new Map<string, Set<number>>();
  const keyOf = ({ node, receiver, topic }: Point): string => [node, receiver, topic].join();
  for (const it of all)
    if (it.frameType !== undefined) types.set(keyOf(it), (types.get(keyOf(it)) ?? new Set<number>()).add(it.frameType));
  return (it) =>
    it.frameType === undefined || (types.get(keyOf(it))?.size ?? 0) > frameTypesMax
      ? it.topic
      : `${it.topic} (type ${it.frameType})`;
}

/** Whether it is a message from or to a command. */
export const isWithCommands = ({ node, receiver, isWithClient }: Point): boolean =>
  isWithClient || node === testMachine || receiver === testMachine;

/** Whether it is a send on a connection that its machine has opened. */
export const isRequest = ({ connection }: Point): boolean => connection?.isReply === false;

/**
 * The steps that a fault has caused: one of each kind that the run without faults lacks, and each request that is sent
 * more often than there.
 *
 * @param faultMs the time of the fault
 */
export function reactionsOf(kinds: readonly StepKind[], usual: readonly StepKind[], faultMs: number): StepKind[] {
  const byName = new Map(usual.map((kind) => [kind.name, kind]));
  const countOf = ({ points, late }: StepKind): number => points.length + late.length;
  return kinds.flatMap((kind) => {
    const known = byName.get(kind.name);
    const point = [...kind.points, ...kind.late].find(({ atMs }) => atMs > faultMs);
    if (point === undefined) return [];
    if (known !== undefined && (known.isRoutine || !isRequest(point) || countOf(kind) <= countOf(known))) return [];
    return { ...kind, points: [], late: [], [point.during === "drivers" ? "points" : "late"]: [point] };
  });
}
