/*
 * The kinds of faults that a command has named through a built-in scenario or a plan file, and that none of its runs has had.
 * Single faults of a generated plan miss in correct systems too, so no single run decides this.
 */
import { realGapsOf } from "./account.ts";
import { lacksTarget } from "./idle-written-faults.ts";
import { skipText, type Tally } from "./tally.ts";
import { sumUntested, type Untested } from "./untested.ts";

export interface NamedScenarios {
  readonly names: readonly string[];
  /** The plan is shrunk, so its failure needs each of its faults. */
  readonly needEachFault?: boolean;
}

/** So many faults of one kind can miss by chance, for example because no data passes a slow link. */
const chanceMissesMax = 2;

/** @param tally and `untested` are those of all runs of the scenario */
export function missedFaultsOf(
  scenario: string,
  { tally, untested }: { readonly tally: Tally; readonly untested: readonly Untested[] },
  { needEachFault = false }: NamedScenarios,
): Untested[] {
  // A power loss that finds no unsynced data has still taken place.
  const misses = sumUntested(untested)
    .filter((it) => it.kind === "fault" && it.name !== "powerLoss" && Object.hasOwn(tally.skipped, skipText(it)))
    .filter(({ reason }) => needEachFault || !lacksTarget(reason));
  const countOf = (name: string): number =>
    misses.reduce((sum, it) => sum + (it.name === name ? (it.count ?? 1) : 0), 0);
  const remedy = needEachFault ? "repeat the drill, or remove that fault from the plan" : "choose another scenario";
  return realGapsOf(misses, tally)
    .filter(({ name }) => needEachFault || countOf(name) > chanceMissesMax)
    .map((it) => ({
      ...it,
      reason: `it took effect in no run of ${scenario}: ${it.reason}; ${remedy}`,
      isRequired: true,
    }));
}
