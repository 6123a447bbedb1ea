/*
 * Runs the JavaScript processes of one run inside the sandbox of its client, and knows which of them is running.
 */

import process from "node:process";
import { assert } from "../../../core/index.ts";
import { loopRemedy, nativeRemedy } from "../../../scenarios/targets/store/node-script.ts";
import type { UnmetNeed } from "../../../scenarios/verdict/unmet-need.ts";
import type { Launch } from "../../machine/process.ts";
import { isTimeLimit } from "../../machine/watchdog.ts";
import { steadyLineEnds } from "../internals/readline.ts";
import { hideRealClock } from "./clocks.ts";
import type { UsedFiles } from "./files/project-files.ts";
import { keepReversible } from "./fixed-properties.ts";
import { boot, type Invocation } from "./globals.ts";
import { localeMethods } from "./locale.ts";
import { ScriptProcess } from "./loop/process.ts";
import { Observation } from "./observation.ts";
import { OwnProperties, type View } from "./own-properties.ts";
import { ScriptProgram } from "./program.ts";
import { replaceAll } from "./shared-methods.ts";
import { bufferMethods } from "./thread-state.ts";

/** The CPU time that one callback may take, with its ticks and promise jobs. */
export const callbackMsMax = 10_000;

type Start = Launch & { giveUp(reason: string, need?: UnmetNeed): void };

/** It changes nothing in its thread until the first process starts. */
export class ScriptHost {
  /** The process whose callback, ticks or promise jobs are running. */
  running: ScriptProcess | undefined;
  /** The real files that the processes have read, listed or looked for, or have loaded by a computed name. */
  readonly read: UsedFiles = new Map();
  readonly #properties = new OwnProperties();
  readonly observation = new Observation(this.#properties);
  readonly #cleanups: ScriptProcess["cleanups"][] = [];
  readonly #wake: () => void;
  /** The view of a process during a callback in which it loads modules. */
  #loading: View | undefined;
  /** They undo the changes that all processes share. */
  #restorers: readonly (() => void)[] | undefined;
  #giveUp: Start["giveUp"] | undefined;

  /** @param wake asks the sandbox to run the ticks and promise jobs before the next event */
  constructor(wake: () => void) {
    this.#wake = wake;
    // Each socket compares itself with this stream, which Node opens at its first use.
    void process.stderr;
  }

  /** Starts an incarnation with fresh modules and globals. */
  start(invocation: Invocation, start: Start): ScriptProcess {
    const properties = this.#properties;
    const view: View = { values: [], changes: [] };
    const enter = (entered: ScriptProcess): void => {
      assert(this.running === undefined, "one process runs at a time");
      if (entered.callbacks === 1) {
        this.checkSharedObjects();
        this.#loading = view;
      }
      this.running = entered;
      properties.show(view);
      this.#wake();
    };
    const caller = (): string | undefined => ScriptProgram.of(invocation.script).caller;
    const beforeRun = (): void => {
      if (this.#loading !== undefined || this.running === undefined) return;
      properties.outside(() => this.checkSharedObjects());
      this.#loading = view;
    };
    const refuse = (action: string): void => {
      const place = caller();
      const [node, phrase] = [start.machine.name, place === undefined ? action : `${action} at ${place}`];
      const reason = `${node} ${phrase}, which inProcess does not simulate; ${nativeRemedy}`;
      start.giveUp(reason, { node, kind: "part", phrase });
    };
    this.#giveUp = start.giveUp;
    this.#restorers ??= [
      ...hideRealClock(),
      steadyLineEnds(),
      ...replaceAll([...localeMethods(), ...bufferMethods]),
      keepReversible(() => this.running),
    ];
    const started = new ScriptProcess({ ...start, enter, refuse, caller }, (owner) =>
      properties.outside(() => boot(owner, invocation, { properties, view, read: this.read, beforeRun })),
    );
    const faultline = this.observation.globalOf(started, view, ScriptProgram.of(invocation.script));
    properties.outside(() => properties.define(view, globalThis, { faultline }));
    this.#cleanups.push(started.cleanups);
    return started;
  }

  /** Takes an error that has reached Node itself while that process was running. */
  fail(node: ScriptProcess, thrown: unknown, rejected?: object): void {
    if (!isTimeLimit(thrown)) return void node.fail(thrown, rejected);
    if (this.observation.interrupt(thrown)) return void node.kill(true);
    this.#giveUp?.(`${node.machine.name} computes for ${thrown.limit} without waiting; ${loopRemedy}`);
    node.kill(true);
  }

  /** Call it when no tick and no promise job is left. */
  leave(): void {
    const { running } = this;
    if (running === undefined) return;
    this.observation.afterCallback(running);
    this.running = undefined;
    this.#properties.show(undefined);
    if (this.#loading !== undefined) this.checkSharedObjects(this.#loading);
    this.#loading = undefined;
    running.afterTurn();
  }

  /** Ends the run without a verdict if state may have passed between processes. Also call it at the end of a run. */
  checkSharedObjects(author?: View): void {
    const [name] = this.#giveUp === undefined ? [] : this.#properties.collect(author);
    if (name === undefined) return;
    const problem = author
      ? `a node has defined ${name} so that no restart can remove it; make it configurable`
      : `a node or the client has changed ${name}, which all of them share; change it while the modules load`;
    const need = { node: "a node", kind: "part", phrase: `changes ${name}, which all nodes share` } as const;
    this.#giveUp?.(`${problem}; ${nativeRemedy}`, need);
  }

  /** Undoes all changes to the thread. */
  close(): void {
    this.leave();
    this.checkSharedObjects();
    for (const cleanups of this.#cleanups) for (const cleanup of cleanups) cleanup();
    this.#properties.restore();
    for (const restore of this.#restorers?.toReversed() ?? []) restore();
  }
}
