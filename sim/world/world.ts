/*
 * The world of the simulator: it gives a run virtual time and simulated machines. A `GuestServer` says what runs on them.
 */

import { masked } from "../../reports/host/secrets.ts";
import type { Violation } from "../../scenarios/check/verdict.ts";
import { CallFaults } from "../../scenarios/disk/call-faults.ts";
import { DiskUses } from "../../scenarios/disk/disk-use.ts";
import type { Goroutine } from "../../scenarios/history/logs/go-stacks.ts";
import type { TraceEvent } from "../../scenarios/history/trace.ts";
import { largeBudgets, simulatedBudgets } from "../../scenarios/plan/budget-limits.ts";
import type { CriticalMoment } from "../../scenarios/plan/faults/moments.ts";
import { type Plan, storeIn, traitsOfTarget } from "../../scenarios/plan/plan.ts";
import { Assertions } from "../../scenarios/run/assertions.ts";
import { Budgets } from "../../scenarios/run/budget/budgets.ts";
import type { NodeEvent } from "../../scenarios/run/events.ts";
import { isSuccess, statusText } from "../../scenarios/run/exit.ts";
import type { InvariantGuard } from "../../scenarios/run/invariants/guard.ts";
import { crashReasonIn } from "../../scenarios/run/logs/crash-log.ts";
import { NodeLogs } from "../../scenarios/run/logs/node-logs.ts";
import type { End } from "../../scenarios/run/process-ends.ts";
import { isCrash, showsBugAtStart } from "../../scenarios/run/process-exit.ts";
import { Run } from "../../scenarios/run/run.ts";
import { type MissedLimit, runOn } from "../../scenarios/run/run-on.ts";
import { launch, ready, type Work } from "../../scenarios/run/work.ts";
import type { Inquiry } from "../../scenarios/targets/folder/search/points.ts";
import { backoffMsOf } from "../../scenarios/targets/store/search/long-outages.ts";
import type { Overrun } from "../../scenarios/verdict/run-result.ts";
import type { UnmetNeed } from "../../scenarios/verdict/unmet-need.ts";
import type { Launcher } from "../linux/ptrace/tracee.ts";
import { type Address, isLoopback } from "../machine/net/addresses.ts";
import { Network } from "../machine/net/network.ts";
import { SimRandom } from "../machine/random.ts";
import { type Route, Timeline } from "../machine/timeline.ts";
import type { Watched } from "../machine/watchdog.ts";
import { blockedFunctionsOf, type StuckProcess } from "./goroutines.ts";
import { activityMeterOf } from "./inspection/activity.ts";
import { LeakSearch, type LeakWorld } from "./inspection/leaks.ts";
import { connectBudgets, heapExcessOf, limitOf } from "./limits.ts";
import { settingsOf } from "./links.ts";
import { GuestMachines } from "./machines.ts";
import type { GuestNode } from "./node.ts";
import { activityOf, RunLog, type RunPosition, type RunProgress } from "./run-log.ts";
import type { GuestServer, ServerKind } from "./server.ts";
import type { LogLine, Stage } from "./stage.ts";
import { TraceRecorder } from "./trace-recorder.ts";

export interface WorldOptions {
  /** The world keeps a trace of the logs and the messages. */
  readonly isRecorded?: boolean;
  /** The trace ends after so many bytes of messages. Such a trace is not part of the result. */
  readonly recordedBytesMax?: number;
  /** The world goes on after the plan, for the checks `idle` and `leaks`. */
  readonly inspects?: boolean;
  /** The run looks for mistakes in the invariants of its store file, instead of checking them. */
  readonly guard?: InvariantGuard | undefined;
  /** Only for a folder. */
  readonly inquiry?: Inquiry | undefined;
  /** Only for a folder. Absent: each program is a real process. */
  readonly launch?: Launcher | undefined;
  /** The world runs on when it first misses the time limit of this rule, and then stops with an `overrun`. */
  readonly runsOnAfter?: string;
  /** The time of the history at which the world stops. */
  readonly untilMs?: number | undefined;
  /** Receives all that enters the digest, with the time of the history. */
  readonly onEffect?: (atMs: number, effect: string, bytes?: Uint8Array) => void;
  /** Is called about once in each second of real time. */
  readonly onProgress?: ((progress: RunProgress) => void) | undefined;
  /** Receives the last lines that a store file has printed, if there are any. */
  readonly onPrinted?: (lines: readonly string[]) => void;
}

/** The state of a world at the end of its plan. */
interface Ending {
  readonly atMs: number;
  readonly digest: string;
  readonly events: number;
  /** Empty unless the run is recorded. */
  readonly trace: readonly TraceEvent[];
  readonly processes: readonly StuckProcess[];
}

/** A node keeps this many log lines after the plan, which is enough for the stack of a crash. */
const lateLinesMax = 200;

const ofNative = { lack: "a native program has this check only in a plan of a store file or of etcd" };
const ofCore = { lack: "a core is no process", doesNotApply: true } as const;

const bothEndsOf = (lines: readonly string[]): readonly string[] =>
  lines.length <= 12 ? lines : [...lines.slice(0, 3), "…", ...lines.slice(-8)];
const clientLink = settingsOf({ minDelayMs: 0, maxDelayMs: 0, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 });

export class GuestWorld<Described extends GuestServer = GuestServer> implements Watched {
  readonly plan: Plan;
  readonly timeline = new Timeline();
  readonly run: Run;
  readonly server: Described;
  /** Undefined for folders. */
  readonly leaks: LeakSearch | undefined;
  /** Only if the run is recorded. */
  readonly trace: TraceRecorder | undefined;
  readonly logs = new NodeLogs((event) => this.#emit(event));
  readonly runLog = new RunLog();
  readonly budgets: Budgets;
  /** A search counts those that its runs meet. */
  readonly assertions = new Assertions();
  /** The goroutines of each node before the first call. */
  readonly calm = new Map<GuestNode, readonly Goroutine[]>();
  /** Why the run cannot give a verdict. */
  obstacle: string | undefined;
  /** The obstacle as data, if a script has needed more than this thread offers. */
  unmetNeed: UnmetNeed | undefined;
  /** Of all nodes together. */
  installedSnapshots = 0;
  /** It has reached `untilMs`. */
  isStopped = false;
  /** The rules whose time limits it has missed, in their order. */
  readonly missedRules: string[] = [];
  overrun: Overrun | undefined;
  readonly #untilMs: number | undefined;
  readonly #onProgress: WorldOptions["onProgress"];
  readonly #stage: Stage;
  #machines: GuestMachines | undefined;
  /** Set when the checks after the plan begin. That time is in no digest, and only a crash enters the trace. */
  #ending: Ending | undefined;
  /** By node: its last lines after the plan. They enter the logs only if it crashes. */
  readonly #lateLines = new Map<string, (Pick<TraceEvent, "lane" | "text"> & { readonly atMs: number })[]>();
  #hasEnded = false;
  /** The time of the timeline at which the history begins. */
  #zeroMs: number | undefined;

  constructor(plan: Plan, kind: ServerKind<Described>, options: WorldOptions = {}) {
    const { isRecorded, inspects = false, untilMs, onEffect } = options;
    const { timeline, nowMs } = this;
    timeline.onNote = onEffect && ((effect, bytes, route) => onEffect(nowMs(), this.#effectText(effect, route), bytes));
    this.#onProgress = options.onProgress;
    this.plan = plan;
    this.#untilMs = untilMs;
    const now = () => ({ ...this.#time(), historyLength: this.run.recorder.history.length });
    this.trace = isRecorded ? new TraceRecorder(now, options.recordedBytesMax) : undefined;
    const random = new SimRandom(plan.seed).fork(kind.name);
    const network = new Network({
      timeline,
      random: random.fork("links"),
      settings: clientLink,
      hazards: plan.hazards,
      tapsOf: this.#tapsOf,
    });
    const diskUses = new DiskUses();
    const diskFaults = new CallFaults(
      timeline.later,
      (id, call) => this.#machines?.noticeTrap(id, call),
      (member, what) => diskUses.note(member, what, timeline.nowMs),
      (member) => {
        const fromMs = timeline.nowMs;
        return () => this.server.nodes.find(({ name }) => name === member)?.times.waitedForDisk(fromMs);
      },
    );
    const onExcess = ({ text }: Violation): void => stage.giveUp(text);
    this.budgets = new Budgets({
      defaults: simulatedBudgets,
      large: largeBudgets,
      nowMs: () => timeline.nowMs,
      onExcess,
    });
    const stage: Stage = {
      ...{ plan, random, timeline, network, diskFaults, diskUses, nowMs, logs: this.logs, budgets: this.budgets },
      ...{ log: this.#log, notice: this.#notice, ended: this.#noteEnd },
      launch: options.launch,
      emit: (event) => this.#emit(event),
      record: (event) => this.run.record(event),
      started: (name) => this.run.started(name),
      giveUp: (reason, need) => {
        if (this.obstacle === undefined) this.unmetNeed = need;
        this.obstacle ??= reason;
      },
    };
    this.#stage = stage;
    this.server = kind.create(stage);
    connectBudgets(this.budgets, this.server, stage);
    const { nodes, store } = this.server;
    const leakWorld: LeakWorld = {
      ...stage,
      nodes,
      isInProcess: this.isInProcess,
      mayGrow: store && (store.limits ?? {}),
      calm: this.calm,
      run: (again, repetition) => this.run.repeat(again, repetition),
    };
    const isCore = storeIn(plan)?.isCore === true;
    const isCounted = traitsOfTarget(plan.target).hasClients;
    this.leaks = isCounted && !isCore ? new LeakSearch(leakWorld) : undefined;
    this.run = new Run(plan, this.server, {
      ...{ nowMs, later: timeline.later, launch, logs: this.logs, mask: masked },
      signs: () => ready(this.#machines?.signs()),
      machinesOf: (run) => (this.#machines = new GuestMachines(stage, this.server, run)),
      offers: {
        activity: isCore ? ofCore : activityMeterOf(nodes, network),
        holdings: this.leaks ?? (isCore ? ofCore : ofNative),
      },
      missed: (limit) => this.#missed(limit, options.runsOnAfter),
      inspect: inspects ? (work) => this.#inspect(work) : undefined,
    });
  }

  /** The time of the history. It is 0 while the cluster starts. */
  readonly nowMs = (): number =>
    Math.round((this.timeline.nowMs - (this.#zeroMs ?? this.timeline.nowMs)) * 1_000) / 1_000;

  /** Whether its nodes are scripts in this thread. */
  get isInProcess(): boolean {
    return storeIn(this.plan)?.inProcess === true;
  }

  get isOver(): boolean {
    return this.#hasEnded || this.obstacle !== undefined || this.isStopped;
  }

  step(): boolean {
    return !this.isOver && this.timeline.step();
  }

  interrupted(): string | undefined {
    const node = this.server.nodes.find(({ process }) => process?.isRunning);
    return node && [`${node.name}:`, ...(node.process?.stacks?.() ?? [])].join("\n");
  }

  readonly reportProgress = (): void => {
    const lines = this.#onProgress && this.runLog.takeDue();
    if (lines !== undefined)
      this.#onProgress?.({ ...this.#position, ...activityOf(this.run.recorder.history, this.budgets.busiest), lines });
  };

  get #position(): RunPosition {
    if (this.#zeroMs === undefined) return { phase: "start", atMs: this.timeline.nowMs };
    if (this.server.isSetUp === false) return { phase: "start", atMs: this.nowMs() };
    const { phase = "safety" } = this.run.recorder.history.findLast((event) => event.type === "phase") ?? {};
    return { phase: this.#ending === undefined ? phase : "inspection", atMs: this.nowMs() };
  }

  #effectText(effect: string, route: Route | undefined): string {
    return route ? `${this.#nameAt(route.from)} sends to ${this.#nameAt(route.to)} (${effect})` : effect;
  }

  #nameAt(ip: number): string {
    return this.server.nodes.find(({ machine }) => machine.ip === ip)?.name ?? "client";
  }

  /** @param onServing runs in place of the plan when all nodes serve. It calls `carryOut` later */
  start(onServing = (): void => this.carryOut(this.plan)): void {
    launch(this.#start(), (problem) => {
      if (problem !== undefined) return this.#stage.giveUp(problem);
      this.#begin();
      onServing();
    });
  }

  /** Runs the clients and faults of a plan, and the final reads. */
  carryOut(plan: Plan): void {
    launch(this.run.carryOut(plan), () => {
      this.#hasEnded = true;
    });
    if (this.#untilMs === undefined) return;
    this.timeline.later(this.#untilMs, () => {
      this.isStopped = true;
    });
  }

  /** The present state, until the plan has ended. */
  get ending(): Ending {
    if (this.#ending !== undefined) return this.#ending;
    const { digest, events } = this.timeline;
    const nodes =
      this.trace === undefined ? [] : this.server.nodes.filter(({ process }) => process?.isRunning === false);
    const processes = nodes.map((node) => ({ name: node.name, isOwn: node.isOwn, goroutines: node.goroutines() }));
    return {
      atMs: this.nowMs(),
      digest,
      events,
      trace: this.trace?.events ?? [],
      processes,
    };
  }

  /** Returns the functions in which that node is blocked now. */
  readonly blockedIn = (name: string): readonly string[] =>
    this.server.nodes
      .filter((node) => node.name === name)
      .flatMap((node) =>
        blockedFunctionsOf({ name, isOwn: node.isOwn, goroutines: node.goroutines() }, [...this.calm.values()].flat()),
      );

  /** Returns the problem of a cluster that does not serve. */
  *#start(): Work<string | undefined> {
    const problem = yield* this.server.start();
    if (problem === undefined) yield* this.run.beforePlan();
    return problem;
  }

  *#inspect(work: Work): Work {
    this.#ending = this.ending;
    this.logs.keepSigns(this.blockedIn);
    yield* work;
    this.#stage.network.admitClients();
  }

  *#missed(limit: MissedLimit, runsOnAfter: string | undefined): Work {
    this.missedRules.push(limit.rule);
    if (limit.rule !== runsOnAfter) return;
    this.server.takeSlowCallMs?.();
    const overrun = yield* runOn(limit, { nowMs: this.nowMs, later: this.timeline.later }, backoffMsOf(this.run.plan));
    this.overrun = { ...overrun, slowCallMs: this.server.takeSlowCallMs?.() };
    this.isStopped = true;
  }

  #emit(event: NodeEvent): void {
    if (event.type === "assertion") this.assertions.note(event.node, event.assertion);
    this.run.note(event);
  }

  /** Frees the instances of the nodes for the next run. */
  close(): void {
    // A broken invariant of one node must not leave the processes of the others behind.
    const errors: unknown[] = [];
    for (const { process } of this.server.nodes) {
      try {
        process?.kill(true);
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  }

  #begin(): void {
    const { run, server } = this;
    const initial = server.nodes.filter(({ membership }) => membership === "now");
    this.#zeroMs = this.timeline.nowMs;
    // Programs that make their own load begin their history before they have started.
    if (server.ownLoad === undefined) this.budgets.endFirstStart();
    run.begin(
      { world: "sim", ...server.origin },
      initial.flatMap(({ name, process }) => (process ? name : [])),
    );
    for (const { name: member, belief } of initial)
      if (belief) run.record({ type: "role", atMs: 0, member, ...belief });
    server.begin?.();
    for (const node of server.nodes) this.calm.set(node, node.goroutines());
    this.leaks?.countCalm();
  }

  readonly #noteEnd = (name: string, end: End): void => {
    const limit = limitOf(name, end.log);
    const excess = this.server.store && heapExcessOf(name, end.log);
    if (excess !== undefined) this.budgets.exceed(excess);
    if (limit !== undefined) this.obstacle = limit;
    else if (!this.run.hasBegun) {
      const remedy = isSuccess(end.status) ? "; if it has become a daemon, keep it in the foreground" : "";
      const problem = `${name} does not start: ${crashReasonIn(end.log) ?? "its log is empty"} (${statusText(end.status)})${remedy}`;
      const refusals = this.server.nodes.flatMap((node) => (node.name === name ? node.reportRefusals() : []));
      // A wrapper script often prints more after the line with the reason.
      const log = end.log.length > 1 ? ["its log has:", ...bothEndsOf(end.log)] : [];
      this.obstacle = [problem, ...refusals, ...(this.server.store === undefined ? [] : log)].join("\n");
      // No mistake in a store file justifies a runtime error, so this crash is the server's own, and gets a history.
      if (showsBugAtStart(end) && this.server.store !== undefined)
        this.run.begin({ world: "sim", ...this.server.origin }, []);
    }
    if (isCrash(end.reason)) this.#keepLateLines(name);
    this.run.ended(name, limit === undefined && this.run.hasBegun ? end : { ...end, reason: "ownFailure" });
  };

  /** The report quotes the last words of a node, so its log must have them. */
  #keepLateLines(name: string): void {
    const [ending, lines = []] = [this.#ending, this.#lateLines.get(name)];
    this.#lateLines.delete(name);
    for (const line of lines) this.runLog.add(line);
    if (ending === undefined || this.trace === undefined) return;
    const [first, historyLength] = [1 + (ending.trace.at(-1)?.position ?? 0), this.run.recorder.history.length];
    const notes = lines.map(
      (line, at): TraceEvent => ({
        ...line,
        kind: "note",
        position: first + at,
        historyLength,
        isLog: true,
        isRoutine: true,
      }),
    );
    this.#ending = { ...ending, trace: [...ending.trace, ...notes] };
  }

  readonly #notice = (name: string, moment: CriticalMoment): void => {
    if (moment === "snapshotInstalled" && this.#ending === undefined) this.installedSnapshots += 1;
    this.#machines?.notice(name, moment);
  };

  /** The clock of the history stands still until the nodes have started. */
  #time(): { readonly atMs: number; readonly sinceStartMs?: number } {
    return { atMs: this.nowMs(), ...(this.#zeroMs === undefined && { sinceStartMs: this.timeline.nowMs }) };
  }

  readonly #log = (lane: string, { text, describe }: LogLine): void => {
    if (this.#ending !== undefined) {
      const lines = this.#lateLines.get(lane) ?? [];
      if (lines.push({ lane, text, atMs: this.nowMs() }) > lateLinesMax) lines.shift();
      this.#lateLines.set(lane, lines);
      return;
    }
    this.runLog.add({ lane, text, ...this.#time() });
    if (this.trace === undefined) return;
    const { label, isNotable } = describe();
    this.trace.note({
      lane,
      text,
      label,
      isLog: true,
      ...(!isNotable && { isRoutine: true }),
    });
  };

  readonly #tapsOf = (client: Address, server: Address, machine: number) => {
    const decode = this.trace && this.server.decoderOf(server.port);
    // A service of a folder may have the name "client" itself.
    const nameOf = ({ ip }: Address) => this.#nameAt(isLoopback(ip) && this.server.ownLoad ? machine : ip);
    return (
      decode &&
      this.trace?.tapsOf({ client: this.server.dialerAt?.(machine) ?? nameOf(client), server: nameOf(server), decode })
    );
  };
}
