/*
 * Describes the simulated machines to the generators of plans.
 */

import { type Ability, abilities, simulatedAbilities } from "../../scenarios/plan/faults/abilities.ts";
import type { Fault } from "../../scenarios/plan/faults/faults.ts";
import { allAbilitiesOf } from "../../scenarios/plan/faults/interrupt-faults.ts";
import { type Facility, profiles, type WorldProfile } from "../../scenarios/plan/profile.ts";
import type { Scenario } from "../../scenarios/plan/scenario.ts";

/** @param further what a server adds to the faults of all guests */
export const profileWith = (...further: (Ability | Facility)[]): WorldProfile => ({
  world: "real",
  // A call costs a few milliseconds of a processor, and an idle second about as much as five calls.
  pace: {
    ...profiles.real.pace,
    callsMax: 400,
    probesPerSecond: 4,
    exercisedPercent: 8,
    valueBytesMax: 100_000,
    waitsMsMax: 40_000,
    lengthFactors: [0.5, 1, 1, 2],
    rounds: 6,
    plansDelays: true,
    awaitsRestarts: false,
  },
  abilities: new Set([...simulatedAbilities("programs"), ...further]),
});

export const etcdProfile = profileWith("flags", "users", "exercises");
/** The nodes of a store file: any server, one with `inProcess`, and a core. */
export const storeProfile = profileWith("diskDamage", "operations", "clients", "silence", "breaks", "connections");
export const inProcessProfile = profileWith(...storeProfile.abilities, "threadPool");
export const coreProfile = profileWith("operations", "messages");
/**
 * Faultline's member has further settings and exercises. Each start of Node costs most of a CPU second, so no topic is
 * lengthened. None is shortened either, because its last steps are often those that it exists for.
 */
export const ownMemberProfile: WorldProfile = {
  world: "real",
  pace: { ...etcdProfile.pace, lengthFactors: [1], exercisedPercent: 30, isThorough: true },
  abilities: new Set([...etcdProfile.abilities, "ownMember", "oldDisk", "logDamage"]),
};

/** Returns undefined if etcd's members, or Faultline's, can have the fault. */
export const whyNotSimulated = (fault: Fault, isOwnMember = false): string | undefined =>
  whyNotInProfile(fault, isOwnMember ? ownMemberProfile : etcdProfile);

export function whyNotInProfile(fault: Fault, profile: WorldProfile): string | undefined {
  const lacking = allAbilitiesOf(fault).find((ability) => !profile.abilities.has(ability));
  if (lacking === "oldDisk")
    return "only Faultline's member promises to survive an old or empty disk; a drill gives one to etcd too";
  return lacking && `simulated machines lack the ability "${abilities[lacking].title}"`;
}

/** Returns undefined if the scenario runs. The target may still lack one of its faults. */
export const whyNotOnGuests = ({ worlds, worldsWhy }: Scenario): string | undefined =>
  worlds.includes("real") ? undefined : (worldsWhy ?? "it needs Faultline's own core");
