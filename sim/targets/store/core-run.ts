/*
 * One simulated run of a store file that names a core. It joins the nodes, their messages and the clients with the world
 * of all other stores.
 */
import { url as inspectorUrl } from "node:inspector";
import { assert } from "../../../core/index.ts";
import { startWatchdog, type TimeLimitError } from "../../../reports/host/cpu-limit/cpu-limit.ts";
import { type Plan, storeIn } from "../../../scenarios/plan/plan.ts";
import { exceptsKind } from "../../../scenarios/targets/store/contract.ts";
import type { Core } from "../../../scenarios/targets/store/core.ts";
import { isLinearizable } from "../../../scenarios/targets/store/facts.ts";
import type { Store, StoreNode } from "../../../scenarios/targets/store/store.ts";
import { type CallWorld, type StoreCall, StoreCalls } from "../../../scenarios/targets/store/store-calls.ts";
import { errorOf, errorText, strayErrorOf } from "../../../scenarios/targets/store/store-error.ts";
import { withBaseline } from "../../../scenarios/targets/store/trial/baseline.ts";
import { BuildError } from "../../go/compile/go/build-error.ts";
import { Clock } from "../../machine/clock.ts";
import type { Timeline } from "../../machine/timeline.ts";
import { MessageFaults } from "../../node/cores/message-faults.ts";
import { Messages } from "../../node/cores/messages.ts";
import type { CoreProcess } from "../../node/cores/process.ts";
import { refuseRealWork } from "../../node/cores/real-work.ts";
import { CoreSandbox, type Runner } from "../../node/cores/sandbox.ts";
import { Observation } from "../../node/in-process/observation.ts";
import { pauseForBreakpoints } from "../../node/in-process/program.ts";
import type { Stage } from "../../world/stage.ts";
import { GuestWorld, type WorldOptions } from "../../world/world.ts";
import { type ClientParts, coreClient, RepeatedRefusal } from "./core-clients.ts";
import { CoreNode } from "./core-node.ts";
import { clientsIp, ipOf, nodesOf } from "./preparation.ts";
import { GuestStore } from "./server.ts";
import { observedStatesOf, requireStates } from "./states.ts";
import { evaluatedFor, type SimulatedStore } from "./store-run.ts";

export class CoreRun {
  readonly #store: SimulatedStore;
  readonly #plan: Plan;
  readonly #restorers: (() => void)[] = [];
  #sandbox: CoreSandbox | undefined;
  #observation: Observation<CoreProcess> | undefined;
  #world: GuestWorld<GuestStore> | undefined;
  #nodes: readonly CoreNode[] = [];
  /** A mistake in the file, which ends the command. */
  #failure: string | undefined;
  /** Before and after the events of the run, Faultline itself may write files. */
  #isRunning = false;
  readonly #printed: string[] = [];

  constructor(store: SimulatedStore, plan: Plan) {
    this.#store = store;
    this.#plan = plan;
  }

  /** @throws BuildError if the file fails */
  async run<Result>(options: WorldOptions, look: (world: GuestWorld) => Result): Promise<Result> {
    startWatchdog();
    try {
      const create = (stage: Stage) => this.#createServer(stage, options);
      const world = new GuestWorld(this.#plan, { name: "store", create }, options);
      const [sandbox, observation] = [this.#sandbox, this.#observation];
      assert(sandbox !== undefined && observation !== undefined, "the world has created its server");
      this.#world = world;
      world.start();
      this.#isRunning = true;
      await sandbox.run(() => world.isOver || this.#failure !== undefined, world.reportProgress);
      this.#isRunning = false;
      if (this.#failure !== undefined) throw new BuildError(this.#failure);
      if (world.run.isComplete)
        requireStates(observation, this.#store.script, "its core shows no state; add observe: (node) => STATE to it");
      if (this.#printed.length > 0) options.onPrinted?.(this.#printed);
      return look(world);
    } finally {
      this.#world?.close();
      for (const restore of this.#restorers.toReversed()) restore();
    }
  }

  #createServer(stage: Stage, { guard, isRecorded }: WorldOptions): GuestStore {
    const { stored, script: file } = this.#store;
    const { plan, timeline, network, nowMs } = stage;
    const clients = this.#clientsOn(stage);
    const sandbox = new CoreSandbox(plan.seed, timeline, clients, (overrun) => this.#noteLoop(overrun, stage));
    this.#restorers.push(() => sandbox.close());
    this.#restorers.push(
      refuseRealWork(
        () => this.#isRunning,
        (problem) => this.#refuse(problem),
      ),
    );
    const store = evaluatedFor(this.#store, plan);
    const { core } = store;
    assert(core !== undefined, "the file still names a core");
    if (inspectorUrl() !== undefined && !shownToDebugger.has(file)) {
      shownToDebugger.add(file);
      pauseForBreakpoints();
    }
    const facts = withBaseline(stored.facts, storeIn(plan)?.baseline);
    const faults = new MessageFaults(stage.random.fork("messages"), nowMs);
    const ids = plan.members.map((_, position) => position + 1);
    const messages = new Messages({
      ...{ timeline, network, faults, nowMs },
      ips: [clientsIp, ...ids.map((id) => ipOf(id - 1))],
      isOrdered: exceptsKind(facts, "lateMessage"),
      trace: isRecorded ? (event) => this.#world?.trace?.add(event) : undefined,
    });
    const observation = new Observation<CoreProcess>({
      show: (process) => {
        sandbox.running = process ?? clients;
      },
    });
    const fail = (text: string): void => {
      this.#failure ??= text;
    };
    const states = observedStatesOf(store, { stage, file, world: () => this.#world, fail, guard }, observation);
    const receive = (message: unknown, from: number, to: number): void =>
      nodes[to - 1]?.process?.receive(message, from);
    const nodes = plan.members.map((planned, position): CoreNode => {
      const id = position + 1;
      return new CoreNode(stage, planned, {
        ...{ core, id, ids, sandbox, states },
        withSources: (text) => file.withSources(text),
        send: (to, message) => void messages.send(id, to, message, receive),
        started: (process, node) => {
          const place = { caller: `${file.name}: core` };
          if (core.observe) observation.globalOf(process, process, place).observe(() => core.observe?.(node));
        },
        settled: (process) => {
          this.#noteRole(core, process, position);
          observation.afterCallback(process);
        },
      });
    });
    [this.#sandbox, this.#observation, this.#nodes] = [sandbox, observation, nodes];
    const call = this.#callOf(store, { timeline, messages, sandbox, clients });
    const ofMessages = { hits: faults.hits, arm: faults.arm.bind(faults), end: () => messages.endFaults() };
    return new GuestStore(stage, { ...stored, facts, file, call, states, nodesOf: () => nodes, messages: ofMessages });
  }

  #noteRole(core: Core, process: CoreProcess, position: number): void {
    if (process.started === undefined || process.hasEnded) return;
    try {
      this.#world?.server.noteRole(position, core.isLeader?.(process.started.node) === true);
    } catch (thrown) {
      this.#failure ??= errorText(errorOf("core.isLeader", thrown), this.#store.script);
    }
  }

  #clientsOn({ timeline, random }: Stage): Runner {
    const own = random.fork("clients");
    const clients: Runner = {
      clock: new Clock(timeline),
      random: () => own.nextUint32() / 2 ** 32,
      later: (delayMs, work) => timeline.later(delayMs, () => this.#sandbox?.enter(clients, work)),
      print: (line) => void (this.#printed.length < printedLinesMax && this.#printed.push(line)),
      fail: (thrown) => {
        this.#failure ??= errorText(strayErrorOf(thrown), this.#store.script);
      },
      settle: () => undefined,
    };
    return clients;
  }

  #callOf(store: Store, { timeline, messages, sandbox, clients }: CallParts): StoreCall {
    const movesCopies = isLinearizable(this.#store.stored.facts);
    const leader = (): number => this.#nodes.findIndex(({ belief }) => belief?.role === "leader") + 1;
    const parts: ClientParts = {
      timeline,
      messages,
      deliver: (id, request, caller, reply) => this.#nodes[id - 1]?.process?.request(request, caller, reply),
      // A real client tries another node, unless that could change what it may read.
      repeatsAt: (id) => (movesCopies && leader()) || id,
      enter: (work) => sandbox.enter(clients, work),
    };
    let connected = 0;
    const connect = ({ id }: StoreNode) => {
      if (this.#nodes[id - 1]?.process?.started === undefined) throw new Error("the node is down");
      return coreClient(`c${++connected}`, id, parts);
    };
    const isLeader = (_: unknown, { id }: StoreNode): boolean => this.#nodes[id - 1]?.belief?.role === "leader";
    const settle: CallWorld["settle"] = (work, done) => {
      // A fault can begin inside the call of a node, and the client must not run as a part of that node.
      if (sandbox.isInNode) return timeline.later(0, () => settle(work, done));
      sandbox.enter(clients, () => {
        void Promise.try(work).then(
          (value) => timeline.later(0, () => done({ value })),
          (thrown: unknown) => timeline.later(0, () => done({ thrown })),
        );
      });
    };
    const failed: CallWorld["failed"] = (mistake) => {
      if (mistake.isWrongResult && this.#world?.run.hasBegun) return;
      this.#failure ??= errorText(mistake, this.#store.script);
    };
    const wait = (delayMs: number) => new Promise<void>((resolve) => clients.later(delayMs, resolve));
    const isNotDone = (error: Error) => !(error instanceof RepeatedRefusal) && store.isNotDone?.(error) === true;
    const connecting: Store = Object.assign(Object.create(store), { connect, isLeader, isNotDone });
    return new StoreCalls(connecting, nodesOf(store), { settle, wait, failed }).call;
  }

  /** A long computation proves no bug, so the run gets no verdict. */
  #noteLoop(overrun: TimeLimitError, { giveUp }: Stage): void {
    if (this.#observation?.interrupt(overrun)) return;
    const { script } = this.#store;
    const node = this.#nodes.find(({ process }) => process?.isRunning);
    const place = script.placeOf(overrun.stack ?? "") || script.name;
    const problem = `has not returned within ${overrun.limit}, at ${place}; it probably loops without end`;
    if (node === undefined) this.#failure ??= `a function of ${script.name} ${problem}`;
    else giveUp(`a callback of ${node.name} ${problem}`);
  }

  #refuse(problem: string): void {
    const { script } = this.#store;
    const remedy =
      "a core and its clients must do no I/O of their own; use its host, or test the whole server with inProcess";
    this.#failure ??= `${script.name}: ${script.withSources(problem)}; ${remedy}`;
  }
}

const shownToDebugger = new WeakSet<object>();
const printedLinesMax = 2_000;

interface CallParts {
  readonly timeline: Timeline;
  readonly messages: Messages;
  readonly sandbox: CoreSandbox;
  readonly clients: Runner;
}
