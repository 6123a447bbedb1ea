/*
 * Compares a concern with a run of the same seed without faults. A lease or a watch that ends there too was meant to end.
 * The run with faults cannot show that: a client that has no connection gives them up without telling a member.
 */
import type { Activity } from "./activity.ts";
import type { Concern, Subject } from "./concern.ts";
import { repeatedRefusalsOf } from "./endless-retry.ts";
import { directoryOf } from "./key-ranges.ts";
import type { LeasedKey } from "./leases.ts";

/** The time in which an instance had a leased key or a watch. Plain data, so that it can go to another thread. */
export interface CalmUse {
  readonly kind: "key" | "watch" | "refusal";
  readonly instance: string;
  readonly key: string;
  readonly fromMs: number;
  /** Infinite if it lasted until the end of the run. */
  readonly untilMs: number;
  /** For a watch: it names no revision to start from. */
  readonly isFromNow?: boolean;
}

const never = Number.POSITIVE_INFINITY;

/** @param knownUntilMs later ends do not count, because the end of the run may have caused them */
export function calmUsesOf({ everyInstance, leases }: Activity, knownUntilMs: number): CalmUse[] {
  const firstOf = (...times: readonly (number | undefined)[]): number =>
    Math.min(...times.map((atMs) => (atMs !== undefined && atMs < knownUntilMs ? atMs : never)));
  const ofKey = ({ key, instance, lease, write, releasedBy, replacedBy }: LeasedKey): CalmUse => ({
    kind: "key",
    instance: instance.name,
    key,
    fromMs: write.call.event.atMs,
    untilMs: firstOf(
      lease.renewedMs + lease.ttlMs,
      releasedBy?.event.atMs,
      replacedBy?.call.event.atMs,
      instance.endedMs,
    ),
  });
  return [
    ...[...leases.all.values(), ...leases.replaced].flatMap(({ keys }) => keys.map(ofKey)),
    ...everyInstance.flatMap((instance): CalmUse[] => [
      ...instance.watches.map(
        ({ open, end }): CalmUse => ({
          kind: "watch",
          instance: instance.name,
          key: open.key,
          fromMs: open.atMs,
          untilMs: firstOf(end?.atMs, instance.endedMs),
          isFromNow: open.startRevision === undefined,
        }),
      ),
      ...repeatedRefusalsOf(instance).map(
        (key): CalmUse => ({ kind: "refusal", instance: instance.name, key, fromMs: 0, untilMs: never }),
      ),
    ]),
  ];
}

const usedKinds = { key: "key", lock: "key", watch: "watch", restart: "watch", refusal: "refusal" } as const;

/** Whether the program does the same without a fault, by the time at which the concern becomes a finding. */
export function isByDesign({ subject, instance, dueMs }: Concern, calm: readonly CalmUse[]): boolean {
  if (subject === undefined) return false;
  const ofKind = calm.filter(({ kind, fromMs }) => kind === usedKinds[subject.kind] && fromMs <= dueMs);
  if (subject.kind === "refusal") return ofKind.some(({ key }) => key === subject.key);
  const uses = nearestUses(subject, instance, ofKind);
  const reopensFromNow = ({ instance: name, key, fromMs, isFromNow }: CalmUse): boolean =>
    isFromNow === true && uses.some((other) => other.instance === name && other.key === key && other.untilMs <= fromMs);
  if (subject.kind === "restart" && uses.some(reopensFromNow)) return true;
  // A worker that takes one lock after the other lacks it for moments, and has not given it up.
  return uses.length > 0 && uses.every(({ fromMs, untilMs }) => untilMs <= dueMs && fromMs < subject.sinceMs);
}

/** Another instance may win an election in the calm run, and each turn in a queue has a new key. */
function nearestUses({ kind, key }: Subject, instance: string, all: readonly CalmUse[]): readonly CalmUse[] {
  const alike = all.filter((use) => directoryOf(use.key) === directoryOf(key));
  const own = alike.filter((use) => use.instance === instance);
  const same = own.filter((use) => use.key === key);
  return (kind === "lock" ? undefined : [same, own].find(({ length }) => length > 0)) ?? alike;
}
