/*
 * Runs a store's own client beside the simulated machines, with their time and with seeded random numbers. It replaces
 * globals of its thread, so nothing else may run there meanwhile. The nodes of a file with `inProcess` run in it too.
 *
 * After each event that reaches the client, its promises and ticks run, and no virtual time passes. Where that needs
 * Node's event loop, the world waits for a turn of it. The sandbox avoids such turns, because each one
 * restarts the world's watchdog, which is slow.
 */

import childProcess from "node:child_process";
import os from "node:os";
import type { Plan, PlannedStore } from "../../../scenarios/plan/plan.ts";
import type { Timeline } from "../../machine/timeline.ts";
import { probeForProcesses } from "../in-process/globals.ts";
import { ScriptHost } from "../in-process/host.ts";
import { adoptHttp2 } from "../in-process/net/http2.ts";
import { checkResource } from "../in-process/refusals.ts";
import { runTicks } from "../internals/event-loop.ts";
import { fetchInternals, untilParserIsCompiled } from "../internals/fetch.ts";
import { nativeFiles } from "../internals/files.ts";
import { clientSocketInternals } from "../internals/sockets.ts";
import { randomIntCache, seededBoundaries } from "../internals/undici-random.ts";
import { consoleOf } from "../sandbox/console.ts";
import { detectEscapes } from "../sandbox/escapes.ts";
import { isQueuedFileRequest, queueFileRequests } from "../sandbox/file-requests.ts";
import { Http2Turns } from "../sandbox/http2-turns.ts";
import { replace } from "../sandbox/replace.ts";
import { ThreadPool } from "../sandbox/thread-pool.ts";
import { catchUncaught } from "../sandbox/uncaught.ts";
import { VirtualTime } from "../sandbox/virtual-time.ts";
import { useNodeFetch } from "./client-fetch.ts";
import { type ClientMachine, ClientSockets } from "./client-sockets.ts";

export interface SandboxObserver {
  /** An error that the client's code has thrown outside a call. */
  readonly onUncaught: (thrown: unknown) => void;
  readonly onUnsupported: ClientMachine["onUnsupported"];
  readonly onLine: (line: string) => void;
}

/** Node's own function, also while timers are replaced. */
const realImmediate = setImmediate;

export class ClientSandbox {
  readonly scripts: ScriptHost;
  readonly #observer: SandboxObserver;
  readonly #time: VirtualTime;
  readonly #threadPool = new ThreadPool((problem) =>
    this.#observer.onUnsupported(`or a node starts a job, but ${problem}`),
  );
  readonly #http2 = new Http2Turns();
  readonly #restorers: (() => void)[];
  #sockets: ClientSockets | undefined;
  #isActive = true;
  #hasRealImmediate = false;
  #isInTicks = false;

  /** @throws NodeReleaseError */
  constructor(plan: Pick<Plan, "seed"> & Pick<PlannedStore, "inProcess">, observer: SandboxObserver) {
    for (const probe of [fetchInternals, randomIntCache, nativeFiles, clientSocketInternals]) probe();
    if (plan.inProcess) probeForProcesses();
    // This module keeps the timers that it finds when it is loaded.
    process.getBuiltinModule("node:http2");
    const { onUncaught } = observer;
    const { execSync, execFileSync, spawnSync } = childProcess;
    this.#observer = observer;
    this.scripts = new ScriptHost(this.wake);
    this.#time = new VirtualTime(plan.seed, { clockOffsetMs: () => 0, startMs: () => 0 }, onUncaught);
    this.#restorers = [
      () => this.#time.restore(),
      () => this.#http2.restore(),
      catchUncaught((thrown, rejected) => {
        const node = this.scripts.running;
        if (node === undefined) onUncaught(thrown);
        else this.scripts.fail(node, thrown, rejected);
        // Node runs the remaining ticks in an immediate of its own, which is virtual now. An idle thread would end instead.
        realImmediate(() => undefined);
      }),
      useNodeFetch(),
      replace(randomIntCache(), seededBoundaries),
      replace(console, { ...consoleOf(observer.onLine) }),
      replace(childProcess, {
        execSync: this.#beforeRun(execSync),
        execFileSync: this.#beforeRun(execFileSync),
        spawnSync: this.#beforeRun(spawnSync),
      }),
      // Many clients tell these to their server.
      replace(os, { hostname: () => "client" }),
      replace(process, { pid: 1, exit: () => observer.onUnsupported("calls process.exit") }),
    ];
  }

  /** Only `prepare` and `start` may run a real program. `detectEscapes` does not see the synchronous functions. */
  #beforeRun(original: (...given: never[]) => unknown) {
    return (...given: never[]): unknown => {
      if (this.#sockets === undefined) return original(...given);
      this.#observer.onUnsupported("starts a real process");
      throw new Error("the simulator starts no real process");
    };
  }

  /** From now on, the client reaches only the simulated network and real files. */
  connect(machine: Pick<ClientMachine, "network" | "ip" | "hosts">): void {
    const { onUnsupported, onUncaught } = this.#observer;
    const adopt = (type: string, resource: object): void => {
      const { running } = this.scripts;
      this.#http2.adopt(type, resource);
      if (running !== undefined) checkResource(running, type, resource);
      if (running !== undefined) adoptHttp2(running, this.#http2, type, resource);
      if (type === "Immediate") this.#hasRealImmediate = true;
      this.#threadPool.adopt(type, resource);
    };
    this.#sockets = new ClientSockets({ ...machine, onActivity: this.wake, onUnsupported, onUncaught });
    this.#restorers.push(
      this.#sockets.restore,
      queueFileRequests(this.#threadPool),
      detectEscapes(
        onUncaught,
        () => true,
        adopt,
        (type, resource) => this.scripts.running !== undefined || isQueuedFileRequest(type, resource),
      ),
    );
  }

  /** Code of the client is about to run. */
  readonly wake = (): void => {
    this.#isActive = true;
  };

  /**
   * Runs the client and the timeline until `isOver`, or until nothing is left to do.
   *
   * @param advance calls `step` until that returns false
   */
  async run(timeline: Timeline, isOver: () => boolean, advance: (step: () => boolean) => void): Promise<void> {
    const step = (): boolean => {
      if (!this.#catchUp()) return false;
      this.scripts.leave();
      return !isOver() && this.#step(timeline);
    };
    await untilParserIsCompiled();
    do {
      await this.#turn();
      await this.#outsidePromises(() => advance(step));
    } while (this.#http2.isBusy || (this.#isActive && !isOver()));
    if (this.scripts.running !== undefined) await this.#turn();
    this.scripts.leave();
    this.scripts.checkSharedObjects();
  }

  /**
   * Runs the work in an immediate, where `runTicks` may be called. The error of a tick is thrown again as an uncaught one,
   * because only Node can clean up after it.
   */
  #outsidePromises(work: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#inNextTurn(() => {
        // A node must not be left while Node's own code has an immediate for it, as in the stream of a blob.
        this.#hasRealImmediate &&= this.scripts.running !== undefined;
        this.#isActive ||= this.#hasRealImmediate;
        try {
          resolve(work());
        } catch (error) {
          if (!this.#isInTicks && this.scripts.running === undefined) return reject(error);
          this.#isInTicks = false;
          resolve();
          throw error;
        }
      });
      // The earlier immediates run before that one.
      this.#hasRealImmediate = false;
    });
  }

  #inNextTurn(work: () => void): void {
    realImmediate(work);
    this.#http2.beginTurn();
  }

  /** Returns false if the client or the running node needs a turn. */
  #catchUp(): boolean {
    this.#isActive ||= this.#http2.isBusy;
    if (!this.#isActive) return true;
    if (runTicks === undefined) {
      this.#http2.runNextStep();
      return false;
    }
    this.#isInTicks = true;
    do runTicks();
    while (this.#http2.runNextStep());
    this.#isInTicks = false;
    this.#isActive = this.#hasRealImmediate || this.#threadPool.isBusy || this.#http2.isBusy;
    return !this.#isActive;
  }

  /** Returns when the client waits for a timer or for the network. */
  async #turn(): Promise<void> {
    do {
      if (this.#threadPool.isBusy) await this.#threadPool.untilIdle();
      await new Promise<void>((resolve) => this.#inNextTurn(resolve));
    } while (this.#threadPool.isBusy);
    this.#isActive = false;
  }

  /** Runs the client's next timer, or else the next event of the timeline. Returns false if there is neither. */
  #step(timeline: Timeline): boolean {
    const time = this.#time;
    const [timerUs, eventUs] = [time.nextTimerMs * 1_000, timeline.nextUs];
    if (eventUs < timerUs) {
      time.moveTo(Math.floor(eventUs / 1_000));
      return timeline.step();
    }
    if (!Number.isFinite(timerUs)) return false;
    timeline.moveTo(timerUs);
    this.wake();
    time.runNextTimer();
    return true;
  }

  async close(): Promise<void> {
    this.scripts.close();
    this.#sockets?.closeAll();
    do await this.#turn();
    while (this.#http2.needsTurn);
    for (const restore of this.#restorers.reverse()) restore();
  }
}
