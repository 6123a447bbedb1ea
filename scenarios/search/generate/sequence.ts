/*
 * Puts episodes of faults one after the other. In an episode something breaks, stays broken for a while and is repaired.
 * `sequence` is the only loop; the other functions are rhythms for it.
 */
import type { Random } from "../../../core/index.ts";
import type { PlannedFault } from "../../plan/faults/faults.ts";
import { allAbilitiesOf } from "../../plan/faults/interrupt-faults.ts";
import type { WorldProfile } from "../../plan/profile.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { between, oneOf, type Range } from "../../random-values.ts";

/** The time during which something is broken. */
export interface Episode {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** One way to break a cluster for the length of an episode, and its repair. */
export interface FaultClass {
  readonly name: string;
  generate(episode: Episode, context: GenerationContext): readonly PlannedFault[];
}

/** The shortest election timeout of the cluster. */
export const electionMsOf = ({ config }: Pick<GenerationContext, "config">): number =>
  config.tickMs * config.electionTicks;

/** Leaves out each episode with a fault that the world cannot make. */
export const withinAbilities = ({ name, generate }: FaultClass, abilities: WorldProfile["abilities"]): FaultClass => ({
  name,
  generate: (episode, context) => {
    const planned = generate(episode, context);
    return planned.every(({ fault }) => allAbilitiesOf(fault).every((need) => abilities.has(need))) ? planned : [];
  },
});

interface Rhythm<Item> {
  readonly firstMs: number;
  /** No episode starts at or after this time. Absent: `fill` ends the sequence. */
  readonly endMs?: number;
  /** Absent: `fill` chooses the length, because it depends on the fault. */
  readonly lengthMs?: () => number;
  /** Returns the content of an episode and the start of the next one, or undefined to end the sequence. */
  readonly fill: (episode: Episode) => { readonly items: readonly Item[]; readonly nextMs: number } | undefined;
}

export function sequence<Item>({ firstMs, endMs = Number.POSITIVE_INFINITY, lengthMs, fill }: Rhythm<Item>): Item[] {
  const items: Item[] = [];
  for (let fromMs = firstMs; fromMs < endMs;) {
    const filled = fill({ fromMs, untilMs: fromMs + (lengthMs?.() ?? 0) });
    if (filled === undefined) break;
    items.push(...filled.items);
    fromMs = filled.nextMs;
  }
  return items;
}

export interface EpisodeOptions {
  /**
   * Mean quiet time before each episode, and mean length of an episode. Each value is generated between half and one
   * and a half times this.
   */
  readonly quietMs: number;
  readonly lengthMs: number;
  /** Start of the first quiet time. Until then the cluster elects its first leader. */
  readonly firstMs?: number;
}

/** Quiet times of a short run are shorter by this factor. */
const shortQuietFactor = 3;

/** Returns episodes that do not overlap and end within the safety phase. */
export function episodes(random: Random, context: GenerationContext, options: EpisodeOptions): Episode[] {
  const { safetyMs, config, isShort = false } = context;
  const around = (ms: number): number => between(random, { min: Math.ceil(ms / 2), max: Math.floor(ms * 1.5) });
  const quietMs = isShort ? Math.ceil(options.quietMs / shortQuietFactor) : options.quietMs;
  const electedMs = isShort ? 2 * config.tickMs * config.electionTicks : Math.min(3_000, Math.floor(safetyMs / 10));
  return sequence({
    firstMs: (options.firstMs ?? electedMs) + around(quietMs),
    lengthMs: () => around(options.lengthMs),
    // A short run cuts its last episode short: it may be the only one.
    fill: ({ fromMs, untilMs }) =>
      (isShort ? fromMs + 1 : untilMs) >= safetyMs
        ? undefined
        : { items: [{ fromMs, untilMs: Math.min(untilMs, safetyMs - 1) }], nextMs: untilMs + around(quietMs) },
  });
}

/** Returns the faults of one class for all of its episodes. Each episode has a random stream of its own. */
export function repeatFault(
  faultClass: FaultClass,
  context: GenerationContext,
  options: EpisodeOptions,
): PlannedFault[] {
  const random = context.random.fork(faultClass.name);
  return episodes(random.fork("times"), context, options).flatMap((episode, number) =>
    faultClass.generate(episode, { ...context, random: random.fork(`episode/${number}`) }),
  );
}

/** Episodes of these classes for the whole fault phase. Each quiet time starts with the last fault of an episode. */
export const inSuccession =
  (classes: readonly [FaultClass, ...FaultClass[]], times: { readonly quietMs: Range; readonly lengthMs: Range }) =>
  (context: GenerationContext): PlannedFault[] => {
    const { random } = context;
    return sequence({
      firstMs: between(random, times.quietMs),
      endMs: context.safetyMs,
      lengthMs: () => between(random, times.lengthMs),
      fill: (episode) => {
        const items = oneOf(random, classes).generate(episode, context);
        const lastMs = Math.max(episode.fromMs, ...items.map(({ atMs }) => atMs));
        return { items, nextMs: lastMs + between(random, times.quietMs) };
      },
    });
  };
