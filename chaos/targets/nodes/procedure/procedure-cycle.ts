/*
 * The cycle of a run around an operator's command. It makes no fault and no repair: it waits until the nodes serve, runs the
 * command, and waits until the voters serve again. Any state of a node is right meanwhile.
 */

import { setTimeout as pause } from "node:timers/promises";
import { printNote } from "../../../../reports/host/print.ts";
import type { Fault } from "../../../../scenarios/plan/faults/faults.ts";
import type { FaultResult } from "../../../../scenarios/run/faults/fault-effect.ts";
import type { FaultCycle } from "../../../../scenarios/run/faults/machines.ts";
import { atOnce, ready, Signal, type Work } from "../../../../scenarios/run/work.ts";
import { ClusterError } from "../../../cluster/cluster-error.ts";
import { workOf } from "../../../drill/load/work-promises.ts";
import type { ClusterTests } from "../cluster-state/cluster-tests.ts";
import { awaitedIn } from "../cluster-state/comparison.ts";
import { isFailure, type Survey } from "../cluster-state/survey.ts";
import type { Node, NodesFile } from "../file/nodes-file.ts";
import type { NodeObserver } from "../observe/node-observer.ts";
import { probeMs } from "../observe/probes.ts";
import { Steady } from "../observe/steady.ts";
import type { CommandEnd } from "./command.ts";

/** The load must have written keys before the command can lose them. */
const warmUpMs = 2_000;
const tellEveryMs = 15_000;
/** The time in which the clients of the load reach a member that serves. */
const reconnectMs = 10_000;
/** A terminal or a job runner can signal the command, or `steady`, a moment before the drill. */
const signalSpreadMs = 500;

/** Returns whether the wait for these nodes goes on. */
type Wait = (awaited: readonly string[]) => boolean;

export const endText = ({ exitCode, signal }: CommandEnd): string =>
  exitCode === null ? `was ended by ${signal}` : `exited with code ${exitCode}`;

interface Surroundings {
  readonly observer: NodeObserver;
  readonly tests: ClusterTests | undefined;
  /** That of Ctrl-C. */
  readonly signal: AbortSignal;
  /** @throws ClusterError if the command cannot be started */
  readonly runCommand: () => Promise<CommandEnd>;
}

export class ProcedureCycle implements FaultCycle {
  readonly halt = new Signal();
  readonly slowness: number;
  /** When the command started. */
  beganMs = Infinity;
  /** Undefined until the command has exited. */
  end: (CommandEnd & { readonly ms: number }) | undefined;
  /** Why the command has not run. */
  problem: string | undefined;
  /** The first failure of the command `steady`. */
  unsteady: { readonly text: string; readonly atMs: number } | undefined;
  /** The nodes that did not serve at the end of the last wait. */
  away: readonly Node[] = [];
  /** The last survey of the wait after the command, if a voter did not serve in time. */
  overdue: Survey | undefined;
  /** The drill has waited for the nodes until they served, or for their whole time. */
  isComplete = false;
  readonly #file: NodesFile;
  readonly #observer: NodeObserver;
  readonly #tests: ClusterTests | undefined;
  readonly #runCommand: () => Promise<CommandEnd>;
  readonly #steady: Steady;
  #running: Promise<void> | undefined;
  #signalMs = Infinity;
  readonly #closing = new AbortController();
  /** Aborted: the command must not start, and each wait ends soon. */
  readonly #ending: AbortSignal;

  constructor(file: NodesFile, { observer, tests, signal, runCommand }: Surroundings) {
    this.#ending = AbortSignal.any([signal, this.#closing.signal]);
    const noteSignal = (): void => {
      this.#signalMs = performance.now();
    };
    signal.addEventListener("abort", noteSignal, { signal: this.#closing.signal });
    this.#file = file;
    this.#observer = observer;
    this.#tests = tests;
    this.#runCommand = runCommand;
    this.slowness = observer.slowness;
    this.#steady = new Steady(file, (problem) => {
      this.unsteady = { text: problem, atMs: performance.now() };
      process.stderr.write(`faultline: ${problem}\n`);
    });
  }

  /** The signal that has interrupted the run cannot have caused anything before this time. */
  get undisturbedUntilMs(): number {
    return this.isComplete ? Infinity : this.#signalMs - signalSpreadMs;
  }

  /** Whether that signal may have reached the command. */
  get wasCommandHit(): boolean {
    return this.beganMs + (this.end?.ms ?? 0) > this.undisturbedUntilMs;
  }

  readonly procedure = (record: (step: string) => void): Work =>
    workOf(() => {
      this.#running = this.#run(record);
      return this.#running;
    });

  prepare(): Work<undefined> {
    return ready(undefined);
  }

  carryOut(_healing: Fault, decided: FaultResult): Work<FaultResult> {
    return ready(decided);
  }

  settle(): Work {
    return atOnce();
  }

  isAway(name: string): boolean {
    return this.away.some((node) => node.name === name);
  }

  /** Waits for the command, also after an interruption, and then asks each node once more. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.allSettled([this.#running]);
    await this.#steady.close();
    if (!this.isComplete) this.away = await this.#awayAfter(probeMs);
  }

  async #run(record: (step: string) => void): Promise<void> {
    const { commandSeconds } = this.#file;
    await pause(warmUpMs);
    this.away = await this.#awayAfter(commandSeconds * 1_000);
    const reason = this.away[0] === undefined ? this.unsteady?.text : `${this.away[0].name} does not serve`;
    if (this.#ending.aborted) return;
    if (reason !== undefined) {
      this.problem = `the command was not started, because ${reason}`;
      return;
    }
    record("the command starts");
    this.beganMs = performance.now();
    try {
      this.end = { ...(await this.#runCommand()), ms: performance.now() - this.beganMs };
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      this.problem = error.message;
      return;
    }
    record(`the command ${endText(this.end)}`);
    if (this.end.exitCode !== 0) printNote(`your command ${endText(this.end)}`);
    const goesOn = this.#waitOf(commandSeconds * 1_000);
    const survey = await this.#tests?.untilVotersServe(goesOn);
    // A node that is no voter any more never serves again.
    const gone = this.#file.nodes.filter((_, at) => isFailure(survey?.nodes[at]?.answer ?? {}));
    const others = this.#file.nodes.filter((node) => !gone.includes(node));
    this.away = [...gone, ...(await this.#awayAmong(others, survey ? this.#waitOf(reconnectMs) : goesOn))];
    if (this.#ending.aborted) return;
    if (survey && awaitedIn(survey).length > 0) this.overdue = survey;
    if (survey ? this.overdue === undefined : this.away.length === 0) await this.#steady.run();
    this.isComplete = true;
  }

  #awayAfter(limitMs: number): Promise<Node[]> {
    return this.#awayAmong(this.#file.nodes, this.#waitOf(limitMs));
  }

  /** Waits until these nodes serve at the same time. Only reads that begin now count. @returns those that do not serve */
  async #awayAmong(nodes: readonly Node[], goesOn: Wait): Promise<Node[]> {
    const beganMs = performance.now();
    const away = (): Node[] =>
      nodes.filter((node) => {
        const { serves } = this.#observer.of(node);
        return !serves.hasAnsweredSince(beganMs) || serves.outage !== undefined;
      });
    await this.#observer.until(() => away().length === 0 || !goesOn(away().map(({ name }) => name)));
    return away();
  }

  /** Begins a wait that an interruption shortens, and that the operator hears about. */
  #waitOf(limitMs: number): Wait {
    const beganMs = performance.now();
    let tellsAtMs = beganMs + tellEveryMs;
    return (awaited) => {
      const nowMs = performance.now();
      const leftMs = beganMs + (this.#ending.aborted ? Math.min(limitMs, probeMs) : limitMs) - nowMs;
      if (leftMs > 0 && nowMs >= tellsAtMs) {
        tellsAtMs += tellEveryMs;
        const seconds = Math.ceil(leftMs / 1_000);
        process.stderr.write(`waiting for ${awaited.join(", ")} to serve, for up to ${seconds} s more\n`);
      }
      return leftMs > 0;
    };
  }
}
