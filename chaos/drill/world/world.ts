/*
 * The world of a drill: it starts a cluster of real processes, gives the run real time and the machines, and removes
 * everything afterwards. It withdraws the violations that a busy or full machine explains.
 */

import { assert, type Random } from "../../../core/index.ts";
import { masked } from "../../../reports/host/secrets.ts";
import { type CheckResult, runCompleteCheck, unknownResult } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Tested } from "../../../scenarios/history/tested.ts";
import type { Fault } from "../../../scenarios/plan/faults/faults.ts";
import { allAbilitiesOf } from "../../../scenarios/plan/faults/interrupt-faults.ts";
import { type Plan, traitsOfTarget } from "../../../scenarios/plan/plan.ts";
import { precedesExcess, resultsOfExcess } from "../../../scenarios/run/budget/excess.ts";
import { gapsInRealTime } from "../../../scenarios/run/checks/crashes.ts";
import { lacksInRealTime } from "../../../scenarios/run/checks/row.ts";
import type { Outcome } from "../../../scenarios/run/faults/fault-effect.ts";
import type { Machines } from "../../../scenarios/run/faults/machines.ts";
import { NodeLogs } from "../../../scenarios/run/logs/node-logs.ts";
import { killedBy, stayUpCheck } from "../../../scenarios/run/process-ends.ts";
import { Run } from "../../../scenarios/run/run.ts";
import type { BesideLoad, Server } from "../../../scenarios/run/server.ts";
import type { Recorder } from "../../../scenarios/run/session/recorder.ts";
import { atOnce, type Work } from "../../../scenarios/run/work.ts";
import { type LostDisks, mayHaveLostState } from "../../../scenarios/targets/etcd/lost-disks.ts";
import type { EtcdOperator } from "../../../scenarios/targets/etcd/operator.ts";
import { withHistoryCalls } from "../../../scenarios/targets/folder/history/steps.ts";
import { storyOf } from "../../../scenarios/targets/folder/run/story.ts";
import { textsOfSettings } from "../../../scenarios/targets/store/settings.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { ClusterError, LateStartError } from "../../cluster/cluster-error.ts";
import type { ProcessEnd } from "../../cluster/process/supervisor.ts";
import { Background } from "../faults/background.ts";
import type { FaultContext } from "../faults/fault-context.ts";
import { GuardedRestore } from "../faults/guarded-restore.ts";
import { localMachines } from "../faults/local-machines.ts";
import { withoutUnpromised } from "../faults/unpromised.ts";
import { afterTimeLimit, orderlyEndMs, Timers } from "../load/timers.ts";
import { promiseOf, workOf } from "../load/work-promises.ts";
import type { Ability, Machine } from "../machine/abilities.ts";
import type { Cluster } from "../members/cluster.ts";
import type { SettingNote } from "../members/cluster-options.ts";
import { observeAlarms } from "../observe/alarm-observer.ts";
import { excuseMissedLimits, hasLimitsBeforeHealing, whyTooBusy } from "../observe/busy-machine.ts";
import { checkHistory } from "../observe/check-history.ts";
import { excuseFullDisk } from "../observe/full-machine.ts";
import { ImpactMeter } from "../observe/impact-meter.ts";
import { LostTime } from "../observe/lost-time.ts";
import { MemberLogs } from "../observe/member-logs.ts";
import { RoleObserver } from "../observe/roles.ts";
import { type Aftermath, type OpenTarget, type Target, tellRemains } from "../target.ts";
import { beginBesideLoad } from "./beside-load.ts";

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
export async function runDrill(options: DrillOptions): Promise<RunResult> {
  const { plan, target, network, capabilities } = options;
  const beganMs = performance.now();
  const lostTime = new LostTime();
  const settings = new Map<string, SettingNote>();
  let world: DrillWorld | undefined;
  const open = await target
    .open({
      ...options,
      planned: plan.members,
      // The baseline run of a store has another scenario.
      procedure: plan.scenario === target.procedure?.scenario.name ? target.procedure.command : undefined,
      settings: plan.settings,
      fileSystem: plan.fileSystem,
      users: usersOf(plan),
      machine: { network, capabilities, needs: needsOf(options) },
      onStart: (name) => world?.noteStart(name),
      onEnd: (end) => world?.noteEnd(end),
      mayEnd: () => world?.run.hasEndedChecks === true,
      onSetting: (note) => settings.set(JSON.stringify(note), note),
    })
    .catch((error: unknown) => {
      lostTime.close();
      // A busy machine explains only a missed time limit.
      const busy = whyTooBusy(lostTime.samples);
      throw error instanceof LateStartError && busy !== undefined
        ? new ClusterError(`${error.message}\n${busy}`)
        : error;
    });
  const close = async (): Promise<Aftermath> => {
    lostTime.close();
    const ending = world?.close() ?? Promise.resolve();
    return ending.then(open.close, (error: unknown) => open.close().then(() => Promise.reject(error)));
  };
  let tested: Tested;
  try {
    const { cluster } = open;
    const startRevision = await cluster.emptyStoreRevision();
    const running = cluster.clients.filter((_, member) => cluster.stateOf(cluster.names[member] ?? "") === "running");
    tested = await target.tested(plan.members, running);
    if (plan.settings !== undefined) tested = { ...tested, flags: textsOfSettings(plan) };
    world = new DrillWorld(options, open, { lostTime, settings });
    await world.carryOut({ promises: 2, world: "real", target: target.name, tested, startRevision });
  } catch (error) {
    // If the cluster cannot be closed either, the user needs both errors.
    const { cluster } = await close().catch((later: Error) => {
      const areTwo = error instanceof ClusterError && error !== later;
      throw areTwo ? new ClusterError(`${error.message}\n${later.message}`) : later;
    });
    if (cluster !== undefined) tellRemains(cluster);
    throw error;
  }
  return {
    ...(await world.resultOf(await close())),
    ...{ world: "real", target: target.name, tested, wallMs: Math.round(performance.now() - beganMs) },
    ...(network === "netns" && { network }),
  };
}

/** What a drill has observed since before the start of its cluster. */
interface Observed {
  readonly lostTime: LostTime;
  /** Each start of a member may add some. */
  readonly settings: ReadonlyMap<string, SettingNote>;
}

/** Create it when the cluster serves. That is time 0 of the history. */
class DrillWorld {
  readonly run: Run;
  readonly #options: DrillOptions;
  readonly #target: OpenTarget;
  readonly #observed: Observed;
  readonly #zeroMs = performance.now();
  readonly #startedAt = new Date().toISOString();
  readonly #background = new Background();
  readonly #timers = new Timers();
  readonly #closing = new AbortController();
  readonly #logs: MemberLogs | undefined;
  readonly #lines = new NodeLogs((event) => this.run.note(event));
  readonly #impact: ImpactMeter | undefined;
  #operator: EtcdOperator | undefined;
  #lostDisks: LostDisks | undefined;
  #guard: GuardedRestore | undefined;
  #beside: BesideLoad | undefined;
  #roles: RoleObserver | undefined;
  /** On the clock of the lost time. */
  #healedMs: number | undefined;
  /** So many members have crashed after the healing that waiting for progress is pointless. */
  #isQuorumLost = false;
  #recordedSettings = 0;

  constructor(options: DrillOptions, target: OpenTarget, observed: Observed) {
    const { names, logFileOf = target.foreign?.hasLogs ? options.logFileOf : undefined } = target.cluster;
    const background = this.#background;
    this.#options = options;
    this.#target = target;
    this.#observed = observed;
    this.#logs = logFileOf && new MemberLogs(new Map(names.map((name) => [name, logFileOf(name)])));
    const server = this.#server();
    this.run = new Run(options.plan, server, {
      ...{ nowMs: this.#nowMs, later: this.#timers.later, launch: background.launch, broken: this.#broken },
      sink: options.sink,
      mask: masked,
      logs: this.#logs && this.#lines,
      offers: lacksInRealTime,
      inspect: (work) => work,
      signs: () => workOf(async () => target.processes?.signs()),
      machinesOf: (run) => this.#machinesOf(run),
      aroundFault: (fault, making) => this.#aroundFault(fault, this.#impact?.aroundFault(fault, making) ?? making),
      track: (making) => workOf(() => background.run(() => promiseOf(making))),
    });
    const { startsMembers, lacksSteadyLoad } = options.target;
    const metered = { server, startsMembers, nowMs: this.#nowMs, later: this.#timers.later, broken: this.#broken };
    if (!lacksSteadyLoad && !options.prologue)
      this.#impact = new ImpactMeter(this.run, {
        ...target,
        ...metered,
        slowness: target.foreign?.machines.cycle?.slowness,
        observed: target.foreign?.observed,
        zeroMs: this.#zeroMs,
      });
    target.foreign?.followWrites?.(() => this.#impact?.writes() ?? []);
  }

  readonly #nowMs = (): number => Math.round((performance.now() - this.#zeroMs) * 1_000) / 1_000;

  readonly #broken = (error: unknown): void => {
    this.run.close();
    this.#background.fail(error);
  };

  readonly #makeFault = async (fault: Fault): Promise<void> =>
    void (await this.#background.settled(this.run.makeFault(fault)));

  /** Runs the plan, and records roles and alarms meanwhile. */
  async carryOut(origin: Parameters<Run["begin"]>[0]): Promise<void> {
    const [run, { cluster, processes, pids }, { plan, signal, prologue }] = [this.run, this.#target, this.#options];
    const members = cluster.names.filter(cluster.isMember);
    // Reading the waits of members costs time, so it begins with the first limit that needs them.
    if (pids && hasLimitsBeforeHealing(plan)) this.#observed.lostTime.observe(pids);
    // An interrupted run still ends its current step, such as the wait for a restart, which can take minutes.
    const giveUp = (): void => this.#broken(new ClusterError("the time limit ended the run"));
    afterTimeLimit({ signal, closing: this.#closing.signal }, orderlyEndMs, giveUp);
    await this.#background.settled(run.beforePlan());
    run.begin(origin, members);
    this.#logs?.followTime(this.#nowMs, this.#timers.later);
    this.#recordSettings();
    const observed = { cluster, nowMs: this.#nowMs, record: run.record };
    // The machines of a folder have no roles.
    if (traitsOfTarget(plan.target).hasClients)
      this.#roles = new RoleObserver(observed, this.#target.foreign?.machines.cycle?.slowness);
    // A member may have ended since it was ready.
    for (const name of members.filter((each) => processes?.stateOf(each) === "down")) {
      const end = processes?.lastEndOf(name);
      if (end !== undefined) this.noteEnd(end);
    }
    if (plan.checks.includes("corruption")) void observeAlarms(observed, this.#closing.signal);
    const rest = await prologue?.({ cluster, recorder: run.recorder, nowMs: this.#nowMs, makeFault: this.#makeFault });
    for (const end of [signal, processes?.watch?.exceeded]) {
      end?.addEventListener("abort", run.interrupt, { signal: this.#closing.signal });
      if (end?.aborted) run.interrupt();
    }
    await this.#background.settled(run.carryOut(rest));
  }

  noteStart(name: string): void {
    this.#logs?.started(name);
    this.run.started(name);
  }

  noteEnd(ended: ProcessEnd): void {
    const [run, { cluster, processes, foreign }, { name }] = [this.run, this.#target, ended];
    const [end, ...others] = processes?.endsOf(name) ?? [foreign?.endOf?.(name) ?? killedBy("SIGKILL")];
    for (const other of others) run.note({ type: "ended", node: name, end: other, atMs: this.#nowMs() });
    // The server that has survived its kill still has the port, so the new process fails.
    const hasSurvived = ({ fault, result }: Outcome): boolean =>
      result.wasIgnored === true && fault.fault !== "pause" && result.members.includes(name);
    const isExcused = end.reason !== "killed" && run.log.outcomes.some(hasSurvived);
    run.ended(name, isExcused ? { ...end, reason: "ownFailure" } : (this.#guard?.excused(name, end) ?? end));
    if (run.hasEndedChecks) return;
    this.#roles?.note(name, "down");
    const voters = cluster.names.filter((_name, member) => cluster.servesClients(member));
    const crashed = voters.filter((voter) => run.staysDown(voter));
    // The audit of restarts may kill a member that had crashed earlier, and starts it again.
    if (this.#healedMs === undefined || end.reason === "killed" || 2 * crashed.length < voters.length) return;
    this.#isQuorumLost = true;
    run.interrupt();
  }

  /** Ends all calls and all waits for a moment. @throws the error of any fault */
  async close(): Promise<void> {
    this.#closing.abort();
    this.run.close();
    this.#logs?.endCalm(this.#nowMs());
    this.#roles?.close();
    this.#timers.close();
    const unended = this.run.outcome === undefined ? this.#beside : undefined;
    if (unended !== undefined) await promiseOf(unended.end({ isHealthy: false, beforeRestarts: atOnce() }));
    await this.#background.settled(this.run.table.cancel());
  }

  /** Call it when the cluster is closed. */
  async resultOf({ otherRevisions = [], revise, cluster, untested = [] }: Aftermath) {
    const [run, { processes, foreign }, options] = [this.run, this.#target, this.#options];
    const [{ plan, target, signal }, { recorder }] = [options, run];
    const { history } = recorder;
    if (otherRevisions.length > 0) {
      // The checks take the time of the last event as the end of the run.
      const atMs = history.findLast((event) => event.type !== "meta")?.atMs ?? 0;
      recorder.record({ type: "otherWrites", atMs, revisions: otherRevisions });
    }
    const logs = this.#logs?.readInto(this.#lines, {
      isEtcd:
        processes === undefined ? this.#target.cluster.clients.length > 0 : processes.setup.hasUnknownLog !== true,
      mayHaveLostState: (atMs) => foreign?.restored?.() ?? mayHaveLostState(plan.members, this.#lostDisks, atMs),
      hasDiskFailed: (name, log) => processes?.disks.failedAtMs(name, log) !== undefined,
    });
    for (const event of processes?.assertionEvents() ?? []) run.note(event);
    const planned = await checkHistory(history, plan, signal);
    const excess = processes?.watch?.budgets.excess;
    const incomplete = run.isComplete ? [] : [this.#incomplete()];
    const impact = this.#impact?.result();
    let tooBusy: string | undefined;
    const result = run.result({
      ofHistory: (revise?.(planned) ?? planned).filter((check) => excess === undefined || precedesExcess(check)),
      ofWorld: excess === undefined ? [...(impact?.checks ?? []), ...incomplete] : resultsOfExcess(excess),
      untested: [
        ...(processes?.setup.output === undefined ? untested : gapsInRealTime),
        ...(this.#guard?.untested ?? []),
      ],
      installedSnapshots: logs?.snapshots,
      revise: (all) => {
        const promised = target.facilities.includes("ownMember")
          ? all
          : withoutUnpromised(all, history, foreign !== undefined || this.#guard?.isGuarded);
        const withSpace = excuseFullDisk(promised, { members: logs?.withoutSpace ?? [], needs: needsOf(options) });
        const { samples } = this.#observed.lostTime;
        const excused = excuseMissedLimits(withSpace, {
          ...plan.phases,
          faults: plan.faults,
          samples,
          healedMs: this.#healedMs,
        });
        if (excused.checks.some(({ verdict }) => verdict === "unknown")) tooBusy = excused.tooBusy;
        return excused.checks;
      },
    });
    const story =
      plan.target.kind === "folder" &&
      result.verdict === "violated" &&
      withHistoryCalls(storyOf(history, plan, []), result);
    return {
      ...result,
      ...impact?.figures,
      ...(story && { story }),
      ...(cluster && { cluster, startedAt: this.#startedAt }),
      ...(tooBusy !== undefined && { tooBusy }),
    };
  }

  #server(): Server {
    const target = this.#target;
    const { plan, random, signal } = this.#options;
    const { facilities } = this.#options.target;
    const server = target.cluster.serverOf(this.#broken, { plan, nowMs: this.#nowMs });
    if (target.cluster.clients.length === 0) return server;
    const beside = {
      facilities,
      random,
      signal,
      nowMs: this.#nowMs,
      revision: () => this.run.recorder.revisions.newest,
    };
    return {
      ...server,
      finalReads: target.finalReads,
      audited: facilities.includes("flags") ? target.cluster.auditedBy(server.clientsOf(undefined)) : undefined,
      besideLoad: (makeFault) =>
        (this.#beside = beginBesideLoad(plan, target, { ...beside, makeFault, operator: this.#operator })),
    };
  }

  #machinesOf(run: Run): Machines {
    const { cluster, processes, foreign } = this.#target;
    if (foreign !== undefined) return foreign.machines;
    assert(processes !== undefined, "a target has processes or foreign nodes");
    const isStock = cluster.clients.length > 0 && !this.#options.target.facilities.includes("ownMember");
    if (isStock) this.#guard = new GuardedRestore({ cluster, processes }, run.recorder.history);
    const context: FaultContext = {
      ...{ cluster, processes, background: this.#background, record: run.log.record, makeFault: this.#makeFault },
      nowMs: this.#nowMs,
      notice: (moment, member) => run.table.notice(moment, { member }),
    };
    const machines = localMachines(this.#options.capabilities, context, this.#guard);
    this.#operator = machines.operator;
    this.#lostDisks = machines.lostDisks;
    return machines;
  }

  *#aroundFault({ fault }: Fault, making: Work): Work {
    if (this.#closing.signal.aborted) return;
    const { cluster, pids } = this.#target;
    this.#logs?.endCalm(this.#nowMs());
    const isLast = (event: HistoryEvent): boolean => event.type === "phase" && event.phase === "liveness";
    const isHealing = (fault === "healAll" || fault === "healCore") && this.run.recorder.history.some(isLast);
    if (isHealing && pids !== undefined) this.#observed.lostTime.observe(pids);
    yield* making;
    if (isHealing) this.#healedMs ??= performance.now();
    this.#recordSettings();
    for (const name of cluster.names) if (cluster.stateOf(name) === "paused") this.#roles?.note(name, "paused");
  }

  /** Records the notes that the starts since the last call have added. Another release may lack other flags. */
  #recordSettings(): void {
    const [atMs, notes] = [this.#nowMs(), [...this.#observed.settings.values()]];
    for (const note of notes.slice(this.#recordedSettings)) {
      if ("given" in note) this.run.record({ type: "flag", atMs, ...note });
      else this.run.record({ type: "fault", atMs, fault: "setting", members: [], result: "skipped", ...note });
    }
    this.#recordedSettings = notes.length;
  }

  #incomplete(): CheckResult {
    const why = this.#isQuorumLost ? "ended early, because its nodes crashed" : "was interrupted";
    const detail = `the run ${why}; the other checks cover what happened before`;
    return { ...unknownResult(runCompleteCheck, 0, detail), ...(this.#isQuorumLost && { needs: stayUpCheck }) };
  }
}

/** The abilities that the plan needs. */
function needsOf({ plan, prologueFaults = [] }: DrillOptions): ReadonlySet<Ability> {
  const needs = new Set([...plan.faults.map(({ fault }) => fault), ...prologueFaults].flatMap(allAbilitiesOf));
  if (plan.members.some(({ clockOffsetMs }) => clockOffsetMs !== 0)) needs.add("clockJump");
  return needs;
}

function usersOf({ clients, watches }: Plan): string[] {
  const users = [...clients, ...watches].flatMap(({ user }) => user ?? []);
  return users.length === 0 ? [] : [...new Set(["root", ...users])];
}
