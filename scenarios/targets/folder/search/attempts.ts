/*
 * What the search of a folder without services wants to try at a point, and how urgent that is.
 */

import { crashClasses } from "../../../plan/crash-state.ts";
import type { PointFault } from "../../../plan/folder-plan.ts";
import type { TestFolder } from "../folder.ts";
import type { Point } from "../run/port.ts";
import type { Item } from "./agenda.ts";
import { faultsAt } from "./faults-at.ts";
import { type Footprint, type Foreseen, type Foresight, kindOfName, kindOfStep } from "./points.ts";

/** One fault at one point. For a power loss, it is a slice of the states. */
export interface Attempt extends Item, Foresight {
  readonly point: Point;
  /** The number of slices before this one, and the list of states that they have had. */
  readonly depth: number;
  readonly listed?: Pick<Foreseen, "count" | "extent"> | undefined;
}

/** The first slice is the loss of all, and the second ends here, after each class. A longer list is costly to make. */
export const firstStates = 1 + crashClasses.length;
const statesPerLaterSlice = 48;
/** The writes to a file that no check reads follow the first two slices of nearly all other points. */
const scratchDelay = 50;

/** The faults of a point, with one power loss that stands for all its states. */
export function plainFaultsAt(place: Point, folder: TestFolder): PointFault[] {
  const { node, during, point } = place;
  const faults = faultsAt(place, folder);
  const others = faults.filter(({ by }) => by !== "powerLoss");
  if (others.length === faults.length) return faults;
  const position = faults.findIndex(({ by }) => by === "powerLoss");
  return others.toSpliced(position, 0, { by: "powerLoss", node, during, point });
}

/**
 * Returns the function that gives the first attempts for a fault at a point.
 *
 * @param all the points of one phase of a run, in their order
 * @param footprint what the checks have looked at in that run
 */
export function attemptsIn(all: readonly Point[], footprint: Footprint | undefined) {
  const previous = new Map(all.map((point, position) => [point, all[position - 1]]));
  const isScratch = scratchTestOf(all, footprint);
  return (point: Point, fault: PointFault): Attempt[] => {
    const before = previous.get(point);
    const step = [before && kindOfStep(before), kindOfStep(point), point.followsNote].join("\n");
    const form = `${fault.by} ${Object.keys(fault).join()}`;
    const first = { point, fault, step, form, delay: isScratch(point) ? scratchDelay : 1, runs: 1, depth: 0 };
    return fault.by === "powerLoss"
      ? [sliceOf(first, 0, { from: 0, to: 1 }), sliceOf(first, 1, { from: 1, to: firstStates })]
      : [first];
  };
}

/** Returns the attempt for the next states of its point, if there can be any. Only a run shows how many there are. */
export function nextSliceOf(attempt: Attempt, { count, extent }: Foreseen): Attempt[] {
  const { depth, slice } = attempt;
  if (slice === undefined || depth === 0 || (count <= slice.to && (depth > 1 || extent === "all"))) return [];
  const next = { from: Math.min(count, slice.to), to: slice.to + statesPerLaterSlice * Math.min(depth, 4) };
  return [sliceOf({ ...attempt, listed: { count, extent } }, depth + 1, next)];
}

function sliceOf(before: Attempt, depth: number, slice: NonNullable<Attempt["slice"]>): Attempt {
  const { point, fault, step, listed } = before;
  const delay = (before.delay / delayOf(point, before.depth)) * delayOf(point, depth);
  return { point, fault, step, listed, depth, slice, delay, form: `powerLoss ${depth}`, runs: slice.to - slice.from };
}

/** Most states of a point can also occur before the next sync, where the most is unsynced. So that point gets them first. */
function delayOf(point: Point, depth: number): number {
  if (depth === 0) return 1;
  return isSync(point) || point.call === "end" || point.followsNote ? 1.25 * depth ** 2 : 1.875 * depth ** 4;
}

const isSync = ({ call }: Point): boolean => call === "sync" || call === "directorySync" || call === "msync";

/**
 * A journal is gone when the checks of a run without faults begin. So a file also matters if a check has looked for it in
 * vain, or if the program syncs or renames it.
 */
function scratchTestOf(all: readonly Point[], footprint: Footprint | undefined): (point: Point) => boolean {
  if (footprint === undefined) return () => false;
  const read = footprint.filter(({ ranges, hasStatus }) => ranges.length > 0 || hasStatus).map(({ path }) => path);
  const renamed = all.filter(({ call }) => call === "rename").flatMap(({ paths = [] }) => paths);
  const kinds = new Set([...read, ...renamed, ...all.filter(isSync).map(({ subject }) => subject)].map(kindOfName));
  const missed = new Set(footprint.flatMap(({ path, missing }) => missing.map((name) => `${path}/${name}`)));
  return ({ call, subject, followsNote, isInMemory }) =>
    call === "write" && !followsNote && !isInMemory && !missed.has(subject) && !kinds.has(kindOfName(subject));
}
