/*
 * Waits until the nodes of a store are set up and ready, and each function of its file has worked once.
 */

import type { Baseline } from "../../plan/plan.ts";
import { patience } from "../../run/run-on.ts";
import { callMsOf } from "../../run/session/final.ts";
import { sleep, type Work } from "../../run/work.ts";
import type { Invocation } from "../../workloads/workload.ts";
import { probeKey, probesOf, type StoreFacts, takesCalls } from "./facts.ts";
import { startMsOf } from "./limits.ts";
import { errorText, plainError, type StoreSource } from "./store-error.ts";
import type { StoreMethod } from "./store-functions.ts";
import { ask, type CallingWorld } from "./timed-call.ts";
import { limitFor } from "./trial/baseline.ts";

export const retryMs = 100;
/** A longer wait prints its last error, and again each time that its length has doubled. */
const silentMsMax = 5_000;

export interface Wait extends CallingWorld {
  readonly store: StoreFacts;
  readonly file: StoreSource;
  readonly names: readonly string[];
  /** No plan uses this key. Default: `probeKey`. */
  readonly key?: string;
  /** Asked before and after each call. A text ends the wait with that problem, such as a failure of the file. */
  readonly problem: () => string | undefined;
  /** Receives the last error of a long wait. */
  readonly tell?: (text: string) => void;
  readonly nowMs: () => number;
  /** The pause after an error, once all nodes have failed. It is at most a sixteenth of `startMs`. Default: `retryMs`. */
  readonly pauseMs?: number;
  /** Receives the time of each call that has succeeded, apart from `setUp`. */
  readonly onAnswer?: (tookMs: number) => void;
}

export interface NotReady {
  /** The node of the last call. */
  readonly node: string;
  readonly problem: string;
}

/** One condition of readiness. It must hold at one of its nodes. */
interface Condition extends Invocation<StoreMethod> {
  readonly nodes: readonly number[];
  /** Default: the limit of a call. */
  readonly limitMs?: number;
  /** The problem if the call returns false. Absent: every answer will do. */
  readonly ifFalse?: string;
  /** A further remedy. */
  readonly hint?: string;
}

/** Returns undefined if the nodes are ready in time. */
export function* untilReady(wait: Wait): Work<NotReady | undefined> {
  const { store, file, names, nowMs, later, stretch = (idleMs) => idleMs } = wait;
  const beganMs = nowMs();
  let tellsAtMs = silentMsMax;
  for (let [step, attempt] = [0, 0]; ;) {
    // A server may refuse a write that it has seen, so each attempt has a new value.
    const condition = conditionsOf(wait, attempt === 0 ? "" : `r${attempt}`)[step];
    if (condition === undefined) return undefined;
    const { nodes, limitMs = callMsOf(store.limits), ifFalse, hint } = condition;
    const position = nodes[attempt % nodes.length] ?? 0;
    const node = names[position] ?? "";
    const askedMs = nowMs();
    const result = wait.problem() === undefined ? yield* ask(wait, stretch(limitMs), position, condition) : undefined;
    const problem = wait.problem();
    if (result === undefined || problem !== undefined) return { node, problem: problem ?? "" };
    const isFalse = "value" in result && result.value === false && ifFalse !== undefined;
    const error = "error" in result ? result.error : isFalse ? plainError("", ifFalse) : undefined;
    [step, attempt] = error === undefined ? [step + 1, 0] : [step, attempt + 1];
    if (error === undefined && condition.limitMs === undefined) wait.onAnswer?.(nowMs() - askedMs);
    if (error === undefined) continue;
    const reason = [errorText(error, file), ...(hint === undefined ? [] : [hint])].join("\n");
    const waitedMs = Math.round(nowMs() - beganMs);
    if (waitedMs > stretch(startMsOf(store) + (step + 1) * (store.limits?.callMs ?? 0))) {
      const remedy = `correct the file, or raise ${result.isLate ? "limits.callMs or " : ""}limits.startMs`;
      return { node, problem: `${node} is not ready after ${waitedMs} ms; ${remedy}\n${reason}` };
    }
    if (waitedMs >= tellsAtMs) {
      tellsAtMs = 2 * waitedMs;
      wait.tell?.(`waiting for ${node} since ${Math.round(waitedMs / 1_000)} s: ${reason}`);
    }
    // The next node may be the leader, and a long pause would use up the time before each node has been asked.
    const pauseMs = attempt < nodes.length ? retryMs : Math.min(wait.pauseMs ?? retryMs, startMsOf(store) >> 4);
    yield* sleep(later, Math.max(retryMs, pauseMs));
  }
}

/** What a wait with ten times the limits has shown. */
export type Measurement = NotReady | { readonly limits: Pick<Baseline, "startMs" | "callMs"> };

/** As `untilReady`, but it runs on after the limits. Returns new values for those that were too short. */
export function* measureStart(wait: Wait): Work<Measurement> {
  const { store, nowMs } = wait;
  const [beganMs, usualCallMs] = [nowMs(), callMsOf(store.limits)];
  const callsMs: number[] = [];
  // A call that hangs while the cluster forms is no slow call, so only later attempts get more time.
  const stretch = (ms: number): number => (nowMs() - beganMs > startMsOf(store) ? patience * ms : ms);
  const late = yield* untilReady({ ...wait, stretch, onAnswer: (tookMs) => callsMs.push(tookMs) });
  if (late !== undefined) return late;
  const startMs = nowMs() - beganMs;
  // The slowest call may have waited for the end of the start.
  const callMs = callsMs.sort((a, b) => b - a)[1] ?? 0;
  const isStartSlow = startMs > startMsOf(store) + callsMs.length * (store.limits?.callMs ?? 0);
  return {
    limits: {
      ...(isStartSlow && { startMs: limitFor(startMs) }),
      ...(callMs > usualCallMs && { callMs: limitFor(callMs) }),
    },
  };
}

function conditionsOf({ store, names, key = probeKey }: Wait, mark: string): Condition[] {
  const all = [...names.keys()];
  const called = all.filter((node) => takesCalls(store, node));
  const atOne = (method: StoreMethod): Condition => ({ nodes: all, method, args: [] });
  const atEach = (condition: Condition): Condition[] =>
    condition.nodes.map((node) => ({ ...condition, nodes: [node] }));
  const probes = probesOf(store, key, mark);
  const reads = probes.reads.map((read) => ({ ...read, nodes: called }));
  const hint = 'another node answers reads; if only the leader does, add readsAt: "leader" to the file';
  const conditions = [
    ...atEach(atOne("connect")),
    // It may take long, and an abandoned attempt would go on beside the next one.
    { ...atOne("setUp"), nodes: called.slice(0, 1), limitMs: startMsOf(store) },
    ...atEach({ ...atOne("isReady"), ifFalse: "isReady returns false" }),
    ...reads,
    ...(store.readsAt === "leader" || called.length === 1 ? [] : reads.flatMap((read) => atEach({ ...read, hint }))),
    ...probes.writes.map((write) => ({ ...write, nodes: called })),
    ...reads,
    { ...atOne("isLeader"), ifFalse: "isLeader returns false for each node; leave it out if they have no leader" },
  ];
  return conditions.filter(({ method }) => method === "connect" || store.has.some((each) => each === method));
}
