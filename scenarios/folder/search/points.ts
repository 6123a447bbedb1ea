/*
 * Which faults a point gets, and in which order the points are tried.
 */

import type { TreeImage } from "../../disk/tree-image.ts";
import type { PointFault, PointFaultKind } from "../../plan/folder-plan.ts";
import { lossKinds } from "../../plan/hazards.ts";
import { type TestFolder, testMachine } from "../folder.ts";
import type { Point, Step } from "../run/port.ts";

/** All that the machine "test" has when no process runs. */
export interface MachineState {
  /** Equal for equal names, permissions, links and bytes. It leaves out inodes, and the times that no program has set. */
  readonly hash: string;
  /** The wall clock, from the beginning of a run. */
  readonly wallMs: number;
  readonly disk: TreeImage;
  readonly notes: TreeImage;
  /** The files in memory, such as those of /dev/shm. */
  readonly memory: TreeImage;
}

/** What a search asks of a run, beyond its plan. */
export interface Inquiry {
  /** The run computes the states that these crashes would leave, and makes none of them. */
  readonly foresees?: readonly PointFault[];
  /** The state that the faults of the plan leave. The run begins there. */
  readonly shortCut?: MachineState;
}

/** The answer to an inquiry. */
export interface Survey {
  readonly points: readonly Point[];
  /** A service has written `antithesis_setup`. */
  readonly reportsSetup: boolean;
  /** One for each fault of `foresees`. Undefined: the run has not reached its point, or files cannot stand for that state. */
  readonly states: readonly (MachineState | undefined)[];
}

const furtherFaults: { readonly [Call in Step["call"]]: readonly PointFaultKind[] } = {
  write: ["failedWrite", "fullDisk"],
  resize: ["failedWrite", "fullDisk"],
  create: ["failedWrite", "fullDisk"],
  rename: ["failedWrite"],
  remove: ["failedWrite"],
  sync: ["failedSync"],
  directorySync: ["failedSync"],
  chmod: [],
  utime: [],
  mmap: [],
  msync: [],
  ipc: [],
  send: ["partition", "pause"],
  end: [],
};

/**
 * Each fault of a service costs a whole run, so only its syncs get every kind of power loss. A change in memory gets only
 * a kill: it cannot fail, and a power loss leaves the same files as at the next other point.
 */
export function faultsAt(place: Point, { except }: TestFolder): PointFault[] {
  const { node, during, point, call, isInMemory, newBlocks = 1 } = place;
  const losses = node === testMachine || call === "sync" || call === "end" ? lossKinds : (["all"] as const);
  const formsOf = (fault: PointFault): PointFault[] => {
    if (fault.by === "powerLoss") return losses.map((loss) => ({ ...fault, loss }));
    if (fault.by === "fullDisk" && newBlocks === 0) return [];
    if (fault.by === "fullDisk" && newBlocks > 1) return [fault, { ...fault, freeBlocks: 1 }];
    // Only a power loss shows that a name has not reached the disk.
    const isOfName = fault.by === "failedSync" && call === "directorySync" && !except.includes("powerLoss");
    return isOfName ? [fault, { ...fault, loss: "all" }] : [fault];
  };
  const kinds: readonly PointFaultKind[] = isInMemory ? ["kill"] : ["kill", "powerLoss", ...furtherFaults[call]];
  return kinds.filter((by) => !except.includes(by)).flatMap((by) => formsOf({ by, node, during, point }));
}

/** Equal for steps that differ only in numbers and generated names. */
const kindOfStep = ({ node, call, subject }: Point): string =>
  `${node} ${call} ${subject.replace(/\\[rn]/g, " ").replace(/(?<=tmp[._-]?)\w+|[a-z]*\d[a-z\d]*/gi, "")}`;

/** Equal for recoveries that take the same kinds of steps. */
export const courseOf = (points: readonly Point[]): string => [...new Set(points.map(kindOfStep))].join("\n");

/**
 * Takes one point of each kind, then a second one of each, and so on. The steps before and after a point give its kind.
 * The points of one kind are spread over the run, so a search that ends early has also seen late ones.
 */
export function differentFirst(points: readonly Point[]): Point[] {
  const lastSteps = new Map<string, string>();
  const groups = new Map<string, Point[]>();
  for (const point of points) {
    const kind = `${lastSteps.get(point.node)}\n${kindOfStep(point)}`;
    lastSteps.set(point.node, kindOfStep(point));
    const group = groups.get(kind) ?? [];
    group.push(point);
    groups.set(kind, group);
  }
  // Generated names can make each point a kind of its own, so the kinds are spread too.
  const ordered = spread([...groups.values()])
    .flatMap((group) => spread(group).map((point, turn) => ({ point, turn })))
    .sort((a, b) => a.turn - b.turn)
    .map(({ point }) => point);
  // Some faults need a certain call, such as a sync, so one point of each call leads.
  const leaders = Object.keys(furtherFaults).flatMap(
    (call) => ordered.find((point) => point.call === call && !point.isInMemory) ?? [],
  );
  return [
    ...ordered.filter((point) => leaders.includes(point)),
    ...ordered.filter((point) => !leaders.includes(point)),
  ];
}

/** The first item, the middle one, those at the quarters, and so on. */
function spread<Item>(items: readonly Item[]): Item[] {
  return items
    .map((item, position) => ({ item, stride: position & -position || items.length }))
    .sort((a, b) => b.stride - a.stride)
    .map(({ item }) => item);
}
