/*
 * A fast-check arbitrary for fault plans. It generates the same kinds of faults as `simulate`. Each fault takes its
 * target from a random stream of its own, so moving or removing one fault does not change the others.
 */

import * as fc from "fast-check";
import { type FaultMenu, faultNameShape } from "../../../../scenarios/plan/faults/fault-names.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { staleSnapshotsProblem } from "../../../../scenarios/search/generate/fault-classes.ts";
import { memberNames } from "../../../../scenarios/search/generate/generate-plan.ts";
import { listOf, objectOf, requireShape, type Shape, trueOrFalse, wholeNumber } from "../../../../scenarios/shape.ts";
import { isMemberFault, mayHaveDuration, type ProgramFault } from "../../../../scenarios/targets/client/faults.ts";
import { faultsOfClass } from "../../../../scenarios/targets/client/seeds/class-faults.ts";
import {
  basicFaultKinds,
  memberClockTracks,
  type ProgramFaultKind,
  programMenu,
  selectorsOf,
  type Track,
  tracks,
  tracksOfClasses,
} from "../../../../scenarios/targets/client/seeds/program-faults.ts";
import { kindsOfMessages } from "../../../../scenarios/targets/store/core.ts";
import { isShrunk, markGenerated } from "./generated.ts";
import { type PortableArbitrary, portable } from "./portable-arbitrary.ts";
import { stormPlan } from "./storm-plan.ts";
import { streamOf } from "./streams.ts";

/** Only `simulate` generates faults that wait for a message. */
type TimedKind = Exclude<ProgramFaultKind, "criticalMoments"> | (typeof kindsOfMessages)[number];

/** Only `runScenario` with a core can make these. */
const messageTracks = kindsOfMessages.flatMap(tracksOfClasses);
const isOfMessages = (name: unknown) => kindsOfMessages.some((kind) => kind === name);

/** The faults that `kinds` can name. */
export const planMenu: FaultMenu = {
  ...programMenu,
  kinds: programMenu.kinds.filter((kind) => tracks.some((track) => track.kind === kind)),
};

const kindShape: Shape = (value, place) =>
  value === "criticalMoments"
    ? {
        place,
        problem: '"criticalMoments" has no times to shrink',
        remedy: "give it to simulate, or write cutOff and disconnect",
      }
    : isOfMessages(value)
      ? undefined
      : faultNameShape(planMenu)(value, place);

export interface FaultPlanOptions {
  /** Must equal the size of the simulated cluster. Default: 3. */
  readonly members?: number;
  /** Default: kill, powerLoss, pause, partition, cutOneWay, cutOff, disconnect, lostReply and compact. */
  readonly kinds?: readonly [TimedKind, ...TimedKind[]];
  /** False: only faults of members, as `runScenario` needs them. Default: true. */
  readonly clients?: boolean;
  /** All faults are repaired by this time. Default: 30,000. */
  readonly durationMs?: number;
  /** Largest number of faults. Default: 10. In a storm, it limits the moves, which otherwise can fill `durationMs`. */
  readonly faultsMax?: number;
  /**
   * Generates a storm: faults of members that follow each other faster than the cluster recovers. `failoverMs` is about the
   * time of an election. The default of `kinds` is then kill, powerLoss, pause, partition, cutOneWay and slowLinks.
   */
  readonly storm?: { readonly failoverMs: number };
}

const optionsShape = objectOf(
  {},
  {
    members: wholeNumber({ min: 1, max: 15 }),
    kinds: listOf(kindShape),
    clients: trueOrFalse,
    durationMs: wholeNumber({ min: 10, max: 86_400_000 }),
    faultsMax: wholeNumber({ min: 0, max: 10_000 }),
    storm: objectOf({ failoverMs: wholeNumber({ min: 100, max: 60_000 }) }, {}),
  },
);

/**
 * Faults sorted by time, for the option `faults` of `simulate` and `runScenario`. Shrinks to fewer, earlier and shorter
 * faults, unless `runScenario` has already shrunk their failure.
 */
export function faultPlan(options: FaultPlanOptions = {}): PortableArbitrary<ProgramFault[]> {
  requireShape(optionsShape, options, "faultPlan");
  return portable(new UnlessShrunk(plansOf(options)));
}

/** `runScenario` also removes calls, which fast-check cannot. Each smaller plan would only repeat that work. */
class UnlessShrunk extends fc.Arbitrary<ProgramFault[]> {
  readonly #plans: fc.Arbitrary<ProgramFault[]>;

  constructor(plans: fc.Arbitrary<ProgramFault[]>) {
    super();
    this.#plans = plans;
  }

  override generate(random: fc.Random, biasFactor: number | undefined) {
    return this.#plans.generate(random, biasFactor);
  }

  override canShrinkWithoutContext(value: unknown): value is ProgramFault[] {
    return this.#plans.canShrinkWithoutContext(value);
  }

  override shrink(plan: ProgramFault[], context: unknown) {
    return isShrunk(plan) ? Iterator.from([]) : this.#plans.shrink(plan, context);
  }
}

function plansOf(options: FaultPlanOptions): fc.Arbitrary<ProgramFault[]> {
  const { members = 3, kinds = basicFaultKinds, clients = true, durationMs = 30_000, faultsMax = 10 } = options;
  if (options.storm !== undefined) return stormPlan({ ...options, ...options.storm, members, durationMs });
  const names = memberNames(members);
  const sources = sourcesOf(kinds, { names, clients });
  const choice = fc.record({
    source: fc.constantFrom(...sources),
    atMs: fc.nat(durationMs - 1),
    forMs: fc.integer({ min: 1, max: durationMs >> 1 }),
    stream: fc.noShrink(fc.nat()),
  });
  const choices = fc.array(choice, { maxLength: faultsMax, size: "max" });
  const planOf = (all: readonly Choice[], stale = "n1"): ProgramFault[] => {
    const faults = all.flatMap((one, position) =>
      faultsOf(one, { names, durationMs, stale, label: `copy-${position + 1}` }),
    );
    return markGenerated(
      faults.sort((a, b) => a.atMs - b.atMs),
      members,
      options.kinds !== undefined,
    );
  };
  if (!sources.includes("lostDisk")) return choices.map((all) => planOf(all));
  return fc.tuple(choices, fc.constantFrom(...names)).map(([all, stale]) => planOf(all, stale));
}

type Source = Track | "lostDisk";

/** The random values of one fault. */
interface Choice {
  readonly source: Source;
  readonly atMs: number;
  readonly forMs: number;
  readonly stream: number;
}

interface Setting {
  readonly names: readonly string[];
  readonly durationMs: number;
  /** All old disks of a plan go to this member, because no cluster survives old disks on a majority. */
  readonly stale: string;
  readonly label: string;
}

function sourcesOf(
  kinds: readonly TimedKind[],
  { names, clients }: { readonly names: readonly string[]; readonly clients: boolean },
): Source[] {
  const isPossible = (track: Track): boolean =>
    clients || "faultClass" in track || isMemberFault(track.next(streamOf(""), names));
  const wanted = selectorsOf(kinds);
  // fast-check chooses the member of the old disks, so that shrinking can simplify it.
  if (clients && kinds.some(isOfMessages))
    throw new TypeError("faultPlan.kinds: only runScenario with a core has faults of messages; add clients: false");
  const sources: Source[] = [...tracks, ...(clients ? [] : [...memberClockTracks, ...messageTracks])].filter(
    (it) => it.kind !== "lostDisk" && wanted.includes(it.kind) && isPossible(it),
  );
  if (wanted.includes("lostDisk")) {
    if (names.length < 3) throw new TypeError(`faultPlan.members: ${staleSnapshotsProblem}`);
    sources.push("lostDisk");
  }
  const made = sources.map((it) => (typeof it === "string" ? it : it.kind));
  const lacking = kinds.find((kind) => !selectorsOf([kind]).some((it) => made.includes(it)));
  if (lacking !== undefined && kinds !== basicFaultKinds) {
    const remedy = lacking === "clockJumps" ? "write clockAhead and clockBack" : "remove it";
    throw new TypeError(`faultPlan.kinds: ${lacking} has no fault of members; ${remedy}, or remove clients: false`);
  }
  return sources;
}

/** The member of a stale snapshot stays down for less than this time. */
const restoreMsMax = 1_000;

/** For a stale snapshot, `forMs` is the age of the copy. */
function faultsOf(
  { source, atMs, forMs, stream }: Choice,
  { names, durationMs, stale, label }: Setting,
): ProgramFault[] {
  if (source === "lostDisk") {
    const after = (ms: number) => at(Math.min(atMs + ms, durationMs - 1));
    return [
      at(atMs).copyDisk(stale, label),
      after(forMs).restoreDisk(label),
      after(forMs + (stream % restoreMsMax)).restart(stale),
    ];
  }
  if ("faultClass" in source) {
    // A repair at the end of the plan would come too late for `runScenario`.
    const fromMs = Math.min(atMs, durationMs - 2);
    const episode = { fromMs, untilMs: Math.min(fromMs + forMs, durationMs - 1) };
    return faultsOfClass(source.faultClass, episode, { random: streamOf(String(stream)), members: names });
  }
  const fault = source.next(streamOf(String(stream)), names);
  return [mayHaveDuration(fault) ? { atMs, fault, forMs: Math.min(forMs, durationMs - atMs) } : { atMs, fault }];
}
