/*
 * The faults that a round can add to its outage, each with the calls that it needs.
 */
import { pageBytes } from "../../../disk/pages.ts";
import type { PlannedFault } from "../../../plan/faults/faults.ts";
import { at } from "../../../plan/faults/timeline.ts";
import { between, oneOf, someOf, upTo } from "../../../random-values.ts";
import {
  briefStalls,
  laggingConnections,
  rareStalls,
  sleepers,
  stallMsMax,
} from "../../../search/generate/host-faults.ts";
import { anyMember, anyTarget } from "../../../search/generate/swarm.ts";
import { succession } from "./election-scripts.ts";
import {
  anyMomentMs,
  atTarget,
  away,
  episodeFrom,
  failoverOutageMs,
  oneVictim,
  type Part,
  restartAt,
  type Scene,
  type Step,
  writesAround,
} from "./scene.ts";
import { largeWrites, newKeys, writes } from "./store-load.ts";

/** By the name that `features` of a plan has. */
export const faultParts = {
  secondOutage: { percent: 55, stepsOf: secondOutage },
  lateRestart: { percent: 45, isClosing: true, stepsOf: lateRestart },
  succession: { percent: 15, isClosing: true, stepsOf: succession },
  lastOutage: { percent: 20, isClosing: true, stepsOf: lastOutage },
  relapse: { percent: 15, stepsOf: relapse },
  diskError: { percent: 45, stepsOf: diskError },
  anyFault: { percent: 20, stepsOf: (it) => anyFault({ ...it, ...anyEpisode(it) }) },
  sleepers: { percent: 55, stepsOf: sleepThroughOutage },
  briefStalls: { percent: 40, stepsOf: (it) => throughout(briefStalls, it) },
  rareStalls: { percent: 15, stepsOf: (it) => throughout(rareStalls, it) },
  stalledReturn: { percent: 30, stepsOf: stalledReturn },
  laggingConnections: { percent: 25, stepsOf: (it) => laggingConnections.generate(anyEpisode(it), it) },
  slowLinks: { percent: 35, stepsOf: slowLinks },
  slowDisks: { percent: 30, stepsOf: slowDisks },
  stalledDisk: { percent: 25, stepsOf: stalledDisk },
  fullDisk: { percent: 15, stepsOf: fullDisk },
} as const satisfies { readonly [name: string]: Part };

const anyEpisode = (scene: Scene) => episodeFrom(anyMomentMs(scene), scene);

/** An episode of any class of faults. It mostly hits the victim. */
export function anyFault(scene: Scene): Step[] {
  const faults = someOf(scene.random, scene.classes, 1).flatMap((it) => it.generate(scene, scene));
  return [...faults, ...writesAround(scene, scene.fromMs)];
}

/** Adds an outage during the first one, or soon after it. */
function secondOutage(scene: Scene): Step[] {
  const { random, outages, members } = scene;
  const episode = anyEpisode(scene);
  const target = oneOf(random, [oneVictim(scene), "leader", ...someOf(random, members, 1)]);
  const write = { fromMs: episode.fromMs + upTo(random, 32) - 4, calls: 1, sources: [newKeys(1)] };
  return [write, ...someOf(random, outages, 1).flatMap((by) => away(scene, { by, target }, episode))];
}

/** Only a restart shows what the round has left on a disk. If all nodes restart, no other can hide a loss. */
function lateRestart(scene: Scene): Step[] {
  const { random, victim, untilMs, unitMs } = scene;
  const ms = untilMs + upTo(random, unitMs, 1 + (unitMs >> 3));
  return restartAt(scene, oneOf(random, [victim, anyMember(scene), "all"]), ms);
}

/**
 * All other faults end just as one node goes. The remaining nodes must recover without it, from whatever state the round has
 * left. With all nodes back, the healthiest one could lead and cure the others.
 */
function lastOutage(scene: Scene): Step[] {
  const { random, outages, members, untilMs: fromMs, unitMs, allows } = scene;
  const ways = members.length < 3 ? [] : outages.filter((by) => by !== "clogLinks");
  const repairs = [
    at(fromMs).healNetwork(),
    ...members.map((name) => at(fromMs).mendDisk(name)),
    at(fromMs).restart("all"),
  ];
  const target = anyTarget({ ...scene, aim: undefined });
  return someOf(random, ways, 1).flatMap((by) => [
    ...repairs.filter(({ fault }) => allows(fault)),
    ...away(scene, { by, target }, { fromMs, untilMs: fromMs + failoverOutageMs(unitMs) }),
  ]);
}

/** One call fails: that of a plain write, or a later step of an election, a snapshot or a catch-up. */
function diskError(scene: Scene): Step[] {
  const { random, freeMs, unitMs } = scene;
  const ms = oneOf(random, [freeMs + 4, anyMomentMs(scene)]);
  const error = oneOf(random, [
    at(ms).failFile(oneOf(random, [oneVictim(scene), "leader"]), { call: oneOf(random, ["any", "sync"]) }),
    at(ms).interrupt({ after: "synced", by: "failDisk", count: upTo(random, 6), forMs: unitMs }),
  ]);
  return [error, ...writesAround(scene, ms), { waitsUntilMs: ms + (unitMs >> 1) }];
}

/** A full disk still takes a write that fits into the last block of a file. So some of these writes need a new block. */
function fullDisk(scene: Scene): Step[] {
  const { random, beginMs, untilMs, unitMs, valueBytesMax } = scene;
  // A later crash shows a write that was dropped, but it cures a node that refuses all further writes.
  const ms = oneOf(random, [beginMs + 4, untilMs + unitMs]);
  const [target, episode] = [oneVictim(scene), episodeFrom(ms, scene)];
  const sources = [largeWrites(1, Math.min(valueBytesMax, 2 * pageBytes)), newKeys(1)];
  return [at(episode.fromMs).fillDisk(target), { ...episode, calls: 6, sources }, at(episode.untilMs).mendDisk(target)];
}

/** Some event loops of the victim sleep through its outage, and then find several of their events ready. */
function sleepThroughOutage(scene: Scene): Step[] {
  const { random, beginMs, fromMs, unitMs } = scene;
  const untilMs = scene.untilMs + between(random, { min: 0, max: unitMs });
  const target = oneVictim(scene);
  return [
    ...sleepers(target, { fromMs: beginMs, untilMs }, random),
    { fromMs: beginMs + 1, untilMs: (beginMs + fromMs) >> 1, calls: 2, sources: [writes(1)] },
    ...atTarget(scene, target, { fromMs: untilMs - upTo(random, unitMs), calls: 1, sources: [newKeys(1)] }),
    // The healing does not wake sleepers. The round waits for them, or they would use up the time limits of the checks.
    { waitsUntilMs: Math.max(untilMs, untilMs + Math.ceil((untilMs - beginMs) / 3) - 2 * unitMs) },
  ];
}

/** Moves faults that are made for a whole run into the round. */
const throughout = (faultsOf: (scene: Scene) => readonly PlannedFault[], scene: Scene): PlannedFault[] =>
  faultsOf({ ...scene, safetyMs: scene.untilMs + scene.unitMs - scene.beginMs }).map(({ atMs, fault }) => ({
    atMs: atMs + scene.beginMs,
    fault,
  }));

/**
 * Some steps stall from before the outage, or from its end, until the victim has caught up. A large server needs a small share
 * of sites, so that its other threads go on. A small server needs a large one.
 */
function stalledReturn(scene: Scene): Step[] {
  const { random, beginMs, untilMs, unitMs } = scene;
  const [ms, endMs] = [
    oneOf(random, [beginMs, untilMs]),
    untilMs + between(random, { min: unitMs >> 2, max: 2 * unitMs }),
  ];
  const byMs = Math.min(stallMsMax, endMs - ms);
  const how = { byMs, restMs: 8 * byMs, forMs: unitMs >> 1, percent: oneOf(random, [3, 10, 30]) };
  const target = oneOf(random, [oneVictim(scene), oneVictim(scene), "leader"]);
  return [at(ms).stall(target, how), ...writesAround(scene, ms + 8), { waitsUntilMs: endMs }];
}

/** The victim catches up over narrow links, until it or the leader fails again. A transfer then ends between two chunks. */
function relapse(scene: Scene): Step[] {
  const { random, outages, untilMs, unitMs } = scene;
  const victim = oneVictim(scene);
  const episode = episodeFrom(untilMs + between(random, { min: unitMs >> 4, max: unitMs }), scene);
  const target = oneOf(random, [victim, "leader"]);
  return [
    at(untilMs).slowLinks(victim, { delayMs: unitMs >> 4, bytesPerSecond: upTo(random, 100_000, 10_000) }),
    ...someOf(random, outages, 1).flatMap((by) => away(scene, { by, target }, episode)),
    at(episode.untilMs).healNetwork(),
  ];
}

/** A delay widens the moments in which only one node has an entry or an answer. The end of a cut also ends the delay. */
function slowLinks({ random, beginMs, untilMs, unitMs }: Scene): Step[] {
  const delayMs = between(random, { min: unitMs >> 6, max: unitMs >> 3 });
  return [
    ...[beginMs, untilMs].map((ms) => at(ms).slowLinks("all", { delayMs })),
    { waitsUntilMs: untilMs + (unitMs >> 1) },
  ];
}

/** Other faults and calls then fall between the steps of a write. */
function slowDisks({ random, members, beginMs, unitMs }: Scene): Step[] {
  return members.map((name) => at(beginMs).slowDisk(name, upTo(random, Math.min(200, unitMs >> 4), 8)));
}

/** One disk lags so far that the other nodes commit without it, and a role can change during one sync. */
function stalledDisk(scene: Scene): Step[] {
  const { random, freeMs, unitMs } = scene;
  const ms = oneOf(random, [freeMs, anyMomentMs(scene)]);
  const how = { call: "sync", byMs: upTo(random, 2 * unitMs, 1 + (unitMs >> 3)) } as const;
  return [at(ms).slowFile(oneOf(random, [oneVictim(scene), "leader"]), how), { waitsUntilMs: ms + unitMs }];
}
