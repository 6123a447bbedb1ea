/*
 * Digests of the plans that the released names of faults generate. It uses only what version 0.3.0 has too.
 */
import { createHash } from "node:crypto";
import fc from "fast-check";
import { faults, scenario } from "../../scenarios/authoring/index.ts";
import { generatePlan } from "../../scenarios/generate/generate-plan.ts";
import { profiles } from "../../scenarios/plan/profile.ts";
import { faultsOf } from "../../scenarios/program/seeds/seed-plans.ts";
import { settingsOf } from "../../sim/program/options.ts";
import { faultPlan } from "../../sim/program/properties/fault-plan.ts";
import { SimRandom } from "../../sim/random.ts";

const digestOf = (value: unknown): string =>
  createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 16);
const seeds = [1, 2, 3, 4, 5, 6];

const ofScenarios = [
  ...(["partitions", "crashes", "pauses", "powerLosses", "oneWayCuts", "badLinks", "cloggedLinks"] as const),
  ...(["slowDisks", "fullDisks", "failedSyncs", "leaderTransfers"] as const),
];
const timed = [
  ...(["partitions", "crashes", "pauses", "lostReplies", "compactions", "processCrashes", "processPauses"] as const),
  ...(["clockJumps", "slowClients", "slowDisks"] as const),
];

/** Each name alone, and all together. */
function listsOf<Name>([first, ...others]: readonly Name[]): [Name, ...Name[]][] {
  return first === undefined ? [] : [[first], ...others.map((name): [Name] => [name]), [first, ...others]];
}

export function releasedDigests(): { readonly [place: string]: string } {
  const generators = listsOf(ofScenarios).flatMap((names) => [
    faults(names),
    faults(names, { quietMs: 2_000, lengthMs: 1_000 }),
  ]);
  const planOf = (generator: ReturnType<typeof faults>, seed: number) =>
    generatePlan(
      { ...scenario({ name: "a", faults: [generator] }), workload: () => ({ clients: [], watches: [] }) },
      { seed, random: new SimRandom(seed), world: profiles.sim },
    ).faults;
  const options = [
    ...([{}, { clients: false }, { kinds: ["crashes", "partitions", "staleSnapshots"], clients: false }] as const),
    ...listsOf([...timed, "staleSnapshots"] as const).map((kinds) => ({ kinds })),
  ];
  const programs = ["all" as const, ...listsOf([...timed, "criticalMoments", "stalls"] as const)];
  return {
    faults: digestOf(generators.map((generator) => seeds.map((seed) => planOf(generator, seed)))),
    faultPlan: digestOf(options.map((each) => fc.sample(faultPlan(each), { seed: 1, numRuns: 20 }))),
    simulate: digestOf(programs.map((names) => seeds.map((seed) => faultsOf(settingsOf({ faults: names }), seed)))),
  };
}
