/*
 * One run of a program against a cluster of either world: its users, set-up, clients, processes and faults, its time
 * limit and its outcome.
 */

import { assert, type Request } from "../../../core/index.ts";
import type { Later } from "../../../scenarios/later.ts";
import type { Transport } from "../../../scenarios/targets/client/calls/transport.ts";
import { FaultDriver } from "../../../scenarios/targets/client/fault-driver.ts";
import type { FaultTargets } from "../../../scenarios/targets/client/fault-targets.ts";
import { PlanError } from "../../../scenarios/targets/client/misuse.ts";
import { Moments } from "../../../scenarios/targets/client/moments.ts";
import { Operator } from "../../../scenarios/targets/client/operator.ts";
import type { ProgramCluster } from "../../../scenarios/targets/client/program-cluster.ts";
import { RunObserver } from "../../../scenarios/targets/client/run-observer.ts";
import type { ProgramOutcome, TrialRequest, TrialResult } from "../../../scenarios/targets/client/trial.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { SimRandom } from "../../machine/random.ts";
import { catchUncaught } from "../../node/sandbox/uncaught.ts";
import { Clients } from "./client/clients.ts";
import { GoProcesses } from "./go/processes.ts";
import { currentIncarnation, outside } from "./process/incarnation.ts";
import { Processes } from "./process/processes.ts";
import type { Simulation } from "./simulation.ts";
import { simulationOf } from "./simulation-of-run.ts";
import type { Stage } from "./virtual/stage.ts";

/** The input of one run. */
export interface Trial<Result> extends TrialRequest {
  /** Runs the set-up, if there is one, and returns the program with its result. */
  readonly prepare: (simulation: Simulation) => Prepared<Result> | Promise<Prepared<Result>>;
  /** Requests that create the users and enable authentication. */
  readonly userRequests: readonly Request[];
  readonly limitMs: number;
  readonly signal: AbortSignal | undefined;
  readonly withServices: (transport: Transport) => Transport;
  /** Gets the history of the run, and returns the function that wraps the transport of each client. */
  readonly withPlaces?: (history: RunResult["history"]) => (recorded: Transport) => Transport;
}
type Prepared<Result> = () => Result | PromiseLike<Result>;

/** The timers of faults belong to no process. The end of the run removes them. */
const later: Later = (delayMs, work) =>
  void outside(() => (delayMs === 0 ? setImmediate(work) : setTimeout(work, delayMs)));

export class ProgramRun<Result> {
  /** Resolves at the first result or error. All calls and faults have stopped by then. */
  readonly ended: Promise<void>;
  #outcome: ProgramOutcome<Result> | undefined;
  readonly #trial: Trial<Result>;
  readonly #cluster: ProgramCluster;
  readonly #clients: Clients;
  readonly #operator: Operator;
  readonly #processes: Processes;
  readonly #packages: GoProcesses;
  readonly #faults: FaultDriver;
  readonly #observer: RunObserver;
  readonly #invariants: (() => void)[] = [];
  readonly #startMs: number;
  #endedMs = 0;
  readonly #ending = Promise.withResolvers<void>();
  #restoreHandlers: () => void = () => {};

  /**
   * @param ownTime makes the world's timers and wall clock belong to processes, and returns functions that undo it
   * @param stage runs Go packages; absent with real members
   */
  constructor(trial: Trial<Result>, cluster: ProgramCluster, ownTime: () => readonly (() => void)[], stage?: Stage) {
    this.#trial = trial;
    this.#cluster = cluster;
    this.#startMs = cluster.nowMs();
    const random = new SimRandom(trial.plan.seed).fork("program/leases");
    const moments = new Moments(cluster.nowMs);
    const withPlaces = trial.withPlaces?.(cluster.recorder.history);
    this.#clients = new Clients({ cluster, random, moments, later, withPlaces, withServices: trial.withServices });
    this.#operator = new Operator(this.#clients.connectOperator(), cluster.members, later);
    this.#processes = new Processes({
      ownTime,
      later,
      fail: this.fail,
      record: (event) => cluster.recorder.record({ type: "program", atMs: cluster.nowMs(), ...event }),
    });
    this.#packages = new GoProcesses({
      stage,
      later,
      clients: this.#clients,
      processes: this.#processes,
      fail: this.fail,
    });
    const targets: FaultTargets = {
      cluster,
      moments,
      later,
      networks: this.#clients.networks,
      spared: this.#clients.spared,
      // The program may go on with the clients of its set-up.
      helpers: new Set(),
      processes: this.#processes.all,
      compact: () => this.#operator.compact(),
      refuse: (problem) => this.fail(new PlanError(problem)),
    };
    this.#faults = new FaultDriver(targets);
    const { purpose, observing: settings } = trial;
    this.#observer = new RunObserver({ purpose, settings, targets, faults: this.#faults, operator: this.#operator });
    this.ended = this.#ending.promise;
  }

  get isOver(): boolean {
    return this.#outcome !== undefined;
  }

  get hasReturned(): boolean {
    return this.#outcome !== undefined && "result" in this.#outcome;
  }

  resultWith(run: RunResult): TrialResult<Result> {
    assert(this.#outcome !== undefined, "a run has a result only after its program has ended");
    const observed = this.#observer.resultOf(run.history, this.#endedMs);
    const made = observed.made.map((fault) => ({ ...fault, atMs: fault.atMs - this.#startMs }));
    return { ...observed, outcome: this.#outcome, made, endedMs: this.#endedMs, run };
  }

  /** @param isOfRun whether the running code belongs to this run. By default, each uncaught error fails the run */
  start(isOfRun?: () => boolean): void {
    const { limitMs, signal } = this.#trial;
    signal?.throwIfAborted();
    this.#restoreHandlers = catchUncaught((error) => (currentIncarnation()?.crash ?? this.fail)(error), isOfRun);
    signal?.addEventListener("abort", this.#abort);
    const remedy = "end its loops, give its calls a deadline, import its modules before simulate(), or raise limitMs";
    setTimeout(() => this.fail(new Error(`the program did not end within ${limitMs} ms; ${remedy}`)), limitMs);
    this.#run().catch(this.fail);
  }

  /** Call this whenever the program waits, and once after it has returned. */
  checkInvariants(): void {
    try {
      for (const check of this.#invariants) check();
    } catch (error) {
      this.fail(error);
    }
  }

  readonly fail = (error: unknown): void => this.#end({ error });
  readonly #abort = (): void => this.fail(this.#trial.signal?.reason);

  /** Call this when no code of the program can run any more. */
  close(): void {
    this.#trial.signal?.removeEventListener("abort", this.#abort);
    this.#restoreHandlers();
    this.#processes.close();
    this.#clients.close();
  }

  /** Without users and set-up, nothing is awaited before the program starts. */
  async #run(): Promise<void> {
    const { prepare, userRequests, faults, purpose } = this.#trial;
    if (userRequests.length > 0) {
      const problem = await new Promise<string | undefined>((done) => this.#operator.sendAll(userRequests, done));
      if (problem !== undefined) throw new Error(`options.users: ${problem}`);
    }
    const prepared = prepare(this.#simulation());
    const program = typeof prepared === "function" ? prepared : await prepared;
    if (this.isOver) return;
    this.#clients.endSetup();
    this.#faults.arm(faults);
    this.#observer.start();
    if (purpose.type === "comparison") later(purpose.forMs, () => this.fail(new Error("the comparison is over")));
    const running = program();
    if (!this.isOver) this.#faults.start();
    const result = await running;
    this.#faults.checkNames();
    this.#end({ result });
  }

  #heal(mayRepair: boolean, done: () => void): void {
    const observer = this.#observer;
    // The run with faults was still waiting here when its finding was due.
    if (this.#trial.purpose.type === "comparison" && this.#trial.awaitsRecovery) return;
    observer.untilSituationIsOver(() => {
      if (mayRepair && !this.isOver) {
        observer.stop();
        this.#faults.heal();
      }
      const recover = this.#trial.awaitsRecovery ? () => observer.untilRecovered(done) : done;
      this.#operator.untilServing(this.#cluster.servesClients, this.#faults.made, recover);
    });
  }

  #simulation(): Simulation {
    const { recorder, nowMs } = this.#cluster;
    return simulationOf({
      ...this.#trial,
      clients: this.#clients,
      processes: this.#processes,
      packages: this.#packages,
      faults: this.#faults,
      invariants: this.#invariants,
      log: (caller, text) => recorder.record({ type: "program", atMs: nowMs(), caller, kind: "log", text }),
      heal: (mayRepair) => new Promise((done) => this.#heal(mayRepair, done)),
      isOver: () => this.isOver,
    });
  }

  #end(outcome: ProgramOutcome<Result>): void {
    // An error replaces a result: Node reports an unhandled rejection only after the program may have returned.
    if (this.#outcome !== undefined && "error" in this.#outcome) return;
    this.#outcome = outcome;
    this.#endedMs = this.#cluster.nowMs() - this.#startMs;
    this.#observer.end();
    this.#faults.stop();
    outside(() => this.#clients.abandon());
    this.#ending.resolve();
  }
}
