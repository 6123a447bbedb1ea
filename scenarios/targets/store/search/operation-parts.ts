/*
 * The ways in which a round calls the operations of a store file. Each checkpoint undoes them, so operations that build on
 * each other must share a round.
 */

import { at } from "../../../plan/faults/timeline.ts";
import { between, oneOf, shuffled, someOf, upTo, withProbability } from "../../../random-values.ts";
import { linksBetween } from "../../../run/faults/machines.ts";
import {
  anyMomentMs,
  atEachNode,
  away,
  episodeFrom,
  oneVictim,
  restartAt,
  type Scene,
  type Step,
  several,
  snapshotsAt,
  writesAround,
} from "./scene.ts";
import { newKeys } from "./store-load.ts";

/** A second call of an operation meets what the first has left. An outage may follow while it is half done. */
export function operations(scene: Scene): Step[] {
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

/** The words with which store files name an operation that takes away the vote of its node. */
const removalNames = /remove|leave|demote|decommission|evict|retire|kick/i;

/**
 * Calls operations at one node after the other. They are mostly removals, which leave so few voters that each is needed. The
 * first node may miss the later ones. An election then follows among nodes that know different members.
 */
export function migration(scene: Scene): Step[] {
  const { random, members, operations, fromMs, untilMs, unitMs } = scene;
  const removals = operations.filter((name) => removalNames.test(name));
  const usual = someOf(random, removals.length > 0 && withProbability(random, 75) ? removals : operations, 1);
  const [missing = scene.victim, ...others] = shuffled(random, members);
  const targets = [missing, ...others].slice(0, between(random, { min: 2, max: 5 }));
  const gapMs = Math.floor((untilMs - fromMs) / targets.length);
  const faultMs = fromMs + gapMs * random.below(2);
  const faults = [
    at(faultMs).isolate(oneOf(random, [missing, missing, scene.victim])),
    at(faultMs).slowLinks("all", { delayMs: upTo(random, gapMs >> 1, 1 + (gapMs >> 3)) }),
  ];
  return [
    ...someOf(random, faults, oneOf(random, [0, 1, 1])),
    ...targets.flatMap((target, turn) => {
      const names = withProbability(random, turn === 0 ? 50 : 15) ? operations : usual;
      return someOf(random, names, 1).map((name) => at(fromMs + turn * gapMs).operation(target, name));
    }),
    ...[untilMs - gapMs, untilMs - 16].flatMap((ms) => writesAround(scene, ms)),
    ...oneOf(random, [
      restartAt(scene, "all", untilMs),
      restartAt(scene, oneOf(random, ["leader", "all"]), untilMs),
      // The removed nodes must not form a second cluster, not even after a restart.
      [
        at(untilMs).healNetwork(),
        at(untilMs).isolate("leader"),
        ...oneOf(random, [[], restartAt(scene, "all", untilMs)]),
        ...atEachNode(scene, { fromMs: untilMs + ((3 * unitMs) >> 1), calls: 2, sources: [newKeys(1)] }),
      ],
    ]),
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
    ...snapshotsAt(scene, [...members, ...someOf(random, members, 1)], cutMs),
    at(untilMs).healNetwork(),
    ...restartAt(scene, oneOf(random, ["all", "all", "leader"]), untilMs + oneOf(random, [0, 0, unitMs >> 1])),
  ];
}
