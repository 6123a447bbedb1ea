/*
 * The runs of a core. They cost little, so each is one dense series of faults under a steady load, and draws its own mix:
 * which faults it has at all, how often they come, and which share of the messages is lost, late or repeated.
 */
import type { Fault, PlannedFault } from "../../../plan/faults/faults.ts";
import { anyClient, anyNode } from "../../../plan/faults/messages.ts";
import { at } from "../../../plan/faults/timeline.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../../../random-values.ts";
import { anyMember } from "../../../search/generate/swarm.ts";
import { gets } from "../../../search/generate/workload/register.ts";
import { anyFault } from "./fault-parts.ts";
import type { Choice } from "./parts.ts";
import { atEachNode, away, type Scene, type Stage, type Step, several } from "./scene.ts";
import { storm } from "./storms.ts";

/** @param isAimed its faults are the moves of a storm, which aim at the steps of elections */
export const coreRun = ({ unitMs }: Stage, isAimed: boolean): Choice[] => [
  {
    by: undefined,
    script: (scene) => [...(isAimed ? storm(scene) : randomFaults(scene)), ...messageFaults(scene), ...load(scene)],
    victim: "leader",
    lengthMs: 20 * unitMs,
    parts: [],
  },
];

/** A client waits only briefly for an answer, so that its calls meet many faults. The readers see what a node answers while it is cut off. */
function load(scene: Scene): Step[] {
  const { random, untilMs, unitMs, sources } = scene;
  const series = () => ({ fromMs: upTo(random, scene.fromMs), untilMs, waitsMs: oneOf(random, [unitMs, 2 * unitMs]) });
  const calls = oneOf(random, [25, 50, 80]);
  const readers = withProbability(random, 50) ? atEachNode(scene, { ...series(), calls: 30, sources: [gets(1)] }) : [];
  return [...several(between(random, { min: 2, max: 4 }), () => ({ ...series(), calls, sources })), ...readers];
}

/** Each kind has its own rate, which is zero in many runs. */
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
    [{ fault: "loseMessage", ...answers }, [0, 0, 2]],
    [{ fault: "delayMessage", ...nodes, byMs: lateMs() }, [0, 2, 10]],
    [{ fault: "delayMessage", ...rare, byMs: lateMs() }, [0, 10, 40]],
    [{ fault: "delayMessage", ...requests, byMs: lateMs() }, [0, 5]],
    [{ fault: "delayMessage", ...answers, byMs: unitMs }, [0, 10]],
    [{ fault: "repeatMessage", ...nodes, byMs: lateMs() }, [0, 2]],
    [{ fault: "repeatMessage", ...rare, byMs: lateMs() }, [0, 30]],
    [{ fault: "repeatMessage", ...requests, byMs: 2 * unitMs }, [0, 10, 50]],
  ];
  return shares.flatMap(([fault, percents]) => {
    const [percent = 0] = someOf(random, percents, 1);
    return percent === 0 ? [] : { atMs: fromMs, fault: { ...fault, percent, forMs: untilMs - fromMs } };
  });
}

/** The faults overlap, because each has its own length. */
function randomFaults(scene: Scene): Step[] {
  const { random, members, outages, unitMs } = scene;
  const meanMs = oneOf(random, [unitMs >> 2, unitMs >> 1, unitMs]);
  const syncMs = oneOf(random, [0, unitMs >> 6, unitMs >> 4]);
  const ways = someOf(random, outages, 5);
  const steps: Step[] = syncMs === 0 ? [] : members.map((name) => at(scene.fromMs).slowDisk(name, syncMs));
  for (let fromMs = scene.fromMs; fromMs < scene.untilMs; fromMs += 1 + random.below(2 * meanMs)) {
    const lengthMs = 1 + random.below(oneOf(random, [unitMs >> 4, unitMs, 3 * unitMs]));
    const episode = { fromMs, untilMs: Math.min(scene.untilMs, fromMs + lengthMs) };
    const [by] = someOf(random, ways, 1);
    const target = oneOf(random, ["leader", "leader", anyMember(scene), anyMember(scene), anyMember(scene), "all"]);
    const isPlain = by !== undefined && withProbability(random, 75);
    steps.push(...(isPlain ? away(scene, { by, target }, episode) : anyFault({ ...scene, ...episode })));
  }
  for (const name of scene.operations)
    steps.push(
      ...several(3, () =>
        at(between(random, { min: scene.fromMs, max: scene.untilMs })).operation(anyMember(scene), name),
      ),
    );
  return steps;
}
