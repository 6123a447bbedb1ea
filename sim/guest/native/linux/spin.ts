/*
 * A thread that waits in a loop without any call would keep the processor forever. Without a counter of instructions, it
 * cannot be stopped at a repeatable point in general. But a loop that changes nothing is a cycle of states. Wherever a
 * real timer interrupts it, single steps lead to the same least state, and there it can sleep.
 *
 * Only registers are compared. A loop that counts in memory alone would pass for a cycle, and its run would not repeat.
 */
import type { Fault, Tracee } from "./tracee.ts";

const cycleStepsMax = 750;
const cycleStepsMin = 8;

/**
 * Runs a thread up to its next call or fault, or until it is found in a cycle.
 *
 * @param onAlarm runs after each `alarmMs` of real CPU time. It ends an endless loop by throwing
 */
export function runWatched(tracee: Tracee, onAlarm: () => void, wasInCycle: boolean): "call" | "cycle" | Fault {
  let stop: ReturnType<Tracee["run"]> | "cycle" = (wasInCycle ? findCycle(tracee) : undefined) ?? tracee.run();
  for (let alarms = 1; stop === "alarm" || stop === "step"; alarms++) {
    onAlarm();
    // Single steps are slow, so only the 2nd, 4th, 8th… alarm looks for a cycle.
    const looks = alarms > 1 && (alarms & (alarms - 1)) === 0;
    stop = (looks ? findCycle(tracee) : undefined) ?? tracee.run();
  }
  return stop;
}

/** Returns undefined if the thread makes progress. */
function findCycle(tracee: Tracee): "call" | "cycle" | Fault | undefined {
  const states: string[] = [];
  let least: string | undefined;
  while (states.length < (least === undefined ? 2 : 4) * cycleStepsMax) {
    const stop = tracee.run("step");
    if (stop === "alarm") continue;
    if (stop !== "step") return stop;
    const { state } = tracee.registers;
    if (state === least) return "cycle";
    const half = states.push(state) / 2;
    const mayRepeat = least === undefined && half > cycleStepsMin && states[half] === states[0];
    if (mayRepeat && states.slice(half).every((each, position) => each === states[position]))
      [least] = states.toSorted();
  }
  return undefined;
}
