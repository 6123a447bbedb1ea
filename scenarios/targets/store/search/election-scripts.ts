/*
 * Sequences of faults that test the safety rules of elections. Each can take the place of a round's outage.
 */

import { at } from "../../../plan/faults/timeline.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../../../random-values.ts";
import { electionPollMs } from "../../../run/elections.ts";
import { linksBetween } from "../../../run/faults/machines.ts";
import { isCrash } from "../../../search/generate/outages.ts";
import { anyMember } from "../../../search/generate/swarm.ts";
import { gets } from "../../../search/generate/workload/register.ts";
import { stopsProcess } from "./repertoire.ts";
import {
  atEachNode,
  atTarget,
  away,
  failoverOutageMs,
  restartAt,
  type Scene,
  type Step,
  several,
  sidesOf,
} from "./scene.ts";
import { newKeys, writes } from "./store-load.ts";

/**
 * Two sides that cannot hear each other compete for the victim's vote. It either restarts while its first vote is in flight, or
 * that vote arrives a whole term late.
 */
export function rivals(scene: Scene): Step[] {
  const { random, victim, outages, fromMs, untilMs, unitMs } = scene;
  const [first, second] = sidesOf(scene, victim);
  const crossing = linksBetween([...first, ...second], (from, to) => first.includes(from) !== first.includes(to));
  const delayMs = between(random, { min: unitMs >> 3, max: unitMs >> 2 });
  // The first sync or log line of an election is that of a candidate.
  const moment = { after: oneOf(random, ["synced", "newLineLogged"]), delayMs: 16 + random.below(delayMs + 48) };
  const restart = someOf(random, outages.filter(isCrash), 1).flatMap((by) => [
    ...[...first, ...second].map((to) => at(fromMs).delayLink({ from: victim, to, delayMs })),
    at(fromMs + (unitMs >> 2)).interrupt({ ...moment, by, target: victim, forMs: 1 }),
  ]);
  const lateVote = first.flatMap((name) => [
    at(fromMs).delayLink({ from: victim, to: name, delayMs: 6 * delayMs }),
    at(fromMs + unitMs).cutOneWay({ from: name, to: victim }),
  ]);
  const written = { fromMs: fromMs + unitMs, untilMs: untilMs - (unitMs >> 2) };
  return [
    ...restartAt(scene, "leader", fromMs),
    ...crossing.map((link) => at(fromMs).cutOneWay(link)),
    ...(withProbability(random, 70) ? restart : lateVote),
    ...atEachNode(scene, { ...written, calls: 3, sources: [newKeys(1)] }),
  ];
}

/** Slow links let the first elections without the leader end in a split vote. The next one must succeed. */
export function splitVote(scene: Scene): Step[] {
  const { random, outages, fromMs, untilMs, unitMs } = scene;
  // The leader is stopped and not isolated, because `healNetwork` would end an isolation too early.
  return someOf(random, outages.filter(stopsProcess), 1).flatMap((by) => [
    ...away(scene, { by, target: "leader" }, { fromMs, untilMs: untilMs + failoverOutageMs(unitMs) }),
    at(fromMs).slowLinks("all", { delayMs: between(random, { min: unitMs >> 3, max: unitMs >> 2 }) }),
    at(untilMs).healNetwork(),
  ]);
}

/**
 * Three leaders in a row are cut off, as in figure 8 of the Raft paper. The first two keep entries that no other node has. The
 * third spreads some of its old entries, and the second can then return to overwrite them.
 */
export function shortTerms(scene: Scene): Step[] {
  const { random, operations, fromMs, untilMs, unitMs } = scene;
  // The first messages of a leader must still be in flight when the run learns of its election.
  const linkMs = electionPollMs(unitMs);
  const secondMs = fromMs + between(random, { min: unitMs, max: (3 * unitMs) >> 1 });
  const thirdMs = untilMs - ((5 * unitMs) >> 2);
  const cutOffNext = (ms: number, delayMs: number): Step[] => [
    at(ms).slowLinks("all", { delayMs: linkMs }),
    // The interrupt's repair would heal all links, so `forMs` outlasts the round. The next `healNetwork` ends this cut.
    at(ms).interrupt({ after: "leaderElected", by: "isolate", delayMs, forMs: 20 * unitMs }),
  ];
  const write = { calls: 1, keys: 1, sources: [writes(1)] };
  return [
    ...[fromMs, secondMs, thirdMs].flatMap((ms) => [at(ms).healNetwork(), at(ms).isolate("leader")]),
    ...cutOffNext(fromMs, 0),
    ...cutOffNext(secondMs, between(random, { min: linkMs, max: 8 * linkMs })),
    ...several(oneOf(random, [1, 6]), () => atEachNode(scene, { ...write, fromMs: fromMs + 4 })).flat(),
    ...atEachNode(scene, { ...write, fromMs: secondMs - upTo(random, unitMs >> 3, 8) }),
    ...someOf(random, operations, oneOf(random, [0, 0, 1])).map((name) => at(fromMs + 4).operation("leader", name)),
    ...atEachNode(scene, { fromMs: untilMs, calls: 1, keys: 1, sources: [gets(1)] }),
  ];
}

/** The answers to the leader's last messages arrive after its successor has taken writes. They must not confirm a read. */
export function lateAnswers(scene: Scene): Step[] {
  const { random, members, fromMs, untilMs, unitMs } = scene;
  const sentMs = fromMs - between(random, { min: unitMs >> 4, max: unitMs >> 2 });
  const readMs = sentMs + untilMs - fromMs;
  const written = { fromMs: readMs - (unitMs >> 3), untilMs: readMs - (unitMs >> 5) };
  return [
    ...members.map((from) => at(sentMs).delayLink({ from, to: "leader", delayMs: untilMs - fromMs })),
    ...members.map((to) => at(fromMs).cutOneWay({ from: "leader", to })),
    ...atEachNode(scene, { ...written, keys: 1, calls: 2, sources: [writes(1)] }),
    // One read waits for the late answers, and one follows them.
    ...[readMs, untilMs].flatMap((ms) => atEachNode(scene, { fromMs: ms, keys: 1, calls: 1, sources: [gets(1)] })),
  ];
}

/** The other nodes restart just as the victim is cut off. They must refuse writes until its lease for reads has ended. */
export function forgottenLease(scene: Scene): Step[] {
  const { members, victim, fromMs, untilMs } = scene;
  const others = members.filter((name) => name !== victim);
  const write = { keys: 1, calls: 1, sources: [writes(1)] };
  // A write can hang until its timeout, so each has a client of its own.
  const timesMs = [1, 2, 3, 4, 5].map((step) => fromMs + Math.floor((step * (untilMs - fromMs)) / 7));
  return [
    ...atTarget(scene, victim, { ...write, fromMs: scene.beginMs }),
    ...away(scene, { by: "isolate", target: victim }, scene),
    ...others.flatMap((name) => restartAt(scene, name, fromMs + 1)),
    ...others.flatMap((name) => timesMs.flatMap((ms) => atTarget(scene, name, { ...write, fromMs: ms }))),
    ...atTarget(scene, victim, { fromMs, untilMs, keys: 1, calls: 12, sources: [gets(1)] }),
  ];
}

/**
 * The victim helps one side to commit writes, and then joins the other side, perhaps after a crash. Only the victim has those
 * writes there, so it must have kept them, and it must become the leader.
 */
export function succession(scene: Scene): Step[] {
  const { random, unitMs, allows } = scene;
  const pivot = anyMember(scene);
  const [first, second] = sidesOf(scene, pivot);
  if (second.length === 0) return [];
  const fromMs = scene.untilMs + upTo(random, unitMs >> 1, 32);
  const swapMs = fromMs + oneOf(random, [upTo(random, unitMs >> 2, 64), (5 * unitMs) >> 2]);
  // With a slow disk, the crash falls between an early acknowledgement and its sync.
  const slow = [at(swapMs - 64).slowDisk(pivot, oneOf(random, [8, 100, 100])), at(swapMs).slowDisk(pivot, 0)];
  const outages = scene.outages.includes("powerLoss") ? (["powerLoss"] as const) : scene.outages;
  const crash = [...restartAt({ ...scene, outages }, pivot, swapMs), ...slow.filter(({ fault }) => allows(fault))];
  return [
    at(fromMs).partition([pivot, ...first], second),
    ...atTarget(scene, pivot, { fromMs: swapMs - upTo(random, 64, 16), calls: 3, sources: [newKeys(1)] }),
    at(swapMs).healNetwork(),
    at(swapMs).partition(first, [pivot, ...second]),
    ...(withProbability(random, 60) ? crash : []),
    ...atEachNode(scene, { fromMs: swapMs + ((5 * unitMs) >> 2), calls: 2, sources: [gets(2), writes(1)] }),
    { waitsUntilMs: swapMs + ((3 * unitMs) >> 1) },
  ];
}
