/*
 * Runs a plan on simulated machines with Go processes, and records its history. A `Server` says what runs on them.
 */

import { assert } from "../../../core/index.ts";
import { type CheckResult, resultOf, type Violation } from "../../../scenarios/check/verdict.ts";
import { CallFaults } from "../../../scenarios/disk/call-faults.ts";
import { DiskUses } from "../../../scenarios/disk/disk-use.ts";
import { Assertions } from "../../../scenarios/drive/assertions.ts";
import { crashReasonIn, crashViolation } from "../../../scenarios/drive/crash-log.ts";
import { type PlanOutcome, PlanRunner, type PlanWorld } from "../../../scenarios/drive/plan-runner.ts";
import { launch, waitFor } from "../../../scenarios/drive/work.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import type { Goroutine } from "../../../scenarios/log/go-stacks.ts";
import type { CriticalMoment } from "../../../scenarios/plan/moments.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { Recorder } from "../../../scenarios/session/recorder.ts";
import { SimRandom } from "../../random.ts";
import { Network } from "../machine/network.ts";
import type { Address } from "../machine/socket.ts";
import { Timeline } from "../machine/timeline.ts";
import type { StuckProcess } from "./goroutines.ts";
import { LeakSearch } from "./leaks.ts";
import { limitOf } from "./limits.ts";
import { settingsOf } from "./links.ts";
import { withHistoryTime } from "./log-time.ts";
import { GuestFaults } from "./machines.ts";
import type { GuestNode } from "./node.ts";
import type { BesideLoad, Server, ServerKind } from "./server.ts";
import type { Exit, LogLine, Stage } from "./stage.ts";
import { TraceRecorder } from "./trace-recorder.ts";
import type { Watched } from "./watchdog.ts";

export interface WorldOptions {
  /** The world keeps a trace of the logs and the messages. */
  readonly isRecorded?: boolean;
  /** The world goes on after the plan, for the check `leaks`. */
  readonly findsLeaks?: boolean;
  /** The time of the history at which the world stops. */
  readonly untilMs?: number | undefined;
  /** Receives all that enters the digest, with the time of the history. */
  readonly onEffect?: (atMs: number, effect: string, bytes?: Uint8Array) => void;
  /** Receives the last lines that a store file has printed, if there are any. */
  readonly onPrinted?: (lines: readonly string[]) => void;
}

/** The state of a world at the end of its plan. */
interface Ending {
  readonly atMs: number;
  readonly digest: string;
  readonly events: number;
  readonly checks: readonly CheckResult[];
  /** Empty unless the run is recorded. */
  readonly trace: readonly TraceEvent[];
  readonly processes: readonly StuckProcess[];
}

const clientLink = settingsOf({ minDelayMs: 0, maxDelayMs: 0, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 });

export class GuestWorld<Described extends Server = Server> implements Watched {
  readonly plan: Plan;
  readonly timeline = new Timeline();
  readonly recorder: Recorder;
  readonly server: Described;
  readonly faults: GuestFaults;
  /** Only if the run is recorded. */
  readonly trace: TraceRecorder | undefined;
  /** The places in the server's code that have logged a line, as feedback for the search. */
  readonly reached = new Set<string>();
  readonly assertions = new Assertions();
  /** With `findsLeaks`: the goroutines of each node before the first call. */
  readonly calm = new Map<GuestNode, readonly Goroutine[]>();
  /** Undefined until the plan has ended. */
  outcome: PlanOutcome | undefined;
  /** Why the run cannot give a verdict. */
  obstacle: string | undefined;
  /** Of all nodes together. */
  installedSnapshots = 0;
  /** It has reached `untilMs`. */
  isStopped = false;
  readonly #untilMs: number | undefined;
  readonly #findsLeaks: boolean;
  readonly #stage: Stage;
  readonly #crashes: Violation[] = [];
  /** Set while and after it looks for leaks. Nothing of that time is recorded, or counts for another check. */
  #ending: Ending | undefined;
  #leaks: LeakSearch | undefined;
  #seeksLeaks = false;
  /** The time of the timeline at which the history begins. */
  #zeroMs: number | undefined;
  #isHistoryComplete = false;

  constructor(plan: Plan, kind: ServerKind<Described>, options: WorldOptions = {}) {
    const { isRecorded, findsLeaks = false, untilMs, onEffect } = options;
    const { timeline, nowMs } = this;
    timeline.onNote = onEffect && ((effect, bytes) => onEffect(nowMs(), effect, bytes));
    this.plan = plan;
    this.#untilMs = untilMs;
    this.#findsLeaks = findsLeaks;
    this.recorder = new Recorder({ plan });
    const historyLength = (): number => this.recorder.history.length;
    this.trace = isRecorded ? new TraceRecorder(() => ({ atMs: nowMs(), historyLength: historyLength() })) : undefined;
    const random = new SimRandom(plan.seed).fork(kind.name);
    const network = new Network({ timeline, random: random.fork("links"), settings: clientLink, tapsOf: this.#tapsOf });
    const diskUses = new DiskUses();
    const diskFaults = new CallFaults(
      timeline.later,
      (id, member) => this.faults.machines.noticeTrap(id, member),
      (member, what) => diskUses.note(member, what, timeline.nowMs),
    );
    const stage: Stage = {
      ...{ plan, random, timeline, network, diskFaults, diskUses, nowMs, assertions: this.assertions },
      ...{ record: this.#record, log: this.#log, notice: this.#notice, exited: this.#handleExit },
      giveUp: (reason) => {
        this.obstacle ??= reason;
      },
    };
    this.#stage = stage;
    this.server = kind.create(stage);
    this.faults = new GuestFaults(stage, this.server);
  }

  /** The time of the history. It is 0 while the cluster starts. */
  readonly nowMs = (): number =>
    Math.round((this.timeline.nowMs - (this.#zeroMs ?? this.timeline.nowMs)) * 1_000) / 1_000;

  /** With `findsLeaks`, once the history has begun. */
  get leaks(): LeakSearch | undefined {
    return this.#findsLeaks ? this.#leaks : undefined;
  }

  get isOver(): boolean {
    return (this.outcome !== undefined && !this.#seeksLeaks) || this.obstacle !== undefined || this.isStopped;
  }

  step(): boolean {
    return !this.isOver && this.timeline.step();
  }

  interrupted(): string | undefined {
    const node = this.server.nodes.find(({ process }) => process?.isRunning);
    return node && [`${node.name}:`, ...(node.process?.stacks?.() ?? [])].join("\n");
  }

  /** @param onServing runs in place of the plan when all nodes serve. It calls `run` later */
  start(onServing = (): void => this.run(this.plan)): void {
    this.server.start(() => {
      this.#begin();
      onServing();
    });
  }

  /** Runs the clients and faults of a plan, and the final reads. */
  run(plan: Plan): void {
    const beside = this.server.besideLoad?.((fault) => this.faults.table.make(fault), 0);
    const ended = (outcome: PlanOutcome): void => this.#endHistory(outcome, beside);
    this.#carryOut({ plan, recorder: this.recorder, nowMs: this.nowMs, ended });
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
      checks: this.checkNodes(),
      trace: this.trace?.events ?? [],
      processes,
    };
  }

  #carryOut(run: Pick<PlanWorld, "plan" | "recorder" | "nowMs" | "ended">): void {
    const { server, faults } = this;
    const { nodes } = server;
    new PlanRunner({
      ...{ ...run, members: nodes.map(({ name }) => name), later: this.timeline.later },
      ...server.finalReads,
      clientsOf: ({ user }) => server.clientsOf(user),
      // The end of a node is a violation already, and its final reads would only delay the verdict.
      servesClients: (position) => {
        const node = nodes[position];
        return node?.membership === "now" && !node.isLearner && !this.#isGone(node);
      },
      isDamaged: faults.table.isDamaged,
      makeFault: faults.make,
      skipFault: faults.log.skip,
      faultsEnded: faults.table.endPhase,
      allServe: (answer) => server.allServe(answer),
    }).begin();
  }

  #endHistory(outcome: PlanOutcome, beside: BesideLoad | undefined): void {
    this.faults.conclude(this.recorder.history);
    const isHealthy = outcome.missing.length === 0;
    // The calls of a node that does not serve pile up, which is no leak. A failed exercise may leave it in any state.
    const mayCompare = (): boolean =>
      isHealthy && this.#crashes.length === 0 && !beside?.checks().some(({ verdict }) => verdict === "violated");
    const beforeRestarts = (done: () => void): void =>
      this.#leaks !== undefined && mayCompare() ? this.#leaks.countOnly(done) : done();
    const end = (): void => {
      this.outcome = outcome;
      if (mayCompare()) this.#seekLeaks();
    };
    this.#isHistoryComplete = beside !== undefined;
    if (beside === undefined) end();
    else launch(beside.end({ isHealthy, beforeRestarts: waitFor(beforeRestarts) }), end);
  }

  #seekLeaks(): void {
    if (this.leaks === undefined || this.leaks.hasCounted) return;
    this.#ending = this.ending;
    this.#seeksLeaks = true;
    this.leaks.begin(() => {
      this.#seeksLeaks = false;
    });
  }

  readonly #repeat = (plan: Plan, repetition: number, done: () => void): void => {
    const zeroMs = this.nowMs();
    const beside = this.server.besideLoad?.((fault) => this.faults.table.make(fault), repetition);
    const ended = ({ missing }: PlanOutcome): void =>
      beside === undefined ? done() : launch(beside.end({ isHealthy: missing.length === 0 }), done);
    this.#carryOut({ plan, recorder: new Recorder({ plan }), nowMs: () => this.nowMs() - zeroMs, ended });
  };

  /** The checks of what no client sees. */
  checkNodes(): readonly CheckResult[] {
    const { server } = this;
    const quiet = "no member's process ended by itself";
    return [
      resultOf("members-stay-up", this.#crashes, server.nodes.length, quiet),
      ...this.assertions.checks,
      ...server.checks(),
    ];
  }

  /** Frees the instances of the nodes for the next run. */
  close(): void {
    for (const { process } of this.server.nodes) process?.kill(true);
  }

  #begin(): void {
    const { plan, recorder, server } = this;
    const { scenario, seed } = plan;
    const { target, tested, startRevision } = server.origin;
    const members = server.nodes.map(({ name }) => name);
    this.#zeroMs = this.timeline.nowMs;
    recorder.record({ type: "meta", format: 1, world: "sim", scenario, seed, target, tested, members, startRevision });
    for (const { name: member, belief, membership } of server.nodes) {
      if (membership !== "now") continue;
      recorder.record({ type: "life", atMs: 0, member, event: "started", detail: "serves clients" });
      if (belief !== undefined) recorder.record({ type: "role", atMs: 0, member, ...belief });
    }
    server.begin();
    // The count before the procedures changes the schedule, so a trace of the same plan needs it too.
    if (!this.#findsLeaks && plan.exercises === undefined) return;
    for (const node of server.nodes) this.calm.set(node, node.goroutines());
    this.#leaks = new LeakSearch({
      ...this.#stage,
      nodes: server.nodes,
      mayGrow: server.mayGrow,
      calm: this.calm,
      run: this.#repeat,
    });
  }

  readonly #handleExit = (name: string, exit: Exit): void => {
    const { code, reason, wasAsked, lines } = exit;
    const node = this.#nodeNamed(name);
    const limit = limitOf(name, exit);
    if (limit !== undefined) this.obstacle = limit;
    else if (reason === "disk" || reason === "damage") this.faults.table.noticeEnd(name, reason);
    // The fault that has asked it to end checks how it ends.
    else if (this.server.handlesExit?.(node, exit) === true || wasAsked) return;
    else if (this.#zeroMs === undefined) {
      this.obstacle = `${name} does not start: ${crashReasonIn(lines) ?? "its log is empty"}`;
    } else this.#crashes.push(crashViolation(name, { how: `exit code ${code}`, endedAtMs: this.nowMs() }, lines));
  };

  #isGone({ name, process, isRemoved }: GuestNode): boolean {
    if (this.faults.table.refusesDamage(name)) return true;
    return process === undefined && (isRemoved || this.#crashes.some(({ member }) => member === name));
  }

  #nodeNamed(name: string): GuestNode {
    const node = this.server.nodes.find((each) => each.name === name);
    assert(node !== undefined, "only a node of the plan reports to the world");
    return node;
  }

  readonly #notice = (name: string, moment: CriticalMoment): void => {
    if (moment === "snapshotInstalled" && this.#ending === undefined) this.installedSnapshots += 1;
    this.faults.notice(name, moment);
  };

  readonly #log = (lane: string, { text, place, describe }: LogLine): void => {
    if (this.#ending !== undefined) return;
    if (place !== undefined) this.reached.add(place);
    if (this.trace === undefined) return;
    const { label, isNotable } = describe();
    this.trace.note({
      lane,
      text: withHistoryTime(text, this.nowMs()),
      label,
      isLog: true,
      ...(!isNotable && { isRoutine: true }),
    });
  };

  readonly #record = (event: HistoryEvent): void => {
    const isCrash = event.type === "life" && event.byItself === true;
    if (this.#isHistoryComplete && !isCrash) return;
    if (this.#zeroMs !== undefined && this.#ending === undefined) this.recorder.record(event);
  };

  readonly #tapsOf = (client: Address, server: Address) => {
    const decode = this.trace && this.server.decoderOf(server.port);
    const nameOf = ({ ip }: Address): string =>
      this.server.nodes.find(({ machine }) => machine.ip === ip)?.name ?? "client";
    return decode && this.trace?.tapsOf({ client: nameOf(client), server: nameOf(server), decode });
  };
}
