/*
 * One member after the other has an outage, and each returns just as the next one goes. So each majority has a member that
 * has missed the last one, and logs conflict again and again.
 */
import type { Random } from "../../core/index.ts";
import type { PlannedFault } from "../plan/faults.ts";
import type { GenerationContext } from "../plan/scenario.ts";
import { at } from "../plan/timeline.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../random-values.ts";
import { type Outage, outageOf, type Repertoire } from "./outages.ts";
import { type Episode, electionMsOf, type FaultClass, sequence } from "./sequence.ts";
import { anyTarget } from "./swarm.ts";

/** What all turns of one run have in common. */
interface Style {
  readonly outages: Repertoire["outages"];
  /** Of all links. It widens the moments in which only one member has an entry or an answer. */
  readonly delayMs: number;
  /** The turns in which a second member goes as it stores something, such as its vote or its first entry. */
  readonly secondPercent: number;
  /** One class or none, and the share of the turns in which it begins. */
  readonly others: readonly FaultClass[];
  readonly otherPercent: number;
}

/** @param others a run takes one of these classes, which begins within some of its turns */
export const handovers = (repertoire: Repertoire, others: readonly FaultClass[]): FaultClass => ({
  name: "handovers",
  generate: ({ fromMs }, context) => {
    const { random, safetyMs } = context;
    const electionMs = electionMsOf(context);
    const delayMs = between(random, { min: electionMs >> 6, max: electionMs >> 3 });
    const style: Style = {
      outages: outagesOf(repertoire, random),
      delayMs: repertoire.has("slowLinks") ? oneOf(random, [0, delayMs]) : 0,
      secondPercent: repertoire.has("fileSteps") ? oneOf(random, [0, 0, 50]) : 0,
      others: someOf(random, others, 1),
      otherPercent: oneOf(random, [0, 40, 80]),
    };
    // A short turn ends about when the others elect a leader.
    const short = { min: electionMs >> 1, max: (5 * electionMs) >> 2 };
    const long = { min: (3 * electionMs) >> 1, max: (5 * electionMs) >> 1 };
    const shortPercent = oneOf(random, [0, 30, 80]);
    return sequence({
      firstMs: fromMs,
      endMs: safetyMs,
      lengthMs: () => between(random, withProbability(random, shortPercent) ? short : long),
      fill: (turn) => ({
        items: faultsOf(turn, style, context),
        nextMs: turn.untilMs + oneOf(random, [0, 0, upTo(random, electionMs >> 1)]),
      }),
    });
  },
});

/** A leader that is cut off or paused still gets calls, and needs no time to start. So half of the runs have no crashes. */
function outagesOf({ outages }: Repertoire, random: Random): Style["outages"] {
  const only = (wanted: Outage) => [outages.includes(wanted) ? wanted : oneOf(random, outages)] as const;
  return oneOf(random, [
    only("isolate"),
    only(oneOf(random, ["pause", "clogLinks"])),
    only(oneOf(random, outages)),
    outages,
  ]);
}

function faultsOf(turn: Episode, style: Style, context: GenerationContext): PlannedFault[] {
  const [{ random }, { fromMs, untilMs }, { outages, delayMs }] = [context, turn, style];
  const [by, forMs] = [oneOf(random, outages), untilMs - fromMs];
  const second = { after: "synced", by: oneOf(random, outages), count: upTo(random, 8), forMs } as const;
  const meanwhileMs = oneOf(random, [fromMs + upTo(random, forMs), untilMs - upTo(random, forMs >> 3)]);
  const others = withProbability(random, style.otherPercent) ? style.others : [];
  return [
    ...(delayMs > 0 ? [at(fromMs).slowLinks("all", { delayMs })] : []),
    // A role may belong to another member by the time of the repair.
    ...outageOf(by, anyTarget(context), turn).slice(0, 1),
    ...outageOf(by, "all", turn).slice(1),
    ...(withProbability(random, style.secondPercent)
      ? [at(fromMs + (electionMsOf(context) >> 2)).interrupt(second)]
      : []),
    ...others.flatMap((other) => other.generate({ fromMs: meanwhileMs, untilMs }, context)),
  ];
}
