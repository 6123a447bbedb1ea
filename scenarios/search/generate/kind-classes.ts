/*
 * The random faults that a user gets by naming a kind, in a scenario, a property test or the test of a client.
 * Each class makes only faults of its kind, and their repairs.
 */
import { allKinds, type FaultMenu } from "../../plan/faults/fault-names.ts";
import type { CountedKind } from "../../plan/faults/fault-traits.ts";
import type { PlannedFault } from "../../plan/faults/faults.ts";
import { at } from "../../plan/faults/timeline.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { anyMagnitude, oneOf, withProbability } from "../../random-values.ts";
import { laggingConnections, singleStalls } from "./host-faults.ts";
import type { Episode, FaultClass } from "./sequence.ts";
import * as swarm from "./swarm.ts";

const only = (name: string, generate: FaultClass["generate"]): readonly FaultClass[] => [{ name, generate }];

const clockJumps = (name: string, sign: 1 | -1) =>
  only(name, ({ fromMs }, context) => [
    at(fromMs).clockJump(swarm.anyTarget(context), sign * anyMagnitude(context.random, { min: 50, max: 120_000 })),
  ]);

/** A member whose write has failed has raised an alarm, or has stopped. */
function failedWrites({ fromMs, untilMs }: Episode, context: GenerationContext): PlannedFault[] {
  const [member, end] = [swarm.anyMember(context), at(untilMs)];
  const how = { error: oneOf(context.random, ["EIO", "ENOSPC"]), persistent: withProbability(context.random, 50) };
  return [
    at(fromMs).failFile(member, { call: "write", ...how }),
    end.mendDisk(member),
    end.disarmAlarms(),
    end.restart("all"),
  ];
}

export const staleSnapshotsProblem = "lostDisk needs a majority that keeps its data; give 3 or more members";

/** All old disks go to the last member, because no cluster survives old disks on a majority. */
function staleSnapshots({ fromMs, untilMs }: Episode, { members }: GenerationContext): PlannedFault[] {
  const [member, label] = [members.at(-1), `copy-at-${fromMs}`];
  if (member === undefined || members.length < 3) throw new TypeError(`faults: ${staleSnapshotsProblem}`);
  return [at(fromMs).copyDisk(member, label), at(untilMs).restoreDisk(label), at(untilMs).restart(member)];
}

const byHand = (how: string): string => `${how}, so plan it at a fixed time`;

/** A text says why a kind has no class. */
const table: { readonly [Kind in CountedKind]?: readonly FaultClass[] | string } = {
  kill: [swarm.kills],
  powerLoss: [swarm.powerLosses],
  shutDown: only("shutDown", ({ fromMs, untilMs }, context) => [
    at(fromMs).terminate(swarm.anyTarget(context)),
    at(untilMs).restart("all"),
  ]),
  pause: [swarm.pauses],
  stall: [singleStalls],
  partition: [swarm.isolation, swarm.partitions],
  cutOneWay: [swarm.oneWayCuts],
  clogLinks: [swarm.clogs],
  slowLinks: [swarm.badLinks],
  lagConnections: [laggingConnections],
  silenceConnections: only("silenceConnections", ({ fromMs }, context) => [
    at(fromMs).silenceConnections(swarm.anyTarget(context)),
  ]),
  dropClient: only("dropClient", ({ fromMs }) => [at(fromMs).dropClient("all")]),
  slowDisk: [swarm.slowDisks],
  failedWrite: only("failedWrite", failedWrites),
  failedSync: [swarm.failedSyncs],
  fullDisk: [swarm.fullDisks],
  lostDisk: only("lostDisk", staleSnapshots),
  clockAhead: clockJumps("clockAhead", 1),
  clockBack: clockJumps("clockBack", -1),
  clockDrift: [swarm.clockDrifts],
  transferLeader: only("transferLeader", ({ fromMs }) => [at(fromMs).transferLeader("follower")]),
  defragment: [swarm.defragments],
  failpoint: only("failpoint", ({ fromMs }, context) => [at(fromMs).failpoint(swarm.anyTarget(context))]),
  damageDisk: byHand("a cluster survives only some damage"),
  membership: byHand("each change depends on the earlier ones"),
  changeRelease: byHand("it needs the number of a second release"),
  operation: byHand("it needs the name of an operation"),
};

/** Empty if the kind has no random faults of members. */
export function classesOfKind(kind: CountedKind): readonly FaultClass[] {
  const row = table[kind] ?? [];
  return typeof row === "string" ? [] : row;
}

/** The kinds that have a class. */
export const classMenu: FaultMenu = {
  place: "scenario",
  kinds: allKinds.filter((kind) => classesOfKind(kind).length > 0),
  whyNot(kind) {
    const row = table[kind];
    return typeof row === "string" ? row : byHand("it has no random form");
  },
};
