/*
 * One seed of `faultline run`: instances of a command work against real members, each through a recording proxy.
 *
 *     first call ─▶ faults ─▶ healing ─▶ the instances end ─▶ the command of --then
 *
 * The faults begin with the first call, so that they do not pass while a runtime starts. Instances that run until they
 * are stopped still run during the command of --then.
 */

import type { Random } from "../../core/index.ts";
import type { ProgramEvent } from "../../scenarios/history/history.ts";
import type { Later } from "../../scenarios/later.ts";
import { ClientNetwork } from "../../scenarios/program/client-network.ts";
import { FaultDriver } from "../../scenarios/program/fault-driver.ts";
import type { TargetProcess } from "../../scenarios/program/fault-targets.ts";
import type { ProgramFault } from "../../scenarios/program/faults.ts";
import { MisuseError } from "../../scenarios/program/misuse.ts";
import { Moments } from "../../scenarios/program/moments.ts";
import { Operator } from "../../scenarios/program/operator.ts";
import type { ProgramCluster } from "../../scenarios/program/program-cluster.ts";
import { operatorCaller } from "../../scenarios/program/program-failure.ts";
import { recording } from "../../scenarios/program/recording.ts";
import type { Transport } from "../../scenarios/program/transport.ts";
import type { TrialResult } from "../../scenarios/program/trial.ts";
import { CommandOutput } from "./processes/command-output.ts";

/** A command behind its proxy. It does not run before the first `restart`. */
export interface CommandProcess extends TargetProcess {
  /** Whether the command or one of its descendants runs. */
  readonly hasProcesses: boolean;
  /** Ends the command with this signal, and closes its proxy. */
  close(signal: "SIGTERM" | "SIGKILL"): Promise<void>;
}

export interface Launch {
  readonly name: string;
  /** Counted from 1; 0 for the command of --then. */
  readonly instance: number;
  readonly transport: Transport;
  readonly members: readonly string[];
  readonly isServer: boolean;
  readonly onEvent: (kind: ProgramEvent["kind"], text: string) => void;
  /** Called when the command ends by itself. `failure` is undefined for exit code 0. */
  readonly onExit: (failure: string | undefined) => void;
  readonly onStartError: (error: Error) => void;
  readonly onError: (error: unknown) => void;
}

export interface CommandTrial {
  readonly random: Random;
  readonly instances: number;
  readonly hasThen: boolean;
  readonly faults: readonly ProgramFault[];
  /** Time from the first call to the healing. */
  readonly faultsMs: number;
  /** True: the instances never end by themselves. */
  readonly areServers: boolean;
  /** The time for each wait: for the first call, for the end of the instances after healing, and for --then. */
  readonly waitMs: number;
  readonly signal: AbortSignal;
  readonly launch: (launch: Launch) => Promise<CommandProcess>;
}

/** An instance or the command of --then has failed. */
export class CommandFailed extends Error {
  /** The message without the number of the instance and without its output. */
  readonly kind: string;

  constructor(message: string, kind: string) {
    super(message);
    this.kind = kind;
  }
}

/** The end of a descendant causes no event. */
const pollMs = 200;
const thenName = "then";
/** A shell ends with these codes if it cannot find or execute a program. */
const cannotRun = ["exit code 126", "exit code 127"];

export class CommandRun {
  readonly #trial: CommandTrial;
  readonly #cluster: ProgramCluster;
  readonly #networks = new Map<string, ClientNetwork>();
  readonly #processes = new Map<string, CommandProcess>();
  readonly #output: CommandOutput;
  readonly #timers = new Set<NodeJS.Timeout>();
  readonly #moments: Moments;
  readonly #operator: Operator;
  readonly #faults: FaultDriver;
  #hasCalled = false;
  #isOver = false;
  #error: { readonly error: unknown } | undefined;
  /** Tells `#until` that its condition may have changed. */
  #wake: () => void = () => {};

  constructor(trial: CommandTrial, cluster: ProgramCluster) {
    this.#trial = trial;
    this.#cluster = cluster;
    this.#output = new CommandOutput(cluster);
    this.#moments = new Moments(cluster.nowMs);
    this.#operator = new Operator(
      this.#recorded(cluster.connect("operator"), operatorCaller),
      cluster.members,
      this.#later,
    );
    this.#faults = new FaultDriver({
      cluster,
      moments: this.#moments,
      later: this.#later,
      networks: this.#networks,
      spared: new Set(),
      processes: this.#processes,
      compact: () => this.#operator.compact(),
      refuse: (problem) => this.#fail(new MisuseError(problem)),
    });
  }

  /** Resolves when no process is left. A wrong command gives an outcome with a `MisuseError`. */
  async run(): Promise<Omit<TrialResult<undefined>, "run">> {
    const { signal } = this.#trial;
    const abort = (): void => this.#fail(signal.reason);
    signal.addEventListener("abort", abort);
    await this.#phases().catch(this.#fail);
    const endedMs = this.#cluster.nowMs();
    signal.removeEventListener("abort", abort);
    this.#faults.stop();
    for (const network of this.#networks.values()) network.heal();
    const ending = this.#error === undefined ? "SIGTERM" : "SIGKILL";
    await Promise.all([...this.#processes.values()].map((each) => each.close(ending)));
    this.#output.flush();
    // The cancellations of a paused instance wait in its network.
    for (const network of this.#networks.values()) network.resume();
    for (const timer of this.#timers) clearTimeout(timer);
    this.#isOver = true;
    const { begun, made } = this.#faults;
    return { outcome: this.#error ?? { result: undefined }, faults: begun, made, endedMs };
  }

  async #phases(): Promise<void> {
    const { faultsMs, waitMs, areServers, hasThen, signal } = this.#trial;
    signal.throwIfAborted();
    for (let instance = 1; instance <= this.#trial.instances; instance++) {
      await this.#launch(`instance ${instance}`, instance);
    }
    const instances = [...this.#processes];
    for (const [, instance] of instances) instance.restart();
    const firstRunning = (): string | undefined => instances.find(([, { state }]) => state !== "exited")?.[0];
    const haveEnded = (): boolean => firstRunning() === undefined;

    // A start script may end before the process that it has left in the background makes its first call.
    const areGone = (): boolean => instances.every(([, { hasProcesses }]) => !hasProcesses);
    await this.#until(() => this.#hasCalled || areGone(), waitMs);
    if (!this.#hasCalled) {
      const late = `made no call within ${waitMs / 1_000} s (--wait-s)`;
      throw this.#notConnected(firstRunning() ?? "instance 1", areGone() ? "ended without a call" : late);
    }
    await this.#until(haveEnded, faultsMs);
    this.#faults.heal();
    if (!areServers && !(await this.#until(haveEnded, waitMs))) {
      const remedy = "raise --wait-s, or give --server if it runs until it is stopped";
      throw this.#failureOf(firstRunning() ?? "", `did not end within ${waitMs / 1_000} s after healing; ${remedy}`);
    }
    if (hasThen) await this.#runThen();
  }

  async #runThen(): Promise<void> {
    const { waitMs } = this.#trial;
    const within = `within ${waitMs / 1_000} s`;
    let isServing = false;
    this.#operator.untilServing(this.#cluster.servesClients, () => {
      isServing = true;
      this.#wake();
    });
    if (!(await this.#until(() => isServing, waitMs))) throw new Error(`the healed cluster did not serve ${within}`);
    const then = await this.#launch(thenName, 0);
    then.restart();
    if (!(await this.#until(() => then.state === "exited", waitMs))) {
      throw this.#failureOf(thenName, `did not end ${within}; raise --wait-s`);
    }
  }

  async #launch(name: string, instance: number): Promise<CommandProcess> {
    const network = new ClientNetwork({
      members: this.#cluster.connect("program"),
      later: this.#later,
      observerOf: (path) => this.#moments.observerOf(name, path),
    });
    this.#networks.set(name, network);
    const recorded = this.#recorded(network.open, name);
    const launched = await this.#trial.launch({
      name,
      instance,
      members: this.#cluster.members,
      transport: (head, listener) => {
        if (!this.#hasCalled) this.#beginFaults();
        return recorded(head, listener);
      },
      onEvent: (kind, text) => this.#output.record(name, kind, text),
      onExit: (failure) => (failure === undefined ? this.#wake() : this.#fail(this.#errorOfExit(name, failure))),
      onStartError: this.#fail,
      onError: this.#fail,
      isServer: this.#trial.areServers && instance > 0,
    });
    this.#processes.set(name, launched);
    return launched;
  }

  #beginFaults(): void {
    this.#hasCalled = true;
    this.#faults.arm(this.#trial.faults);
    this.#faults.start();
    this.#wake();
  }

  #recorded(transport: Transport, caller: string): Transport {
    const random = this.#trial.random.fork(`program/leases/${caller}`);
    return recording(transport, { cluster: this.#cluster, caller, random });
  }

  #errorOfExit(name: string, how: string): Error {
    if (!this.#hasCalled) return this.#notConnected(name, `ended with ${how} before its first call`);
    if (name !== thenName || !cannotRun.includes(how)) return this.#failureOf(name, `ended with ${how}`);
    const remedy = "give a program in PATH, or the path of an executable file";
    return new MisuseError(`the command of --then cannot be run (${how}); ${remedy}${this.#output.quote(name)}`);
  }

  #failureOf(name: string, what: string): Error {
    const subject = name === thenName ? "the command of --then" : name;
    return new CommandFailed(
      `${subject} ${what}${this.#output.quote(name)}`,
      `${subject.replace(/ \d+$/, "")} ${what}`,
    );
  }

  #notConnected(name: string, what: string): Error {
    const remedy =
      "let it read $ETCD_ENDPOINTS, or put {endpoints} into its arguments. A command has no standard input; to give it a file, write sh -c '… <file'";
    return new MisuseError(`the command ${what}; ${remedy}${this.#output.quote(name)}`);
  }

  /** Resolves to false when the time has passed. @throws the first error of the run */
  async #until(isDone: () => boolean, timeoutMs: number): Promise<boolean> {
    let isLate = false;
    this.#later(timeoutMs, () => {
      isLate = true;
      this.#wake();
    });
    while (this.#error === undefined && !isDone() && !isLate) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        this.#later(pollMs, resolve);
      });
    }
    if (this.#error !== undefined) throw this.#error.error;
    return isDone();
  }

  readonly #fail = (error: unknown): void => {
    this.#error ??= { error };
    this.#wake();
  };

  readonly #later: Later = (delayMs, work) => {
    if (this.#isOver) return;
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      work();
    }, delayMs);
    this.#timers.add(timer);
  };
}
