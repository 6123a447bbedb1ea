/*
 * Runs a plan on real processes in real time. It starts a cluster, drives the sessions and the phase schedule, makes
 * the faults, and returns the history with the verdicts of the checks. Each event goes to the sink as it happens.
 */

import type { Random } from "../../../core/index.ts";
import { checkFlags } from "../../../scenarios/check/flags.ts";
import {
  type CheckResult,
  resultOf,
  runCompleteCheck,
  unknownResult,
  type Violation,
} from "../../../scenarios/check/verdict.ts";
import { crashViolation } from "../../../scenarios/drive/crash-log.ts";
import { verdictOfRun } from "../../../scenarios/findings/run-verdict.ts";
import { checkSituations, situationsOf } from "../../../scenarios/findings/situations.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Tested } from "../../../scenarios/history/tested.ts";
import type { Fault } from "../../../scenarios/plan/faults.ts";
import { allAbilitiesOf } from "../../../scenarios/plan/interrupt-faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../scenarios/run.ts";
import type { ExerciseRun } from "../../../scenarios/server/etcd/exercise/exercise-run.ts";
import { Recorder } from "../../../scenarios/session/recorder.ts";
import { ClusterError, LateStartError } from "../../cluster/cluster-error.ts";
import type { ProcessEnd } from "../../cluster/process/supervisor.ts";
import { beginExercises } from "../exercise/drill-exercises.ts";
import { DrillFaults } from "../faults/faults.ts";
import { withoutUnpromised } from "../faults/unpromised.ts";
import { Contenders } from "../load/contenders.ts";
import { type PlanOutcome, runPlan } from "../load/plan-runner.ts";
import { promiseOf, workOf } from "../load/promises.ts";
import type { Ability, Machine } from "../machine/abilities.ts";
import type { Cluster } from "../members/cluster.ts";
import type { SettingNote } from "../members/cluster-options.ts";
import { observeAlarms } from "../observe/alarm-observer.ts";
import { excuseMissedLimits, whyTooBusy } from "../observe/busy-machine.ts";
import { checkHistory } from "../observe/check-history.ts";
import { excuseFullDisk } from "../observe/full-machine.ts";
import { checkLearners } from "../observe/learners.ts";
import { LostTime } from "../observe/lost-time.ts";
import { MemberLogs } from "../observe/member-logs.ts";
import { checkResponses, responseSilenceMs } from "../observe/responses.ts";
import { RoleObserver } from "../observe/roles.ts";
import type { Aftermath, OpenTarget, Target } from "../targets/target.ts";

/** A running drill, for code that makes its own calls and faults. */
export interface DrillStage {
  readonly cluster: Cluster;
  readonly recorder: Recorder;
  readonly nowMs: () => number;
  readonly makeFault: (fault: Fault) => Promise<void>;
}

export interface DrillOptions extends Omit<Machine, "needs"> {
  readonly plan: Plan;
  readonly target: Target;
  readonly random: Random;
  /** Receives each event before the next one happens. */
  readonly sink: (event: HistoryEvent) => void;
  readonly logFileOf: (member: string) => string;
  /** The run directory, if the run has one. */
  readonly directory?: string;
  /** Aborted: the run ends early and in order, and returns what it has. */
  readonly signal: AbortSignal;
  /** Runs first, when the cluster serves. Returns the plan for the rest of the run. */
  readonly prologue?: (stage: DrillStage) => Promise<Plan>;
  /** The faults that the prologue may make. The disks of the members depend on them. */
  readonly prologueFaults?: readonly Fault[];
}

/**
 * Runs one plan. No process and no file of the cluster is left afterwards, even after an error.
 *
 * @throws ClusterError when the cluster does not start
 */
export const runDrill = (options: DrillOptions): Promise<RunResult> => new DrillRun(options).run();

class DrillRun {
  readonly #options: DrillOptions;
  readonly #plan: Plan;
  readonly #recorder: Recorder;
  readonly #beganMs = performance.now();
  /** Time 0 of the history: all members serve. */
  #zeroMs = 0;
  readonly #unexpectedEnds: Violation[] = [];
  #roles: RoleObserver | undefined;
  readonly #lostTime = new LostTime();
  /** On the clock of `#lostTime`. */
  #healedMs: number | undefined;
  #logs: MemberLogs | undefined;
  /** The checks that need the running cluster. */
  readonly #liveChecks: CheckResult[] = [];
  #faults: DrillFaults | undefined;
  #faultChecks: readonly CheckResult[] = [];
  /** Aborts when so many members have crashed after healing that waiting for progress is pointless. */
  readonly #quorumLost = new AbortController();
  readonly #settings = new Map<string, SettingNote>();
  #recordedSettings = 0;
  #exercises: ExerciseRun | undefined;
  /** The history is complete. Exercises stop and start members afterwards. */
  #isRecorded = false;
  readonly #closing = new AbortController();
  #open: OpenTarget | undefined;

  constructor(options: DrillOptions) {
    this.#options = options;
    this.#plan = options.plan;
    this.#recorder = new Recorder({ plan: options.plan, sink: options.sink });
  }

  async run(): Promise<RunResult> {
    const { target, network, capabilities } = this.#options;
    const open = await target
      .open({
        ...this.#options,
        planned: this.#plan.members,
        users: usersOf(this.#plan),
        machine: { network, capabilities, needs: needsOf(this.#options) },
        onEnd: (end) => this.#handleEnd(end),
        onSetting: (note) => this.#settings.set(JSON.stringify(note), note),
      })
      .catch((error: unknown) => {
        this.#lostTime.close();
        // A busy machine explains only a missed time limit.
        const busy = whyTooBusy(this.#lostTime.samples);
        throw error instanceof LateStartError && busy !== undefined
          ? new ClusterError(`${error.message}\n${busy}`)
          : error;
      });
    this.#open = open;
    const { cluster } = open;
    let outcome: PlanOutcome;
    let tested: Tested;
    try {
      const startRevision = await cluster.emptyStoreRevision();
      const running = cluster.clients.filter((_, member) => cluster.stateOf(cluster.names[member] ?? "") === "running");
      tested = await target.tested(this.#plan.members, running);
      this.#zeroMs = performance.now();
      const { names, logFileOf } = cluster;
      this.#logs = logFileOf && new MemberLogs(new Map(names.map((name) => [name, logFileOf(name)])));
      // Reading the waits of members costs time, so it begins with the first limit that needs them.
      if (open.pids && this.#plan.faults.some(({ fault }) => fault.fault === "shutDown"))
        this.#lostTime.observe(open.pids);
      this.#recordMeta(cluster, startRevision, tested);
      this.#recordSettings();
      outcome = await this.#drive(open);
    } catch (error) {
      // If the cluster cannot be closed either, the user needs both errors.
      await this.#close(open).catch((later: Error) => {
        const areTwo = error instanceof ClusterError && error !== later;
        throw areTwo ? new ClusterError(`${error.message}\n${later.message}`) : later;
      });
      throw error;
    }
    return { ...(await this.#resultOf(outcome, await this.#close(open))), tested };
  }

  async #close(open: OpenTarget): Promise<Aftermath> {
    this.#closing.abort();
    this.#lostTime.close();
    this.#logs?.endCalm();
    this.#roles?.close();
    const endWork = async (): Promise<void> => {
      if (this.#exercises !== undefined) await promiseOf(this.#exercises.end({ isHealthy: false }));
      this.#liveChecks.push(...(this.#exercises?.checks() ?? []));
      await this.#faults?.close();
    };
    return endWork().then(open.close, (error: unknown) => open.close().then(() => Promise.reject(error)));
  }

  readonly #nowMs = (): number => Math.round((performance.now() - this.#zeroMs) * 1_000) / 1_000;

  #recordMeta(cluster: Cluster, startRevision: number, tested: Tested): void {
    this.#recorder.record({
      type: "meta",
      format: 1,
      promises: 2,
      scenario: this.#plan.scenario,
      seed: this.#plan.seed,
      world: "real",
      target: this.#options.target.name,
      tested,
      members: cluster.names,
      startRevision,
    });
    for (const member of cluster.names.filter(cluster.isMember)) {
      this.#recorder.record({ type: "life", atMs: this.#nowMs(), member, event: "started", detail: "serves clients" });
    }
  }

  /** Records the notes that the starts since the last call have added. Another release may lack other flags. */
  #recordSettings(): void {
    const atMs = this.#nowMs();
    for (const note of [...this.#settings.values()].slice(this.#recordedSettings)) {
      if ("given" in note) this.#recorder.record({ type: "flag", atMs, ...note });
      else this.#recorder.record({ type: "fault", atMs, fault: "setting", members: [], result: "skipped", ...note });
    }
    this.#recordedSettings = this.#settings.size;
  }

  #handleEnd(end: ProcessEnd): void {
    if (this.#closing.signal.aborted || this.#zeroMs === 0 || (this.#isRecorded && end.expected)) return;
    const { name, how, expected } = end;
    const processes = this.#open?.processes;
    const isSlowExit = processes?.reasonOf(end) === "slowExit";
    const detail = expected ? how : `${how}, by itself`;
    this.#recorder.record({
      type: "life",
      atMs: this.#nowMs(),
      member: name,
      event: "ended",
      detail,
      ...(!expected && { byItself: true }),
    });
    this.#roles?.note(name, "down");
    if (expected || this.#faults?.explains(end) === true) return;
    const crash = crashViolation(name, { how, endedAtMs: this.#nowMs() }, processes?.lastLog(name) ?? []);
    this.#unexpectedEnds.push(isSlowExit ? { ...crash, isLate: true } : crash);
    const voters = this.#open?.cluster.names.filter((_name, member) => this.#open?.cluster.servesClients(member)) ?? [];
    const crashed = voters.filter((voter) => this.#hasCrashed(voter));
    if (this.#healedMs !== undefined && 2 * crashed.length >= voters.length) this.#quorumLost.abort();
  }

  /** Runs the plan and records roles and alarms meanwhile. */
  async #drive(target: OpenTarget): Promise<PlanOutcome> {
    const { cluster } = target;
    const record = (event: HistoryEvent) => this.#recorder.record(event);
    const observed = { cluster, nowMs: this.#nowMs, record };
    this.#roles = new RoleObserver(observed);
    if (this.#plan.checks.includes("corruption")) void observeAlarms(observed, this.#closing.signal);
    const makeFault = (fault: Fault) => this.#makeFault(fault, target);
    const { capabilities } = this.#options;
    this.#faults = new DrillFaults({ target, capabilities, nowMs: this.#nowMs, record, makeLater: makeFault });
    const rest = await this.#options.prologue?.({ cluster, recorder: this.#recorder, nowMs: this.#nowMs, makeFault });
    const contending = new AbortController();
    const world = { clients: cluster.clients, random: this.#options.random, nowMs: this.#nowMs };
    const { contenders } = this.#plan;
    const contended = contenders && new Contenders(contenders, { ...world, signal: contending.signal }).run();
    this.#exercises = beginExercises(this.#plan, target, {
      facilities: this.#options.target.facilities,
      nowMs: this.#nowMs,
      random: this.#options.random.fork("exercises"),
      signal: this.#options.signal,
      operator: this.#faults.operator,
      makeFault: (fault) => workOf(() => makeFault(fault)),
    });
    const outcome = await runPlan({
      plan: rest ?? this.#plan,
      recorder: this.#recorder,
      members: cluster.names,
      clients: cluster.clientsOf("root"),
      allServe: () => cluster.allServe(),
      clientsOf: (user) => cluster.clientsOf(user),
      isDamaged: (name) => this.#faults?.isDamaged(name) === true,
      // The end of a member is a violation already, and its final reads would only delay the verdict.
      servesClients: (member) => cluster.servesClients(member) && !this.#isGone(cluster.names[member] ?? ""),
      ...target.finalReads,
      nowMs: this.#nowMs,
      makeFault,
      faultsEnded: () => {
        this.#faults?.endPhase();
        this.#exercises?.endFaults();
      },
      skipFault: (fault, reason) => this.#faults?.log.skip(fault, reason),
      signal: AbortSignal.any([this.#options.signal, this.#quorumLost.signal]),
    }).finally(() => contending.abort());
    if (contended !== undefined) this.#liveChecks.push(await contended);
    const { signal } = this.#options;
    const allAnswer = !outcome.interrupted && outcome.missing.length === 0;
    if (allAnswer) this.#liveChecks.push(...(await checkLearners(cluster, this.#recorder.revisions.newest, signal)));
    const waiting = allAnswer ? { signal, silenceMs: responseSilenceMs } : undefined;
    this.#liveChecks.push(...(await checkResponses(cluster, waiting)));
    if (allAnswer && this.#exercises !== undefined) {
      this.#roles.close();
      this.#isRecorded = true;
      await promiseOf(this.#exercises.end({ isHealthy: true }));
    }
    const { history } = this.#recorder;
    this.#faultChecks = await this.#faults.conclude({ history, isDurable: this.#plan.checks.includes("durable") });
    return outcome;
  }

  #isGone(name: string): boolean {
    return this.#hasCrashed(name) || this.#faults?.refusesDamage(name) === true;
  }

  #hasCrashed(name: string): boolean {
    return this.#open?.cluster.stateOf(name) === "down" && this.#unexpectedEnds.some(({ member }) => member === name);
  }

  async #makeFault(fault: Fault, { cluster, pids }: OpenTarget): Promise<void> {
    if (this.#closing.signal.aborted) return;
    this.#logs?.endCalm();
    const heals = fault.fault === "healAll" || fault.fault === "healCore";
    if (heals && pids !== undefined) this.#lostTime.observe(pids);
    const before = new Map(cluster.names.map((name) => [name, cluster.stateOf(name)]));
    await this.#faults?.make(fault);
    if (heals) this.#healedMs ??= performance.now();
    this.#recordSettings();
    for (const name of cluster.names) {
      const state = cluster.stateOf(name);
      if (before.get(name) === "down" && state === "running") {
        const detail = "process started";
        this.#recorder.record({ type: "life", atMs: this.#nowMs(), member: name, event: "started", detail });
      }
      if (state === "paused") this.#roles?.note(name, "paused");
    }
  }

  async #resultOf(outcome: PlanOutcome, { otherRevisions = [], revise }: Aftermath): Promise<RunResult> {
    if (otherRevisions.length > 0) {
      // The checks take the time of the last event as the end of the run.
      const atMs = this.#recorder.history.findLast((event) => event.type !== "meta")?.atMs ?? 0;
      this.#recorder.record({ type: "otherWrites", atMs, revisions: otherRevisions });
    }
    const { history } = this.#recorder;
    const logs = this.#logs?.read({ mayLoseState: mayLoseState(this.#options) });
    const situations = situationsOf(history, logs?.snapshots);
    const planned = await checkHistory(history, this.#plan, this.#options.signal);
    const { meets, faults, phases } = this.#plan;
    const disks = this.#open?.processes?.disks;
    const all = [
      ...(revise?.(planned) ?? planned),
      ...this.#ownChecks(outcome),
      ...checkFlags(history),
      ...this.#liveChecks,
      ...(logs === undefined || this.#open?.processes?.setup.hasUnknownLog === true ? [] : [logs.check]),
      ...(this.#logs?.checkAssertions((name, log) => disks?.failedAtMs(name, log) !== undefined) ?? []),
      ...(meets === undefined || outcome.interrupted ? [] : [checkSituations(meets, situations)]),
    ];
    const promised = this.#options.target.facilities.includes("ownMember") ? all : withoutUnpromised(all, history);
    const measured = { ...phases, faults, samples: this.#lostTime.samples, healedMs: this.#healedMs };
    const withSpace = excuseFullDisk(promised, { members: logs?.withoutSpace ?? [], needs: needsOf(this.#options) });
    const { checks, tooBusy } = excuseMissedLimits(withSpace, measured);
    return {
      scenario: this.#plan.scenario,
      seed: this.#plan.seed,
      world: "real",
      target: this.#options.target.name,
      ...(this.#options.network === "netns" ? { network: this.#options.network } : {}),
      plan: this.#plan,
      history,
      ...verdictOfRun({
        checks,
        history,
        plan: this.#plan,
        untested: [...(outcome.untested ?? []), ...(this.#exercises?.untested ?? [])],
      }),
      ...(tooBusy !== undefined && checks.some(({ verdict }) => verdict === "unknown") && { tooBusy }),
      situations,
      wallMs: Math.round(performance.now() - this.#beganMs),
      operations: history.filter(({ type }) => type === "call").length,
    };
  }

  /**
   * Checks that need more than the history: members that ended by themselves, unanswered final reads, an interrupted
   * run, a run without its faults.
   */
  #ownChecks({ missing, interrupted }: PlanOutcome): CheckResult[] {
    const success = "no member's process ended by itself";
    const stayUp = resultOf("members-stay-up", this.#unexpectedEnds, this.#plan.members.length, success);
    const results = this.#open?.processes === undefined ? [] : [stayUp];
    if (interrupted) {
      const why = this.#quorumLost.signal.aborted ? "ended early, because its members crashed" : "was interrupted";
      const detail = `the run ${why}; the other checks cover what happened before`;
      const needs = this.#quorumLost.signal.aborted ? { needs: stayUp.name } : undefined;
      return [...results, { ...unknownResult(runCompleteCheck, 0, detail), ...needs }];
    }
    const judged = this.#plan.members.length * 2;
    const final = resultOf("final-reads", missing, judged, "every member answered the final reads");
    return [...results, final, ...this.#faultChecks];
  }
}

/** The abilities that the plan needs. */
function needsOf({ plan, prologueFaults = [] }: DrillOptions): ReadonlySet<Ability> {
  const needs = new Set([...plan.faults.map(({ fault }) => fault), ...prologueFaults].flatMap(allAbilitiesOf));
  if (plan.members.some(({ clockOffsetMs }) => clockOffsetMs !== 0)) needs.add("clockJump");
  return needs;
}

function mayLoseState(options: DrillOptions): boolean {
  const needs = needsOf(options);
  const isUnsynced = options.plan.members.some(({ flags }) => flags?.some((flag) => flag.includes("unsafe-no-fsync")));
  return isUnsynced || needs.has("oldDisk") || needs.has("logDamage");
}

function usersOf({ clients, watches }: Plan): string[] {
  const users = [...clients, ...watches].flatMap(({ user }) => user ?? []);
  return users.length === 0 ? [] : [...new Set(["root", ...users])];
}
