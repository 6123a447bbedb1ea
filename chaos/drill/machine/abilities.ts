/*
 * What a machine and a target can do, as one answer for each ability. capabilities.ts finds the answers.
 */
import { type Ability, abilityNames } from "../../../scenarios/plan/abilities.ts";

export type { Ability };

/** `how`: the method. `whyNot`: the reason why it is not possible, with the remedy if there is one. */
export type Answer = { readonly how: string } | { readonly whyNot: string };
export type Capabilities = { readonly [Name in Ability]: Answer };

/** Builds the answers from a function. */
export const capabilitiesFrom = (answerOf: (ability: Ability) => Answer): Capabilities =>
  Object.fromEntries(abilityNames.map((ability) => [ability, answerOf(ability)])) as Capabilities;
