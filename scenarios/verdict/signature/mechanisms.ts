/*
 * Names the mechanism that several causes can share. A campaign tells the causes of one mechanism together, and shrinks one
 * of them. An excuse never refers to a mechanism, so a wrong guess here cannot let a further harm pass.
 */
import type { StoreOnset } from "./circumstances.ts";
import { crashTextOf, widestOf } from "./crashes.ts";
import type { Evidence, StoreFinding } from "./store-findings.ts";

/** Undefined if nothing ties the finding to another cause. @param ofStore all findings of the stored data in its run */
export function mechanismOf(evidence: Evidence, ofStore: readonly StoreFinding[]): string | undefined {
  const { check, violation, signs } = evidence;
  if (signs !== undefined) return signs;
  const { rule, complaint, trigger, place } = violation;
  if (trigger !== undefined) return `${check}: ${rule}: ${place ?? complaint}`;
  const damages = ofStore.flatMap(({ damage }) => damage ?? []);
  const own = ofStore.find((finding) => finding === evidence);
  if (own !== undefined) {
    const damage = own.damage && (damages.find((it) => it.meets(violation.calls, false)) ?? own.damage);
    if (own.origin !== undefined) return mechanismOf(own.origin, ofStore);
    return damage === undefined ? own.onset && ofRareEvent(own.onset) : ofDamage(damage);
  }
  if (check === "watch") return ofWatch(evidence);
  if (check === "exercises") return ofExercise(evidence);
  // etcd refuses to start with data that differs from that of its peers.
  const refusesDamage = check === "members-stay-up" && violation.message?.includes("found data inconsistency");
  return refusesDamage ? damages[0] && ofDamage(damages[0]) : undefined;
}

/** The calls that meet wrong data decide which rule it breaks, so only the event before it counts. */
const ofDamage = (onset: StoreOnset): string | undefined => ofRareEvent(onset) ?? ofPlainCrash(onset);

/** Most runs have plain crashes, so these events are the better evidence. */
function ofRareEvent({ crashes, splitWrite }: StoreOnset): string | undefined {
  const event = crashTextOf(crashes.filter((it) => it.followsDefragment || it.interruptsCompaction)) ?? splitWrite;
  return event && `wrong data ${event}`;
}

/** A sole member that answers before its log is written loses the write in either kind of crash. */
function ofPlainCrash({ crashes }: StoreOnset): string | undefined {
  const crash = widestOf(crashes);
  if (crash === undefined) return undefined;
  if (crash.extent === "the only member") return "wrong data after a crash of the only member";
  return `wrong data after a ${crash.powerLoss ? "power loss" : "crash"} in a cluster`;
}

/** Exercises and procedures share their steps. The same wrong answer can thus show in several, and for each caller. */
function ofExercise({ violation: { rule, call } }: Evidence): string | undefined {
  if (rule === "allowed-without-right") return call && `${call} needs no right`;
  if (rule === "invalid-request-accepted") return call && `${call} is accepted`;
  // Many bugs make a call fail, so only the exercise tells them apart.
  return rule === "call-fails-when-healed" ? undefined : rule;
}

function ofWatch({ violation: { rule, missed }, watchTrigger }: Evidence): string | undefined {
  if (missed?.beforeProgress || rule === "watch-after-progress" || rule === "watch-progress-back") {
    return "progress notifications are not ordered with events";
  }
  if (watchTrigger === "compactedDelete") return "a compaction removes its last delete";
  const goesBack = rule === "watch-repeat" || rule === "watch-order";
  return goesBack && watchTrigger === "snapshot" ? "a watch goes back after a snapshot" : undefined;
}
