/*
 * One member: a machine, the etcd process on it, and what its log tells about it.
 */
import { type MemberId, memberIdOf } from "../../../core/index.ts";
import { describeLoss } from "../../../scenarios/disk/file-tree.ts";
import { logMomentNames, momentFinder, rolesIn } from "../../../scenarios/drive/member-log.ts";
import type { MemberSettings } from "../../../scenarios/drive/member-settings.ts";
import { type ExitReason, ProcessTimes, reasonOfExit } from "../../../scenarios/drive/process-exit.ts";
import type { Belief } from "../../../scenarios/history/trace.ts";
import type { CriticalMoment } from "../../../scenarios/plan/moments.ts";
import type { PlannedMember } from "../../../scenarios/plan/plan.ts";
import { Clock } from "../host/clock.ts";
import { Disk } from "../host/disk.ts";
import type { Machine } from "../host/guest.ts";
import { ipText } from "../host/network.ts";
import { type GuestProcess, sigterm } from "../host/process.ts";
import { Stalls } from "../host/stalls.ts";
import { type EtcdProgram, inputOf } from "../servers/etcd/etcd-program.ts";
import { hasUsers, storeKey, userFlags } from "../servers/etcd/users.ts";
import { clientPort, ipOf, peerPort, type Stage } from "./stage.ts";

/** A process has ended without a kill. */
export interface Exit {
  readonly code: number;
  readonly reason: ExitReason;
  /** It had got SIGTERM. */
  readonly wasAsked: boolean;
  /** The end of the log of that process. */
  readonly lines: readonly string[];
}

export interface MemberObserver {
  started(member: EtcdMember): void;
  line(member: EtcdMember, line: string): void;
  /** Runs inside a call of the member to its host. */
  moment(member: EtcdMember, moment: CriticalMoment): void;
  exited(member: EtcdMember, exit: Exit): void;
}

/** More than the stacks of all goroutines. */
const linesMax = 4_000;
const isEtcdFunction = (name: string): boolean => name.startsWith("go.etcd.io/");

export class EtcdMember {
  readonly name: string;
  readonly machine: Machine;
  readonly times: ProcessTimes;
  program: EtcdProgram;
  membership: "later" | "now" | "nevermore";
  isLearner = false;
  /** A member has applied its removal. It may end then, although the operator learns the outcome later, or never. */
  isRemoved = false;
  /** The members with which its first process starts. */
  initialCluster: readonly EtcdMember[] = [];
  process: GuestProcess | undefined;
  /** As its log tells. Undefined while it is down. */
  belief: Belief | undefined;
  loggedId: MemberId | undefined;
  isServing = false;
  readonly #stage: Stage;
  readonly #planned: PlannedMember;
  readonly #position: number;
  readonly #observer: MemberObserver;
  readonly #finders = logMomentNames.map((moment) => ({ moment, showsMoment: momentFinder(moment) }));
  #lines: string[] = [];
  #starts = 0;
  #powerLosses = 0;
  /** Set when it is asked to shut down. It runs when the process has ended. */
  #afterEnd: ((exit?: Exit) => void) | undefined;

  constructor(stage: Stage, planned: PlannedMember, program: EtcdProgram, observer: MemberObserver) {
    const { timeline, network, plan, diskFaults: faults } = stage;
    const { name } = planned;
    this.#stage = stage;
    this.#planned = planned;
    this.#position = plan.members.indexOf(planned);
    this.#observer = observer;
    this.name = name;
    this.times = new ProcessTimes(() => timeline.nowMs);
    this.program = program;
    this.membership = planned.joins ? "later" : "now";
    const clock = new Clock(timeline);
    clock.jump(planned.clockOffsetMs);
    const random = stage.random.fork(`disk/${name}`);
    const disk = new Disk({ timeline, clock, name, faults, syncMs: plan.syncMs, random });
    if (hasUsers(plan)) storeKey(disk.tree);
    const stalls = new Stalls(isEtcdFunction);
    this.machine = { name, ip: ipOf(this.#position), timeline, network, clock, disk, stalls };
    this.resetDrift();
  }

  get peerUrl(): string {
    return `http://${ipText(this.machine.ip)}:${peerPort}`;
  }

  get settings(): MemberSettings {
    return this.program.settingsOf(this.#planned);
  }

  get isRunning(): boolean {
    return this.process?.isPaused === false;
  }

  resetDrift(): void {
    this.machine.clock.setDrift(this.#planned.clockDriftPpm);
  }

  /** It must be down. */
  start(): void {
    const { random, plan } = this.#stage;
    this.times.started();
    this.#lines = [];
    this.process = this.program.program.start(
      {
        machine: this.machine,
        input: inputOf([...this.#placeFlags(), ...this.settings.flags, ...(hasUsers(plan) ? userFlags : [])]),
        random: random.fork(`process/${this.name}/${++this.#starts}`),
        onLine: (line) => this.#read(line),
        onEffect: () => this.#observer.moment(this, "hostCalled"),
        onExit: (code) => {
          const reason = this.#reasonOfExit();
          const exit: Exit = { code, reason, wasAsked: this.#afterEnd !== undefined, lines: this.#lines };
          this.#ended(`exit code ${code}`, exit);
          this.#observer.exited(this, exit);
        },
      },
      plan.seed + this.#position,
    );
    this.#recordLife({ event: "started", detail: "process started" });
    this.#observer.started(this);
  }

  /** @returns what a power loss has destroyed */
  kill({ powerLoss }: { readonly powerLoss: boolean }): string | undefined {
    if (this.process !== undefined) {
      this.process.kill(powerLoss);
      this.#ended(powerLoss ? "power lost" : "SIGKILL");
    }
    if (!powerLoss) return undefined;
    const random = this.#stage.random.fork(`power/${this.name}/${++this.#powerLosses}`);
    return describeLoss(this.machine.disk.tree.losePower(random));
  }

  /** Sends SIGTERM, and kills it after the time limit. `done` gets no exit then. It must not be down. */
  shutDown(withinMs: number, done: (exit?: Exit) => void): void {
    const { process } = this;
    const earlier = this.#afterEnd;
    this.#afterEnd = (exit) => {
      earlier?.(exit);
      done(exit);
    };
    this.resume();
    process?.signal(sigterm);
    this.#stage.timeline.later(withinMs, () => {
      if (this.process === process) this.kill({ powerLoss: false });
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

  #reasonOfExit(): ExitReason {
    const { failedAtMs } = this.#stage.diskUses.of(this.name);
    const hasJoined = this.#planned.joins === true;
    return reasonOfExit({ ...this.times.ended(), failedAtMs, hasJoined, isRemoved: this.isRemoved, log: this.#lines });
  }

  #placeFlags(): readonly string[] {
    const clientUrl = `http://${ipText(this.machine.ip)}:${clientPort}`;
    return Object.entries({
      name: this.name,
      "data-dir": "/data",
      "listen-client-urls": clientUrl,
      "advertise-client-urls": clientUrl,
      "listen-peer-urls": this.peerUrl,
      "initial-advertise-peer-urls": this.peerUrl,
      "initial-cluster": this.initialCluster.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(","),
      "initial-cluster-state": this.#planned.joins ? "existing" : "new",
    }).map(([name, value]) => `--${name}=${value}`);
  }

  #read(line: string): void {
    if (this.#lines.push(line) > 2 * linesMax) this.#lines.splice(0, linesMax);
    this.#observer.line(this, line);
    if (line.includes('"ready to serve client requests"')) this.isServing = true;
    for (const { memberId, belief } of rolesIn(line)) {
      this.loggedId = memberIdOf(memberId);
      this.belief = belief;
      this.#recordRole(belief);
    }
    for (const { moment, showsMoment } of this.#finders) if (showsMoment(line)) this.#observer.moment(this, moment);
  }

  #ended(detail: string, exit?: Exit): void {
    const [afterEnd, term] = [this.#afterEnd, this.belief?.term ?? 0];
    this.process = undefined;
    this.belief = undefined;
    this.isServing = false;
    this.#afterEnd = undefined;
    const byItself = exit !== undefined && afterEnd === undefined;
    this.#recordLife({ event: "ended", detail, ...(byItself && { byItself }) });
    this.#recordRole({ role: "down", term });
    // The process may still be on the stack.
    if (afterEnd !== undefined) this.#stage.timeline.later(0, () => afterEnd(exit));
  }

  #recordLife(change: {
    readonly event: "started" | "ended";
    readonly detail: string;
    readonly byItself?: true;
  }): void {
    this.#stage.record({ type: "life", atMs: this.#stage.nowMs(), member: this.name, ...change });
  }

  #recordRole(belief: Belief): void {
    this.#stage.record({ type: "role", atMs: this.#stage.nowMs(), member: this.name, ...belief });
  }
}
