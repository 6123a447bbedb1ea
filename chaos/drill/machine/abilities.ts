/*
 * What a machine and a target can do, as one answer for each ability. Each target finds its answers.
 */

import { type Ability, abilities, abilityNames } from "../../../scenarios/plan/faults/abilities.ts";
import type { Fault } from "../../../scenarios/plan/faults/faults.ts";
import { faultNames, faultTable } from "../../../scenarios/plan/faults/faults.ts";
import { allAbilitiesOf } from "../../../scenarios/plan/faults/interrupt-faults.ts";

export type { Ability };
export type NetworkKind = "proxy" | "netns";

/** `how`: the method. `whyNot`: the reason why it is not possible, with the remedy if there is one. */
export type Answer =
  | {
      readonly how: string;
      /** Replaces the title of the ability if only this part is possible. */
      readonly part?: string;
    }
  | { readonly whyNot: string };
export type Capabilities = { readonly [Name in Ability]: Answer };

/** The machine that a drill runs on: the faults it supports, and those that the plan needs. */
export interface Machine {
  readonly network: NetworkKind;
  readonly capabilities: Capabilities;
  readonly needs: ReadonlySet<Ability>;
}

/** Builds the answers from a function. */
export const capabilitiesFrom = (answerOf: (ability: Ability) => Answer): Capabilities =>
  Object.fromEntries(abilityNames.map((ability) => [ability, answerOf(ability)])) as Capabilities;

/** The reason why it is not possible; undefined if it is. */
export const whyNot = (answer: Answer): string | undefined => ("whyNot" in answer ? answer.whyNot : undefined);

/** The reason why a drill cannot make the fault; undefined if it can make it. */
export const whyNotPossible = (fault: Fault, capabilities: Capabilities): string | undefined =>
  allAbilitiesOf(fault)
    .map((ability) => whyNot(capabilities[ability]))
    .find((reason) => reason !== undefined);

const titleOf = (ability: Ability, answer: Answer): string =>
  ("how" in answer ? answer.part : undefined) ?? abilities[ability].title;

/** The abilities in one line, without their methods and reasons. */
export function capabilitySummary(capabilities: Capabilities, shown: readonly Ability[] = abilityNames): string {
  const titles = shown
    .filter((it) => "how" in capabilities[it])
    .map((it) => faultOf(it, capabilities[it]) ?? titleOf(it, capabilities[it]));
  return `${titles.join(", ") || "none"}${titles.length === shown.length ? "" : "; --probe explains the others"}`;
}

/** The first fault that needs the ability stands for it, because users know the names of faults. */
function faultOf(ability: Ability, answer: Capabilities[Ability]): string | undefined {
  if (ability === "processes" || ("part" in answer && answer.part !== undefined)) return undefined;
  if (ability === "powerLoss") return ability;
  return faultNames.find((name) => faultTable[name].needs === ability && faultTable[name].traits.kind !== "none");
}

/** One line of text for each ability. */
export function capabilityLines(capabilities: Capabilities, shown: readonly Ability[] = abilityNames): string[] {
  return shown.map((ability) => {
    const answer = capabilities[ability];
    const said = "how" in answer ? `yes  ${answer.how}` : `no   ${answer.whyNot}`;
    return `  ${titleOf(ability, answer).padEnd(12)}  ${said}`;
  });
}
