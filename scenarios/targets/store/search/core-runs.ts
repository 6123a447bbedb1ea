/*
 * The runs of a core. They cost little, so each is one dense series of faults under a steady load, and draws its own mix:
 * which faults it has at all, how often they come, and which share of the messages is lost, late or repeated.
 */
import type { Fault, PlannedFault } from "../../../plan/faults/faults.ts";
import { anyClient, anyNode } from "../../../plan/faults/messages.ts";
import { at } from "../../../plan/faults/timeline.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../../../random-values.ts";
import type { Outage } from "../../../search/generate/outages.ts";
import { anyMember } from "../../../search/generate/swarm.ts";
import { gets } from "../../../search/generate/workload/register.ts";
import { anyFault } from "./fault-parts.ts";
import type { Choice } from "./parts.ts";
import { atEachNode, away, type Scene, type Stage, type Step, several } from "./scene.ts";
import { newKeys, writes } from "./store-load.ts";
import { storm } from "./storms.ts";
import type { Volley } from "./volleys.ts";

/** @param isAimed its faults are the moves of a storm, which aim at the steps of elections */
export function coreRun({ random, unitMs, knowsLeader }: Stage, isAimed: boolean): Choice[] {
  const faultsOf = isAimed ? storm : oneOf(random, [chase, chase, chase, bounces, bounces, randomFaults, randomFaults]);
  const script = (scene: Scene): Step[] => [faultsOf, operations, messageFaults, load].flatMap((part) => part(scene));
  // A short run has as many calls as a long one. Without a leader, calls conflict only if they overlap.
  const units = oneOf(random, knowsLeader || isAimed ? [10, 20, 20] : [3, 8, 20]);
  return [{ by: undefined, script, victim: "leader", lengthMs: units * unitMs, parts: [] }];
}

const callsOfRun = 160;
/** With so many keys, a read usually comes before the write that would hide a lost or a repeated one. */
const manyKeys = 12;

/**
 * A client waits only briefly for an answer, so that its calls meet many faults. Most calls go to a node that claims to
 * lead, because a deposed leader then gets writes that it cannot commit, and reads that it must not answer.
 */
function load(scene: Scene): Step[] {
  const { random, untilMs, unitMs, knowsLeader } = scene;
  const waitsMs = oneOf(random, [unitMs >> 1, 2 * unitMs]);
  const series = () => ({ fromMs: upTo(random, scene.fromMs), untilMs, waitsMs });
  const mix = oneOf<Pick<Volley, "sources" | "keys">>(random, [
    { sources: scene.sources },
    { sources: [newKeys(3), gets(1)] },
    { sources: [writes(3), gets(3), newKeys(2)], keys: manyKeys },
  ]);
  const clients = between(random, { min: 3, max: 6 });
  const aimed = (followsClaim: "newest" | "oldest") => knowsLeader && { followsClaim };
  const calls = Math.ceil(callsOfRun / clients);
  const reads = { ...mix, sources: [gets(1)] };
  return [
    ...several(clients - 1, () => ({ ...series(), ...mix, calls, ...aimed(oneOf(random, ["newest", "oldest"])) })),
    { ...series(), ...mix, calls },
    { ...series(), ...reads, calls: 30, ...aimed("oldest") },
    ...(withProbability(random, 25) ? atEachNode(scene, { ...series(), ...reads, calls: 20 }) : []),
  ];
}

/** Each kind has its own rate, which is zero in many runs. Under too many faults, a cluster commits nothing, so no loss can show. */
function messageFaults({ random, fromMs, untilMs, unitMs }: Scene): PlannedFault[] {
  const lateMs = (): number => oneOf(random, [unitMs >> 3, unitMs, 4 * unitMs]);
  const [nodes, requests, answers] = [
    { from: anyNode, to: anyNode },
    { from: anyClient, to: anyNode },
    { from: anyNode, to: anyClient },
  ];
  const rare = { ...nodes, onlyRare: true };
  const shares: readonly (readonly [Fault, readonly number[]])[] = [
    [{ fault: "loseMessage", ...nodes }, [0, 1, 10]],
    [{ fault: "loseMessage", ...rare }, [0, 0, 25]],
    [{ fault: "loseMessage", ...requests }, [0, 0, 1]],
    [{ fault: "loseMessage", ...answers }, [0, 2, 10]],
    [{ fault: "delayMessage", ...nodes, byMs: lateMs() }, [0, 2, 10]],
    [{ fault: "delayMessage", ...rare, byMs: lateMs() }, [0, 10, 40]],
    [{ fault: "delayMessage", ...requests, byMs: lateMs() }, [0, 5]],
    [{ fault: "delayMessage", ...answers, byMs: unitMs }, [0, 10]],
    [{ fault: "repeatMessage", ...nodes, byMs: lateMs() }, [0, 2]],
    [{ fault: "repeatMessage", ...rare, byMs: lateMs() }, [0, 30]],
    [{ fault: "repeatMessage", ...requests, byMs: oneOf(random, [unitMs, 4 * unitMs]) }, [0, 20, 100]],
  ];
  const kindsPercent = oneOf(random, [40, 100]);
  return shares.flatMap(([fault, percents]) => {
    const [percent = 0] = withProbability(random, kindsPercent) ? someOf(random, percents, 1) : [];
    return percent === 0 ? [] : { atMs: fromMs, fault: { ...fault, percent, forMs: untilMs - fromMs } };
  });
}

function slowDisks({ random, members, fromMs, unitMs }: Scene): PlannedFault[] {
  const syncMs = oneOf(random, [0, unitMs >> 6, unitMs >> 4]);
  return syncMs === 0 ? [] : members.map((name) => at(fromMs).slowDisk(name, syncMs));
}

/**
 * Each leader fails soon after its election, just as the previous one returns. So the nodes commit a little in each term,
 * and their logs keep diverging. Some leaders fail before their first message has arrived.
 */
function chase(scene: Scene): Step[] {
  const { random, outages, unitMs, knowsLeader } = scene;
  const termMs = oneOf(random, [unitMs, unitMs + (unitMs >> 1)]);
  const [earlyPercent, otherPercent] = [oneOf(random, [0, 40]), oneOf(random, [0, 0, 40])];
  const anyWay = (): Outage[] =>
    outages.includes("isolate") && !withProbability(random, otherPercent) ? ["isolate"] : someOf(random, outages, 1);
  const steps: Step[] = slowDisks(scene);
  for (let fromMs = scene.fromMs; fromMs < scene.untilMs;) {
    const untilMs = fromMs + between(random, { min: 1 + (termMs >> 1), max: 1 + termMs + (termMs >> 1) });
    const target = knowsLeader ? "leader" : anyMember(scene);
    const early = { after: "leaderElected", delayMs: oneOf(random, [0, upTo(random, 1 + (unitMs >> 2))]) } as const;
    for (const by of anyWay()) steps.push(...away(scene, { by, target }, { fromMs, untilMs }));
    for (const by of withProbability(random, earlyPercent) ? anyWay() : [])
      steps.push(at(fromMs).interrupt({ ...early, by, forMs: unitMs }));
    fromMs = untilMs;
  }
  return steps;
}

/** Nodes lose power between two of their steps and return at once, while the messages of those steps are still on their way. */
function bounces(scene: Scene): Step[] {
  const { random, fromMs, untilMs } = scene;
  const bounce = (): PlannedFault =>
    at(between(random, { min: fromMs, max: untilMs })).interrupt({
      after: oneOf(random, ["hostCalled", "synced"]),
      by: oneOf(random, ["powerLoss", "powerLoss", "powerLossOfAll"]),
      count: upTo(random, 8),
      delayMs: oneOf(random, [0, upTo(random, 8)]),
      forMs: 1,
    });
  return [...slowDisks(scene), ...several(oneOf(random, [12, 30]), bounce)];
}

/** The faults overlap, because each has its own length. */
function randomFaults(scene: Scene): Step[] {
  const { random, outages, unitMs } = scene;
  const meanMs = oneOf(random, [unitMs >> 1, unitMs]);
  const ways = someOf(random, outages, 5);
  const steps: Step[] = slowDisks(scene);
  for (let fromMs = scene.fromMs; fromMs < scene.untilMs; fromMs += 1 + random.below(2 * meanMs)) {
    const lengthMs = 1 + random.below(oneOf(random, [unitMs >> 4, unitMs, 3 * unitMs]));
    const episode = { fromMs, untilMs: Math.min(scene.untilMs, fromMs + lengthMs) };
    const [by] = someOf(random, ways, 1);
    const target = oneOf(random, ["leader", "leader", anyMember(scene), anyMember(scene), anyMember(scene), "all"]);
    const isPlain = by !== undefined && withProbability(random, 75);
    steps.push(...(isPlain ? away(scene, { by, target }, episode) : anyFault({ ...scene, ...episode })));
  }
  return steps;
}

const operations = (scene: Scene): PlannedFault[] =>
  scene.operations.flatMap((name) =>
    several(3, () =>
      at(between(scene.random, { min: scene.fromMs, max: scene.untilMs })).operation(anyMember(scene), name),
    ),
  );
