/*
 * Checks calls against a user's model within limits. Steps alone bound neither time nor memory: a function of the model can
 * be slow or loop, and its states can be large.
 */
import type { ModelAnswer, ModelRequest } from "../../../scenarios/workloads/model/model.ts";
import { checkRecorded, type HistoryModel } from "../../../scenarios/workloads/model/recorded.ts";
import type { Calls, Judgement } from "../../../scenarios/workloads/workload.ts";
import { cpuNowMs, startWatchdog } from "../../host/cpu-limit/cpu-limit.ts";
import { callUsersCode } from "../../host/cpu-limit/users-code.ts";
import { requireHeap } from "./heap.ts";

/** A million steps stand for a second. With a usual model the steps end first, so the verdict does not depend on the machine. */
const cpuMsOf = (steps: number): number => Math.max(1_000, (2 * steps) / 1_000);
const lookEveryMs = 5;

/** @param name of the history @throws TypeError for a mistake in the model, and UsageError if the heap is too small */
export function checkWithinLimits(
  name: string,
  calls: Calls<ModelRequest, ModelAnswer>,
  model: HistoryModel,
  steps: number,
): Judgement {
  const [watchdog, endMs] = [startWatchdog(), cpuNowMs() + cpuMsOf(steps)];
  let [running, lookedMs, isOver] = ["the model", performance.now(), false];
  const look = (): void => {
    if (performance.now() < lookedMs + lookEveryMs) return;
    lookedMs = performance.now();
    watchdog.renew();
    isOver = cpuNowMs() > endMs;
  };
  const watched = (call: string, rule: HistoryModel["calls"][string]): typeof rule => {
    const named = (part: "step" | "allows" | "next") => {
      const [place, own] = [`model.calls.${call}.${part}`, rule[part]];
      const wrapped = (...args: unknown[]) => {
        running = place;
        look();
        return Reflect.apply(own as () => unknown, rule, args);
      };
      return own && { [part]: wrapped };
    };
    return { ...named("step"), ...named("allows"), ...named("next") };
  };
  const rules = Object.fromEntries(Object.entries(model.calls).map(([call, rule]) => [call, watched(call, rule)]));
  let measuredMs = lookedMs;
  const mustEnd = (): boolean => {
    look();
    if (measuredMs !== lookedMs) requireHeap(name);
    measuredMs = lookedMs;
    return isOver;
  };
  return callUsersCode(
    () => running,
    () => checkRecorded(calls, { ...model, calls: rules }, steps, mustEnd),
  );
}
