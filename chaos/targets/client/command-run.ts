/*
 * One run of `faultline run`: instances of a command work against members, in real or in virtual time.
 *
 *     --setup ─▶ the instances are ready ─▶ faults ─▶ healing ─▶ the instances end or recover ─▶ --then
 *
 * Without --ready, the faults begin with the first call, so that they do not pass while a runtime starts. Instances that
 * run until they are stopped still run during the command of --then.
 */
import type { Random } from "../../../core/index.ts";
import type { MarkerObserver } from "../../../scenarios/targets/client/calls/markers.ts";
import { FaultDriver } from "../../../scenarios/targets/client/fault-driver.ts";
import type { FaultTargets } from "../../../scenarios/targets/client/fault-targets.ts";
import { MisuseError } from "../../../scenarios/targets/client/misuse.ts";
import { Moments } from "../../../scenarios/targets/client/moments.ts";
import { Operator } from "../../../scenarios/targets/client/operator.ts";
import { operatorCaller } from "../../../scenarios/targets/client/program-failure.ts";
import { CommandFailed, KeepsRunning, MembersFailed } from "../../../scenarios/targets/client/run-errors.ts";
import { RunObserver } from "../../../scenarios/targets/client/run-observer.ts";
import type { TrialRequest, TrialResult } from "../../../scenarios/targets/client/trial.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { requestsFor } from "../../cluster/users.ts";
import { FaultPhase } from "./fault-phase.ts";
import { type CommandCluster, Commands } from "./processes/commands.ts";
import type { Job } from "./processes/job.ts";
import type { Launched, Launcher } from "./processes/launcher.ts";
import { changedHere } from "./processes/shared-resources.ts";
import { Waits } from "./waits.ts";

export interface CommandTrial extends TrialRequest {
  readonly job: Job;
  /** True: the run looks for ports and files that it would share with another run. */
  readonly probes: boolean;
  /** The calls and watches whose lines in a Go package are wanted, such as "call 7". */
  readonly marks?: readonly string[];
  readonly random: Random;
  /** An empty directory for the commands. */
  readonly directory: string;
  readonly signal: AbortSignal;
}

export type CommandResult = TrialResult<undefined> & Pick<CommandRun, "shares"> & Partial<Pick<Commands, "places">>;

/** The pause before an instance or a repeated helper starts again. */
const againMs = 1_000;
const readyAgainMs = 200;
const probeEveryMs = 500;
/** A restarted instance counts as recovered when it has run for so long. */
const steadyMs = 3_000;

export class CommandRun {
  /** What the commands would share with another run, such as "listens on port 8080". */
  shares: string | undefined;
  readonly #trial: CommandTrial;
  readonly #job: Job;
  readonly #cluster: CommandCluster;
  readonly #rootPassword: string;
  readonly #waits: Waits;
  readonly #commands: Commands;
  readonly #operator: Operator;
  readonly #faults: FaultDriver;
  readonly #observer: RunObserver;
  readonly #phase: FaultPhase;
  /** The instances that wait for their restart, and the last exit that caused one. */
  readonly #restarting = new Set<string>();
  #lastExit: { readonly name: string; readonly how: string; readonly atMs: number } | undefined;
  #hasCalled = false;
  #endedMs = 0;

  constructor(trial: CommandTrial, cluster: CommandCluster, launcher: Launcher) {
    const { job, directory, random, purpose, observing, marks = [] } = trial;
    const waits = new Waits(launcher.time);
    const moments = new Moments(cluster.nowMs);
    const commands = new Commands({ job, directory, cluster, launcher, moments, random, waits, marks });
    const operator = new Operator(
      commands.recorded(cluster.connect("operator"), operatorCaller),
      cluster.members,
      waits.later,
    );
    const targets: FaultTargets = {
      cluster,
      moments,
      later: waits.later,
      networks: commands.networks,
      spared: commands.spared,
      helpers: commands.spared,
      processes: commands.instances,
      compact: () => operator.compact(),
      refuse: (problem) => waits.fail(new MisuseError(problem)),
    };
    this.#trial = trial;
    this.#job = job;
    this.#waits = waits;
    this.#rootPassword = launcher.rootPassword;
    this.#cluster = cluster;
    this.#commands = commands;
    this.#operator = operator;
    this.#faults = new FaultDriver(targets);
    this.#observer = new RunObserver({ purpose, settings: observing, targets, faults: this.#faults, operator });
    this.#phase = new FaultPhase({
      ...{ trial, faults: this.#faults, observer: this.#observer },
      ...{ later: waits.later, nowMs: cluster.nowMs, onChange: waits.wake },
    });
  }

  /** The faults that have begun so far. */
  get madeFaults(): FaultDriver["made"] {
    return this.#faults.made;
  }

  /** Resolves when no process is left. */
  async run(): Promise<void> {
    const { signal } = this.#trial;
    const abort = (): void => this.#waits.fail(signal.reason);
    signal.addEventListener("abort", abort);
    const startEpochMs = Date.now();
    this.#probeRepeatedly();
    await this.#phases().catch(this.#waits.fail);
    if (this.#trial.probes) this.shares ??= this.#commands.findShared() ?? changedHere(startEpochMs);
    this.#endedMs = this.#cluster.nowMs();
    signal.removeEventListener("abort", abort);
    this.#observer.end();
    this.#faults.stop();
    this.#restarting.clear();
    await this.#commands.close(this.#waits.failure === undefined ? "SIGTERM" : "SIGKILL");
    this.#waits.close();
  }

  /**
   * A wrong command gives an outcome with a `MisuseError`.
   *
   * @param zeroMs the time of the cluster from which the history of `run` counts
   */
  resultWith(run: RunResult, zeroMs = 0): CommandResult {
    const outcome = this.#waits.failure ?? { result: undefined };
    const endedMs = this.#endedMs - zeroMs;
    const observed = this.#observer.resultOf(run.history, endedMs);
    const made = observed.made.map((fault) => ({ ...fault, atMs: fault.atMs - zeroMs }));
    return {
      ...observed,
      outcome,
      run: this.#commands.withTests(run),
      endedMs,
      made,
      shares: this.shares,
      places: this.#commands.places,
    };
  }

  #probeRepeatedly(): void {
    if (!this.#trial.probes) return;
    this.shares ??= this.#commands.findShared();
    if (this.shares === undefined) this.#waits.later(probeEveryMs, () => this.#probeRepeatedly());
  }

  async #phases(): Promise<void> {
    const { signal, awaitsRecovery, purpose } = this.#trial;
    const { beside, during, then } = this.#job.helpers;
    signal.throwIfAborted();
    await this.#setUp();
    await this.#startInstances();
    const companions: Launched[] = [];
    for (const [position, line] of beside.entries()) {
      companions.push(await this.#commands.startHelper("beside", line, { number: position + 1 }));
    }
    await this.#untilReady();
    if (purpose.type === "comparison") {
      await this.#waits.until(() => this.#firstRunning() === undefined, purpose.forMs);
      return;
    }
    const endChecks = during === undefined ? undefined : await this.#checkRepeatedly(during);
    await this.#untilFaultsAreOver();
    this.#phase.end();
    await this.#untilEndedOrSteady();
    if (awaitsRecovery) {
      await this.#untilServing();
      await this.#waits.untilCalled((done) => this.#observer.untilRecovered(done));
    }
    await endChecks?.();
    await Promise.all(companions.map((companion) => companion.close("SIGTERM")));
    if (then === undefined) return;
    if (!(await this.#untilServing()))
      throw new MembersFailed(`the healed cluster did not serve ${within(this.#job.waitMs)}`);
    await this.#untilExited("then", await this.#commands.startHelper("then", then));
  }

  /** Resolves to false if the members do not serve in time. */
  #untilServing(): Promise<boolean> {
    const serves = (done: () => void): void =>
      this.#operator.untilServing(this.#cluster.servesClients, this.#faults.made, done);
    return this.#waits.untilCalled(serves, this.#job.waitMs);
  }

  async #setUp(): Promise<void> {
    const { user, helpers, waitMs } = this.#job;
    if (user !== undefined) {
      const users = {
        root: { password: this.#rootPassword },
        [user.name]: { password: user.password, readWrite: [""] },
      };
      await this.#waits.untilCalled((done) =>
        this.#operator.sendAll(requestsFor(users), (problem) =>
          problem === undefined ? done() : this.#waits.fail(new ClusterError(`--user: ${problem}`)),
        ),
      );
    }
    if (helpers.setup === undefined) return;
    const onExit = (failure: string | undefined): void => {
      if (failure !== undefined) this.#waits.fail(this.#commands.misuseOf("setup", `ended with ${failure}`));
    };
    const setup = await this.#commands.startHelper("setup", helpers.setup, { onExit });
    if (await this.#waits.until(() => setup.state === "exited", waitMs)) return;
    throw this.#commands.misuseOf("setup", `did not end ${within(waitMs)}; raise --wait-s`);
  }

  async #startInstances(): Promise<void> {
    for (let instance = 1; instance <= this.#job.instances; instance++) {
      const name = `instance ${instance}`;
      const onExit = (failure: string | undefined): void => {
        this.#exited(name, failure ?? (this.#commands.hasFailedTest(name) ? "exit code 0" : undefined));
        if (this.#firstRunning() !== undefined) this.#phase.release(name);
      };
      await this.#commands.addInstance({ name, instance, observer: this.#observerOf(name), onExit });
    }
    for (const instance of this.#commands.instances.values()) instance.restart();
  }

  #observerOf(name: string): MarkerObserver {
    const onCall = (): void => {
      this.#hasCalled = true;
      if (this.#job.helpers.ready === undefined) this.#phase.begin();
    };
    return {
      onCall,
      onHeal: (done) =>
        this.#phase.hold(name, () => {
          onCall();
          this.#waits.wake();
          this.#operator.untilServing(this.#cluster.servesClients, this.#faults.made, done);
        }),
      onFaults: () => {
        this.#phase.release(name);
        onCall();
      },
    };
  }

  #exited(name: string, failure: string | undefined): void {
    const { restarts, areServers } = this.#job;
    const how = failure ?? "exit code 0";
    // A server whose main loop ends with its watch or its session often exits with 0.
    const hasGivenUp = areServers && this.#trial.awaitsRecovery && this.#faults.made.length > 0;
    if (restarts && (failure !== undefined || areServers)) {
      this.#lastExit = { name, how, atMs: this.#cluster.nowMs() };
      this.#restarting.add(name);
      this.#waits.later(againMs, () => this.#restarting.delete(name) && this.#commands.instances.get(name)?.restart());
    } else if (failure === undefined && !hasGivenUp) this.#waits.wake();
    else if (!this.#hasCalled)
      this.#waits.fail(
        this.#commands.failureWithoutCall(name, `ended with ${how} before its first call`, { hasFailed: true }),
      );
    else {
      const remedy = areServers ? "if a supervisor would start it again, give --restart" : undefined;
      this.#waits.fail(this.#commands.failureOf(name, `ended with ${how}`, { remedy }));
    }
  }

  async #untilReady(): Promise<void> {
    const { waitMs, helpers } = this.#job;
    const { instances } = this.#commands;
    // A start script may end before the process that it has left in the background makes its first call.
    const areGone = (): boolean =>
      this.#restarting.size === 0 && [...instances.values()].every((it) => !it.hasProcesses);
    await this.#waits.until(() => this.#hasCalled || areGone(), waitMs);
    if (!this.#hasCalled) {
      const what = areGone() ? "ended without a call" : `made no call ${within(waitMs)} (--wait-s)`;
      const name = this.#firstRunning() ?? "instance 1";
      throw this.#commands.failureWithoutCall(
        name,
        what,
        areGone() ? {} : { stacks: await this.#commands.stacksOf(name) },
      );
    }
    if (helpers.ready === undefined) return;
    for (let number = 1; number <= instances.size; number++) {
      let isReady = false;
      const onExit = (failure: string | undefined): void => {
        isReady = failure === undefined;
        if (!isReady) this.#waits.later(readyAgainMs, () => probe.state === "exited" && probe.restart());
      };
      const probe = await this.#commands.startHelper("ready", helpers.ready, { number, onExit });
      if (await this.#waits.until(() => isReady, waitMs)) continue;
      const quoted = this.#commands.quote(`ready ${number}`) + this.#commands.quote(`instance ${number}`);
      // The program has made calls, so its report can show why it is stuck.
      const what = `was not ready ${within(waitMs)}; raise --wait-s, or correct --ready`;
      throw new CommandFailed(`instance ${number} ${what}${quoted}`, `instance ${what}`);
    }
    this.#phase.begin();
  }

  /** Returns a function that waits for the last check. */
  async #checkRepeatedly(line: string): Promise<() => Promise<void>> {
    let goesOn = true;
    const onExit = (failure: string | undefined): void => {
      if (failure !== undefined) this.#waits.fail(this.#commands.failureOf("during", `ended with ${failure}`));
      else this.#waits.later(againMs, () => goesOn && check.state === "exited" && check.restart());
    };
    const check = await this.#commands.startHelper("during", line, { onExit });
    return () => {
      goesOn = false;
      return this.#untilExited("during", check);
    };
  }

  /** The faults end if an instance keeps them suspended for longer than --wait-s. */
  async #untilFaultsAreOver(): Promise<void> {
    const { faultsMs, waitMs } = this.#job;
    const [{ type }, phase] = [this.#trial.purpose, this.#phase];
    const haveEnded = (): boolean => this.#firstRunning() === undefined;
    const isComplete = (): boolean =>
      type === "situation" ? !this.#observer.isMakingSituation : type === "calm" && this.#observer.hasLearned(faultsMs);
    for (let leftMs = type === "seed" ? faultsMs : Number.POSITIVE_INFINITY; leftMs > 0;) {
      if (phase.isHeld) await this.#waits.until(() => haveEnded() || !phase.isHeld, waitMs);
      if (phase.isHeld) return;
      const sinceMs = this.#cluster.nowMs();
      await this.#waits.until(() => haveEnded() || isComplete() || phase.isHeld, leftMs);
      if (!phase.isHeld) return;
      leftMs -= this.#cluster.nowMs() - sinceMs;
    }
  }

  async #untilEndedOrSteady(): Promise<void> {
    const { areServers, waitMs } = this.#job;
    const late = `${within(waitMs)} after healing`;
    if (!areServers) {
      if (await this.#waits.until(() => this.#firstRunning() === undefined, waitMs)) return;
      const name = this.#firstRunning() ?? "";
      const isTest = this.#commands.hasTests(name);
      const remedy = `raise --wait-s${isTest ? "" : ", or give --server if it runs until it is stopped"}`;
      const stacks = await this.#commands.stacksOf(name);
      const failureOf = (when: string) => this.#commands.failureOf(name, `did not end ${when}`, { remedy, stacks });
      const failure = failureOf(late);
      // In real time, only its stacks may show that it has tests.
      if (this.#commands.hasTests(name)) throw failure;
      throw new KeepsRunning(failure.message, failure.kind, failureOf(within(waitMs)).message);
    }
    const isSteady = (): boolean => !this.#lastExit || this.#cluster.nowMs() > this.#lastExit.atMs + againMs + steadyMs;
    if ((await this.#waits.until(isSteady, waitMs + steadyMs)) || this.#lastExit === undefined) return;
    throw this.#commands.failureOf(this.#lastExit.name, `did not stop ending with ${this.#lastExit.how} ${late}`);
  }

  async #untilExited(name: string, helper: Launched): Promise<void> {
    const { waitMs } = this.#job;
    if (await this.#waits.until(() => helper.state === "exited", waitMs)) return;
    const stacks = await this.#commands.stacksOf(name);
    throw this.#commands.failureOf(name, `did not end ${within(waitMs)}`, { remedy: "raise --wait-s", stacks });
  }

  #firstRunning(): string | undefined {
    return [...this.#commands.instances].find(
      ([name, { state }]) => state !== "exited" || this.#restarting.has(name),
    )?.[0];
  }
}

const within = (ms: number): string => `within ${ms / 1_000} s`;
