/*
 * Faults that need the host of a simulated program: stalled goroutines, kills between any two calls, and one-way delays.
 */
import type { Random } from "../../../core/index.ts";
import { lastSite } from "../../plan/faults/fault-fields.ts";
import type { Interrupt, PlannedFault } from "../../plan/faults/faults.ts";
import { at } from "../../plan/faults/timeline.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { anyMagnitude, between, oneOf, someOf, withProbability } from "../../random-values.ts";
import { type Episode, electionMsOf, type FaultClass } from "./sequence.ts";
import { anyMember, anyTarget } from "./swarm.ts";

/** The longest stall that a plan may have. */
export const stallMsMax = 60_000;

/** One of so many equal parts of all sites. */
export function sitesOf(random: Random, parts: number): { readonly firstSite: number; readonly lastSite: number } {
  const size = Math.floor(lastSite / parts);
  const firstSite = 1 + random.below(parts) * size;
  return { firstSite, lastSite: firstSite + size - 1 };
}

function crashAt(random: Random, moment: Pick<Interrupt, "after" | "count" | "delayMs">): Interrupt {
  const by = oneOf(random, ["kill", "powerLoss"] as const);
  return { fault: "interrupt", ...moment, by, target: "self", forMs: anyMagnitude(random, { min: 10, max: 500 }) };
}

/** Some kinds of goroutines stall at nearly every step, while the others go on. A crash may follow within a stall. */
export const stalls: FaultClass = {
  name: "stalls",
  generate: ({ fromMs, untilMs }, context) => {
    const { random } = context;
    const byMs = anyMagnitude(random, { min: 2, max: 1_000 });
    const planned = at(fromMs).stall(withProbability(random, 30) ? "all" : anyTarget(context), {
      ...sitesOf(random, oneOf(random, [2, 4, 8, 16])),
      byMs,
      restMs: byMs * oneOf(random, [0, 0, 4, 16]),
      forMs: Math.max(untilMs - fromMs, Math.min(10 * byMs, 3_000)),
    });
    if (withProbability(random, 50)) return [planned];
    const moment = { after: "goroutineStalled", count: anyMagnitude(random, { min: 1, max: 32 }) } as const;
    return [planned, { atMs: fromMs, fault: crashAt(random, { ...moment, delayMs: byMs >> 1 }) }];
  },
};

/**
 * A few functions each hold up the first goroutine that passes them, for up to some elections. A range of sites would hit
 * all goroutines or none if the program starts them through one wrapper.
 */
export const singleStalls: FaultClass = {
  name: "singleStalls",
  generate: ({ fromMs, untilMs }, context) => {
    const { random } = context;
    const electionMs = electionMsOf(context);
    const byMs = Math.min(stallMsMax, anyMagnitude(random, { min: 1 + (electionMs >> 4), max: 4 * electionMs }));
    const how = { byMs, restMs: 8 * byMs, percent: oneOf(random, [3, 6, 12]), forMs: untilMs - fromMs + electionMs };
    return [at(fromMs).stall(withProbability(random, 50) ? "all" : anyTarget(context), how)];
  },
};

/**
 * A few of the goroutines or threads that wait for work at the target sleep through the episode, and then find several
 * events ready. Each falls asleep when it gets work in the first third of the episode. It wakes at most a third of the
 * episode after its end.
 */
export function sleepers(target: string, { fromMs, untilMs }: Episode, random: Random): PlannedFault[] {
  const byMs = Math.min(stallMsMax, Math.max(1, Math.ceil(untilMs - fromMs)));
  const percent = oneOf(random, [20, 35, 50]);
  return [at(fromMs).stall(target, { where: "waiting", byMs, forMs: Math.ceil(byMs / 3), percent })];
}

/** For the whole fault phase, so that rare steps such as the installation of a snapshot meet a stall. */
export function lastingStalls({ random: root, safetyMs }: GenerationContext): readonly PlannedFault[] {
  const random = root.fork("lastingStalls");
  const byMs = anyMagnitude(random, { min: 1, max: 400 });
  const sites = sitesOf(random, oneOf(random, [1, 2, 4]));
  // A member has about a hundred busy sites, and must have time to work between their stalls.
  const restMs = byMs * anyMagnitude(random, { min: 30, max: 1_000 });
  return [at(0).stall("all", { ...sites, byMs, restMs, forMs: safetyMs })];
}

/**
 * Stalls only rare steps, such as those of a snapshot. A step is rare if no member takes it early on.
 * These stalls can last long, because the everyday work goes on. Crashes may follow within them.
 */
export function rareStalls({ random: root, safetyMs }: GenerationContext): readonly PlannedFault[] {
  const random = root.fork("rareStalls");
  const byMs = anyMagnitude(random, { min: 50, max: 3_200 });
  const how = { byMs, restMs: byMs, percent: oneOf(random, [5, 10, 25]), watchMs: 400, forMs: safetyMs };
  const crashes = Array.from({ length: oneOf(random, [0, 0, 1, 3]) }, () => {
    const moment = { after: "goroutineStalled", count: 1 + random.below(3), delayMs: byMs >> 1 } as const;
    return { atMs: random.below(safetyMs), fault: crashAt(random, moment) };
  });
  return [at(0).stall("all", how), ...crashes];
}

/** Many rare steps stall for about the time of a few writes, which then fall between two locks of one goroutine. */
export function briefStalls({ random, safetyMs }: GenerationContext): readonly PlannedFault[] {
  const byMs = anyMagnitude(random, { min: 10, max: 100 });
  return [at(0).stall("all", { byMs, restMs: byMs, percent: oneOf(random, [20, 60]), watchMs: 200, forMs: safetyMs })];
}

export const crashesAtCalls: FaultClass = {
  name: "crashesAtCalls",
  generate: ({ fromMs }, { random }) => {
    const count = anyMagnitude(random, { min: 1, max: 256 });
    return [{ atMs: fromMs, fault: crashAt(random, { after: "hostCalled", count, delayMs: 0 }) }];
  },
};

/** Some links each get a delay of their own, up to several election timeouts. */
export const oneWayDelays: FaultClass = {
  name: "oneWayDelays",
  generate: ({ fromMs, untilMs }, { random, members, config }) => {
    const pairs = members.flatMap((from) => members.filter((to) => to !== from).map((to) => ({ from, to })));
    const delays = someOf(random, pairs, Math.min(pairs.length, 1 + random.below(4))).map((pair) => {
      const delayMs = anyMagnitude(random, { min: config.tickMs, max: 4 * config.tickMs * config.electionTicks });
      return at(fromMs).delayLink({ ...pair, delayMs });
    });
    return delays.length === 0 ? [] : [...delays, at(untilMs).healNetwork()];
  },
};

/** The old requests on these connections arrive after the newer ones that have replaced them. */
export const laggingConnections: FaultClass = {
  name: "laggingConnections",
  generate: ({ fromMs, untilMs }, context) => [
    at(fromMs).lagConnections(anyMember(context), { percent: oneOf(context.random, [25, 50, 100]) }),
    at(untilMs).healNetwork(),
  ],
};

/**
 * Delays one link of the leader, and later its other links. Unlike a cut, a delay still delivers the messages in flight.
 * So the leader receives old answers while the other members elect its successor.
 */
export const fadingLeaders: FaultClass = {
  name: "fadingLeaders",
  generate: ({ fromMs, untilMs }, context) => {
    const { random, members } = context;
    const leader = anyMember(context);
    const links = members.flatMap((other) =>
      other === leader
        ? []
        : [
            { from: other, to: leader },
            { from: leader, to: other },
          ],
    );
    const [first] = someOf(random, links, 1);
    const others = links.filter((link) => link !== first);
    if (first === undefined) return [];
    const delayMs = untilMs - fromMs;
    const firstMs = fromMs + 100;
    const laterMs = firstMs + between(random, { min: delayMs >> 1, max: 2 * delayMs });
    const longer = { min: delayMs, max: Math.floor(1.5 * delayMs) };
    return [
      at(fromMs).transferLeader(leader),
      at(firstMs).delayLink({ ...first, delayMs }),
      ...others.map((link) => at(laterMs).delayLink({ ...link, delayMs: between(random, longer) })),
      at(laterMs + longer.max).healNetwork(),
    ];
  },
};
