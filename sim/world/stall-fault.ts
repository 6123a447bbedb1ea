/*
 * Makes the fault `stall`, and names each place at which a goroutine sleeps by its Go function, file and line.
 */
import type { FaultOf } from "../../scenarios/plan/faults/faults.ts";
import { Sleepers } from "../machine/sleepers.ts";
import { placeOf, type Stall } from "../machine/stalls.ts";
import { nsPerMs } from "../machine/timeline.ts";
import type { GuestNode } from "./node.ts";
import type { Stage } from "./stage.ts";

/** A history has the first stall at each site. If a fault has only one site, it has this many. */
const recordedMax = 50;

/** @param onStall runs when a goroutine begins to sleep */
export function beginStall(fault: FaultOf<"stall">, member: GuestNode, stage: Stage, onStall: () => void): void {
  const { firstSite, lastSite, byMs, restMs, forMs, watchMs, percent } = fault;
  const places = new Map<number, string>();
  let stalls = 0;
  let isOfThread: true | undefined;
  const nsAfter = (ms: number): number => stage.timeline.nowNs + ms * nsPerMs;
  const stall: Required<Stall> = {
    firstSite,
    lastSite,
    byMs,
    restMs,
    percent,
    fromNs: nsAfter(watchMs),
    random: stage.random.fork(`stall/${member.name}/${byMs}`),
    onStall: ({ site, durationMs, stack }) => {
      member.times.stalled(durationMs);
      isOfThread ??= stack?.[0]?.isOfThread;
      if (stack !== undefined) places.set(site, placeOf(stack));
      if (stack !== undefined || (firstSite === lastSite && ++stalls < recordedMax)) {
        const detail = `${Math.round(durationMs)} ms in ${places.get(site)}`;
        const event = { fault: "stall", members: [member.name], result: "done", detail, site } as const;
        stage.record({ type: "fault", atMs: stage.nowMs(), ...event, ...(isOfThread && { isOfThread }) });
      }
      onStall();
    },
  };
  const { machine, isOwn } = member;
  const wakeNs = { min: nsAfter(byMs), max: nsAfter(byMs + forMs) };
  const end =
    fault.where === "waiting"
      ? machine.stalls.addRule(new Sleepers({ ...stall, wakeNs, goroutines: member.goroutines(), isOwn }))
      : machine.stalls.add(stall);
  stage.timeline.later(forMs, end);
}
