/*
 * The faults that a round aims at single steps of a node. A fault at a random time rarely meets a step of a few milliseconds.
 * So these parts either wait for the step, or make it last long.
 */

import type { Interrupt, PlannedFault } from "../../../plan/faults/faults.ts";
import { at } from "../../../plan/faults/timeline.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../../../random-values.ts";
import { fileSteps } from "../../../search/generate/fault-classes.ts";
import { isCrash } from "../../../search/generate/outages.ts";
import { anyMember } from "../../../search/generate/swarm.ts";
import { type Part, type Scene, type Step, several, snapshotsAt, writesAround } from "./scene.ts";

/** By the name that `features` of a plan has. */
export const stepParts = {
  outageAtFileStep: { percent: 45, stepsOf: outageAtFileStep },
  outageAtLogLine: { percent: 40, stepsOf: outageAtLogLine },
  outageAtSnapshot: { percent: 35, stepsOf: atSnapshot(outageAtSnapshot) },
  tornSnapshot: { percent: 20, stepsOf: atSnapshot(tornSnapshot) },
  failedSnapshot: { percent: 30, stepsOf: atSnapshot(failedSnapshot) },
  slowSnapshots: { percent: 15, stepsOf: atSnapshot(slowSnapshots) },
  snapshotsAtReturn: { percent: 15, stepsOf: snapshotsAtReturn },
} as const satisfies { readonly [name: string]: Part };

type Moment = Pick<Interrupt, "after" | "count" | "delayMs">;

/** The first steps after an outage begins belong to an election. Those after its end belong to a catch-up. */
const electionOrReturnMs = ({ random, freeMs, fromMs, untilMs, unitMs }: Scene): number =>
  oneOf(random, [Math.max(freeMs, fromMs + (unitMs >> 2)), untilMs]);

/**
 * Until the victim returns, nodes write their own snapshots. The next one is probably that which the victim receives. A round
 * without a backlog asks for snapshots, or the faults would wait in vain.
 */
function atSnapshot(faultsAt: (ms: number, scene: Scene) => Step[]): Part["stepsOf"] {
  return (scene) => {
    const { random, members, hasBacklog, freeMs, untilMs } = scene;
    const ms = oneOf(random, [freeMs, untilMs]);
    return [...faultsAt(ms, scene), ...snapshotsAt(scene, hasBacklog ? [] : members, ms + 64)];
  };
}

/** The healing ends each wait for a step, so the round leaves time for the step and for some of its consequences. */
const awaited = (faults: readonly PlannedFault[], { unitMs }: Scene): Step[] =>
  faults.flatMap((it) => [it, { waitsUntilMs: it.atMs + unitMs }]);

/** Mostly hits the node that takes the step. A crash has its effect at once, but another outage must outlast a timeout. */
function outageAt(ms: number, moment: Moment, scene: Scene): Step[] {
  const { random, outages, unitMs } = scene;
  const target = withProbability(random, 80) ? "self" : "leader";
  const interrupts = someOf(random, [...outages, ...outages.filter(isCrash)], 1).map((by) => {
    const forMs = isCrash(by) ? upTo(random, unitMs, 4) : between(random, { min: unitMs >> 1, max: 2 * unitMs });
    return at(ms).interrupt({ ...moment, by, target, forMs });
  });
  return awaited(interrupts, scene);
}

function outageAtFileStep(scene: Scene): Step[] {
  const { random } = scene;
  const after = oneOf(random, ["synced", oneOf(random, fileSteps)]);
  return outageAt(
    electionOrReturnMs(scene),
    { after, count: upTo(random, after === "synced" ? 8 : 3), delayMs: 0 },
    scene,
  );
}

/** Many steps change no file. A node may log one before it sends its messages, so the outage may wait for those. */
function outageAtLogLine(scene: Scene): Step[] {
  const { random } = scene;
  const moment = {
    after: "newLineLogged",
    count: upTo(random, 16),
    delayMs: oneOf(random, [0, upTo(random, 32)]),
  } as const;
  return outageAt(electionOrReturnMs(scene), moment, scene);
}

/** With a delay, the outage meets the steps that follow a snapshot, such as the cut of the log and the next append. */
function outageAtSnapshot(ms: number, scene: Scene): Step[] {
  const { random, unitMs } = scene;
  const delayMs = withProbability(random, 30) ? upTo(random, unitMs >> 2) : 0;
  const after = withProbability(random, 30) ? "snapshotWriteStarted" : "snapshotChanged";
  return outageAt(ms, { after, count: upTo(random, 6), delayMs }, scene);
}

/** Few power losses tear a file, so several nodes lose power. They mostly take their snapshots at the same entry. */
function tornSnapshot(ms: number, scene: Scene): Step[] {
  const { random, outages, unitMs } = scene;
  const forMs = upTo(random, unitMs >> 2, 4);
  const losses = several(outages.includes("powerLoss") ? 3 : 0, () =>
    at(ms).interrupt({ after: "snapshotSyncStarted", by: "powerLoss", count: 1 + random.below(4), forMs }),
  );
  return awaited(losses, scene);
}

function failedSnapshot(ms: number, scene: Scene): Step[] {
  const { random, unitMs } = scene;
  const after = oneOf(random, ["snapshotWriteStarted", "snapshotSyncStarted", "snapshotChanged"]);
  const how = { after, count: upTo(random, 3), forMs: unitMs >> 1 };
  return awaited([at(ms).interrupt({ ...how, by: "failDisk" })], scene);
}

/** Each snapshot takes as long as that of a large state, while the log keeps its pace. */
function slowSnapshots(ms: number, scene: Scene): Step[] {
  const { random, members, untilMs, unitMs } = scene;
  const how = { call: oneOf(random, ["sync", "rename"]), file: "snapshot" } as const;
  return [
    ...members.map((name) => at(ms).slowFile(name, { ...how, byMs: upTo(random, 2 * unitMs, 1 + (unitMs >> 3)) })),
    { waitsUntilMs: untilMs + unitMs },
  ];
}

/** A new snapshot competes with the one that the victim needs, at its sender or at the victim itself. */
function snapshotsAtReturn(scene: Scene): Step[] {
  const { random, untilMs, unitMs } = scene;
  return [anyMember(scene), "leader"].flatMap((target) => {
    const ms = untilMs + upTo(random, unitMs >> 1, 2);
    return snapshotsAt(scene, [target], ms).flatMap((it) => [...writesAround(scene, ms - 16), it]);
  });
}
