/*
 * The rounds whose outages outlast the long timers of a server, such as those of its sessions, retries and tombstones.
 * They have few calls, because simulated time without calls is cheap.
 */

import type { Plan } from "../../../plan/plan.ts";
import type { Outage } from "../../../search/generate/outages.ts";
import type { Choice } from "./parts.ts";
import { away, type Scene, type Stage, type Step } from "./scene.ts";
import { newKeys, passingKeys, writes } from "./store-load.ts";

/** A timer of a minute still expires if the nodes notice the outage late. */
export const longOutageMs = 70_000;

/** A node that doubles its pauses between two attempts may need as long for its recovery as an outage or a storm has lasted. */
export const backoffMsOf = ({ features }: Pick<Plan, "features">): number =>
  features?.some((it) => it === "rounds/longOutages" || it === "rounds/storms") ? longOutageMs : 0;

/** A partition lets the timers of both sides expire. Real minutes are costly, so a drill gets only the first round. */
export function longOutages({ members, outages, knowsLeader, pace }: Stage): Choice[] {
  const firstOf = (...ways: Outage[]) => ways.find((by) => outages.includes(by));
  const [cut, crash] = [firstOf("isolate", "pause", "kill"), firstOf("kill", "pause", "isolate")];
  const victims = knowsLeader ? ["follower", "follower", "leader"] : [members.at(-1), members.at(-2), members[0]];
  const rounds = [cut, crash, cut].flatMap((by, turn): Choice[] => {
    const victim = members.length === 1 ? members[0] : victims[turn];
    if (by === undefined || victim === undefined) return [];
    const script = (scene: Scene): Step[] => [...away(scene, { by, target: victim }, scene), ...thinLoad(scene)];
    return [{ by: undefined, script, victim, lengthMs: longOutageMs, parts: ["commits", "readsAtReturn"] }];
  });
  return rounds.slice(0, !pace.plansDelays ? 1 : knowsLeader || members.length > 2 ? 3 : 2);
}

/** The deletes come early, so that their tombstones can expire. */
function thinLoad({ members, beginMs, fromMs, untilMs, unitMs }: Scene): Step[] {
  const electedMs = Math.min(fromMs + 3 * unitMs, untilMs);
  return members.flatMap((_, home) => [
    { home, fromMs: beginMs, untilMs: electedMs, calls: 2, sources: [passingKeys(1)] },
    { home, stays: true, fromMs: fromMs + 4, untilMs: untilMs - 500, calls: 8, sources: [writes(1), newKeys(1)] },
  ]);
}
