/*
 * A fast-check arbitrary for fault plans. It generates episodes, each a fault with its repair, so shrinking never leaves
 * a fault without its repair. Each episode has its own random stream: removing one does not change the others.
 */
import fc from "fast-check";
import seedrandom from "seedrandom";
import { defaultMemberConfig, type Random } from "../../core/index.ts";
import { classesOfKinds, type FaultKind } from "../../scenarios/authoring/fault-kinds.ts";
import type { PlannedFault } from "../../scenarios/faults.ts";
import { memberNames } from "../../scenarios/generate-plan.ts";
import type { GenerationContext } from "../../scenarios/scenario.ts";
import { listOf, name, objectOf, requireShape, wholeNumber } from "../../scenarios/shape.ts";

export interface FaultPlanOptions {
  /** Must equal the size of the simulated cluster. Default: 3. */
  readonly members?: number;
  /** Default: partitions, crashes and pauses. */
  readonly kinds?: readonly FaultKind[];
  /** All faults are repaired before this time. Default: 30,000. */
  readonly durationMs?: number;
  /** Largest number of faults, without their repairs. Default: 10. */
  readonly faultsMax?: number;
}

const optionsShape = objectOf(
  {},
  {
    members: wholeNumber({ min: 1, max: 15 }),
    kinds: listOf(name),
    durationMs: wholeNumber({ min: 10, max: 86_400_000 }),
    faultsMax: wholeNumber({ min: 0, max: 10_000 }),
  },
);

/** Faults and their repairs, sorted by time, for `simulate({ faults })`. Shrinks to fewer, earlier and shorter faults. */
export function faultPlan(options: FaultPlanOptions = {}): fc.Arbitrary<PlannedFault[]> {
  requireShape(optionsShape, options, "faultPlan");
  const { members = 3, kinds = ["partitions", "crashes", "pauses"], durationMs = 30_000, faultsMax = 10 } = options;
  const context: Omit<GenerationContext, "random"> = {
    world: "sim",
    members: memberNames(members),
    spares: [],
    config: defaultMemberConfig,
    link: { minDelayMs: 0, maxDelayMs: 1, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 },
    safetyMs: durationMs,
    callsUntilMs: durationMs,
  };
  const episode = fc
    .record({
      faultClass: fc.constantFrom(...classesOfKinds(kinds)),
      fromMs: fc.nat(durationMs - 2),
      lengthMs: fc.integer({ min: 1, max: Math.floor(durationMs / 3) }),
      stream: fc.noShrink(fc.nat()),
    })
    .map(({ faultClass, fromMs, lengthMs, stream }) => {
      const untilMs = Math.min(fromMs + lengthMs, durationMs - 1);
      return faultClass.generate({ fromMs, untilMs }, { ...context, random: streamOf(String(stream)) });
    });
  return fc
    .array(episode, { maxLength: faultsMax, size: "max" })
    .map((episodes) => episodes.flat().sort((a, b) => a.atMs - b.atMs));
}

function streamOf(path: string): Random {
  const generator = seedrandom.alea(path);
  return {
    nextUint32: () => generator.int32() >>> 0,
    below: (bound) => Math.floor(generator.double() * bound),
    fork: (child) => streamOf(`${path}/${child}`),
  };
}
