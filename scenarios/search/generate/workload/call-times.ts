/*
 * The times at which one client calls, in ascending order. `gapMs` is the mean time between two of its calls in the safety
 * phase of a run of full length.
 */
import type { Random } from "../../../../core/index.ts";
import type { GenerationContext } from "../../../plan/scenario.ts";
import { oneOf } from "../../../random-values.ts";

/** After the safety phase clients call less often by this factor, which is enough to measure progress. */
const quietFactor = 5;
/** A short run has as many calls as this time of a long run. */
const shortLoadMs = 4_000;
/** Mean time between two calls of a client after the safety phase of a short run. */
const probeGapMs = 1_000;

const gapAround = (random: Random, meanMs: number): number => random.below(Math.max(1, Math.round(2 * meanMs))) + 1;

export function* evenCallTimes(context: GenerationContext, gapMs: number, random: Random): Generator<number> {
  for (let atMs = 0; ;) {
    atMs += gapAround(random, atMs < context.safetyMs ? gapMs : gapMs * quietFactor);
    if (atMs >= context.callsUntilMs) return;
    yield atMs;
  }
}

/** In most seeds all clients call in the same bursts. So few calls would otherwise hardly ever be concurrent. */
export function* shortCallTimes(context: GenerationContext, gapMs: number, random: Random): Generator<number> {
  const { safetyMs, callsUntilMs, config } = context;
  const burstEveryMs = oneOf(context.random.fork("bursts"), [1, 130, 270, 430]);
  // There is no leader before the first election timeout.
  const firstMs = Math.min(config.tickMs * config.electionTicks, safetyMs);
  const meanMs = gapMs * Math.max(1, (safetyMs - firstMs) / shortLoadMs);
  for (let atMs = firstMs; atMs < safetyMs; atMs += gapAround(random, meanMs)) yield atMs - (atMs % burstEveryMs);
  for (let atMs = safetyMs + random.below(probeGapMs); atMs < callsUntilMs; atMs += gapAround(random, probeGapMs)) {
    yield atMs;
  }
}
