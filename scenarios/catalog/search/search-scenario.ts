/*
 * What the scenarios of the search on real processes share. Each puts one part of a server under stress, and generates
 * the cluster size, settings, load and faults of every run. They differ so that a frequent bug in one part does not end
 * the runs that would show a rare bug in another.
 */
import type { MemberConfig, Random } from "../../../core/index.ts";
import { standardChecks } from "../../plan/checks.ts";
import type { Scenario, Workload, World } from "../../plan/scenario.ts";
import { oneOf, withProbability } from "../../random-values.ts";

/** The generated parts of one run. */
export interface SearchRun {
  readonly voters: number;
  readonly spares?: number;
  readonly config?: Partial<MemberConfig>;
  readonly memberConfig?: NonNullable<Scenario["cluster"]["memberConfig"]>;
  readonly flags?: readonly string[];
  readonly workload: Workload;
  readonly faults: Scenario["faults"];
  /** Of a drill. Absent: 8 s. */
  readonly durationMs?: number;
}

/** One part of a server that a search on real processes stresses. */
export interface SearchTopic {
  readonly name: string;
  readonly why: string;
  readonly generate: (random: Random, world: World) => SearchRun;
}

const checks = [...standardChecks, "locks", "rights"];

/** Short timeouts let a run see many elections. A busy machine causes further ones, which no check objects to. */
const commonConfig = (random: Random): Partial<MemberConfig> => ({
  tickMs: oneOf(random, [20, 30]),
  electionTicks: 10,
  preVote: withProbability(random, 80),
  snapshotEntries: oneOf(random, [50, 1_000, 10_000]),
  ...(withProbability(random, 50) ? { segmentBytesMax: 65_536 } : undefined),
});

/** A timer commits the backend ten times a second, and so soon repairs whatever a member forgot to commit itself. */
export const rareCommits: readonly string[] = ["--backend-batch-interval=3s"];

export function variantOf(topic: SearchTopic, random: Random, world: World) {
  const { voters, spares = 0, config, memberConfig, flags, workload, faults, ...run } = topic.generate(random, world);
  const { durationMs = 8_000 } = run;
  const cluster: Scenario["cluster"] = {
    voters,
    spares,
    swarm: false,
    config: { ...commonConfig(random.fork("config")), ...config },
    ...(memberConfig === undefined ? undefined : { memberConfig }),
    ...(flags === undefined ? undefined : { flags }),
  };
  return { cluster, workload, faults, durationMs: { sim: 2_500, real: durationMs } };
}

/** The fields that every variant replaces, and the checks. */
export const unvaried = {
  cluster: { voters: 3 },
  workload: () => ({ clients: [], watches: [] }),
  faults: [],
  durationMs: { sim: 0, real: 0 },
  healAllAtOnce: true,
  checks,
} as const satisfies Partial<Scenario>;

export const searchScenario = (topic: SearchTopic): Scenario => ({
  ...unvaried,
  name: topic.name,
  why: topic.why,
  worlds: ["real"],
  worldsWhy: "the scenario heavy-load runs its load and faults there",
  variant: (random, world) => variantOf(topic, random, world),
  settleMs: 100,
  awaitsRestarts: true,
});

/** `count` results of `make`. */
export const times = <Item>(count: number, make: () => Item): Item[] => Array.from({ length: count }, make);
