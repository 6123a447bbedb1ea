/*
 * Which rules could have failed in a run. The others had nothing to judge, so their silence says nothing.
 */
import type { Activity } from "./activity.ts";
import { type Evidence, type ProgramRule, programRuleNames } from "./concern.ts";
import { covers } from "./key-ranges.ts";
import type { LeasedKey } from "./leases.ts";
import { hasGuardedWrite } from "./unfenced-write.ts";
import { interruptedWatches } from "./watch-rules.ts";

interface Need {
  /** Why the rule could not have failed, if that is so. */
  readonly lack: string;
  readonly isMet: (evidence: Evidence) => boolean;
}

/** An instance that has ended counts, because an exit and a restart are one way to recover. */
const needs: { readonly [Rule in ProgramRule]: Need } = {
  "leased-key-lost": {
    lack: "no instance kept a leased key alive during a fault, and ran on after the healing",
    isMet: ({ activity, instances }) =>
      mayRecover(activity, instances) && keptKeysOf(activity).some((held) => hasMetFault(held, activity)),
  },
  "expired-lease-renewed": {
    lack: "no fault let a lease expire that an instance kept alive",
    isMet: ({ activity, nowMs }) => keptKeysOf(activity).some((held) => wasLost(held, activity, nowMs)),
  },
  "watch-lost": {
    lack: "no fault ended a watch of an instance that ran on after the healing",
    isMet: ({ activity, instances }) =>
      mayRecover(activity, instances) && interruptedWatches(activity, activity.everyInstance).length > 0,
  },
  "watch-skips-changes": {
    lack: "no other process changed the range of a watch that a fault had ended",
    isMet: ({ activity, instances }) =>
      mayRecover(activity, instances) &&
      interruptedWatches(activity, activity.everyInstance).some(({ open, instance, nextRevision }) =>
        activity.changes.some(
          ({ access, revision, call }) =>
            revision >= nextRevision && call.instance !== instance && covers(open, access),
        ),
      ),
  },
  "endless-retry": {
    lack: "no instance made a call or opened a watch after a fault",
    isMet: ({
      activity: {
        faults: [first],
        everyInstance,
        healedMs,
      },
    }) =>
      first !== undefined &&
      healedMs !== undefined &&
      everyInstance.some(
        ({ calls, watches }) =>
          calls.some(({ returned }) => (returned?.atMs ?? first.atMs) >= first.atMs) ||
          watches.some(({ open }) => open.atMs >= first.atMs),
      ),
  },
  "unfenced-write": {
    lack: "no fault took a lock from an instance, or no holder of a lock wrote a key",
    isMet: ({ activity, nowMs }) =>
      activity.leases.ofLocks.some((held) => wasLost(held, activity, nowMs)) && hasGuardedWrite(activity),
  },
};

export const judgedRules = (evidence: Evidence): ProgramRule[] =>
  programRuleNames.filter((rule) => needs[rule].isMet(evidence));

export const lackOf = (rule: ProgramRule): string => needs[rule].lack;

const mayRecover = ({ healedMs }: Activity, running: Evidence["instances"]): boolean =>
  healedMs !== undefined && running.length > 0;

const keptKeysOf = ({ leases }: Activity): LeasedKey[] =>
  [...leases.all.values(), ...leases.replaced].flatMap(({ isKept, keys }) => (isKept ? keys : []));

/** A compaction does nothing to a lease. */
function hasMetFault({ write, lease, releasedBy }: LeasedKey, { faults }: Activity): boolean {
  const untilMs = Math.min(releasedBy?.event.atMs ?? Number.POSITIVE_INFINITY, lease.renewedMs + lease.ttlMs);
  return faults.some(({ fault, atMs }) => fault !== "compact" && atMs >= write.call.event.atMs && atMs <= untilMs);
}

function wasLost({ lease, instance, releasedBy }: LeasedKey, { disturbances }: Activity, nowMs: number): boolean {
  const expiryMs = lease.renewedMs + lease.ttlMs;
  const hadLeft = (releasedBy?.event.atMs ?? nowMs) < expiryMs;
  return !hadLeft && disturbances.hasStoppedRenewal(lease, instance);
}
