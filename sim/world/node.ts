/*
 * One node: a machine, and the Go process on it. A server adds how that process starts, and what its log means.
 */

import { describeLoss, type LossRandom, type PowerLoss } from "../../scenarios/disk/power-loss.ts";
import { type Goroutine, goroutinesIn } from "../../scenarios/history/logs/go-stacks.ts";
import type { Belief } from "../../scenarios/history/trace.ts";
import type { LossKind } from "../../scenarios/plan/hazards.ts";
import type { PlannedMember } from "../../scenarios/plan/plan.ts";
import type { Activity } from "../../scenarios/run/audited.ts";
import type { Circumstances } from "../../scenarios/run/excuses/evidence.ts";
import type { DataFiles } from "../../scenarios/run/faults/disk-damage.ts";
import { keepLine } from "../../scenarios/run/logs/line-streams.ts";
import { LineTimes } from "../../scenarios/run/logs/line-times.ts";
import { type End, endOf, killedBy } from "../../scenarios/run/process-ends.ts";
import { ProcessTimes } from "../../scenarios/run/process-exit.ts";
import type { OnMissedLimit } from "../../scenarios/run/run-on.ts";
import { atOnce, launch, ready, type Work, waitFor } from "../../scenarios/run/work.ts";
import { Clock } from "../machine/clock.ts";
import { Disk } from "../machine/disk.ts";
import type { Machine } from "../machine/machine.ts";
import { type GuestExit, type GuestProcess, type Launch, sigterm } from "../machine/process.ts";
import { Stalls } from "../machine/stalls.ts";
import { nsPerMs } from "../machine/timeline.ts";
import { nodeFilesOf } from "./node-files.ts";
import type { Stage } from "./stage.ts";

interface Place {
  readonly ip: number;
  /** Whether the Go function of that name belongs to the server, and not to a library. Only those stall. */
  readonly isOwn: (name: string) => boolean;
  /** The time that the server may need for an orderly stop, if its file says so. */
  readonly stopMs?: number | undefined;
}

/** Describes the present moment for an error that the disks of these nodes can explain. */
function circumstancesOf(stage: Stage, names: readonly string[], calls?: Circumstances["calls"]): Circumstances {
  const failedAtMs = Math.max(...names.map((name) => stage.diskUses.of(name).failedAtMs ?? -Infinity));
  const diskErrorAgeMs = stage.timeline.nowMs - failedAtMs;
  return { atMs: stage.nowMs(), hasDiskFailed: diskErrorAgeMs < Infinity, diskErrorAgeMs, calls };
}

export abstract class GuestNode {
  readonly name: string;
  readonly machine: Machine;
  readonly times: ProcessTimes;
  readonly isOwn: Place["isOwn"];
  /** Of all its processes together. */
  readonly activity: Activity = { writes: 0, lines: 0, busyMs: 0 };
  /** Of all its processes. */
  readonly refusedFileCalls = new Set<string>();
  membership: "later" | "now" | "nevermore";
  isLearner = false;
  /** A node has applied its removal. It may end then, although the operator learns the outcome later, or never. */
  isRemoved = false;
  /** Its present process may refuse its empty disk. */
  hasEmptyDisk = false;
  /** An operator adds it to a running cluster, or has done so. */
  joins: boolean;
  /** The check `leaks` lets its clock skip hours at a time. */
  skipsTime = false;
  /** Its server starts it again whenever it ends. */
  isSupervised = false;
  process: GuestProcess | undefined;
  /** Undefined while it is down, or has told no role. */
  belief: Belief | undefined;
  /** It asks the process to shut down. */
  stopSignal = { name: "SIGTERM", number: sigterm };
  protected readonly stage: Stage;
  protected readonly planned: PlannedMember;
  #lines: string[] = [];
  readonly #lineTimes = new LineTimes();
  /** Knows the files from before the first start. */
  #files: DataFiles | undefined;
  #starts = 0;
  #powerLosses = 0;
  #hasBooted = false;
  #refusals: readonly string[] = [];
  /** Set when it is asked to shut down. It runs when the process has ended. */
  #afterEnd: ((end: End) => void) | undefined;
  readonly #stopMs: number | undefined;

  constructor(stage: Stage, planned: PlannedMember, { ip, isOwn, stopMs }: Place) {
    const { timeline, network, plan, diskFaults: faults } = stage;
    const { name } = planned;
    this.stage = stage;
    this.planned = planned;
    this.name = name;
    this.isOwn = isOwn;
    this.#stopMs = stopMs;
    this.times = new ProcessTimes(() => timeline.nowMs);
    this.joins = planned.joins === true;
    this.membership = planned.joins ? "later" : "now";
    const clock = new Clock(timeline);
    clock.jump(planned.clockOffsetMs);
    clock.skew(stage.random.fork(`clock/${name}`), ip);
    network.addHost(name, ip);
    const random = stage.random.fork(`disk/${name}`);
    const disk = new Disk({
      timeline,
      clock,
      name,
      faults,
      syncMs: plan.syncMs,
      random,
      hazards: plan.hazards,
      fileSystem: plan.fileSystem,
    });
    const meter = stage.budgets.meterOf(name);
    this.machine = { name, ip, timeline, network, clock, disk, meter, stalls: new Stalls(isOwn) };
    this.resetDrift();
  }

  protected abstract launch(options: Launch): GuestProcess;

  /** Receives each line of the log, inside the call that prints it. */
  protected abstract read(line: string): void;

  /** Asks the process for its own counts of things that only connected clients need. It may never answer. */
  readGauges?(onGauge: (name: string, count: number) => void): void;

  /** The end of the log of its last process. */
  get lines(): readonly string[] {
    return this.#lines;
  }

  get files(): DataFiles {
    return this.#files ?? nodeFilesOf(this.machine.disk.tree);
  }

  get state(): "running" | "paused" | "down" {
    return this.process === undefined ? "down" : this.process.isPaused ? "paused" : "running";
  }

  /** Undefined while it is down. Unlike `process`, it differs after each start. */
  get incarnation(): number | undefined {
    return this.process && this.#starts;
  }

  get isRunning(): boolean {
    return this.process?.isPaused === false;
  }

  /** Empty if it is down, or if the watchdog has interrupted it. */
  goroutines(): readonly Goroutine[] {
    return this.process?.isRunning === false ? goroutinesIn(this.process.stacks?.() ?? []) : [];
  }

  /** Lets all timers of that time expire at once. */
  skipTime(byMs: number): void {
    this.machine.clock.skip(byMs);
    this.machine.meter?.noteSkip(byMs);
    if (this.isRunning) this.process?.resume();
  }

  resetDrift(): void {
    this.machine.clock.setDrift(this.planned.clockDriftPpm);
  }

  /** It must be down. */
  start(): void {
    const { name, stage } = this;
    this.#files = this.files;
    this.times.started();
    this.machine.disk.countIn(this.machine.meter, "disk");
    this.machine.meter?.noteStart();
    stage.network.setPower(this.machine.ip, true);
    this.#lines = [];
    this.hasEmptyDisk = false;
    stage.started(name);
    const random = this.#starts === 0 ? stage.random : this.#laterRandom;
    if (!this.#hasBooted) this.machine.clock.beginBoot(random.fork(`boot/${name}/${this.#starts}`));
    this.#hasBooted = true;
    this.process = this.launch({
      machine: this.machine,
      random: random.fork(`process/${name}/${++this.#starts}`),
      onLine: (line, processId) => {
        keepLine(this.#lines, line);
        this.#lineTimes.note(line, this.machine.timeline.nowMs);
        this.activity.lines += 1;
        stage.logs.read(name, line, circumstancesOf(stage, [name], this.process?.callsOf?.(processId)), processId);
        this.read(line);
      },
      onEffect: () => {
        this.activity.writes += 1;
        stage.notice(name, "hostCalled");
      },
      onBusy: (durationNs) => {
        this.activity.busyMs += durationNs / nsPerMs;
      },
      onAssertion: (assertion) => {
        stage.emit({ type: "assertion", node: name, assertion, ...circumstancesOf(stage, [name]) });
      },
      onRefusedFileCall: (call) => this.refusedFileCalls.add(call),
      onRemark: (text) => this.#remark(text),
      onProcessExit: (exit) => {
        stage.logs.ended(name, exit.processId);
        stage.emit({ type: "ended", node: name, end: this.#endOf(exit), atMs: stage.nowMs() });
      },
      onExit: (exit) => {
        if (this.#afterEnd === undefined) this.reportRefusals();
        this.#ended(this.#endOf(exit));
      },
    });
  }

  /** Returns what the simulator has refused its last process. The log gets these lines too, unless it has ended. */
  reportRefusals(): readonly string[] {
    if (this.process === undefined) return this.#refusals;
    this.#refusals = this.process.refusals ?? [];
    for (const line of this.#refusals) this.#remark(`faultline: ${line}`);
    return this.#refusals;
  }

  believe(belief: Belief): void {
    this.belief = belief;
    this.#recordRole(belief);
  }

  /** @returns what a power loss has destroyed */
  kill({ powerLoss, kind }: { readonly powerLoss: boolean; readonly kind?: LossKind | undefined }): string | undefined {
    if (this.process !== undefined) {
      this.process.kill(powerLoss);
      this.#ended(killedBy(powerLoss ? "powerLoss" : "SIGKILL"));
    }
    if (!powerLoss) return undefined;
    this.#hasBooted = false;
    this.stage.network.setPower(this.machine.ip, false);
    const random = this.#laterRandom.fork(`power/${this.name}/${++this.#powerLosses}`);
    return this.describePowerLoss(random, kind);
  }

  protected describePowerLoss(random: Stage["random"], kind?: LossKind): string {
    return describeLoss(this.losePower(random, kind));
  }

  protected losePower(random: LossRandom, kind?: LossKind): PowerLoss {
    return this.machine.disk.tree.losePower(random, kind);
  }

  /** Sends SIGTERM to a node that is not down. Returns undefined if it had to be killed after that time. */
  shutDown(withinMs: number, missed: OnMissedLimit = () => atOnce()): Work<End | undefined> {
    return waitFor((done) => {
      const [{ process, incarnation }, earlier] = [this, this.#afterEnd];
      this.#afterEnd = (end) => {
        earlier?.(end);
        done(end.reason === "killed" ? undefined : end);
      };
      this.resume();
      process?.signal(this.stopSignal.number);
      const attempt = () => ready(this.incarnation !== incarnation);
      const limit = { rule: "shutdown-late", sinceMs: this.stage.nowMs(), limitMs: withinMs, attempt };
      this.stage.timeline.later(withinMs, () => {
        if (this.incarnation === incarnation) launch(missed(limit), () => this.kill({ powerLoss: false }));
      });
    });
  }

  /** Returns false if it is down or paused already. */
  pause(): boolean {
    if (!this.isRunning) return false;
    this.process?.pause();
    this.times.paused();
    this.#recordRole({ role: "paused", term: this.belief?.term ?? 0 });
    return true;
  }

  /** Returns false unless it was paused. */
  resume(): boolean {
    if (this.process?.isPaused !== true) return false;
    this.process.resume();
    this.times.resumed();
    if (this.belief !== undefined) this.#recordRole(this.belief);
    return true;
  }

  /** Another schedule leaves the start of the cluster as it is, and with it the first leader. */
  get #laterRandom(): Stage["random"] {
    const { random, plan } = this.stage;
    return plan.schedule === undefined ? random : random.fork(`schedule/${plan.schedule}`);
  }

  #remark(text: string): void {
    this.stage.log(this.name, { text, describe: () => ({ label: text, isNotable: false }) });
  }

  #endOf(exit: GuestExit): End {
    const log = exit.log ?? this.#lines;
    const logAgesMs = this.#lineTimes.agesOf(log, this.machine.timeline.nowMs);
    return endOf(
      { ...exit, logAgesMs, stopSignal: this.stopSignal.name },
      {
        ...this.times.ended(),
        wasAsked: this.#afterEnd !== undefined,
        failedAtMs: this.stage.diskUses.of(this.name).failedAtMs,
        hasJoined: this.joins,
        isRemoved: this.isRemoved,
        hasEmptyDisk: this.hasEmptyDisk,
        isSupervised: this.isSupervised,
        hasSkippedTime: this.skipsTime,
        stopMs: this.#stopMs,
        log,
      },
    );
  }

  #ended(end: End): void {
    const [afterEnd, term] = [this.#afterEnd, this.belief?.term ?? 0];
    this.process = undefined;
    this.belief = undefined;
    this.#afterEnd = undefined;
    // The process may still be on the stack.
    if (afterEnd !== undefined) this.stage.timeline.later(0, () => afterEnd(end));
    this.stage.ended(this.name, end);
    this.#recordRole({ role: "down", term });
  }

  #recordRole(belief: Belief): void {
    this.stage.record({ type: "role", atMs: this.stage.nowMs(), member: this.name, ...belief });
  }
}
