/*
 * Runs one plan in real time. The phase schedule decides when clients, watches and faults act; faults are made one
 * after the other. This file knows sessions and timers; `makeFault` knows processes and links.
 */
import { setTimeout as delay } from "node:timers/promises";
import { unreachable } from "../../core/index.ts";
import type { Fault } from "../../scenarios/plan/faults.ts";
import type { Plan, PlannedClient } from "../../scenarios/plan/plan.ts";
import { ClientSession } from "../../scenarios/session/client.ts";
import { FinalSession } from "../../scenarios/session/final.ts";
import { type PhaseOutput, PhaseSchedule } from "../../scenarios/session/phase-schedule.ts";
import type { Recorder } from "../../scenarios/session/recorder.ts";
import { WatchSession } from "../../scenarios/session/watch.ts";
import type { EtcdClient } from "../client/client.ts";
import { makePacedFaults } from "./load/paced-faults.ts";
import { CallDriver, type SessionOptions, Timers, WatchDriver } from "./sessions.ts";

export interface PlanRunnerOptions {
  readonly plan: Plan;
  readonly recorder: Recorder;
  /** Names in the order of `clients`. A cluster that was running before can have fewer members than the plan. */
  readonly members: readonly string[];
  readonly clients: readonly EtcdClient[];
  /** The clients that authenticate as a user of the plan. Absent: `clients` serve for all users. */
  readonly clientsOf?: (user: string) => readonly EtcdClient[];
  /** The clients of the watches and the final reads, if they need other credentials. */
  readonly observers?: readonly EtcdClient[];
  /** Whether the final reads include the member at that position. */
  readonly servesClients: (member: number) => boolean;
  /** The server cannot hash its keys. */
  readonly withoutHashes?: boolean;
  readonly nowMs: () => number;
  /** Resolves when the result of the fault is in the history. */
  readonly makeFault: (fault: Fault) => Promise<void>;
  /** Records a fault that is not made. */
  readonly skipFault?: (fault: Fault, reason: string) => void;
  /** Whether every running member serves. Absent: the plan does not wait for restarts. */
  readonly allServe?: () => Promise<boolean>;
  /** Aborted: the run ends immediately, and its sessions close in order. */
  readonly signal: AbortSignal;
}

export interface PlanOutcome {
  /** Final reads without an answer. */
  readonly missing: readonly string[];
  readonly interrupted: boolean;
}

/** Resolves when the run has ended or was interrupted; rejects when the drill itself failed. */
export async function runPlan(options: PlanRunnerOptions): Promise<PlanOutcome> {
  const { signal } = options;
  const runner = new PlanRunner(options);
  const interrupt = () => runner.interrupt();
  signal.addEventListener("abort", interrupt);
  try {
    runner.begin();
    if (signal.aborted) runner.interrupt();
    return await runner.outcome;
  } finally {
    signal.removeEventListener("abort", interrupt);
    runner.close();
  }
}

/** Interval of the checks for calls in flight and for watches that catch up. */
const drainCheckMs = 10;
const catchUpMsMax = 120_000;

export class PlanRunner {
  readonly outcome: Promise<PlanOutcome>;
  readonly #options: PlanRunnerOptions;
  readonly #schedule: PhaseSchedule;
  readonly #sessionOptions: SessionOptions;
  readonly #observerOptions: SessionOptions;
  readonly #timers = new Timers();
  readonly #closing = new AbortController();
  readonly #calls: CallDriver[] = [];
  readonly #watches: WatchDriver[] = [];
  #clients: readonly { readonly planned: PlannedClient; readonly session: ClientSession }[] = [];
  #pausedAtMs: number | undefined;
  #faults: Promise<void> = Promise.resolve();
  #missing: readonly string[] = [];
  #resolve: (outcome: PlanOutcome) => void = () => undefined;
  #reject: (error: unknown) => void = () => undefined;

  constructor(options: PlanRunnerOptions) {
    this.#options = options;
    this.outcome = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#schedule = new PhaseSchedule({
      plan: options.plan.phases.awaitsRestarts === true ? { ...options.plan, faults: [] } : options.plan,
      recorder: options.recorder,
    });
    this.#sessionOptions = { clients: options.clients, nowMs: options.nowMs, broken: this.#reject };
    this.#observerOptions = { ...this.#sessionOptions, clients: options.observers ?? options.clients };
    const { plan, members, recorder } = options;
    // A cluster that was running before can have fewer members than the plan.
    const homeOf = ({ home }: { readonly home: number }) => home % members.length;
    this.#createClients(plan.clients.map((planned) => ({ ...planned, home: homeOf(planned) })));
    for (const planned of plan.watches) {
      const session = new WatchSession({ watch: { ...planned, home: homeOf(planned) }, members, recorder });
      this.#watches.push(new WatchDriver(session, this.#asUser(this.#observerOptions, planned.user)));
    }
  }

  begin(): void {
    const { plan, nowMs, makeFault, skipFault, allServe } = this.#options;
    if (plan.phases.awaitsRestarts === true) {
      this.#faults = makePacedFaults(plan, { nowMs, makeFault, skipFault, allServe, signal: this.#closing.signal });
      this.#faults.catch(this.#reject);
    }
    this.#carryOut(this.#schedule.wake(this.#options.nowMs()));
    for (const driver of [...this.#watches, ...this.#calls]) driver.begin();
  }

  /** Starts no more calls, and resolves when none is in flight. Watches continue. */
  async pauseClients(): Promise<void> {
    this.#pausedAtMs ??= this.#options.nowMs();
    for (const driver of this.#calls) driver.stop();
    while (!this.#clients.every(({ session }) => session.finished)) await delay(drainCheckMs);
  }

  /** Makes the calls that were not due before the pause, later by its length. Does nothing without a pause. */
  resumeClients(): void {
    const pausedAtMs = this.#pausedAtMs;
    if (pausedAtMs === undefined) return;
    this.#pausedAtMs = undefined;
    const pauseMs = this.#options.nowMs() - pausedAtMs;
    const rest = this.#clients.map(({ planned }) => ({
      ...planned,
      client: this.#options.recorder.freshClient(),
      calls: planned.calls
        .filter(({ atMs }) => atMs > pausedAtMs)
        .map((call) => ({ ...call, atMs: call.atMs + pauseMs })),
    }));
    for (const driver of this.#createClients(rest)) driver.begin();
  }

  /** Ends the fault phase now instead of at its planned time. */
  endFaults(): void {
    this.#carryOut(this.#schedule.endFaults(this.#options.nowMs()));
  }

  interrupt(): void {
    for (const driver of this.#calls) driver.stop();
    for (const driver of this.#watches) driver.finish();
    this.#resolve({ missing: this.#missing, interrupted: true });
  }

  close(): void {
    this.#closing.abort();
    this.#timers.close();
    for (const driver of [...this.#watches, ...this.#calls]) driver.close();
  }

  #createClients(clients: readonly PlannedClient[]): readonly CallDriver[] {
    const { members, recorder } = this.#options;
    this.#clients = clients.map((planned) => ({
      planned,
      session: new ClientSession({ client: planned, members, recorder }),
    }));
    const drivers = this.#clients.map(
      ({ session, planned }) => new CallDriver(session, this.#asUser(this.#sessionOptions, planned.user)),
    );
    this.#calls.push(...drivers);
    return drivers;
  }

  #asUser(options: SessionOptions, user: string | undefined): SessionOptions {
    const clients = user === undefined ? undefined : this.#options.clientsOf?.(user);
    return clients === undefined ? options : { ...options, clients };
  }

  #carryOut(outputs: readonly PhaseOutput[]): void {
    const { nowMs } = this.#options;
    for (const output of outputs) {
      switch (output.type) {
        case "fault":
          this.#faults = this.#faults.then(() => this.#options.makeFault(output.fault));
          this.#faults.catch(this.#reject);
          break;
        case "stopClients":
          for (const driver of this.#calls) driver.stop();
          for (const driver of this.#watches) driver.hurry();
          break;
        case "beginFinal":
          // Wait for the faults: a membership change can take long, and healing follows it.
          this.#faults.then(() => this.#beginFinal(), this.#reject);
          break;
        case "endRun":
          for (const driver of this.#watches) driver.finish();
          this.#resolve({ missing: this.#missing, interrupted: false });
          break;
        case "wakeAt":
          this.#timers.at(output.atMs - nowMs(), () => this.#carryOut(this.#schedule.wake(nowMs())));
          break;
        default:
          unreachable(output);
      }
    }
  }

  #beginFinal(): void {
    if (this.#options.signal.aborted) return;
    const { members, recorder, nowMs, servesClients: isAsked, withoutHashes } = this.#options;
    const driver = new CallDriver(
      new FinalSession({ members, recorder, isAsked, withoutHashes }),
      this.#observerOptions,
      (missing) => {
        this.#missing = missing;
        // Watches have nothing to catch up with at a member that is broken.
        this.#endAfterWatches(missing.length === 0 ? recorder.revisions.newest : 0, nowMs());
      },
    );
    this.#calls.push(driver);
    driver.begin();
  }

  /** Ends the run when no watch is still receiving old events. Otherwise a slow machine would make it look stuck. */
  #endAfterWatches(revision: number, sinceMs: number): void {
    const nowMs = this.#options.nowMs();
    if (nowMs < sinceMs + catchUpMsMax && this.#watches.some((watch) => watch.isCatchingUp(revision, sinceMs))) {
      this.#timers.at(drainCheckMs, () => this.#endAfterWatches(revision, sinceMs));
    } else this.#carryOut(this.#schedule.finalDone(nowMs));
  }
}
