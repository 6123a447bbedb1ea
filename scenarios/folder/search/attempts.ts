/*
 * What the search of a folder without services wants to try at a point, and how urgent that is.
 */

import { crashClasses } from "../../plan/crash-state.ts";
import type { PointFault } from "../../plan/folder-plan.ts";
import type { TestFolder } from "../folder.ts";
import type { Point } from "../run/port.ts";
import type { Item } from "./agenda.ts";
import { faultsAt } from "./faults-at.ts";
import { type Footprint, type Foresight, kindOfName, kindOfStep } from "./points.ts";

/** One fault at one point. For a power loss, it is a slice of the states. */
export interface Attempt extends Item, Foresight {
  readonly point: Point;
}

/** The borders of the slices. The first state loses all, and the second slice has each class of state. */
const firstBorders = [0, 1, 1 + crashClasses.length];
const statesPerLaterSlice = 64;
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
    const first = { point, fault, step, form, delay: isScratch(point) ? scratchDelay : 1, runs: 1 };
    return fault.by === "powerLoss" ? [sliceOf(first, 0), sliceOf(first, 1)] : [first];
  };
}

/** The slices that follow the first two. @param count the number of states, which only a run shows */
export function laterSlicesOf(first: Attempt, count: number): Attempt[] {
  const slices: Attempt[] = [];
  for (let depth = 2; borderOf(depth) < count; depth++) slices.push(sliceOf(first, depth, count));
  return slices;
}

const borderOf = (depth: number): number =>
  firstBorders[depth] ?? statesPerLaterSlice * (depth - firstBorders.length + 1);

/** Most states of a point can also occur before the next sync, where the most is unsynced. So that point gets them first. */
function sliceOf(first: Attempt, depth: number, count = Infinity): Attempt {
  const { point, delay } = first;
  const slice = { from: borderOf(depth), to: Math.min(count, borderOf(depth + 1)) };
  const isPeak = isSync(point) || point.call === "end" || point.followsNote;
  const factor = depth === 0 ? 1 : isPeak ? 1.25 * depth ** 2 : 1.9 * depth ** 4;
  return { ...first, slice, form: `powerLoss ${depth}`, delay: delay * factor, runs: slice.to - slice.from };
}

const isSync = ({ call }: Point): boolean => call === "sync" || call === "directorySync" || call === "msync";

/**
 * A journal is gone when the checks of a run without faults begin. So a file also matters if a check has looked for it in
 * vain, or if the program syncs or renames it.
 */
function scratchTestOf(all: readonly Point[], footprint: Footprint | undefined): (point: Point) => boolean {
  if (footprint === undefined) return () => false;
  const read = footprint.filter(({ ranges }) => ranges.length > 0).map(({ path }) => path);
  const renamed = all.filter(({ call }) => call === "rename").flatMap(({ subject }) => subject.split(" to "));
  const kinds = new Set([...read, ...renamed, ...all.filter(isSync).map(({ subject }) => subject)].map(kindOfName));
  const missed = new Set(footprint.flatMap(({ path, missing }) => missing.map((name) => `${path}/${name}`)));
  return ({ call, subject, followsNote, isInMemory }) =>
    call === "write" && !followsNote && !isInMemory && !missed.has(subject) && !kinds.has(kindOfName(subject));
}
