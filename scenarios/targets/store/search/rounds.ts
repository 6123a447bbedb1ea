/*
 * The rounds of a run. Each has one outage or pattern, chooses each further part at random, and ends at a checkpoint. So any
 * two parts can meet, and each round begins with a healthy cluster.
 */

import type { PlannedFault } from "../../../plan/faults/faults.ts";
import { at } from "../../../plan/faults/timeline.ts";
import { between, someOf, upTo, withProbability } from "../../../random-values.ts";
import { isCrash } from "../../../search/generate/outages.ts";
import { anyMember } from "../../../search/generate/swarm.ts";
import { anyFault } from "./fault-parts.ts";
import { type Choice, type PartName, partNames, parts } from "./parts.ts";
import { anyPattern } from "./patterns.ts";
import { away, failoverOutageMs, type Scene, type Stage, type Step, several } from "./scene.ts";
import { secondCrash } from "./second-crash.ts";
import type { Volley } from "./volleys.ts";

/** The faults and calls of some rounds. */
export interface Rounds {
  readonly faults: readonly PlannedFault[];
  readonly volleys: readonly Volley[];
  readonly untilMs: number;
}

/** Returns a round with a pattern and few random parts, or with a random outage and many. */
export function anyChoice(stage: Stage): Choice {
  const { random, outages, unitMs, pace } = stage;
  const pattern = anyPattern(stage);
  if (pattern !== undefined)
    return { ...pattern, parts: [...pattern.parts, ...anyParts(stage).filter(() => withProbability(random, 10))] };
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

const anyParts = ({ random }: Stage): PartName[] =>
  partNames.filter((name) => !("example" in parts[name]) && withProbability(random, parts[name].percent));

/** Adds some of the optional parts that the store can have to each round. */
export function withOptionalParts(choices: readonly Choice[], { random: ofRun, allows }: Stage): Choice[] {
  const possible = partNames.filter((name) => {
    const part = parts[name];
    return "example" in part && allows(part.example.fault);
  });
  return choices.map((choice, position) => {
    const added = possible.filter((name) => withProbability(ofRun.fork(`${name}/${position}`), parts[name].percent));
    return { ...choice, parts: [...choice.parts, ...added] };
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
  const all = { victim: "all", lengthMs: 1 };
  return [{ ...all, by: undefined, script: secondCrash, parts: [] }, ...rounds.map((parts) => ({ ...all, by, parts }))];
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

function roundOf(choice: Choice, stage: Stage, beginMs: number): Rounds {
  const { by, script = anyFault, victim, lengthMs, parts: chosen } = choice;
  const { random, members, unitMs, pace, allows } = stage;
  const fromMs = beginMs + Math.max(leadMsMin, unitMs >> 2);
  const aim = members.includes(victim) ? victim : undefined;
  const hasBacklog = chosen.includes("backlog");
  const sparesBacklog = hasBacklog && victim !== "all" && members.length > 1 && withProbability(random, 80);
  const freeMs = sparesBacklog ? fromMs + Math.min(lengthMs, (3 * unitMs) >> 1) : beginMs;
  const scene: Scene = { ...stage, aim, victim, hasBacklog, beginMs, freeMs, fromMs, untilMs: fromMs + lengthMs };
  // In real time, calls cost little, and faults come too late for calls that are aimed at them.
  const names = new Set<PartName>(pace.plansDelays ? chosen : [...chosen, "steadyLoad"]);
  const isAllowed = (step: Step): boolean => !("fault" in step) || allows(step.fault);
  const steps: Step[] = by === undefined ? script(scene).filter(isAllowed) : away(scene, { by, target: victim }, scene);
  for (const name of partNames.filter((it) => names.has(it))) {
    const followed = "isClosing" in parts[name] ? steps.filter((step) => !("calls" in step)) : [];
    const untilMs = Math.max(scene.untilMs, ...followed.map(lastMsOf));
    const own = parts[name].stepsOf({ ...scene, untilMs, random: random.fork(name) });
    if (own.every(isAllowed)) steps.push(...own);
  }
  // The healing also undoes operations, so some rounds first give the nodes time to act on them.
  const restMs = withProbability(random, 20) ? 2 * unitMs : unitMs >> 3;
  return {
    faults: steps.filter((step) => "fault" in step),
    volleys: steps.filter((step) => "calls" in step),
    untilMs: Math.max(scene.untilMs, ...steps.map(lastMsOf)) + restMs,
  };
}

/** The calls that precede an outage need this time. */
const leadMsMin = 220;

const lastMsOf = (step: Step): number =>
  "fault" in step ? step.atMs : "calls" in step ? (step.untilMs ?? step.fromMs) : step.waitsUntilMs;
