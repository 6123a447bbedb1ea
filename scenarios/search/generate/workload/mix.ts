/*
 * Clients that select each call at random from weighted sources. With `swarm`, each seed also leaves some sources out
 * and weights others more. A bug that needs many deletes, for example, is rare in an even mix.
 */

import type { PlannedCall, PlannedClient, PlannedOperation } from "../../../plan/plan.ts";
import type { GenerationContext, Workload } from "../../../plan/scenario.ts";
import { between, oneOf, withProbability } from "../../../random-values.ts";
import { evenCallTimes, shortCallTimes } from "./call-times.ts";
import { leases } from "./lease.ts";
import { compactions, rangeDeletes, ranges } from "./range.ts";
import { deletes, gets, oldGets, puts, serializableGets } from "./register.ts";
import { keyNames, type OperationSource, type SourceContext } from "./source.ts";
import { compareAndSets, wideTxns } from "./txn.ts";
import { watchers } from "./watch.ts";

export interface MixOptions {
  readonly clients: number;
  /** Of all clients together, in the safety phase. A short run has the calls of four seconds in all. */
  readonly operationsPerSecond: number;
  /** Number of keys that the clients share; with `swarm` an upper bound. */
  readonly keys: number;
  /** Watchers in addition to those that watch all keys at each member. */
  readonly watchers: number;
  readonly sources: readonly OperationSource[];
  /** False: all sources and keys, with the given weights. */
  readonly swarm: boolean;
}

/** Returns a workload of these sources. Client numbers and call ids start at 1. */
export const mix =
  (options: MixOptions): Workload =>
  (context) => {
    const random = context.random.fork("mix");
    const sources = options.swarm ? generateSources(random.fork("sources"), options.sources) : options.sources;
    const most = { min: 1, max: options.keys };
    const keys = keyNames(options.swarm ? Math.max(between(random, most), between(random, most)) : options.keys);
    const clients: PlannedClient[] = [];
    let firstCall = 1;
    for (let client = 1; client <= options.clients; client++) {
      const planned = generateClient(context, { source: { client, keys }, firstCall, ...options, sources });
      firstCall += planned.calls.length;
      clients.push(planned);
    }
    const watches = watchers(context, { firstClient: options.clients + 1, keys, more: options.watchers });
    return { clients, watches };
  };

/** The first source is always kept, so that every run has operations to check. */
function generateSources(random: GenerationContext["random"], sources: readonly OperationSource[]): OperationSource[] {
  return sources
    .filter((_, position) => position === 0 || withProbability(random, 80))
    .map((source) => ({ ...source, weight: source.weight * oneOf(random, [1, 1, 2, 4]) }));
}

function generateClient(
  context: GenerationContext,
  options: MixOptions & { readonly source: SourceContext; readonly firstCall: number },
): PlannedClient {
  const { client } = options.source;
  const random = context.random.fork(`client/${client}`);
  const { min, max } = context.pace.timeoutMs;
  return {
    client,
    home: (client - 1) % context.members.length,
    timeoutMs: between(random, { min, max: context.isShort === true ? max / 2 : max }),
    // One client in five never changes its member, so that the answers of an isolated member are checked too.
    failover: client % 5 !== 0,
    calls: generateCalls(context, options, random),
  };
}

function generateCalls(
  context: GenerationContext,
  options: MixOptions & { readonly source: SourceContext; readonly firstCall: number },
  random: GenerationContext["random"],
): PlannedCall[] {
  const generators = options.sources.map((source) => source.begin(options.source));
  const weights = options.sources.map((source) => source.weight);
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  const isShort = context.isShort === true;
  const gapMs = (options.clients * 1_000) / options.operationsPerSecond;
  const probe = puts(1).begin(options.source);
  const calls: PlannedCall[] = [];
  for (const atMs of (isShort ? shortCallTimes : evenCallTimes)(context, gapMs, random)) {
    // A short run has few calls after its faults, so each of them must be able to prove progress.
    const isProbe = isShort && atMs >= context.safetyMs;
    const generate = isProbe ? probe : generators[positionOf(weights, random.below(total))];
    if (generate === undefined) continue;
    const id = options.firstCall + calls.length;
    const operation = generate({ callId: id, random });
    calls.push({ id, atMs, operation: isShort ? withinShortHistory(operation) : operation });
  }
  return calls;
}

/** A short run has few revisions, so its reads and compactions go less far back. */
export const withinShortHistory = (operation: PlannedOperation): PlannedOperation =>
  "revisionBack" in operation ? { ...operation, revisionBack: Math.floor(operation.revisionBack / 10) } : operation;

/** Returns the position of the weight that contains this point of the sum of all weights. */
export function positionOf(weights: readonly number[], point: number): number {
  let rest = point;
  for (let position = 0; position < weights.length; position++) {
    const weight = weights[position] as number;
    if (rest < weight) return position;
    rest -= weight;
  }
  return weights.length - 1;
}

/** The sources of {@link standardWorkload}. The leases are short enough to expire within a run of a minute. */
export const standardSources: readonly OperationSource[] = [
  puts(24),
  gets(22),
  compareAndSets(16),
  wideTxns(6),
  ranges(8),
  serializableGets(6),
  oldGets(4),
  deletes(6),
  rangeDeletes(1),
  leases({ weight: 6, ttlSeconds: { min: 2, max: 8 } }),
  compactions(1),
];

/** Five clients with 100 operations a second of every common kind, and watchers at each member. */
export const standardWorkload = (options: Partial<MixOptions> = {}): Workload =>
  mix({
    clients: 5,
    operationsPerSecond: 100,
    keys: 10,
    watchers: 3,
    sources: standardSources,
    swarm: true,
    ...options,
  });
