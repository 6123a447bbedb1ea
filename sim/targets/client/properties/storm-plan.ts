/*
 * The arbitrary of `faultPlan` for storms. It generates the moves of a store's search, each from a random stream of its own,
 * so removing one move changes only the times of the others.
 */

import * as fc from "fast-check";
import { kindsMadeBy } from "../../../../scenarios/plan/faults/counted-faults.ts";
import { isRepair, type PlannedFault } from "../../../../scenarios/plan/faults/faults.ts";
import { withMadeFault } from "../../../../scenarios/plan/faults/interrupt-faults.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { memberNames } from "../../../../scenarios/search/generate/generate-plan.ts";
import { type MoveName, moveOf, moveShares } from "../../../../scenarios/search/generate/storm.ts";
import type { ProgramFault } from "../../../../scenarios/targets/client/faults.ts";
import { type ProgramFaultKind, selectorsOf } from "../../../../scenarios/targets/client/seeds/program-faults.ts";
import { markGenerated } from "./generated.ts";
import { streamOf } from "./streams.ts";

interface StormOptions {
  readonly members: number;
  readonly durationMs: number;
  readonly failoverMs: number;
  readonly kinds?: readonly ProgramFaultKind[];
  readonly faultsMax?: number;
}

const outageOfKind = { kill: "kill", powerLoss: "powerLoss", pause: "pause", partition: "isolate" } as const;
const outageKinds = ["kill", "powerLoss", "pause", "partition"] as const;
const stormKinds: readonly ProgramFaultKind[] = [...outageKinds, "cutOneWay", "slowLinks"];

/** @throws TypeError if the options leave no room for a storm */
export function stormPlan(options: StormOptions): fc.Arbitrary<ProgramFault[]> {
  const { members, durationMs, failoverMs, kinds = stormKinds } = options;
  const wanted = selectorsOf(kinds);
  const outages = outageKinds.filter((kind) => wanted.includes(kind)).map((kind) => outageOfKind[kind]);
  const foreign = kinds.find((kind) => !selectorsOf([kind]).some((it) => stormKinds.includes(it)));
  if (foreign !== undefined)
    throw new TypeError(`faultPlan.kinds: a storm has no ${foreign}; use some of ${stormKinds.join(", ")}`);
  if (outages.length === 0)
    throw new TypeError(`faultPlan.kinds: a storm needs an outage; add one of ${outageKinds.join(", ")}`);
  if (members === 1) throw new TypeError("faultPlan.members: a storm needs peers; give 2 or more, or remove storm");
  if (durationMs < 4 * failoverMs)
    throw new TypeError(`faultPlan.durationMs: a storm needs four failovers; give at least ${4 * failoverMs}`);

  const setting = { members: memberNames(members), outages, failoverMs, knowsLeader: true };
  const isWanted = ({ fault }: PlannedFault): boolean =>
    withMadeFault(fault).every((made) => kindsMadeBy(made).every((kind) => wanted.some((it) => it === kind)));
  const planOf = (choices: readonly { readonly name: MoveName; readonly stream: number }[]): ProgramFault[] => {
    const faults: PlannedFault[] = [];
    // The first writes precede the storm.
    let ms = failoverMs >> 1;
    for (const { name, stream } of choices) {
      const move = moveOf(name, ms, { ...setting, random: streamOf(String(stream)) });
      if (move.untilMs >= durationMs) break;
      faults.push(...move.faults.filter(isWanted));
      ms = move.untilMs;
    }
    // Only this repair ends the interrupts that still wait.
    const healed = faults.every(({ fault }) => isRepair(fault)) ? [] : [...faults, at(ms).healAll()];
    return markGenerated(
      healed.sort((a, b) => a.atMs - b.atMs),
      members,
    );
  };
  const choice = fc.record({ name: fc.constantFrom(...moveShares), stream: fc.noShrink(fc.nat()) });
  const { faultsMax = Math.ceil(durationMs / failoverMs) } = options;
  return fc.array(choice, { maxLength: faultsMax, size: "max" }).map(planOf);
}
