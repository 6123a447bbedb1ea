/*
 * One simulated run of a store file that names a core. It joins the nodes, their messages and the clients with the world
 * of all other stores.
 */
import { url as inspectorUrl } from "node:inspector";
import { assert } from "../../../core/index.ts";
import { startWatchdog, type TimeLimitError } from "../../../reports/host/cpu-limit/cpu-limit.ts";
import { type Plan, storeIn } from "../../../scenarios/plan/plan.ts";
import { describeValue } from "../../../scenarios/shape.ts";
import { exceptsKind } from "../../../scenarios/targets/store/contract.ts";
import type { Core } from "../../../scenarios/targets/store/core.ts";
import { errorOf, errorText, strayErrorOf } from "../../../scenarios/targets/store/store-error.ts";
import { withBaseline } from "../../../scenarios/targets/store/trial/baseline.ts";
import { Clock } from "../../machine/clock.ts";
import { windowed } from "../../machine/windowed-random.ts";
import { MessageFaults } from "../../node/cores/message-faults.ts";
import { clientEnd, Messages } from "../../node/cores/messages.ts";
import type { CoreProcess } from "../../node/cores/process.ts";
import { refuseRealWork } from "../../node/cores/real-work.ts";
import { CoreSandbox, fractionOf, type Runner } from "../../node/cores/sandbox.ts";
import { Observation } from "../../node/in-process/observation.ts";
import { pauseForBreakpoints } from "../../node/in-process/program.ts";
import type { Stage } from "../../world/stage.ts";
import { GuestWorld, type WorldOptions } from "../../world/world.ts";
import { coreCallOf } from "./core-clients.ts";
import { CoreNode } from "./core-node.ts";
import { FileRun } from "./file-run.ts";
import { clientsIp, ipOf } from "./preparation.ts";
import { GuestStore } from "./server.ts";
import { type NodeStates, observedStatesOf, requireStates } from "./states.ts";
import { evaluatedFor, type SimulatedStore } from "./store-run.ts";

/** @throws BuildError if the file fails */
export async function runCore<Result>(
  store: SimulatedStore,
  plan: Plan,
  options: WorldOptions,
  look: (world: GuestWorld) => Result,
): Promise<Result> {
  startWatchdog();
  const file = new FileRun(store.script);
  using restorers = new DisposableStack();
  const run = async (): Promise<GuestWorld> => {
    let cluster: CoreCluster | undefined;
    const create = (stage: Stage): GuestStore => {
      cluster = new CoreCluster({ store, stage, options, file, restorers });
      return cluster.server;
    };
    const world = restorers.adopt(new GuestWorld(plan, { name: "store", create }, options), (made) => made.close());
    file.world = world;
    assert(cluster !== undefined, "the world has created its server");
    await cluster.run(world);
    return world;
  };
  return await file.conclude(options, run, look);
}

interface ClusterParts {
  readonly store: SimulatedStore;
  readonly stage: Stage;
  readonly options: WorldOptions;
  readonly file: FileRun;
  /** Gets the functions that restore the globals of this thread. */
  readonly restorers: DisposableStack;
}

const shownToDebugger = new WeakSet<object>();

class CoreCluster {
  readonly server: GuestStore;
  readonly #parts: ClusterParts;
  readonly #sandbox: CoreSandbox;
  readonly #observation = new Observation<CoreProcess>({ show: (process) => this.#sandbox.show(process) });
  readonly #nodes: readonly CoreNode[];
  /** Before and after the events of the run, Faultline itself may write files. */
  #isRunning = false;

  constructor(parts: ClusterParts) {
    const { stage, file, restorers } = parts;
    const [{ stored, script }, { plan, timeline }] = [parts.store, stage];
    this.#parts = parts;
    const sandbox = new CoreSandbox(plan.seed, timeline, this.#clients(), (overrun) => this.#noteLoop(overrun));
    this.#sandbox = restorers.adopt(sandbox, () => sandbox.close());
    restorers.defer(refuseRealWork(() => this.#isRunning, this.#refuse));
    const store = evaluatedFor(parts.store, plan);
    assert(store.core !== undefined, "the file still names a core");
    if (inspectorUrl() !== undefined && !shownToDebugger.has(script)) {
      shownToDebugger.add(script);
      pauseForBreakpoints();
    }
    const facts = withBaseline(stored.facts, storeIn(plan)?.baseline);
    const faults = new MessageFaults((name) => windowed(stage.random.fork(name), stage), stage.nowMs);
    const messages = this.#messagesOf(faults, exceptsKind(facts, "lateMessage"));
    const surroundings = { stage, file: script, world: () => file.world, fail: file.fail, guard: parts.options.guard };
    const states = observedStatesOf(store, surroundings, this.#observation);
    const nodes = this.#nodesOf(store.core, messages, states);
    this.#nodes = nodes;
    this.server = new GuestStore(stage, {
      ...stored,
      facts,
      states,
      file: script,
      call: coreCallOf(store, { facts, timeline, messages, sandbox, nodes, file }),
      nodesOf: () => nodes,
      messages: { hits: faults.hits, arm: faults.arm.bind(faults), end: () => messages.endFaults() },
    });
  }

  /** @throws BuildError */
  async run(world: GuestWorld): Promise<void> {
    const { file, store } = this.#parts;
    world.start();
    this.#isRunning = true;
    await this.#sandbox.run(() => world.isOver || file.hasFailed, world.reportProgress);
    this.#isRunning = false;
    file.requireNoFailure();
    if (world.run.isComplete)
      requireStates(this.#observation, store.script, "its core shows no state; add observe: (node) => STATE to it");
  }

  #clients(): Runner {
    const { stage, file, store } = this.#parts;
    const own = stage.random.fork("clients");
    return {
      clock: new Clock(stage.timeline),
      random: () => fractionOf(own),
      later: (delayMs, work) => stage.timeline.later(delayMs, () => this.#sandbox.enterClients(work)),
      print: file.print,
      fail: (thrown) => file.fail(errorText(strayErrorOf(thrown), store.script)),
      settle: () => undefined,
    };
  }

  #messagesOf(faults: MessageFaults, isOrdered: boolean): Messages {
    const { stage, options, file } = this.#parts;
    const { timeline, network, nowMs, plan } = stage;
    return new Messages({
      timeline,
      network,
      faults,
      nowMs,
      isOrdered,
      isDown: (end) => end !== clientEnd && this.#nodes[end - 1]?.process?.hasEnded !== false,
      ips: [clientsIp, ...plan.members.map((_, position) => ipOf(position))],
      trace: options.isRecorded ? (event) => file.world?.trace?.add(event) : undefined,
    });
  }

  #nodesOf(core: Core, messages: Messages, states: NodeStates): readonly CoreNode[] {
    const { stage, store } = this.#parts;
    const ids = stage.plan.members.map((_, position) => position + 1);
    const place = { caller: `${store.script.name}: core` };
    const receive = (message: unknown, from: number, to: number): void =>
      this.#nodes[to - 1]?.process?.receive(message, from);
    return stage.plan.members.map(
      (planned, position) =>
        new CoreNode(stage, planned, {
          core,
          ids,
          states,
          id: position + 1,
          sandbox: this.#sandbox,
          withSources: (text) => store.script.withSources(text),
          send: (to, message) => void messages.send(position + 1, to, message, receive),
          started: (process, node) => {
            if (core.observe) this.#observation.globalOf(process, process, place).observe(() => core.observe?.(node));
          },
          settled: (process) => {
            this.#noteRole(core, process, position);
            this.#observation.afterCallback(process);
          },
        }),
    );
  }

  #noteRole(core: Core, process: CoreProcess, position: number): void {
    if (core.isLeader === undefined || process.started === undefined || process.hasEnded) return;
    let leads: unknown;
    try {
      leads = core.isLeader(process.started.node) ?? false;
      if (typeof leads !== "boolean")
        throw new TypeError(`it returns ${describeValue(leads)}; return true or false, without a promise`);
    } catch (thrown) {
      this.#parts.file.fail(errorText(errorOf("core.isLeader", thrown), this.#parts.store.script));
    }
    this.server.noteRole(position, leads === true);
  }

  /** A long computation proves no bug, so the run gets no verdict. */
  #noteLoop(overrun: TimeLimitError): void {
    if (this.#observation.interrupt(overrun)) return;
    const { store, stage, file } = this.#parts;
    const node = this.#nodes.find(({ process }) => process?.isRunning);
    const place = store.script.placeOf(overrun.stack ?? "") || store.script.name;
    const problem = `has not returned within ${overrun.limit}, at ${place}; it probably loops without end`;
    if (node === undefined) file.fail(`a function of ${store.script.name} ${problem}`);
    else stage.giveUp(`a callback of ${node.name} ${problem}`);
  }

  readonly #refuse = (problem: string): void => {
    const { script } = this.#parts.store;
    const remedy =
      "a core and its clients must do no I/O of their own; use its host, or test the whole server with inProcess";
    this.#parts.file.fail(`${script.name}: ${script.withSources(problem)}; ${remedy}`);
  };
}
