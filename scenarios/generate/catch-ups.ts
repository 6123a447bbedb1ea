/*
 * A member falls far behind and returns. Its catch-up has the rarest steps of a replicated server, such as the transfer of a
 * snapshot. A run costs far more than a fault, so each episode disturbs these steps in several ways at once.
 */
import type { PlannedFault } from "../plan/faults.ts";
import type { GenerationContext } from "../plan/scenario.ts";
import { at } from "../plan/timeline.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../random-values.ts";
import { fileSteps } from "./fault-classes.ts";
import { sitesOf, stallMsMax } from "./host-faults.ts";
import { type Means, outageOf, type Repertoire } from "./outages.ts";
import { type Episode, electionMsOf, type FaultClass } from "./sequence.ts";
import { anyMember } from "./swarm.ts";

/** The time in which the member is away. */
interface Absence extends Episode, Repertoire, Pick<GenerationContext, "random" | "members"> {
  readonly member: string;
  readonly electionMs: number;
  /** The disturbances of its return last about this long. */
  readonly slowMs: number;
}

interface Disturbance {
  /** The share of the episodes that have it. */
  readonly percent: number;
  readonly needs?: Means;
  readonly generate: (absence: Absence) => readonly PlannedFault[];
}

/** The load must write meanwhile, or else the member misses nothing. */
export const catchUps = (repertoire: Repertoire): FaultClass => ({
  name: "catchUps",
  generate: ({ fromMs }, context) => {
    const { random, members } = context;
    const electionMs = electionMsOf(context);
    const untilMs = fromMs + between(random, { min: (3 * electionMs) >> 1, max: (7 * electionMs) >> 1 });
    const slowMs = between(random, { min: electionMs >> 2, max: 3 * electionMs });
    // The healing would cut a late episode short.
    if (fromMs > context.safetyMs >> 1 && untilMs > context.safetyMs) return [];
    const absence = { ...repertoire, random, members, electionMs, fromMs, untilMs, slowMs, member: anyMember(context) };
    const chosen = Object.values(disturbances).filter(
      ({ percent, needs }) => withProbability(random, percent) && (needs === undefined || repertoire.has(needs)),
    );
    const outage = outageOf(oneOf(random, repertoire.outages), absence.member, absence);
    return [...outage, ...chosen.flatMap(({ generate }) => generate(absence))];
  },
});

const disturbances: { readonly [name: string]: Disturbance } = {
  // The member begins some work before it goes, and ends that work after its catch-up.
  earlyOperation: { percent: 35, generate: (it) => operationAt(it.fromMs - upTo(it.random, 100), it.member, it) },
  earlyStall: {
    percent: 45,
    needs: "stall",
    generate: (it) =>
      stallAt(it.fromMs - 150, it.member, { byMs: 2 * (it.untilMs - it.fromMs) + it.slowMs, forMs: 200 }, it),
  },
  // An operation may cut a log, before the catch-up or during it.
  leaderBefore: {
    percent: 70,
    generate({ random, operations, fromMs, untilMs, electionMs }) {
      const ms = between(random, { min: fromMs + ((5 * electionMs) >> 2), max: untilMs - (electionMs >> 3) });
      const count = between(random, { min: 1, max: Math.ceil(operations.length / 2) });
      return someOf(random, operations, count).map((name) => at(ms).operation("leader", name));
    },
  },
  leaderDuring: { percent: 40, generate: (it) => operationAt(duringReturnMs(it), "leader", it) },
  memberDuring: { percent: 25, generate: (it) => operationAt(duringReturnMs(it), it.member, it) },
  // The catch-up is slow.
  slowLinks: {
    percent: 20,
    needs: "slowLinks",
    generate: ({ random, member, untilMs, slowMs, electionMs }) => [
      at(untilMs).slowLinks(member, { delayMs: between(random, { min: electionMs >> 4, max: electionMs >> 1 }) }),
      at(untilMs + slowMs).healNetwork(),
    ],
  },
  slowDisk: {
    percent: 20,
    needs: "slowDisk",
    generate: ({ random, member, untilMs, slowMs, electionMs }) => [
      at(untilMs).slowDisk(member, upTo(random, electionMs >> 2, 8)),
      at(untilMs + slowMs).slowDisk(member, 0),
    ],
  },
  lag: {
    percent: 15,
    needs: "lagConnections",
    generate: (it) => [at(duringReturnMs(it)).lagConnections(it.member), at(it.untilMs + 2 * it.slowMs).healNetwork()],
  },
  memberStalls: {
    percent: 20,
    needs: "stall",
    generate: (it) => stallAt(it.untilMs, it.member, { byMs: 2 * it.slowMs, forMs: it.electionMs }, it),
  },
  leaderStalls: {
    percent: 15,
    needs: "stall",
    generate: (it) => stallAt(it.untilMs - 1, "leader", { byMs: it.slowMs, forMs: it.electionMs }, it),
  },
  // Most changes of files just after the return belong to the catch-up, so this breaks it off.
  outageAtFileStep: {
    percent: 50,
    needs: "fileSteps",
    generate({ random, outages, untilMs, electionMs }) {
      const how = { by: oneOf(random, outages), count: upTo(random, 6), forMs: upTo(random, 4 * electionMs, 16) };
      return someOf(random, fileSteps, 1).map((after) => at(untilMs).interrupt({ ...how, after }));
    },
  },
  // The cluster must rely on the member, or the member on what it has stored.
  anyOutage: { percent: 30, generate: (it) => outageAt(duringReturnMs(it), it.members, it) },
  lossOfAll: {
    percent: 12,
    generate: ({ outages, members, untilMs, slowMs }) => {
      const episode = { fromMs: untilMs + slowMs, untilMs: untilMs + slowMs + 50 };
      return outages.includes("powerLoss") ? members.flatMap((name) => outageOf("powerLoss", name, episode)) : [];
    },
  },
  nextOutage: { percent: 30, generate: (it) => outageAt(it.untilMs + 2 * it.slowMs, [it.member], it) },
};

const duringReturnMs = ({ random, untilMs, slowMs }: Absence): number => untilMs + upTo(random, slowMs, 8);

function operationAt(ms: number, target: string, { random, operations }: Absence): PlannedFault[] {
  return someOf(random, operations, 1).map((name) => at(ms).operation(target, name));
}

/** A large server needs a small share of sites, so that its other goroutines go on. A small server needs a large one. */
function stallAt(ms: number, target: string, how: { byMs: number; forMs: number }, { random }: Absence) {
  const byMs = Math.min(stallMsMax, how.byMs);
  const sites = withProbability(random, 25) ? sitesOf(random, 3) : { percent: oneOf(random, [3, 10, 30]) };
  return [at(ms).stall(target, { ...how, ...sites, byMs, restMs: 8 * byMs })];
}

function outageAt(fromMs: number, targets: readonly string[], { random, outages, electionMs }: Absence) {
  const episode = { fromMs, untilMs: fromMs + upTo(random, 2 * electionMs, 16) };
  return someOf(random, targets, 1).flatMap((target) => outageOf(oneOf(random, outages), target, episode));
}
