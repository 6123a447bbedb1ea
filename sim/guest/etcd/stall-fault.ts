/*
 * Makes the fault `stall`, and names each place at which a goroutine sleeps by its Go function, file and line.
 */
import { posix } from "node:path";
import type { FaultOf } from "../../../scenarios/plan/faults.ts";
import type { Frame } from "../host/stalls.ts";
import type { EtcdMember } from "./member.ts";
import type { Stage } from "./stage.ts";

/** The innermost function often only wraps a lock. */
const framesMax = 3;
/** A history has the first stall at each site. If a fault has only one site, it has this many. */
const recordedMax = 50;

/** @param onStall runs when a goroutine begins to sleep */
export function beginStall(fault: FaultOf<"stall">, member: EtcdMember, stage: Stage, onStall: () => void): void {
  const { firstSite, lastSite, byMs, restMs, forMs } = fault;
  const places = new Map<number, string>();
  let stalls = 0;
  const end = member.machine.stalls.add({
    ...{ firstSite, lastSite, byMs, restMs },
    random: stage.random.fork(`stall/${member.name}/${byMs}`),
    onStall: ({ site, durationMs, stack }) => {
      if (stack !== undefined) places.set(site, placeOf(stack));
      if (stack !== undefined || (firstSite === lastSite && ++stalls < recordedMax)) {
        const detail = `${Math.round(durationMs)} ms in ${places.get(site)}`;
        const event = { fault: "stall", members: [member.name], result: "done", detail, site } as const;
        stage.record({ type: "fault", atMs: stage.nowMs(), ...event });
      }
      onStall();
    },
  });
  stage.timeline.later(forMs, end);
}

/** `backend.(*batchTx).Lock (batch_tx.go:57), called by …` */
function placeOf(stack: readonly Frame[]): string {
  const own = stack.filter((frame) => !/^(?:sync|runtime)\./.test(frame.function)).slice(0, framesMax);
  return own
    .map(({ function: name, file, line }) => `${withoutPath(name)} (${posix.basename(file)}:${line})`)
    .join(", called by ");
}

/** Keeps the name of the package. The last folder of a module's top package is its major version. */
const withoutPath = (name: string): string => name.replace(/\/v\d+\./, ".").replace(/^[^[(]*\//, "");
