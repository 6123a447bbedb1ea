/*
 * Drills a flawed store in virtual time. Plans, sessions, the effects of faults, checks and the verdict are those of a
 * real drill; only the process, its disk and the clock are replaced.
 */
import { setImmediate as promisesSettled } from "node:timers/promises";
import { checkRun } from "../../scenarios/check/check-run.ts";
import { resultOf } from "../../scenarios/check/verdict.ts";
import {
  concludeFaults,
  type FaultResult,
  faultEventOf,
  type Outcome,
  skipped,
} from "../../scenarios/drive/fault-effect.ts";
import type { Signs } from "../../scenarios/drive/observed-effect.ts";
import { type PlanOutcome, PlanRunner } from "../../scenarios/drive/plan-runner.ts";
import { verdictOfRun } from "../../scenarios/findings/run-verdict.ts";
import { unreported } from "../../scenarios/history/operations.ts";
import type { Fault } from "../../scenarios/plan/faults.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import type { StoreFacts } from "../../scenarios/server/store/facts.ts";
import { finalReadsOf } from "../../scenarios/server/store/facts.ts";
import type { Store } from "../../scenarios/server/store/store.ts";
import { type CallWorld, StoreCalls } from "../../scenarios/server/store/store-calls.ts";
import { storeClient } from "../../scenarios/server/store/store-client.ts";
import { Recorder } from "../../scenarios/session/recorder.ts";
import { virtualClock } from "../scenarios/drive/virtual-clock.ts";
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

export async function drillInVirtualTime(plan: Plan, facts: StoreFacts, flaws: readonly Flaw[]): Promise<RunResult> {
  const clock = virtualClock();
  const { nowMs } = clock;
  const node = new VirtualNode(flaws, clock);
  const recorder = new Recorder({ plan });
  const origin = { scenario: plan.scenario, seed: plan.seed, world: "real", target: "flawed" } as const;
  recorder.record({ type: "meta", format: 1, ...origin, members: ["n1"], startRevision: unreported });
  const outcomes: Outcome[] = [];
  const record = (fault: Fault, result: FaultResult): void => {
    outcomes.push({ fault, result, beganMs: nowMs(), atMs: nowMs(), signs: node.signs });
    recorder.record(faultEventOf(fault.fault, result, nowMs()));
  };
  let outcome: PlanOutcome | undefined;
  const errors: unknown[] = [];
  const client = storeClient(callsOf(node, flaws, clock, (error) => errors.push(error)).call, 0);
  new PlanRunner({
    ...{ plan, recorder, members: ["n1"], nowMs, later: clock.later, ...finalReadsOf(facts) },
    clientsOf: () => [client],
    servesClients: () => true,
    makeFault: (fault, done) => {
      record(fault, node.make(fault));
      done();
    },
    skipFault: (fault, reason) => record(fault, skipped(reason)),
    ended: (ended) => {
      outcome = ended;
    },
  }).begin();
  while (outcome === undefined && errors.length === 0 && clock.step()) await promisesSettled();
  if (outcome === undefined) throw new Error("the plan has not ended", { cause: errors[0] });
  const { history } = recorder;
  const faults = concludeFaults(outcomes, { history, signs: node.signs, isDurable: plan.checks.includes("durable") });
  history.push(...faults.events);
  const checks = [
    ...checkRun(history, plan),
    resultOf("final-reads", outcome.missing, 1, "n1 answered"),
    ...faults.checks,
  ];
  return { ...origin, plan, history, ...verdictOfRun({ checks, history, plan }), wallMs: 0, operations: 0 };
}

const latencyMs = 1;

class VirtualNode {
  readonly #flaws: readonly Flaw[];
  readonly #clock: Clock;
  readonly #entries: Entry[] = [];
  #synced = 0;
  #changedAtMs: number | undefined;
  /** Undefined: the node is down. */
  #answer: ((call: Call) => Answer) | undefined;
  #isPaused = false;

  constructor(flaws: readonly Flaw[], clock: Clock) {
    this.#flaws = flaws;
    this.#clock = clock;
    this.#start(false);
  }

  get signs(): Signs {
    return { disks: new Map([["n1", { changedAtMs: this.#changedAtMs }]]), stoppedData: 0 };
  }

  make(fault: Fault): FaultResult {
    const done = { members: ["n1"], detail: fault.fault };
    switch (fault.fault) {
      case "kill":
      case "killAll":
      case "terminate": {
        const losesPower = fault.fault !== "terminate" && fault.powerLoss;
        if (losesPower && !this.#flaws.includes("logIsElsewhere")) this.#entries.length = this.#synced;
        this.#answer = undefined;
        return { ...done, ...(losesPower && { powerLoss: true }) };
      }
      case "pause":
        this.#isPaused = true;
        return done;
      case "restart":
      case "resume":
      case "healAll":
        this.#isPaused = false;
        if (this.#answer === undefined) this.#start(true);
        return done;
      default:
        return skipped("a virtual node has only faults of its process");
    }
  }

  async send(call: Call): Promise<Answer> {
    do await new Promise<void>((resolve) => this.#clock.later(this.#isPaused ? 50 : latencyMs, resolve));
    while (this.#isPaused);
    if (this.#answer === undefined) throw Object.assign(new Error("connection refused"), { code: "ECONNREFUSED" });
    return this.#answer(call);
  }

  #start(isRestart: boolean): void {
    const append = (entry: Entry): void => {
      this.#entries.push(entry);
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
  return new StoreCalls(store, [{ name: "n1", id: 1, host: "", ports: {}, directory: "" }], { settle, failed });
}
