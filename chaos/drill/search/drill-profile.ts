/*
 * Describes a target on this machine to the search, so that it plans only what the drill can do.
 */
import { abilityNames } from "../../../scenarios/plan/abilities.ts";
import { profiles, type WorldProfile } from "../../../scenarios/plan/profile.ts";
import type { DrillOptions } from "../record/drill-plans.ts";

export const profileOf = ({ target, machine }: Pick<DrillOptions, "target" | "machine">): WorldProfile => ({
  ...profiles.real,
  abilities: new Set([...abilityNames.filter((name) => "how" in machine.capabilities[name]), ...target.facilities]),
});
