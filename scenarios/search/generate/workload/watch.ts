/*
 * Watchers. Some watch all keys from the first revision, so that the checks know the operation of each revision. The
 * others watch one key or a range, with filters, late starts or slow reading.
 */

import type { PlannedWatch } from "../../../plan/plan.ts";
import type { GenerationContext } from "../../../plan/scenario.ts";
import { between, oneOf, withProbability } from "../../../random-values.ts";
import { keysEnd, keysFrom } from "./source.ts";

/** Client numbers of watchers start after those of callers. */
export interface WatcherOptions {
  readonly firstClient: number;
  /** Keys of the workload. */
  readonly keys: readonly [string, ...string[]];
  /** Number of watchers in addition to those of all keys. */
  readonly more: number;
}

/** A single watcher can miss revisions that are compacted while its member is down, and then no other one saw them. */
const everyKeyWatchesMin = 3;

export function watchers(context: GenerationContext, options: WatcherOptions): PlannedWatch[] {
  const planned: PlannedWatch[] = [];
  const homes = context.members.length + context.spares.length;
  // In a cluster with fewer voters, some of them start at members that join later.
  for (let number = 0; number < Math.max(context.members.length, everyKeyWatchesMin); number++) {
    planned.push(everyKeyWatch(context, { client: options.firstClient + number, home: number % homes }));
  }
  for (let number = 0; number < options.more; number++) {
    planned.push(partialWatch(context, { client: options.firstClient + planned.length, number, keys: options.keys }));
  }
  return planned;
}

function everyKeyWatch(
  context: GenerationContext,
  { client, home }: { readonly client: number; readonly home: number },
): PlannedWatch {
  const random = context.random.fork(`watch/member/${home}`);
  return {
    client,
    home,
    atMs: 0,
    key: "\0",
    rangeEnd: "\0",
    startRevision: 1,
    prevKv: withProbability(random, 50),
    noPut: false,
    noDelete: false,
    progressNotify: withProbability(random, 50),
    progressRequestMs: withProbability(random, 50) ? between(random, { min: 500, max: 3_000 }) : 0,
    slowByMs: 0,
  };
}

function partialWatch(
  context: GenerationContext,
  options: { readonly client: number; readonly number: number; readonly keys: readonly [string, ...string[]] },
): PlannedWatch {
  const random = context.random.fork(`watch/partial/${options.number}`);
  const stretch = oneOf<Pick<PlannedWatch, "key" | "rangeEnd">>(random, [
    { key: oneOf(random, options.keys) },
    { key: keysFrom, rangeEnd: keysEnd },
    { key: oneOf(random, options.keys), rangeEnd: keysEnd },
  ]);
  const filter = oneOf(random, ["none", "none", "noPut", "noDelete"]);
  const planned: PlannedWatch = {
    client: options.client,
    home: random.below(context.members.length),
    atMs: between(random, { min: 0, max: Math.floor(context.safetyMs / 2) }),
    ...stretch,
    ...(withProbability(random, 60)
      ? { startRevision: 1 + random.below(context.isShort === true ? 20 : 200) }
      : undefined),
    prevKv: withProbability(random, 40),
    noPut: filter === "noPut",
    noDelete: filter === "noDelete",
    progressNotify: withProbability(random, 30),
    progressRequestMs: withProbability(random, 30) ? between(random, { min: 200, max: 2_000 }) : 0,
    slowByMs: withProbability(random, 40) ? between(random, { min: 50, max: 1_000 }) : 0,
  };
  // Only watches without other progress notifications do this. Otherwise a notification could be mistaken for the
  // reply.
  const hearsOtherwise = planned.progressNotify || planned.progressRequestMs > 0;
  const asksAtOnce = !hearsOtherwise && withProbability(context.random.fork(`watch/asks/${options.number}`), 50);
  return asksAtOnce ? { ...planned, asksAtOnce } : planned;
}
