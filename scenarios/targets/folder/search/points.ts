/*
 * What a search learns about the points of a run, and in which order it tries them.
 */

import type { CrashStates } from "../../../disk/crash-states.ts";
import type { Range } from "../../../disk/extents.ts";
import type { TreeImage } from "../../../disk/tree-image.ts";
import type { PointFault } from "../../../plan/folder-plan.ts";
import type { Point } from "../run/port.ts";

/** All that the machine "test" has when no process runs. */
export interface MachineState {
  /** Equal for equal names, permissions, links and bytes. It leaves out inodes, and the times that no program has set. */
  readonly hash: string;
  /** The wall clock, from the beginning of a run. */
  readonly wallMs: number;
  readonly disk: TreeImage;
  /** `disk` lacks the pages that it shares with the state of this hash, which the set-up has left. */
  readonly baseHash?: string | undefined;
  readonly notes: TreeImage;
  /** The files in memory, such as those of /dev/shm. */
  readonly memory: TreeImage;
}

/** A crash whose states a run computes. */
export interface Foresight {
  readonly fault: PointFault;
  /** For a power loss: the positions of the wanted states, among all that it can leave. */
  readonly slice?: { readonly from: number; readonly to: number } | undefined;
}

/** The answer to a `Foresight`. */
export interface Foreseen extends Pick<CrashStates, "extent"> {
  /** Each power loss names its state. `state` is absent if files cannot stand for the machine. */
  readonly crashes: readonly { readonly fault: PointFault; readonly state?: MachineState | undefined }[];
  /** The number of listed states. A slice within `firstStates` gets only a short list. */
  readonly count: number;
  /** For a kill: the hash of the state without all that is unsynced. */
  readonly durableHash?: string | undefined;
}

/** All that the checks have looked at on the disk. The paths are those from before the checks. */
export type Footprint = readonly {
  readonly path: string;
  /** The names that they have looked up in this directory. */
  readonly found: readonly string[];
  readonly missing: readonly string[];
  readonly hasListing: boolean;
  readonly hasStatus: boolean;
  /** The pages that they have read, without what they had cut off before. */
  readonly ranges: readonly Range[];
}[];

/** What a search asks of a run, beyond its plan. */
export interface Inquiry {
  /** The user learns of the first end of each service at once. */
  readonly tellsEnds?: boolean;
  /** The run computes the states that these crashes of one phase would leave. It makes none of them, and ends after the last. */
  readonly foresees?: { readonly crashes: readonly Foresight[]; readonly statesMax: number };
  /** It is a baseline of services, whose thread keeps its messages for reports. */
  readonly keepsMessages?: true;
  readonly wantsLastState?: true;
  /** The run of a suite ends as unknown when its `work` exceeds this. */
  readonly workMax?: number;
  /** The state that the faults of the plan leave. The run begins there. */
  readonly shortCut?: MachineState;
}

/** The answer to an inquiry. */
export interface Survey {
  readonly points: readonly Point[];
  /** The points of reads, which have their own numbers. */
  readonly reads?: readonly Point[];
  /** What all machines have done, counted in usual system calls. */
  readonly work?: number;
  /** A service has written `antithesis_setup`. */
  readonly reportsSetup: boolean;
  /** For each start of a suite: the number of its requests that have reached a service, and as in `SuitePass`. */
  readonly suite?: readonly { readonly requests: number; readonly output: string; readonly hasFailed: boolean }[];
  /** A service has exited with an error. */
  readonly hasServiceFailed?: boolean;
  /** The part of `work` before the checks. Only a folder without services has this field and the next ones. */
  readonly workOfDrivers?: number | undefined;
  /** One for each crash of `foresees`. Undefined: the run has not reached its point. */
  readonly foreseen?: readonly (Foreseen | undefined)[];
  /** What the drivers have left. */
  readonly lastState?: MachineState | undefined;
  readonly footprint?: Footprint | undefined;
}

/** Leaves out numbers and generated names. */
export const kindOfName = (name: string): string =>
  name.replace(/\\[rn]/g, " ").replace(/(?<=tmp[._-]?)\w+|[a-z]*\d[a-z\d]*/gi, "");

/** Equal for steps that differ only in numbers and generated names. */
export const kindOfStep = ({ node, call, subject }: Point): string => `${node} ${call} ${kindOfName(subject)}`;

/** Equal for recoveries that take the same kinds of steps. */
export const courseOf = (points: readonly Point[]): string => [...new Set(points.map(kindOfStep))].join("\n");

/**
 * Takes one point of each kind, then a second one of each, and so on. The steps and notes around a point give its kind.
 * The points of one kind are spread over the run, so a search that ends early has also seen late ones.
 */
export function differentFirst(points: readonly Point[]): Point[] {
  const lastSteps = new Map<string, string>();
  const groups = new Map<string, Point[]>();
  for (const point of points) {
    const kind = `${lastSteps.get(point.node)}\n${kindOfStep(point)}\n${point.followsNote}`;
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
  const leaders = [...new Set(ordered.map(({ call }) => call))].flatMap(
    (call) => ordered.find((point) => point.call === call && !point.isInMemory) ?? [],
  );
  return [
    ...ordered.filter((point) => leaders.includes(point)),
    ...ordered.filter((point) => !leaders.includes(point)),
  ];
}

/** The first item, the middle one, those at the quarters, and so on. */
export function spread<Item>(items: readonly Item[]): Item[] {
  return items
    .map((item, position) => ({ item, stride: position & -position || items.length }))
    .sort((a, b) => b.stride - a.stride)
    .map(({ item }) => item);
}
