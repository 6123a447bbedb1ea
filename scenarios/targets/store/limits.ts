/*
 * The time limits that a store must meet, and the fields of its file that raise them.
 */

import { withRemedies } from "../../check/remedies.ts";
import type { Violation } from "../../check/verdict.ts";
import type { HistoryEvent } from "../../history/history.ts";
import type { AnyPlan } from "../../plan/any-plan.ts";
import { storeIn } from "../../plan/plan.ts";
import { exitTakesMsMax, stopsWithinMs } from "../../run/process-exit.ts";
import { patience } from "../../run/run-on.ts";
import { callMsOf } from "../../run/session/final.ts";
import type { Overrun, RunResult } from "../../verdict/run-result.ts";
import { provesProgress } from "../../workloads/index.ts";
import type { StoreFacts } from "./facts.ts";
import { recoveryMsOf } from "./search/store-scenario.ts";
import { limitFor } from "./trial/baseline.ts";

export const startMsOf = ({ limits }: StoreFacts): number => limits?.startMs ?? 8_000;

/**
 * What the file's own limits add after the healing: a node may stop and start, a call may fail at each node, and a silent
 * connection outlasts the healing.
 */
export function slownessMsOf({ limits = {}, nodes }: StoreFacts): number {
  const { stopMs = 0, startMs = 0, callMs = 0, silenceMs = 0 } = limits;
  return stopMs + startMs + (nodes + 1) * callMs + silenceMs;
}

/** Time limit for progress after the healing, and for each node's final reads. */
export const progressMsOf = (store: StoreFacts): number => recoveryMsOf(store) + slownessMsOf(store);

/** Returns undefined if the violation depends on no limit of the file. */
export function remedyFor(
  violation: Violation,
  history: readonly HistoryEvent[],
  { store, file }: { readonly store: StoreFacts; readonly file: string },
): string | undefined {
  const { rule, followsDiskError, isLate } = violation;
  if (rule === "shutdown-late") return `if the server needs longer for an orderly stop, raise limits.stopMs in ${file}`;
  if (followsDiskError) {
    const usual = `${stopsWithinMs} ms, or ${exitTakesMsMax} ms once the disk works again`;
    const limit = store.limits?.stopMs === undefined ? usual : `${store.limits?.stopMs} ms`;
    return `a node may end after an error of its disk, but only within ${limit}; if it needs longer, raise limits.stopMs in ${file}`;
  }
  if (rule === "no-progress" && store.refusedValue !== undefined)
    return `large writes have failed even without faults, with ${store.refusedValue}; if that is intended, lower limits.valueBytesMax in ${file}`;
  if (rule !== "no-progress" && !isLate) return undefined;
  // The calls of an audit are not in the history.
  const isRecorded = rule === "no-progress" || rule === "final-reads";
  const { isStarting, hasSlowCall } = slownessIn(history, violation.member, callMsOf(store.limits));
  const limits = [
    ...(isStarting || !isRecorded ? [`limits.startMs (now ${startMsOf(store)})`] : []),
    ...(hasSlowCall || !isRecorded ? [`limits.callMs (now ${callMsOf(store.limits)})`] : []),
  ];
  return limits.length === 0 ? undefined : `if the server is only slow, raise ${limits.join(" or ")} in ${file}`;
}

/** Adds to each violation of the missed limit whether the server was slow or stuck. The verdict does not change. */
export function withOverrun<Run extends Pick<RunResult, "checks" | "history"> & { readonly plan?: AnyPlan }>(
  run: Run,
  overrun: Overrun | undefined,
): Run {
  if (overrun === undefined) return run;
  // The measurement writes short values, so a server that refuses large ones would seem to be slow.
  const refusesValues = run.plan !== undefined && storeIn(run.plan)?.baseline?.refusedValue !== undefined;
  if (refusesValues && overrun.rule === "no-progress" && overrun.hasRecovered) return run;
  const hadSilence = run.history.some(
    (it) => it.type === "fault" && it.fault === "silenceConnections" && it.result === "done",
  );
  const isOfSilence = hadSilence && overrun.hasRecovered && overrun.rule !== "shutdown-late";
  const text = isOfSilence ? silenceText(overrun) : overrunText(overrun);
  // The other violations lose their advice to raise a limit, because it could contradict this measurement.
  const explained = ({ limitRemedy, ...violation }: Violation): Violation =>
    violation.rule === overrun.rule
      ? { ...violation, limitRemedy: text }
      : { ...violation, ...(limitRemedy && violation.followsDiskError && { limitRemedy }) };
  return { ...run, overrun, checks: run.checks.map((check) => withRemedies(check, explained)) };
}

/** A late timeout, such as the keep-alive of TCP, can end the wait. A longer limit for calls would only hide that. */
const silenceText = ({ limitMs, waitedMs }: Overrun): string =>
  `a connection between the nodes went silent, and when the simulator ran on, the server succeeded within ${waitedMs} ms instead of ${limitMs} ms. A node may notice that too late: give its connections a heartbeat or a timeout, or raise limits.silenceMs in the store file`;

function overrunText({ rule, limitMs, waitedMs, attempts, hasRecovered, slowCallMs }: Overrun): string {
  if (!hasRecovered) {
    return `the server is stuck, and not only slow: when the simulator ran on, it still failed after ${waitedMs} ms, ${patience} times the limit`;
  }
  const isLate = attempts > 1 || slowCallMs === undefined;
  const needs = [
    ...(isLate
      ? [
          {
            field: rule === "shutdown-late" ? "stopMs" : "startMs",
            ms: waitedMs,
            text: `it succeeded within ${waitedMs} ms instead of ${limitMs} ms`,
          },
        ]
      : []),
    ...(slowCallMs === undefined ? [] : [{ field: "callMs", ms: slowCallMs, text: `a call took ${slowCallMs} ms` }]),
  ];
  const limits = needs.map(({ field, ms }) => `${field}: ${limitFor(ms)}`).join(", ");
  return `the server is slow, but not stuck: when the simulator ran on, ${needs.map(({ text }) => text).join(", and ")}. If that is acceptable, write limits: { ${limits} } in the store file`;
}

/**
 * A node may still be starting if it has acknowledged no write since its restart. A call counts as slow after the healing,
 * if it has taken half of its limit.
 *
 * @param member undefined: any node
 */
function slownessIn(history: readonly HistoryEvent[], member: string | undefined, callMs: number) {
  const isMeant = (name: string): boolean => member === undefined || name === member;
  const calls = new Map(
    history.flatMap((it) => (it.type === "call" && isMeant(it.member) ? [[it.id, it] as const] : [])),
  );
  const healing = history.filter((it) => it.type === "phase").find(({ phase }) => phase === "liveness");
  const starting = new Set<string>();
  let hasSlowCall = false;
  for (const event of history) {
    if (event.type === "life" && event.event === "ended") starting.add(event.member);
    if (event.type === "fault" && event.fault === "restart") for (const name of event.members) starting.add(name);
    if (event.type !== "return") continue;
    const call = calls.get(event.id);
    if (call === undefined) continue;
    if (provesProgress(call.operation) && event.outcome === "ok") starting.delete(call.member);
    hasSlowCall ||= call.atMs >= (healing?.atMs ?? 0) && 2 * (event.atMs - call.atMs) >= callMs;
  }
  return { isStarting: [...starting].some(isMeant), hasSlowCall };
}
