/*
 * The rounds of a run. Each has one outage, chooses each further part at random, and ends at a checkpoint. So any two
 * parts can meet, and each round begins with a healthy cluster.
 */
import type { Outage } from "../../generate/outages.ts";
import { anyMember } from "../../generate/swarm.ts";
import type { PlannedFault } from "../../plan/faults.ts";
import { at } from "../../plan/timeline.ts";
import { between, someOf, upTo, withProbability } from "../../random-values.ts";
import { anyFault, faultParts } from "./fault-parts.ts";
import { loadParts } from "./load-parts.ts";
import { operationParts } from "./operation-parts.ts";
import { isCrash } from "./repertoire.ts";
import { away, failoverOutageMs, type Part, type Scene, type Stage, type Step, several } from "./scene.ts";
import { stepParts } from "./step-parts.ts";
import type { Volley } from "./volleys.ts";

const parts = { ...loadParts, ...faultParts, ...stepParts, ...operationParts };
type PartName = keyof typeof parts;

/** All parts, in the order in which a round adds them. */
export const partNames = Object.keys(parts).filter((name): name is PartName => name in parts);

/** What distinguishes one round from another. */
export interface Choice {
  /** Undefined: an episode of any class of faults takes the place of the outage. */
  readonly by: Outage | undefined;
  readonly victim: string;
  readonly lengthMs: number;
  readonly parts: readonly PartName[];
}

/** The faults and calls of some rounds. */
export interface Rounds {
  readonly faults: readonly PlannedFault[];
  readonly volleys: readonly Volley[];
  readonly untilMs: number;
}

/** Returns a round with a random outage and random parts. */
export function anyChoice(stage: Stage): Choice {
  const { random, outages, unitMs, pace } = stage;
  const [by] = someOf(random, outages, withProbability(random, 80) ? 1 : 0);
  const hitsAll = by !== undefined && isCrash(by) && withProbability(random, 20);
  const victim = hitsAll ? "all" : withProbability(random, 35) ? "leader" : anyMember(stage);
  const chosen = anyParts(stage);
  const [briefMs, usualMs] = [
    upTo(random, unitMs, unitMs >> 5),
    between(random, { min: unitMs >> 1, max: 3 * unitMs }),
  ];
  const neededMs = chosen.includes("backlog")
    ? (usualMs + 3 * unitMs) >> 1
    : withProbability(random, 20)
      ? briefMs
      : usualMs;
  // A few outages outlast the long timers of a server, such as those of its sessions.
  const waitMs = withProbability(random, 2) ? upTo(random, pace.waitsMsMax, 2_000) : 0;
  return { by, victim, lengthMs: (hitsAll ? briefMs : neededMs) + waitMs, parts: chosen };
}

function anyParts({ random }: Stage): PartName[] {
  const hasBacklog = withProbability(random, parts.backlog.percent);
  return partNames.filter((name) => {
    const { percent, percentWithBacklog = percent }: Part = parts[name];
    return name === "backlog" ? hasBacklog : withProbability(random, hasBacklog ? percentWithBacklog : percent);
  });
}

/** Cuts off, pauses, shuts down and kills the leader. */
export function failovers({ outages, unitMs }: Stage): Choice[] {
  const ways = (["isolate", "pause", "terminate", "kill"] as const).filter((by) => outages.includes(by));
  const reads = ["steadyLoad", "readsAtReturn", "readsAfterNews"] as const;
  // A restart would cure a node that a large value has blocked. The later rounds restart nodes with these values.
  const large = ways.findLast((by) => !isCrash(by)) ?? ways[0];
  return ways.map((by) => ({
    by,
    victim: "leader",
    lengthMs: failoverOutageMs(unitMs),
    parts: [
      ...reads,
      ...(by === large ? (["largeValues"] as const) : []),
      ...(by === ways.at(-1) ? (["missedDelete"] as const) : []),
    ],
  }));
}

/** A run of `restarts` starts about this many nodes again. These starts are most of its cost. */
const restartsMax = 10;

/**
 * All nodes crash again and again, while slow syncs keep writes in flight, and start under dense reads. A single power loss
 * would rarely show a missing sync between data and its commit record.
 */
export function restarts({ outages, members }: Stage): Choice[] {
  const by = (["powerLoss", "kill"] as const).find((it) => outages.includes(it));
  if (by === undefined) return [];
  const busy = ["slowDisks", "commits", "readsAfterNews"] as const;
  const rounds: Choice["parts"][] = [
    ...several(2, () => [...busy, "steadyLoad"] as const),
    ...several(Math.ceil(restartsMax / members.length) - 3, () => busy),
    // The sync of any later write would also save this delete.
    ["missedDelete"],
  ];
  return rounds.map((chosen) => ({ by, victim: "all", lengthMs: 1, parts: chosen }));
}

/** Puts the rounds one after the other. The end of the run takes the place of the last checkpoint. */
export function inRounds(choices: readonly Choice[], stage: Stage, firstMs: number): Rounds {
  let rounds: Rounds = { faults: [], volleys: [], untilMs: firstMs };
  for (const [position, choice] of choices.entries()) {
    const next = roundOf(choice, { ...stage, random: stage.random.fork(`round/${position}`) }, rounds.untilMs + 1);
    rounds = {
      faults: [...rounds.faults, ...(position > 0 ? [at(rounds.untilMs).healAll()] : []), ...next.faults],
      volleys: [...rounds.volleys, ...next.volleys],
      untilMs: next.untilMs,
    };
  }
  return rounds;
}

function roundOf({ by, victim, lengthMs, parts: chosen }: Choice, stage: Stage, beginMs: number): Rounds {
  const { random, members, unitMs, pace, allows } = stage;
  const fromMs = beginMs + Math.max(leadMsMin, unitMs >> 2);
  const aim = members.includes(victim) ? victim : undefined;
  const sparesBacklog =
    chosen.includes("backlog") && victim !== "all" && members.length > 1 && withProbability(random, 80);
  const freeMs = sparesBacklog ? fromMs + ((3 * unitMs) >> 1) : beginMs;
  const scene: Scene = { ...stage, aim, victim, beginMs, freeMs, fromMs, untilMs: fromMs + lengthMs };
  // In real time, calls cost little, and faults come too late for calls that are aimed at them.
  const names = new Set<PartName>(pace.plansDelays ? chosen : [...chosen, "steadyLoad"]);
  const steps: Step[] = by === undefined ? anyFault(scene) : away(scene, { by, target: victim }, scene);
  for (const name of [...names].sort((a, b) => Number(isClosing(a)) - Number(isClosing(b)))) {
    const followed = isClosing(name) ? steps.filter((step) => "fault" in step) : [];
    const untilMs = Math.max(scene.untilMs, ...followed.map(lastMsOf));
    const own = parts[name].stepsOf({ ...scene, untilMs, random: random.fork(name) });
    if (own.every((step) => !("fault" in step) || allows(step.fault))) steps.push(...own);
  }
  // The healing also undoes operations, so some rounds first give the nodes time to act on them.
  const restMs = withProbability(random, 20) ? 2 * unitMs : unitMs >> 3;
  return {
    faults: steps.filter((step) => "fault" in step),
    volleys: steps.filter((step) => "calls" in step),
    untilMs: Math.max(...steps.map(lastMsOf)) + restMs,
  };
}

const isClosing = (name: PartName): boolean => "isClosing" in parts[name];

/** The calls that precede an outage need this time. */
const leadMsMin = 220;

const lastMsOf = (step: Step): number =>
  "fault" in step ? step.atMs : "calls" in step ? (step.untilMs ?? step.fromMs) : step.waitsUntilMs;
