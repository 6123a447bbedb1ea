/*
 * A fast-check arbitrary for fault plans. It generates the same kinds of faults as `simulate`. Each fault takes its
 * target from a random stream of its own, so moving or removing one fault does not change the others.
 */

import fc from "fast-check";
import seedrandom from "seedrandom";
import type { Random } from "../../../core/index.ts";
import { memberNames } from "../../../scenarios/generate/generate-plan.ts";
import { at } from "../../../scenarios/plan/timeline.ts";
import { isMemberFault, mayHaveDuration, type ProgramFault } from "../../../scenarios/program/faults.ts";
import { basicFaultKinds, type ProgramFaultKind, tracks } from "../../../scenarios/program/seeds/program-faults.ts";
import { listOf, objectOf, oneOfTexts, requireShape, trueOrFalse, wholeNumber } from "../../../scenarios/shape.ts";
import { markGenerated } from "./generated.ts";

/** Only `simulate` generates faults that wait for a message. */
type TimedKind = Exclude<ProgramFaultKind, "criticalMoments"> | "staleSnapshots";

export interface FaultPlanOptions {
  /** Must equal the size of the simulated cluster. Default: 3. */
  readonly members?: number;
  /** Default: partitions, crashes, pauses, lostReplies and compactions. */
  readonly kinds?: readonly [TimedKind, ...TimedKind[]];
  /** False: only faults of members, as `runScenario` needs them. Default: true. */
  readonly clients?: boolean;
  /** All faults are repaired by this time. Default: 30,000. */
  readonly durationMs?: number;
  /** Largest number of faults. Default: 10. */
  readonly faultsMax?: number;
}

const optionsShape = objectOf(
  {},
  {
    members: wholeNumber({ min: 1, max: 15 }),
    kinds: listOf(oneOfTexts([...new Set(tracks.map(({ kind }) => kind)), "staleSnapshots"])),
    clients: trueOrFalse,
    durationMs: wholeNumber({ min: 10, max: 86_400_000 }),
    faultsMax: wholeNumber({ min: 0, max: 10_000 }),
  },
);

/** Faults sorted by time, for the option `faults` of `simulate` and `runScenario`. Shrinks to fewer, earlier and shorter faults. */
export function faultPlan(options: FaultPlanOptions = {}): fc.Arbitrary<ProgramFault[]> {
  requireShape(optionsShape, options, "faultPlan");
  const { members = 3, kinds = basicFaultKinds, clients = true, durationMs = 30_000, faultsMax = 10 } = options;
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
    return markGenerated(faults.sort((a, b) => a.atMs - b.atMs));
  };
  // One more random value would change the plans that users repeat by their seeds and paths.
  if (!sources.includes("staleSnapshots")) return choices.map((all) => planOf(all));
  return fc.tuple(choices, fc.constantFrom(...names)).map(([all, stale]) => planOf(all, stale));
}

type Source = (typeof tracks)[number] | "staleSnapshots";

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
  const sources: Source[] = tracks.filter(
    ({ kind, next }) =>
      kinds.some((wanted) => wanted === kind) && (clients || isMemberFault(next(streamOf(""), names))),
  );
  if (kinds.includes("staleSnapshots")) {
    if (names.length < 3)
      throw new TypeError("faultPlan.members: staleSnapshots needs a majority that keeps its data; give 3 or more");
    sources.push("staleSnapshots");
  }
  const lacking = kinds.find((kind) => !sources.some((it) => (typeof it === "string" ? it : it.kind) === kind));
  if (lacking !== undefined && kinds !== basicFaultKinds)
    throw new TypeError(`faultPlan.kinds: ${lacking} has no fault of members; remove it, or remove clients: false`);
  return sources;
}

/** The member of a stale snapshot stays down for less than this time. */
const restoreMsMax = 1_000;

/** For a stale snapshot, `forMs` is the age of the copy. */
function faultsOf(
  { source, atMs, forMs, stream }: Choice,
  { names, durationMs, stale, label }: Setting,
): ProgramFault[] {
  if (source === "staleSnapshots") {
    const after = (ms: number) => at(Math.min(atMs + ms, durationMs - 1));
    return [
      at(atMs).copyDisk(stale, label),
      after(forMs).restoreDisk(label),
      after(forMs + (stream % restoreMsMax)).restart(stale),
    ];
  }
  const fault = source.next(streamOf(String(stream)), names);
  return [mayHaveDuration(fault) ? { atMs, fault, forMs: Math.min(forMs, durationMs - atMs) } : { atMs, fault }];
}

function streamOf(path: string): Random {
  const generator = seedrandom.alea(path);
  return {
    nextUint32: () => generator.int32() >>> 0,
    below: (bound) => Math.floor(generator.double() * bound),
    fork: (child) => streamOf(`${path}/${child}`),
  };
}
