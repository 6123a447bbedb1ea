/*
 * The tables from which the search of a store takes its faults. A new row takes part without further code.
 */
import { diskTraps } from "../../drive/interrupts.ts";
import { classOfRow, slowLinks } from "../../generate/fault-classes.ts";
import { crashesAtCalls, lastingStalls, oneWayDelays, rareStalls, stalls } from "../../generate/host-faults.ts";
import { crashes, crashesAt, isolatedFollowers, type Outage, repeatedCrashes } from "../../generate/outages.ts";
import type { FaultClass } from "../../generate/sequence.ts";
import { electionMsOf } from "../../generate/short/dense-faults.ts";
import * as swarm from "../../generate/swarm.ts";
import type { Ability } from "../../plan/abilities.ts";
import type { DamageKind } from "../../plan/fault-fields.ts";
import type { PlannedFault } from "../../plan/faults.ts";
import { type CriticalMoment, isDiskMoment, momentNames } from "../../plan/moments.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { at } from "../../plan/timeline.ts";
import { anyMagnitude, oneOf, withProbability } from "../../random-values.ts";
import type { StoreFacts } from "./facts.ts";
import type { StoreFault } from "./store.ts";

/** The moments of the disk that need no knowledge of a server's files. */
export const fileSteps: readonly CriticalMoment[] = momentNames.filter(
  (moment) => isDiskMoment(moment) && diskTraps[moment].file === "any",
);

/** A row applies if the store promises to survive its kind, and the world has its ability. */
export interface Condition {
  /** Absent: the file itself asks for the row. */
  readonly kind?: StoreFault;
  readonly needs: Ability;
}

export interface ClassRow extends Condition {
  readonly faults: FaultClass;
  /** The topic that has only this class and its relatives. Absent: it shows nothing without other faults. */
  readonly topic?: string;
  /** Its frequency among other classes. Absent: 1. */
  readonly weight?: number;
  /** Its fault, if that can make a member lag. */
  readonly outage?: Outage;
}

const kill = { kind: "kill", needs: "processes", topic: "kills" } as const;
const powerLoss = { kind: "powerLoss", needs: "powerLoss", topic: "power-losses" } as const;
const cut = { kind: "partition", needs: "cut", topic: "partitions" } as const;
const links = { kind: "slowLinks", topic: "slow-links" } as const;
const slowDisk = { kind: "slowDisk", topic: "disks" } as const;
const failingDisk = { kind: "failingDisk", topic: "disks" } as const;

const classRows: { readonly [name: string]: ClassRow } = {
  kills: { ...kill, faults: crashes("kill"), weight: 3, outage: "kill" },
  repeatedKills: { ...kill, faults: repeatedCrashes("kill"), weight: 2 },
  terminations: { ...kill, faults: crashes("terminate") },
  powerLosses: { ...powerLoss, faults: crashes("powerLoss"), weight: 5, outage: "powerLoss" },
  repeatedPowerLosses: { ...powerLoss, faults: repeatedCrashes("powerLoss"), weight: 2 },
  crashesAtCalls: { kind: "kill", needs: "goroutines", topic: "crashes-at-calls", faults: crashesAtCalls, weight: 2 },
  crashesAtFileSteps: { kind: "kill", needs: "fileCalls", topic: "crashes-at-calls", faults: crashesAt(fileSteps) },
  pauses: { kind: "pause", needs: "processes", topic: "pauses", faults: swarm.pauses, weight: 2, outage: "pause" },
  stalls: { kind: "pause", needs: "goroutines", topic: "pauses", faults: stalls, weight: 3 },
  isolation: { ...cut, faults: swarm.isolation, weight: 4, outage: "isolate" },
  isolatedFollowers: { ...cut, faults: isolatedFollowers, weight: 4 },
  partitions: { ...cut, faults: swarm.partitions },
  oneWayCuts: { ...cut, faults: swarm.oneWayCuts },
  slowLinks: { ...links, needs: "slowLinks", faults: slowLinks },
  badLinks: { ...links, needs: "loss", faults: swarm.badLinks },
  clogs: { ...links, needs: "clog", faults: swarm.clogs, outage: "clogLinks" },
  oneWayDelays: { ...links, needs: "oneWayDelay", faults: oneWayDelays },
  slowDisks: { ...slowDisk, needs: "slowSync", faults: swarm.slowDisks },
  slowFiles: { ...slowDisk, needs: "fileCalls", faults: classOfRow("slowFile") },
  failedSyncs: { ...failingDisk, needs: "failingSync", faults: swarm.failedSyncs },
  failedFiles: { ...failingDisk, needs: "fileCalls", faults: classOfRow("failFile") },
  fullDisks: { ...failingDisk, needs: "fullDisk", faults: swarm.fullDisks },
  clockJumps: { kind: "clockJump", needs: "clockJump", faults: swarm.clockJumps },
  clockDrifts: { kind: "clockJump", needs: "clockDrift", faults: swarm.clockDrifts },
};

/** The rows of all stores, and those for the damage and the operations that this one names. */
export const classRowsOf = ({ survivesDamage = [], operations = [] }: StoreFacts): typeof classRows => ({
  ...classRows,
  ...Object.fromEntries(
    survivesDamage.map((how) => [
      how,
      { needs: "diskDamage", topic: "damaged-disks", faults: damages(how), weight: 2 },
    ]),
  ),
  ...Object.fromEntries(
    operations.map((name) => [
      `operation/${name}`,
      { needs: "operations", topic: "operations", faults: operationsOf(name), weight: 3 },
    ]),
  ),
});

/** Each episode of a run has the same victim, so that the damaged nodes stay a minority. */
const damages = (how: DamageKind): FaultClass => ({
  name: `damages/${how}`,
  generate: ({ fromMs, untilMs }, context) => {
    const { random } = context;
    const victim = swarm.anyMember({ ...context, random: random.fork("victim") });
    const restartMs = fromMs + anyMagnitude(random, { min: 1, max: Math.max(1, untilMs - fromMs) });
    return [at(fromMs).damageDisk(victim, { how, seed: random.below(1_000_000) }), at(restartMs).restart(victim)];
  },
});

/** In half of the episodes a crash follows at once, because an operation has intermediate states. */
const operationsOf = (name: string): FaultClass => ({
  name: `operations/${name}`,
  generate: (episode, context) => {
    const { random } = context;
    const operation = at(episode.fromMs).operation(swarm.anyMember(context), name);
    const fromMs = episode.fromMs + anyMagnitude(random, { min: 1, max: 200 });
    const crash = crashes(oneOf(random, ["kill", "powerLoss"]));
    const after = withProbability(random, 50) ? crash.generate({ fromMs, untilMs: fromMs + 500 }, context) : [];
    return [operation, ...after];
  },
});

export interface LastingRow extends Condition {
  readonly generate: (context: GenerationContext) => readonly PlannedFault[];
}

/** A large server passes hundreds of sites for one call or one start, and would answer nothing if many of them stalled. */
const atFewSites =
  (generate: LastingRow["generate"]): LastingRow["generate"] =>
  (context) => {
    const percent = oneOf(context.random, [1, 3, 10]);
    return generate(context).map(({ atMs, fault }) => ({
      atMs,
      fault: fault.fault === "stall" ? { ...fault, percent } : fault,
    }));
  };

/** Faults for a whole run. They lengthen the steps of a server, so that other faults and calls fall between them. */
export const lastingRows: { readonly [name: string]: LastingRow } = {
  stalls: { kind: "pause", needs: "goroutines", generate: atFewSites(lastingStalls) },
  rareStalls: { kind: "pause", needs: "goroutines", generate: atFewSites(rareStalls) },
  slowDisks: {
    kind: "slowDisk",
    needs: "slowSync",
    generate: (context) => {
      const limits = { min: 2, max: Math.min(200, electionMsOf(context) >> 3) };
      return context.members.map((name) => at(0).slowDisk(name, anyMagnitude(context.random, limits)));
    },
  },
};
