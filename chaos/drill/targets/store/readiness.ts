/*
 * Waits until the nodes of a store are set up and ready, and each function of its file has worked once.
 */

import type { StoreFacts } from "../../../../scenarios/server/store/facts.ts";
import type { HostResult } from "./host/host.ts";
import type { StoreProcess } from "./store-process.ts";

export const startMsOf = ({ startMs = 8_000 }: StoreFacts): number => startMs;

/** Time limit of one call on an idle machine. */
export const attemptMs = 2_000;
const retryMs = 100;
/** A longer wait prints its last error, and again each time that its length has doubled. */
const silentMsMax = 5_000;

export interface Wait {
  readonly store: StoreFacts;
  readonly names: readonly string[];
  readonly host: Pick<StoreProcess, "ask" | "textOf" | "failure">;
  /** No plan uses this key. */
  readonly key: string;
  /** Called before and after each call. It may throw to end the wait. */
  readonly check: () => void;
  readonly tell: (text: string) => void;
  readonly clock: {
    nowMs(): number;
    pause(ms: number): Promise<unknown>;
    /** Converts a time limit for an idle machine. */
    stretch(idleMs: number): number;
  };
}

/** One condition of readiness. It must hold at one of its nodes. */
interface Condition {
  readonly nodes: readonly number[];
  readonly test: (node: number, timeoutMs: number) => Promise<HostResult>;
  /** The problem if the test returns false. Absent: every answer will do. */
  readonly ifFalse?: string;
  /** A further remedy. */
  readonly hint?: string;
}

/** @returns the node of the last call and the problem, if the time is over or the file has failed */
export async function untilReady(wait: Wait): Promise<{ readonly node: string; readonly problem: string } | undefined> {
  const { store, names, host, check, clock } = wait;
  const beganMs = clock.nowMs();
  let tellsAtMs = silentMsMax;
  for (const { nodes, test, ifFalse = "", hint } of conditionsOf(wait)) {
    for (let attempt = 0; ; attempt++, await clock.pause(retryMs)) {
      const position = nodes[attempt % nodes.length] ?? 0;
      const node = names[position] ?? "";
      check();
      const result = await test(position, clock.stretch(attemptMs));
      check();
      if (host.failure !== undefined) return { node, problem: host.failure.message };
      if ("value" in result && (result.value !== false || ifFalse === "")) break;
      const error = "error" in result ? result.error : { in: "", message: ifFalse, stack: "" };
      const reason = [host.textOf(error), ...(hint === undefined ? [] : [hint])].join("\n");
      const waitedMs = Math.round(clock.nowMs() - beganMs);
      if (waitedMs > clock.stretch(startMsOf(store))) {
        const remedy = "correct the file, or raise its startMs";
        return { node, problem: `${reason}\n${node} is not ready after ${waitedMs} ms; ${remedy}` };
      }
      if (waitedMs < tellsAtMs) continue;
      tellsAtMs = 2 * waitedMs;
      wait.tell(`waiting for ${node} since ${Math.round(waitedMs / 1_000)} s: ${reason}`);
    }
  }
  return undefined;
}

function conditionsOf({ store, names, host, key, clock }: Wait): Condition[] {
  const all = [...names.keys()];
  const atEach = (condition: Omit<Condition, "nodes">): Condition[] =>
    all.map((node) => ({ ...condition, nodes: [node] }));
  const atOne = (test: Condition["test"]): Condition => ({ nodes: all, test });
  const read = atOne((node, ms) => host.ask(ms, "read", node, key));
  const hint = 'another node answers reads; if only the leader does, add readsAt: "leader" to the file';
  const write = (value: string) => atOne((node, ms) => host.ask(ms, "write", node, key, value));
  const compareAndSet = (expected: string | undefined, value: string) =>
    atOne((node, ms) => host.ask(ms, "compareAndSet", node, key, expected, value));
  const written = store.has.includes("write") ? "2" : "3";
  const ifHas = (name: StoreFacts["has"][number], conditions: Condition | Condition[]) =>
    store.has.includes(name) ? [conditions].flat() : [];
  return [
    ...atEach({ test: (node, ms) => host.ask(ms, "connect", node) }),
    // It may take long, and an abandoned attempt would go on beside the next one.
    ...ifHas("setUp", { nodes: [0], test: (node) => host.ask(clock.stretch(startMsOf(store)), "setUp", node) }),
    ...ifHas(
      "isReady",
      atEach({ test: (node, ms) => host.ask(ms, "isReady", node), ifFalse: "isReady returns false" }),
    ),
    ...ifHas("read", store.readsAt === "leader" || all.length === 1 ? read : [read, ...atEach({ ...read, hint })]),
    // Each call must also work with a key that exists. In a run its errors are unknown outcomes, which break no check.
    ...ifHas("write", [write("1"), write("2")]),
    ...ifHas("compareAndSet", [compareAndSet(undefined, "3"), compareAndSet(written, "4")]),
    ...ifHas("read", read),
    ...ifHas("isLeader", {
      ...atOne((node, ms) => host.ask(ms, "isLeader", node)),
      ifFalse: "isLeader returns false for each node",
    }),
  ];
}
