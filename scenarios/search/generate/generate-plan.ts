/*
 * Generates a plan from a scenario and a seed. Every random decision of a run is made here, before the run starts. Each
 * decision uses a random stream with a name of its own, so a new one does not change the others.
 */

import { defaultMemberConfig, type MemberConfig, type Random } from "../../../core/index.ts";
import { mayDoubtDisk } from "../../plan/doubted-disk.ts";
import type { LinkParameters } from "../../plan/faults/faults.ts";
import { coreTarget, type Plan, type PlannedMember, planFormat, planVersion } from "../../plan/plan.ts";
import { type Pace, profiles, type WorldProfile } from "../../plan/profile.ts";
import type { GenerationContext, Scenario, Variant, World } from "../../plan/scenario.ts";
import { between, oneOf, someOf, withProbability } from "../../random-values.ts";
import { awaitedFaults } from "./awaited-faults.ts";
import { generateTuning } from "./tuning.ts";

/**
 * Generates a complete plan. The same scenario, seed and world always give the same plan.
 *
 * @param options.random the root stream of the seed; it is only forked, no value is taken from it directly
 */
export function generatePlan(
  definition: Scenario,
  options: { readonly seed: number; readonly random: Random; readonly world: World | WorldProfile },
): Plan {
  const { seed } = options;
  const profile = typeof options.world === "string" ? profiles[options.world] : options.world;
  const { world, pace } = profile;
  const root = rootStreamOf(definition, options.random);
  const short = pace.hasManyRuns ? definition.shortRun?.(root.fork("short")) : undefined;
  const variant: Variant =
    short ?? definition.variant?.(variantStreamOf(definition, options.random), profile, options.seed) ?? {};
  const scenario = { ...definition, ...variant };
  const voters = countOf(scenario.cluster.voters, root.fork("voters"), pace);
  const names = memberNames(voters + countOf(scenario.cluster.spares ?? 0, root.fork("spares"), pace));
  const members = names.slice(0, voters);
  const spares = names.slice(voters);
  const config = generateConfig(scenario, root.fork("config"), profile);
  const link = scenario.link ?? linkOf(root.fork("link"), pace);
  const plannedMs = short?.safetyMs ?? lengthOf(scenario.durationMs[world], root.fork("duration"));
  const isShort = short !== undefined;
  const contextOf = (random: Random, safetyMs: number): GenerationContext => ({
    world,
    pace,
    members,
    spares,
    config,
    link,
    safetyMs,
    callsUntilMs: safetyMs + progressBoundMs,
    isShort,
    random,
  });
  const isPaced = scenario.awaitsRestarts === true && pace.awaitsRestarts;
  const planned = faultsOf(scenario, contextOf(root.fork("faults"), plannedMs));
  const awaited =
    isPaced && variant.awaitsFaults === true
      ? awaitedFaults(planned, { plannedMs, members: names.length, config })
      : undefined;
  const { faults, safetyMs } = awaited ?? { faults: planned, safetyMs: plannedMs };
  const workload = scenario.workload({ ...contextOf(root.fork("workload"), safetyMs), faults });
  const core = generateCore(scenario, root.fork("core"), { members, faults, config });
  const overrides = overridesOf(config);
  return {
    format: planFormat,
    version: planVersion,
    scenario: scenario.name,
    seed,
    target: coreTarget,
    members: names.map((name) => {
      const member = generateMember(scenario, root.fork(`member/${name}`), { name, config, overrides, profile });
      return spares.includes(name) ? { ...member, joins: true } : member;
    }),
    link,
    syncMs: pace.plansDelays ? generateSync(root.fork("sync")) : { min: 0, max: 0 },
    faults,
    clients: workload.clients,
    watches: workload.watches,
    ...(workload.contenders === undefined ? undefined : { contenders: workload.contenders }),
    ...(variant.exercises === undefined ? undefined : { exercises: variant.exercises }),
    ...(variant.settings === undefined ? undefined : { settings: variant.settings }),
    ...(variant.features === undefined ? undefined : { features: variant.features }),
    phases: {
      safetyMs,
      ...(core === undefined ? undefined : { core }),
      progressBoundMs,
      settleMs: scenario.settleMs ?? pace.settleMs,
      ...(isPaced ? { awaitsRestarts: true } : undefined),
      ...(awaited && { faultsMs: awaited.faultsMs }),
    },
    checks: scenario.checks,
    ...scenario.asked,
    ...(variant.audits && { audits: variant.audits }),
    ...(scenario.meant === undefined ? undefined : { meant: scenario.meant }),
    ...(scenario.meets === undefined || pace.hasManyRuns ? undefined : { meets: scenario.meets }),
  };
}

/** The context in which further faults of a plan are generated. */
export function contextOfPlan(
  { members, link, phases }: Plan,
  profile: WorldProfile,
  random: Random,
): GenerationContext {
  return {
    random,
    world: profile.world,
    pace: profile.pace,
    members: members.filter(({ joins }) => joins !== true).map(({ name }) => name),
    spares: members.filter(({ joins }) => joins === true).map(({ name }) => name),
    config: { ...defaultMemberConfig, ...members[0]?.config },
    link,
    safetyMs: phases.safetyMs,
    callsUntilMs: phases.safetyMs + phases.progressBoundMs,
  };
}

const rootStreamOf = ({ name }: Scenario, ofSeed: Random): Random => ofSeed.fork(`plan/${name}`);

/** The stream that a scenario's `variant` gets for a seed. */
export const variantStreamOf = (scenario: Scenario, ofSeed: Random): Random =>
  rootStreamOf(scenario, ofSeed).fork("variant");

function countOf(counts: number | readonly [number, ...number[]], random: Random, pace: Pace): number {
  if (typeof counts === "number") return counts;
  return pace.hasManyRuns ? oneOf(random, counts) : counts[0];
}

const lengthOf = (lengthsMs: number | readonly [number, ...number[]], random: Random): number =>
  typeof lengthsMs === "number" ? lengthsMs : oneOf(random, lengthsMs);

/** n1, n2, … in plan order. */
export function memberNames(count: number): string[] {
  return Array.from({ length: count }, (_, position) => `n${position + 1}`);
}

/** Enough for several failed elections with the slowest timers, and for clients to reconnect. */
const progressBoundMs = 20_000;

function generateConfig(scenario: Scenario, random: Random, profile: WorldProfile): MemberConfig {
  const generated = scenario.cluster.swarm === false ? {} : generateTuning(random, profile);
  const { config: own } = scenario.cluster;
  const chosen = typeof own === "function" ? own(random.fork("own"), profile.world, profile) : own;
  const config = { ...defaultMemberConfig, ...generated, ...chosen };
  // etcd's rule: 5 s plus two election timeouts.
  config.requestTimeoutMs = chosen?.requestTimeoutMs ?? 5_000 + 2 * config.tickMs * config.electionTicks;
  return config;
}

function generateMember(
  scenario: Scenario,
  random: Random,
  member: {
    readonly name: string;
    readonly config: MemberConfig;
    readonly overrides: PlannedMember["config"];
    readonly profile: WorldProfile;
  },
): PlannedMember {
  const { name, config, overrides, profile } = member;
  const own = scenario.cluster.memberConfig?.(random.fork("config"), profile.world, name, profile);
  const { flags: given } = scenario.cluster;
  const flags = typeof given === "function" ? given(random.fork("flags"), name) : given;
  return {
    name,
    ...(flags === undefined ? undefined : { flags }),
    config: own === undefined ? { ...overrides } : overridesOf({ ...config, ...own }),
    clockOffsetMs: between(random, { min: 0, max: scenario.cluster.clockOffsetMsMax ?? 0 }),
    clockDriftPpm: 0,
  };
}

/** Returns the fields that differ from their default. */
function overridesOf(config: MemberConfig): PlannedMember["config"] {
  return Object.fromEntries(Object.entries(config).filter(([field, value]) => defaults.get(field) !== value));
}
const defaults: ReadonlyMap<string, unknown> = new Map(Object.entries(defaultMemberConfig));

/** The links delay messages, and in some seeds also lose, repeat and reorder them. */
export function linkOf(random: Random, { plansDelays }: Pace): LinkParameters {
  if (!plansDelays) return plainLink;
  const minDelayMs = oneOf(random, [0, 1, 1, 2]);
  return {
    minDelayMs,
    maxDelayMs: minDelayMs + oneOf(random, [1, 4, 10, 20]),
    lossPpm: withProbability(random, 50) ? oneOf(random, [1_000, 10_000, 50_000]) : 0,
    duplicatePpm: withProbability(random, 30) ? oneOf(random, [1_000, 20_000]) : 0,
    reorderPpm: withProbability(random, 30) ? oneOf(random, [1_000, 20_000]) : 0,
  };
}

/** A link without delays and losses. */
export const plainLink: LinkParameters = { minDelayMs: 0, maxDelayMs: 0, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 };

function generateSync(random: Random): Plan["syncMs"] {
  return { min: oneOf(random, [0, 1]), max: oneOf(random, [1, 3, 10, 20]) };
}

/** In half of the seeds only a quorum is healed first: the cluster must make progress without the other members. */
function generateCore(
  { healAllAtOnce: allAtOnce }: Scenario,
  random: Random,
  run: { readonly members: readonly string[]; readonly faults: Plan["faults"]; readonly config: MemberConfig },
): readonly string[] | undefined {
  const { members, faults, config } = run;
  if (mayDoubtDisk([config], faults)) return undefined;
  if (typeof allAtOnce === "function" ? allAtOnce(faults) : allAtOnce === true) return undefined;
  if (members.length < 3 || withProbability(random, 50)) return undefined;
  return someOf(random, members, Math.floor(members.length / 2) + 1);
}

/** Sorted by time; faults at the same time keep the order of the scenario. */
function faultsOf(scenario: Scenario, context: GenerationContext): Plan["faults"] {
  const { faults } = scenario;
  const planned = typeof faults === "function" ? faults(context) : faults;
  return planned.toSorted((a, b) => a.atMs - b.atMs).filter(({ atMs }) => atMs < context.safetyMs);
}
