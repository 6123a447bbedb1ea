/*
 * The situations of watchers. A compaction ends a resumed watch if it removes a revision that the watch needs, so the
 * store must get two revisions while the watcher is away. They need not lie in its range.
 */
import { quoteBytes } from "../../../history/operation-text.ts";
import { operatorKey } from "../operator.ts";
import { accessesOf, overlaps } from "../rules/key-ranges.ts";
import type { Instance, Watch } from "../rules/records.ts";
import { type Opening, patienceMs, type Scene } from "./scene.ts";

const recentMs = 500;
/** A younger watch may be a short wait. */
const lastingMs = 1_000;
/** A program that reads all keys does so again and again, or has done so before its watch of all keys. */
const recentCalls = 50;
/** A member ends the streams that require a leader after three election timeouts without one. */
const silentMsMin = 8_000;

const isOpen = ({ isEstablished, end }: Watch): boolean => isEstablished && end === undefined;

/** Waits for another process to write the range. */
export function whileRangeChanges(scene: Scene): Opening | undefined {
  const { activity, nowMs } = scene;
  const writesSince = (sinceMs: number, { open, instance }: Watch): number =>
    activity.changes
      .slice(activity.changes.findLastIndex(({ call }) => (call.returned?.atMs ?? 0) < sinceMs) + 1)
      .filter(({ access, call }) => call.instance !== instance && overlaps(access, open)).length;
  const startMs = nowMs();
  const watch = scene
    .instances()
    .flatMap(({ watches }) => watches.filter(isOpen))
    .find((it) => writesSince(startMs - recentMs, it) > 0 && writesSince(it.open.atMs, it) > 1);
  return watch && sendAway(scene, watch, () => writesSince(startMs + 1, watch) >= 2);
}

/** The operator writes and deletes a key that the program never sees. */
export function whileOtherKeyChanges(scene: Scene): Opening | undefined {
  const [watch] = lastingWatches(scene, scene.instances());
  if (watch === undefined || obstacleOfOtherKey(scene) !== undefined) return undefined;
  let state: "idle" | "writing" | "written" = "idle";
  return sendAway(scene, watch, () => {
    if (state !== "idle") return state === "written";
    state = "writing";
    scene.operator.advanceRevision((isDone) => {
      state = isDone ? "written" : "idle";
    });
    return false;
  });
}

/** What the user should know about the watches of a calm run whose ranges no other process writes. */
export function adviceOnQuietWatches(scene: Scene): string | undefined {
  const [watch] = lastingWatches(scene, scene.instances());
  if (watch === undefined) return undefined;
  const writer = `add a program that writes ${quoteBytes(watch.open.key)} twice a second, with --beside`;
  const obstacle = obstacleOfOtherKey(scene);
  if (obstacle === undefined) return `no watched key changed while its watcher was away; to test that, ${writer}`;
  return `no watch met a compaction, because ${obstacle}; ${scene.usesTokens() ? "test it without users" : writer}`;
}

/** For a watch that has stayed open since that time, although its member had no leader. */
export function warningOfSilence(
  scene: Scene,
  instance: Instance,
  member: string,
  sinceMs: number,
): string | undefined {
  const silentMs = scene.nowMs() - sinceMs;
  const watch = lastingWatches(scene, [instance]).find(({ open }) => open.member === member && open.atMs <= sinceMs);
  if (watch === undefined || silentMs < silentMsMin) return undefined;
  const repair = "require a leader for it, in Go with clientv3.WithRequireLeader";
  return `${instance.name} kept its watch of ${quoteBytes(watch.open.key)} on ${member}, which was cut off for ${Math.round(silentMs / 1_000)} s, and got neither changes nor an error; ${repair}`;
}

/** The wait for a lock has its own situation. */
function lastingWatches({ activity, nowMs }: Scene, instances: readonly Instance[]): Watch[] {
  const isOfLock = ({ open }: Watch): boolean => activity.leases.ofLocks.some(({ key }) => key === open.key);
  return instances.flatMap(({ watches }) =>
    watches.filter((watch) => isOpen(watch) && watch.open.atMs <= nowMs() - lastingMs && !isOfLock(watch)),
  );
}

function obstacleOfOtherKey({ instances, usesTokens }: Scene): string | undefined {
  if (usesTokens()) return "Faultline may neither write nor compact with authentication";
  const ranges = instances().flatMap(({ watches, calls }) => [
    ...watches.filter(isOpen).map(({ open }) => open),
    ...calls.slice(-recentCalls).flatMap(({ event }) => accessesOf(event.operation)),
  ]);
  const isSeen = ranges.some((range) => overlaps(range, { key: operatorKey }));
  return isSeen ? `the program would see Faultline's key ${quoteBytes(operatorKey)}` : undefined;
}

function sendAway(scene: Scene, { open: { caller: client } }: Watch, isWritten: () => boolean): Opening | undefined {
  const { activity } = scene;
  if (client === undefined) return undefined;
  let compactions: number | undefined;
  const proceed = (): void => {
    if (compactions !== undefined || !isWritten()) return;
    compactions = activity.compactions;
    scene.make({ fault: { fault: "compact" } });
  };
  return {
    faults: [{ fault: { fault: "disconnect", client } }],
    proceed,
    isReached: () => activity.compactions > (compactions ?? activity.compactions),
    waitMs: 2 * patienceMs,
    healsAt: (reachedMs) => reachedMs,
  };
}
