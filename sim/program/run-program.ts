/*
 * One run of a program against a cluster of either world: its clients, its faults, its time limit and its outcome.
 */
import { assert } from "../../core/index.ts";
import type { ProgramFault } from "../../scenarios/generate/program-faults.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { ProgramCluster } from "../../scenarios/program/program-cluster.ts";
import type { Transport } from "../../scenarios/program/transport.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { SimRandom } from "../random.ts";
import type { ClientOptions } from "./client/channel.ts";
import { Clients } from "./client/clients.ts";
import { MisuseError } from "./errors.ts";
import { FaultDriver } from "../../scenarios/program/fault-driver.ts";
import { sleep } from "./operator-client.ts";
import { catchUncaught } from "./sandbox/uncaught.ts";

/** The argument of the program. */
export interface Simulation {
  readonly seed: number;
  /**
   * Returns the options of a client on a machine of its own: `new Etcd3(connect())`.
   *
   * @param name of the machine, in faults and reports. Default: "client 1", "client 2", …
   */
  connect(name?: string): ClientOptions;
  sleep(ms: number): Promise<void>;
  /** Repairs all faults and makes no further ones. Resolves when every member serves again. */
  heal(): Promise<void>;
}
export type Program<Result = unknown> = (simulation: Simulation) => Result | PromiseLike<Result>;

/** The input of one run. */
export interface Trial<Result> {
  readonly program: Program<Result>;
  /** The cluster and its checks. */
  readonly plan: Plan;
  readonly faults: readonly ProgramFault[];
  readonly limitMs: number;
  readonly signal: AbortSignal | undefined;
  readonly withServices: (transport: Transport) => Transport;
}

export type Outcome<Result> = { readonly result: Result } | { readonly error: unknown };

export interface TrialResult<Result> {
  readonly outcome: Outcome<Result>;
  /** The faults that began before the program ended. */
  readonly faults: readonly ProgramFault[];
  readonly endedMs: number;
  readonly run: RunResult;
}

export class ProgramRun<Result> {
  /** Resolves at the first result or error. All calls and faults have stopped by then. */
  readonly ended: Promise<void>;
  #outcome: Outcome<Result> | undefined;
  readonly #trial: Trial<Result>;
  readonly #clients: Clients;
  readonly #faults: FaultDriver;
  readonly #elapsedMs: () => number;
  #endedMs = 0;
  #resolve: () => void = () => {};
  #restoreHandlers: () => void = () => {};

  constructor(trial: Trial<Result>, cluster: ProgramCluster) {
    this.#trial = trial;
    const startMs = cluster.nowMs();
    this.#elapsedMs = () => cluster.nowMs() - startMs;
    const random = new SimRandom(trial.plan.seed).fork("program/leases");
    this.#clients = new Clients({ cluster, random, withServices: trial.withServices });
    this.#faults = new FaultDriver(cluster, this.#clients, this.fail);
    this.ended = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  get isOver(): boolean {
    return this.#outcome !== undefined;
  }

  get hasReturned(): boolean {
    return this.#outcome !== undefined && "result" in this.#outcome;
  }

  resultWith(run: RunResult): TrialResult<Result> {
    assert(this.#outcome !== undefined, "a run has a result only after its program has ended");
    return { outcome: this.#outcome, faults: this.#faults.made, endedMs: this.#endedMs, run };
  }

  start(): void {
    const { program, plan, faults, limitMs, signal } = this.#trial;
    signal?.throwIfAborted();
    this.#restoreHandlers = catchUncaught(this.fail);
    signal?.addEventListener("abort", this.fail);
    const remedy = "end its loops, give its calls a deadline, import its modules before simulate(), or raise limitMs";
    setTimeout(() => this.fail(new Error(`the program did not end within ${limitMs} ms; ${remedy}`)), limitMs);
    const simulation: Simulation = {
      seed: plan.seed,
      connect: (name) => this.#clients.connect(name),
      sleep: (ms) => {
        if (ms >= 0) return sleep(Math.min(ms, limitMs));
        throw new MisuseError(`sleep(${ms}): give a number of milliseconds that is not negative`);
      },
      heal: () => this.#faults.heal(),
    };
    const run = async (): Promise<void> => this.#end({ result: await program(simulation) });
    run().catch(this.fail);
    if (!this.isOver) this.#faults.start(faults);
  }

  readonly fail = (error: unknown): void => this.#end({ error });

  /** Call this when no code of the program can run any more. */
  close(): void {
    this.#trial.signal?.removeEventListener("abort", this.fail);
    this.#restoreHandlers();
    this.#clients.close();
  }

  #end(outcome: Outcome<Result>): void {
    // An error replaces a result: Node reports an unhandled rejection only after the program may have returned.
    if (this.#outcome !== undefined && "error" in this.#outcome) return;
    this.#outcome = outcome;
    this.#endedMs = this.#elapsedMs();
    this.#faults.stop();
    this.#clients.abandon();
    this.#resolve();
  }
}
