/*
 * Waits until the nodes of a store are set up and ready, and each function of its file has worked once.
 */

import type { Cancel } from "../../drive/member-client.ts";
import type { Later } from "../../later.ts";
import { probeKey, probesOf, type StoreFacts } from "./facts.ts";
import type { StoreCall, StoreResult } from "./store-calls.ts";
import { errorText, plainError, type StoreSource } from "./store-error.ts";
import type { ArgsOf, StoreMethod } from "./store-functions.ts";

export const startMsOf = ({ startMs = 8_000 }: StoreFacts): number => startMs;

/** Time limit of one call on an idle machine. */
export const attemptMs = 2_000;
export const retryMs = 100;
/** A longer wait prints its last error, and again each time that its length has doubled. */
const silentMsMax = 5_000;

export interface Wait {
  readonly store: StoreFacts;
  readonly file: StoreSource;
  readonly names: readonly string[];
  readonly call: StoreCall;
  /** No plan uses this key. Default: `probeKey`. */
  readonly key?: string;
  /** Asked before and after each call. A text ends the wait with that problem, such as a failure of the file. */
  readonly problem: () => string | undefined;
  /** Receives the last error of a long wait. */
  readonly tell?: (text: string) => void;
  readonly nowMs: () => number;
  readonly later: Later;
  /** Converts a time limit for an idle machine. Absent: the limits are exact. */
  readonly stretch?: (idleMs: number) => number;
}

export interface NotReady {
  /** The node of the last call. */
  readonly node: string;
  readonly problem: string;
}

/** One condition of readiness. It must hold at one of its nodes. */
interface Condition {
  readonly nodes: readonly number[];
  readonly method: StoreMethod;
  readonly args: ArgsOf<StoreMethod>;
  /** Default: `attemptMs`. */
  readonly limitMs?: number;
  /** The problem if the call returns false. Absent: every answer will do. */
  readonly ifFalse?: string;
  /** A further remedy. */
  readonly hint?: string;
}

/** @param done receives undefined if the nodes are ready in time */
export function untilReady(wait: Wait, done: (late: NotReady | undefined) => void): void {
  const { store, file, names, nowMs, later, stretch = (idleMs) => idleMs } = wait;
  const call = (timeoutMs: number) => withTimeLimit(wait.call, later, stretch(timeoutMs));
  const conditions = conditionsOf(wait);
  const beganMs = nowMs();
  let tellsAtMs = silentMsMax;
  const test = (step: number, attempt: number): void => {
    const condition = conditions[step];
    if (condition === undefined) return void done(undefined);
    const { nodes, method, args, limitMs = attemptMs, ifFalse, hint } = condition;
    const position = nodes[attempt % nodes.length] ?? 0;
    const node = names[position] ?? "";
    const hasEnded = (): boolean => {
      const problem = wait.problem();
      if (problem !== undefined) done({ node, problem });
      return problem !== undefined;
    };
    const retry = (reason: string): void => {
      const waitedMs = Math.round(nowMs() - beganMs);
      if (waitedMs > stretch(startMsOf(store))) {
        const remedy = "correct the file, or raise its startMs";
        return void done({ node, problem: `${reason}\n${node} is not ready after ${waitedMs} ms; ${remedy}` });
      }
      if (waitedMs >= tellsAtMs) {
        tellsAtMs = 2 * waitedMs;
        wait.tell?.(`waiting for ${node} since ${Math.round(waitedMs / 1_000)} s: ${reason}`);
      }
      later(retryMs, () => test(step, attempt + 1));
    };
    if (hasEnded()) return;
    call(limitMs)(method, position, args, (result: StoreResult) => {
      if (hasEnded()) return;
      const isFalse = "value" in result && result.value === false && ifFalse !== undefined;
      const error = "error" in result ? result.error : isFalse ? plainError("", ifFalse) : undefined;
      if (error === undefined) test(step + 1, 0);
      else retry([errorText(error, file), ...(hint === undefined ? [] : [hint])].join("\n"));
    });
  };
  test(0, 0);
}

/** Gives each call up after that time. Its result is then an error. */
export const withTimeLimit =
  (call: StoreCall, later: Later, timeoutMs: number): StoreCall =>
  (method, node, args, done): Cancel => {
    let isOver = false;
    const end: typeof done = (result) => {
      if (isOver) return;
      isOver = true;
      done(result);
    };
    const cancel = call(method, node, args, end);
    later(timeoutMs, () => {
      if (isOver) return;
      cancel();
      end({ error: plainError(method, `it did not return within ${timeoutMs} ms`) });
    });
    return () => {
      isOver = true;
      cancel();
    };
  };

function conditionsOf({ store, names, key = probeKey }: Wait): Condition[] {
  const all = [...names.keys()];
  const atOne = <Name extends StoreMethod>(method: Name, ...args: ArgsOf<Name>): Condition => ({
    nodes: all,
    method,
    args,
  });
  const atEach = (condition: Condition): Condition[] => all.map((node) => ({ ...condition, nodes: [node] }));
  const probes = probesOf(store, key);
  const reads = probes.reads.map((read) => ({ ...read, nodes: all }));
  const hint = 'another node answers reads; if only the leader does, add readsAt: "leader" to the file';
  const conditions = [
    ...atEach(atOne("connect")),
    // It may take long, and an abandoned attempt would go on beside the next one.
    { ...atOne("setUp"), nodes: [0], limitMs: startMsOf(store) },
    ...atEach({ ...atOne("isReady"), ifFalse: "isReady returns false" }),
    ...reads,
    ...(store.readsAt === "leader" || all.length === 1 ? [] : reads.flatMap((read) => atEach({ ...read, hint }))),
    ...probes.writes.map((write) => ({ ...write, nodes: all })),
    ...reads,
    { ...atOne("isLeader"), ifFalse: "isLeader returns false for each node" },
  ];
  return conditions.filter(({ method }) => method === "connect" || store.has.some((each) => each === method));
}
