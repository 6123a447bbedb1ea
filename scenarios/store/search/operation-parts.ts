/*
 * The ways in which a round calls the operations of a store file. Each checkpoint undoes them, so operations that build on
 * each other must share a round.
 */
import { linksBetween } from "../../drive/machines.ts";
import { at } from "../../plan/timeline.ts";
import { between, oneOf, shuffled, someOf, upTo, withProbability } from "../../random-values.ts";
import {
  anyMomentMs,
  away,
  episodeFrom,
  oneVictim,
  type Part,
  restartAt,
  type Scene,
  type Step,
  several,
  snapshotOperationsOf,
  writesAround,
} from "./scene.ts";

/** By the name that `features` of a plan has. */
export const operationParts = {
  operations: { percent: 80, stepsOf: operations },
} as const satisfies { readonly [name: string]: Part };

/** A second call of an operation meets what the first has left. An outage may follow while it is half done. */
function operations(scene: Scene): Step[] {
  const { random, fromMs, unitMs } = scene;
  return someOf(random, scene.operations, oneOf(random, [1, 2, 3])).flatMap((name) => {
    const target = oneOf(random, [oneVictim(scene), oneVictim(scene), ...someOf(random, scene.members, 2), "leader"]);
    const timesMs = several(oneOf(random, [1, 2, 3]), () =>
      withProbability(random, 30) ? fromMs - upTo(random, unitMs >> 3) : anyMomentMs(scene),
    );
    const meeting = someOf(random, timesMs, random.below(2)).flatMap((ms) => writesAround(scene, ms));
    const episode = episodeFrom(Math.max(...timesMs) + upTo(random, unitMs >> 2, 2), scene);
    const next = someOf(random, scene.outages, withProbability(random, 30) ? 1 : 0).flatMap((by) =>
      away(scene, { by, target: oneOf(random, [target, target, "leader"]) }, episode),
    );
    return [...timesMs.map((ms) => at(ms).operation(target, name)), ...meeting, ...next];
  });
}

/**
 * Calls operations at one node after the other, which can leave so few voters that each is needed. The victim may miss the
 * later ones. A crash then forces an election among nodes that know different members.
 */
export function migration(scene: Scene): Step[] {
  const { random, members, victim, fromMs, untilMs, unitMs } = scene;
  const names = someOf(random, scene.operations, oneOf(random, [1, 2, 3]));
  const targets = shuffled(random, members).slice(0, between(random, { min: 2, max: 5 }));
  const gapMs = Math.floor((untilMs - fromMs) / targets.length);
  const faultMs = fromMs + gapMs * random.below(targets.length);
  const faults = [at(faultMs).isolate(victim), at(faultMs).slowLinks("all", { delayMs: upTo(random, unitMs >> 3) })];
  return [
    ...someOf(random, faults, oneOf(random, [0, 1, 1, 2])),
    ...targets.flatMap((target, turn) =>
      someOf(random, names, 1).map((name) => at(fromMs + turn * gapMs).operation(target, name)),
    ),
    ...writesAround(scene, untilMs - gapMs),
    ...restartAt(scene, oneOf(random, ["leader", "all"]), untilMs),
  ];
}

/** Calls operations while the messages from or to the victim are late or lost. One that needs them stays half done. */
export function unanswered(scene: Scene): Step[] {
  const { random, members, victim, beginMs, fromMs, untilMs, unitMs, allows } = scene;
  const [isMute, isCut] = [withProbability(random, 50), withProbability(random, 60)];
  const delayMs = between(random, { min: unitMs >> 3, max: unitMs >> 1 });
  const faults = linksBetween(members, (from, to) => (isMute ? from : to) === victim).map((link) => {
    const delay = at(fromMs).delayLink({ ...link, delayMs });
    return isCut || !allows(delay.fault) ? at(fromMs).cutOneWay(link) : delay;
  });
  const callsFrom = (ms: number, count: number): Step[] =>
    someOf(random, scene.operations, count).map((name) =>
      at(ms + upTo(random, unitMs >> 3, 8)).operation(oneOf(random, [victim, ...someOf(random, members, 1)]), name),
    );
  return [
    ...callsFrom(beginMs, random.below(3)),
    ...faults,
    ...callsFrom(fromMs, 2),
    ...[fromMs + 4, fromMs + (unitMs >> 1)].flatMap((ms) => writesAround(scene, ms)),
    // An early repair avoids an election, which would end the half-done operation.
    ...oneOf(random, [
      [at(fromMs + (unitMs >> 2)).healNetwork()],
      isMute ? restartAt(scene, oneOf(random, [victim, "all"]), untilMs) : [at(fromMs + (unitMs >> 3)).healNetwork()],
      [],
    ]),
  ];
}

/**
 * Each node takes a snapshot, perhaps twice, and no write follows. It must then start and vote with an empty log, and refuse
 * the victim, which has missed the last writes.
 */
export function emptyLogs(scene: Scene): Step[] {
  const { random, members, victim, fromMs, untilMs, unitMs } = scene;
  const cutMs = untilMs - (unitMs >> 3);
  return [
    at(fromMs).isolate(victim),
    ...[fromMs + 4, cutMs - (unitMs >> 3)].flatMap((ms) => writesAround(scene, ms)),
    ...someOf(random, snapshotOperationsOf(scene), 1).flatMap((name) =>
      [...members, ...someOf(random, members, 1)].map((target) => at(cutMs).operation(target, name)),
    ),
    at(untilMs).healNetwork(),
    ...restartAt(scene, oneOf(random, ["all", "all", "leader"]), untilMs + oneOf(random, [0, 0, unitMs >> 1])),
  ];
}
