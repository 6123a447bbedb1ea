/*
 * Drills a flawed store in virtual time. The run and the description of the store are those of both worlds; only the
 * process, its disk and the clock are replaced.
 */

import { setImmediate as promisesSettled } from "node:timers/promises";
import { seededRandom } from "../../chaos/member/random.ts";
import { checkRun } from "../../scenarios/check/check-run.ts";
import { unreported } from "../../scenarios/history/operations.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { lacksInRealTime } from "../../scenarios/run/checks/row.ts";
import { foreignMachines } from "../../scenarios/run/faults/foreign-machines.ts";
import type { Machines } from "../../scenarios/run/faults/machines.ts";
import type { Signs } from "../../scenarios/run/faults/observed-effect.ts";
import { killedBy } from "../../scenarios/run/process-ends.ts";
import { Run, type RunWorld } from "../../scenarios/run/run.ts";
import { computed, launch, ready, waitFor } from "../../scenarios/run/work.ts";
import type { StoreFacts } from "../../scenarios/targets/store/facts.ts";
import { expandedStore } from "../../scenarios/targets/store/facts.ts";
import type { Store } from "../../scenarios/targets/store/store.ts";
import { type CallWorld, StoreCalls } from "../../scenarios/targets/store/store-calls.ts";
import { StoreServer } from "../../scenarios/targets/store/store-server.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { virtualClock } from "../scenarios/run/virtual-clock.ts";
import {
  type Answer,
  type Call,
  type Connection,
  type Entry,
  type Flaw,
  functionsOf,
  startNode,
} from "./flawed-store.ts";

type Clock = ReturnType<typeof virtualClock>;

/** The times that a node takes, and changes of its world. */
export interface Circumstances extends Pick<RunWorld, "aroundFault"> {
  /** Default: 1. */
  readonly answerMs?: number;
  /** Of each restart. Default: 0. */
  readonly startMs?: number;
}

export async function drillInVirtualTime(
  plan: Plan,
  facts: StoreFacts,
  flaws: readonly Flaw[],
  circumstances: Circumstances = {},
): Promise<RunResult> {
  const clock = virtualClock();
  const { nowMs, later } = clock;
  const node = new VirtualNode(flaws, clock, circumstances);
  const errors: unknown[] = [];
  const { call } = callsOf(node, flaws, clock, (error) => errors.push(error));
  const file = { name: "flawed.ts", placeOf: () => "" };
  const names = ["n1"];
  const server = new StoreServer(facts, {
    file,
    names,
    call,
    nowMs,
    later,
    random: seededRandom("1"),
    isRunning: () => true,
  });
  const run = new Run(plan, server, {
    ...{ ...circumstances, nowMs, later, launch },
    offers: lacksInRealTime,
    signs: () => waitFor((done) => done(node.signs)),
    machinesOf: () => node.machines,
  });
  const origin = { world: "real", target: "flawed" } as const;
  run.begin({ ...origin, startRevision: unreported }, []);
  launch(run.carryOut());
  while (!run.isComplete && errors.length === 0 && clock.step()) await promisesSettled();
  if (!run.isComplete) throw new Error("the plan has not ended", { cause: errors[0] });
  return { ...run.result({ ofHistory: checkRun(run.recorder.history, plan), ofWorld: [] }), ...origin, wallMs: 0 };
}

class VirtualNode {
  readonly #flaws: readonly Flaw[];
  readonly #clock: Clock;
  readonly #entries: Entry[] = [];
  readonly #times: { readonly answerMs: number; readonly startMs: number };
  #servesFromMs = 0;
  #synced = 0;
  #changedAtMs: number | undefined;
  /** Undefined: the node is down. */
  #answer: ((call: Call) => Answer) | undefined;
  #isPaused = false;

  constructor(flaws: readonly Flaw[], clock: Clock, { answerMs = 1, startMs = 0 }: Circumstances) {
    this.#times = { answerMs, startMs };
    this.#flaws = flaws;
    this.#clock = clock;
    this.#start(false);
  }

  get signs(): Signs {
    return { disks: new Map([["n1", { changedAtMs: this.#changedAtMs }]]), stoppedData: 0 };
  }

  get machines(): Machines {
    const [names, reason] = [["n1"], "a virtual node has only faults of its process"];
    const possible = ["kill", "killAll", "terminate", "pause", "restart", "resume", "healAll"];
    const end = <Result>(result: Result, losesPower = false) =>
      computed(() => {
        if (losesPower && !this.#flaws.includes("logIsElsewhere")) this.#entries.length = this.#synced;
        this.#answer = undefined;
        this.#isPaused = false;
        return result;
      });
    const setPaused = (isPaused: boolean): boolean => {
      const changes = this.#answer !== undefined && this.#isPaused !== isPaused;
      if (changes) this.#isPaused = isPaused;
      return changes;
    };
    return {
      ...foreignMachines(names, reason),
      keepsUnsyncedData: true,
      whyNot: ({ fault }) => (possible.includes(fault) ? undefined : reason),
      stateOf: () => (this.#answer === undefined ? "down" : this.#isPaused ? "paused" : "running"),
      candidates: () => ready({ names, leader: () => "n1", isRunning: () => true, choose: () => 0 }),
      kill: () => end(undefined),
      losePower: () => end(["its unsynced entries"], true),
      shutDown: () => end(killedBy("SIGKILL")),
      pause: () => setPaused(true),
      resume: () => setPaused(false),
      start: (down) =>
        computed(() => {
          if (down.length > 0) this.#start(true);
          return [];
        }),
    };
  }

  async send(call: Call): Promise<Answer> {
    do await new Promise<void>((resolve) => this.#clock.later(this.#isPaused ? 50 : 1, resolve));
    while (this.#isPaused);
    if (this.#answer === undefined || this.#clock.nowMs() < this.#servesFromMs)
      throw Object.assign(new Error("connection refused"), { code: "ECONNREFUSED" });
    const [answer, { answerMs }] = [this.#answer(call), this.#times];
    if (answerMs > 1) await new Promise<void>((resolve) => this.#clock.later(answerMs - 1, resolve));
    return answer;
  }

  #start(isRestart: boolean): void {
    if (isRestart) this.#servesFromMs = this.#clock.nowMs() + this.#times.startMs;
    const append = (entries: readonly Entry[]): void => {
      this.#entries.push(...entries);
      if (!this.#flaws.includes("logIsElsewhere")) this.#changedAtMs = this.#clock.nowMs();
    };
    const sync = (): void => {
      this.#synced = this.#entries.length;
    };
    this.#answer = startNode(this.#flaws, { entries: [...this.#entries], append, sync }, isRestart);
  }
}

/** Stands for the store file and its process. */
function callsOf(node: VirtualNode, flaws: readonly Flaw[], { later }: Clock, failed: CallWorld["failed"]): StoreCalls {
  const store: Store<string, Connection> = {
    ...{ nodes: 1, ports: ["client"], promises: [], isNotDone: () => true },
    connect: () => ({
      send: (request) => node.send(request),
      pause: () => new Promise((resolve) => later(50, resolve)),
    }),
    ...functionsOf(flaws),
  };
  const settle: CallWorld["settle"] = (work, done) =>
    void (async () => work())().then(
      (value) => done({ value }),
      (thrown: unknown) => done({ thrown }),
    );
  return new StoreCalls(expandedStore(store), [{ name: "n1", id: 1, host: "", ports: {}, directory: "" }], {
    settle,
    failed,
  });
}
