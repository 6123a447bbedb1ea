/*
 * Watchers that take the rarer paths of a server: they start at the edges of the history, read slowly, stop reading, or
 * request progress while they catch up.
 */
import type { Random } from "../../../../core/index.ts";
import type { PlannedWatch } from "../../../plan/plan.ts";
import type { GenerationContext } from "../../../plan/scenario.ts";
import { anyMagnitude, between, oneOf, withProbability } from "../../../random-values.ts";

/** Generates the fields in which a watcher differs from {@link watchOfAll}. */
export type WatchKind = (random: Random, context: GenerationContext) => Partial<PlannedWatch>;

/** Watches all keys from the first revision, and reads at once. */
export const watchOfAll: Omit<PlannedWatch, "client" | "home"> = {
  atMs: 0,
  key: "\0",
  rangeEnd: "\0",
  startRevision: 1,
  prevKv: false,
  noPut: false,
  noDelete: false,
  progressNotify: false,
  progressRequestMs: 0,
  slowByMs: 0,
};

/**
 * Starts again and again, each time for long enough to catch up. It requests no previous values, because etcd omits them
 * from the events that it sends between a request to cancel and its confirmation.
 */
const repeated = (random: Random): Partial<PlannedWatch> => ({
  atMs: random.below(500),
  cancelAfterMs: between(random, { min: 150, max: 600 }),
});

/** The reply that confirms it names the revision after which its events begin. */
export const fromNow: WatchKind = (random) => ({ ...repeated(random), startsNow: true });

export const fromThePast: WatchKind = (random) => ({
  ...repeated(random),
  startsNear: { revision: "newest", offset: oneOf(random, [0, -1, -10, -100]) },
});

/** Mostly starts exactly at the compaction revision, the oldest that a server must still deliver. */
export const fromTheCompaction: WatchKind = (random) => ({
  ...repeated(random),
  startsNear: { revision: "compacted", offset: oneOf(random, [0, 0, 0, 0, -1, 1]) },
});

export const fromTheNearFuture: WatchKind = (random) => ({
  ...repeated(random),
  startsNear: { revision: "newest", offset: oneOf(random, [1, 2, 10, 100]) },
});

/** Stays open, and must receive nothing. */
export const fromTheFarFuture: WatchKind = () => ({ startRevision: 10_000_000 });

/** Watches one of the first three keys, or two of them, so that watchers get different parts of one revision. */
export const ofFewKeys =
  (first: 0 | 1 | 2): WatchKind =>
  (random) => ({
    key: `k0${first}`,
    rangeEnd: `k0${first + oneOf(random, [1, 1, 2])}`,
    noDelete: withProbability(random, 20),
  });

export const slowReader: WatchKind = (random) => ({
  slowByMs: oneOf(random, [20, 60, 120, 200, 300]),
  prevKv: withProbability(random, 30),
});

export const stalledReader: WatchKind = (random, { safetyMs }) => ({
  stallMs: between(random, { min: safetyMs >> 3, max: safetyMs >> 1 }),
  slowByMs: oneOf(random, [0, 120, 200]),
});

/** The same watcher, which also requests progress. */
export const askingForProgress =
  (kind: WatchKind): WatchKind =>
  (random, context) => ({ ...kind(random, context), progressRequestMs: oneOf(random, [30, 100, 300]) });

/** The same watcher on a stream with many other watches, which fill the server's queues for that stream. */
export const crowded =
  (kind: WatchKind): WatchKind =>
  (random, context) => ({ ...kind(random, context), neighbours: anyMagnitude(random, { min: 2, max: 300 }) });

/** Stops reading, and then leaves without cancelling its watch. */
export const vanishing: WatchKind = (random) => ({
  ...repeated(random),
  startsNear: { revision: "newest", offset: oneOf(random, [1, -10, -100]) },
  stallMs: oneOf(random, [0, 1_000]),
  dropsStream: true,
});

/** Gets only puts or only deletes, with previous values and periodic progress notifications. */
export const filtered: WatchKind = (random) => ({
  ...oneOf(random, [{ noPut: true }, { noDelete: true }]),
  prevKv: withProbability(random, 50),
  progressNotify: withProbability(random, 50),
});

/** Starts far behind, on one key. A member may then search its index instead of reading the whole history. */
export const oneKeyFromFarBack: WatchKind = (random) => ({
  ...repeated(random),
  key: "k00",
  rangeEnd: oneOf(random, ["k00\0", "k02"]),
  startsNear: { revision: "newest", offset: oneOf(random, [-300, -3_000]) },
});
