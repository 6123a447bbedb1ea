/*
 * Decides how a link delivers its n-th message. The result depends only on (seed, link, n), so one message more, or a
 * fault removed from the plan, does not change the delivery of any other message. Uses integer arithmetic only, which
 * gives equal results on every machine.
 */
import type { LinkParameters } from "./faults/faults.ts";

/** A reordered message is delayed by up to this many times the longest normal delay. */
const reorderFactor = 10;
const ppm = 1_000_000;
const lost: readonly number[] = [];

/**
 * Returns one delay in whole milliseconds for each copy that arrives: one or two, or none if the message is lost. If the
 * link neither loses nor repeats messages, this computes a single hash.
 *
 * @param message.from, message.to positions in the plan's members
 * @param message.count number of earlier messages on this link in this direction; below 2^32
 */
export function deliveryOf(message: {
  readonly seed: number;
  readonly from: number;
  readonly to: number;
  readonly count: number;
  readonly parameters: LinkParameters;
}): readonly number[] {
  const { seed, parameters } = message;
  const link = Math.imul(message.from + 1, 0x9e3779b1) ^ Math.imul(message.to + 1, 0x85ebca77);
  const high = (seed / 0x1_0000_0000) | 0;
  const base = mix(mix((seed | 0) ^ Math.imul(high, 0xc2b2ae3d) ^ link) ^ Math.imul(message.count, 0x27d4eb2f));
  if (parameters.lossPpm > 0 && below(mix(base ^ 0x165667b1), ppm) < parameters.lossPpm) return lost;
  const first = delayOf(base, parameters);
  if (parameters.duplicatePpm > 0 && below(mix(base ^ 0x2545f491), ppm) < parameters.duplicatePpm) {
    return [first, delayOf(mix(base ^ 0x6a09e667), parameters)];
  }
  return [first];
}

function delayOf(base: number, parameters: LinkParameters): number {
  const { minDelayMs, maxDelayMs, reorderPpm } = parameters;
  const overtaken = reorderPpm > 0 && below(mix(base ^ 0x3c6ef372), ppm) < reorderPpm;
  const mostMs = overtaken ? maxDelayMs * reorderFactor : maxDelayMs;
  return minDelayMs + below(mix(base ^ 0x510e527f), mostMs - minDelayMs + 1);
}

/** Maps 32 bits one to one onto 32 well distributed bits. Source: the finalizer of MurmurHash3, with its constants. */
function mix(bits: number): number {
  let mixed = bits;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}

/**
 * Maps 32 bits to 0..bound − 1 by multiplication. Exact in doubles, because the product stays below 2^53 for bounds
 * below 2^21.
 */
function below(bits: number, bound: number): number {
  return Math.floor(((bits >>> 0) * bound) / 0x1_0000_0000);
}
