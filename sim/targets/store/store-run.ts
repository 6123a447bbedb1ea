/*
 * One simulated run of a store: its nodes in the world, and its file's own client in a sandbox beside them.
 */

import { dirname } from "node:path";
import { shellWord } from "../../../core/text.ts";
import { startWatchdog } from "../../../reports/host/cpu-limit/cpu-limit.ts";
import { ClientDropper, detoursOf } from "../../../reports/host/socket-trace.ts";
import { checkRun } from "../../../scenarios/check/check-run.ts";
import { termsOfStore } from "../../../scenarios/plan/budget-limits.ts";
import { buildsIn, type Plan, storeIn } from "../../../scenarios/plan/plan.ts";
import { launch, waitFor } from "../../../scenarios/run/work.ts";
import { factsOf, problemOfVaried } from "../../../scenarios/targets/store/facts.ts";
import type { Store } from "../../../scenarios/targets/store/store.ts";
import { type StoreCall, StoreCalls } from "../../../scenarios/targets/store/store-calls.ts";
import { errorOf, errorText, isStrayFailure, strayErrorOf } from "../../../scenarios/targets/store/store-error.ts";
import { stuckCallText } from "../../../scenarios/targets/store/stuck-calls.ts";
import { withBaseline } from "../../../scenarios/targets/store/trial/baseline.ts";
import { BuildError } from "../../go/compile/go/build-error.ts";
import { Project } from "../../linux/files/project.ts";
import { advance, isTimeLimit } from "../../machine/watchdog.ts";
import { ClientSandbox } from "../../node/client/client-sandbox.ts";
import { callbackMsMax } from "../../node/in-process/host.ts";
import { EscapeError } from "../../node/sandbox/escapes.ts";
import type { ServerKind } from "../../world/server.ts";
import { GuestWorld, type WorldOptions } from "../../world/world.ts";
import { FileRun } from "./file-run.ts";
import { firstOf, initialized, wallMsFor } from "./first-start.ts";
import { type NodeParts, StoreNode } from "./node.ts";
import { clientsIp, ipOf, nodesOf, prepareNodes } from "./preparation.ts";
import { nativePrograms, whyNotWebAssembly, withCompiledFiles } from "./programs.ts";
import { GuestStore, type StoreParts } from "./server.ts";
import { observedStatesOf, printedStatesOf, requireStates, withRequiredStates } from "./states.ts";
import type { StoredScript, StoreScript } from "./store-script.ts";

export interface SimulatedStore {
  readonly stored: StoredScript;
  readonly script: StoreScript;
}

/** The last line of each error whose cause only the simulator has. */
export const drillAdvice = (target: string): string =>
  `to test it on real processes, run: faultline drill --search-s 300 --target ${shellWord(target)}`;

/** Evaluates the file with the settings of the plan. @throws BuildError */
export function evaluatedFor({ script, stored }: SimulatedStore, { settings }: Plan): Store {
  try {
    const store = script.evaluate(settings);
    const problem = problemOfVaried(factsOf(store), stored.facts, settings);
    if (problem !== undefined) throw new Error(problem);
    return store;
  } catch (thrown) {
    throw new BuildError(errorText(errorOf("load", thrown), script));
  }
}

export class StoreRun {
  readonly #store: SimulatedStore;
  readonly #plan: Plan;
  readonly #sandbox: ClientSandbox;
  readonly #dropper = new ClientDropper();
  readonly #file: FileRun;

  /** Replaces the globals of this thread until `run` has returned. */
  constructor(store: SimulatedStore, plan: Plan) {
    this.#store = store;
    this.#plan = plan;
    this.#file = new FileRun(store.script);
    startWatchdog();
    this.#sandbox = new ClientSandbox(
      { ...storeIn(plan), seed: plan.seed },
      {
        onUncaught: this.#noteUncaught,
        onUnsupported: (what) => this.#refuse(`its client ${what}`),
        onLine: this.#file.print,
      },
    );
  }

  /** @throws BuildError if the file fails */
  async run<Result>(options: WorldOptions, look: (world: GuestWorld) => Result): Promise<Result> {
    const run = async (): Promise<GuestWorld> => {
      const world = await this.#createWorld(options);
      world.start();
      await this.#runUntil(world, () => world.isOver);
      await this.#requireLiveClient(world);
      if (world.run.isComplete) requireStates(this.#sandbox.scripts.observation, this.#store.script);
      return world;
    };
    try {
      return await this.#file.conclude(options, run, look);
    } finally {
      this.#dropper.close();
      this.#file.world?.close();
      await this.#sandbox.close();
    }
  }

  async #createWorld(options: WorldOptions): Promise<GuestWorld<GuestStore>> {
    const { stored, script: file } = this.#store;
    const store = evaluatedFor(this.#store, this.#plan);
    const nodes = await this.#nodesOf(store);
    const hosts = new Map(nodesOf(store).flatMap(({ name, host }, at) => [name, host].map((each) => [each, ipOf(at)])));
    const call = this.#callOf(store);
    const parts = { ...stored, facts: withBaseline(stored.facts, storeIn(this.#plan)?.baseline), file, call };
    const create: ServerKind<GuestStore>["create"] = (stage) => {
      this.#sandbox.connect({ network: stage.network, ip: clientsIp, hosts });
      const surroundings = { stage, file, world: () => this.#file.world, fail: this.#file.fail, guard: options.guard };
      const states = stored.scripts
        ? observedStatesOf(store, surroundings, this.#sandbox.scripts.observation)
        : withRequiredStates(store, this.#plan, printedStatesOf(store, surroundings));
      const nodesOn: StoreParts["nodesOf"] = (shared) =>
        stage.plan.members.flatMap((planned, position) => {
          const node = nodes[position];
          return node === undefined ? [] : new StoreNode(stage, planned, { ...node, ...shared });
        });
      return new GuestStore(stage, { ...parts, states, nodesOf: nodesOn, programs: nodes[0]?.programs });
    };
    const world = new GuestWorld(this.#plan, { name: "store", create }, options);
    this.#file.world = world;
    return world;
  }

  #callOf(store: Store): StoreCall {
    const calls = this.#file.callsIn({
      isInNode: () => this.#sandbox.scripts.running !== undefined,
      enter: (work) => {
        this.#sandbox.wake();
        work();
      },
    });
    // The sandbox has replaced this timer.
    const wait = (delayMs: number) => new Promise((resolve) => setTimeout(resolve, delayMs));
    return new StoreCalls(store, nodesOf(store), { ...calls, wait, detoursOf, dropClient: this.#dropper.drop }).call;
  }

  async #nodesOf(store: Store): Promise<readonly Omit<NodeParts, "stopMs">[]> {
    const { stored, script } = this.#store;
    const own = await prepareNodes(store);
    if ("error" in own) throw new BuildError(errorText(own.error, script));
    const written = stored.keptFiles === undefined ? own : firstOf(stored.keptFiles, this.#plan.settings, own);
    const prepared = withCompiledFiles(written, stored.compiledFiles);
    const inProcess = stored.scripts && {
      host: this.#sandbox.scripts,
      scripts: stored.scripts,
      project: Project.around(dirname(stored.path)),
    };
    const builds = buildsIn(this.#plan);
    const programs = storeIn(this.#plan)?.native
      ? nativePrograms(builds, stored)
      : { builds, isNative: false, ...(inProcess && { inProcess }) };
    const problem =
      programs.isNative || inProcess
        ? undefined
        : whyNotWebAssembly(
            prepared,
            programs.builds.map(({ command }) => command),
          );
    if (problem !== undefined) throw new BuildError(`${script.name}: start: ${problem}; give --guest native`);
    const wallMs = wallMsFor(prepared);
    const started = {
      ...programs,
      classArchives: storeIn(this.#plan)?.native?.classArchives,
      ownPaths: stored.ownPaths,
    };
    const budgetTerms = termsOfStore(stored.facts.limits, script.name);
    return initialized(prepared, { ...programs, budgetTerms }, script.name).map((node) => ({
      ...node,
      programs: started,
      wallMs,
      logs: store.logs,
    }));
  }

  async #runUntil(world: GuestWorld, isOver: () => boolean): Promise<void> {
    const hasEnded = (): boolean => isOver() || this.#file.hasFailed || world.obstacle !== undefined;
    await this.#sandbox.run(world.timeline, hasEnded, (step) => {
      // The sandbox must get the error that interrupts a script, because only Node can clean up after it.
      const { inProcess } = storeIn(this.#plan) ?? {};
      const interrupted = () => (inProcess ? undefined : world.interrupted());
      const obstacle = advance({ step, interrupted, reportProgress: world.reportProgress }, inProcess && callbackMsMax);
      world.obstacle ??= obstacle;
    });
    this.#file.requireNoFailure();
  }

  /** A client that is stuck misses the same time limits as a store that no longer answers. @throws BuildError */
  async #requireLiveClient(world: GuestWorld<GuestStore>): Promise<void> {
    const { outcome, recorder } = world.run;
    const lacksProgress = (): boolean =>
      checkRun(recorder.history, { ...this.#plan, checks: ["progress"] })[0]?.verdict === "violated";
    if (outcome === undefined || (outcome.missing.length === 0 && !lacksProgress())) return;
    let isDecided = false;
    const fresh = waitFor<StoreCall>((done) => done(this.#callOf(evaluatedFor(this.#store, this.#plan))));
    launch(world.server.stuckCall(fresh), (name) => {
      isDecided = true;
      if (name !== undefined) this.#file.fail(stuckCallText(this.#store.script.name, name));
    });
    await this.#runUntil(world, () => isDecided);
  }

  readonly #noteUncaught = (thrown: unknown): void => {
    const { script } = this.#store;
    const stray = strayErrorOf(thrown);
    if (isTimeLimit(thrown)) this.#file.fail(`${script.name}: its client loops without waiting; make it await a timer`);
    else if (thrown instanceof EscapeError) this.#refuse(script.withSources(thrown.problem));
    else if (isStrayFailure(stray, script)) this.#file.fail(errorText(stray, script));
    else this.#file.print(`unhandled: ${script.withSources(stray.stack || stray.message)}`);
  };

  #refuse(problem: string): void {
    const { stored, script } = this.#store;
    this.#file.fail(`${script.name} cannot run in the simulator: ${problem}\n${drillAdvice(stored.target)}`);
  }
}
