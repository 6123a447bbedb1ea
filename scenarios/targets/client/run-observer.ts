/*
 * Follows one run of a program in any world. It learns from a calm run or makes a situation, waits for the program's
 * recovery, and applies the rules for programs. It has no clock of its own.
 *
 * In `faultline run`, the run without faults lasts `--faults-s`. It lasts up to three times as long while an instance
 * has made no call, has slow calls, or starts new leases or watches. After the healing, a run with `checks` waits until
 * the program keeps all rules again. If an instance neither replaces nor revokes an expired lease, the run waits a TTL
 * for a renewal.
 */

import type { HistoryEvent } from "../../history/history.ts";
import { type Aim, Learner, type Lessons } from "./aim/lessons.ts";
import { nameOfAim } from "./aim/pairs.ts";
import type { Scene } from "./aim/scene.ts";
import { SituationMaker, type SituationResult } from "./aim/situation-maker.ts";
import type { FaultDriver, MadeFault } from "./fault-driver.ts";
import type { FaultTargets } from "./fault-targets.ts";
import { mayHaveDuration, type ProgramFault } from "./faults.ts";
import { type FaultsMet, faultsMetBy, lastCallMsOf } from "./faults-met.ts";
import type { Operator } from "./operator.ts";
import { Activity, type Use } from "./rules/activity.ts";
import { type CalmUse, calmUsesOf, isByDesign } from "./rules/calm-use.ts";
import type { Concern, Evidence, ProgramRule } from "./rules/concern.ts";
import { finalConcerns, openConcerns } from "./rules/concerns.ts";
import { judgedRules } from "./rules/judged-rules.ts";
import { mayRenewExpired } from "./rules/lease-rules.ts";
import type { Call } from "./rules/records.ts";
import type { ProgramFaultKind } from "./seeds/program-faults.ts";

/**
 * "seed": the faults of a plan. "calm": no faults, to learn which of the situations with these kinds apply. "comparison": not
 * even the program's own faults, for that long, to learn which leases and watches it ends by itself.
 */
export type Purpose =
  | { readonly type: "seed" }
  | { readonly type: "comparison"; readonly forMs: number }
  | {
      readonly type: "calm";
      readonly kinds: readonly ProgramFaultKind[];
      /** What other runs of the program have used. The calm run waits longer for it. */
      readonly awaits?: readonly Use[];
    }
  | ({ readonly type: "situation" } & Aim);

export interface ObserverSettings extends Pick<Scene, "ttlMsMax" | "outageMs">, Pick<Evidence, "recoverMs"> {
  /** The names of the rules that are switched off, among others. */
  readonly ignored: readonly string[];
  /** What the program does without faults, if that is known. */
  readonly calm?: readonly CalmUse[] | undefined;
}

export interface Observation {
  /** The rules that the program has broken. */
  readonly findings: readonly Concern[];
  /** The rules that it did not keep at its end, when its time to recover had not passed. */
  readonly suspicions: readonly Concern[];
  /** The rules that could have failed. */
  readonly judged: readonly ProgramRule[];
  readonly hasAwaitedRecovery: boolean;
  /** Whether an instance has called the store. */
  readonly hasCalled: boolean;
  /** Whether the program has asked for a client at all. */
  readonly hasClient: boolean;
  readonly faultsMet: FaultsMet;
  readonly uses: readonly Use[];
  /** Only in a comparison. */
  readonly calm?: readonly CalmUse[];
  readonly lessons?: Lessons;
  readonly situation?: SituationResult;
}

interface Observed {
  readonly observation: Observation;
  /** The faults that repeat the run, and those that were made with their times in the history. */
  readonly faults: readonly ProgramFault[];
  readonly made: readonly MadeFault[];
}

interface ObserverOptions {
  readonly purpose: Purpose;
  readonly settings: ObserverSettings;
  readonly targets: FaultTargets;
  readonly faults: FaultDriver;
  readonly operator: Operator;
}

const stepMs = 100;
const judgeEveryMs = 500;
/** After the healing, a program needs some time to show a wrong reaction. */
const observationMsMin = 5_000;

/** A program that fails or ends closes its watches and leases in this time. */
const lastMomentsMs = 1_000;

/** On a busy machine, slow calls delay the start of a program. */
const slowCallMs = 1_000;

const tookMs = ({ event, returned }: Call, nowMs: number): number => (returned?.atMs ?? nowMs) - event.atMs;

export class RunObserver {
  /** While this is true, it neither learns nor begins a situation. */
  isSuspended = false;
  readonly #options: ObserverOptions;
  readonly #scene: Scene;
  #learner: Learner | undefined;
  #maker: SituationMaker | undefined;
  #isAiming = false;
  #hasRecovered = false;
  /** The faults of the situations, their start, and the end of each. All times are those of the history. */
  readonly #aimed: ProgramFault[] = [];
  #startMs = 0;
  readonly #endsMs: number[] = [];
  /** The length of the history, and the instances that ran, when the program ended. */
  #end: { readonly length: number; readonly running: readonly string[] } | undefined;

  constructor(options: ObserverOptions) {
    this.#options = options;
    const { targets, faults, operator, settings } = options;
    const activity = new Activity(this.#instanceOf);
    this.#scene = {
      ...settings,
      activity,
      operator,
      usesTokens: () => [...targets.networks.values()].some(({ hasSentToken }) => hasSentToken),
      nowMs: targets.cluster.nowMs,
      members: targets.cluster.members,
      instances: () => activity.instances.filter(({ name }) => this.#isRunning(name)),
      isProcess: (name) => targets.processes.has(name),
      make: (fault) => {
        this.#aimed.push({ atMs: targets.cluster.nowMs(), ...fault });
        faults.add({ atMs: 0, ...fault });
      },
    };
  }

  /** Whether a calm run has lasted that long, and longer if the program was still starting. */
  hasLearned(minMs: number): boolean {
    const { purpose, targets } = this.#options;
    const { activity, nowMs } = this.#scene;
    const awaits = (purpose.type === "calm" && purpose.awaits) || [];
    const isSilent = (name: string): boolean =>
      this.#isRunning(name) && !activity.instances.some((instance) => instance.name === name);
    const isStarting =
      awaits.some((use) => !activity.uses.has(use)) ||
      [...targets.processes.keys()].some(isSilent) ||
      activity.instances.some(({ calls }) => calls.slice(-1).some((call) => tookMs(call, nowMs()) > slowCallMs));
    const settledMs = Math.max(minMs, (this.#learner?.newHabitMs ?? 0) + minMs / 2);
    const lastedMs = nowMs() - this.#startMs;
    return lastedMs >= (awaits.length > 0 ? 6 : 3) * minMs || (lastedMs >= settledMs && !isStarting);
  }

  /** True from `start` until the last situation is over and repaired. */
  get isMakingSituation(): boolean {
    return this.#isAiming && this.#maker !== undefined;
  }

  /** True while a healing would make the run miss its situation. */
  get isInSituation(): boolean {
    return this.#isAiming && this.#maker?.isUnderWay === true;
  }

  /** Calls `done` when no situation is being made. */
  untilSituationIsOver(done: () => void): void {
    if (this.isMakingSituation) this.#options.targets.later(stepMs, () => this.untilSituationIsOver(done));
    else done();
  }

  /** Call this when the faults of a seed would begin. */
  start(): void {
    const { purpose } = this.#options;
    if (purpose.type === "comparison") this.#options.faults.refuseAll();
    if (purpose.type === "seed" || purpose.type === "comparison") return;
    if (purpose.type === "calm") this.#learner = new Learner(this.#scene);
    else this.#maker = new SituationMaker(purpose, this.#scene);
    this.#isAiming = true;
    this.#startMs = this.#scene.nowMs();
    this.#follow();
  }

  /** Ends the learning or the situation. */
  stop(): void {
    if (this.#isAiming) this.#endsMs.push(this.#scene.nowMs());
    this.#isAiming = false;
    if (this.#maker !== undefined) this.#read().#maker?.end();
  }

  /** Call this when the healed members serve. `done` is called when the program keeps all rules, has broken one, or has ended. */
  untilRecovered(done: () => void): void {
    const { targets, settings } = this.#options;
    const startMs = this.#scene.nowMs();
    const endMs = startMs + 2 * settings.ttlMsMax + (settings.recoverMs ?? 0);
    const judge = (): void => {
      this.#hasRecovered = this.#read().#isDecided(startMs, endMs);
      if (this.#hasRecovered) done();
      else targets.later(judgeEveryMs, judge);
    };
    judge();
  }

  /** Call this when the program has ended, before its processes and calls are stopped. */
  end(): void {
    const { cluster, networks, processes } = this.#options.targets;
    this.stop();
    const running = [...processes.keys(), ...networks.keys()].filter(this.#isRunning);
    this.#end ??= { length: cluster.recorder.history.length, running };
  }

  /** @param history of the finished run, whose times a world may have shifted. The program ended at `endedMs` */
  resultOf(history: readonly HistoryEvent[], endedMs: number): Observed {
    const { purpose, settings, faults, targets } = this.#options;
    const activity = new Activity(this.#instanceOf).read(history, this.#end?.length);
    const instances = activity.instances.filter(({ name }) => this.#end?.running.includes(name));
    const evidence = { activity, instances, nowMs: endedMs, recoverMs: settings.recoverMs };
    const concerns = this.#wanted(finalConcerns(evidence, history));
    const findings = concerns.filter(({ dueMs }) => dueMs <= endedMs);
    const observation = {
      findings,
      suspicions: concerns.filter(({ dueMs }) => dueMs > endedMs),
      judged: judgedRules(evidence),
      hasAwaitedRecovery: this.#hasRecovered,
      hasCalled: Number.isFinite(lastCallMsOf(targets)),
      hasClient: targets.networks.size > 0,
      faultsMet: faultsMetBy(faults.made, history, targets),
      uses: [...activity.uses],
      ...(purpose.type === "comparison" && { calm: calmUsesOf(activity, endedMs - lastMomentsMs) }),
      ...(purpose.type === "calm" && this.#learner ? { lessons: this.#learner.lessons(purpose.kinds) } : undefined),
    };
    if (this.#maker === undefined || purpose.type !== "situation")
      return { observation, faults: faults.begun, made: faults.made };
    const { miss, ...result } = { ...this.#maker.result, situation: nameOfAim(purpose) };
    const isJudged = this.#hasRecovered || findings.length > 0 || instances.length === 0;
    const early = "the program ended before it could recover; let it wait for heal() before its end";
    return {
      observation: { ...observation, situation: { ...result, miss: miss ?? (isJudged ? undefined : early) } },
      faults: this.#aimed.map((fault) => ({
        ...this.#withDuration(fault),
        atMs: Math.round(fault.atMs - this.#startMs),
      })),
      made: faults.made.map((fault) => this.#withDuration(fault)),
    };
  }

  /** The duration of an aimed fault is known only at its end. */
  #withDuration<Item extends ProgramFault | MadeFault>(item: Item): Item {
    const endMs = this.#endsMs.find((atMs) => atMs >= item.atMs) ?? item.atMs;
    const forMs = Math.max(1, Math.round(endMs - item.atMs));
    return item.forMs === undefined && mayHaveDuration(item.fault) ? { ...item, forMs } : item;
  }

  #isDecided(startMs: number, endMs: number): boolean {
    const { targets, faults, settings } = this.#options;
    const { activity } = this.#scene;
    const { recoverMs } = settings;
    const [instances, nowMs] = [this.#scene.instances(), this.#scene.nowMs()];
    const isRunning = instances.length > 0 || [...targets.processes.keys()].some(this.#isRunning);
    if (!isRunning || faults.made.length === 0 || !faults.isHealed || nowMs >= endMs) return true;
    const evidence = { activity, instances, nowMs, recoverMs };
    const concerns = this.#wanted(openConcerns(evidence));
    if (concerns.some(({ dueMs }) => dueMs <= nowMs)) return true;
    if (!settings.ignored.includes("expired-lease-renewed") && mayRenewExpired(evidence)) return false;
    const isObserved =
      nowMs - Math.max(startMs, activity.healedMs ?? nowMs) >=
      Math.min(observationMsMin, recoverMs ?? observationMsMin);
    return isObserved && concerns.every(({ dueMs }) => Number.isFinite(dueMs) && dueMs > endMs);
  }

  /** Looks at the program after each message and periodically, until the next healing. */
  #follow(): void {
    const fire = (): boolean => {
      this.#look();
      return false;
    };
    const { moments } = this.#options.targets;
    for (const after of ["request", "reply"] as const) moments.wait({ when: { after }, fromMs: 0, fire });
    this.#step();
  }

  #look(): void {
    if (!this.#isAiming || this.isSuspended) return;
    this.#read();
    this.#learner?.look();
    this.#maker?.aim();
  }

  #step(): void {
    if (!this.#isAiming) return;
    this.#look();
    if (!this.isSuspended) this.#maker?.step();
    if (this.#maker?.isOver !== true) this.#options.targets.later(stepMs, () => this.#step());
    else this.#conclude(this.#maker);
  }

  #conclude(maker: SituationMaker): void {
    const { next } = maker;
    maker.conclude();
    if (next === undefined) this.stop();
    else this.#endsMs.push(this.#scene.nowMs());
    this.#options.faults.heal();
    if (next === undefined) return;
    this.untilRecovered(() => {
      if (!this.#isAiming) return;
      this.#hasRecovered = false;
      this.#maker = new SituationMaker(next, this.#scene);
      this.#follow();
    });
  }

  #read(): this {
    this.#scene.activity.read(this.#options.targets.cluster.recorder.history);
    return this;
  }

  #wanted(concerns: readonly Concern[]): Concern[] {
    const { ignored, calm = [] } = this.#options.settings;
    return concerns.filter((concern) => !ignored.includes(concern.rule) && !isByDesign(concern, calm));
  }

  readonly #instanceOf = (client: string): string | undefined => {
    const { networks, spared, processes } = this.#options.targets;
    if (!networks.has(client) || spared.has(client)) return undefined;
    for (const [name, { clients }] of processes) if (clients.has(client)) return name;
    return client;
  };

  readonly #isRunning = (name: string): boolean => {
    const target = this.#options.targets.processes.get(name);
    return target === undefined || (target.state === "running" && target.isIdle !== true);
  };
}
