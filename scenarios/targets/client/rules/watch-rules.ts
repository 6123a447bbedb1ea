/*
 * The rules `watch-lost` and `watch-skips-changes`. They judge only watches that ended after a fault, and not by the program.
 */
import { quoteBytes } from "../../../history/operation-text.ts";
import type { Activity } from "./activity.ts";
import { type Concern, type Evidence, recoveryMs, secondsText } from "./concern.ts";
import { accessesOf, covers, directoryOf, isSameRange, type Keys, overlaps } from "./key-ranges.ts";
import type { Call, Change, Instance, Watch } from "./records.ts";

/** A program that has read a range so often after the end of its watch polls it. */
const pollsMin = 3;

export const interruptedWatches = ({ disturbances }: Activity, instances: readonly Instance[]): Watch[] =>
  instances.flatMap(({ watches }) => watches.filter((watch) => disturbances.hasInterrupted(watch)));

export function lostWatches({ activity, instances, nowMs, recoverMs = recoveryMs }: Evidence): Concern[] {
  const { healedMs } = activity;
  if (healedMs === undefined) return [];
  return interruptedWatches(activity, instances).flatMap((watch): Concern[] => {
    const { open, instance, end } = watch;
    if (end === undefined || instance.watches.some((other) => replaces(other, watch))) return [];
    if (isTemporary(watch, activity) || readsOf(instance, open, end.atMs).length >= pollsMin) return [];
    if (belongsToFormerRole(watch, activity, nowMs)) return [];
    const sinceMs = Math.max(healedMs, end.atMs);
    const how = end.how === "refused" ? "the member canceled it" : "its stream broke";
    const attempt = instance.watches.findLast((other) => isSameRange(other.open, open)) ?? watch;
    return [
      {
        rule: "watch-lost",
        instance: instance.name,
        text: `${instance.name} lost its watch of ${quoteBytes(open.key)} when ${how}, and has had none for ${secondsText(nowMs - sinceMs)} without a fault`,
        dueMs: sinceMs + recoverMs,
        calls: [],
        watches: [...new Set([open.watch, attempt.open.watch])],
        subject: { kind: "watch", key: open.key, sinceMs },
      },
    ];
  });
}

/** A later watch that breaks too is judged by itself. */
function replaces(other: Watch, { open }: Watch): boolean {
  if (!other.isEstablished) return false;
  const isLater = other.open.watch > open.watch;
  if (covers(other.open, open)) return isLater || other.end === undefined;
  return isLater && directoryOf(other.open.key) === directoryOf(open.key);
}

/**
 * Whether the watch was a wait for one key, which may have reached its deadline during the fault: the program has
 * closed such watches itself, or the key belongs to a lock that it has looked at again.
 */
function isTemporary({ open, instance, end }: Watch, { leases }: Activity): boolean {
  if (open.rangeEnd !== undefined) return false;
  const isSuchKey = ({ key }: Keys): boolean => directoryOf(key) === directoryOf(open.key);
  if (instance.watches.some((other) => other.end?.how === "closed" && isSuchKey(other.open))) return true;
  const looksAgain = ({ event }: Call): boolean =>
    event.atMs >= (end?.atMs ?? 0) && accessesOf(event.operation).some(isSuchKey);
  return leases.ofLocks.some(({ key }) => key === open.key) && instance.calls.some(looksAgain);
}

/** A former holder of a lock needs no watch that it opened as the holder, and a new holder need not watch its lock. */
function belongsToFormerRole({ open, instance, locks }: Watch, { leases }: Activity, nowMs: number): boolean {
  const isNewLock = (lock: string): boolean => !locks.includes(lock) && open.key.startsWith(lock);
  return leases.hasLostAny(locks, instance, nowMs) || leases.locksOf(instance, nowMs).some(isNewLock);
}

/** The revisions at which the instance has read a part of the range since that time. */
function readsOf({ calls }: Instance, range: Keys, sinceMs: number): number[] {
  return calls.flatMap(({ event, returned }) => {
    if (returned?.outcome !== "ok" || returned.atMs < sinceMs) return [];
    const read = accessesOf(event.operation, returned.answer).find((it) => it.op === "range" && overlaps(it, range));
    return read?.op === "range" ? (read.revision ?? returned.revision) : [];
  });
}

export function skippedChanges({ activity, instances, recoverMs = recoveryMs }: Evidence): Concern[] {
  const { healedMs, changes } = activity;
  if (healedMs === undefined) return [];
  return interruptedWatches(activity, instances).flatMap((watch): Concern[] => {
    const { open, instance, end, nextRevision } = watch;
    const isNext = (other: Watch): boolean =>
      other.isEstablished && other.open.atMs >= (end?.atMs ?? 0) && other !== watch && isSameRange(other.open, open);
    const next = instance.watches.find(isNext);
    if (next === undefined || next.startRevision <= nextRevision) return [];
    const readUpTo = readsOf(instance, open, 0).reduce((newest, revision) => Math.max(newest, revision), 0);
    const fromRevision = Math.max(nextRevision, readUpTo + 1);
    const skipped = changes.find(
      (change) => change.revision >= fromRevision && change.revision < next.startRevision && isNews(change, watch),
    );
    if (skipped === undefined) return [];
    return [
      {
        rule: "watch-skips-changes",
        instance: instance.name,
        text: `${instance.name} opened its watch of ${quoteBytes(open.key)} again at revision ${next.startRevision} without reading the range, and so missed the change of ${quoteBytes(skipped.access.key)} at revision ${skipped.revision}`,
        dueMs: Math.max(healedMs, next.open.atMs) + recoverMs,
        calls: [skipped.call.event.id],
        watches: [open.watch, next.open.watch],
        subject: { kind: "restart", key: open.key, sinceMs: next.open.atMs },
      },
    ];
  });
}

/** Whether the watch asks for the change, and its instance has neither made it nor received it on another watch. */
function isNews({ access, revision, call }: Change, { open, instance }: Watch): boolean {
  const isFiltered = access.op === "put" ? open.noPut : open.noDelete;
  if (isFiltered || call.instance === instance || !covers(open, access)) return false;
  return !instance.watches.some(
    (other) => covers(other.open, access) && other.startRevision <= revision && revision < other.nextRevision,
  );
}
